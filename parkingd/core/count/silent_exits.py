"""Finds the gates that record no exit at hours when cars usually leave this lot.

A silence begins when `ENTRIES_MIN` cars have come in since the gate's last exit. It is compared
with the same hours of the earlier days on which cars came in. So a night, a weekend or a holiday
without traffic is no silence, and nor is the working day of a staff car park.
"""

from bisect import bisect, bisect_left
from typing import Final

from parkingd.core.count.history import VisitHistory
from parkingd.core.lot.horizon import HISTORY
from parkingd.core.time.hybrid import DAY, HOUR
from parkingd.core.time.ids import HybridTime

ENTRIES_MIN: Final = 3

GRACE: Final = 2 * HOUR
"""Cars may leave this much later than usual, as after a change to daylight saving time."""

LENGTH_MAX: Final = 3 * DAY
LENGTH_STEP: Final = HOUR // 2
"""A silence is tested at each multiple of this length, so once it is unusual, it stays unusual."""

DAYS_MIN: Final = 3
"""The number of earlier days that are needed to show a habit."""

EXITS_MIN: Final = 3
"""A silence is unusual only if three quarters of the earlier days had at least this many exits in
the same hours. The exits of a busier day are scaled down in proportion to its entries."""


def is_silent(history: VisitHistory, gate: int, now: HybridTime) -> bool:
    """Whether this gate has had exits, and has now had none for unusually long."""
    entries, exits = history.entry_times, history.exit_times[gate]
    if not exits:
        return False
    first = bisect(entries, exits[-1]) + ENTRIES_MIN - 1
    if first >= len(entries):
        return False
    begin = entries[first]
    lengths = range(LENGTH_STEP, min(LENGTH_MAX, now - begin - GRACE) + 1, LENGTH_STEP)
    return any(_is_unusual(entries, exits, begin, it) for it in lengths)


def _is_unusual(
    entries: list[HybridTime], exits: list[HybridTime], begin: HybridTime, length: HybridTime
) -> bool:
    """Whether these hours would usually have several exits."""

    def entries_from(time: HybridTime) -> int:
        return _count(entries, time - HOUR, time + length)

    came = entries_from(begin)
    expected: dict[int, float] = {}
    for days in range(length // DAY + 1, HISTORY // DAY):
        earlier = begin - days * DAY
        if came_then := entries_from(earlier):
            expected[days] = _count(exits, earlier, earlier + length) * min(1, came / came_then)
    if len(expected) < DAYS_MIN:
        return False
    same_weekday = [it for days, it in expected.items() if days % 7 == 0]
    lower_quartile = sorted(expected.values())[len(expected) // 4]
    return lower_quartile >= EXITS_MIN and all(same_weekday)


def _count(times: list[HybridTime], begin: HybridTime, end: HybridTime) -> int:
    return bisect_left(times, end) - bisect_left(times, begin)
