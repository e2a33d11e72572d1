"""The holidays of a car park: as people type them, and as the register ``holidays`` stores them.

A *day* is the number of a local date, counted from 1970. The register has the text form with four
hexadecimal digits for each day and ``-`` in a range, because it holds at most 200 characters.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from typing import Final, NamedTuple

from parkingd.core.remarks import Coded
from parkingd.core.time.zones import date_text, day_of_date

NO_HOLIDAYS: Final = "none"
EXAMPLE_HOLIDAYS: Final = "2027-12-24..2028-01-02,2028-04-14"
DATES_MAX: Final = 40
"""How many dates fit into the register. A range has two."""

_DATE: Final = re.compile(r"(20[0-9]{2})-([0-9]{1,2})-([0-9]{1,2})")
_STORED_PERIOD: Final = re.compile(r"([0-9a-f]{4})(?:-([0-9a-f]{4}))?")


class HolidayPeriod(NamedTuple):
    """Consecutive holidays. Both days are included."""

    first: int
    last: int


class Holidays(NamedTuple):
    """A set of days."""

    periods: tuple[HolidayPeriod, ...] = ()
    """Ascending. No two overlap or touch."""

    @classmethod
    def joined(cls, periods: Iterable[HolidayPeriod]) -> Holidays:
        """The days of all these periods."""
        merged: list[HolidayPeriod] = []
        for first, last in sorted(periods):
            if merged and first <= merged[-1].last + 1:
                merged[-1] = merged[-1]._replace(last=max(last, merged[-1].last))
            else:
                merged.append(HolidayPeriod(first, last))
        return cls(tuple(merged))

    @classmethod
    def parse(cls, text: str) -> Holidays:
        """The days of a text such as `EXAMPLE_HOLIDAYS`, or `NO_HOLIDAYS`. Raises ValueError."""
        if text.strip().lower() == NO_HOLIDAYS:
            return cls()
        items = re.findall(r"[^\s,;]+", re.sub(r"\s*\.\.\s*", "..", text)) or [text]
        return cls.joined(map(_period, items))

    @classmethod
    def of(cls, stored: int | str) -> Holidays:
        """The days in the register. An invalid period is ignored."""
        found = filter(None, map(_STORED_PERIOD.fullmatch, str(stored).split(",")))
        periods = (HolidayPeriod(int(it[1], 16), int(it[2] or it[1], 16)) for it in found)
        return cls.joined(it for it in periods if it.first <= it.last)

    @property
    def stored(self) -> str:
        """The value of the register."""
        return self._written("{:04x}".format, "-")

    @property
    def text(self) -> str:
        """The canonical text that `parse` reads."""
        return self._written(date_text, "..")

    @property
    def date_count(self) -> int:
        """How many dates `text` has."""
        return sum(len(set(it)) for it in self.periods)

    def has(self, day: int) -> bool:
        """Whether this day is a holiday."""
        return any(first <= day <= last for first, last in self.periods)

    def not_over(self, today: int) -> Holidays:
        """The periods that have not ended before this day."""
        return Holidays(tuple(it for it in self.periods if it.last >= today))

    def since(self, today: int) -> Holidays:
        """The days from this one on."""
        periods = self.not_over(today).periods
        return Holidays(tuple(HolidayPeriod(max(first, today), last) for first, last in periods))

    def without(self, other: Holidays) -> Holidays:
        """The days that the other set lacks."""
        return Holidays(tuple(part for it in self.periods for part in other._gaps_in(it)))

    def _gaps_in(self, period: HolidayPeriod) -> Iterator[HolidayPeriod]:
        start = period.first
        for first, last in self.periods:
            if start < first <= period.last:
                yield HolidayPeriod(start, first - 1)
            if first <= period.last:
                start = max(start, last + 1)
        if start <= period.last:
            yield HolidayPeriod(start, period.last)

    def _written(self, write_day: Callable[[int], str], between: str) -> str:
        items = (between.join(map(write_day, dict.fromkeys(it))) for it in self.periods)
        return ",".join(items) or NO_HOLIDAYS


def _period(item: str) -> HolidayPeriod:
    days = [_day(it) for it in item.split("..")]
    if len(days) > 2 or -1 in days:
        reason = f"{item[:40]!r} is not a date or a range of dates, as in {EXAMPLE_HOLIDAYS}"
        raise ValueError(Coded(reason, "invalid_holidays"))
    if days[0] > days[-1]:
        raise ValueError(Coded(f"{item!r} ends before it begins", "invalid_holidays"))
    return HolidayPeriod(days[0], days[-1])


def _day(text: str) -> int:
    """The day of a date of this century; -1 for any other text."""
    if (found := _DATE.fullmatch(text)) is None:
        return -1
    year, month, day_of_month = map(int, found.groups())
    day = day_of_date(year, month, day_of_month)
    return day if date_text(day) == f"{year}-{month:02}-{day_of_month:02}" else -1
