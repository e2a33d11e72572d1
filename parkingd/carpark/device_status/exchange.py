"""Brings the device reports of every node to all members, and erases their plates.

Only the node that made a report changes it, and each change raises the report's version. Once a
second, a node sends each member the reports that this member has not acknowledged. So a new process
gets all reports, a lost message is repeated, and nothing is sent while nothing changes. A node also
relays the report of another node to a member that may not hear that node. The reports of a process
are hidden when its node restarts or is forgotten. They are kept, because a forgotten node may
return.

A plate can be anywhere in a message, in any spelling. So every erasure of a plate (`forget`) clears
the texts of all reports. A report carries a checksum of the erasures that its sender knows; a
receiver that knows other erasures drops the texts, and lets the sender repeat the report.

Invariant: a text is held only if its message arrived after every erasure that this node knows.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple, cast

from parkingd.core.events.erased import erasure_register
from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import ALIVE, Member
from parkingd.protocol.wire import previous_release
from parkingd.protocol.wire.checks import NONCE_MAX
from parkingd.protocol.wire.messages import DeviceAck, DeviceReport
from parkingd.protocol.wire.reports import (
    CameraState,
    EndpointState,
    State,
    UnknownState,
    contact_ms,
    without_texts,
)

GRACE_MS: Final = 5_000
"""The time that reports need to reach the members, even after a pause or a partition."""

SENT_MAX: Final = 64
"""The maximum number of reports that one member is sent in a second: at most 200 KB."""


class NodeReport[StateT: State](NamedTuple):
    """The content of one node's report about one device."""

    node: str
    state: StateT
    heard_mono_ms: int
    """When the device last had contact with that node, by this node's monotonic clock."""


@dataclass(slots=True)
class StoredReport:
    """A report as this node keeps and relays it."""

    report: DeviceReport
    heard_ms: int
    """When the device last contacted the report's node, in local monotonic milliseconds."""
    acknowledged: set[str] = field(default_factory=set)
    """The members whose current process has this version."""


class ReportExchange:
    """The reports of all nodes."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._state = shared.replica.state
        self._slots: dict[tuple[str, int], dict[int, StoredReport]] = {}
        """The stored reports, by node and slot, and then by incarnation: see `_prune`."""
        self._erasure_stamp: object = None
        self._erasures = 0
        self._current: list[StoredReport] = []
        self._current_for: object = None
        """The members and the metadata from which `_current` was computed; None after a new
        report."""
        self._by_kind: dict[type, object] = {}
        """A cache of `reports`, by type. Every change of `_current` or of its texts clears it."""

    def current_reports(self) -> Sequence[StoredReport]:
        """The reports that are not obsolete, without the texts that a `forget` has cleared."""
        self._erase()
        metadata = self._state.metadata
        members = [
            (it.name, it.state, it.incarnation, it.replica) for it in self._shared.members.all()
        ]
        view = (members, metadata, metadata.version)
        if view != self._current_for:
            self._by_kind.clear()
            best = (max(slot.values(), key=self._rank) for slot in self._slots.values() if slot)
            self._current = [it for it in best if not self._is_obsolete(it.report)]
            self._current_for = view
        return self._current

    def reports[StateT: State](
        self, kind: type[StateT], *, only_running: bool = False
    ) -> Sequence[NodeReport[StateT]]:
        """The current reports of one kind. ``only_running`` leaves out the nodes for which
        `is_current` is false."""
        current = self.current_reports()
        if kind not in self._by_kind:
            self._by_kind[kind] = _of_kind(current, kind)
        reports = cast("Sequence[NodeReport[StateT]]", self._by_kind[kind])
        if only_running:
            return [it for it in reports if self.is_current(it.node)]
        return reports

    def own[StateT: State](self, slot: int, kind: type[StateT]) -> StateT:
        """The content of one of this node's reports, which must be of this kind."""
        state = self._own_state(slot)
        assert isinstance(state, kind)
        return state

    def has_own(self, slot: int) -> bool:
        """Whether this node has a report of its own under the number ``slot``."""
        return (self._shared.settings.name, slot) in self._slots

    def put_if_changed(self, slot: int, state: State, now: Now) -> None:
        """Replace one of this node's reports, unless it already has this content."""
        if not self.has_own(slot) or state != self._own_state(slot):
            self.put(slot, state, now)

    def _own_state(self, slot: int) -> State:
        self._erase()
        return self._slots[self._shared.settings.name, slot][self._shared.incarnation].report.state

    def put(self, slot: int, state: State, now: Now) -> None:
        """Replace one of this node's reports."""
        shared, name = self._shared, self._shared.settings.name
        version = 1
        heard_ms = now.mono_ms
        old = self._slots.get((name, slot), {}).get(shared.incarnation)
        if old is not None:
            version = old.report.version + 1
            if contact_ms(old.report.state) == contact_ms(state):
                heard_ms = old.heard_ms
        report = DeviceReport(name, shared.replica_id, shared.incarnation, slot, version, state)
        self._slots[name, slot] = {shared.incarnation: StoredReport(report, heard_ms)}
        self._current_for = None

    def replica_renewed(self, now: Now) -> None:
        """Send this node's reports again under its new replica id."""
        for node, slot in list(self._slots):
            if node == self._shared.settings.name:
                self.put(slot, self._own_state(slot), now)

    def on_new_process(self, member: Member, before: Member) -> None:
        """Handle the restart of a member, which then needs all reports again.

        If the member has the same incarnation as before, its old reports are dropped. That can
        happen after a rollback of its disk, and the versions of its reports may then repeat too.
        """
        for (node, _), slot in self._slots.items():
            for stored in slot.values():
                stored.acknowledged.discard(member.name)
            if node == member.name and member.incarnation == before.incarnation:
                slot.clear()
                self._current_for = None

    def receive(self, member: Member, message: DeviceReport | DeviceAck, now: Now) -> None:
        """Keep and acknowledge a report, or note an acknowledgement."""
        self._erase()
        key = (message.node, message.slot)
        old = self._slots.get(key, {}).get(message.incarnation)
        if isinstance(message, DeviceAck):
            if old is not None and message.version == old.report.version:
                old.acknowledged.add(member.name)
            return
        if message.erasures == self._erasures:
            self._shared.outbox.send(
                member.link, DeviceAck(*key, message.incarnation, message.version)
            )
        else:
            message = _without_texts(message)
        if message.node == self._shared.settings.name:
            return
        new = StoredReport(message, now.mono_ms - message.quiet_ms)
        if old and (message.version, message.replica) == (old.report.version, old.report.replica):
            if old.report == _without_texts(old.report):  # That copy may have lost its texts.
                old.report = message
                self._by_kind.clear()
        elif old is None or self._rank(new) > self._rank(old):
            self._slots.setdefault(key, {})[message.incarnation] = new
            self._prune(*key)
            self._current_for = None

    def _prune(self, node: str, number: int) -> None:
        """Keep at most two copies of the report ``number`` of ``node``: the copy from the
        incarnation in the membership table, and the best copy from another incarnation.

        Either may be the current one. While ``node`` is silent, a relayed copy may come from a
        later process, or from an earlier process with a fast clock. A dropped copy would be lost,
        because an acknowledged report is not sent again.
        """
        slot = self._slots[node, number]
        member = self._shared.members.get(node)
        others = [
            stored for key, stored in slot.items() if member is None or key != member.incarnation
        ]
        for stored in sorted(others, key=self._rank)[:-1]:
            del slot[stored.report.incarnation]

    def tick(self, now: Now) -> None:
        """Send each member the reports that it has not acknowledged."""
        if not self._slots:
            return
        shared = self._shared
        all_reports = [
            it for it in self.current_reports() if not isinstance(it.report.state, UnknownState)
        ]
        peers = shared.peers_in_lot()
        alive = {member.name for member in peers}
        own_or_of_absent_nodes = [
            stored for stored in all_reports if stored.report.node not in alive
        ]
        for member in peers:
            may_miss_nodes = bool(member.suspicions) or member.reach.return_route is not None
            lacking = [
                stored
                for stored in (all_reports if may_miss_nodes else own_or_of_absent_nodes)
                if member.name not in stored.acknowledged and stored.report.node != member.name
            ]
            for stored in lacking[:SENT_MAX]:
                quiet_ms = now.mono_ms - stored.heard_ms
                report = stored.report._replace(quiet_ms=quiet_ms, erasures=self._erasures)
                shared.outbox.send(member.link, previous_release.report_for(member.level, report))

    def is_current(self, node: str, now: Now | None = None) -> bool:
        """Whether new reports of that node reach this one. If ``now`` is given, they must have done
        so for at least `GRACE_MS`."""
        shared = self._shared
        since_ms = shared.last_pause.ended_ms or 0
        member = shared.members.get(node)
        if member is not None and member.state is ALIVE:
            since_ms = max(since_ms, member.alive_since_ms)
        elif node != shared.settings.name and node not in shared.members.heard_by_others:
            return False
        return now is None or now.mono_ms - since_ms >= GRACE_MS

    def _rank(self, stored: StoredReport) -> tuple[bool, int, int]:
        """The sort key by which the best copy of a report is chosen. An obsolete report ranks last,
        because a machine that has lost its disk may come back with a lower incarnation."""
        report = stored.report
        return not self._is_obsolete(report), report.incarnation, report.version

    def _is_obsolete(self, report: DeviceReport) -> bool:
        """Whether the process that made this report has been replaced, or its node is forgotten.
        Replica ids are compared too: two processes that start from copies of one disk may differ
        only in their replica ids."""
        shared = self._shared
        if report.node == shared.settings.name:
            return False
        member = shared.members.get(report.node)
        if member is not None and member.state is ALIVE:
            return (member.incarnation, member.replica) != (report.incarnation, report.replica)
        is_replaced = member is not None and member.incarnation > report.incarnation
        return is_replaced or self._state.metadata.is_forgotten(report.replica)

    def _erase(self) -> None:
        """Clear all texts if a plate was forgotten since the last call."""
        state = self._state
        if self._erasure_stamp is state.stays.erasure_stamp:
            return
        self._erasure_stamp = state.stays.erasure_stamp
        events = (state.metadata.setting_event(erasure_register(it)) for it in state.stays.erased)
        erasures = sum(it.origin + it.seq for it in events if it is not None) % NONCE_MAX
        if erasures != self._erasures:
            self._erasures = erasures
            self._by_kind.clear()
            for slot in self._slots.values():
                for stored in slot.values():
                    stored.report = _without_texts(stored.report)


def by_device[DeviceT: (CameraState, EndpointState)](
    reports: Iterable[NodeReport[DeviceT]],
) -> dict[str, dict[str, NodeReport[DeviceT]]]:
    """Group reports by the name of their device, and then by node. A configured device takes the
    place of an unconfigured sender with the same name."""
    devices: dict[str, dict[str, NodeReport[DeviceT]]] = {}
    for report in reports:
        by_node = devices.setdefault(report.state.name, {})
        if report.state.is_configured or report.node not in by_node:
            by_node[report.node] = report
    return devices


def _of_kind[StateT: State](
    current: Iterable[StoredReport], kind: type[StateT]
) -> list[NodeReport[StateT]]:
    return [
        NodeReport(it.report.node, it.report.state, it.heard_ms)
        for it in current
        if isinstance(it.report.state, kind)
    ]


def _without_texts(report: DeviceReport) -> DeviceReport:
    state = previous_release.without_machine_texts(without_texts(report.state))
    return report._replace(state=state)
