"""Generates `parkingd.cli.grammar.verb_rows`, the shell's copy of the table of verbs.

This module must not import `parkingd.cli`, whose commands may name a verb that the copy lacks.
"""

import json
from typing import Final

from parkingd.carpark.api.arguments import PLATE, Argument, Choice, Encoded, Number, Text
from parkingd.carpark.api.commands import VERBS, Verb

PATH: Final = "parkingd/cli/grammar/verb_rows.py"

_HEAD: Final = '''\
"""The table of verbs as constants, because importing the table would slow parkingd-ctl down.

Generated from `parkingd.carpark.api.commands` by ``python -m tools.docs``: do not edit.
"""

# ruff: noqa: E501
# fmt: off

from typing import Final

type Row = tuple[str, str | tuple[str, ...], bool, str, str]
"""An argument: its name, its form or its choices, whether it is required, its description, and its
default."""

VERB_ROWS: Final[dict[str, tuple[str, bool, tuple[Row, ...]]]] = {
'''
_TAIL: Final = '''\
}
"""Verb -> its description, whether it takes a request id, and its arguments."""
'''


def module() -> str:
    """The text of the module."""
    return _HEAD + "".join(map(_verb, VERBS.values())) + _TAIL


def _verb(verb: Verb) -> str:
    rows = "".join(f"\n        {_row(it)}," for it in verb.arguments if it.about)
    return f'    "{verb.name}": ({json.dumps(verb.about)}, {verb.takes_key}, ({rows})),\n'


def _row(argument: Argument) -> str:
    default = "none" if argument.default in (None, "", ()) else str(argument.default)
    texts = f"{json.dumps(argument.about)}, {json.dumps(default)}"
    return f'("{argument.name}", {_form(argument)}, {argument.is_required}, {texts})'


def _form(argument: Argument) -> str:
    match argument.type:
        case Number():
            return '"number"'
        case Text():
            return '"plate"' if argument.type is PLATE else '"text"'
        case Encoded(form):
            return json.dumps(form)
        case Choice(words):
            return repr(tuple(words)).replace("'", '"')
