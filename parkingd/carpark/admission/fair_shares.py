"""Fair shares (`set apart share`): free spaces are reserved for unreachable members.

A silent member may be partitioned and still admit cars to its own replica. So this node reserves
for each silent member a fair share of the spaces that were free when it was last heard, and admits
cars only to the rest. The silent member does the same on its side. Admissions then exceed the
capacity by at most one car for each owner of a gate.

A member that is heard, but hears nobody on this side, counts as silent: it acts as in a partition.

A member that was killed keeps its share, because it may restart in a partition. A member that said
goodbye has handed its share to the others, and admits no car until it has a new one. Reservations
are on disk, so that a node that restarts in a partition does not give the same spaces away again,
and members compare them in every exchange. See docs/internals/admission.md#fair-shares.
"""

import json
from collections.abc import Callable, Iterator, Set
from typing import Final

from parkingd.carpark.admission.share_sizes import Division, ShareSizes, divided
from parkingd.core.lot.registers import SHARE
from parkingd.core.time.ids import Dot, Now
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.cluster.lifecycle.own_goodbye import OwnGoodbye
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import ALIVE, GONE, Member
from parkingd.protocol.replica.saved_cells import Urgency
from parkingd.protocol.values.limits import HELLO_PEERS_MAX
from parkingd.protocol.wire.messages import Shares

META_KEPT_SPACES: Final = "kept_spaces"
"""The spaces that are reserved for unreachable members."""
META_AWAITS_SHARE: Final = "awaits_share"
"""The key of a saved value that is not empty while a new node has met only members without a
share."""

EXCHANGE_MS: Final = 500
"""Interval between exchange requests to a member that is reachable again. Its share stays reserved
until this node knows which cars the member has admitted meanwhile."""
SHARE_WAIT_MS: Final = 3_000
"""How long after its start a node waits for its share before it warns. A node that reaches a member
has its share well within this time."""


class FairShares:
    """The spaces that one node reserves for silent members."""

    def __init__(
        self,
        shared: NodeContext,
        exchange: Callable[[Member, Now], None],
        unconfirmed: Callable[[Member], int],
        own_goodbye: OwnGoodbye,
    ) -> None:
        """Load the saved reservations. ``exchange`` starts an anti-entropy exchange with a member.
        ``unconfirmed`` returns how many of this node's admissions a member has not acknowledged."""
        self._shared = shared
        self._state = shared.replica.state
        self._exchange = exchange
        self._sizes = ShareSizes(shared, unconfirmed)
        self._own_goodbye = own_goodbye
        cells = shared.replica.cells
        self._awaits_share = cells.register(META_AWAITS_SHARE, Urgency.STARTS_BATCH)
        if self._awaits_share.value:
            own_goodbye.await_share()
        self._saved_reserved = cells.register(META_KEPT_SPACES, Urgency.STARTS_BATCH)
        self._reserved = _unpack(self._saved_reserved.value)
        self._is_new = not shared.has_lot
        """This process started without a lot, and has completed no exchange yet."""
        self._shares: dict[str, int] = {}
        """Reachable member -> the share to reserve if it fell silent now."""
        self._divisions: dict[str, Division] = {}
        """For each member that may still take a part of the spaces that this side frees: how it
        divides the free spaces."""
        self._waiting_ms: dict[str, int] = {}
        """Member with a reservation -> since when its release has been waiting for exchanges."""
        self._missed: dict[str, Dot] = {}
        """For each member that was late to acknowledge: the local event that its disk must have
        before its share is released."""
        self._exchanged_ms: dict[str, int] = {}

    @property
    def is_on(self) -> bool:
        """Whether the rule ``share`` is in effect."""
        return self._state.metadata.apart == SHARE

    @property
    def total(self) -> int:
        """The number of reserved spaces, which this node may not give away."""
        if self._own_goodbye.is_in_force and self.is_on:
            return max(0, self._state.free)
        return sum(self._reserved.values())

    def listed(self) -> tuple[tuple[str, int], ...]:
        """The reservations as (member, spaces), sorted by name."""
        return tuple((name, spaces) for name, spaces in sorted(self._reserved.items()) if spaces)

    def warnings(self, uptime_ms: int) -> Iterator[NodeWarning]:
        """A warning for each reservation on which an operator has to act."""
        if self._own_goodbye.is_in_force:
            if self._reserved and uptime_ms >= SHARE_WAIT_MS:
                yield WarningKind.AWAITING_SHARE.of(names=", ".join(sorted(self._reserved)))
            return
        for name, count in self.listed():
            if name not in self._shared.members.undiallable:
                words = "space is" if count == 1 else "spaces are"
                yield WarningKind.SPACES_RESERVED.of(count=count, spaces_are=words, name=name)

    def has_reservation(self, member: Member) -> bool:
        """Whether this member counts as silent."""
        return member.name in self._reserved

    # --- members -------------------------------------------------------------------------

    def heard(self, member: Member) -> None:
        """Update the member's share when its heartbeat arrives."""
        if self.is_on and member.name not in self._reserved and member.lot == self._shared.lot:
            division = self._divisions[member.name] = self._division_for(member)
            self._shares[member.name] = self._sizes.share(member, division)

    def on_delta(self, member: Member, freed: int) -> None:
        """Adjust the spaces that are reserved for a member, after its events have freed ``freed``
        spaces (or filled some, if negative). A member that is heard but cannot hear this node
        counts the freed spaces as its own."""
        if not freed or member.name not in self._reserved or self._own_goodbye.is_in_force:
            return
        if not self._is_relayed_to(member):
            self._reserve(member.name, max(0, self._reserved[member.name] + freed))

    def on_readmission(self) -> None:
        """Reserve one more space for each silent member, after the admission of a car that was
        still listed as inside.

        The car's exit is presumed to be misread. But a silent member may have recorded that exit,
        and given the space to another car.
        """
        if not self._own_goodbye.is_in_force:
            self._replace({name: spaces + 1 for name, spaces in self._reserved.items()})

    def fell_silent(self, member: Member, now: Now) -> None:
        """Reserve the share of a member that has not acknowledged admissions in time."""
        if self.is_on:
            self._reserve(member.name, self._shares.get(member.name, self._share_of(member)))
            self._waiting_ms[member.name] = now.mono_ms
            self._missed[member.name] = self._shared.replica_id, self._shared.disk.durable_seq

    def sample_free(self, now: Now) -> None:
        """Record the free spaces before an input changes them. A timer would be too late: a member
        may see free spaces, and cars may fill them a moment later."""
        if self._shared.has_lot and not self._own_goodbye.is_in_force:
            self._sizes.sample_free(now)

    def tick(self, now: Now) -> None:
        """Reserve the shares of silent members, and release those of members that are back."""
        if self._own_goodbye.is_in_force:
            self._await_share()
        if not self.is_on or not self._shared.has_lot:
            self._replace({})
            self._shares.clear()
            self._divisions.clear()
        elif not self._own_goodbye.is_in_force:
            departed = self._shared.goodbyes().keys()
            for member in self._shared.members.all():
                if member.lot == self._shared.lot:
                    self._update(member, now, has_departed=member.name in departed)
                    self._follow_exits(member, now)
            self._reserve_for_unseen(departed)
            self._release_departed(departed, now)

    def _update(self, member: Member, now: Now, *, has_departed: bool) -> None:
        name = member.name
        is_released = member.replica in self._state.metadata.released
        if is_released and name not in self._recorded():  # Otherwise it has a new replica id.
            self._release(name)
        elif self._shared.is_linked(member) or self._is_relayed_to(member):
            if name in self._reserved and self._has_synced(name, [member], now):
                origin, seq = self._missed.get(name, (0, 0))
                if self._shared.durable_at(member).get(origin, 0) >= seq:
                    self._release(name)
                else:
                    self._waiting_ms[name] = now.mono_ms
        else:
            share = self._shares.pop(name, None)
            if not has_departed:
                self._waiting_ms.pop(name, None)
            if name not in self._reserved and not (has_departed and share is None):
                self._reserve(name, self._share_of(member) if share is None else share)

    def _follow_exits(self, member: Member, now: Now) -> None:
        """Raise a member's share by its part of the spaces that were freed since its last
        heartbeat.

        The member may still hear this node, and so see the exits. The member then uses those spaces
        until it learns that its own messages do not arrive here.
        """
        name, shared = member.name, self._shared
        division = self._divisions.get(name)
        if division is None:
            return
        if member.state is ALIVE:
            is_over = not (shared.is_linked(member) or self._is_relayed_to(member))
        else:
            silent_ms = now.mono_ms - member.last_heard_ms - member.pause_ms
            is_over = member.has_ended or silent_ms >= shared.settings.dead_after_ms
        if is_over:
            del self._divisions[name]
            return
        share = self._sizes.share(member, division)
        if name not in self._reserved:
            self._shares[name] = max(share, self._shares.get(name, 0))
        elif share > self._reserved[name]:
            self._reserve(name, share)

    def _is_relayed_to(self, member: Member) -> bool:
        """Whether a live member cannot hear this node, but hears another member that can."""
        shared = self._shared
        if member.state is not ALIVE or shared.is_linked(member):
            return False
        linked = filter(shared.is_linked, shared.peers_in_lot())
        return any((m.name, m.incarnation) not in member.suspicions for m in linked)

    def _has_synced(self, name: str, members: list[Member], now: Now) -> bool:
        """Whether an exchange with each of these members has completed since the reservation for
        ``name`` began to wait for them. Starts the exchanges that are missing."""
        since_ms = self._waiting_ms.setdefault(name, now.mono_ms)
        missing = [m for m in members if m.synced_ms is None or m.synced_ms <= since_ms]
        if missing and now.mono_ms - self._exchanged_ms.get(name, 0) >= EXCHANGE_MS:
            self._exchanged_ms[name] = now.mono_ms
            for member in missing:
                self._exchange(member, now)
        return not missing

    def _release_departed(self, departed: Set[str], now: Now) -> None:
        """Release the shares of members that said goodbye, once all others have responded. While a
        member is silent, both sides of the partition could take such a share."""
        is_any_silent = any(name not in departed for name in self._reserved)
        peers = self._shared.peers_in_lot()
        for name in sorted((self._reserved.keys() & departed) - {m.name for m in peers}):
            if is_any_silent:
                self._waiting_ms.pop(name, None)
            elif self._has_synced(name, peers, now):
                self._release(name)

    def _recorded(self) -> set[str]:
        """The names of the other members according to the replicated state, whether or not they are
        reachable."""
        state = self._state
        roster = state.roster.members(state.context.vector, state.metadata.released)
        names = {state.metadata.names[r].name for r in roster if r in state.metadata.names}
        return names - {self._shared.settings.name}

    def _reserve_for_unseen(self, departed: Set[str]) -> None:
        """Reserve shares for members that this process knows only from the replicated state. They
        may have been partitioned from this node before it restarted."""
        recorded = self._recorded()
        seen = {member.name for member in self._shared.members.all()}
        new = sorted(recorded - seen - departed - self._reserved.keys())
        if new:
            free = self._state.free - self.total
            share = divided(free, len(self._reachable()) + len(new) + 1)
            for name in new:
                self._reserve(name, share)
        for name in [name for name in self._reserved if name not in recorded and name not in seen]:
            self._release(name)

    # --- while this node has no share ------------------------------------------------------

    def _await_share(self) -> None:
        """While this node waits for a new share after its goodbye, reserve all free spaces for the
        members that may have received its old share.

        If all members said goodbye or have no share, the member that said goodbye last has the old
        share. The wait ends after an anti-entropy exchange with all awaited members, or with one
        member that has a share (`on_report`).
        """
        shared = self._shared
        goodbyes = shared.goodbyes()
        met = {m.name for m in shared.peers_in_lot() if m.synced_ms is not None}
        awaited = self._recorded() - goodbyes.keys() - met
        if goodbyes and not awaited:
            awaited = {max(goodbyes, key=goodbyes.__getitem__)} - {shared.settings.name} - met
        if self.is_on:
            share = divided(self._state.free, max(1, len(awaited)))
            self._replace(dict.fromkeys(sorted(awaited), share))
        if shared.has_lot and not awaited:
            self._end_wait()

    def _end_wait(self) -> None:
        self._own_goodbye.on_share_obtained()
        self._awaits_share.set(b"")

    # --- reports -------------------------------------------------------------------------

    def may_answer(self, theirs: Shares | None) -> bool:
        """Whether this node may answer an anti-entropy pull that reports these shares.

        The reply gives a new share to a node that returns after its goodbye. This node must still
        know of that return after a crash, so its address book must be on disk first. Until then the
        returning node repeats its pull.
        """
        shared = self._shared
        if theirs is None or theirs.has_share or not self.is_on:
            return True
        return shared.disk.is_failing or shared.address_book.cell.is_durable

    def report_for(self, name: str) -> Shares | None:
        """This node's division of the free spaces, for an exchange with this member."""
        if self._own_goodbye.is_in_force:
            return Shares(has_share=False)
        if not self.is_on:
            return None
        shares = self._shares | self._reserved
        rows = [(other, spaces) for other, spaces in shares.items() if other != name]
        return Shares(True, tuple(rows[:HELLO_PEERS_MAX]))

    def on_report(self, name: str, shares: Shares | None, *, is_synced: bool) -> None:
        """Align the reservations with those of a member, so that both leave a silent member the
        same spaces. ``is_synced``: this node has all events of that member."""
        was_new = self._is_new
        if is_synced:
            self._is_new = False
        if shares is not None and not shares.has_share:
            if was_new:  # That member has no share to divide.
                self._own_goodbye.await_share()
                self._awaits_share.set(b"1")
            self._pass_on(name)
            return
        theirs = {} if shares is None else dict(shares.spaces)
        if not self._own_goodbye.is_in_force:
            own = self._reserved
            aligned = {each: max(own[each], theirs.get(each, 0)) for each in own}
            if is_synced:  # A member that only the sender hears has its present share there.
                current = self._shared.members.undiallable & own.keys() & theirs.keys()
                aligned |= {each: theirs[each] for each in current}
            self._replace(aligned)
        elif is_synced:
            self._end_wait()
            self._replace(theirs)

    def _pass_on(self, name: str) -> None:
        """Move the reservation of a member that has returned without a share to the silent
        members, which may have received that share with its goodbye."""
        alive = {member.name for member in self._shared.peers_in_lot()}
        silent = [other for other in self._reserved if other != name and other not in alive]
        if silent and name in self._reserved and not self._own_goodbye.is_in_force:
            for other in silent:
                self._reserved[other] += divided(self._reserved[name], len(silent))
            self._release(name)

    # --- shares --------------------------------------------------------------------------

    def _reachable(self) -> list[Member]:
        return [m for m in self._shared.peers_in_lot() if m.name not in self._reserved]

    def _division_for(self, member: Member) -> Division:
        """How to divide the free spaces for this member: by this node's view or by the member's,
        whichever gives the member more.

        The views differ if the member hears nodes that are silent here. The member then shares the
        free spaces with those nodes, and does not know what this node has reserved for them.
        """
        reachable = self._reachable()
        division = self._sizes.division(member, self.total, reachable)
        silent = filter(None, map(self._shared.members.get, self._reserved))
        heard = [it for it in silent if it is not member and _is_heard_by(member, it)]
        if not heard:
            return division
        reserved = self.total - sum(self._reserved[it.name] for it in heard)
        theirs = self._sizes.division(member, reserved, reachable + heard)
        return max(division, theirs, key=lambda it: self._sizes.share(member, it))

    def _share_of(self, member: Member) -> int:
        return self._sizes.share(member, self._division_for(member))

    def _reserve(self, name: str, spaces: int) -> None:
        self._reserved[name] = spaces
        self._save()

    def _release(self, name: str) -> None:
        self._waiting_ms.pop(name, None)
        self._missed.pop(name, None)
        self._exchanged_ms.pop(name, None)
        if self._reserved.pop(name, None) is not None:
            self._save()

    def _replace(self, reserved: dict[str, int]) -> None:
        if reserved != self._reserved:
            self._reserved = reserved
            self._save()

    def _save(self) -> None:
        self._saved_reserved.set(json.dumps(self._reserved).encode())


def _is_heard_by(member: Member, other: Member) -> bool:
    """Whether ``other`` may be running, and the last heartbeat of ``member`` did not suspect it."""
    return other.state not in GONE and (other.name, other.incarnation) not in member.suspicions


def _unpack(packed: bytes) -> dict[str, int]:
    """Decode the saved reservations. An unreadable value counts as no reservations."""
    try:
        saved: object = json.loads(packed or b"{}")
    except ValueError:
        return {}
    if not isinstance(saved, dict):
        return {}
    return {str(name): spaces for name, spaces in saved.items() if isinstance(spaces, int)}
