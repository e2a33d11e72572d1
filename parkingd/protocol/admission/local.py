"""The admission mode `local`: an owner admits cars while its own replica shows a free space.

Owners decide concurrently, without knowing each other's latest admissions. So each owner counts its
admissions that some other owner has not acknowledged. While that count is within its share of the
free spaces, it admits at once, and the owners together cannot exceed the capacity. With fewer free
spaces than owners, each owner may be one car ahead. To admit more, an owner starts an anti-entropy
exchange with the other owners and briefly waits for their acknowledgements.

An owner that does not respond, because it is paused or partitioned, is ignored. The lot may then be
overbooked, which `status` reports. Under the rule ``share``, the spaces that such a member may give
away are reserved for it: see `fair_shares`.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from operator import attrgetter

from parkingd.core.lot.groups import KeptSpaces
from parkingd.core.lot.registers import OPEN
from parkingd.core.time.ids import Now
from parkingd.protocol.admission.fair_shares import FairShares
from parkingd.protocol.admission.modes import Verdict
from parkingd.protocol.admission.pending import PendingEnter
from parkingd.protocol.api.denials import Denial, kept_for, kept_for_groups
from parkingd.protocol.lifecycle.own_goodbye import OwnGoodbye
from parkingd.protocol.members import Member
from parkingd.protocol.node_context import NodeContext

QUERY_DELAY_MS = 15
"""Delay between two queries to the other owners. A response may have crossed this node's latest
admission in transit, and the query must then be retried."""


class LocalAdmission:
    """The mode `local` at one node: limits the admissions that are not acknowledged yet."""

    def __init__(
        self,
        shared: NodeContext,
        exchange: Callable[[Member, Now], None],
        claimants: Callable[[], set[str]],
        own_goodbye: OwnGoodbye,
    ) -> None:
        """``exchange`` starts an anti-entropy exchange: the member reports what it holds and sends
        what this node lacks. ``claimants``: the nodes that own a gate or are about to."""
        self._shared = shared
        self._exchange = exchange
        self._claimants = claimants
        self.fair_shares = FairShares(shared, exchange, self._unacked_by, own_goodbye)
        self._unacked: deque[int] = deque()
        """The seqs of this node's admissions that some other owner may not have yet."""
        self._blocked_ms: int | None = None
        """Since when a request has been waiting for acknowledgements; None if none is."""
        self._queried_ms = 0
        """When the other owners were last queried."""
        self._kept_from: KeptSpaces | None = None
        """The reserved spaces that were withheld from the last car that was denied."""

    def decide(self, car: PendingEnter, now: Now) -> Verdict | Denial:
        """Decide the request. A gate that is held open skips the capacity check."""
        state = self._shared.replica.state
        if state.metadata.mode(car.gate) == OPEN:
            return Verdict.ADMIT
        groups = state.group_spaces(self._shared.clock.cluster_time_ms(now))
        free = groups.room(car.group) - self.fair_shares.total
        if free <= 0:
            self._kept_from = groups.kept_from(car.group)
            return Denial.FULL
        if not self.may_admit(free, now):
            return Verdict.WAIT
        if state.stays.visible(car.key):
            self.fair_shares.on_readmission()
        return Verdict.ADMIT

    def hint(self, denial: Denial) -> str:
        """Name the groups and members for which the free spaces are reserved."""
        if denial is not Denial.FULL or self._shared.replica.state.free <= 0:
            return ""
        why = [kept_for(name, spaces) for name, spaces in self.fair_shares.listed()]
        if self._kept_from:
            why.insert(0, kept_for_groups(self._kept_from))
        return "; ".join(why)

    def may_admit(self, free: int, now: Now) -> bool:
        """Whether this node may fill one of ``free`` spaces without querying the other owners."""
        others = self._other_owners(now)
        self._drop_acked(others)
        share = (free + len(self._unacked)) // (1 + len(others))
        if len(self._unacked) < max(1, share):
            self._blocked_ms = None
            return True
        if self._blocked_ms is None:
            self._blocked_ms = now.mono_ms
        return False

    def admitted(self, seq: int) -> None:
        """Note that the local event ``seq`` has admitted a car."""
        self._unacked.append(seq)

    def replica_renewed(self) -> None:
        """Reset the seqs, because this node has a new replica id. A member that holds the first new
        event counts as having acknowledged all earlier admissions."""
        self._unacked = deque([1] * len(self._unacked))
        for member in self._shared.members.all():
            member.holds_own_seq, member.reported_held = 0, (0, member.reported_held[1])

    def _other_owners(self, now: Now) -> list[Member]:
        settings = self._shared.settings
        is_late = (
            self._blocked_ms is not None and now.mono_ms - self._blocked_ms >= settings.owner_ack_ms
        )
        peers = self._shared.peers_in_lot()
        claimants = () if all(map(attrgetter("gates"), peers)) else self._claimants()
        # A member without gates has a share too, and claims them all in a partition.
        is_sharing = self.fair_shares.is_on
        others = [
            m
            for m in peers
            if (m.gates or m.name in claimants or (is_sharing and m.gates is not None))
            and not self.fair_shares.has_reservation(m)
        ]
        if not is_late:
            return others
        for member in others:
            if self._is_ack_missing(member):
                self.fair_shares.fell_silent(member, now)
        return [m for m in others if not self._is_ack_missing(m)]

    def _is_ack_missing(self, member: Member) -> bool:
        return bool(self._unacked) and member.holds_own_seq < self._unacked[0]

    def _unacked_by(self, member: Member) -> int:
        self._accept_ack(member)
        return sum(seq > member.holds_own_seq for seq in self._unacked)

    def _drop_acked(self, others: list[Member]) -> None:
        for member in others:
            self._accept_ack(member)
        acked = min([m.holds_own_seq for m in others]) if others else None
        while self._unacked and (acked is None or self._unacked[0] <= acked):
            self._unacked.popleft()

    def _accept_ack(self, member: Member) -> None:
        """Accept a member's acknowledgement, but only once this node has every event that the
        member had minted by then. Otherwise all owners could acknowledge each other without any of
        them having counted all cars. Under the rule ``share`` only the member's disk counts, from
        which it would compute its share after a restart."""
        held, head = member.reported_held
        if self.fair_shares.is_on:
            held = min(held, self._shared.durable_at(member).get(self._shared.replica_id, 0))
        if self._shared.replica.state.context.upto(member.replica) >= head:
            member.holds_own_seq = max(member.holds_own_seq, held)

    def tick(self, now: Now) -> None:
        """While a request waits for room, query the owners that have not acknowledged the latest
        admissions."""
        if self._blocked_ms is None or now.mono_ms - self._queried_ms < QUERY_DELAY_MS:
            return
        replica = self._shared.replica
        if replica.durable_seq < replica.own_seq:
            return  # An admission is not replicated before it is on the local disk.
        self._queried_ms = now.mono_ms
        for member in self._other_owners(now):
            if self._is_ack_missing(member):
                self._exchange(member, now)

    def on_idle(self) -> None:
        """Note that no request waits for room any more."""
        self._blocked_ms = None
