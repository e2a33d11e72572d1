"""The admission mode `strong`: an owner admits a car when a majority has agreed to it.

The record on which the owner decides is then the whole record: see `consensus`. So no owner has to
leave anything to the others, and no lot is overbooked, whichever nodes die meanwhile.
"""

from __future__ import annotations

from parkingd.core.lot.groups import GroupRow
from parkingd.core.lot.registers import OPEN
from parkingd.core.time.ids import Now
from parkingd.protocol.admission.modes import Verdict
from parkingd.protocol.admission.pending import PendingEnter
from parkingd.protocol.api.denials import Denial, kept_for_groups
from parkingd.protocol.consensus.rounds import drafted_entries
from parkingd.protocol.node_context import NodeContext


class StrongAdmission:
    """The mode `strong` at one node."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._kept_from: tuple[GroupRow, ...] = ()
        """The groups whose free spaces were not for the car that was denied last."""

    def judge(self, car: PendingEnter, now: Now) -> Verdict | Denial:
        """A car for which the same round might take the last space waits for the next round."""
        replica = self._shared.replica
        if replica.state.metadata.mode(car.gate) == OPEN:
            return Verdict.ADMIT
        groups = replica.state.group_spaces(self._shared.clock.cluster_time_ms(now))
        room = groups.room(car.group)
        if room <= 0:
            self._kept_from = groups.kept_from(car.group)
            return Denial.FULL
        return Verdict.WAIT if drafted_entries(replica.drafts) >= room else Verdict.ADMIT

    def hint(self, denial: Denial) -> str:
        """Which spaces are free and not for this car."""
        if denial is not Denial.FULL or self._shared.replica.state.free <= 0:
            return ""
        return kept_for_groups(self._kept_from) if self._kept_from else ""

    def admitted(self, seq: int) -> None:
        """The next decision sees it."""

    def tick(self, now: Now) -> None:
        """Nothing is asked of the other owners."""

    def nobody_waits(self) -> None:
        """Nothing was asked."""
