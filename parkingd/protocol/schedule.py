"""When a node wants to be called again, and whether it has effects to give.

Both answers are kept between calls: a heartbeat that says nothing new changes neither, and most
calls are such heartbeats. Deadlines are monotonic milliseconds; a deadline in the past means now.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeAlias

from parkingd.core.time.ids import Now
from parkingd.protocol.parts import Parts

NextDeadline: TypeAlias = Callable[[int], int | None]
"""Takes the time now, and returns the time at which a part has something to do; None: never."""


class Schedule:
    """One per node."""

    def __init__(self, parts: Parts, now: Now) -> None:
        self._parts = parts
        self._due_ms = now.mono_ms
        self._is_due_known = False
        self.is_eventful = True
        """Something other than heartbeats without news has come since the effects were last
        taken."""
        peers: tuple[NextDeadline, ...] = (
            parts.peering.table.next_deadline,
            parts.failure_detector.next_deadline,
            parts.replication.next_deadline,
        )
        self._calm = (*peers, parts.gates.next_deadline)
        """The only deadlines that there can be while `_is_occupied` says no."""
        self._joining: tuple[NextDeadline, ...] = (
            *peers,
            parts.entering.next_deadline,
            parts.snapshots.next_deadline,
            parts.leaving.next_deadline,
            parts.roots.next_deadline,
            parts.waits.next_deadline,
            parts.founding.next_deadline,
            parts.intake.next_deadline,
            self._mint_deadline,
            parts.own_id.next_deadline,
            parts.consensus.next_deadline,
        )
        """The deadlines while a snapshot is joined: gates rest then."""
        self._occupied = (*self._joining, parts.gates.next_deadline)

    def wake(self) -> None:
        """Anything may have changed: look at the deadlines and at the effects again."""
        self._is_due_known = False
        self.is_eventful = True

    def look_at_deadlines(self) -> None:
        """Some part may want to be called earlier than it said."""
        self._is_due_known = False

    @property
    def is_calm(self) -> bool:
        """Nothing has come that may change the deadlines or make effects."""
        return self._is_due_known and not self.is_eventful

    def next_deadline(self, now_ms: int) -> int:
        """The earliest deadline of all parts."""
        if not self._is_due_known:
            self._due_ms = self._earliest(now_ms)
            self._is_due_known = True
        return self._due_ms

    def _earliest(self, now_ms: int) -> int:
        # Housekeeping is done with the heartbeat that follows.
        due_ms = self._parts.heartbeat_sender.next_deadline(now_ms)
        deadlines = self._calm
        if self._is_occupied():
            is_joining = self._parts.snapshots.is_joining
            deadlines = self._joining if is_joining else self._occupied
        for next_deadline in deadlines:
            at_ms = next_deadline(now_ms)
            if at_ms is not None and at_ms < due_ms:
                due_ms = at_ms
        return due_ms

    def _is_occupied(self) -> bool:
        """Whether a client waits for an answer, or something unusual is under way."""
        parts = self._parts
        replica, snapshots = parts.shared.replica, parts.snapshots
        return bool(
            parts.entering.waiting
            or parts.intake.waiting
            or parts.intake.pages
            or parts.waits.waiting
            or parts.roots.rounds
            or snapshots.receiving is not None
            or snapshots.server.serving
            or parts.leaving.is_leaving
            or parts.shared.is_strong
            or replica.lot is None
            or replica.pending
            or not parts.own_id.is_sure
        )

    def _mint_deadline(self, now_ms: int) -> int | None:
        parts = self._parts
        waits = parts.shared.replica.pending or not parts.own_id.is_sure
        return parts.founding.mint_deadline(now_ms) if waits else None
