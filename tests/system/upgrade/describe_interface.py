"""Describes the interface of the version that this interpreter imports; as a script, in JSON."""

import dataclasses
import json
from typing import Literal, get_origin, get_type_hints

from parkingd.cli.grammar.commands import COMMANDS, overview_page, parser_of
from parkingd.cli.grammar.daemon_flags import daemon_parser
from parkingd.cli.session.ctl_session import exit_status
from parkingd.client import answers
from parkingd.config.options import OPTIONS
from parkingd.protocol.api.event_types import EVENT_TYPES
from parkingd.protocol.api.node_warnings import KINDS
from parkingd.web.api.openapi import openapi

try:
    from parkingd.protocol.api.outcome import ErrorCode
except ModuleNotFoundError:  # The previous release runs this file too.
    from parkingd.protocol.api.outcomes import ErrorCode


def _type_of(cls: type, field: str) -> str:
    """The type that a field has at run time, where a `Literal` of words is any text."""
    hint = get_type_hints(cls)[field]
    is_words = get_origin(getattr(hint, "__value__", None)) is Literal
    return str(str if is_words else hint).replace(".lane_answers.", ".answers.")


def describe() -> dict[str, object]:
    parsers = {f"parkingd-ctl {it}": parser_of(it) for it in COMMANDS}
    (statuses,) = (it for it in overview_page().sections if it.title == "Exit status")
    codes = [code for name, code in vars(ErrorCode).items() if name.isupper()]
    classes = [it for it in vars(answers).values() if dataclasses.is_dataclass(it)]
    return {
        "commands": list(COMMANDS),
        "examples": [it.command for parser in parsers.values() for it in parser.page().examples],
        "settings": {it.key: [it.flag, it.environment] for it in OPTIONS},
        "openapi": openapi(),
        "is_required": {
            f"{cls.__name__}.{it.name}": it.default is it.default_factory is dataclasses.MISSING
            for cls in classes
            for it in dataclasses.fields(cls)
        },
        # Only a `TypeVar` is shown with a tilde; a type parameter has none.
        "names": [
            *(
                f"{command} {flag}"
                for command, parser in (parsers | {"parkingd": daemon_parser()}).items()
                for action in parser._actions
                for flag in action.option_strings
            ),
            *(f"exit status {it.flags}" for it in statuses.entries),
            *(f"error {code} with status {exit_status(code)}" for code in codes),
            *(f"event {it}" for it in EVENT_TYPES),
            *(f"warning {it}" for it in KINDS),
            *(
                f"field {cls.__name__}.{it.name}: {_type_of(cls, it.name)}".replace("~", "")
                for cls in classes
                for it in dataclasses.fields(cls)
            ),
        ],
    }


if __name__ == "__main__":
    print(json.dumps(describe()))
