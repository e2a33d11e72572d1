"""Follows the warnings of all nodes, and says what a recipient has not been told yet.

Every node does this, so that it can take over from the sender without waiting again.

A warning that disappears is not always repaired. Its *witnesses* are the nodes that can verify the
repair. Recipients are told of the repair only if the witnesses run and have finished their checks.
If a witness is no longer a member, the warning ends without a message. So does a warning of a later
version, whose fault this node cannot see.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from parkingd.carpark.health.openings import REPEATED_FAILURES
from parkingd.carpark.notifications.gossip import NotificationGossip
from parkingd.carpark.notifications.ledger import LedgerEntry
from parkingd.carpark.notifications.timing import (
    HIDDEN_DRIVERS_MS,
    LASTED_MS,
    QUIET_MS,
    RESTART_MS,
    Incident,
)
from parkingd.carpark.notifications.warning_reports import is_critical, report_of, witness_tag
from parkingd.core.time.ids import Now
from parkingd.core.time.zones import DAY_MS
from parkingd.protocol.api.node_warnings import (
    KINDS,
    NEW_VERSION,
    RANKS,
    NodeWarning,
    WarningKind,
    worst_first,
)
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.wire.reports import WarningReport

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
"""For the code of a warning: the warnings that may replace it while its fault continues."""


class Alarm(NamedTuple):
    """A warning that has to be sent."""

    report: WarningReport
    entry: LedgerEntry
    """The entry that the ledger gets once the warning is delivered."""
    is_reminder: bool
    keeps_returning: bool


@dataclass(slots=True)
class News:
    """The difference between the active warnings and what one recipient has been told."""

    alarms: list[Alarm] = field(default_factory=list)
    """The warnings to send, the worst first."""
    repaired: dict[str, LedgerEntry] = field(default_factory=dict)
    corrections: dict[str, LedgerEntry | None] = field(default_factory=dict)
    """The changes of the ledger that need no message."""

    @property
    def entries(self) -> dict[str, LedgerEntry | None]:
        """The changes to the `WarningLedger` (what the recipient has been told) once this news is
        delivered."""
        return dict.fromkeys(self.repaired) | {it.report.key: it.entry for it in self.alarms}


class Incidents:
    """The warnings of the last day, by key."""

    def __init__(self, shared: NodeContext, gossip: NotificationGossip[WarningReport]) -> None:
        self._shared = shared
        self._gossip = gossip
        self._known: dict[str, Incident] = {}
        self._quiet: set[str] = set()
        """The keys of this node's warnings that are only displayed, and are not sent."""
        self.active: dict[str, WarningReport] = {}
        """The warnings that some running node reports and that cause a notification, the worst
        first."""

    def update(self, warnings: Sequence[NodeWarning], now: Now, *, is_starting: bool) -> None:
        """Publish this node's warnings, and read those of all nodes. ``is_starting``: the power has
        just returned, so any part may still be starting."""
        own = self._own_reports(warnings)
        reports = [report for report, _ in own.values()]
        if self._shared.replica.state.metadata.devices.recipients:
            self._gossip.replace(reports, now)
            reports = [it.state for it in self._gossip.read()]
        self.active = {}
        for report in sorted(reports, key=lambda it: RANKS.get(it.code, len(RANKS))):
            if report.sentence:
                self.active.setdefault(report.key, report)
        now_ms = now.mono_ms
        self._known = {key: it for key, it in self._known.items() if now_ms - it.seen_ms <= DAY_MS}
        for key, report in self.active.items():
            is_alone = not self._shared.peers_in_lot()
            incident = self._known.setdefault(key, Incident(now_ms, now_ms, now_ms, is_alone))
            age_ms, delay_ms = 0, incident.delay_ms
            if key in own:  # All nodes derive the warnings about devices.
                _, warning = own[key]
                age_ms, delay_ms = warning.age_ms, _delay_ms(warning)
            if report.code in REPEATED_FAILURES:
                delay_ms = 0  # The drivers have already waited.
            elif is_starting and not is_critical(report):
                delay_ms = RESTART_MS
            incident.note_active(age_ms, delay_ms, now_ms, is_alone=is_alone)

    def _own_reports(
        self, warnings: Sequence[NodeWarning]
    ) -> dict[str, tuple[WarningReport, NodeWarning]]:
        """The warnings of this node that cause a notification, by key."""
        shared = self._shared
        own: dict[str, tuple[WarningReport, NodeWarning]] = {}
        self._quiet.clear()
        # A warning that is not derived from the shared state is about this machine alone.
        own_kinds = {*shared.warnings.by_kind, *_DERIVED_FOR_ONE_NODE} - {
            WarningKind.NOTIFICATION_FAILED
        }
        for warning in worst_first(warnings):
            machine = shared.settings.name if warning.kind in own_kinds else ""
            report = report_of(warning, machine)
            is_hearsay = shared.settings.is_observer and not machine  # The site sees it better.
            if warning.is_minor or is_hearsay or not warning.kind.notifies:
                self._quiet.add(report.key)
            else:
                own.setdefault(report.key, (report, warning))
        return own

    def has_lasted(self, key: str) -> bool:
        """Whether this warning is active, and at least `LASTED_MS` old."""
        return key in self.active and self._known[key].lasted_ms >= LASTED_MS

    def is_due(self, key: str) -> bool:
        """Whether this warning is active, and old enough for a message."""
        return key in self.active and self._known[key].is_due

    def deferred(self, warnings: Sequence[NodeWarning]) -> tuple[NodeWarning, ...]:
        """Select the warnings that should not cause a message of their own now: a device may still
        be restarting, or the warning about a lane reports the same fault."""
        lanes = [it for it in warnings if it.kind is WarningKind.LANE_DOWN]
        remedies = {it.remedy for it in lanes}
        return tuple(
            it
            for it in warnings
            if (it.may_be_restart and not self.is_due(report_of(it).key))
            or (it.remedy in remedies and it not in lanes)
        )

    def news(
        self,
        ledger: Mapping[str, LedgerEntry],
        omitted: Collection[str],
        settled: Collection[str],
        now: Now,
    ) -> News:
        """Compare the active warnings with what a recipient has been told (``ledger``), and return
        what must be sent. ``omitted``: the keys of the warnings that this recipient does not get.
        ``settled``: the nodes that have finished their checks."""
        news = News()
        time_ms = self._shared.clock.cluster_time_ms(now)
        is_any_due = False
        # A younger critical warning joins the message, which would mislead without it. So does its
        # cause, which has the same remedy.
        critical_remedies = {
            it.remedy
            for key, it in self.active.items()
            if is_critical(it) and self._known[key].lasted_ms >= QUIET_MS
        }
        for key, report in self.active.items():
            incident = self._known[key]
            before = ledger.get(key)
            began_ms = max(0, time_ms - (now.mono_ms - incident.began_ms))
            entry = LedgerEntry(report.code, report.witnesses, began_ms, time_ms, report.all_clear)
            if before is None:
                joins = self.has_lasted(key) or report.remedy in critical_remedies
                if key not in omitted and (incident.is_due or joins):
                    is_any_due |= incident.is_due
                    news.alarms.append(Alarm(report, entry, False, incident.is_flapping))
            elif not before.code:
                news.corrections[key] = entry
            elif is_critical(report) and abs(time_ms - before.sent_ms) >= REMINDER_MS:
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
        running = {own, *shared.members.heard_by_others, *(it.name for it in shared.peers_in_lot())}
        members = {witness_tag(it): it for it in (*running, *shared.absent_nodes().values())}
        known_tags = {*members, witness_tag(NEW_VERSION)}
        codes = {it.code for it in self.active.values()}
        for key, entry in sorted(gone.items(), key=lambda it: RANKS.get(it[1].code, len(RANKS))):
            incident = self._known.setdefault(key, Incident(now_ms, now_ms, now_ms, is_due=True))
            witnesses = {members[it] for it in entry.witnesses if it in members}
            able = running if entry.code == WarningKind.MEMBER_MISSING.code else settled
            is_hidden = (
                key in self._quiet
                or self._gossip.is_any_full()
                or not codes.isdisjoint(_REPLACED_BY.get(entry.code, ()))
            )
            if is_hidden or own not in settled or not witnesses.issubset(able):
                incident.note_unverified(now_ms)
            if not incident.has_ended(now_ms):
                continue
            if entry.code in KINDS and known_tags >= set(entry.witnesses):
                news.repaired[key] = entry
            else:
                news.corrections[key] = None


def _delay_ms(warning: NodeWarning) -> int:
    """How long the fault behind this warning must last before a message is due."""
    if warning.may_be_restart:
        return RESTART_MS
    hides_drivers = warning.kind is WarningKind.LANE_DOWN and warning.values["cause"] == "broker"
    return HIDDEN_DRIVERS_MS if hides_drivers else LASTED_MS
