"""Measures the disk: whether an operation does not return, and whether commits are slow.

The writer thread says when it begins and ends an operation; the event loop looks a few times a
second. A pause of the whole process is not the disk's fault: time counts from look to look, and
`LOOK_S_MAX` at most for each, however long the loop stood still.
"""

from __future__ import annotations

import time
from collections import deque
from typing import Final

from parkingd.protocol.base.node_context import STALL_MS

HANG_S: Final = 5.0
"""A disk that does not return from one operation for so long counts as failing. Clients wait as
long by default. Half: a cheap SD card that rests for 4 s gives all gates of its node away. Double:
its lane stays shut for 10 s."""

SLOW_MS: Final = 50
"""Every acknowledged entry waits for a commit: a longer mean is worth a warning."""

REMEMBERED_S: Final = 60.0
REMEMBERED_MAX: Final = 64
"""The mean is taken over the commits of the last minute, and over the latest of them if there are
more than this."""

LOOK_S_MAX: Final = 1.0


class DiskPace:
    """The times of one disk. The writer thread writes them, and the event loop reads them."""

    def __init__(self) -> None:
        self._commits: deque[tuple[float, float]] = deque(maxlen=REMEMBERED_MAX)
        """For each commit: when it ended, and the seconds that it took."""
        self._maybe_slow_until_s = 0.0
        """Until then a slow commit is remembered. Without such a commit the mean is not slow."""
        self._operation = 0
        """The number of the latest operation."""
        self._is_busy = False
        self._began_s = 0.0
        self._watched = 0
        """The operation that was under way at the last look."""
        self._looked_s = 0.0
        self.waited_s = 0.0
        """How long the present operation has lasted, as far as the event loop has seen."""

    def begin(self) -> None:
        """The writer thread turns to the disk."""
        self._began_s = time.monotonic()
        self._operation += 1
        self._is_busy = True

    def end(self) -> float:
        """The disk has answered; the seconds that it took."""
        self._is_busy = False
        return time.monotonic() - self._began_s

    def committed(self, took_s: float) -> None:
        """Remember the length of a commit."""
        now_s = time.monotonic()
        self._commits.append((now_s, took_s))
        if 1000 * took_s > SLOW_MS:
            self._maybe_slow_until_s = now_s + REMEMBERED_S

    def look(self, now_s: float) -> None:
        """Bring `waited_s` up to date."""
        if not self._is_busy or self._watched != self._operation:
            self._watched = self._operation
            self.waited_s = 0.0
        else:
            self.waited_s += min(now_s - self._looked_s, LOOK_S_MAX)
        self._looked_s = now_s

    def slow_ms(self, now_s: float) -> int:
        """The mean length of a commit, or the whole of a present one that stalls; 0: not slow."""
        present_ms = 1000 * self.waited_s
        if now_s >= self._maybe_slow_until_s and present_ms <= STALL_MS:
            return 0
        commits = self._commits.copy()  # In one step: the writer thread goes on adding to them.
        recent = [took_s for ended_s, took_s in commits if now_s - ended_s < REMEMBERED_S]
        mean_ms = 1000 * sum(recent) / len(recent) if recent else 0.0
        if present_ms > STALL_MS:
            return round(max(present_ms, mean_ms))
        return round(mean_ms) if mean_ms > SLOW_MS else 0
