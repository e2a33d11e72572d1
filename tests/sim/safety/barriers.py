"""The barriers at the gates, with the fencing checker (P6).

Each barrier is the model of `tests.support.fenced_barrier`, which real hardware must follow. Its
actions are checked independently: the fencing tokens at a gate never decrease, each token was
claimed by a node, and no token belongs to two incarnations.
"""

from typing import TYPE_CHECKING

from parkingd.core.lot.gates import FencingToken
from tests.sim.safety.history import Violation
from tests.support.fenced_barrier import Barrier

if TYPE_CHECKING:
    from tests.sim.engine.cluster import Cluster


class Barriers:
    """The barriers of all gates."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._barriers: dict[int, Barrier] = {}
        self._opened: dict[int, FencingToken] = {}
        """By gate: the fencing token of the last accepted action."""
        self.opened = 0
        self.refused = 0

    def seen(self, gate: int) -> FencingToken | None:
        """The highest token that the barrier has seen, which it returns with a rejection."""
        barrier = self._barriers.get(gate)
        return barrier.seen(gate) if barrier is not None else None

    def opens(self, gate: int, fence: FencingToken, plate: str) -> bool:
        """Present a fencing token to the barrier. Returns whether the barrier opens."""
        cluster = self._cluster
        barrier = self._barriers.setdefault(gate, Barrier())
        if not barrier.admits(gate, fence):
            self.refused += 1
            cluster.trace_line(None, "barrier", f"{gate} stays shut for {plate}: {fence} is stale")
            return False
        self.opened += 1
        cluster.trace_line(None, "barrier", f"{gate} opens for {plate}: {fence}")
        last = self._opened.get(gate)
        if last is not None and tuple(fence) < tuple(last):
            raise Violation("P6", f"gate {gate} opened for {fence} after {last}", plate)
        if cluster.checkers.owners.claimant(gate, fence) is None:
            raise Violation("P6", f"gate {gate} opened for the unclaimed token {fence}", plate)
        self._opened[gate] = fence
        return True
