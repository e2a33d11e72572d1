"""The arguments of `set`, `gate` and `members`, which configure a running car park."""

from __future__ import annotations

import argparse
from typing import Final

from parkingd.cli.grammar.flags import PROGRAM
from parkingd.cli.grammar.mistakes import setting_hint
from parkingd.cli.grammar.shared_arguments import (
    add_reason,
)
from parkingd.cli.text.flag_parser import Table, did_you_mean
from parkingd.client.operations.conventions import THRESHOLDS
from parkingd.core.lot import registers
from parkingd.core.lot.registers import ADDRESS, RULES, TIME_ZONE
from parkingd.errors import UsageError

GATE_NAME: Final = "gate-name"
_LIMIT: Final = "limit"
_ZONE: Final = RULES[TIME_ZONE].name
_ENUM_SETTINGS: Final = {r.name: r.values for r in RULES.values() if isinstance(r.values, dict)}
"""The settings with an enumerated value: for each, its values and their meanings."""
_NAME_SETTINGS: Final = tuple(r.name for r in RULES.values() if r.values is None)


def _rows(rule: registers.Rule) -> Table:
    """The row of a setting, and one more for each word that it accepts."""
    values = {ADDRESS: "IPv4, or none", _ZONE: "zone, or none"}.get(rule.name, "a name, or ''")
    words = rule.values if isinstance(rule.values, dict) else {}
    if isinstance(rule.values, range):
        values = f"{rule.values[0]} to {rule.values[-1]}"
    about = rule.about
    if with_camera := registers.CAMERA_DEFAULTS.get(rule.key):
        about += f" (adding the first camera normally sets `{with_camera}`)"
    first = (rule.name, "one of:" if words else values, str(rule.default) or "''", about)
    return (first, *(("", f"  {word}", "", meaning) for word, meaning in words.items()))


SETTING_TABLE: Final[Table] = (
    ("SETTING", "VALUES", "DEFAULT", "MEANING"),
    ("spaces", f"1 to {registers.SPACES_MAX}", str(registers.DEFAULT_SPACES),
     "the number of spaces"),
    (_LIMIT, "cars, or none", registers.NO_LIMIT,
     "how many cars of a --group may use their tickets at once; further cars are visitors"),
    ("inside", f"0 to {registers.SPACES_MAX}", "-",
     "the number of cars after a count by hand; the recorded plates stay"),
    ("gates", f"1 to {registers.GATES_MAX}", str(registers.DEFAULT_GATES), "the number of gates"),
    (GATE_NAME, "GATE NAME", "''", "the name of a gate, for people and imported files"),
    ("almost-full", "1 to 100", str(registers.DEFAULT_THRESHOLDS.almost_full),
     "the occupancy, in percent, that is shown as almost full"),
    ("full", "1 to 100", str(registers.DEFAULT_THRESHOLDS.full),
     "the occupancy, in percent, that is shown as full"),
    *(row for rule in RULES.values() for row in _rows(rule)),
)  # fmt: skip
SETTINGS: Final = tuple(row[0] for row in SETTING_TABLE[1:] if row[0])
"""The settings that `set` can change."""
MODES: Final = ("open", "close", "auto", "pulse", "dismiss")
"""The modes that `gate` can set."""


def add_set(parser: argparse.ArgumentParser) -> None:
    """The arguments of `set`."""
    parser.add_argument("what", metavar="WHAT", help="a setting from the table")
    parser.add_argument("number", metavar="VALUE", type=_number_or_word, help="its new value")
    parser.add_argument(
        "gate_name",
        metavar="NAME",
        nargs="?",
        help="for gate-name, the new name; '' removes it",
    )
    parser.add_argument(
        "--group",
        metavar="GROUP",
        help="for spaces, reserve the spaces for this group of known plates (see list), 0"
        " for none; for limit, the group to limit; default: set the spaces of the whole car park",
    )
    parser.add_argument(
        "--clear",
        metavar="PERCENT",
        type=int,
        help="for almost-full and full, the occupancy below which that state ends; default:"
        " the same distance below the threshold as now",
    )
    parser.add_argument(
        "--if-current",
        metavar="OLD",
        type=_number_or_word,
        help="change the setting only if it is OLD, else exit with status 6; default: always",
    )
    add_reason(parser)


def _number_or_word(text: str) -> int | str:
    """Convert digits to a number; `check_set` validates the type for the setting."""
    return int(text) if text.lstrip("-").isdecimal() else text


def _check_values(given: argparse.Namespace, hint: str | None) -> None:
    """Raise UsageError unless the values have the type of their setting."""
    words = tuple(_ENUM_SETTINGS.get(given.what, ()))
    type_: type = int
    wanted, example = "a whole number", "spaces 120"
    if words:
        type_, wanted, example = str, " or ".join(words), f"{given.what} {words[-1]}"
        if given.number not in words:
            hint = hint or did_you_mean(str(given.number), words)
    elif given.what in _NAME_SETTINGS:
        type_, wanted, example = str, "a name", f"{given.what} 'Market Street'"
    elif given.what == _ZONE:
        type_, wanted, example = str, "a name", f"{_ZONE} Europe/Berlin"
    elif given.what == ADDRESS:
        type_, wanted, example = str, "an IPv4 address", f"{ADDRESS} 10.0.0.100"
    for value in (given.number, given.if_current):
        is_valid = value in words if words else isinstance(value, type_)
        if value is not None and not is_valid:
            raise UsageError(
                f"{given.what} must be {wanted}, not {value!r}", hint or f"{PROGRAM} set {example}"
            )


def _check_limit(given: argparse.Namespace) -> None:
    example = f"{PROGRAM} set limit 10 --group acme"
    if given.group is None:
        raise UsageError("limit needs --group", f"{example}; `set spaces` limits all cars")
    if isinstance(given.number, str) and given.number != registers.NO_LIMIT:
        raise UsageError(f"limit must be a whole number or none, not {given.number!r}", example)
    if isinstance(given.if_current, str):
        raise UsageError("for limit, --if-current must be a number", f"{example} --if-current 8")


def check_set(_: str, given: argparse.Namespace) -> None:
    """Validate the arguments of `set`. Raises UsageError."""
    hint = setting_hint(given.what, given.number)
    if given.what not in SETTINGS:
        raise UsageError(
            f"unknown setting {given.what!r}: set takes {', '.join(SETTINGS)}",
            hint or did_you_mean(given.what, SETTINGS) or f"{PROGRAM} set spaces 120",
        )
    has_name = given.gate_name is not None
    needs_name = given.what == GATE_NAME
    if has_name != needs_name:
        raise UsageError(
            "gate-name takes a gate number and a name; other settings take one value",
            f"{PROGRAM} set gate-name 1 'Nord 1'",
        )
    if given.what == _LIMIT:
        _check_limit(given)
    else:
        _check_values(given, hint)
    if given.what == GATE_NAME and given.if_current is not None:
        raise UsageError("gate-name takes no --if-current", f"{PROGRAM} set gate-name 1 'Nord 1'")
    if given.group is not None and given.what not in ("spaces", _LIMIT):
        example = f"{PROGRAM} set spaces 80 --group season"
        raise UsageError(f"{given.what} takes no --group", example)
    if given.clear is None:
        return
    if given.what not in THRESHOLDS:
        raise UsageError(
            f"{given.what} takes no --clear", f"{PROGRAM} set almost-full 90 --clear 85"
        )
    if given.clear > given.number:
        raise UsageError(
            f"{given.what} cannot clear at {given.clear} %, above its threshold {given.number} %",
            "give a --clear value at or below the threshold",
        )


def add_gate(parser: argparse.ArgumentParser) -> None:
    """The arguments of `gate`."""
    parser.add_argument(
        "mode",
        metavar="|".join(MODES),
        help="open: the gate admits every car that is not inside, and its barrier stays open;"
        " close: it admits none; auto: it decides by the free spaces; pulse: its barrier opens"
        " once; dismiss: the denied driver has left, and no longer waits in the office",
    )
    parser.add_argument("gate", metavar="N", type=int, help="the gate number")
    parser.add_argument(
        "--if-current",
        metavar="OLD",
        choices=registers.MODES,
        help="change the mode only if it is OLD (open, closed or auto), else exit with status 6;"
        " default: always",
    )
    add_reason(parser)


def check_gate(_: str, given: argparse.Namespace) -> None:
    """Validate the arguments of `gate`. Raises UsageError."""
    if given.mode not in MODES:
        raise UsageError(
            f"unknown mode {given.mode!r}: gate takes {', '.join(MODES)}",
            did_you_mean(given.mode, MODES) or f"{PROGRAM} gate close 2",
        )
    if given.mode in ("pulse", "dismiss") and given.if_current is not None:
        raise UsageError(f"gate {given.mode} changes no mode", "omit --if-current")


def add_members(parser: argparse.ArgumentParser) -> None:
    """The arguments of `members`."""
    parser.add_argument(
        "action", metavar="forget", nargs="?", help="remove a dead node from the car park"
    )
    parser.add_argument(
        "member",
        metavar="NAME",
        nargs="?",
        help="the name of that node, or its replica id if no node knows the name",
    )


def check_members(_: str, given: argparse.Namespace) -> None:
    """Validate the arguments of `members`. Raises UsageError."""
    if given.action is None:
        return
    if given.action != "forget":
        raise UsageError(
            f"unknown action {given.action!r}: members takes forget",
            did_you_mean(given.action, ["forget"]) or f"{PROGRAM} members forget NAME",
        )
    if given.member is None:
        raise UsageError("the name of the member is missing", f"{PROGRAM} members forget NAME")
