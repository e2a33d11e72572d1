"""The blocked and marked plates that have come to a gate.

Only the deciding node has the line of a denial, so each node reports what its journal shows.
`forget` clears the plates of all reports.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Final

from parkingd.core.cars.plate_list import ticket_of
from parkingd.core.lot.devices import Recipient
from parkingd.core.time.ids import Now
from parkingd.protocol.api.event_types import DENIED
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.notifications.board import ARRIVAL, Board
from parkingd.protocol.values.lines import Occurrence
from parkingd.protocol.wire.messages import DeviceState

REPEAT_MS: Final = 600_000
"""The same car with the same result is reported once in this time. An older line is no arrival."""

_RESULTS: Final = {DENIED: "was denied", "admitted": "came in", "entered": "came in"}
_NO_ARRIVALS: Final = (("by", "import"), ("by", "merge"))


class Arrivals:
    """The recent arrivals that some recipient has asked for."""

    def __init__(self, shared: NodeContext, board: Board) -> None:
        self._shared = shared
        self._board = board

    def on_lines(self, lines: Iterable[Occurrence], now: Now) -> None:
        """Report the arrivals among these new lines of the journal."""
        metadata = self._shared.replica.state.metadata
        if not (wanting := [it for it in metadata.devices.recipients if it.blocked or it.marked]):
            return
        now_ms = self._shared.clock.cluster_time_ms(now)
        for line in lines:
            plate, result = line.plate, _RESULTS.get(line.type)
            if (
                plate
                and result
                and now_ms - line.at_ms < REPEAT_MS
                and any(self._listing(it, plate, now_ms) for it in wanting)
                and not any(it in line.detail for it in _NO_ARRIVALS)
            ):
                gate = metadata.gate_name(line.gate or 0) or f"gate {line.gate}"
                new = DeviceState(
                    ARRIVAL, result, False, now_ms, gate, car_ms=line.at_ms, plate=plate
                )
                if not any(_is_repeat(new, it) for it in self._reports()):
                    self._board.append(new, now)

    def between(
        self, recipient: Recipient, after_ms: int, until_ms: int
    ) -> Iterator[tuple[str, str]]:
        """The arrivals for this recipient that were first reported within these cluster times."""
        reports = self._reports()
        for index, it in enumerate(reports):
            if (
                after_ms < it.heard_ms <= until_ms
                and not any(_is_repeat(it, earlier) for earlier in reports[:index])
                and (listing := self._listing(recipient, it.plate, it.heard_ms))
            ):
                minutes = (until_ms - it.car_ms) // 60_000
                ago = f", {minutes} minutes ago" if minutes > 1 else ""
                yield (f"{listing[0]} plate {it.plate} {it.name} at {it.sender}{ago}", listing[1])

    def _reports(self) -> list[DeviceState]:
        states = (it for _, it in self._board.read(ARRIVAL, only_live=False) if it.plate)
        return sorted(states, key=lambda it: it.heard_ms)

    def _listing(self, recipient: Recipient, plate: str, now_ms: int) -> tuple[str, str] | None:
        """Why the recipient wants to hear of this plate, and what the list says about it."""
        rights = self._shared.replica.state.rights_of(plate, now_ms)
        if rights.entry is None:
            return None
        period, word = ticket_of(rights.entry), re.escape(recipient.marked)
        about = "; ".join(filter(None, (period.holder, period.group, period.reason)))
        if recipient.blocked and rights.is_blocked:
            return "blocked", about
        if word and re.search(rf"(?i)(?<!\w){word}(?!\w)", f"{period.group}\n{period.reason}"):
            return "marked", about
        return None


def _is_repeat(one: DeviceState, other: DeviceState) -> bool:
    is_close = abs(one.car_ms - other.car_ms) < REPEAT_MS
    return is_close and (one.plate, one.name) == (other.plate, other.name)
