"""Parses a column of times quickly. Each hour is parsed once, and minutes and seconds are added."""

import re
from functools import lru_cache
from typing import Final

from parkingd.formats.lists.moments import MINUTE_MS, NaiveTimes, wall_ms

HOURS_KEPT: Final = 16_384
"""The size of the cache of parsed hours: enough for a year of rows in any order."""

_MINUTES: Final = re.compile(r"([^:]*\d):([0-5]\d)(?::([0-5]\d))?(?![:.,\d])(.*)")
"""A time, split at its minutes and seconds."""


class TimeColumn:
    """The times of one column."""

    def __init__(self, order: str | None, naive: NaiveTimes) -> None:
        """The arguments are those of `wall_ms`."""
        self._order, self.naive = order, naive
        self._hour_ms = lru_cache(HOURS_KEPT)(self._start_ms)

    def wall_ms(self, text: str) -> int | str:
        """The time in wall milliseconds, or an error text. ISO 8601 bypasses the cache, because
        parsing it directly is faster."""
        if text[4:5] != "-" and (found := _MINUTES.fullmatch(text)):
            before, minute, second, after = found.groups()
            if (hour_ms := self._hour_ms(before, second is not None, after)) is not None:
                return hour_ms + MINUTE_MS * int(minute) + 1_000 * int(second or 0)
        return wall_ms(text, self._order, self.naive)

    def _start_ms(self, before: str, has_seconds: bool, after: str) -> int | None:
        """The start of the hour with this text around its minutes. None if the text is not a valid
        hour, or the clocks change within it."""
        ends = (":00:00", ":59:59") if has_seconds else (":00", ":59")
        first_ms, last_ms = (wall_ms(before + it + after, self._order, self.naive) for it in ends)
        length_ms = 59 * MINUTE_MS + (59_000 if has_seconds else 0)
        return first_ms if isinstance(first_ms, int) and last_ms == first_ms + length_ms else None
