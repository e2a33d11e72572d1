"""When own events are published: at once, but together while they come in a steady stream.

A delta costs its sender and every member as much processor time as ten entries in it. So a node
that has published `STREAM_EVENTS` events within a second lets more gather for `GATHER_MS`. It
stops when it has waited in vain, as beside a client that reads each entry at another node before it
records the next.
"""

from __future__ import annotations

from typing import Final

from parkingd.protocol.wire.messages import Delta

STREAM_EVENTS: Final = 200
"""Half: one in a hundred entries of such a client is late. Double: a small board never gathers."""
STREAM_MS: Final = 1_000

GATHER_MS: Final = 20
"""Half: a stream costs each member half as much again. Double: more entries are on one disk only,
and members may ask for events that are on their way."""

GATHERED_MIN: Final = STREAM_EVENTS * GATHER_MS // STREAM_MS
"""The events in a delta of the slowest stream."""


def has_gathered(delta: Delta) -> bool:
    """Whether these events have waited for each other at their origin. A member lets them wait no
    longer for its disk."""
    return any(len(run.events) >= GATHERED_MIN for run in delta.runs)


class PushPace:
    """All times are monotonic milliseconds."""

    def __init__(self) -> None:
        self.due_ms: int | None = None
        """When the events that wait have to be published; None: no event waits."""
        self._commits = 0
        """Commits whose events wait."""
        self._events = 0
        self._since_ms = 0
        """When the first of these events was published; in a stream, the last."""

    def is_due(self, events: int, now_ms: int) -> bool:
        """So many events are on the disk. True: publish them now. False: at `due_ms`."""
        if self.due_ms is None:
            if now_ms - self._since_ms > STREAM_MS:
                self._events, self._since_ms = 0, now_ms
            if self._events < STREAM_EVENTS:
                self._events += events
                return True
            self.due_ms, self._commits = now_ms + GATHER_MS, 0
        self._commits += 1
        return False

    def release(self, now_ms: int) -> None:
        """The events that wait are published, at their time or earlier."""
        if self.due_ms is not None and now_ms >= self.due_ms and self._commits == 1:
            self._events = 0
        self._since_ms, self.due_ms = now_ms, None
