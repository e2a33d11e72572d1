"""What the nodes tell each other for notifications. It travels as device reports, which need no
disk."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from itertools import zip_longest
from typing import Final

from parkingd.core.lot.recipients import RECIPIENTS_MAX
from parkingd.core.time.ids import Now
from parkingd.protocol.devices.endpoints import OFFICE_SLOT
from parkingd.protocol.devices.exchange import ReportExchange
from parkingd.protocol.values.limits import CAMERA_REPORTS_MAX
from parkingd.protocol.wire.messages import DeviceState

WARNING: Final = "warning"
ARRIVAL: Final = "arrival"
DELIVERY: Final = "delivery"

_FREE: Final = range(CAMERA_REPORTS_MAX, OFFICE_SLOT)
_SLOTS: Final = {
    WARNING: _FREE[:32],
    ARRIVAL: _FREE[32:-RECIPIENTS_MAX],
    DELIVERY: _FREE[-RECIPIENTS_MAX:],
}
_EMPTY: Final = DeviceState("", "", False)


class Board:
    """The reports of all nodes, by kind."""

    def __init__(self, exchange: ReportExchange) -> None:
        self._exchange = exchange
        self._used: set[int] = set()
        self._appended = 0

    def replace(self, kind: str, states: Sequence[DeviceState], now: Now) -> None:
        """Make the first of these states this node's reports of the kind."""
        slots = _SLOTS[kind]
        for slot, state in zip_longest(slots, states[: len(slots)]):
            if (state or _EMPTY) != (self._exchange.own(slot) if slot in self._used else _EMPTY):
                self._used.add(slot)
                self._exchange.put(slot, state or _EMPTY, now)

    def append(self, state: DeviceState, now: Now) -> None:
        """Overwrite this node's oldest report of the kind."""
        slots = _SLOTS[state.kind]
        self._exchange.put(slots[self._appended % len(slots)], state, now)
        self._appended += 1

    def is_any_full(self, kind: str) -> bool:
        """Whether a live node uses all slots of the kind, and may have left out a report."""
        return len(_SLOTS[kind]) in Counter(node for node, _ in self.read(kind)).values()

    def read(self, kind: str, *, only_live: bool = True) -> list[tuple[str, DeviceState]]:
        """Each report with its node, ordered by node."""
        reports = (it.report for it in self._exchange.current_reports())
        found = sorted((it for it in reports if it.state.kind == kind), key=lambda it: it.node)
        return [
            (it.node, it.state) for it in found if not only_live or self._exchange.is_current(it)
        ]
