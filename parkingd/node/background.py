"""The node's work that no car asks for, in units of a few milliseconds.

The node has no clock with which it could measure a step. So each tick does one unit, which is all
that the simulator needs. The daemon adds further units, and rests between its steps, by the rule of
`system.pace`.
"""

from __future__ import annotations

from parkingd.core.time.ids import Now
from parkingd.node.parts import Parts
from parkingd.node.readiness import Readiness


class BackgroundWork:
    """The count's catching up, the chunks of snapshots that this node sends, and imports."""

    def __init__(self, parts: Parts, readiness: Readiness) -> None:
        self._parts = parts
        self._readiness = readiness

    @property
    def _must_count(self) -> bool:
        """A starting node counts only after discovery, because its first car needs that first."""
        parts = self._parts
        return (
            parts.shared.replica.state.is_count_behind
            and self._readiness.is_discovered
            and not parts.snapshots.is_joining
        )

    def is_pending(self, now: Now) -> bool:
        """Whether `do_unit` has something to do."""
        parts = self._parts
        return (
            self._must_count or parts.snapshots.server.may_send or parts.dispatcher.may_import(now)
        )

    def is_awaited(self, now: Now) -> bool:
        """Whether some pending work must not rest. Decisions are exact only with a current count,
        and a node that receives a snapshot serves no gate meanwhile."""
        parts = self._parts
        return (
            self._must_count
            or parts.snapshots.server.may_send
            or parts.dispatcher.is_import_urgent(now)
        )

    def do_unit(self, now: Now) -> None:
        """Do one unit of each kind of pending work."""
        shared = self._parts.shared
        if self._must_count:
            shared.replica.state.catch_up_count(shared.clock.cluster_time_ms(now))
            shared.journal.recount(now)
        self._parts.snapshots.server.send_chunk()
        self._parts.dispatcher.import_part(now)
