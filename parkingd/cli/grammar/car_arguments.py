"""The arguments that the commands about one car have in addition to those of their verbs."""

import argparse
import re
import shlex
from typing import Final

from parkingd.cli.grammar.flags import PROGRAM
from parkingd.cli.grammar.shared_arguments import add_region
from parkingd.core.plates.normalization import NO_READING
from parkingd.errors import UsageError

_GATE_NUMBER: Final = re.compile(r"[0-9]{1,18}")


def add_where(parser: argparse.ArgumentParser) -> None:
    """The arguments of `where`."""
    parser.add_argument(
        "plate",
        metavar="PLATE",
        help="the licence plate, or a pattern in which * stands for any characters; a pattern lists"
        " every car inside that matches",
    )
    add_region(parser)


def add_lane_flags(parser: argparse.ArgumentParser) -> None:
    """The flags that take the place of PLATE and GATE."""
    parser.add_argument(
        "--gate", metavar="N", type=int, dest="gate_flag", help="the gate number; default: GATE"
    )
    parser.add_argument(
        "--no-plate",
        action="store_true",
        help="the car has no readable plate; omit PLATE",
    )


def check_gate_once(command: str, given: argparse.Namespace) -> None:
    """Normalise plate and gate, whether given as arguments or by flags. Raises UsageError."""
    if given.no_plate:
        if given.gate is None and _GATE_NUMBER.fullmatch(given.plate or ""):
            given.plate, given.gate = None, int(given.plate)
        if given.plate is not None:
            raise UsageError(
                "give either PLATE or --no-plate, not both", f"{PROGRAM} {command} --no-plate 1"
            )
        given.plate, given.region = NO_READING, None
    elif given.plate is None:
        raise UsageError("PLATE is missing", f"{PROGRAM} {command} ABC123 1")
    if given.gate is None and given.gate_flag is None:
        raise UsageError("GATE is missing", f"{PROGRAM} {command} {shlex.quote(given.plate)} 1")
    if given.gate is not None and given.gate_flag is not None:
        raise UsageError(
            "give the gate only once, as GATE or with --gate N", f"{PROGRAM} {command} ABC123 1"
        )
    given.gate = given.gate_flag if given.gate is None else given.gate
    if given.gate < 1:
        raise UsageError(f"invalid gate {given.gate}", "gates are numbered from 1")


def add_correct(parser: argparse.ArgumentParser) -> None:
    """The flag with which `correct` sends `correct_to_exit`."""
    parser.add_argument(
        "--exit",
        action="store_true",
        help="turn OLD's last entry into an exit at the same gate and time",
    )


def check_correct(_: str, given: argparse.Namespace) -> None:
    """Validate the arguments of `correct`. Raises UsageError."""
    if given.exit == (given.new is not None):
        raise UsageError("give either NEW or --exit", f"{PROGRAM} correct ABC123 ABC128")


def add_remove(parser: argparse.ArgumentParser) -> None:
    """The flags with which `remove` removes many cars."""
    parser.add_argument(
        "--all",
        action="store_true",
        help="remove every car, for example after a manual count",
    )
    parser.add_argument(
        "--older-than",
        metavar="TIME",
        help="remove cars that entered before this time: 3d (ago), 12h, yesterday or 2026-08-01;"
        " default: only PLATE",
    )


def check_remove(_: str, given: argparse.Namespace) -> None:
    """Validate the arguments of `remove`. Raises UsageError."""
    if given.dot is not None and given.exit is not None:
        raise UsageError("--dot and --exit are mutually exclusive", f"see {PROGRAM} remove --help")
    if [given.plate is not None, given.all, given.older_than is not None].count(True) != 1:
        raise UsageError(
            "give exactly one of PLATE, --all and --older-than TIME", f"{PROGRAM} remove ABC123"
        )
    if given.plate is None and (given.dot or given.exit or given.region):
        raise UsageError("--dot, --exit and --region need a PLATE", f"see {PROGRAM} remove --help")
