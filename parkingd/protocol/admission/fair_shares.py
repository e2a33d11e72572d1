"""The rule ``share`` of the setting `apart`: spaces that are kept for members that cannot be heard.

A member that this node cannot hear may be cut off, and go on admitting cars to its own copy of the
lot. So this node leaves to each silent member a fair share of the spaces that were free when it was
last heard, and admits cars to the others only. The silent member does the same on its side. Then
the lot gets at most one car too many for each owner of a gate, of the cars that ask.

Nothing is kept for a member whose machine refuses connections, that said goodbye, or that
`members forget` has let go: no process admits cars there. What is kept is on disk, since a node
that restarts while it is cut off must not give the same spaces away again. The clauses, and what
each of them prevents, are in docs/protocol-admission.md#fair-shares.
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

ASK_MS: Final = 500
"""How often a member that is heard again is asked for an exchange. Its share is kept until this
node knows what the member has admitted meanwhile."""


class FairShares:
    """The spaces that one node leaves to others."""

    def __init__(
        self,
        shared: NodeContext,
        exchange: Callable[[Member, Now], None],
        unconfirmed: Callable[[Member], int],
    ) -> None:
        """``exchange`` asks a member for everything that is missing here. ``unconfirmed``: how many
        admissions of this node a member may not have heard of."""
        self._shared = shared
        self._exchange = exchange
        self._unconfirmed = unconfirmed
        self._kept = _unpack(shared.replica.saved_values[META_KEPT_SPACES])
        self._shares: dict[str, int] = {}
        """By member that is heard: what would be kept if it fell silent now."""
        self._heard_again_ms: dict[str, int] = {}
        """By member for which spaces are kept and that is heard: since when."""
        self._asked_ms: dict[str, int] = {}
        self._met: set[tuple[str, int]] = set()
        """(member, incarnation) of those with which there was an exchange, and that are heard."""

    @property
    def is_on(self) -> bool:
        """Whether the lot has this rule."""
        return self._shared.replica.state.metadata.apart == SHARE

    @property
    def total(self) -> int:
        """Spaces that this node may not give away."""
        return sum(self._kept.values())

    def listed(self) -> tuple[tuple[str, int], ...]:
        """(member, spaces), by name."""
        return tuple((name, spaces) for name, spaces in sorted(self._kept.items()) if spaces)

    def is_kept_for(self, member: Member) -> bool:
        """Whether this member counts as silent."""
        return member.name in self._kept

    # --- members -------------------------------------------------------------------------

    def heard(self, member: Member) -> None:
        """A heartbeat of this member has arrived: note its share as it is now."""
        if self.is_on and member.name not in self._kept and member.lot == self._shared.lot:
            self._shares[member.name] = self._share_of(member)

    def fell_silent(self, member: Member, now: Now) -> None:
        """This member has not confirmed the admissions of this node in time."""
        if self.is_on:
            self._keep(member.name, self._shares.get(member.name, self._share_of(member)))
            self._heard_again_ms[member.name] = now.mono_ms

    def tick(self, now: Now) -> None:
        """Look at every member: which fell silent, and which is back."""
        if not self.is_on or not self._shared.has_lot:
            if self._kept:
                self._kept = {}
                self._save()
            self._shares.clear()
            return
        for member in self._shared.members.all():
            if member.lot != self._shared.lot:
                continue
            if self._is_gone(member):
                self._release(member.name)
            elif member.state is ALIVE:
                self._is_back(member, now)
            else:
                self._heard_again_ms.pop(member.name, None)
                if member.name not in self._kept:
                    share = self._shares.pop(member.name, None)
                    self._keep(member.name, self._share_of(member) if share is None else share)
        self._look_for_unmet()
        self._look_for_news()

    def _is_gone(self, member: Member) -> bool:
        """Whether no process of this member can admit cars."""
        is_refused = member.state is DEAD and member.refused_ms is not None
        is_forgotten = member.replica in self._shared.replica.state.metadata.released
        return member.state is LEFT or is_refused or is_forgotten

    def _is_back(self, member: Member, now: Now) -> None:
        """The share of a member that is heard again is kept until a full exchange."""
        name = member.name
        if name not in self._kept:
            return
        since_ms = self._heard_again_ms.setdefault(name, now.mono_ms)
        if member.synced_ms is not None and member.synced_ms > since_ms:
            self._release(name)
        elif now.mono_ms - self._asked_ms.get(name, 0) >= ASK_MS:
            self._asked_ms[name] = now.mono_ms
            self._exchange(member, now)

    def _look_for_unmet(self) -> None:
        """Members that this process has not met, and knows from the record only, have a share too:
        they may be where this node was before its restart."""
        shared, state = self._shared, self._shared.replica.state
        waited = state.roster.members(state.context.vector, state.metadata.released)
        recorded = {state.metadata.names[r].name for r in waited if r in state.metadata.names}
        met = {member.name for member in shared.members.all()}
        unmet = sorted(recorded - met - {shared.settings.name})
        new = [name for name in unmet if name not in self._kept]
        if new:
            share = self._divided(state.free - self.total, len(self._heard()) + len(new) + 1)
            for name in new:
                self._keep(name, share)
        for name in [name for name in self._kept if name not in recorded and name not in met]:
            self._release(name)

    def _look_for_news(self) -> None:
        """A member that was just met, and that was with a silent member before, tells of free
        spaces that the silent member may have given away since. So half of them is its share: it
        may have been with that one member only."""
        met = {(m.name, m.incarnation) for m in self._heard() if m.synced_ms is not None}
        if self._kept and met - self._met:
            for name, spaces in list(self._kept.items()):
                free = self._shared.replica.state.free - self.total + spaces
                share = self._divided(free, 2)
                if share > spaces:
                    self._keep(name, share)
        self._met = met

    # --- shares --------------------------------------------------------------------------

    def _heard(self) -> list[Member]:
        return [m for m in self._shared.peers_in_lot() if m.name not in self._kept]

    def _share_of(self, member: Member) -> int:
        """Its share of what is free and kept for nobody. The member may take the last admissions of
        this node for free spaces."""
        free = self._shared.replica.state.free - self.total + self._unconfirmed(member)
        return self._divided(free, max(2, len(self._heard()) + 1))

    @staticmethod
    def _divided(free: int, nodes: int) -> int:
        """Rounded up: two sides that both round down would give one space away twice."""
        return -(-max(0, free) // nodes)

    def _keep(self, name: str, spaces: int) -> None:
        self._kept[name] = spaces
        self._save()

    def _release(self, name: str) -> None:
        self._heard_again_ms.pop(name, None)
        self._asked_ms.pop(name, None)
        if self._kept.pop(name, None) is not None:
            self._save()

    def _save(self) -> None:
        self._shared.replica.saved_values[META_KEPT_SPACES] = json.dumps(self._kept).encode()


def _unpack(packed: bytes) -> dict[str, int]:
    """What was kept before a restart. Of a value that cannot be read nothing is kept."""
    try:
        saved: object = json.loads(packed or b"{}")
    except ValueError:
        return {}
    if not isinstance(saved, dict):
        return {}
    return {str(name): spaces for name, spaces in saved.items() if isinstance(spaces, int)}
