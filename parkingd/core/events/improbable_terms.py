"""Refuses typed hours and ends that are well formed, but that hardly anybody means."""

import re
from typing import Final

from parkingd.core.events.terms import (
    DAY_MINUTES,
    minute_ranges,
    parse_hours,
    ranges_text,
    typed_items,
)
from parkingd.core.remarks import Coded
from parkingd.core.time.zones import DAY_MS

_HALF_DAY_MINUTES: Final = DAY_MINUTES // 2
_ONE_PM_MINUTES: Final = 13 * 60
"""A start from this time on is written as on a 24-hour clock, so its end is too, as in ``18-8``."""
_SHORT_END: Final = re.compile(r"-(?:[1-9](?:[:.]\d\d)?|1[01])\Z")
"""Matches an end that is not written as on a 24-hour clock, such as ``5`` and ``5:30``."""
_CENTURY_MS: Final = 36_525 * DAY_MS
_YEAR_9999_MS: Final = 253_370_764_800_000 - DAY_MS
"""Programs write a date in this year to mean "no end". One day is allowed for the time zone."""


def unambiguous_hours(text: str) -> str:
    """The canonical form of typed hours. Raises ValueError if they are invalid, or if a range
    passes midnight but was probably written for a 12-hour clock. Canonical text always passes."""
    canonical = parse_hours(text)
    for typed in typed_items(text):
        ((start, end),) = minute_ranges(typed)
        if start < _ONE_PM_MINUTES and end > DAY_MINUTES and _SHORT_END.search(typed):
            read = ranges_text(((start, end),))
            meant = ranges_text(((start, end - _HALF_DAY_MINUTES),))
            reason = f"the hours {typed} may mean {meant} or {read}: write one of these"
            raise ValueError(
                Coded(reason, "hours_pass_midnight", typed=typed, read=read, meant=meant)
            )
    return canonical


def is_improbable_end(until_ms: int | None, now_ms: int) -> bool:
    """Whether this end is over 100 years ahead, and is not a placeholder for "no end"."""
    return until_ms is not None and now_ms + _CENTURY_MS < until_ms < _YEAR_9999_MS


def far_end(end: str) -> Coded:
    """The refusal of an improbable end, which is given as a text."""
    text = f"the end {end} is over 100 years ahead: check the year, or write 9999-12-31 for no end"
    return Coded(text, "end_far_ahead", ends=end)
