"""Orders events across nodes by a hybrid logical clock: wall milliseconds that respect causality.

A time packs 48 bits of milliseconds since 1970 and a 16-bit counter into one int, so times compare
as ints. A new time is greater than every time issued or merged before it. A full counter carries
into the milliseconds. One limit applies: a remote time never moves the clock more than
`AHEAD_MS_MAX` ahead of the cluster time (see `HybridClock.limit`, and `protocol.clock` for that
time).

Source: Kulkarni, Demirbas, Madappa, Avva and Leone, "Logical Physical Clocks" (2014), section 3, in
the compact form of its section 6.
"""

from collections.abc import Sequence
from typing import Final

from parkingd.core.time.ids import HYBRID_MAX, HybridTime

COUNTER_BITS: Final = 16
"""The width of the counter. It allows 65,536 events a millisecond before the time runs ahead of the
wall clock."""

MINUTE: Final = 60_000 << COUNTER_BITS
HOUR: Final = 60 * MINUTE
DAY: Final = 24 * HOUR
"""Durations, as differences of hybrid times."""

AHEAD_MS_MAX: Final = 5_000
"""The clock ignores a time that is further ahead of the cluster time than this. If halved, fewer
events are ordered causally among clocks that differ by a few seconds, as without a time server. If
doubled, one wrong clock can move all others twice as far."""


class HybridClock:
    """Issues the timestamps of one replica. ``last`` is the highest time that it has issued or
    seen, apart from times beyond `limit`."""

    __slots__ = ("_latest", "last")

    last: HybridTime

    def __init__(self, last: HybridTime = 0) -> None:
        self.last = last
        self._latest: HybridTime = HYBRID_MAX

    def limit(self, physical_ms: int) -> None:
        """Bound the clock by the cluster time ``physical_ms``. A clock that is already past the
        bound was advanced by a wall clock that has since been corrected, so it is set back."""
        self._latest = latest_of(physical_ms)
        if self.last > self._latest:
            self.last = physical_ms << COUNTER_BITS

    def mint(self, physical_ms: int) -> HybridTime:
        """Issue a timestamp that is greater than every earlier one: ``physical_ms``, unless the
        clock is past it."""
        wall = physical_ms << COUNTER_BITS
        time = self.last + 1
        if wall > time:
            time = wall
        assert time <= HYBRID_MAX, "the hybrid clock has run out"
        self.last = time
        return time

    def mint_many(self, physical_ms: int, count: int) -> range:
        """Issue ``count`` consecutive timestamps, at least one, as repeated calls of `mint`
        would."""
        first = self.mint(physical_ms)
        self.last = first + count - 1
        assert self.last <= HYBRID_MAX, "the hybrid clock has run out"
        return range(first, first + count)

    def merge(self, time: HybridTime) -> None:
        """Observe another replica's time, so that times issued later are greater. A time beyond the
        limit is ignored."""
        if self.last < time <= self._latest:
            self.last = time

    def merge_all(self, times: Sequence[HybridTime]) -> None:
        """`merge` each of these times."""
        latest = max(times)
        if latest > self._latest:
            latest = max([time for time in times if time <= self._latest], default=0)
        self.merge(latest)


def physical_ms(time: HybridTime) -> int:
    """Convert a hybrid time to milliseconds since 1970."""
    return time >> COUNTER_BITS


def from_ms(ms: int) -> HybridTime:
    """Convert milliseconds to the first hybrid time within them: the inverse of `physical_ms`."""
    return ms << COUNTER_BITS


def end_of_ms(time: HybridTime) -> HybridTime:
    """Round a hybrid time up to the last one in its millisecond."""
    return time | ((1 << COUNTER_BITS) - 1)


def latest_of(physical_ms: int) -> HybridTime:
    """Return the greatest time that does not count as future when the wall time is
    ``physical_ms``."""
    return (physical_ms + AHEAD_MS_MAX) << COUNTER_BITS
