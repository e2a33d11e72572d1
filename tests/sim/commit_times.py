"""How long the recent commits took. The time limits of P5, P13 and P14 depend on that."""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from tests.sim.cluster import Cluster

SLOW_COMMIT_MS: Final = 150
"""P13 and P14 assume that no commit takes longer."""


class CommitTimes:
    """A sliding maximum over the commits of all machines."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._longest: deque[tuple[int, int]] = deque()
        """(end, duration) of the commits that no later-ending commit has exceeded."""

    def note(self, duration_ms: int) -> None:
        """A commit of this duration begins now."""
        end_ms, longest = self._cluster.time_ms + duration_ms, self._longest
        while longest and longest[-1][0] <= end_ms and longest[-1][1] <= duration_ms:
            longest.pop()
        longest.append((end_ms, duration_ms))

    def longest_ms(self, since_ms: int) -> int:
        """The duration of the longest commit that was in progress at or after this time."""
        return max((ms for end_ms, ms in self._longest if end_ms >= since_ms), default=0)
