"""Warnings and gates without an owner: the journal notes when they begin and end.

Nothing tells a node that a warning begins or ends. So it compares, once a second, the warnings and
the gates without an owner with those of the last look. What lasts for less than a second gets no
line. A warning that comes back within `CALM_MS` has not ended: a clock that wavers around its limit
must not fill the disk.

Once a minute the node also says which lines of the journal are too old to be kept.
"""

from __future__ import annotations

from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.node_warnings import NodeWarning
from parkingd.protocol.api.outcomes import GateRow
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.requests.queries.gate_rows import UNOWNED, GateRows
from parkingd.protocol.requests.queries.reports import Reports

CALM_MS: Final = 10_000
"""A warning has ended when it was not seen for this long."""

FORGET_MS: Final = 60_000
"""How often the journal forgets old lines. A line may be kept for this much longer."""


class WarningMonitor:
    """One per node."""

    def __init__(self, shared: NodeContext, gates: GateRows, reports: Reports, now: Now) -> None:
        self._shared = shared
        self._gates = gates
        self._reports = reports
        self._warnings: dict[object, tuple[NodeWarning, int]] = {}
        """By kind and subject: the warning, and when it was last seen."""
        self._unowned: dict[int, bool] = {}
        """Gates without an owner at the last look, and whether that was noted."""
        self._next_forgetting_ms = now.mono_ms

    def look(self, now: Now) -> None:
        """Compare with the last look. `Node` calls this about once a second."""
        rows = self._gates.rows(now)
        self._look_at_warnings(rows, now)
        if self._shared.has_lot:
            self._look_at_gates(rows, now)
        if now.mono_ms >= self._next_forgetting_ms and not self._shared.clock_offsets.has_jumped(
            now
        ):
            self._next_forgetting_ms = now.mono_ms + FORGET_MS
            shared = self._shared
            oldest_ms = shared.clock.expiry_time_ms(now) - shared.settings.journal_ms
            shared.journal.forget(max(0, oldest_ms))

    def _look_at_warnings(self, rows: tuple[GateRow, ...], now: Now) -> None:
        for warning in self._reports.warnings(rows, now):
            key = (warning.kind, warning.subject)
            if key not in self._warnings:
                self._note("warning", warning, now)
            self._warnings[key] = (warning, now.mono_ms)
        for seen, (warning, seen_ms) in list(self._warnings.items()):
            if now.mono_ms - seen_ms >= CALM_MS:
                del self._warnings[seen]
                self._note("warning_ended", warning, now)

    def _note(self, type_: str, warning: NodeWarning, now: Now) -> None:
        detail = (("text", warning.text), ("code", warning.kind.code))
        self._shared.journal.note(type_, now, detail=detail)

    def _look_at_gates(self, rows: tuple[GateRow, ...], now: Now) -> None:
        journal = self._shared.journal
        before, self._unowned = self._unowned, {}
        for row in rows:
            if row.state == UNOWNED:
                if row.gate in before and not before[row.gate]:
                    detail = (("epoch", row.epoch),)
                    journal.note("gate_unowned", now, gate=row.gate, detail=detail)
                self._unowned[row.gate] = row.gate in before
            elif before.get(row.gate) and row.owner is None:
                self._unowned[row.gate] = True  # The gate is moving to another node.
            elif before.get(row.gate):
                served = (("owner", row.owner), ("epoch", row.epoch))
                journal.note("gate_served", now, gate=row.gate, detail=served)
