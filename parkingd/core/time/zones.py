"""Local time without a time zone database.

A zone is stored as its name followed by its POSIX rule, such as
``Europe/Berlin CET-1CEST,M3.5.0,M10.5.0/3``. The rule gives the offset from UTC and the days on
which it changes. So every node computes the same local time, whatever its own zone and whichever
zone files it has. See POSIX.1-2017, section 8.3, and RFC 8536, section 3.3.
"""

import re
from functools import lru_cache
from itertools import pairwise, product
from typing import Final, NamedTuple

ZONE_LENGTH_MAX: Final = 120
NO_ZONE: Final = "none"
ZONE_NAME: Final = r"[A-Za-z][-+\w]*(?:/[-+\w]+)*"
DAY_MS: Final = 86_400_000

_HOUR_MS: Final = 3_600_000
_YEAR_MS: Final = 31_556_952_000
"""The mean length of a year."""

_NAME: Final = r"(?:[A-Za-z]{3,}|<[-+A-Za-z0-9]+>)"
_TIME: Final = r"([-+]?[0-9]{1,3}(?::[0-5][0-9]){0,2})"
_CHANGE: Final = rf",M([1-9]|1[0-2])\.([1-5])\.([0-6])(?:/{_TIME})?"
_RULE: Final = rf"{_NAME}{_TIME}(?:({_NAME}){_TIME}?{_CHANGE}{_CHANGE})?"


class Offset(NamedTuple):
    """What is added to UTC to get local time, during a period of wall milliseconds."""

    ms: int
    since_ms: int
    until_ms: int
    """The first millisecond after the period."""


class NamedZones:
    """The valid time zones of a lot: `NO_ZONE`, or a stored zone with a name for browsers."""

    def __contains__(self, value: object) -> bool:
        if not isinstance(value, str) or not re.fullmatch(f"{ZONE_NAME} {_RULE}", value, re.ASCII):
            return value == NO_ZONE
        return all(abs(it.ms) < DAY_MS for it in _offsets(zone_rule(value), 1970))


def zone_rule(zone: str) -> str:
    """The POSIX rule of a stored zone."""
    return zone.rpartition(" ")[2]


def zone_name(zone: str) -> str:
    """The name of a stored zone; its rule if it has no name."""
    return zone.partition(" ")[0]


def weekday(day: int) -> int:
    """The weekday of this number of days since 1970, with 0 for Monday."""
    return (day + 3) % 7


def month_and_day(day: int) -> tuple[int, int]:
    """The month and its day, both from 1, for this number of days since 1970."""
    months = day // 31
    while _first_day(1970, months + 2) <= day:
        months += 1
    return months % 12 + 1, day - _first_day(1970, months + 1) + 1


def offset_at(zone: str, at_ms: int) -> Offset:
    """The offset of a stored zone at these wall milliseconds. Raises ValueError."""
    offsets = _offsets(zone_rule(zone), 1970 + at_ms // _YEAR_MS)
    return next(it for it in offsets if at_ms < it.until_ms)


def local_text(zone: str, at_ms: int) -> str:
    """A time for people, such as ``2027-01-01 08:00``. Without a stored zone it is in UTC."""
    local_ms = at_ms + offset_at(zone, at_ms).ms if zone else at_ms
    day, minute = divmod(local_ms // 60_000, 24 * 60)
    text = f"{date_text(day)} {minute // 60:02}:{minute % 60:02}"
    return text if zone else f"{text} UTC"


@lru_cache(maxsize=128)
def date_text(day: int) -> str:
    """The date of this number of days since 1970, such as ``2027-01-01``."""
    rough_year = 1970 + day * DAY_MS // _YEAR_MS
    months = product((rough_year - 1, rough_year, rough_year + 1), range(1, 13))
    year, month = max(it for it in months if _first_day(*it) <= day)
    return f"{year}-{month:02}-{day - _first_day(year, month) + 1:02}"


def day_of_date(year: int, month: int, day: int) -> int:
    """The number of days from 1970 to this date."""
    return _first_day(year, month) + day - 1


def local_day(zone: str, at_ms: int) -> tuple[int, int]:
    """The local date in a stored zone as days since 1970, and the next wall milliseconds at which
    that date can change. Raises ValueError."""
    offset = offset_at(zone, at_ms)
    day = (at_ms + offset.ms) // DAY_MS
    return day, min(offset.until_ms, (day + 1) * DAY_MS - offset.ms)


@lru_cache(maxsize=64)
def _offsets(rule: str, year: int) -> tuple[Offset, ...]:
    """The UTC offsets that this rule gives around this year, each with its period, in order."""
    found = re.fullmatch(_RULE, rule)
    if found is None:
        raise ValueError(f"{rule[:40]!r} is not a rule for a time zone")
    west, has_summer, summer_west, *days = found.groups()
    standard_ms = -_duration_ms(west)
    if not has_summer:
        return (Offset(standard_ms, 0, (year - 1968) * _YEAR_MS),)
    summer_ms = -_duration_ms(summer_west) if summer_west else standard_ms + _HOUR_MS
    summer_start, summer_end = days[:4], days[4:]
    changes = []
    for nearby_year in range(year - 2, year + 3):
        changes.append((_local_ms(nearby_year, *summer_start) - standard_ms, summer_ms))
        changes.append((_local_ms(nearby_year, *summer_end) - summer_ms, standard_ms))
    pairs = pairwise(sorted(changes))
    return tuple([Offset(ms, since_ms, until_ms) for (since_ms, ms), (until_ms, _) in pairs])


def _local_ms(year: int, month: str, week: str, day_of_week: str, time: str | None) -> int:
    """The local time of a change. Week 5 is the last one of the month, and day 0 is Sunday."""
    first = _first_day(year, int(month))
    day = first + (int(day_of_week) - 1 - weekday(first)) % 7 + 7 * (int(week) - 1)
    if day >= _first_day(year, int(month) + 1):
        day -= 7
    return day * DAY_MS + _duration_ms(time or "2")


def _first_day(year: int, month: int) -> int:
    """The days from 1970 to the first of this month. Years are counted from March, so that a leap
    day is the last day of its year."""
    year, month = divmod(year * 12 + month - 3, 12)
    return 365 * year + year // 4 - year // 100 + year // 400 + (153 * month + 2) // 5 - 719_468


def _duration_ms(text: str) -> int:
    parts = map(int, text.lstrip("+-").split(":"))
    total_ms = sum(part * ms for part, ms in zip(parts, (_HOUR_MS, 60_000, 1_000), strict=False))
    return -total_ms if text.startswith("-") else total_ms
