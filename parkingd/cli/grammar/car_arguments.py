"""The arguments of the commands that record, find and correct a car."""

import argparse
import re
import shlex
from typing import Final

from parkingd.cli.grammar.flags import PROGRAM
from parkingd.cli.grammar.shared_arguments import (
    add_reason,
    add_region,
)
from parkingd.core.plates.normalization import NO_READING
from parkingd.errors import UsageError

PLATE: Final = "the licence plate: 1 to 16 letters or digits"
_GATE_NUMBER: Final = re.compile(r"[0-9]{1,18}")


def add_plate(parser: argparse.ArgumentParser) -> None:
    """A plate and its region."""
    parser.add_argument("plate", metavar="PLATE", help=PLATE)
    add_region(parser)


def add_where(parser: argparse.ArgumentParser) -> None:
    """The arguments of `where`."""
    parser.add_argument(
        "plate",
        metavar="PLATE",
        help="the licence plate, or a pattern in which * stands for any characters; a pattern lists"
        " every car inside that matches",
    )
    add_region(parser)


def add_let_in(parser: argparse.ArgumentParser) -> None:
    """The arguments of `let-in`."""
    parser.add_argument("plate", metavar="PLATE", help=PLATE)
    add_region(parser)
    parser.add_argument("gate", metavar="GATE", type=int, help="the gate number, from 1")
    add_reason(parser)


def add_search(parser: argparse.ArgumentParser) -> None:
    """The arguments of `search`."""
    parser.add_argument(
        "text", metavar="TEXT", help="a part of a plate, a holder or a note; or a permit"
    )
    parser.add_argument("--limit", metavar="N", type=int, help="show at most N plates; default: 8")


def add_plate_and_gate(parser: argparse.ArgumentParser) -> None:
    """A plate and a gate, which may also be given by a flag."""
    parser.add_argument("plate", metavar="PLATE", nargs="?", help=PLATE)
    add_region(parser)
    parser.add_argument("gate", metavar="GATE", type=int, nargs="?", help="the gate number, from 1")
    parser.add_argument(
        "--gate", metavar="N", type=int, dest="gate_flag", help="the gate number; default: GATE"
    )
    parser.add_argument(
        "--no-plate",
        action="store_true",
        help="the car has no readable plate; omit PLATE",
    )


def _add_passage(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--passage",
        metavar="ID",
        help="the camera's id of this car at this gate; a later message with the same id corrects"
        " the plate or the direction; default: none",
    )
    parser.add_argument(
        "--revision",
        metavar="N",
        type=int,
        help="a counter or timestamp that grows with each message of the passage; an older message"
        " changes nothing; default: the order of arrival",
    )


def add_reading(parser: argparse.ArgumentParser) -> None:
    """The arguments of `track`, `exit` and `back-out`."""
    add_plate_and_gate(parser)
    _add_passage(parser)
    parser.add_argument(
        "--time",
        metavar="TIME",
        help="the time of the event, if it is recorded late: 15m (ago), 2h, 2026-08-01T12:30+02:00,"
        " or without the offset if this machine has the car park's time; default: now",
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


def add_enter(parser: argparse.ArgumentParser) -> None:
    """The arguments of `enter`."""
    add_plate_and_gate(parser)
    _add_passage(parser)
    parser.add_argument(
        "--seen",
        metavar="FENCE",
        help="the highest fencing token that the barrier has seen; give it when the barrier has"
        " rejected the fence of the last decision; default: none",
    )


def add_correct(parser: argparse.ArgumentParser) -> None:
    """The arguments of `correct`."""
    parser.add_argument("old", metavar="OLD", help="the misread plate")
    parser.add_argument(
        "new", metavar="NEW", nargs="?", help="the correct plate; refused if it is already inside"
    )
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
    """The arguments of `remove`."""
    parser.add_argument("plate", metavar="PLATE", nargs="?", help=PLATE)
    add_region(parser)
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
    parser.add_argument(
        "--dot",
        metavar="DOT",
        help="remove only this stay, given as REPLICA:SEQ (see conflicts); default: every stay of"
        " the plate that this node knows",
    )
    parser.add_argument(
        "--exit",
        metavar="DOT",
        help="the car left with this unmatched exit, given as REPLICA:SEQ (see unmatched); this"
        " also settles that exit; default: none",
    )
    add_reason(parser)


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
