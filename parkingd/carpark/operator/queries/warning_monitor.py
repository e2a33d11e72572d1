"""Writes a journal line when a warning, or the lack of a gate's owner, begins or ends.

Warnings are derived from the state, so no event announces them. The monitor polls once a second and
compares the result with the previous one; a shorter condition may get no line. A warning that
returns within `WARNING_DEBOUNCE_MS` has not ended, so a clock that oscillates around its limit
cannot fill the disk. A notice gets one line and has no end. A new warning is also logged, unless
the part that raised it has done so.

Once a minute the monitor also expires the journal lines that are past their retention.
"""

from collections.abc import Callable
from typing import Final

from parkingd.carpark.api.outcomes import GateRow
from parkingd.carpark.health.site import Assessment
from parkingd.carpark.operator.queries.gate_rows import UNOWNED, GateRows
from parkingd.carpark.operator.queries.status import StatusQueries
from parkingd.core.time.ids import Now
from parkingd.protocol.api.effects import Level
from parkingd.protocol.api.event_types import WARNING_DEBOUNCE_MS
from parkingd.protocol.api.node_warnings import NodeWarning, Severity, WarningKind
from parkingd.protocol.context.node_context import NodeContext

EXPIRY_MS: Final = 60_000
"""Interval between expiries of old journal lines. A line may outlive its retention by this much."""


class WarningMonitor:
    """Polls the warnings and gates of one node."""

    def __init__(
        self,
        shared: NodeContext,
        gates: GateRows,
        status_queries: StatusQueries,
        is_storing_copies: Callable[[], bool],
        now: Now,
    ) -> None:
        self._shared = shared
        self._is_storing_copies = is_storing_copies
        self._gates = gates
        self._status_queries = status_queries
        self._warnings: dict[object, tuple[NodeWarning, int]] = {}
        """For the identity of each warning: the warning, and when it was last seen."""
        self._unowned: dict[int, bool] = {}
        """For each gate that had no owner at the last poll: whether the journal has a line about
        that."""
        self._next_expiry_ms = now.mono_ms

    def poll(self, now: Now) -> Assessment:
        """Journal the changes since the last poll, a second ago, and return the assessment."""
        rows = self._gates.rows(now)
        site = self._check_warnings(rows, now)
        if self._shared.has_lot:
            self._check_gates(rows, now)
        if now.mono_ms >= self._next_expiry_ms:
            self._expire_lines(now)
        return site

    def _expire_lines(self, now: Now) -> None:
        """Delete the journal lines that are past their retention. This waits while journal lines
        from other nodes are being stored, because those copies would bring old lines back."""
        shared = self._shared
        if not shared.clock_offsets.has_jumped(now) and not self._is_storing_copies():
            self._next_expiry_ms = now.mono_ms + EXPIRY_MS
            time_ms = max(shared.clock.expiry_time_ms(now), shared.clock_offsets.certain_ms)
            shared.journal.forget(max(0, time_ms - shared.settings.journal_ms))

    def _check_warnings(self, rows: tuple[GateRow, ...], now: Now) -> Assessment:
        shared = self._shared
        shared.warnings.expire(now)
        if anomalies := shared.replica.state.stays.anomalies:
            shared.warnings.show(WarningKind.AMBIGUOUS_ORDER.of(count=len(anomalies)))
            anomalies.clear()
        site = self._status_queries.assess(rows, now)
        logged = set(shared.outbox.warned)
        for warning in site.warnings:
            key = warning.identity
            is_notice = warning.kind.severity is Severity.INFO
            if is_notice:
                shared.warnings.clear(warning.kind)
            if key not in self._warnings:
                shared.journal.note_warning("notice" if is_notice else "warning", warning, now)
                is_due = not is_notice or warning.kind is WarningKind.CONFIGURATION_OVERRIDDEN
                if is_due and logged.isdisjoint((warning.kind.code, warning.text)):
                    level = Level.INFO if is_notice else Level.WARNING
                    values = warning.values | {"note": ""}  # A person's note may have a plate.
                    text = warning.kind.of(**values).text
                    shared.outbox.notice(level, warning.kind.code, reason=text, **_member(warning))
            self._warnings[key] = (warning, now.mono_ms)
        for seen, (warning, seen_ms) in list(self._warnings.items()):
            if now.mono_ms - seen_ms >= WARNING_DEBOUNCE_MS:
                del self._warnings[seen]
                if warning.kind.severity > Severity.INFO:
                    shared.journal.note_warning("warning_ended", warning, now)
        shared.outbox.forget_warned()
        return site

    def _check_gates(self, rows: tuple[GateRow, ...], now: Now) -> None:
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


def _member(warning: NodeWarning) -> dict[str, str]:
    """The value of the log's field ``member``, if the warning is about a member."""
    is_about_member = warning.kind.topic == "members" and "name" in warning.values
    return {"member": str(warning.values["name"])} if is_about_member else {}
