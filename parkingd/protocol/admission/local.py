"""The admission mode `local`: an owner admits while its own record shows a free space.

Several owners decide at the same time, and none of them knows the others' last admissions. So each
owner counts its own admissions that some other owner may not have heard of. While these are at most
its share of the free spaces, it admits at once: then all owners together cannot fill more spaces
than there are. With fewer free spaces than owners, each owner may be one car ahead. An owner that
wants to admit more asks the other owners what they hold, and waits a moment for their answers.

An owner that does not answer, because it is frozen or cut off, is left out. Then the lot may be
overbooked, as in a partition, and `status` shows that. In a lot with the rule ``share`` the spaces
that such a member may give away are kept for it: see `fair_shares`.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

from parkingd.core.lot.groups import GroupRow
from parkingd.core.lot.registers import OPEN
from parkingd.core.time.ids import Now
from parkingd.protocol.admission.fair_shares import FairShares
from parkingd.protocol.admission.modes import Verdict
from parkingd.protocol.admission.pending import PendingEnter
from parkingd.protocol.api.denials import Denial, kept_for, kept_for_groups
from parkingd.protocol.members import Member
from parkingd.protocol.node_context import NodeContext

ASK_PAUSE_MS = 15
"""Pause between two questions to the other owners. An answer may have crossed the last admission of
this node, and then the question has to be repeated."""


class LocalAdmission:
    """The mode `local` at one node: the room that this node may give away."""

    def __init__(
        self,
        shared: NodeContext,
        ask: Callable[[Member, Now], None],
        claimants: Callable[[], set[str]],
    ) -> None:
        """``ask`` starts an exchange with a member. The member answers what it holds, and sends
        what this node lacks. ``claimants``: the nodes that have a gate, or are about to get one."""
        self._shared = shared
        self._ask = ask
        self._claimants = claimants
        self.kept = FairShares(shared, ask, self._unconfirmed_by)
        self._unheard: deque[int] = deque()
        """The seqs of this node's admissions that some other owner may not have yet."""
        self._blocked_ms: int | None = None
        """Since when a car waits for the answers of other owners; None: no car does."""
        self._asked_ms = 0
        """When the other owners were last asked."""
        self._kept_from: tuple[GroupRow, ...] = ()
        """The groups whose free spaces were not for the car that was denied last."""

    def judge(self, car: PendingEnter, now: Now) -> Verdict | Denial:
        """A gate that is held open lets every car in: a raised barrier asks nobody for room."""
        state = self._shared.replica.state
        if state.metadata.mode(car.gate) == OPEN:
            return Verdict.ADMIT
        groups = state.group_spaces(self._shared.clock.cluster_time_ms(now))
        free = groups.room(car.group) - self.kept.total
        if free <= 0:
            self._kept_from = groups.kept_from(car.group)
            return Denial.FULL
        return Verdict.ADMIT if self.may_admit(free, now) else Verdict.WAIT

    def hint(self, denial: Denial) -> str:
        """Which spaces are free and not for this car."""
        if denial is not Denial.FULL or self._shared.replica.state.free <= 0:
            return ""
        why = [kept_for(name, spaces) for name, spaces in self.kept.listed()]
        if self._kept_from:
            why.insert(0, kept_for_groups(self._kept_from))
        return "; ".join(why)

    def may_admit(self, free: int, now: Now) -> bool:
        """Whether this node may give away one more of these free spaces before it asks others."""
        others = self._other_owners(now)
        self._forget_heard(others)
        share = (free + len(self._unheard)) // (1 + len(others))
        if len(self._unheard) < max(1, share):
            self._blocked_ms = None
            return True
        if self._blocked_ms is None:
            self._blocked_ms = now.mono_ms
        return False

    def admitted(self, seq: int) -> None:
        """A car was admitted by the own event ``seq``."""
        self._unheard.append(seq)

    def replica_renewed(self) -> None:
        """The seqs of this node begin anew. A member that holds the first of them counts as having
        heard of the admissions before it."""
        self._unheard = deque([1] * len(self._unheard))
        for member in self._shared.members.all():
            member.holds_own_seq, member.reported_held = 0, (0, member.reported_held[1])

    def _other_owners(self, now: Now) -> list[Member]:
        settings = self._shared.settings
        is_late = (
            self._blocked_ms is not None and now.mono_ms - self._blocked_ms >= settings.owner_ack_ms
        )
        claimants = self._claimants()
        others = [
            m
            for m in self._shared.peers_in_lot()
            if (m.gates or m.name in claimants) and not self.kept.is_kept_for(m)
        ]
        if not is_late:
            return others
        for member in others:
            if self._is_unheard_by(member):
                self.kept.fell_silent(member, now)
        return [m for m in others if not self._is_unheard_by(m)]

    def _is_unheard_by(self, member: Member) -> bool:
        return bool(self._unheard) and member.holds_own_seq < self._unheard[0]

    def _unconfirmed_by(self, member: Member) -> int:
        self._believe(member)
        return sum(seq > member.holds_own_seq for seq in self._unheard)

    def _forget_heard(self, others: list[Member]) -> None:
        for member in others:
            self._believe(member)
        heard = min((m.holds_own_seq for m in others), default=None)
        while self._unheard and (heard is None or self._unheard[0] <= heard):
            self._unheard.popleft()

    def _believe(self, member: Member) -> None:
        """A member's statement "I have your admissions" counts only when this node has every event
        that the member had made by then. Otherwise all owners could confirm each other, and none
        would have counted all cars."""
        held, head = member.reported_held
        if self._shared.replica.state.context.upto(member.replica) >= head:
            member.holds_own_seq = max(member.holds_own_seq, held)

    def tick(self, now: Now) -> None:
        """While a car waits for room: ask the owners that may not have heard of the last
        admissions."""
        if self._blocked_ms is None or now.mono_ms - self._asked_ms < ASK_PAUSE_MS:
            return
        replica = self._shared.replica
        if replica.durable_seq < replica.own_seq:
            return  # No other node hears of an admission before it is on this disk.
        self._asked_ms = now.mono_ms
        for member in self._other_owners(now):
            if self._is_unheard_by(member):
                self._ask(member, now)

    def nobody_waits(self) -> None:
        """No car waits for room any more."""
        self._blocked_ms = None
