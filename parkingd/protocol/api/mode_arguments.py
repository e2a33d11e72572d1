"""The arguments that give a mode an end, or weekly hours."""

from __future__ import annotations

from typing import Final

from parkingd.core.events.terms import NO_TERMS, Terms, parse_hours
from parkingd.core.lot.modes import NO_HOURS
from parkingd.errors import UsageError
from parkingd.protocol.api.arguments import DAYS, TIME, ZONE, Argument, Number, parsed_text
from parkingd.protocol.values.limits import HOLD_S_MAX

_ALL_DAY: Final = "0-24"


def _hours(text: str) -> str:
    """Like `parse_hours`, but an empty text differs from the whole day, and `NO_HOURS` is valid."""
    word = text.strip().lower()
    return word if word in ("", NO_HOURS) else parse_hours(text) or _ALL_DAY


END_ARGUMENTS: Final = (
    Argument("for_s", Number(1, HOLD_S_MAX), "The seconds after which the mode ends"),
    Argument("until_ms", TIME, "When the mode ends"),
)
WEEKLY_ARGUMENTS: Final = (
    Argument("days", DAYS, "The weekdays on which it applies, such as mon-fri"),
    Argument(
        "hours",
        parsed_text(_hours, "06:00-19:00"),
        f"The hours at which it applies, such as 06:00-19:00; {NO_HOURS} removes days and hours",
    ),
    Argument("zone", ZONE, "The time zone of days and hours; default: the lot's, or the node's"),
)


def prepare_hold(fields: dict[str, object]) -> dict[str, object]:
    """Check the values of `END_ARGUMENTS`. Raises UsageError."""
    if fields["for_s"] is not None and fields["until_ms"] is not None:
        raise UsageError("a mode has only one end", "give either its length or its time")
    return fields


def prepare_timetable(fields: dict[str, object]) -> dict[str, object]:
    """Combine the values of `WEEKLY_ARGUMENTS` for a gate. Raises UsageError."""
    if not (fields["days"] or fields["hours"]):
        hint = f"give hours such as 6-19 or {_ALL_DAY}, or {NO_HOURS} to remove them"
        raise UsageError("the hours of the timetable are missing", hint)
    terms = _take_terms(fields)
    return fields | {"terms": terms}


def prepare_admission(fields: dict[str, object]) -> dict[str, object]:
    """Combine the values of `WEEKLY_ARGUMENTS` for admission. Raises UsageError."""
    terms = _take_terms(fields)
    return fields | {"terms": terms if terms is not None and terms.is_weekly else NO_TERMS}


def _take_terms(fields: dict[str, object]) -> Terms | None:
    days, hours, zone = (str(fields.pop(it.name) or "") for it in WEEKLY_ARGUMENTS)
    if hours != NO_HOURS:
        return Terms(days=days, hours=parse_hours(hours), zone=zone)
    if days:
        hint = "to remove some days, give the remaining days with their hours"
        raise UsageError(f"the hours {NO_HOURS!r} apply to all days", hint)
    return None
