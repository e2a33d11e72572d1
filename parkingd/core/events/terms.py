"""The terms of a known plate: from when, on which days and at which hours its entry applies.

Days and hours are kept as canonical text, which is also what people read and type. They are local
time in the zone of the entry (see `core.time.zones`). Hours that run past midnight belong to the
day on which they begin.
"""

import re
from collections.abc import Set
from functools import lru_cache
from itertools import chain, groupby
from typing import Final, NamedTuple

from parkingd.core.remarks import Coded
from parkingd.core.time.zones import DAY_MS, offset_at, weekday, zone_name

PERMIT_LENGTH_MAX: Final = 40
HOLDER_LENGTH_MAX: Final = 100
RANGES_MAX: Final = 4
"""The maximum number of ranges of hours in one entry."""

DAY_MINUTES: Final = 24 * 60
EVERY_DAY: Final = "daily"
ALL_DAY: Final = "00:00-24:00"

_DAYS: Final = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_GERMAN_DAYS: Final = (
    "montag",
    "dienstag",
    "mittwoch",
    "donnerstag",
    "freitag",
    "samstag",
    "sonntag",
)
_DAY_SETS: Final = {
    "weekdays": "mon-fri",
    "weekend": "sat-sun",
    "weekends": "sat-sun",
    EVERY_DAY: "mon-sun",
    "all": "mon-sun",
}
_DASH: Final = re.compile("\\s*(?:[-\N{EN DASH}]|\\bto\\b)\\s*")
_CLOCK: Final = re.compile(r"([0-9]{1,2})(?:[:.]([0-5][0-9]))?")


class BookedPeriod(NamedTuple):
    """The group and the period, in wall milliseconds, that a booking asked for. The start
    identifies the booking."""

    group: str
    from_ms: int
    until_ms: int | None


class Terms(NamedTuple):
    """The conditions of an entry besides its expiry. An empty field restricts nothing."""

    from_ms: int | None = None
    """Wall milliseconds at which the entry begins."""
    days: str = ""
    """The weekdays in canonical form, such as ``mon-wed,fri``: see `parse_days`."""
    hours: str = ""
    """The hours in canonical form, such as ``06:00-09:00``: see `parse_hours`."""
    zone: str = ""
    """The time zone of the days and hours. A request has the name as it was typed, and a node has
    the name with its rule."""
    permit: str = ""
    """The name of a permit that several plates share, of which one may be inside."""
    holder: str = ""
    """The person who holds the ticket. No rule depends on it."""
    booking: BookedPeriod | None = None
    """The period and the group that were asked for, if the entry is a booking. Read it through
    `Ticket.booked`."""
    block_source: str = ""
    """The owner of a block: see `Ticket.owner`. In storage, an owner also marks a ticket or a block
    as independent: see `core.cars.timeline`."""
    timeline_owner: str = ""
    """In storage, the file that owns a block of a timeline. Its source is then ``word``, because
    version 0.8.0 neither lifts nor imports a block with a source that it does not know."""
    unknown: tuple[object, ...] = ()
    """The fields that a later version has appended. They are stored, and have no effect."""

    @property
    def packed(self) -> tuple[object, ...]:
        """The terms as they are encoded in events and records. An empty holder is omitted."""
        required = self.from_ms, self.days, self.hours, self.zone, self.permit
        if self.holder or self.appended:
            return (*required, self.holder, *self.appended)
        return required

    @property
    def appended(self) -> tuple[object, ...]:
        """The encoded fields after the holder. A node keeps those that it does not know."""
        if self.timeline_owner or self.unknown:
            later = self.block_source, self.timeline_owner, *self.unknown
            return (tuple(self.booking or ()), *later)
        if self.block_source:
            return (tuple(self.booking or ()), self.block_source)
        return (tuple(self.booking),) if self.booking else ()

    @property
    def is_weekly(self) -> bool:
        """Whether the entry applies only on some days or at some hours."""
        return bool(self.days or self.hours)

    @property
    def schedule(self) -> str:
        """The days and hours with their zone, for people."""
        return f"{self.days or EVERY_DAY} {self.hours}".strip() + f" ({zone_name(self.zone)})"


NO_TERMS: Final = Terms()


def group_key(name: str) -> str:
    """The case-insensitive key that identifies a group."""
    return name.casefold()


def holder_key(holder: str) -> str:
    """The text by which holders are compared: case and spacing do not matter."""
    return " ".join(holder.upper().split())


class Phase(NamedTuple):
    """A period in wall milliseconds during which an entry applies throughout, or not at all."""

    applies: bool
    since_ms: int
    until_ms: int
    """The first millisecond after the period."""


def weekly_phase(terms: Terms, now_ms: int) -> Phase:
    """Whether the local time is within the days and hours. An hour that a change of the clock skips
    does not occur, and one that it repeats counts twice. Raises ValueError."""
    offset = offset_at(terms.zone, now_ms)
    today = (now_ms + offset.ms) // DAY_MS
    midnight_ms = today * DAY_MS - offset.ms
    windows = [
        (midnight_ms - ago * DAY_MS + start * 60_000, midnight_ms - ago * DAY_MS + end * 60_000)
        for ago in (0, 1)
        if weekday(today - ago) in weekdays(terms.days)
        for start, end in minute_ranges(terms.hours)
    ]
    edges = [offset.since_ms, offset.until_ms, midnight_ms, midnight_ms + DAY_MS, *chain(*windows)]
    return Phase(
        any(start <= now_ms < end for start, end in windows),
        max(it for it in edges if it <= now_ms),
        min(it for it in edges if it > now_ms),
    )


def parse_days(text: str) -> str:
    """The canonical text of weekdays, such as ``mon-wed,fri``. Raises ValueError."""
    return days_text(weekdays(text))


def days_text(days: Set[int]) -> str:
    """The canonical text of these weekdays, with 0 for Monday; empty for all seven."""
    if len(days) == len(_DAYS):
        return ""
    runs = [list(run) for is_in, run in groupby(range(7), days.__contains__) if is_in]
    return ",".join(_day_range_text(run[0], run[-1]) for run in runs)


def _day_range_text(first: int, last: int) -> str:
    first_name, last_name = _DAYS[first][:3], _DAYS[last][:3]
    return first_name if first == last else f"{first_name}-{last_name}"


@lru_cache(maxsize=256)
def weekdays(text: str) -> frozenset[int]:
    """The days that the text names, with 0 for Monday; all for an empty text. Raises ValueError."""
    days: set[int] = set()
    for item in typed_items(text) or [EVERY_DAY]:
        ends = [_weekday(word) for word in _DAY_SETS.get(item, item).split("-")]
        if len(ends) > 2 or -1 in ends:
            raise ValueError(
                Coded(
                    f"{text[:40]!r} does not name weekdays, such as mon-fri or sat,sun",
                    "invalid_days",
                )
            )
        first, last = ends[0], ends[-1]
        day_count = (last - first) % 7 + 1
        days.update((first + step) % 7 for step in range(day_count))
    return frozenset(days)


def parse_hours(text: str) -> str:
    """The canonical text of hours, such as ``06:00-09:00,22:00-02:00``. Raises ValueError."""
    return ranges_text(minute_ranges(text))


def ranges_text(ranges: tuple[tuple[int, int], ...]) -> str:
    """The canonical text of these `minute_ranges`; empty for the whole day."""
    if ranges == ((0, DAY_MINUTES),):
        return ""
    shown = ((start, end if end <= DAY_MINUTES else end - DAY_MINUTES) for start, end in ranges)
    return ",".join(f"{_clock_text(start)}-{_clock_text(end)}" for start, end in shown)


def _clock_text(minute: int) -> str:
    return f"{minute // 60:02}:{minute % 60:02}"


@lru_cache(maxsize=256)
def minute_ranges(text: str) -> tuple[tuple[int, int], ...]:
    """(start, end) of each range, in minutes after the midnight before its start; the whole day for
    an empty text. The end is excluded. Raises ValueError."""
    ranges: set[tuple[int, int]] = set()
    for item in typed_items(text) or [ALL_DAY]:
        ends = [_minute(word) for word in item.split("-")]
        if len(ends) != 2 or -1 in ends or ends[0] in (ends[1], DAY_MINUTES):
            raise ValueError(
                Coded(
                    f"{text[:40]!r} does not name hours, such as 08:00-18:00 or 22-6",
                    "invalid_hours",
                )
            )
        start, end = ends
        ranges.add((start, end if end > start else end + DAY_MINUTES))
    if len(ranges) > RANGES_MAX:
        raise ValueError(
            Coded(f"an entry has at most {RANGES_MAX} ranges of hours", "invalid_hours")
        )
    return tuple(sorted(ranges))


def typed_items(text: str) -> list[str]:
    """Each item of a text of days or hours, in small letters and with a plain dash in a range."""
    return re.findall(r"[^\s,;/+&]+", _DASH.sub("-", text.lower())) or text.split()


def _weekday(word: str) -> int:
    """The weekday that this word names, with 0 for Monday, or else -1. The word must be the first
    two or more letters of the English or German name."""
    names = enumerate(_DAYS + _GERMAN_DAYS)
    named = (day % 7 for day, name in names if len(word) > 1 and name.startswith(word))
    return next(named, -1)


def _minute(word: str) -> int:
    """The minutes after midnight for a time of day from 0 to 24:00; -1 for any other word."""
    clock = _CLOCK.fullmatch(word)
    if clock is None:
        return -1
    hours, minutes = clock.groups(default="0")
    minute = int(hours) * 60 + int(minutes)
    return minute if minute <= DAY_MINUTES else -1
