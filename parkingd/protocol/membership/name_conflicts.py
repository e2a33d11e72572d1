"""Two nodes of one name: which may keep it, which serves no gates meanwhile, and what people see.

A name belongs to the node that lives under it. How it works (docs/protocol-membership.md#names):

    newcomer     a node that is told at its start that its name is taken. It founds no lot and
                 serves nothing. It asks again for a while, because the holder may be dead, and
                 then it stops
    both run     the two nodes met late, across a partition. The newer one serves no gates. A node
                 that a member of its own lot refuses serves none either: that member knows the
                 other node by this name, and does not hear the claims of the refused node

A refusal names the address of the holder, and the refused node greets the holder there. So the two
meet even when no discovery ever shows them to each other. Every node that knows of both shows a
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

NAMESAKE_MS: Final = 15_000
"""A namesake, or a refusal, that was not heard of for this long is forgotten. Namesakes greet every
5 s."""


class NameConflicts:
    """What one node knows of names that two nodes have."""

    def __init__(self, shared: NodeContext, propose: Callable[[Candidate, Now], None]) -> None:
        """``propose``: is called with an address to greet."""
        self._shared = shared
        self._propose = propose
        self._refused_ms: int | None = None
        """When the newcomer was first refused."""
        self._seen_ms: dict[tuple[str, ReplicaId], int] = {}
        """Second nodes of a name that were refused here -> when that last happened."""
        self.is_welcomed = False
        """A member has answered our hello, so this node is no newcomer."""

    # --- others' names -------------------------------------------------------------------

    def is_held(self, holder: Member, now: Now) -> bool:
        """Whether this member keeps its name. It loses the name when its machine refuses
        connections, or after a silence for which other members would count as dead."""
        if holder.state is SUSPECT:
            silence_ms = now.mono_ms - holder.last_heard_ms
            is_silent = silence_ms >= self._shared.settings.dead_after_ms
            return not is_silent and holder.refused_ms is None
        return holder.state is ALIVE

    def refuse(self, sender: Sender, holder: Member | None, now: Now) -> None:
        """Refuse the sender: the member ``holder``, or (None) this node, has its name already."""
        shared = self._shared
        here = shared.advertised or shared.settings.name
        where = str(holder.address) if holder is not None else here
        self._seen_ms[sender.name, sender.replica] = now.mono_ms
        self._warn()
        shared.counters["refused_name_taken"] += 1
        if isinstance(sender.link, Route):
            shared.outbox.send(sender.link, Refused(REFUSED_NAME_TAKEN, where))

    def admitted(self, sender: Sender, *, is_answer: bool) -> None:
        """The sender keeps its name. If it has answered our hello, it accepts our name too; a node
        that has only greeted us may still refuse our name."""
        if is_answer:
            self.is_welcomed = True
            self._shared.name_refusals.pop(sender.name, None)
        if self._seen_ms.pop((sender.name, sender.replica), None) is not None:
            self._warn()

    # --- the own name --------------------------------------------------------------------

    def met(self, sender: Sender, now: Now) -> bool:
        """Another running node has our name. True if that node was there first: then this node
        serves no gates."""
        shared = self._shared
        is_older = (sender.incarnation, sender.replica) < (shared.incarnation, shared.replica_id)
        if is_older and self.is_welcomed:
            self._step_down(sender, now)
        return is_older and self.is_welcomed

    def refused(self, sender: Sender, where: str, now: Now) -> None:
        """The sender says that our name is taken by the node that listens at ``where``."""
        shared = self._shared
        has_name_conflict = sender.name == shared.settings.name
        own = (shared.incarnation, shared.replica_id)
        if has_name_conflict and (sender.incarnation, sender.replica) > own:
            return  # The sender is the newer node, and will find that out itself.
        if not self.is_welcomed:
            self._insist(sender, where, now)
            return
        member = shared.members.get(sender.name)
        is_of_us = member is not None and member.replica == sender.replica
        is_of_us = is_of_us and member is not None and member.lot == shared.lot
        if has_name_conflict or is_of_us:
            self._step_down(sender, now)
        host, port = host_and_port(where)
        if host and port and not has_name_conflict:
            self._propose(Candidate(Address(host, port), f"from {sender.name}"), now)

    def _insist(self, sender: Sender, where: str, now: Now) -> None:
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
        """Forget namesakes and refusals that were not heard of for `NAMESAKE_MS`, and refusals of
        members that are gone."""
        shared = self._shared
        if not (shared.name_refusals or self._seen_ms):
            return
        for name, at_ms in list(shared.name_refusals.items()):
            member = shared.members.get(name)
            is_gone = member is not None and member.state in GONE
            if is_gone or now.mono_ms - at_ms >= NAMESAKE_MS:
                del shared.name_refusals[name]
        for key, at_ms in list(self._seen_ms.items()):
            if now.mono_ms - at_ms >= NAMESAKE_MS:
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
