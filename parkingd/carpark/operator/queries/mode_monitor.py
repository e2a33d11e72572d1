"""Reports what the time does to the modes: a journal line for each change, and a warning while the
timetables are suspended. No decision depends on this module.

Every node writes the line of a change, under a dot that follows from its content. So the shared
journal and MQTT have the line once, also after a partition or a failover. Partitioned nodes with
different timetables write different lines. A node that was down writes the lines that it has
missed, back to the last change of the gate's registers.
"""

from collections.abc import Callable
from itertools import product
from typing import Final

from parkingd.core.lot.modes import keys_of_timetable
from parkingd.core.lot.registers import ALL, GATES_MAX, KNOWN, MODES
from parkingd.core.lot.timetables import CLOCK, TIMETABLE, ModeChange
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import Now, ReplicaId
from parkingd.core.time.zones import DAY_MS
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values.lines import Occurrence

META_MODES_REPORTED: Final = "modes_reported"
"""The time up to which the changes of modes have their journal lines."""

TIMETABLE_ORIGIN: Final[ReplicaId] = int.from_bytes(b"\0timeta\0", "big")
"""The base of the origins in the dots of these lines. No event has such an origin."""

_VALUES: Final = (*MODES, ALL, KNOWN)
_HOLD_ENDED: Final = "hold_ended"
_CONTENTS: Final = tuple(product((TIMETABLE, _HOLD_ENDED), _VALUES, _VALUES))
"""Every possible (reason, old, new) of a line. Its index is added to the origin, so the order must
not change."""

MISSED_MS_MAX: Final = 7 * DAY_MS
"""No line is written for a change that is older than this."""
SET_BACK_MS: Final = 60_000
"""After the clock is set back by more than this, a change that happens again is reported again."""


class ModeMonitor:
    """Follows the timetables at one node."""

    def __init__(self, shared: NodeContext, is_synced: Callable[[], bool]) -> None:
        self._shared = shared
        self._reported = shared.replica.cells.register(META_MODES_REPORTED)
        self._is_synced = is_synced
        self._is_suspended = False
        self._started_ms = 0
        """The monotonic time of the first tick."""

    def tick(self, now: Now) -> None:
        """Write the journal lines for the changes of modes, and update the warning. Call this once
        a second."""
        self._started_ms = self._started_ms or now.mono_ms
        shared = self._shared
        metadata = shared.replica.state.metadata
        if not (metadata.modes.timed or self._is_suspended):
            return
        gates = [it for it in metadata.modes.timed if it <= metadata.gates]
        time = shared.clock.site_time(now)
        modes = (metadata.modes.timetable(it).mode(time) for it in gates)
        self._is_suspended = not time.is_trusted and any(it.source == CLOCK for it in modes)
        kind = WarningKind.TIMETABLE_SUSPENDED
        shared.warnings.replace((kind,), (kind.of(),) if self._is_suspended else ())
        if time.is_trusted and self._is_synced():
            saved_ms = int.from_bytes(self._reported.value, "big")
            start_ms = shared.clock_offsets.recorded_ms or time.ms - now.mono_ms + self._started_ms
            self._report_changes(gates, saved_ms or start_ms, time.ms)

    def _report_changes(self, gates: list[int], reported_ms: int, now_ms: int) -> None:
        metadata = self._shared.replica.state.metadata
        if now_ms <= reported_ms <= now_ms + SET_BACK_MS:
            return
        lines = []
        for gate in gates:
            writes = filter(None, map(metadata.setting_event, keys_of_timetable(gate)))
            written_ms = physical_ms(max(it.time for it in writes))
            if written_ms > now_ms + SET_BACK_MS:  # A wrong clock has stamped the write.
                written_ms = reported_ms
            after_ms = max(reported_ms, written_ms, now_ms - MISSED_MS_MAX)
            changes = metadata.modes.timetable(gate).changes(after_ms, now_ms)
            lines += [_line(gate, it) for it in changes]
        for line in sorted(lines, key=lambda it: it.event or 0):
            self._shared.journal.add(line)
        self._reported.set(now_ms.to_bytes(8, "big"))


def _line(gate: int, change: ModeChange) -> Occurrence:
    reason = TIMETABLE if change.old.source == TIMETABLE else _HOLD_ENDED
    content = _CONTENTS.index((reason, change.old.value, change.new.value))
    return Occurrence(
        seq=0,
        at_ms=change.at_ms,
        type="mode_changed",
        gate=gate or None,
        member=f"({TIMETABLE})",
        replica=TIMETABLE_ORIGIN + content,
        event=change.at_ms // 1_000 * (GATES_MAX + 1) + gate,
        reason=reason,
        detail=(("old", change.old.value), ("new", change.new.value)),
    )
