"""Name conflicts: which of two nodes keeps a name, which serves no gates, and the warnings.

A name belongs to the live node that holds it (docs/protocol-membership.md#names):

    newcomer     a starting node whose name is taken. It founds no lot and serves no gates. It
                 retries for a while, because the holder may be dead, and then exits
    both run     the conflict appears when a partition heals. The newer node serves no gates. Nor
                 does a node that a member of its own lot rejects, because that member knows the
                 other node by this name and would not receive the rejected node's claims

A refusal carries the holder's address, and the rejected node sends a hello there. So the two nodes
connect even if discovery never shows one to the other. Every node that knows of both shows a
warning for as long as both run.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from parkingd.core.time.ids import Now, ReplicaId, replica_hex
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.effects import Level, Stop
from parkingd.protocol.facts import Candidate
from parkingd.protocol.members import ALIVE, GONE, SUSPECT, Member
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.wire.messages import (
    REFUSED_NAME_TAKEN,
    Address,
    Refused,
    Route,
    Sender,
    host_and_port,
)

CONFLICT_EXPIRY_MS: Final = 15_000
"""A conflict or a refusal expires after this long. Conflicting nodes send a hello every 5 s."""


class NameConflicts:
    """The name conflicts that one node knows of."""

    def __init__(self, shared: NodeContext, propose: Callable[[Candidate, Now], None]) -> None:
        """``propose`` adds an address to the candidates."""
        self._shared = shared
        self._propose = propose
        self._refused_ms: int | None = None
        """When the newcomer was first refused."""
        self._seen_ms: dict[tuple[str, ReplicaId], int] = {}
        """The nodes that were rejected here for a duplicate name, and when that last happened."""
        self.is_welcomed = False
        """A member has accepted a hello from this node, so it is no longer a newcomer."""

    # --- the names of other nodes --------------------------------------------------------

    def is_held(self, holder: Member, now: Now) -> bool:
        """Whether this member keeps its name. It loses the name when it refuses connections, or has
        been silent for `dead_after_ms`."""
        if holder.state is SUSPECT:
            silence_ms = now.mono_ms - holder.last_heard_ms
            is_silent = silence_ms >= self._shared.settings.dead_after_ms
            return not is_silent and holder.refused_ms is None
        return holder.state is ALIVE

    def refuse(self, sender: Sender, holder: Member | None, now: Now) -> None:
        """Reject the sender, because ``holder`` (None: this node) already has its name."""
        shared = self._shared
        here = shared.advertised or shared.settings.name
        where = str(holder.address) if holder is not None else here
        self._seen_ms[sender.name, sender.replica] = now.mono_ms
        self._warn()
        shared.counters["refused_name_taken"] += 1
        if isinstance(sender.link, Route):
            shared.outbox.send(sender.link, Refused(REFUSED_NAME_TAKEN, where))

    def admitted(self, sender: Sender, *, is_answer: bool) -> None:
        """Record that the sender keeps its name. A hello reply also shows that it accepts this
        node's name; the sender of a plain hello may still reject it."""
        if is_answer:
            self.is_welcomed = True
            self._shared.name_refusals.pop(sender.name, None)
        if self._seen_ms.pop((sender.name, sender.replica), None) is not None:
            self._warn()

    # --- the name of this node -----------------------------------------------------------

    def on_conflicting_hello(self, sender: Sender, now: Now) -> bool:
        """Handle a hello from another node with this node's name. Returns True if that node is the
        older one, in which case this node serves no gates."""
        shared = self._shared
        is_older = (sender.incarnation, sender.replica) < (shared.incarnation, shared.replica_id)
        if is_older and self.is_welcomed:
            self._step_down(sender, now)
        return is_older and self.is_welcomed

    def refused(self, sender: Sender, where: str, now: Now) -> None:
        """Handle a refusal: this node's name is taken by the node that listens at ``where``."""
        shared = self._shared
        has_name_conflict = sender.name == shared.settings.name
        own = (shared.incarnation, shared.replica_id)
        if has_name_conflict and (sender.incarnation, sender.replica) > own:
            return  # The sender is the newer node, and will find that out itself.
        if not self.is_welcomed:
            self._retry_or_exit(sender, where, now)
            return
        member = shared.members.get(sender.name)
        is_in_own_lot = member is not None and member.replica == sender.replica
        is_in_own_lot = is_in_own_lot and member is not None and member.lot == shared.lot
        if has_name_conflict or is_in_own_lot:
            self._step_down(sender, now)
        host, port = host_and_port(where)
        if host and port and not has_name_conflict:
            self._propose(Candidate(Address(host, port), f"from {sender.name}"), now)

    def _retry_or_exit(self, sender: Sender, where: str, now: Now) -> None:
        shared = self._shared
        shared.name_refusals[sender.name] = now.mono_ms
        if self._refused_ms is None:
            self._refused_ms = now.mono_ms
        elif now.mono_ms - self._refused_ms >= shared.settings.name_taken_ms:
            shared.outbox.end = Stop(
                f"the name {shared.settings.name} is taken by the node at {where}",
                "start this node with another --name, or stop that one first",
            )

    def _step_down(self, sender: Sender, now: Now) -> None:
        shared = self._shared
        if not shared.name_refusals:
            shared.outbox.notice(
                Level.WARNING, "namesake", name=sender.name, replica=replica_hex(sender.replica)
            )
        shared.name_refusals[sender.name] = now.mono_ms
        self._warn()

    # --- time ----------------------------------------------------------------------------

    def tick(self, now: Now) -> None:
        """Drop the conflicts and refusals that have expired, and refusals by members that are
        gone."""
        shared = self._shared
        if not (shared.name_refusals or self._seen_ms):
            return
        for name, at_ms in list(shared.name_refusals.items()):
            member = shared.members.get(name)
            is_gone = member is not None and member.state in GONE
            if is_gone or now.mono_ms - at_ms >= CONFLICT_EXPIRY_MS:
                del shared.name_refusals[name]
        for key, at_ms in list(self._seen_ms.items()):
            if now.mono_ms - at_ms >= CONFLICT_EXPIRY_MS:
                del self._seen_ms[key]
        self._warn()

    def _warn(self) -> None:
        shared = self._shared
        shared.clear_warnings(WarningKind.NAME_CONFLICT, WarningKind.NAME_TAKEN)
        shared.warnings[WarningKind.NAME_CONFLICT] = tuple(
            WarningKind.NAME_CONFLICT.of(name=name, replica=replica_hex(replica))
            for name, replica in sorted(self._seen_ms)
        )
        if shared.has_name_conflict:
            shared.warn(WarningKind.NAME_TAKEN.of(name=shared.settings.name))
