"""The admission mode `strong`: a car is admitted once the etcd quorum has committed its entry.

Decisions are linearizable, because each is made on the complete replicated state: see `consensus`.
So no node reserves spaces for another, and admissions never exceed the capacity, whichever nodes
fail.
"""

from parkingd.carpark.admission.modes import ModeResult
from parkingd.carpark.admission.passback import freed_spaces
from parkingd.carpark.admission.pending import PendingEnter
from parkingd.carpark.admission.quotas import is_last_place_drafted
from parkingd.carpark.api.denials import Denial, kept_for_groups
from parkingd.core.lot.groups import KeptSpaces
from parkingd.core.lot.registers import OPEN
from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext


class StrongAdmission:
    """The mode `strong` at one node."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._kept_from: KeptSpaces | None = None
        """The reserved spaces that were withheld from the last car that was denied."""

    def decide(self, car: PendingEnter, now: Now) -> ModeResult | Denial:
        """Decide the request. It waits for the next etcd transaction if uncommitted entries of the
        current one may take the last space, or the last place of this car's permit or group."""
        replica = self._shared.replica
        now_ms = self._shared.clock.cluster_time_ms(now)
        if self._shared.gate_mode(car.command.gate, now) == OPEN:
            return ModeResult.ADMIT
        if is_last_place_drafted(replica.state, car, replica.draft.events, now_ms):
            return ModeResult.WAIT
        groups = replica.state.group_spaces(now_ms)
        room = groups.room(car.group) + freed_spaces(replica.state, car.key)
        if room <= 0:
            self._kept_from = groups.kept_from(car.group)
            return Denial.FULL
        return ModeResult.WAIT if replica.draft.entry_count >= room else ModeResult.ADMIT

    def hint(self, denial: Denial) -> str:
        """Name the groups for which the free spaces are reserved."""
        if denial is not Denial.FULL or self._shared.replica.state.free <= 0:
            return ""
        return kept_for_groups(self._kept_from) if self._kept_from else ""

    def admitted(self, seq: int) -> None:
        """Do nothing: the next decision sees the uncommitted entry anyway."""

    def tick(self, now: Now) -> None:
        """Do nothing: this mode sends no queries to other gate owners."""

    def on_idle(self) -> None:
        """Do nothing: this mode has no queries to cancel."""
