"""Stores the journal lines of repeated requests that anti-entropy would never bring.

When several nodes have recorded one request, it counts at the time of its earliest line, so every
node needs all its lines. A node writes a line only for the first of these events to arrive, and
copies the other lines from their origins. But an ephemeral origin stores no journal to copy from.
So this node builds that line from the event.
"""

from collections.abc import Collection, Iterable
from typing import Final

from parkingd.core.events.kinds import Enter, Event, Exit, Removal
from parkingd.core.time.hybrid import AHEAD_MS_MAX, physical_ms
from parkingd.core.time.ids import Dot, Now
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.history.journal_sync.sync_context import SyncContext, as_shared, keeps_past

RECENT_MS: Final = 2 * AHEAD_MS_MAX
"""A line is made only for an event within this time of the present. Any other event was delayed, or
has a time that nobody would repair in a copy. Its line might not be recognised as a repeat, and
would count twice."""


class Repeats:
    """Builds journal lines for the events that got none here, because they repeat a request."""

    def __init__(self, shared: NodeContext, sync: SyncContext) -> None:
        self._shared = shared
        self._sync = sync

    def store(self, events: Iterable[Event], repeats: Collection[Dot], now: Now) -> None:
        """Store a journal line for each repeated event whose origin is ephemeral, and so has no
        journal to copy from. ``repeats`` has the dots of the events whose request another event had
        already recorded."""
        if not repeats:
            return
        shared = self._shared
        members = map(shared.members.of_replica, {origin for origin, _ in repeats})
        origins = {it.replica for it in members if it is not None and not keeps_past(it)}
        if not (origins and self._sync.is_usable(now)):
            return
        present_ms = shared.clock.cluster_time_ms(now)
        erased = self._sync.erased()
        lines = [
            as_shared(line)
            for event in events
            if event.origin in origins
            and (event.origin, event.seq) in repeats
            and isinstance(event.body, Enter | Exit | Removal)
            and abs(physical_ms(event.time) - present_ms) <= RECENT_MS
            and (line := shared.journal.shared_line(event)) is not None
            # An erasure removes the request id too, by which a repeat is recognised.
            and line.plate is not None
            and erased.without(line) is line
        ]
        if lines:
            self._sync.take_lines(lines, now, lambda *_: None)
