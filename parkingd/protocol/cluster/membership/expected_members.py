"""Compares the members in the replicated state with the members that this process has reached.

The membership table starts empty in every process. The replicated state names the *awaited*
members: every node that has joined and was not forgotten.

- An awaited member is listed even if this process has never reached it: as suspect at first, and as
  dead after `CONNECT_MS`.
- A member that only other nodes hear is suspect, until the failure detector finds it dead
  (`indirect_nodes`). It is alive if no link is expected, because neither node can be dialled.
- A silent member whose goodbye is in the replicated state has left, whether or not this process
  heard the goodbye.
- A forgotten member is not listed unless it returns.

An awaited member is *missing*, which is a warning, once no node has heard it for `CONNECT_MS`, or
for `STOPPED_MS` after a goodbye.
"""

from typing import Final, NamedTuple

from parkingd.core.time.ids import Now, ReplicaId
from parkingd.protocol.cluster.membership.failure_detector import FailureDetector
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import ALIVE, DEAD, LEFT, SUSPECT, Member, MemberState
from parkingd.protocol.values.limits import SUSPICIONS_MAX
from parkingd.protocol.wire.messages import Whereabouts

CONNECT_MS: Final = 10_000
"""How long a member may be silent before it counts as missing. Nodes that start together need a few
seconds to connect. If halved, a member that boots a little later, or whose cable is moved to
another port, causes a warning."""

STOPPED_MS: Final = 3_600_000
"""A member that was stopped cleanly and stays away for this long is missing: a UPS also stops a
machine cleanly. If halved, the replacement of a machine causes a warning."""


class Unreached(NamedTuple):
    """A member that the replicated state names, but that this process has not reached."""

    name: str
    replica: ReplicaId
    since_ms: int
    """Since when this process has known of the member, in monotonic milliseconds."""
    last_seen: Whereabouts | None


class ExpectedMembers:
    """The members that `members`, `status` and `digest` show."""

    def __init__(self, shared: NodeContext, detector: FailureDetector, now: Now) -> None:
        self._shared = shared
        self._detector = detector
        self._book = shared.address_book
        self.asked_about: tuple[str, ...] = ()
        """The nodes about which the heartbeat asks the members: see `Heartbeat.unreached`."""
        self._since_ms = dict.fromkeys(self._awaited(), now.mono_ms)

    def tick(self, now: Now) -> None:
        """Ask the members whether they hear the awaited nodes that this node cannot suspect: those
        that it has not reached, and those that have left. Call this once a second."""
        due_ms = now.mono_ms - self._shared.settings.dead_after_ms
        names = {it.name for it in self.unreached(now) if it.since_ms <= due_ms}
        names |= self._since_ms.keys() & {it.name for it in self.reached() if it.state is LEFT}
        self.asked_about = tuple(sorted(names)[:SUSPICIONS_MAX])

    def reached(self) -> list[Member]:
        """The membership table without the forgotten members. An ephemeral node that has left is
        included, although it has marked itself as forgotten."""
        is_forgotten = self._shared.replica.state.metadata.is_forgotten
        return [
            m
            for m in self._shared.members.all()
            if m.state is ALIVE or not is_forgotten(m.replica) or (m.ephemeral and m.state is LEFT)
        ]

    def unreached(self, now: Now) -> list[Unreached]:
        """The members that the replicated state names, but that this process has not reached since
        it started, or only under a replica id that is forgotten."""
        awaited, reached = self._awaited(), {member.name for member in self.reached()}
        self._since_ms = {name: self._since_ms.get(name, now.mono_ms) for name in awaited}
        return [
            Unreached(name, awaited[name], since_ms, self._book.get(name))
            for name, since_ms in self._since_ms.items()
            if name not in reached
        ]

    def states(self, now: Now) -> dict[str, MemberState]:
        """The state of every listed member, sorted by name."""
        states = {member.name: member.state for member in self.reached()}
        for each in self.unreached(now):
            states[each.name] = DEAD if now.mono_ms - each.since_ms >= CONNECT_MS else SUSPECT
        for name in [name for name in states if states[name] is not ALIVE]:
            states[name] = self._state_by_witnesses(name) or states[name]
        silent = {name for name in states if states[name] in (SUSPECT, DEAD)}
        if silent := silent - self._shared.members.heard_by_others:
            states |= dict.fromkeys(silent & self._shared.goodbyes().keys(), LEFT)
        return dict(sorted(states.items()))

    def _state_by_witnesses(self, name: str) -> MemberState | None:
        """The state of a node that this node does not hear, derived from what the members report;
        None if they report nothing."""
        if name in self._shared.members.undiallable:
            return ALIVE
        node = self._detector.indirect_nodes.get(name)
        if node is None:
            return None
        return SUSPECT if node.is_alive else DEAD

    def unlinked(self, now: Now) -> list[str]:
        """The names of the members that run, but whose link to this node is broken. A node that was
        not a live member gets `CONNECT_MS` to connect."""
        suspects = self._detector.unconfirmed_suspects(now)
        names = []
        for name, state in self.states(now).items():
            node = self._detector.indirect_nodes.get(name)
            is_overdue = node is not None and now.mono_ms - node.since_ms >= CONNECT_MS
            if state is SUSPECT and (name in suspects or is_overdue):
                names.append(name)
        return names

    def missing(self, now: Now) -> list[str]:
        """The names of the members that have been dead or stopped for too long, and are not
        forgotten. A member that stopped with a failing disk cannot start again, so it counts as
        dead."""
        limits_ms = {DEAD: CONNECT_MS, LEFT: STOPPED_MS}
        failing = {m.name for m in self._shared.members.all() if m.is_disk_failing}
        return [
            name
            for name, state in self.states(now).items()
            if name in self._since_ms
            and state in limits_ms
            and self.silent_ms(name, now) >= limits_ms[DEAD if name in failing else state]
        ]

    def silent(self, now: Now) -> list[str]:
        """The names of the suspect members, and of the dead ones that the replicated state still
        counts as members."""
        return [
            name
            for name, state in self.states(now).items()
            if state is SUSPECT or (state is DEAD and name in self._since_ms)
        ]

    def stopped(self, now: Now) -> list[str]:
        """The names of the nodes that have left, but that the replicated state still counts as
        members."""
        states = self.states(now)
        return [name for name in states if states[name] is LEFT and name in self._since_ms]

    def silent_ms(self, name: str, now: Now) -> int:
        """For how long no node is known to have heard a listed member."""
        if (node := self._detector.indirect_nodes.get(name)) is not None:
            return now.mono_ms - node.sighted_ms
        member = self._shared.members.get(name)
        return now.mono_ms - (self._since_ms[name] if member is None else member.last_heard_ms)

    def _awaited(self) -> dict[str, ReplicaId]:
        """Name -> replica id of the other nodes that the replicated state counts as members."""
        metadata, own = self._shared.replica.state.metadata, self._shared.settings.name
        return {
            join.name: replica
            for replica, join in metadata.names.items()
            if replica not in metadata.released and join.name != own
        }
