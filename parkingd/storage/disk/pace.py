"""Disk latency: detects an operation that hangs, and commits that are slow.

The writer thread marks the start and the end of each operation, and the event loop polls a few
times a second. A pause of the whole process must not count against the disk, so each interval
between two polls counts for at most `POLL_GAP_S_MAX`.
"""

from __future__ import annotations

import time
from collections import deque
from typing import Final

from parkingd.protocol.context.node_context import STALL_MS

HANG_S: Final = 5.0
"""A disk counts as failing when one operation takes this long, which is also the default timeout of
clients. With half, a cheap SD card that stalls for 4 s would cost its node all gates. With double,
its lane would stay closed for 10 s."""

SLOW_MS: Final = 50
"""Every acknowledged entry waits for a commit: a longer mean is worth a warning."""

WINDOW_S: Final = 60.0
WINDOW_COMMITS_MAX: Final = 64
"""The mean is taken over the commits of the last minute, and over the latest of them if there are
more than this."""

POLL_GAP_S_MAX: Final = 1.0


class DiskLatency:
    """The latencies of one disk. The writer thread records them, and the event loop reads them."""

    def __init__(self) -> None:
        self._commits: deque[tuple[float, float]] = deque(maxlen=WINDOW_COMMITS_MAX)
        """For each commit: when it ended, and the seconds that it took."""
        self._maybe_slow_until_s = 0.0
        """Until this time the window contains a slow commit. Without one, the mean cannot be
        slow."""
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
        now_s = time.monotonic()
        self._commits.append((now_s, took_s))
        if 1000 * took_s > SLOW_MS:
            self._maybe_slow_until_s = now_s + WINDOW_S

    def poll(self, now_s: float) -> None:
        """Bring `waited_s` up to date."""
        if not self._is_busy or self._watched != self._operation:
            self._watched = self._operation
            self.waited_s = 0.0
        else:
            self.waited_s += min(now_s - self._polled_s, POLL_GAP_S_MAX)
        self._polled_s = now_s

    def slow_ms(self, now_s: float) -> int:
        """The mean commit latency, or the duration so far of a stalled commit; 0 if the disk is not
        slow."""
        present_ms = 1000 * self.waited_s
        if now_s >= self._maybe_slow_until_s and present_ms <= STALL_MS:
            return 0
        commits = self._commits.copy()  # In one step: the writer thread goes on adding to them.
        recent = [took_s for ended_s, took_s in commits if now_s - ended_s < WINDOW_S]
        mean_ms = 1000 * sum(recent) / len(recent) if recent else 0.0
        if present_ms > STALL_MS:
            return round(max(present_ms, mean_ms))
        return round(mean_ms) if mean_ms > SLOW_MS else 0
