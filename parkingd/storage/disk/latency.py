"""Disk latency: detects an operation that hangs, and commits that are slow.

The writer thread marks the start and the end of each operation, and the event loop polls a few
times a second. A pause of the whole process must not count against the disk, so each interval
between two polls counts for at most `POLL_GAP_S_MAX`.
"""

import time
from collections import deque
from typing import Final

from parkingd.protocol.replica.durability import STALL_MS

HANG_S: Final = 5.0
"""A disk counts as failing when one operation takes this long, which is also the default timeout of
clients. With half, a cheap SD card that stalls for 4 s would cost its node all gates. With double,
its lane would stay closed for 10 s."""

SLOW_MS: Final = 150
"""The median commit time above which a disk gets a warning. Up to this time, the node is healthy in
the sense of docs/internals/promises.md."""

COMMITS_MIN: Final = 16
COMMITS_MAX: Final = 64
"""The median is taken over the latest commits. A healthy disk has a few slow ones in a row too."""

POLL_GAP_S_MAX: Final = 1.0


class DiskLatency:
    """The latencies of one disk. The writer thread records them, and the event loop reads them."""

    def __init__(self) -> None:
        self._commits_s: deque[float] = deque(maxlen=COMMITS_MAX)
        self._operation = 0
        """The number of the latest operation."""
        self._is_busy = False
        self._began_s = 0.0
        self._watched = 0
        """The operation that was in progress at the last poll."""
        self._polled_s = 0.0
        self.waited_s = 0.0
        """How long the present operation has lasted, as far as the event loop has seen."""

    def begin(self) -> None:
        """Mark the start of a disk operation."""
        self._began_s = time.monotonic()
        self._operation += 1
        self._is_busy = True

    def end(self) -> float:
        """Mark the end of the operation, and return its duration in seconds."""
        self._is_busy = False
        return time.monotonic() - self._began_s

    def committed(self, took_s: float) -> None:
        """Record the duration of a commit."""
        self._commits_s.append(took_s)

    def poll(self, now_s: float) -> None:
        """Bring `waited_s` up to date."""
        if not self._is_busy or self._watched != self._operation:
            self._watched = self._operation
            self.waited_s = 0.0
        else:
            self.waited_s += min(now_s - self._polled_s, POLL_GAP_S_MAX)
        self._polled_s = now_s

    def slow_ms(self) -> int:
        """The duration so far of a stalled commit, or else the median commit latency; 0 if the disk
        is not slow."""
        if (present_ms := 1000 * self.waited_s) > STALL_MS:
            return round(present_ms)
        commits_s = sorted(self._commits_s.copy())  # The writer thread goes on adding to them.
        if len(commits_s) < COMMITS_MIN:
            return 0
        median_ms = 1000 * commits_s[len(commits_s) // 2]
        return round(median_ms) if median_ms > SLOW_MS else 0
