"""The arguments that give a mode an end or weekly hours, and the holidays."""

from typing import Final

from parkingd.carpark.api.arguments import (
    DAYS,
    FLAG,
    TIME,
    ZONE,
    Argument,
    Number,
    parsed_text,
    required,
    typed_text,
)
from parkingd.core.events.improbable_terms import unambiguous_hours
from parkingd.core.events.terms import Terms
from parkingd.core.lot.holidays import EXAMPLE_HOLIDAYS, NO_HOLIDAYS, Holidays
from parkingd.core.lot.weekly_hours import (
    EXAMPLE_ROWS,
    NO_HOURS,
    names_days,
    parse_rows,
    typed_rows,
)
from parkingd.errors import UsageError
from parkingd.protocol.values.limits import HOLD_S_MAX

_LIST_LENGTH_MAX: Final = 1_000
"""The longest text of rows or of dates."""


def _parse_rows(text: str) -> tuple[Terms, ...]:
    """Parse a text of hours, of several rows, or `NO_HOURS`. Raises ValueError."""
    if text.strip().lower() == NO_HOURS:
        return ()
    if not names_days(text):
        return (Terms(hours=unambiguous_hours(text)),)
    rows = parse_rows(text)
    for _, hours in typed_rows(text):
        unambiguous_hours(hours)
    return rows


END_ARGUMENTS: Final = (
    Argument("for_s", Number(1, HOLD_S_MAX), "The seconds after which the mode ends"),
    Argument("until_ms", TIME, "When the mode ends"),
)
WEEKLY_ARGUMENTS: Final = (
    Argument("days", DAYS, "The weekdays on which it applies, such as mon-fri"),
    Argument(
        "hours",
        typed_text(_parse_rows, "06:00-19:00", _LIST_LENGTH_MAX),
        f"The hours at which it applies, such as 06:00-19:00, or days with their own hours, such"
        f" as '{EXAMPLE_ROWS}'; {NO_HOURS} removes days and hours",
    ),
    Argument("zone", ZONE, "The time zone of days and hours; default: the lot's, or the node's"),
)
REPLACE: Final = Argument(
    "replace", FLAG, "Permit the loss of coming holidays or of weekdays", default=False
)
HOLIDAYS: Final = required(
    "holidays",
    parsed_text(lambda text: Holidays.parse(text).text, EXAMPLE_HOLIDAYS, _LIST_LENGTH_MAX),
    f"Dates and ranges of dates, such as {EXAMPLE_HOLIDAYS}, or {NO_HOLIDAYS}",
)


def prepare_hold(fields: dict[str, object]) -> dict[str, object]:
    """Check the values of `END_ARGUMENTS`. Raises UsageError."""
    if fields["for_s"] is not None and fields["until_ms"] is not None:
        raise UsageError("a mode has only one end", "give either its length or its time")
    return fields


def prepare_timetable(fields: dict[str, object]) -> dict[str, object]:
    """Combine the values of `WEEKLY_ARGUMENTS` for a gate. Raises UsageError."""
    if not (fields["days"] or str(fields["hours"] or "").strip()):
        hint = f"give hours such as 6-19 or 0-24, or {NO_HOURS} to remove them"
        raise UsageError("the hours of the timetable are missing", hint)
    rows = _take_rows(fields)
    return fields | {"rows": rows}


def prepare_admission(fields: dict[str, object]) -> dict[str, object]:
    """Combine the values of `WEEKLY_ARGUMENTS` for admission. Raises UsageError."""
    rows = _take_rows(fields)
    is_weekly = any(it.is_weekly for it in rows)
    return fields | {"rows": rows if is_weekly else ()}


def _take_rows(fields: dict[str, object]) -> tuple[Terms, ...]:
    """Remove `WEEKLY_ARGUMENTS` from the fields. Returns the rows."""
    days, hours, zone = (str(fields.pop(it.name) or "") for it in WEEKLY_ARGUMENTS)
    rows = tuple(it._replace(zone=zone) for it in _parse_rows(hours))
    if not names_days(hours):
        return (rows[0]._replace(days=days),)
    if not rows:
        if days:
            hint = "to remove some days, give the remaining days with their hours"
            raise UsageError(f"the hours {NO_HOURS!r} apply to all days", hint)
        return ()
    if days:
        hint = f"give all days with their hours, as in {EXAMPLE_ROWS!r}"
        raise UsageError("the days are given twice: alone, and with the hours", hint)
    return rows
