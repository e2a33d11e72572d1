"""Decommissioning: the other nodes stop waiting for a member's disk.

Log entries and tombstones are kept until the disk of every member has them, so a member that never
returns would retain them for ever. `members forget NAME` ends that wait and does nothing else. It
writes one register for each replica id of that name. The events that the member recorded remain. If
the member returns, its events are accepted as usual, and its disk is waited for again.
"""

from collections.abc import Callable
from typing import NamedTuple

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.registers import decommission_key
from parkingd.core.time.ids import Dot, Now, ReplicaId, replica_hex
from parkingd.protocol.api.effects import Level
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import ALIVE


class Decommissioned(NamedTuple):
    """The events that have decommissioned a member, and one sentence for people."""

    dots: tuple[Dot, ...]
    what: str


class Decommissioning:
    """Decommissions members that are gone, and reverses that when they return."""

    def __init__(self, shared: NodeContext, may_mint: Callable[[Now], bool]) -> None:
        self._shared = shared
        self._state = shared.replica.state
        self._may_mint = may_mint

    def forget(self, name: str, now: Now) -> Decommissioned | Failure:
        """Run `members forget`. ``name`` is a member's name or one of its replica ids."""
        shared = self._shared
        state = self._state
        member = shared.members.get(name)
        current = {shared.replica_id, *(m.replica for m in shared.members.alive())}
        # Include the earlier ids of a live name, as after the loss of a disk. Nobody waits for
        # those any more, but the operator's command is still valid.
        forgotten = {r for r in state.metadata.released if state.metadata.is_forgotten(r)}
        waited = state.roster.members(state.context.vector, forgotten | state.metadata.seals.keys())
        gone = [
            replica
            for replica in waited
            if name in (state.metadata.name_of(replica), replica_hex(replica))
            and replica not in current
        ]
        is_alive = name == shared.settings.name or (member is not None and member.state is ALIVE)
        if not is_alive and name in shared.members.heard_by_others:
            # No message names the member's current replica id here, so its latest join does.
            is_alive, gone = True, list(filter(state.metadata.is_superseded, gone))
        if gone:
            dots = tuple(self._set_waited_for(replica, False, now) for replica in gone)
            text = f"{name} is no longer waited for"
            if is_alive:
                text = f"{name} is alive and stays a member; its earlier replica ids are forgotten"
            return Decommissioned(dots, text)
        if is_alive:
            return Failure(
                ErrorCode.MEMBER_ALIVE,
                f"{name} is alive",
                "only a dead member can be forgotten; stop it with `leave` first",
            )
        is_known = any(join.name == name for join in state.metadata.names.values())
        hint = "it has already been forgotten" if is_known else "see `parkingd-ctl members`"
        return Failure(ErrorCode.UNKNOWN_MEMBER, f"no member called {name} is waited for", hint)

    def leave(self, now: Now) -> None:
        """Decommission this node, which is ephemeral and leaving: its disk will not come back."""
        self._set_waited_for(self._shared.replica_id, False, now)

    def _set_waited_for(self, replica: ReplicaId, is_waited_for: bool, now: Now) -> Dot:
        shared = self._shared
        event = shared.replica.mint(
            Setting(decommission_key(replica), int(not is_waited_for), None),
            shared.event_time_ms(now),
        )
        name = self._state.metadata.name_of(replica)
        notice = "member_waited_for" if is_waited_for else "member_forgotten"
        shared.outbox.notice(Level.INFO, notice, member=name, replica=replica_hex(replica))
        return event.origin, event.seq

    def tick(self, now: Now) -> None:
        """Recommission this node if it was forgotten and has returned, and decommission ephemeral
        members that died long ago. Call this once a second."""
        shared = self._shared
        metadata = self._state.metadata
        if metadata.is_forgotten(shared.replica_id) and self._may_mint(now):
            self._set_waited_for(shared.replica_id, True, now)
        limit_ms = now.mono_ms - shared.settings.ephemeral_forget_ms
        for member in shared.members.all():
            if (
                member.ephemeral
                and member.state is not ALIVE
                and member.name not in shared.members.heard_by_others
                and member.last_heard_ms < limit_ms
                and member.replica in metadata.names
                and member.replica not in metadata.released
                and self._is_lowest_alive()
                and self._may_mint(now)
            ):
                self._set_waited_for(member.replica, False, now)

    def _is_lowest_alive(self) -> bool:
        """Whether this node has the lowest replica id of the live members. Only that node
        decommissions others, so the members need no election."""
        own = self._shared.replica_id
        return all(own < member.replica for member in self._shared.peers_in_lot())
