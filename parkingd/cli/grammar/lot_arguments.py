"""The arguments of `set`, `gate` and `members`, which configure a running car park."""

import argparse
from typing import Final

from parkingd.cli.grammar.flags import PROGRAM
from parkingd.cli.grammar.mistakes import setting_hint
from parkingd.cli.grammar.verb_arguments import add_flags_of
from parkingd.cli.text.flag_parser import Table, did_you_mean
from parkingd.client.operations.conventions import THRESHOLDS
from parkingd.core.lot import registers
from parkingd.core.lot.holidays import EXAMPLE_HOLIDAYS, NO_HOLIDAYS
from parkingd.core.lot.registers import ADDRESS, HOLIDAYS, RULES, TIME_ZONE
from parkingd.core.lot.weekly_hours import EXAMPLE_ROWS
from parkingd.errors import UsageError

GATE_NAME: Final = "gate-name"
_LIMIT: Final = "limit"
_ZONE: Final = RULES[TIME_ZONE].name
_ENUM_SETTINGS: Final = {r.name: r.values for r in RULES.values() if isinstance(r.values, dict)}
"""The settings with an enumerated value: for each, its values and their meanings."""
_NAME_SETTINGS: Final = tuple(r.name for r in RULES.values() if r.values is None)


def _help_rows(rule: registers.Rule) -> Table:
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
    ("inside", f"0 to {registers.SPACES_MAX}", "-",
     "the number of cars after a count by hand; the recorded plates stay"),
    (_LIMIT, "cars, or none", registers.NO_LIMIT,
     "how many cars of a --group may use their tickets at once; further cars are visitors"),
    ("gates", f"1 to {registers.GATES_MAX}", str(registers.DEFAULT_GATES), "the number of gates"),
    (GATE_NAME, "GATE NAME", "''", "the name of a gate, for people and imported files"),
    ("almost-full", "1 to 100", str(registers.DEFAULT_THRESHOLDS.almost_full),
     "the occupancy, in percent, that is shown as almost full"),
    ("full", "1 to 100", str(registers.DEFAULT_THRESHOLDS.full),
     "the occupancy, in percent, that is shown as full"),
    *(row for rule in RULES.values() for row in _help_rows(rule)),
    (HOLIDAYS, "dates or none", NO_HOLIDAYS,
     "the dates on which no gate's open hours apply, and the hours of admit let no visitor in"),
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
    _add_weekly(
        parser,
        f"for admit, the hours at which the value applies, such as 19-7 or '{EXAMPLE_ROWS}';"
        " the other value applies at other times; default: always",
    )
    parser.add_argument(
        "--if-current",
        metavar="OLD",
        type=_number_or_word,
        help="change the setting only if it is OLD, else exit with status 6; default: always",
    )
    add_flags_of(parser, "set_spaces", "reason")


def _add_weekly(parser: argparse.ArgumentParser, about_hours: str) -> None:
    parser.add_argument("--hours", metavar="HOURS", help=about_hours)
    parser.add_argument(
        "--days",
        metavar="DAYS",
        help="the weekdays on which those hours begin: mon-fri or sat,sun; default: every day",
    )
    parser.add_argument(
        "--zone",
        metavar="ZONE",
        help="the time zone of the days and hours; default: that of the car park, or else of this"
        " machine",
    )
    parser.add_argument(
        "--replace",
        action="store_true",
        help="permit that weekdays lose their hours, or that coming holidays are removed",
    )


def _given_flags(given: argparse.Namespace, *names: str) -> list[str]:
    """Those of these flags that were given. Raises UsageError for an empty value, which may be an
    unset variable of a script."""
    for name in names:
        if (value := getattr(given, name)) is not None and not value.strip():
            raise UsageError(f"--{name} is empty", f"give a value, or omit --{name}")
    return ["--" + name.replace("_", "-") for name in names if getattr(given, name) is not None]


def _weekly_flags(given: argparse.Namespace) -> list[str]:
    flags = _given_flags(given, "hours", "days", "zone")
    if flags == ["--zone"]:
        raise UsageError("--zone needs --hours or --days", "omit --zone")
    return flags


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
    elif given.what == HOLIDAYS:
        type_, wanted, example = str, "dates", f"{HOLIDAYS} {EXAMPLE_HOLIDAYS}"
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
    if has_name and given.what == HOLIDAYS:
        example = f"{PROGRAM} set {HOLIDAYS} {EXAMPLE_HOLIDAYS}"
        raise UsageError("the holidays are one value, with commas between the dates", example)
    if has_name != needs_name:
        raise UsageError(
            "gate-name takes a gate number and a name; other settings take one value",
            f"{PROGRAM} set gate-name 1 'Nord 1'",
        )
    if given.what == _LIMIT:
        _check_limit(given)
    else:
        _check_values(given, hint)
    if (weekly := _weekly_flags(given)) and given.what != registers.ADMIT:
        example = f"{PROGRAM} set admit known --hours 19-7"
        raise UsageError(f"{given.what} takes no {weekly[0]}", example)
    if given.replace and not (weekly or given.what == HOLIDAYS):
        raise UsageError("--replace needs holidays, --hours or --days", "omit --replace")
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
        " close: it admits none; auto: it follows its timetable and the normal rules, or with an"
        " end only the normal rules; pulse: its barrier opens once;"
        " dismiss: the denied driver has left, and no longer waits in the office",
    )
    parser.add_argument("gate", metavar="N", type=int, help="the gate number")
    parser.add_argument(
        "--for", metavar="DURATION", help="end the mode after 90m, 3h or 2d; default: never"
    )
    parser.add_argument(
        "--until",
        metavar="TIME",
        help="end the mode at 23:00, 2027-12-24T14:00, or the end of 2027-12-26; default: never",
    )
    _add_weekly(
        parser,
        "set the gate's weekly open or closed hours instead of its mode: 6-19, 22-6,"
        f" 7-9,16:30-18 or '{EXAMPLE_ROWS}'; none removes them;"
        " default: all day, if --days is given",
    )
    parser.add_argument(
        "--if-current",
        metavar="OLD",
        choices=registers.MODES,
        help="change the mode only if it is OLD (open, closed or auto), else exit with status 6;"
        " default: always",
    )
    add_flags_of(parser, "set_mode", "reason")


def check_gate(_: str, given: argparse.Namespace) -> None:
    """Validate the arguments of `gate`. Raises UsageError."""
    if given.mode not in MODES:
        raise UsageError(
            f"unknown mode {given.mode!r}: gate takes {', '.join(MODES)}",
            did_you_mean(given.mode, MODES) or f"{PROGRAM} gate close 2",
        )
    weekly, ends = _weekly_flags(given), _given_flags(given, "for", "until")
    of_hold = ends + _given_flags(given, "if_current")
    if given.mode in ("pulse", "dismiss") and (flags := of_hold + weekly):
        raise UsageError(f"gate {given.mode} changes no mode", f"omit {flags[0]}")
    if given.replace and not weekly:
        raise UsageError("--replace needs --hours or --days", "omit --replace")
    if len(ends) > 1:
        raise UsageError("a mode has only one end", "give either --for or --until")
    if weekly and of_hold:
        hint = f"omit {of_hold[0]}; for a mode that lasts 3 hours, give only --for 3h"
        raise UsageError(f"{weekly[0]} sets the timetable, which takes no {of_hold[0]}", hint)
    if weekly and given.mode == "auto":
        hint = f"`{PROGRAM} gate open {given.gate} --hours none` removes the open hours"
        raise UsageError(f"gate auto takes no {weekly[0]}", hint)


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
