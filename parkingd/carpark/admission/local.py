"""Admits cars in the mode `local`, while the replica of the gate's owner shows a free space.

Owners decide concurrently, without knowing each other's latest admissions. So each owner counts its
admissions that some other owner has not acknowledged. While that count is within its share of the
free spaces, it admits at once, and the owners together cannot exceed the capacity. With fewer free
spaces than owners, each owner may be one car ahead. To admit more, an owner starts an anti-entropy
exchange with the other owners and briefly waits for their acknowledgements. The free places of a
group with a limit are shared in the same way.

An owner that does not respond, because it is paused or partitioned, is ignored. Each request has
its own timeout for each owner, so the admission of other cars does not prolong its wait for a
silent owner. The lot may then be overbooked, which `status` reports. Under the rule ``share``, the
spaces that such a member may give away are reserved for it: see `fair_shares`.
"""

from collections import deque
from collections.abc import Callable
from operator import attrgetter

from parkingd.carpark.admission.fair_shares import FairShares
from parkingd.carpark.admission.modes import ModeResult
from parkingd.carpark.admission.passback import freed_spaces
from parkingd.carpark.admission.pending import AwaitedAck, PendingEnter
from parkingd.carpark.admission.quotas import places_to_share
from parkingd.carpark.api.denials import Denial, kept_for, kept_for_groups
from parkingd.core.lot.groups import KeptSpaces
from parkingd.core.lot.registers import OPEN
from parkingd.core.time.ids import Now
from parkingd.protocol.cluster.lifecycle.own_goodbye import OwnGoodbye
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import Member

QUERY_DELAY_MS = 15
"""Delay between two queries to the other owners. A response may have crossed this node's latest
admission in transit, and the query must then be retried."""
RESPONSE_MS_MIN = 100
"""The minimum time that an owner gets to acknowledge an admission. It counts from when the
admission is on the local disk, and so can be replicated. It equals ``owner_ack_ms`` minus a commit
of 0.15 s (P13)."""


class LocalAdmission:
    """Limits one node's admissions that the other gate owners have not acknowledged yet."""

    def __init__(
        self,
        shared: NodeContext,
        exchange: Callable[[Member, Now], None],
        claimants: Callable[[], set[str]],
        own_goodbye: OwnGoodbye,
    ) -> None:
        """Begin with no unacknowledged admissions. ``exchange`` starts an anti-entropy exchange:
        the member reports what it holds and sends what this node lacks. ``claimants``: the nodes
        that own a gate or are about to."""
        self._shared = shared
        self._state = shared.replica.state
        self._exchange = exchange
        self._claimants = claimants
        self.fair_shares = FairShares(shared, exchange, self._unacked_by, own_goodbye)
        self._unacked: deque[int] = deque()
        """The seqs of this node's admissions that some other owner may not have yet."""
        self._is_blocked = False
        """Whether a request waits for acknowledgements."""
        self._queried_ms = 0
        """When the other owners were last queried."""
        self._kept_from: KeptSpaces | None = None
        """The reserved spaces that were withheld from the last car that was denied."""

    def decide(self, car: PendingEnter, now: Now) -> ModeResult | Denial:
        """Decide the request. A gate that is held open skips the capacity check."""
        state = self._state
        if self._shared.gate_mode(car.command.gate, now) == OPEN:
            return ModeResult.ADMIT
        others = self._owners_in_time(car, now)  # First, because it may reserve shares.
        now_ms = self._shared.clock.cluster_time_ms(now)
        groups = state.group_spaces(now_ms)
        free = groups.room(car.group) + freed_spaces(state, car.key) - self.fair_shares.total
        if free <= 0:
            self._kept_from = groups.kept_from(car.group)
            return Denial.FULL
        free = min(free, places_to_share(state, car, now_ms))
        self._is_blocked = not self.may_admit(free, others)
        if self._is_blocked:
            self._await_acks(car, others, now)
            return ModeResult.WAIT
        if state.count.spaces_of(car.key):
            self.fair_shares.on_readmission()
        return ModeResult.ADMIT

    def hint(self, denial: Denial) -> str:
        """Name the groups and members for which the free spaces are reserved."""
        if denial is not Denial.FULL or self._state.free <= 0:
            return ""
        why = [kept_for(name, spaces) for name, spaces in self.fair_shares.listed()]
        if self._kept_from:
            why.insert(0, kept_for_groups(self._kept_from))
        return "; ".join(why)

    def may_admit(self, free: int, others: list[Member]) -> bool:
        """Whether this node may fill one of ``free`` spaces without querying these other gate
        owners."""
        self._drop_acked(others)
        share = (free + len(self._unacked)) // (1 + len(others))
        return len(self._unacked) < max(1, share)

    def admitted(self, seq: int) -> None:
        """Note that the local event ``seq`` has admitted a car."""
        self._unacked.append(seq)

    def replica_renewed(self) -> None:
        """Reset the seqs, because this node has a new replica id. A member that holds the first new
        event counts as having acknowledged all earlier admissions."""
        self._unacked = deque([1] * len(self._unacked))
        for member in self._shared.members.all():
            member.forget_acknowledgements()

    def _other_owners(self) -> list[Member]:
        peers = self._shared.peers_in_lot()
        claimants = () if all(map(attrgetter("gates"), peers)) else self._claimants()
        # A member without gates has a share too, and claims them all in a partition.
        is_sharing = self.fair_shares.is_on
        return [
            m
            for m in peers
            if (m.gates or m.name in claimants or (is_sharing and m.gates is not None))
            and not self.fair_shares.has_reservation(m)
        ]

    def _await_acks(self, car: PendingEnter, others: list[Member], now: Now) -> None:
        """Start this request's timeout for each gate owner that has not acknowledged all local
        admissions. A timeout that is already running is not restarted."""
        shared = self._shared
        for member in filter(self._is_ack_missing, others):
            if self._awaited(car, member) is None:
                seq = next(seq for seq in self._unacked if seq > member.holds_own_seq)
                due_ms = now.mono_ms + shared.settings.owner_ack_ms
                car.awaited[member.name] = AwaitedAck(shared.replica_id, seq, due_ms)

    def _awaited(self, car: PendingEnter, member: Member) -> AwaitedAck | None:
        """The acknowledgement that the request still awaits from this member."""
        ack = car.awaited.get(member.name)
        if ack is None or ack.origin != self._shared.replica_id or member.holds_own_seq >= ack.seq:
            return None
        return ack

    def _owners_in_time(self, car: PendingEnter, now: Now) -> list[Member]:
        """List the other gate owners for which this request still waits. An owner that has timed
        out is reported to `fair_shares` as silent."""
        in_time = []
        for member in self._other_owners():
            self._accept_ack(member)
            ack = self._awaited(car, member)
            if ack is not None and ack.seq > self._shared.disk.durable_seq:
                # The member cannot acknowledge an admission that is not yet on the local disk.
                ack = ack._replace(due_ms=max(ack.due_ms, now.mono_ms + RESPONSE_MS_MIN))
                car.awaited[member.name] = ack
            if ack is None or now.mono_ms < ack.due_ms:
                in_time.append(member)
            else:
                self.fair_shares.fell_silent(member, now)
        return in_time

    def _is_ack_missing(self, member: Member) -> bool:
        return bool(self._unacked) and member.holds_own_seq < self._unacked[-1]

    def _unacked_by(self, member: Member) -> int:
        self._accept_ack(member)
        return sum(1 for seq in self._unacked if seq > member.holds_own_seq)

    def _drop_acked(self, others: list[Member]) -> None:
        acked = min([m.holds_own_seq for m in others]) if others else None
        while self._unacked and (acked is None or self._unacked[0] <= acked):
            self._unacked.popleft()

    def _accept_ack(self, member: Member) -> None:
        """Accept a member's acknowledgement, but only once this node has every event that the
        member had created by then. Otherwise all gate owners could acknowledge each other without
        any of them having counted all cars.

        Under the rule ``share``, only the events on the member's disk count as acknowledged. After
        a restart, the member would compute its share from that disk.
        """
        acked_seq, head = member.reported_held
        if self.fair_shares.is_on:
            acked_seq = min(
                acked_seq, self._shared.durable_at(member).get(self._shared.replica_id, 0)
            )
        if self._state.context.upto(member.replica) >= head:
            member.acknowledge(acked_seq)

    def tick(self, now: Now) -> None:
        """While a request waits for room, query the gate owners that have not acknowledged the
        latest admissions."""
        if not self._is_blocked or now.mono_ms - self._queried_ms < QUERY_DELAY_MS:
            return
        replica = self._shared.replica
        if self._shared.disk.durable_seq < replica.own_seq:
            return  # An admission is not replicated before it is on the local disk.
        self._queried_ms = now.mono_ms
        for member in self._other_owners():
            if self._is_ack_missing(member):
                self._exchange(member, now)

    def on_idle(self) -> None:
        """Note that no request waits for room any more."""
        self._is_blocked = False
