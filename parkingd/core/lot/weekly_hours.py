"""The weekly hours of a gate or of admission: as people type them, and as a register stores them.

Weekly hours are one or more *rows*, each with days and hours. All rows have the same mode and time
zone. A day that is in several rows has the hours of all of them.

| rows    | value of the register                                                          |
|---------|--------------------------------------------------------------------------------|
| one     | ``open|mon-fri|07:00-19:00|ZONE``                                              |
| several | ``open|1f1a4474,2021c348|ZONE``, because a register has at most 200 characters |

A packed row is hexadecimal: two digits with one bit for each weekday, and then three digits for the
first minute and three for the end of each range.
"""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from parkingd.core.events.terms import (
    ALL_DAY,
    EVERY_DAY,
    Terms,
    days_text,
    minute_ranges,
    parse_days,
    parse_hours,
    ranges_text,
    weekdays,
    weekly_phase,
)
from parkingd.core.remarks import Coded
from parkingd.core.time.zones import DAY_MS, zone_name

NO_HOURS: Final = "none"
EXAMPLE_ROWS: Final = "mon-fri 7-19; sat 9-14"
ROWS_MAX: Final = 7
ALL_RANGES_MAX: Final = 14
"""With these two limits, the rows fit into a register beside the longest name of a time zone."""

_WORD: Final = r"(?!to\b)[^\W\d]"
"""The first letter of a word other than the ``to`` of a range."""
_BETWEEN_ROWS: Final = re.compile(rf"[;\n]|(?<=[0-9])[\s,]+(?={_WORD})")
_ROW: Final = re.compile(rf"({_WORD}[^0-9]*?)[\s:]*([0-9].*)")
_PACKED_ROW: Final = re.compile(r"(?!00)[0-7][0-9a-f](?:[0-9a-f]{6})+")


class Weekly(NamedTuple):
    """One row: a mode that applies on the days and at the hours of ``terms``."""

    value: str
    terms: Terms


def names_days(text: str) -> bool:
    """Whether this text of hours is meant as rows, because it has a word."""
    return re.search(rf"\b{_WORD}", text.lower()) is not None


def typed_rows(text: str) -> Iterator[tuple[str, str]]:
    """The days and the hours of each row, as they were typed. Raises ValueError."""
    for part in filter(None, map(str.strip, _BETWEEN_ROWS.split(text.lower()))):
        if (found := _ROW.fullmatch(part)) is None:
            reason = f"{part[:40]!r} does not name hours, or days and hours, as in {EXAMPLE_ROWS!r}"
            raise ValueError(Coded(reason, "invalid_hours"))
        yield found[1], found[2]


def parse_rows(text: str) -> tuple[Terms, ...]:
    """The rows of a text such as `EXAMPLE_ROWS`, without a zone. Raises ValueError."""
    rows = [
        Terms(days=parse_days(days), hours=parse_hours(hours)) for days, hours in typed_rows(text)
    ]
    if len(rows) > ROWS_MAX or sum(len(minute_ranges(it.hours)) for it in rows) > ALL_RANGES_MAX:
        reason = f"weekly hours have at most {ROWS_MAX} rows and {ALL_RANGES_MAX} ranges of hours"
        raise ValueError(Coded(reason, "too_many_hours"))
    return tuple(dict.fromkeys(rows))


def rows_text(rows: Sequence[Terms]) -> str:
    """The canonical text that `parse_rows` reads."""
    return "; ".join(f"{it.days or EVERY_DAY} {it.hours or ALL_DAY}" for it in rows)


def hours_text(weekly: Sequence[Weekly]) -> str:
    """Days, hours and time zone, for people."""
    match [it.terms for it in weekly]:
        case []:
            return NO_HOURS
        case [terms]:
            return terms.schedule
        case rows:
            return f"{rows_text(rows)} ({zone_name(rows[0].zone)})"


def days_in(weekly: Sequence[Weekly], times: int = 1) -> frozenset[int]:
    """The weekdays that at least this many of the rows name."""
    counts = Counter(day for it in weekly for day in weekdays(it.terms.days))
    return frozenset(day for day, count in counts.items() if count >= times)


def stored_hours(weekly: Sequence[Weekly]) -> str:
    """The value of a register with these rows. There must be at least one."""
    value, first = weekly[0]
    if len(weekly) == 1:
        return "|".join((value, first.days, first.hours, first.zone))
    return "|".join((value, ",".join(_packed(it.terms) for it in weekly), first.zone))


def hours_in(stored: int | str) -> tuple[Weekly, ...]:
    """The rows in a register; none unless all are valid."""
    try:
        match str(stored).split("|", 3):
            case [value, days, hours, zone]:
                rows = [Terms(days=days, hours=hours, zone=zone)]
            case [value, packed, zone]:
                rows = [_unpacked(it, zone) for it in packed.split(",")]
            case _:
                return ()
        for terms in rows:
            for day in range(7):
                weekly_phase(terms, day * DAY_MS)
    except ValueError:
        return ()
    return tuple(Weekly(value, it) for it in rows)


def _packed(terms: Terms) -> str:
    ranges = "".join(f"{start:03x}{end:03x}" for start, end in minute_ranges(terms.hours))
    return f"{sum(1 << day for day in weekdays(terms.days)):02x}{ranges}"


def _unpacked(row: str, zone: str) -> Terms:
    if not _PACKED_ROW.fullmatch(row):
        raise ValueError(f"{row!r} is not a packed row")
    days = {day for day in range(7) if int(row[:2], 16) >> day & 1}
    minutes = [int(row[at : at + 3], 16) for at in range(2, len(row), 3)]
    ranges = tuple(zip(minutes[::2], minutes[1::2], strict=True))
    return Terms(days=days_text(days), hours=ranges_text(ranges), zone=zone)
