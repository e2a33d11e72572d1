"""Follows the warnings of all nodes, and says what a recipient has not been told yet.

Every node does this, so that it can take over from the sender without waiting again.

A warning that disappears is not always repaired. Its *witnesses* are the nodes that can verify the
repair. Recipients are told of the repair only if the witnesses run and have finished their checks.
If a witness is no longer a member, the warning ends without a message.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from parkingd.core.time.ids import Now
from parkingd.core.time.zones import DAY_MS
from parkingd.protocol.api.node_warnings import RANKS, NodeWarning, WarningKind, worst_first
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.notifications.board import Board
from parkingd.protocol.notifications.ledger import LedgerEntry
from parkingd.protocol.notifications.warning_reports import WarningReport, witness_tag

LASTED_MS: Final = 60_000
QUIET_MS: Final = 20_000
"""A warning that returns within this time has not ended."""
FLAPS: Final = 3
FLAPPING_MS: Final = 3_600_000
"""How long a flapping warning must be absent before it counts as ended. A warning is flapping if it
has occurred `FLAPS` times with shorter gaps than this."""
REMINDER_MS: Final = DAY_MS
"""A critical warning is repeated after this time."""

_DERIVED_FOR_ONE_NODE: Final = (WarningKind.AWAITING_SHARE, WarningKind.UNKNOWN_ADMISSION_MODE)

_REPLACED_BY: Final = {
    "address_contested": ("address_unheld",),
    "address_no_standby": ("address_unheld", "address_contested"),
    "backup_failed": ("backup_overdue",),
    "backup_overdue": ("backup_failed",),
    "camera_unreachable": ("camera_unserved",),
    "certificate_expiring": ("certificate_expired",),
    "disk_almost_full": ("data_dir_lost",),
}
"""Code -> the warnings that take its place although its fault is not repaired."""


class Alarm(NamedTuple):
    """A warning that has to be sent."""

    report: WarningReport
    entry: LedgerEntry
    """Its entry in the ledger after the delivery."""
    is_reminder: bool
    keeps_returning: bool


@dataclass(slots=True)
class News:
    """The difference between the active warnings and what one recipient has been told."""

    alarms: list[Alarm] = field(default_factory=list)
    """The worst first."""
    repaired: dict[str, LedgerEntry] = field(default_factory=dict)
    corrections: dict[str, LedgerEntry | None] = field(default_factory=dict)
    """The changes of the ledger that need no message."""

    @property
    def entries(self) -> dict[str, LedgerEntry | None]:
        """The changes to the `Ledger` (what the recipient has been told) once this news is
        delivered."""
        return dict.fromkeys(self.repaired) | {it.report.key: it.entry for it in self.alarms}


@dataclass(slots=True)
class _Incident:
    """The times of one warning, in monotonic milliseconds."""

    since_ms: int
    seen_ms: int
    """When the warning was last reported, or its end could not be verified."""
    began_ms: int
    """When its fault began, which may be long before the warning."""
    began_alone: bool = False
    has_lasted: bool = False
    episodes: int = 0


class Incidents:
    """The warnings of the last day, by key."""

    def __init__(self, shared: NodeContext, board: Board[WarningReport]) -> None:
        self._shared = shared
        self._board = board
        self._known: dict[str, _Incident] = {}
        self._quiet: set[str] = set()
        """The keys of this node's warnings that are only displayed, and are not sent."""
        self.active: dict[str, WarningReport] = {}
        """The warnings that notify and that a running node reports, the worst first."""

    def update(self, warnings: Sequence[NodeWarning], now: Now) -> None:
        """Publish this node's warnings, and read those of all nodes."""
        ages_ms = self._publish(warnings, now)
        reports = [it.state for it in self._board.read()]
        self.active = {}
        for report in sorted(reports, key=lambda it: RANKS.get(it.code, len(RANKS))):
            if report.sentence and (report.code or report.key not in self._quiet):
                self.active.setdefault(report.key, report)
        for key, incident in list(self._known.items()):
            if now.mono_ms - incident.seen_ms >= FLAPPING_MS:
                incident.episodes = 0
            if now.mono_ms - incident.seen_ms > DAY_MS:
                del self._known[key]
        for key in self.active:
            self._time(key, ages_ms.get(key, 0), now.mono_ms)

    def _publish(self, warnings: Sequence[NodeWarning], now: Now) -> dict[str, int]:
        """Share those of this node's warnings that notify. Returns their `NodeWarning.age_ms`, by
        key."""
        shared = self._shared
        reports = []
        ages_ms = {}
        self._quiet.clear()
        # A warning that is not derived from the shared state is about this machine alone.
        own_kinds = {*shared.warnings, *_DERIVED_FOR_ONE_NODE} - {WarningKind.NOTIFICATION_FAILED}
        for warning in worst_first(warnings):
            machine = shared.settings.name if warning.kind in own_kinds else ""
            report = WarningReport.of(warning, machine)
            if warning.is_minor or not warning.kind.notifies:
                self._quiet.add(report.key)
            elif report.key not in ages_ms:
                reports.append(report)
                ages_ms[report.key] = warning.age_ms
        self._board.replace(reports, now)
        return ages_ms

    def _time(self, key: str, age_ms: int, now_ms: int) -> None:
        """Update the times of an active warning. To a node that is cut off, every device seems
        dead. So if a warning began while this node was alone, the wait before its notification
        restarts when a member is back."""
        is_alone = not self._shared.peers_in_lot()
        incident = self._known.get(key)
        if incident is None or now_ms - incident.seen_ms >= QUIET_MS:
            episodes = incident.episodes if incident else 0
            incident = _Incident(now_ms, now_ms, now_ms, is_alone, episodes=episodes)
            self._known[key] = incident
        if incident.began_alone and not is_alone:
            incident.since_ms, incident.began_alone = now_ms, False
        if not incident.has_lasted and now_ms - incident.since_ms >= LASTED_MS:
            incident.has_lasted = True
            incident.episodes += 1
        incident.seen_ms = now_ms
        incident.began_ms = min(incident.began_ms, now_ms - age_ms)

    def has_lasted(self, key: str, now: Now) -> bool:
        """Whether this warning is active, and old enough for a message."""
        return key in self.active and now.mono_ms - self._known[key].since_ms >= LASTED_MS

    def news(
        self, ledger: Mapping[str, LedgerEntry], omitted: str, settled: Collection[str], now: Now
    ) -> News:
        """Compare the active warnings with what a recipient has been told (``ledger``), and return
        what must be sent. ``omitted``: the key of a warning that this recipient does not get.
        ``settled``: the nodes that have finished their checks."""
        news = News()
        time_ms = self._shared.clock.cluster_time_ms(now)
        is_any_due = False
        for key, report in self.active.items():
            incident = self._known[key]
            before = ledger.get(key)
            began_ms = max(0, time_ms - (now.mono_ms - incident.began_ms))
            entry = LedgerEntry(report.code, report.witnesses, began_ms, time_ms, report.all_clear)
            lasted_ms = now.mono_ms - incident.since_ms
            keeps_returning = incident.episodes >= FLAPS
            if before is None:
                is_due = self.has_lasted(key, now) and key != omitted
                is_any_due |= is_due
                # A younger critical warning joins the message, which would mislead without it.
                if is_due or (report.is_critical and lasted_ms >= QUIET_MS):
                    news.alarms.append(Alarm(report, entry, False, keeps_returning))
            elif report.code and not before.code:
                news.corrections[key] = entry
            elif report.is_critical and abs(time_ms - before.sent_ms) >= REMINDER_MS:
                is_any_due = True
                entry = entry._replace(began_ms=before.began_ms)
                news.alarms.append(Alarm(report, entry, True, False))
        if not is_any_due:
            news.alarms.clear()
        gone = {key: it for key, it in ledger.items() if key not in self.active}
        if gone:
            self._add_ends(news, gone, settled, now)
        return news

    def _add_ends(
        self, news: News, gone: Mapping[str, LedgerEntry], settled: Collection[str], now: Now
    ) -> None:
        shared, now_ms = self._shared, now.mono_ms
        own = shared.settings.name
        running = {own, *shared.heard_by_others, *(it.name for it in shared.peers_in_lot())}
        members = {witness_tag(it): it for it in (*running, *shared.absent_nodes().values())}
        codes = {it.code for it in self.active.values()}
        for key, entry in sorted(gone.items(), key=lambda it: RANKS.get(it[1].code, len(RANKS))):
            incident = self._known.setdefault(key, _Incident(now_ms, now_ms, now_ms))
            witnesses = {members[it] for it in entry.witnesses if it in members}
            able = running if entry.code == WarningKind.MEMBER_MISSING.code else settled
            is_hidden = (
                key in self._quiet
                or self._board.is_any_full()
                or not codes.isdisjoint(_REPLACED_BY.get(entry.code, ()))
            )
            if is_hidden or own not in settled or not witnesses.issubset(able):
                incident.seen_ms = now_ms
            quiet_ms = FLAPPING_MS if incident.episodes >= FLAPS else QUIET_MS
            if now_ms - incident.seen_ms < quiet_ms:
                continue
            if entry.code and members.keys() >= set(entry.witnesses):
                news.repaired[key] = entry
            else:
                news.corrections[key] = None
