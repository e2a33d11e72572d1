"""The arguments of `import` and `export`, and the flags that describe the format of a file."""

import argparse

from parkingd.errors import UsageError
from parkingd.formats.lists.choices import CARS, DATE_ORDERS, IGNORE, Choices, Vocabulary


def add_import(parser: argparse.ArgumentParser) -> None:
    """The arguments of `import`."""
    parser.add_argument(
        "file",
        metavar="FILE",
        help="a CSV, .xlsx or JSON file with columns such as plate, gate and time; - for stdin",
    )
    parser.add_argument(
        "--dry-run",
        action="store_true",
        help="show the detected format and the invalid rows, but record nothing",
    )
    parser.add_argument(
        "--gate", metavar="N", type=int, help="the gate for rows that have none; default: none"
    )
    parser.add_argument(
        "--zone",
        metavar="ZONE",
        help="the time zone of times without an offset, such as Europe/Berlin; default: that of the"
        " car park, if this machine has the same time",
    )
    add_file_format_flags(parser, CARS)


def add_file_format_flags(parser: argparse.ArgumentParser, known: Vocabulary) -> None:
    """The flags that override what is detected in a file."""
    parser.add_argument(
        "--column",
        metavar="FIELD=COLUMN",
        action="append",
        help=f"read a column of the file, given by name or number, as {', '.join(known.fields)};"
        f" {IGNORE} leaves it out; may be repeated; default: detected from its name",
    )
    parser.add_argument(
        "--word",
        metavar="WORD=MEANING",
        action="append",
        help=f"read a word of the file as {' or '.join(known.meanings)}; {IGNORE} skips its rows;"
        " may be repeated; default: only the usual words are understood",
    )
    parser.add_argument(
        "--dates",
        metavar="ORDER",
        choices=DATE_ORDERS,
        help="how to read dates such as 01/08/2026: day-first or month-first; default: detected"
        " from the other dates in the file",
    )
    parser.add_argument(
        "--encoding",
        metavar="NAME",
        help="the character encoding, such as cp1251; default: detected from the file",
    )


def check_import(_: str, given: argparse.Namespace) -> None:
    """Validate the arguments of `import`. Raises UsageError."""
    check_file_format(given, CARS)


def check_file_format(given: argparse.Namespace, known: Vocabulary) -> None:
    """Parse the flags of the file format into ``given.choices``. Raises UsageError."""
    given.choices = Choices.parse(given.column or (), given.word or (), known)
    if given.encoding is not None:
        try:
            "".encode(given.encoding)
        except LookupError:
            raise UsageError(
                f"unknown encoding {given.encoding!r}", "use a name such as utf-8, cp1252 or cp932"
            ) from None


def add_export(parser: argparse.ArgumentParser) -> None:
    """The arguments of `export`."""
    parser.add_argument(
        "file",
        metavar="FILE",
        nargs="?",
        default="-",
        help="the new file to write; default: standard output",
    )
    parser.add_argument("--log", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument(
        "--format",
        metavar="FORMAT",
        choices=("csv", "jsonl"),
        help="csv, or jsonl for one JSON object per line; default: csv",
    )
