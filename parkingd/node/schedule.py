"""The next deadline of a node, and whether it has pending effects.

Both values are cached, because most calls are heartbeats that change neither. Deadlines are
monotonic milliseconds, and a deadline in the past means now.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeAlias

from parkingd.core.time.ids import Now
from parkingd.node.parts import Parts

NextDeadline: TypeAlias = Callable[[int], int | None]
"""Takes the current time and returns the next deadline of a part; None: it has no deadline."""


class Schedule:
    """The cached deadline of one node."""

    def __init__(self, parts: Parts, now: Now) -> None:
        self._parts = parts
        self._due_ms = now.mono_ms
        self._is_due_known = False
        self.may_have_effects = True
        """Whether any input other than a routine heartbeat has arrived since the last effects."""
        peers: tuple[NextDeadline, ...] = (
            parts.peering.table.next_deadline,
            parts.failure_detector.next_deadline,
            parts.replication.next_deadline,
            parts.lanes.next_deadline,
        )
        self._idle = (*peers, parts.gates.next_deadline)
        """The only possible deadlines while `_is_busy` is false."""
        self._joining: tuple[NextDeadline, ...] = (
            *peers,
            parts.gate_admission.next_deadline,
            parts.snapshots.next_deadline,
            parts.shutdown.next_deadline,
            parts.checksum_polls.next_deadline,
            parts.replica_queries.next_deadline,
            parts.waits.next_deadline,
            parts.access.revocations.next_deadline,
            parts.founding.next_deadline,
            parts.dispatcher.next_deadline,
            parts.delegation.next_deadline,
            self._mint_deadline,
            parts.id_check.next_deadline,
            parts.consensus.next_deadline,
        )
        """The deadlines while a snapshot is joined: gate work is suspended then."""
        self._busy = (*self._joining, parts.gates.next_deadline)

    def wake(self) -> None:
        """Invalidate the cached deadline, and mark effects as pending."""
        self._is_due_known = False
        self.may_have_effects = True

    def invalidate_deadline(self) -> None:
        """Invalidate the cached deadline, because a part may be due earlier."""
        self._is_due_known = False

    @property
    def is_idle(self) -> bool:
        """Whether the cached deadline is valid and no effects are pending."""
        return self._is_due_known and not self.may_have_effects

    def next_deadline(self, now_ms: int) -> int:
        """The earliest deadline of all parts."""
        if not self._is_due_known:
            self._due_ms = self._earliest(now_ms)
            self._is_due_known = True
        return self._due_ms

    def _earliest(self, now_ms: int) -> int:
        # Housekeeping is done with the heartbeat that follows.
        due_ms = self._parts.heartbeat_sender.next_deadline(now_ms)
        deadlines = self._idle
        if self._is_busy():
            is_joining = self._parts.snapshots.is_joining
            deadlines = self._joining if is_joining else self._busy
        for next_deadline in deadlines:
            at_ms = next_deadline(now_ms)
            if at_ms is not None and at_ms < due_ms:
                due_ms = at_ms
        return due_ms

    def _is_busy(self) -> bool:
        """Whether a client is waiting or a rare operation is in progress."""
        parts = self._parts
        replica, snapshots = parts.shared.replica, parts.snapshots
        return bool(
            parts.gate_admission.waiting
            or parts.dispatcher.waiting
            or parts.dispatcher.pages
            or parts.delegation.delegated
            or parts.waits.waiting
            or parts.access.revocations.waiting
            or parts.checksum_polls.pending
            or parts.replica_queries.refreshes
            or snapshots.receiving is not None
            or snapshots.server.serving
            or parts.shutdown.is_leaving
            or parts.shared.is_strong
            or replica.lot is None
            or replica.pending
            or not parts.id_check.is_sure
        )

    def _mint_deadline(self, now_ms: int) -> int | None:
        parts = self._parts
        waits = parts.shared.replica.pending or not parts.id_check.is_sure
        return parts.founding.mint_deadline(now_ms) if waits else None
