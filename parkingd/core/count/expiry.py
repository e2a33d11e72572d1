"""Learns from the finished stays when the car of an open stay is probably gone.

For one open stay, among the cars of its kind:
  - ``came`` is the number of stays that began on the same UTC day.
  - ``listed`` is how many of the ``came`` stays have no exit under their own or a similar plate.
  - ``finished`` is the number of finished stays since the horizon (`core.lot.horizon`).
  - ``as_long`` is how many finished stays lasted longer than this stay's age divided by `STRETCH`.

The stay counts as inside while

    listed / came  <  TOLERANCE * as_long / finished

A stay that is younger than `HISTORY` adds itself to ``as_long``, so a lot without history drops no
stay.
"""

from collections import Counter
from typing import Final

from parkingd.core.count.sorted_lists import insert, remove
from parkingd.core.count.visits import FinishedVisit, Visit
from parkingd.core.lot.horizon import HISTORY
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.time.hybrid import DAY
from parkingd.core.time.ids import HybridTime

TOLERANCE: Final = 6
"""The factor by which the open stays of a day may exceed the usual share. A lower value drops real
cars on unusual days. A higher value keeps missed exits for longer."""

STRETCH: Final = 3
"""A finished stay explains stays up to this many times as long. That lets a new site keep the long
stays of which none has ended yet."""


def _is_listed(visit: Visit | FinishedVisit) -> bool:
    """Whether the statistics treat this stay as not finished: it is open, or its plate is
    unreadable. The exit of an unreadable stay is a guess, like any anonymous exit, and the
    statistics ignore guesses."""
    return not visit.end or is_unreadable(visit.plate)


class StayLengths:
    """The statistics of one kind of car."""

    def __init__(self) -> None:
        self._lengths: list[HybridTime] = []
        """The lengths of the finished stays, sorted."""
        self._came: Counter[int] = Counter()
        self._listed: Counter[int] = Counter()
        """The number of all stays, and of the unfinished ones, by the day on which they began."""

    def add(self, visit: Visit | FinishedVisit) -> None:
        """Add an open or a finished visit."""
        day = visit.start // DAY
        self._came[day] += 1
        if _is_listed(visit):
            self._listed[day] += 1
        else:
            insert(self._lengths, visit.end - visit.start)

    def remove(self, visit: Visit | FinishedVisit) -> None:
        """Remove a visit that was added before."""
        day = visit.start // DAY
        self._came[day] -= 1
        if _is_listed(visit):
            self._listed[day] -= 1
        else:
            remove(self._lengths, visit.end - visit.start)
        if not self._came[day]:
            del self._came[day], self._listed[day]

    def limit(self, day: int) -> HybridTime:
        """The age at which the stays of this day stop counting. One of them must be open."""
        lengths = self._lengths
        needed = self._listed[day] * len(lengths) // (TOLERANCE * self._came[day]) + 1
        if needed == 1:
            return self.limit_max()
        with_itself = min(HISTORY, STRETCH * lengths[-(needed - 1)])
        return max(with_itself, STRETCH * lengths[-needed])

    def limit_max(self) -> HybridTime:
        """An upper bound of `limit` for all days."""
        return max(HISTORY, STRETCH * self._lengths[-1]) if self._lengths else HISTORY
