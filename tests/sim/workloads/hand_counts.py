"""Workload and checker for counts by hand, made at any node."""

from typing import TYPE_CHECKING

from parkingd.carpark.api.commands import SetInside
from parkingd.core.events.kinds import Setting
from parkingd.core.lot.hand_count import COUNTED, HandCount
from tests.sim.safety.history import Violation

if TYPE_CHECKING:
    from parkingd.node.node import Node
    from tests.sim.workloads.workload import Workload


class HandCounts:
    """Enters counts that may be wrong in either direction."""

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        self._rng = workload.cluster.streams.stream("hand-counts")

    def begin(self, every_ms: int) -> None:
        """Schedule counts at this mean interval."""
        if every_ms:
            self._workload.cluster.at(6_000, self._count, every_ms)

    def _count(self, every_ms: int) -> None:
        workload, cluster, rng = self._workload, self._workload.cluster, self._rng
        if workload.is_over:
            return
        cars = rng.randrange(len(workload.cars) // 2 + 2)
        workload.ask(SetInside(cars, rng.randbytes(16)), lambda _: None)
        cluster.at(cluster.time_ms + 1 + int(rng.expovariate(1 / every_ms)), self._count, every_ms)

    def check_final(self, name: str, node: Node) -> None:
        """Check that only the latest count corrects the node's number of cars, by no more than its
        difference, and that the number hides no deficit."""
        state, history = node.state, self._workload.cluster.checkers.history
        if state.metadata.is_likely:
            return  # The first camera has turned the estimate on, which `tests/sim/month` judges.
        counts = [
            (event.time, event.origin, event.body.value)
            for dot, event in history.events.items()
            if isinstance(event.body, Setting)
            and event.body.key == COUNTED
            and history.holds(state.context, *dot)
        ]
        most = HandCount.of(max(counts)[2]).first_difference if counts else 0
        shown = state.inside - state.stays.visible_count
        if not min(0, most) <= shown <= max(0, most):
            raise Violation("count", f"{name} corrects by {shown}, and the last count by {most}")
        if shown != state.metadata.hand_count.difference:
            raise Violation("count", f"{name} would not count the next car")
