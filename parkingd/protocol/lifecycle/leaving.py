"""Leaving in good order: release the gates, make the own head safe elsewhere, say goodbye.

The time is limited: a node waits at most `leave_wait_ms` until its gates are accepted and the disk
of a member covers the own head. A node that is alone does not wait at all.
When its gates are handed over, an ephemeral node records that no node has to wait for it, as its
disk will not come back.
"""

from __future__ import annotations

from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcomes import Left
from parkingd.protocol.effects import Level, Stop
from parkingd.protocol.gates.serving import Gates
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.replication.decommissioning import Decommissioning
from parkingd.protocol.replication.replication import Replication
from parkingd.protocol.wire.messages import Goodbye

PULL_AGAIN_MS = 150


class Leaving:
    """The way out."""

    def __init__(
        self,
        shared: NodeContext,
        replication: Replication,
        gates: Gates,
        decommissioning: Decommissioning,
    ) -> None:
        self._shared = shared
        self._gates = gates
        self._replication = replication
        self._decommissioning = decommissioning
        self._handles: list[int] = []
        self._deadline_ms: int | None = None
        self._pull_ms = 0
        self._must_let_go = False
        self._let_go_ms = 0

    @property
    def is_leaving(self) -> bool:
        """No more writes are taken."""
        return self._deadline_ms is not None

    def begin(self, handle: int | None, now: Now, *, may_mint: bool) -> None:
        """Start to leave, or note one more client that waits for this."""
        shared = self._shared
        if handle is not None:
            self._handles.append(handle)
        if self._deadline_ms is not None:
            return
        self._deadline_ms = now.mono_ms + shared.settings.leave_wait_ms
        shared.outbox.notice(Level.INFO, "leaving")
        if may_mint and not shared.replica.failing:
            self._gates.leave(now)
        self._must_let_go = shared.settings.ephemeral and may_mint
        self._let_go_ms = now.mono_ms + shared.settings.release_timeout_ms

    def tick(self, now: Now) -> None:
        """Leave when the head is safe, or when the time is up."""
        if self._deadline_ms is None:
            return
        shared = self._shared
        replica = shared.replica
        if self._must_let_go and (self._gates.is_drained(now) or now.mono_ms >= self._let_go_ms):
            self._must_let_go = False
            self._decommissioning.leave(now)
        safe_with = None
        peers = shared.peers_in_lot()
        for member in peers:
            row = replica.state.roster.durable.get(member.replica, {})
            if row.get(replica.id, 0) >= replica.own_seq:
                safe_with = member.name
        settled = replica.durable_seq >= replica.own_seq or replica.failing
        is_drained = not self._must_let_go and self._gates.is_drained(now)
        is_safe = settled and is_drained and (safe_with is not None or not peers)
        if is_safe or now.mono_ms >= self._deadline_ms:
            self._go(safe_with)
        elif now.mono_ms >= self._pull_ms:
            self._pull_ms = now.mono_ms + PULL_AGAIN_MS
            for member in peers:
                self._replication.pull(member, now)

    def _go(self, safe_with: str | None) -> None:
        shared = self._shared
        self.say_goodbye()
        for handle in self._handles:
            shared.outbox.reply(handle, Left(shared.replica.durable_seq, safe_with))
        self._handles.clear()
        shared.outbox.notice(Level.INFO, "left", safe_with=safe_with)
        if shared.outbox.end is None:
            shared.outbox.end = Stop()

    def say_goodbye(self) -> None:
        """Tell all members that this incarnation has ended."""
        shared = self._shared
        goodbye = Goodbye(shared.replica.durable_seq)
        shared.outbox.publish(goodbye)
        for member in shared.members.alive():
            shared.outbox.send(member.address, goodbye)

    def next_deadline(self, now_ms: int) -> int | None:
        """When to look again."""
        if self._deadline_ms is None:
            return None
        return min(self._deadline_ms, self._pull_ms)
