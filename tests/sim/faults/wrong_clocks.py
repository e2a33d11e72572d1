"""Clocks that are wrong from a boot or a jump on, until a time server corrects them.

A node then restamps the events that it has recorded with a wrong time. `excuse_for` has the limits
of that repair.
"""

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from parkingd.core.events.kinds import FLAG_IMPORTED, Correction, Enter, Exit
from tests.sim.promises.excuses import Excuse

if TYPE_CHECKING:
    from tests.sim.engine.cluster import Cluster
    from tests.sim.engine.machine import Machine
    from tests.sim.workloads.workload import Car

RESTAMP_MS: Final = 12_000
"""How long a node may take to restamp its events after all faults have ended."""


class BootClocks:
    """Injects clock errors into one cluster and tracks their effects."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._rng = cluster.streams.stream("clocks")
        self._errors_ms: dict[int, int] = {}
        """By machine: the error of its clock."""
        self._wrong_since_ms = self._repaired_ms = 0
        self._recorded: defaultdict[int, set[str]] = defaultdict(set)
        """By machine: the plates that it has recorded while a repair was pending."""
        self._dated: dict[str, int] = {}
        """Those with a time from a camera, a list or a corrected stay -> the end of that repair."""
        self._unrepaired: set[str] = set()
        self.imported_requests: set[bytes | None] = set()
        """The request ids of imported rows. Unlike an entry, an imported exit has no flag."""

    @property
    def were_wrong(self) -> bool:
        """Whether any clock has been wrong in this run."""
        return self._repaired_ms > 0

    @property
    def is_repair_pending(self) -> bool:
        """Whether records may still have wrong times."""
        return self._cluster.time_ms < self._repaired_ms

    def booted(self, machine: Machine) -> None:
        """The machine is powered on, for the first time or after a power loss."""
        errors_ms = self._cluster.options.boot_errors_ms
        if errors_ms and errors_ms[machine.index]:
            lasts_ms = self._rng.choice((3_000, 15_000, 60_000)) + self._rng.randrange(2_000)
            self.set_wrong(machine, errors_ms[machine.index], lasts_ms)

    def set_wrong(self, machine: Machine, error_ms: int, lasts_ms: int) -> None:
        """Give the machine's clock this error, at most until the end of the episode."""
        cluster = self._cluster
        if not cluster.episode_left_ms:
            return
        self._wrong_since_ms = self._wrong_since_ms or cluster.time_ms
        if not self.is_repair_pending:
            self._recorded.clear()
        self._repaired_ms = cluster.time_ms + cluster.episode_left_ms + RESTAMP_MS
        self._set(machine, error_ms)
        cluster.at(cluster.time_ms + min(lasts_ms, cluster.episode_left_ms), self._set, machine, 0)

    def _set(self, machine: Machine, error_ms: int) -> None:
        machine.clock.skew_ms += error_ms - self._errors_ms.get(machine.index, 0)
        self._errors_ms[machine.index] = error_ms
        self._cluster.trace_line(machine, "clock", f"is {error_ms} ms off")

    def recorded(self, machine: Machine, body: Enter | Exit | Correction) -> None:
        """Note a new entry, exit or plate correction."""
        if self.is_repair_pending:
            self._recorded[machine.index].add(body.plate)
        is_imported_exit = isinstance(body, Exit) and body.request in self.imported_requests
        if isinstance(body, Correction) or body.flags & FLAG_IMPORTED or is_imported_exit:
            self.dated(body.plate)

    def dated(self, plate: str) -> None:
        """Note that this plate gets a record whose time is not the present."""
        if self.is_repair_pending:
            self._dated[plate] = self._repaired_ms

    def died(self, machine: Machine, *, can_restamp: bool) -> None:
        """The machine's process has ended. ``can_restamp``: the machine keeps running and keeps its
        disk, so the next process can restamp the live readings."""
        if self.is_repair_pending:
            self._unrepaired |= {it for it, ms in self._dated.items() if ms == self._repaired_ms}
            if not can_restamp:
                self._unrepaired |= self._recorded[machine.index]

    def excuse_for(self, car: Car) -> Excuse | None:
        """Why this car may be listed wrongly. One late reading alone must have its effect, and so
        must a passage after the repair."""
        if car.plate in self._unrepaired:
            return Excuse.WRONG_CLOCK
        passages = sum(it.time_ms >= self._wrong_since_ms for it in car.events)
        last_ms = max((it.time_ms for it in car.events if it.acknowledged), default=0)
        is_unordered = passages > 1 and last_ms < self._dated.get(car.plate, 0)
        return Excuse.LATE_RECORD if is_unordered else None
