"""Hybrid logical time: wall milliseconds that respect causality.

A time is 48 bits of milliseconds since 1970 and 16 bits of counter in one int, so that times are
compared as ints. A new time is above every time minted or merged before it; a full counter carries
into the milliseconds. But no time that a clock has seen moves it more than `AHEAD_MS_MAX` ahead of
the wall time that is believed: see `HybridClock.limit`, and `wall_clocks` for what is believed.

Source: Kulkarni, Demirbas, Madappa, Avva and Leone, "Logical Physical Clocks" (2014), section 3,
in the compact form of its section 6.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from parkingd.core.ids import HYBRID_MAX, HybridTime

COUNTER_BITS: Final = 16
"""65,536 events a millisecond before the time runs ahead of the wall clock."""


AHEAD_MS_MAX: Final = 5_000
"""A time further ahead than this of the wall time that is believed moves no clock. Half: clocks
that differ by a few seconds, as without a time server, order less. Double: a wrong clock moves the
times of all others by twice as much."""


class HybridClock:
    """The clock of one replica. ``last`` is the highest time minted or seen within the limit."""

    __slots__ = ("_latest", "last")

    last: HybridTime

    def __init__(self, last: HybridTime = 0) -> None:
        self.last = last
        self._latest: HybridTime = HYBRID_MAX

    def limit(self, physical_ms: int) -> None:
        """Wall milliseconds that are believed: from now on the clock is not far ahead of them. A
        clock that is far ahead was moved by a wall clock that has been put right; it goes back."""
        self._latest = latest_of(physical_ms)
        if self.last > self._latest:
            self.last = physical_ms << COUNTER_BITS

    def mint(self, physical_ms: int) -> HybridTime:
        """A time above every earlier one, at ``physical_ms`` if that is not in the past."""
        wall = physical_ms << COUNTER_BITS
        time = self.last + 1
        if wall > time:
            time = wall
        assert time <= HYBRID_MAX, "the hybrid clock has run out"
        self.last = time
        return time

    def mint_many(self, physical_ms: int, count: int) -> range:
        """So many times, at least one, each as `mint` makes it."""
        first = self.mint(physical_ms)
        self.last = first + count - 1
        assert self.last <= HYBRID_MAX, "the hybrid clock has run out"
        return range(first, first + count)

    def merge(self, time: HybridTime) -> None:
        """Take note of another replica's time: times that are minted later are above it, unless it
        lies in the future."""
        if self.last < time <= self._latest:
            self.last = time

    def merge_all(self, times: Sequence[HybridTime]) -> None:
        """Take note of many times, as `merge` does of each."""
        latest = max(times)
        if latest > self._latest:
            latest = max([time for time in times if time <= self._latest], default=0)
        self.merge(latest)


def physical_ms(time: HybridTime) -> int:
    """Milliseconds since 1970 of a hybrid time."""
    return time >> COUNTER_BITS


def from_ms(ms: int) -> HybridTime:
    """The first hybrid time of this millisecond: the inverse of `physical_ms`."""
    return ms << COUNTER_BITS


def latest_of(physical_ms: int) -> HybridTime:
    """The latest time that does not lie in the future, when it is ``physical_ms`` now."""
    return (physical_ms + AHEAD_MS_MAX) << COUNTER_BITS


def compose(ms: int, counter: int) -> HybridTime:
    """A hybrid time of its parts. 0 <= counter < 65,536."""
    assert 0 <= counter < 1 << COUNTER_BITS, counter
    return ms << COUNTER_BITS | counter
