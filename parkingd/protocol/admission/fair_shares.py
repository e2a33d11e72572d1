"""Fair shares (`set apart share`): free spaces are reserved for unreachable members.

A silent member may be partitioned and still admit cars to its own replica. So this node reserves
for each silent member a fair share of the spaces that were free when it was last heard, and admits
cars only to the rest. The silent member does the same on its side. Admissions then exceed the
capacity by at most one car for each owner of a gate.

Nothing is reserved for a member whose machine refuses connections, that said goodbye, or that was
decommissioned with `members forget`, because no process admits cars there. Reservations are on
disk, so that a node that restarts in a partition does not give the same spaces away again. For the
rules and their reasons, see docs/protocol-admission.md#fair-shares.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Final

from parkingd.core.lot.registers import SHARE
from parkingd.core.time.ids import Now
from parkingd.protocol.members import ALIVE, DEAD, LEFT, Member
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.replica.saved_values import META_KEPT_SPACES

EXCHANGE_MS: Final = 500
"""Interval between exchange requests to a member that is reachable again. Its share stays reserved
until this node knows which cars the member has admitted meanwhile."""


class FairShares:
    """The spaces that one node reserves for silent members."""

    def __init__(
        self,
        shared: NodeContext,
        exchange: Callable[[Member, Now], None],
        unconfirmed: Callable[[Member], int],
    ) -> None:
        """``exchange`` starts an anti-entropy exchange with a member. ``unconfirmed`` returns how
        many of this node's admissions a member has not acknowledged."""
        self._shared = shared
        self._exchange = exchange
        self._unconfirmed = unconfirmed
        self._reserved = _unpack(shared.replica.saved_values[META_KEPT_SPACES])
        self._shares: dict[str, int] = {}
        """Reachable member -> the share to reserve if it fell silent now."""
        self._heard_again_ms: dict[str, int] = {}
        """Member with a reservation -> since when it has been reachable again."""
        self._exchanged_ms: dict[str, int] = {}
        self._synced: set[tuple[str, int]] = set()
        """(name, incarnation) of the reachable members with which an exchange has completed."""

    @property
    def is_on(self) -> bool:
        """Whether the rule ``share`` is in effect."""
        return self._shared.replica.state.metadata.apart == SHARE

    @property
    def total(self) -> int:
        """The number of reserved spaces, which this node may not give away."""
        return sum(self._reserved.values())

    def listed(self) -> tuple[tuple[str, int], ...]:
        """The reservations as (member, spaces), sorted by name."""
        return tuple((name, spaces) for name, spaces in sorted(self._reserved.items()) if spaces)

    def has_reservation(self, member: Member) -> bool:
        """Whether this member counts as silent."""
        return member.name in self._reserved

    # --- members -------------------------------------------------------------------------

    def heard(self, member: Member) -> None:
        """Update the member's share when its heartbeat arrives."""
        if self.is_on and member.name not in self._reserved and member.lot == self._shared.lot:
            self._shares[member.name] = self._share_of(member)

    def fell_silent(self, member: Member, now: Now) -> None:
        """Reserve the share of a member that has not acknowledged admissions in time."""
        if self.is_on:
            self._reserve(member.name, self._shares.get(member.name, self._share_of(member)))
            self._heard_again_ms[member.name] = now.mono_ms

    def tick(self, now: Now) -> None:
        """Reserve the shares of silent members, and release those of members that are back."""
        if not self.is_on or not self._shared.has_lot:
            if self._reserved:
                self._reserved = {}
                self._save()
            self._shares.clear()
            return
        for member in self._shared.members.all():
            if member.lot != self._shared.lot:
                continue
            if self._is_gone(member):
                self._release(member.name)
            elif member.state is ALIVE:
                self._release_if_synced(member, now)
            else:
                self._heard_again_ms.pop(member.name, None)
                if member.name not in self._reserved:
                    share = self._shares.pop(member.name, None)
                    self._reserve(member.name, self._share_of(member) if share is None else share)
        self._reserve_for_unseen()
        self._raise_after_exchange()

    def _is_gone(self, member: Member) -> bool:
        """Whether no process of this member can admit cars."""
        is_refused = member.state is DEAD and member.refused_ms is not None
        is_forgotten = member.replica in self._shared.replica.state.metadata.released
        return member.state is LEFT or is_refused or is_forgotten

    def _release_if_synced(self, member: Member, now: Now) -> None:
        """Release the share of a member that is reachable again, once an exchange has completed."""
        name = member.name
        if name not in self._reserved:
            return
        since_ms = self._heard_again_ms.setdefault(name, now.mono_ms)
        if member.synced_ms is not None and member.synced_ms > since_ms:
            self._release(name)
        elif now.mono_ms - self._exchanged_ms.get(name, 0) >= EXCHANGE_MS:
            self._exchanged_ms[name] = now.mono_ms
            self._exchange(member, now)

    def _reserve_for_unseen(self) -> None:
        """Reserve shares for members that this process knows only from the record. They may have
        been partitioned from this node before it restarted."""
        shared, state = self._shared, self._shared.replica.state
        roster = state.roster.members(state.context.vector, state.metadata.released)
        recorded = {state.metadata.names[r].name for r in roster if r in state.metadata.names}
        seen = {member.name for member in shared.members.all()}
        unseen = sorted(recorded - seen - {shared.settings.name})
        new = [name for name in unseen if name not in self._reserved]
        if new:
            share = self._divided(state.free - self.total, len(self._reachable()) + len(new) + 1)
            for name in new:
                self._reserve(name, share)
        for name in [name for name in self._reserved if name not in recorded and name not in seen]:
            self._release(name)

    def _raise_after_exchange(self) -> None:
        """Raise the reservations after a first exchange with a member. It may report free spaces
        that a silent member also knew of and has given away since. The share is half of them,
        because the two may have been alone in their partition."""
        seen = {(m.name, m.incarnation) for m in self._reachable() if m.synced_ms is not None}
        if self._reserved and seen - self._synced:
            for name, spaces in list(self._reserved.items()):
                free = self._shared.replica.state.free - self.total + spaces
                share = self._divided(free, 2)
                if share > spaces:
                    self._reserve(name, share)
        self._synced = seen

    # --- shares --------------------------------------------------------------------------

    def _reachable(self) -> list[Member]:
        return [m for m in self._shared.peers_in_lot() if m.name not in self._reserved]

    def _share_of(self, member: Member) -> int:
        """The member's share of the unreserved free spaces. Admissions that it has not acknowledged
        count as free, because it may see them as free."""
        free = self._shared.replica.state.free - self.total + self._unconfirmed(member)
        return self._divided(free, max(2, len(self._reachable()) + 1))

    @staticmethod
    def _divided(free: int, nodes: int) -> int:
        """Divide, rounding up: two sides that both round down would give one space away twice."""
        return -(-max(0, free) // nodes)

    def _reserve(self, name: str, spaces: int) -> None:
        self._reserved[name] = spaces
        self._save()

    def _release(self, name: str) -> None:
        self._heard_again_ms.pop(name, None)
        self._exchanged_ms.pop(name, None)
        if self._reserved.pop(name, None) is not None:
            self._save()

    def _save(self) -> None:
        self._shared.replica.saved_values[META_KEPT_SPACES] = json.dumps(self._reserved).encode()


def _unpack(packed: bytes) -> dict[str, int]:
    """Decode the saved reservations. An unreadable value counts as no reservations."""
    try:
        saved: object = json.loads(packed or b"{}")
    except ValueError:
        return {}
    if not isinstance(saved, dict):
        return {}
    return {str(name): spaces for name, spaces in saved.items() if isinstance(spaces, int)}
