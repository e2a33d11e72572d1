"""Combines the reports of all nodes into one row for each device, and derives its warnings.

A device may post to several nodes, or move between them, so each value comes from the report that
has the latest one. A report whose node cannot be heard may be out of date, and raises no warning.
The exception is silence at a node that is known to have stopped.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.device_refusals import CAMERA, CAUSES, IGNORED
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.api.outcomes import CameraList, CameraRow, DeviceList, IgnoredRow, RefusalRow
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.devices.endpoints import Endpoints
from parkingd.protocol.devices.exchange import GRACE_MS, Held, ReportExchange
from parkingd.protocol.devices.listing import device_list
from parkingd.protocol.devices.quality import UNMATCHED, UNREADABLE
from parkingd.protocol.values.limits import DEVICE_CLOCK_TOLERANCE_S
from parkingd.protocol.wire.messages import DeviceReport, Quality

MISSED_HEARTBEATS: Final = 3

SAME_MESSAGE_MS: Final = 2_000
"""Contacts with two nodes within this time may be one message that was posted to both."""


class Overview:
    """The devices of the whole cluster, as this node knows them."""

    def __init__(self, shared: NodeContext, exchange: ReportExchange, endpoints: Endpoints) -> None:
        self._endpoints = endpoints
        self._shared = shared
        self.exchange = exchange

    def has_cameras(self) -> bool:
        """Whether the lot has a camera, replicated or in the file of a node."""
        shared, states = self._shared, (it.report.state for it in self.exchange.current_reports())
        devices = shared.replica.state.metadata.devices
        local = (it for it in states if it.is_configured and it.name not in devices.cameras)
        return (
            shared.settings.has_cameras
            or devices.has_cameras
            or any(it.kind == CAMERA for it in local)
        )

    def cameras(self, name: str | None, now: Now) -> CameraList:
        """The configured cameras by name, then the strangers. ``name``: only this one."""
        rows = (self._row(reports, now) for reports in self._devices(CAMERA))
        return CameraList(tuple(row for row in rows if name in (None, row.name)))

    def devices(self, now: Now) -> DeviceList:
        """Each configured device, as each of its nodes sees it."""
        reports = (held for reports in self._devices(CAMERA) for held in reports)
        cameras = (self._row([it], now) for it in reports if it.report.state.is_configured)
        tables = self._shared.replica.state.metadata.devices
        return device_list(tables, cameras, self._endpoints.rows())

    def warnings(self, now: Now) -> Iterator[NodeWarning]:
        """The devices on which an operator has to act. An anonymous sender's name is left out,
        because each new text of a warning is a line in the journal."""
        found: dict[str, NodeWarning] = {}
        for reports in self._devices(CAMERA):
            for warning in self._warnings(reports, now):
                found[warning.text] = warning
        yield from found.values()
        yield from self._endpoints.warnings()

    def _devices(self, kind: str) -> list[list[Held]]:
        """The reports of each device, the most recently heard first."""
        held = [it for it in self.exchange.current_reports() if it.report.state.kind == kind]
        held.sort(key=lambda it: (-it.report.state.heard_ms, it.report.node))
        configured = {it.report.state.name for it in held if it.report.state.is_configured}
        devices: dict[tuple[bool, str, str], list[Held]] = {}
        for each in held:
            state = each.report.state
            if not (
                state.is_configured or (state.is_open and self.exchange.is_current(each.report))
            ):
                continue
            is_stranger = state.name not in configured
            key = (is_stranger, state.name, state.sender if is_stranger else "")
            devices.setdefault(key, []).append(each)
        return [devices[key] for key in sorted(devices)]

    def _row(self, reports: list[Held], now: Now) -> CameraRow:
        all_reports = [held.report for held in reports]
        latest = all_reports[0]
        nodes = tuple(sorted(it.node for it in all_reports if it.state.is_configured))
        car = max((it.state for it in all_reports), key=lambda it: it.car_ms)
        refused = next(self._refusals(reports), None)
        shown = refused or max(all_reports, key=lambda it: it.state.refused_ms)
        if (warning := next(self._warnings(reports, now), None)) is not None:
            state = _STATES[warning.kind]
        elif not nodes:
            state = "unknown"
        elif not self.exchange.is_current(latest):
            state = "unreachable"
        else:
            state = "ok" if latest.state.heard_ms else "waiting"
        offset_ms, day = _clock_offset_ms(reports), self._quality(reports)
        return CameraRow(
            name=latest.state.name,
            state=state,
            nodes=nodes,
            last_heard=latest.state.heard_ms or None,
            heard_by=latest.node if latest.state.heard_ms else None,
            sender=latest.state.sender or None,
            last_car=car.car_ms or None,
            plate=car.plate or None,
            heartbeat_s=_interval_ms(reports) / 1000 or None,
            clock_offset_s=None if offset_ms is None else offset_ms / 1000,
            refusal=_refusal_row(shown, is_open=refused is not None or not nodes),
            message=(refused or latest).state.message or None,
            cars=day.cars,
            exits=day.exits,
            unreadable_share=round(day.unreadable / day.cars, 4) if day.cars else None,
            unmatched_share=round(day.unmatched / day.exits, 4) if day.exits else None,
            ignored=_ignored_rows(all_reports),
        )

    def _quality(self, reports: list[Held]) -> Quality:
        """Every node counts all cars, so the one that has missed fewest is right."""
        current = (it.report for it in reports if self.exchange.is_current(it.report))
        return max((it.state.quality for it in current), default=Quality())

    def _warnings(self, reports: list[Held], now: Now) -> Iterator[NodeWarning]:
        """The warnings about one device, the most urgent first."""
        latest = reports[0].report
        name = latest.state.name
        current = (it.report.state for it in reports if self.exchange.is_current(it.report))
        if next((it.is_offline for it in current), False):
            yield WarningKind.CAMERA_OFFLINE.of(name=name)
        for report in self._refusals(reports):
            state, cause = report.state, CAUSES[report.state.cause]
            is_named = name and (state.is_configured or state.has_token)
            who = f"camera {name}" if is_named else "a camera"
            yield WarningKind.CAMERA_REFUSED.of(
                name=report.node,
                camera=who,
                sender=state.refused_sender,
                reason=cause.text,
                hint=cause.hint,
            )
        interval_ms = _interval_ms(reports)
        quiet_ms = now.mono_ms - max(held.heard_ms for held in reports)
        if interval_ms and quiet_ms > _silence_ms(interval_ms):
            member = self._shared.members.get(latest.node)
            if self.exchange.is_current(latest, now) or (member is not None and member.has_ended):
                yield WarningKind.CAMERA_SILENT.of(name=name)
        if (kind := _WORSE.get(self._quality(reports).worse)) is not None:
            yield kind.of(name=name)
        offset_s = round((_clock_offset_ms(reports) or 0) / 1000)
        if abs(offset_s) > DEVICE_CLOCK_TOLERANCE_S and self.exchange.is_current(latest):
            way = "fast" if offset_s > 0 else "slow"
            yield WarningKind.CAMERA_CLOCK.of(name=name, count=abs(offset_s), way=way)

    def _refusals(self, reports: list[Held]) -> Iterator[DeviceReport]:
        """The reports whose refusal needs action, unless the device has moved to another node."""
        for report in (held.report for held in reports):
            cause = CAUSES.get(report.state.cause)  # A later version may know more causes.
            if not (cause and report.state.needs_action and self.exchange.is_current(report)):
                continue
            needs_car = cause.is_about_content
            others = (held.report.state for held in reports if held.report is not report)
            good_ms = max((it.car_ms if needs_car else it.accepted_ms for it in others), default=0)
            if good_ms <= report.state.refused_ms + SAME_MESSAGE_MS:
                yield report


_WORSE: Final = {UNREADABLE: WarningKind.CAMERA_UNREADABLE, UNMATCHED: WarningKind.CAMERA_UNMATCHED}
_STATES: Final = {
    **dict.fromkeys(_WORSE.values(), "reads_badly"),
    WarningKind.CAMERA_REFUSED: "refused",
    WarningKind.CAMERA_OFFLINE: "offline",
    WarningKind.CAMERA_SILENT: "silent",
    WarningKind.CAMERA_CLOCK: "wrong_clock",
}


def _silence_ms(interval_ms: int) -> int:
    return MISSED_HEARTBEATS * interval_ms + GRACE_MS


def _interval_ms(reports: list[Held]) -> int:
    """The interval of the heartbeats; 0 if it is unknown, or the device goes on without them."""
    states = sorted((held.report.state for held in reports), key=lambda it: -it.heartbeat_ms)
    interval_ms = next((it.interval_ms for it in states if it.interval_ms), 0)
    without_ms = max(it.accepted_ms for it in states) - states[0].heartbeat_ms
    return interval_ms if without_ms <= _silence_ms(interval_ms) else 0


def _clock_offset_ms(reports: list[Held]) -> int | None:
    offsets = (held.report.state.clock_offset_ms for held in reports)
    return next((it for it in offsets if it is not None), None)


def _ignored_rows(reports: list[DeviceReport]) -> tuple[IgnoredRow, ...]:
    """Several nodes may have got each message, so their numbers are not added."""
    rows = [
        IgnoredRow(cause, reason, max(it.readings for it in own), max(it.last_ms for it in own))
        for cause, reason in IGNORED.items()
        if (own := [it for each in reports for it in each.state.ignored if it.cause == cause])
    ]
    return tuple(sorted(rows, key=lambda it: -it.time))


def _refusal_row(report: DeviceReport, *, is_open: bool) -> RefusalRow | None:
    state = report.state
    if (cause := CAUSES.get(state.cause)) is None:
        return None
    reason = f"{cause.text}: {state.detail}" if state.detail else cause.text
    return RefusalRow(
        state.refused_ms, report.node, state.refused_sender, cause.code, reason, cause.hint, is_open
    )
