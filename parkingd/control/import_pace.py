"""Slows imports down while the car park has a barrier, so that no car waits behind an import.

A node records rows faster than its peers apply them. At full speed a backlog therefore grows on
each link and at each disk, and the request of a car waits behind that backlog. An importing client
has a bounded number of batches in flight, so delaying the replies slows the client down. The
requests themselves are never delayed or reordered.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

SPACING: Final = 20
"""The time between two replies, as a multiple of the processor time in which the node recorded a
batch. A node needs two to four times that long to apply and commit it. If halved, the slowest cars
wait more than twice as long. If doubled, the import takes about twice as long."""

DELAY_S_MAX: Final = 0.5
"""No reply waits longer, however many clients import."""


class ImportPace:
    """The pace of all imports at one node."""

    def __init__(self, has_barriers: Callable[[], bool]) -> None:
        self._has_barriers = has_barriers
        self._batch_s = 0.0
        self._next_s = 0.0

    @contextmanager
    def measuring(self) -> Iterator[None]:
        """Measure the processor time of the block, in which the node records one batch."""
        begun_s = time.thread_time()
        yield
        self._batch_s = time.thread_time() - begun_s

    def delay_s(self) -> float:
        """How long the reply to a batch must wait."""
        if not self._has_barriers():
            return 0
        now_s = time.monotonic()
        delay_s = min(max(0, self._next_s - now_s), DELAY_S_MAX)
        self._next_s = now_s + delay_s + SPACING * self._batch_s
        return delay_s
