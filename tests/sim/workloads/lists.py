"""Workload that imports past entries and exits at any node while cars enter and leave.

Each row repeats an entry, and perhaps its exit, that was already recorded when it happened. An
import must therefore change nothing: it may neither bring back a car that has left nor end a later
stay. The final checks of the cars verify that.
"""

from typing import TYPE_CHECKING, Final

from parkingd.carpark.api.commands import ImportRows
from parkingd.carpark.api.list_arguments import ImportRow
from parkingd.carpark.readings.car_events.row_ids import row_request
from tests.sim.engine.clock import EPOCH_MS

if TYPE_CHECKING:
    from tests.sim.workloads.workload import Car, ClientCall, GateEvent, Workload

APART_MS: Final = 2_500
"""Exceeds the clock skew between nodes. Events closer together have no certain order."""


class Lists:
    """The operator that imports lists into one cluster."""

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        self._rng = workload.cluster.streams.stream("lists")

    def begin(self, every_ms: int) -> None:
        """Schedule imports at this mean interval."""
        if every_ms:
            self._workload.cluster.at(10_000, self._import, every_ms)

    def _import(self, every_ms: int) -> None:
        workload = self._workload
        if workload.is_over:
            return
        rows = tuple(row for car in workload.cars for row in self._rows(car))
        if rows:
            workload.cluster.boot_clocks.imported_requests.update(row.request for row in rows)
            workload.ask(ImportRows(rows), _ignore)
        pause_ms = 1 + int(self._rng.expovariate(1 / every_ms))
        workload.cluster.at(workload.cluster.time_ms + pause_ms, self._import, every_ms)

    def _rows(self, car: Car) -> list[ImportRow]:
        """Import rows for a random selection of this car's finished stays."""
        rows = []
        for came, left, again in zip(
            car.events, car.events[1:], [*car.events[2:], None], strict=False
        ):
            if not (came.entering and _is_certain(came) and _is_certain(left)):
                continue
            if left.time_ms - came.time_ms < APART_MS or self._rng.random() < 1 / 2:
                continue
            has_exit = again is None or again.time_ms - left.time_ms > APART_MS
            left_ms = left.time_ms + EPOCH_MS if has_exit and self._rng.random() < 1 / 2 else None
            since_ms, request = came.time_ms + EPOCH_MS, self._rng.randbytes(16)
            if request[0] % 2:  # The id of parkingd-ctl, with which an entry may begin a new stay.
                when = since_ms if left_ms is None else left_ms
                request = row_request(car.plate, 1, since_ms, when, has_left=left_ms is not None)
            rows.append(ImportRow(len(rows) + 1, car.plate, 1, since_ms, request, left_ms))
        return rows


def _is_certain(event: GateEvent) -> bool:
    return event.happened and event.recorded and bool(event.acknowledged)


def _ignore(_: ClientCall) -> None:
    """Ignore the reply."""
