"""How the shell spells the arguments of a verb.

A required argument is a positional, in the order of the verb's row, and any other is a flag. The
argument ``plate`` brings the flag ``--region``. `cli.commands.generic` converts the typed values.
"""

import argparse
from collections.abc import Collection, Iterable
from typing import Any, Final

from parkingd.cli.grammar.flags import FLAGS_WITH_VALUE
from parkingd.cli.grammar.shared_arguments import add_region
from parkingd.cli.grammar.verb_rows import VERB_ROWS, Row

_FORMS: Final[dict[str, tuple[dict[str, Any], str]]] = {
    "flag": ({"action": "store_true"}, ""),
    "number": ({"metavar": "N", "type": int}, ""),
    "text": ({"metavar": "TEXT"}, ""),
    "plate": ({"metavar": "PLATE"}, ""),
    "passage": ({"metavar": "ID"}, ""),
    "fence": ({"metavar": "FENCE"}, ""),
    "dot": ({"metavar": "DOT"}, ", given as REPLICA:SEQ"),
    "time": (
        {"metavar": "TIME"},
        ": 15m (ago), 2h, 2026-08-01T12:30+02:00, or without the offset if this machine has the"
        " car park's time",
    ),
}
"""For each form of a value: its options for argparse, and what the help says about its syntax. An
argument of any other form needs a declaration by hand."""


def summary_of(verb: str, remark: str = "") -> str:
    """The description of the verb as a sentence, with a remark that holds only in the shell."""
    about = VERB_ROWS[verb][0]
    return f"{about}; {remark}." if remark else f"{about}."


def rows_of(verb: str, omits: Collection[str] = ()) -> tuple[Row, ...]:
    """The arguments of the verb, except those in ``omits``."""
    return tuple(row for row in VERB_ROWS[verb][2] if row[0] not in omits)


def _word_of(row: Row) -> str:
    """The name of the argument in the shell. As in HTTP, a time has no unit."""
    name, form, *_ = row
    return (name.removesuffix("_ms") if form == "time" else name).replace("_", "-")


def dest_of(row: Row) -> str:
    """The name of the argument in the parsed command line."""
    word = _word_of(row)
    # Otherwise a positional NAME would overwrite the global flag --name.
    return (f"own-{word}" if flag_of(row) in FLAGS_WITH_VALUE else word).replace("-", "_")


def flag_of(row: Row) -> str:
    """The flag of an argument that is not required."""
    return f"--{_word_of(row)}"


def usage_of(rows: Iterable[Row]) -> str:
    """The positionals, such as ``PLATE GATE``."""
    return " ".join(_word_of(row).upper() for row in rows if row[2])


def add_rows(
    parser: argparse.ArgumentParser, rows: Iterable[Row], optional: Collection[str] = ()
) -> None:
    """Add these arguments. The positionals in ``optional`` may be left out."""
    for row in rows:
        name, form, is_required, about, default = row
        options: dict[str, Any]
        if isinstance(form, tuple):
            options, syntax = {"metavar": "WORD", "choices": form}, f": {', '.join(form)}"
        else:
            options, syntax = _FORMS[form]
        meaning, semicolon, rest = about.partition(";")
        text = f"{meaning[0].lower()}{meaning[1:]}{syntax}{semicolon}{rest}"
        if is_required:
            options = options | {"metavar": _word_of(row).upper()}
            nargs = "?" if name in optional else None
            parser.add_argument(dest_of(row), nargs=nargs, help=text, **options)
        else:
            if form != "flag" and "default: " not in text:
                text += f"; default: {default}"
            parser.add_argument(flag_of(row), help=text, **options)
        if name == "plate":
            add_region(parser)


def add_flags_of(parser: argparse.ArgumentParser, verb: str, *names: str) -> None:
    """Add these arguments of a verb to a command that is declared by hand."""
    rows = {row[0]: row for row in rows_of(verb)}
    add_rows(parser, [rows[name] for name in names])
