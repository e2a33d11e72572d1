"""The car that stands at each gate: the latest line of the journal that shows a car there.

The office reads these lines from the disk. The node keeps the last one in memory, so that it can
check an attendant's click against that line, and knows whether a denial needs a new line. After a
start, it knows nothing about a gate until the next car.

A denied driver *waits* until another car comes, an attendant dismisses the driver or opens the
barrier, or `WAITING_MS` have passed.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.registers import dismissal_key
from parkingd.core.time.hybrid import AHEAD_MS_MAX
from parkingd.protocol.api.event_types import AT_GATE, DENIED
from parkingd.protocol.replica.replica import Replica
from parkingd.protocol.values.lines import LOCAL, Occurrence

WAITING_MS: Final = 600_000
"""After this time, a driver who was denied is assumed to have left the gate."""

_TYPES: Final = frozenset({*AT_GATE, "barrier_reopened"})


class GateCars:
    """The last car at each gate, as one node knows it. Times are cluster times in milliseconds."""

    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self._lines: dict[int, Occurrence] = {}

    def note(self, lines: Iterable[Occurrence]) -> None:
        """Update the last car of each gate from new journal lines of this node or of a member. They
        need not be in the order of time."""
        for line in lines:
            if line.gate and line.type in _TYPES and (LOCAL, True) not in line.detail:
                stored = self._lines.get(line.gate)
                if stored is None or _replaces(line, stored):
                    self._lines[line.gate] = line

    def clear(self) -> None:
        """Forget all cached journal lines, because their plates or their times have changed."""
        self._lines.clear()

    def last(self, gate: int, now_ms: int) -> Occurrence | None:
        """The latest journal line that shows a car at this gate. A line with a time in the future
        is dropped, because it would hide the next cars."""
        if gate in self._lines and self._lines[gate].at_ms > now_ms + AHEAD_MS_MAX:
            del self._lines[gate]
        return self._lines.get(gate)

    def is_replaced(self, gate: int, plate: str | None, denied_ms: int, now_ms: int) -> bool:
        """Whether another car has come since this denial, or the denied car has passed."""
        last = self.last(gate, now_ms)
        if last is None or last.at_ms <= denied_ms:
            return False
        return last.type != DENIED or last.plate != plate

    def is_waiting(self, gate: int, plate: str | None, denied_ms: int, now_ms: int) -> bool:
        """Whether the driver of this denial still waits."""
        if denied_ms <= self._dismissed_ms(gate) <= now_ms + AHEAD_MS_MAX:
            return False
        is_recent = now_ms - denied_ms < WAITING_MS
        return is_recent and not self.is_replaced(gate, plate, denied_ms, now_ms)

    def waiting(self, gate: int, now_ms: int) -> Occurrence | None:
        """The denial of the driver who waits at this gate."""
        last = self.last(gate, now_ms)
        if last and last.type == DENIED and self.is_waiting(gate, last.plate, last.at_ms, now_ms):
            return last
        return None

    def _dismissed_ms(self, gate: int) -> int:
        event = self._replica.state.metadata.setting_event(dismissal_key(gate))
        text = str(event.body.value) if event and isinstance(event.body, Setting) else ""
        return int(text) if text.isdecimal() else 0


def _replaces(line: Occurrence, stored: Occurrence) -> bool:
    """Whether this journal line replaces the stored line of its gate. The later line wins, except
    among the lines that several nodes have written for one request, where the first one wins."""
    if line.request is not None and (line.request, line.type) == (stored.request, stored.type):
        return line.at_ms < stored.at_ms
    return line.at_ms >= stored.at_ms
