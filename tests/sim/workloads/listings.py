"""Workload and checker for changes to the list of known plates, made at any node.

A ticket of another group or start overlaps the others, and so does a block.

The reference model: an entry is on a node's list if the node's context has its event and no event
that covers it, and its plate has not been erased since.
"""

from typing import TYPE_CHECKING

from parkingd.carpark.api import outcomes
from parkingd.carpark.api.commands import ListPlate, SetGroupSpaces, UnblockPlate, UnlistPlate
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.core.events.erased import erased_key
from parkingd.core.events.kinds import ACCESS_NONE, Event, Listing
from parkingd.core.events.terms import Terms
from tests.sim.engine.clock import EPOCH_MS
from tests.sim.promises.admissions import Acknowledged
from tests.sim.safety.history import Violation

if TYPE_CHECKING:
    from collections.abc import Callable

    from parkingd.node.node import Node
    from tests.sim.workloads.workload import ClientCall, Workload

GROUPS = ("", "season", "staff")


class Listings:
    """Changes the plate list of one cluster and checks the result."""

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        self._rng = workload.cluster.streams.stream("listings")
        self.acknowledged: list[Acknowledged] = []

    def begin(self, every_ms: int) -> None:
        """Schedule changes at this mean interval."""
        if every_ms:
            self._workload.cluster.at(4_000, self._change, every_ms)

    def _change(self, every_ms: int) -> None:
        workload, cluster, rng = self._workload, self._workload.cluster, self._rng
        if workload.is_over:
            return
        plate = rng.choice([car.plate for car in workload.cars] + workload.messy)
        act = rng.random()
        if act < 0.1:
            spaces = rng.randrange(0, 4)
            workload.ask(
                SetGroupSpaces(rng.choice(GROUPS[1:]), spaces, rng.randbytes(16)), self._done
            )
        elif act < 0.25:
            workload.ask(UnlistPlate(plate), self._done)
        elif act < 0.4:
            workload.ask(UnblockPlate(plate), self._done)
        else:
            now_ms = EPOCH_MS + cluster.time_ms
            from_ms = now_ms - rng.randrange(60_000) if rng.random() < 0.3 else None
            until_ms = now_ms + rng.randrange(60_000) if rng.random() < 0.3 else None
            is_block, group = rng.random() < 0.2, rng.choice(GROUPS)
            row = ListRow(1, plate, is_block, until_ms, group, "", Terms(from_ms))
            workload.ask(ListPlate(row, replaces_all=rng.random() < 0.3), self._done)
        cluster.at(cluster.time_ms + 1 + int(rng.expovariate(1 / every_ms)), self._change, every_ms)

    def _done(self, call: ClientCall) -> None:
        if isinstance(call.outcome, outcomes.Change) and call.by is not None:
            by, time_ms = call.by, self._workload.cluster.time_ms
            self.acknowledged += [
                Acknowledged(dot, by.index, by.disk_generation, time_ms)
                for dot in call.outcome.created
            ]

    def check_final(self, name: str, node: Node, survives: Callable[[Acknowledged], bool]) -> None:
        """Check that the node's list follows from its context and has every acknowledged change."""
        state, history = node.state, self._workload.cluster.checkers.history
        for one in self.acknowledged:
            if survives(one) and not state.context.contains(*one.dot):
                raise Violation("P2", f"{name} lacks an acknowledged change of the plate list")
        expected = {
            dot
            for dot, event in history.events.items()
            if isinstance(event.body, Listing)
            and event.body.access != ACCESS_NONE
            and history.holds(state.context, *dot)
            and not history.is_covered(state.context, dot)
            and event.time > state.stays.erased.get(erased_key(event.body.plate), -1)
        }
        wrong = [
            dot
            for dot in expected ^ set(state.plate_list.entries)
            # A node whose clock was ahead may have erased entries stamped in the future.
            if history.events[dot].time <= state.clock.last
            or not state.stays.erased.get(erased_key(_plate_of(history.events[dot])))
        ]
        if wrong:
            raise Violation("known plates", f"{name} has {len(wrong)} wrong entries on its list")


def _plate_of(event: Event) -> str:
    assert isinstance(event.body, Listing)
    return event.body.plate
