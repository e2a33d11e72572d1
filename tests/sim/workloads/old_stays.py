"""Workload that imports finished stays whose journal lines expire during the run, or at once."""

from typing import TYPE_CHECKING, Final

from parkingd.carpark.api.commands import ImportRows
from parkingd.carpark.api.list_arguments import ImportRow
from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.api.settings import DAY_MS
from tests.sim.engine.clock import EPOCH_MS

if TYPE_CHECKING:
    from tests.sim.workloads.workload import Workload

EXPIRING_MS: Final = EPOCH_MS - EPOCH_MS % QUARTER_MS - 25 * DAY_MS
"""The start of the quarter of an hour that begins to expire during the run."""

JOURNAL_MS: Final = EPOCH_MS + 25_000 - EXPIRING_MS
"""Longer than the error of a clock that boots with the time of its last shutdown."""

STARTS_MS: Final = (EXPIRING_MS - DAY_MS, EXPIRING_MS, EXPIRING_MS, EPOCH_MS - DAY_MS // 2)


class OldStays:
    """The operator that imports earlier days into one cluster."""

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        self._rng = workload.cluster.streams.stream("old-stays")
        self._count = 0

    def begin(self, every_ms: int) -> None:
        """Schedule imports at this mean interval."""
        if every_ms:
            self._workload.cluster.at(4_000, self._import, every_ms)

    def _import(self, every_ms: int) -> None:
        workload, cluster = self._workload, self._workload.cluster
        if workload.is_over:
            return
        workload.ask(ImportRows(tuple(map(self._row, (1, 2, 3)))), lambda _: None)
        pause_ms = 1 + int(self._rng.expovariate(1 / every_ms))
        cluster.at(cluster.time_ms + pause_ms, self._import, every_ms)

    def _row(self, line: int) -> ImportRow:
        rng = self._rng
        self._count += 1
        since_ms = rng.choice(STARTS_MS) + rng.randrange(90_000)
        left_ms = since_ms + rng.randrange(5_000, 60_000)
        return ImportRow(line, f"OLD{self._count}", 1, since_ms, rng.randbytes(16), left_ms)
