"""Brings the device reports of every node to all members, and erases their plates.

Only its own node changes a report, and gives it a higher version. Once a second, a node sends each
member the reports that this member has not acknowledged. So a new process gets all of
them, a lost message is repeated, and nothing is sent while nothing changes. A node also relays the
report of another node to a member that may not hear that node. The reports of a process are hidden
when its node restarts or is forgotten. They are kept, because a forgotten node may return.

A plate can be anywhere in a message, in any spelling. So every `forget` clears the texts of all
reports. A report carries a checksum of the erasures that its sender knows; a receiver that knows
other erasures drops the texts, and lets the sender repeat the report.

Invariant: a text is held only if its message arrived after every erasure that this node knows.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

from parkingd.core.events.erased import erasure_register
from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import ALIVE, Member
from parkingd.protocol.wire.checks import NONCE_MAX
from parkingd.protocol.wire.messages import DeviceAck, DeviceReport, DeviceState

GRACE_MS: Final = 5_000
"""The time that reports need to arrive, also after a pause or a partition."""

SENT_MAX: Final = 64
"""Reports for one member in one second: at most 200 KB."""


@dataclass(slots=True)
class Held:
    """A report in this node's memory."""

    report: DeviceReport
    heard_ms: int
    """When the device last contacted the report's node, in local monotonic milliseconds."""
    acknowledged: set[str] = field(default_factory=set)
    """The members whose current process has this version."""


class ReportExchange:
    """The reports of all nodes."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._slots: dict[tuple[str, int], dict[int, Held]] = {}
        """By node and slot, then by incarnation: see `_prune`."""
        self._erasure_stamp: object = None
        self._erasures = 0
        self._current: list[Held] = []
        self._current_for: object = None
        """The members and the metadata for which `_current` is valid; None after a new report."""

    def current_reports(self) -> Sequence[Held]:
        """The reports that are not obsolete, without the texts that a `forget` has cleared."""
        self._erase()
        metadata = self._shared.replica.state.metadata
        members = [
            (it.name, it.state, it.incarnation, it.replica) for it in self._shared.members.all()
        ]
        if (view := (members, metadata, metadata.version)) != self._current_for:
            best = (max(slot.values(), key=self._rank) for slot in self._slots.values() if slot)
            self._current = [it for it in best if not self._is_obsolete(it.report)]
            self._current_for = view
        return self._current

    def by_device(self, *kinds: str, only_running: bool = True) -> dict[str, dict[str, Held]]:
        """The current reports of these kinds, by device and node."""
        found: dict[str, dict[str, Held]] = {}
        for held in self.current_reports():
            report = held.report
            if report.state.kind in kinds and (not only_running or self.is_current(report)):
                nodes = found.setdefault(report.state.name, {})
                if report.state.is_configured or report.node not in nodes:
                    nodes[report.node] = held
        return found

    def own(self, slot: int) -> DeviceState:
        """The state in one of this node's reports."""
        self._erase()
        return self._slots[self._shared.settings.name, slot][self._shared.incarnation].report.state

    def put(self, slot: int, state: DeviceState, now: Now) -> None:
        """Replace one of this node's reports."""
        shared, name = self._shared, self._shared.settings.name
        version, heard_ms = 1, now.mono_ms
        if (old := self._slots.get((name, slot), {}).get(shared.incarnation)) is not None:
            version += old.report.version
            heard_ms = old.heard_ms if old.report.state.heard_ms == state.heard_ms else heard_ms
        report = DeviceReport(name, shared.replica_id, shared.incarnation, slot, version, state)
        self._slots[name, slot] = {shared.incarnation: Held(report, heard_ms)}
        self._current_for = None

    def replica_renewed(self, now: Now) -> None:
        """Send this node's reports again under its new replica id."""
        for node, slot in list(self._slots):
            if node == self._shared.settings.name:
                self.put(slot, self.own(slot), now)

    def on_new_process(self, member: Member, before: Member) -> None:
        """The new process of a member has no reports. After a rollback of its disk it may repeat an
        incarnation, and then also the versions of its reports."""
        for (node, _), slot in self._slots.items():
            for held in slot.values():
                held.acknowledged.discard(member.name)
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
        new = Held(message, now.mono_ms - message.quiet_ms)
        if old and (message.version, message.replica) == (old.report.version, old.report.replica):
            if message.state.message:  # An earlier copy may have lost its texts.
                old.report = message
        elif old is None or self._rank(new) > self._rank(old):
            self._slots.setdefault(key, {})[message.incarnation] = new
            self._prune(*key)
            self._current_for = None

    def _prune(self, node: str, number: int) -> None:
        """Keep the report of the member's known process, and the best other one. While the member
        is silent, a relayed report may be of a later process, or of an earlier one with a fast
        clock. The member does not repeat a report that this node has acknowledged."""
        slot, member = self._slots[node, number], self._shared.members.get(node)
        others = [held for key, held in slot.items() if member is None or key != member.incarnation]
        for held in sorted(others, key=self._rank)[:-1]:
            del slot[held.report.incarnation]

    def tick(self, now: Now) -> None:
        """Send the members what they lack."""
        if not self._slots:
            return
        shared, every = self._shared, self.current_reports()
        peers = shared.peers_in_lot()
        alive = {member.name for member in peers}
        unsourced = [held for held in every if held.report.node not in alive]
        for member in peers:
            may_miss_nodes = bool(member.suspicions) or member.reach.return_route is not None
            lacking = [
                held
                for held in (every if may_miss_nodes else unsourced)
                if member.name not in held.acknowledged and held.report.node != member.name
            ]
            for held in lacking[:SENT_MAX]:
                quiet_ms = now.mono_ms - held.heard_ms
                report = held.report._replace(quiet_ms=quiet_ms, erasures=self._erasures)
                shared.outbox.send(member.link, report)

    def is_current(self, report: DeviceReport, now: Now | None = None) -> bool:
        """Whether changes of this report reach this node. With ``now``: for `GRACE_MS` already."""
        shared = self._shared
        since_ms = shared.resumed_ms or 0
        member = shared.members.get(report.node)
        if member is not None and member.state is ALIVE:
            since_ms = max(since_ms, member.alive_since_ms)
        elif report.node != shared.settings.name and report.node not in shared.heard_by_others:
            return False
        return now is None or now.mono_ms - since_ms >= GRACE_MS

    def _rank(self, held: Held) -> tuple[bool, int, int]:
        """A machine that has lost its disk may come back with a lower incarnation."""
        report = held.report
        return not self._is_obsolete(report), report.incarnation, report.version

    def _is_obsolete(self, report: DeviceReport) -> bool:
        """Whether another process has replaced the report's own, or its node is forgotten. Two
        processes that start from copies of one disk may differ only in their replica ids."""
        shared = self._shared
        if report.node == shared.settings.name:
            return False
        member = shared.members.get(report.node)
        if member is not None and member.state is ALIVE:
            return (member.incarnation, member.replica) != (report.incarnation, report.replica)
        is_replaced = member is not None and member.incarnation > report.incarnation
        return is_replaced or shared.replica.state.metadata.is_forgotten(report.replica)

    def _erase(self) -> None:
        """Clear all texts if a plate was forgotten since the last call."""
        state = self._shared.replica.state
        if self._erasure_stamp is state.stays.erasure_stamp:
            return
        self._erasure_stamp = state.stays.erasure_stamp
        events = (state.metadata.setting_event(erasure_register(it)) for it in state.stays.erased)
        erasures = sum(it.origin + it.seq for it in events if it is not None) % NONCE_MAX
        if erasures != self._erasures:
            self._erasures = erasures
            for held in (it for slot in self._slots.values() for it in slot.values()):
                held.report = _without_texts(held.report)


def _without_texts(report: DeviceReport) -> DeviceReport:
    return report._replace(state=report.state._replace(plate="", message="", detail=""))
