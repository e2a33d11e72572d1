"""Workload and checker for misread plates and for entries of cars that never came.

A car is recorded under a wrong plate, and an operator corrects it some seconds later. From then on
the state must follow the car. An operator also enters plates of absent cars and removes them again.
Requests are retried at other nodes throughout, as a script does when it gets no reply.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from parkingd.carpark.api import outcomes
from parkingd.carpark.api.commands import Command, Correct, Remove, Track
from tests.sim.promises.admissions import Acknowledged
from tests.sim.safety.history import Violation

if TYPE_CHECKING:
    from parkingd.node.node import Node
    from tests.sim.workloads.workload import Car, ClientCall, GateEvent, Workload

RETRY_MS: Final = 500
TRIES_MAX: Final = 12
"""How often an operator tries a correction while the chosen node does not know the plate."""


@dataclass(slots=True)
class WrongPlate:
    """A plate that no car has, and the acknowledgements of its correction."""

    plate: str
    corrected: list[Acknowledged] = field(default_factory=list)


class Misreadings:
    """The wrong plates of one cluster."""

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        self._rng = workload.cluster.streams.stream("misreadings")
        self._wrong: list[WrongPlate] = []

    def begin(self, every_ms: int) -> None:
        """Schedule entries of absent cars at this mean interval."""
        if every_ms:
            self._workload.cluster.at(5_000, self._type, every_ms)

    def is_misread(self) -> bool:
        """Draw whether the camera misreads this plate."""
        return self._rng.random() < self._workload.cluster.options.misread

    def enter(self, car: Car, event: GateEvent) -> None:
        """Record the car under a wrong plate, and correct it later."""
        wrong = self._new("READ")
        correction = Correct(wrong.plate, car.plate, self._rng.randbytes(16))

        def corrected() -> None:
            event.acknowledged = wrong.corrected
            self._workload.schedule_next(car, self._workload.leave)

        self._record(wrong, event.request, correction, corrected)

    def _type(self, every_ms: int) -> None:
        workload = self._workload
        if workload.is_over:
            return
        wrong = self._new("TYPED")
        correction = Remove(wrong.plate, None, self._rng.randbytes(16))
        self._record(wrong, self._rng.randbytes(16), correction, lambda: None)
        pause_ms = 1 + int(self._rng.expovariate(1 / every_ms))
        workload.cluster.at(workload.cluster.time_ms + pause_ms, self._type, every_ms)

    def _new(self, kind: str) -> WrongPlate:
        wrong = WrongPlate(f"{kind}{len(self._wrong)}")
        self._wrong.append(wrong)
        return wrong

    def _record(
        self, wrong: WrongPlate, request: bytes, correction: Command, following: Callable[[], None]
    ) -> None:
        """Record the wrong plate, perhaps at two nodes, and schedule its correction."""
        workload, cluster = self._workload, self._workload.cluster
        track = Track(wrong.plate, workload.gate(), request)

        def recorded(_: ClientCall) -> None:
            noticed_ms = cluster.time_ms + self._rng.randrange(500, 5_000)
            cluster.at(noticed_ms, self._correct, wrong, correction, following, TRIES_MAX)

        workload.ask(track, recorded)
        if self._rng.random() < 1 / 2:
            retry_ms = cluster.time_ms + self._rng.randrange(0, 1_500)
            cluster.at(retry_ms, workload.ask, track, _ignore)

    def _correct(
        self, wrong: WrongPlate, command: Command, following: Callable[[], None], tries: int
    ) -> None:
        workload, cluster = self._workload, self._workload.cluster

        def answered(call: ClientCall) -> None:
            if isinstance(call.outcome, outcomes.Change) and call.by is not None:
                by, time_ms = call.by, cluster.time_ms
                wrong.corrected = [
                    Acknowledged(dot, by.index, by.disk_generation, time_ms)
                    for dot in call.outcome.created
                ]
            elif tries > 1:
                again = (wrong, command, following, tries - 1)
                cluster.at(cluster.time_ms + RETRY_MS, self._correct, *again)
                return
            following()

        workload.ask(command, answered)

    def check_final(self, name: str, node: Node, survives: Callable[[Acknowledged], bool]) -> None:
        """Check that no wrong plate is inside after an acknowledged correction."""
        for wrong in self._wrong:
            if any(survives(one) for one in wrong.corrected) and node.state.stays.visible(
                wrong.plate
            ):
                raise Violation(
                    "P3", f"{name} shows the corrected plate {wrong.plate}", wrong.plate
                )


def _ignore(_: ClientCall) -> None:
    """Ignore the reply."""
