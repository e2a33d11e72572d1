"""Adaptive batching of deltas: events are published at once, except in a steady stream.

A delta costs its sender and every member as much CPU time as ten entries in it. So a node that has
published `STREAM_EVENTS` events within a second batches further events for `BATCH_DELAY_MS`. It
stops batching when a wait adds nothing, as with a client that reads each entry from another node
before it records the next.
"""

from typing import Final

from parkingd.protocol.wire.messages import Delta

STREAM_EVENTS: Final = 200
"""The number of events in a second from which a node batches its deltas. If halved, a client that
reads each entry from another node finds one in a hundred late. If doubled, a small board never
batches."""
STREAM_MS: Final = 1_000

BATCH_DELAY_MS: Final = 20
"""The batching delay. If halved, a stream costs each member 50 % more. If doubled, more entries are
on one disk only, and members may request events that are in transit."""

BATCH_EVENTS_MIN: Final = STREAM_EVENTS * BATCH_DELAY_MS // STREAM_MS
"""The number of events in a delta of the slowest stream."""


def is_batched(delta: Delta) -> bool:
    """Whether the origin has batched these events. If so, a member commits them without further
    delay."""
    return any(len(run.events) >= BATCH_EVENTS_MIN for run in delta.runs)


class PushPace:
    """Decides when to publish this node's events. All times are monotonic milliseconds."""

    def __init__(self) -> None:
        self.due_ms: int | None = None
        """When the pending events must be published; None if there are none."""
        self._commits = 0
        """The number of commits whose events are pending."""
        self._events = 0
        self._since_ms = 0
        """When the first of the counted events was published; in a stream, the last."""

    def is_due(self, events: int, now_ms: int) -> bool:
        """Whether to publish ``events`` newly durable events now, rather than at `due_ms`."""
        if self.due_ms is None:
            if now_ms - self._since_ms > STREAM_MS:
                self._events, self._since_ms = 0, now_ms
            if self._events < STREAM_EVENTS:
                self._events += events
                return True
            self.due_ms = now_ms + BATCH_DELAY_MS
            self._commits = 0
        self._commits += 1
        return False

    def release(self, now_ms: int) -> None:
        """Record that the pending events are being published, at `due_ms` or earlier."""
        if self.due_ms is not None and now_ms >= self.due_ms and self._commits == 1:
            self._events = 0
        self._since_ms, self.due_ms = now_ms, None
