"""A histogram, for the metrics."""

from bisect import bisect_left
from collections.abc import Sequence
from typing import Final

WAIT_BOUNDS_S: Final = (0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5)
"""Buckets of the time that a driver waits. No pulse begins after 5 s."""


class Histogram:
    """A histogram with inclusive upper bounds, as in Prometheus."""

    def __init__(self, bounds: Sequence[float]) -> None:
        self.bounds = bounds
        self._counts = [0] * (len(bounds) + 1)
        self.sum = 0.0

    def add(self, value: float) -> None:
        """Count one more value."""
        self._counts[bisect_left(self.bounds, value)] += 1
        self.sum += value

    def buckets(self) -> list[tuple[str, int]]:
        """The cumulative buckets as (upper bound, count); the last bound is ``+Inf``."""
        rows, total = [], 0
        for bound, count in zip((*map(str, self.bounds), "+Inf"), self._counts, strict=True):
            total += count
            rows.append((bound, total))
        return rows
