"""Learns the interval of a device's heartbeats from their arrival times.

A message that the format declares a heartbeat counts at once. If a device sends none of those, its
other messages without a car count only while they come at a steady pace, because they may be
events that stop at night.
"""

from collections import deque
from typing import Final

GAP_MS_MIN: Final = 400
"""A message that follows sooner is a repetition, or comes from a backlog."""

GAPS: Final = 4
STEADY_RATIO: Final = 1.15
"""At a steady pace, the longest of `GAPS` gaps is at most this multiple of the shortest."""


class HeartbeatInterval:
    """The heartbeats of one device."""

    def __init__(self) -> None:
        self._gaps_ms: deque[int] = deque(maxlen=GAPS)
        self._last_ms: int | None = None
        self._is_declared = False

    def add(self, mono_ms: int, *, is_declared: bool) -> bool:
        """Record a message that may be a heartbeat, and return whether it counts as one. Once a
        device has sent a declared heartbeat, its other messages do not count."""
        if self._is_declared and not is_declared:
            return False
        if is_declared and not self._is_declared:
            self._is_declared, self._last_ms = True, None
            self._gaps_ms.clear()
        if self._last_ms is not None:
            if mono_ms - self._last_ms < GAP_MS_MIN:
                return True
            self._gaps_ms.append(mono_ms - self._last_ms)
        self._last_ms = mono_ms
        return True

    @property
    def interval_ms(self) -> int:
        """The usual time between two heartbeats; 0 if it is not known."""
        gaps = self._gaps_ms
        is_steady = len(gaps) == GAPS and max(gaps) <= min(gaps) * STEADY_RATIO
        is_known = len(gaps) > 1 if self._is_declared else is_steady
        return sorted(gaps)[len(gaps) // 2] if is_known else 0
