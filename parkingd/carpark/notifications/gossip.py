"""Shares warnings, arrivals, waiting drivers and the results of deliveries between the nodes. They
travel as device reports, which need no disk."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from parkingd.carpark.device_status.endpoints import OFFICE_SLOT
from parkingd.carpark.device_status.exchange import NodeReport, ReportExchange
from parkingd.core.lot.recipients import RECIPIENTS_MAX
from parkingd.core.time.ids import Now
from parkingd.protocol.values.limits import CAMERA_REPORTS_MAX
from parkingd.protocol.wire.reports import EmptySlot, State

_WARNINGS_MAX: Final = 32
_FREE_SLOTS: Final = range(CAMERA_REPORTS_MAX, OFFICE_SLOT)
WARNING_SLOTS: Final = _FREE_SLOTS[:_WARNINGS_MAX]
CAR_SLOTS: Final = _FREE_SLOTS[_WARNINGS_MAX:-RECIPIENTS_MAX]
"""The report numbers that the arrivals and the waiting drivers share."""
DELIVERY_SLOTS: Final = _FREE_SLOTS[-RECIPIENTS_MAX:]


@dataclass(slots=True)
class Slots:
    """A range of report numbers. Several kinds of reports may append to one range."""

    numbers: range
    appended: int = 0


class NotificationGossip[StateT: State]:
    """The reports of one kind, from all nodes. Each node writes its own under the report numbers in
    ``slots``."""

    def __init__(self, exchange: ReportExchange, kind: type[StateT], slots: Slots) -> None:
        self._exchange = exchange
        self._kind = kind
        self._slots = slots

    def replace(self, states: Sequence[StateT], now: Now) -> None:
        """Replace all reports of this node. States beyond the maximum number of reports are left
        out."""
        for index, slot in enumerate(self._slots.numbers):
            if index < len(states):
                self._exchange.put_if_changed(slot, states[index], now)
            elif self._exchange.has_own(slot):
                self._exchange.put_if_changed(slot, EmptySlot(), now)

    def append(self, state: StateT, now: Now) -> None:
        """Add a report. If this node already has its maximum number of reports, the oldest one is
        replaced."""
        slots = self._slots
        self._exchange.put(slots.numbers[slots.appended % len(slots.numbers)], state, now)
        slots.appended += 1

    def is_any_full(self) -> bool:
        """Whether a running node has used all its report numbers, and so may have left out a
        report."""
        counts = Counter(report.node for report in self.read())
        return len(self._slots.numbers) in counts.values()

    def read(self, *, only_running: bool = True) -> list[NodeReport[StateT]]:
        """The reports, ordered by node."""
        reports = self._exchange.reports(self._kind, only_running=only_running)
        return sorted(reports, key=lambda it: it.node)
