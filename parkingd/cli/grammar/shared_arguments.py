"""How a command declares its arguments, and the flags that several families of commands share."""

import argparse
from collections.abc import Callable
from typing import Any, Final

type AddArguments = Callable[[argparse.ArgumentParser], object]


def add_nothing(parser: argparse.ArgumentParser) -> None:
    """Add no arguments, for a command that has none of its own."""


def argument(name: str, **options: Any) -> AddArguments:
    """One argument or flag, with the options of `argparse.ArgumentParser.add_argument`."""
    return lambda parser: parser.add_argument(name, **options)


def all_of(*parts: AddArguments) -> AddArguments:
    """Combine several argument declarations, in order."""
    return lambda parser: [add(parser) for add in parts]


def check_nothing(command: str, given: argparse.Namespace) -> None:
    """Check nothing, for a command that needs no validation beyond its parser."""


def add_region(parser: argparse.ArgumentParser) -> None:
    """Add the flag for the region of a plate."""
    parser.add_argument(
        "--region",
        metavar="NAME",
        help="the plate's country or state, such as D or CA, to distinguish equal plates;"
        " default: any",
    )


add_request_id: Final = argument(
    "--request-id",
    metavar="ID",
    help="32 hexadecimal digits or a UUID; default: a new id for each call",
)
