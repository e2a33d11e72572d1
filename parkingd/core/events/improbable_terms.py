"""The warnings about typed hours and ends that are valid, but that hardly anybody means."""

import re
from collections.abc import Iterable, Sequence
from typing import Final

from parkingd.core.events.terms import DAY_MINUTES, minute_ranges, ranges_text, typed_items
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
_SHOWN_MAX: Final = 5


def improbable_hours(texts: Iterable[str]) -> list[Coded]:
    """A warning for each typed range that passes midnight, but was probably written for a 12-hour
    clock. The texts must be valid hours. Canonical text never causes a warning."""
    warnings = []
    for typed in dict.fromkeys(it for text in texts for it in typed_items(text)):
        ((start, end),) = minute_ranges(typed)
        if start < _ONE_PM_MINUTES and end > DAY_MINUTES and _SHORT_END.search(typed):
            read = ranges_text(((start, end),))
            meant = ranges_text(((start, end - _HALF_DAY_MINUTES),))
            text = f"the hours {typed} are read as {read}, until the next day;"
            text += f" for the same day, write {meant}"
            warnings.append(Coded(text, "hours_pass_midnight", typed=typed, read=read, meant=meant))
    return warnings[:_SHOWN_MAX]


def is_improbable_end(until_ms: int, now_ms: int) -> bool:
    """Whether this end is over 100 years ahead, and is not a placeholder for "no end"."""
    return now_ms + _CENTURY_MS < until_ms < _YEAR_9999_MS


def improbable_ends(texts: Sequence[str]) -> list[str]:
    """The warning about these improbable ends, if there are any."""
    if not texts:
        return []
    ends = ", ".join(texts[:_SHOWN_MAX]) + (", ..." if len(texts) > _SHOWN_MAX else "")
    text = f"an end is over 100 years ahead: {ends}; check the year and its calendar"
    return [Coded(text, "end_far_ahead", ends=ends)]
