"""Combines the reports of all nodes into one row for each device, and collects their warnings.

A device may post to several nodes, or move between them, so each value comes from the report that
has the latest one.

For `devices`, these rows are joined with the tables of the devices.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final

from parkingd.carpark.api.outcomes import (
    CameraList,
    CameraRow,
    DeviceList,
    DeviceRow,
    EndpointRow,
    IgnoredRow,
    RefusalRow,
)
from parkingd.carpark.device_status.camera_warnings import CameraWarnings, clock_offset_ms
from parkingd.carpark.device_status.endpoints import Endpoints
from parkingd.carpark.device_status.exchange import NodeReport, ReportExchange
from parkingd.carpark.device_status.quality import ReadingQuality
from parkingd.core.lot.device_tables import gate_of_camera, place_of_camera
from parkingd.core.lot.devices import Devices
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.ids import Now
from parkingd.protocol.api.device_refusals import CAUSES, IGNORED
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.wire.reports import CameraState

type _State = tuple[str | None, str, str, int | None]
"""The last fields of a `DeviceRow`."""

_UNKNOWN: Final[_State] = (None, "unknown", "no node has tried it yet", None)
_UNSERVED: Final[_State] = (
    None,
    "unknown",
    "no node takes its messages: give --api to parkingd or `parkingd install`",
    None,
)


class DeviceOverview:
    """The devices of the whole cluster, as this node knows them."""

    def __init__(
        self,
        state: LotState,
        settings: NodeSettings,
        exchange: ReportExchange,
        endpoints: Endpoints,
        cameras: CameraWarnings,
        quality: ReadingQuality,
    ) -> None:
        self._quality = quality
        self._cameras = cameras
        self._endpoints = endpoints
        self._state = state
        self._settings = settings
        self.exchange = exchange

    def has_cameras(self) -> bool:
        """Whether the lot has a camera, replicated or in the file of a node."""
        cameras = [report.state for report in self.exchange.reports(CameraState)]
        devices = self._state.metadata.devices
        has_local = any(it.is_configured and it.name not in devices.cameras for it in cameras)
        return self._settings.has_cameras or devices.has_cameras or has_local

    def cameras(self, name: str | None, now: Now) -> CameraList:
        """One row for each camera: first the configured cameras by name, then the senders that are
        not configured. ``name`` selects a single camera."""
        rows = (self._row(reports, now) for reports in self._by_camera())
        return CameraList(tuple(row for row in rows if name in (None, row.name)))

    def devices(self, now: Now) -> DeviceList:
        """List each configured device once for each node that reports on it."""
        reports = (report for reports in self._by_camera() for report in reports)
        cameras = (self._row([it], now) for it in reports if it.state.is_configured)
        tables = self._state.metadata.devices
        return _device_list(tables, cameras, self._endpoints.rows())

    def warnings(self, now: Now) -> Iterator[NodeWarning]:
        """The warnings about all cameras and endpoints, without duplicates."""
        warnings = [it for each in self._by_camera() for it in self._cameras.all(each, now)]
        by_identity: dict[object, NodeWarning] = {}
        for warning in sorted(warnings, key=lambda it: it.is_minor):
            by_identity.setdefault(warning.identity, warning)
        yield from by_identity.values()
        yield from self._endpoints.warnings(now)

    def outages(self, now: Now) -> dict[str, NodeWarning]:
        """The devices that work at no node, each with its warning. The key is the device's place in
        the file of devices."""
        outages = self._endpoints.outages(now)
        for reports in self._by_camera():
            if warning := next(self._cameras.outages(reports, now), None):
                outages[place_of_camera(reports[0].state.name)] = warning
        return outages

    def _by_camera(self) -> list[list[NodeReport[CameraState]]]:
        """The reports of each camera, the most recently heard first."""
        reports = sorted(
            self.exchange.reports(CameraState), key=lambda it: (-it.state.heard_ms, it.node)
        )
        configured = {it.state.name for it in reports if it.state.is_configured}
        cameras: dict[tuple[bool, str, str], list[NodeReport[CameraState]]] = {}
        for report in reports:
            state = report.state
            is_being_refused = state.is_open and self.exchange.is_current(report.node)
            if state.is_configured or is_being_refused:
                is_stranger = state.name not in configured
                key = (is_stranger, state.name, state.sender if is_stranger else "")
                cameras.setdefault(key, []).append(report)
        return [cameras[key] for key in sorted(cameras)]

    def _row(self, reports: list[NodeReport[CameraState]], now: Now) -> CameraRow:
        latest = reports[0]
        nodes = tuple(sorted(it.node for it in reports if it.state.is_configured))
        car = max((it.state for it in reports), key=lambda it: it.car_ms)
        refused = next(self._cameras.refusals(reports), None)
        shown = refused or max(reports, key=lambda it: it.state.refused_ms)
        if (warning := next(self._cameras.all(reports, now), None)) is not None:
            state = _STATES[warning.kind]
        elif not nodes:
            state = "unknown"
        elif not self.exchange.is_current(latest.node):
            state = "unreachable"
        else:
            state = "ok" if latest.state.heard_ms else "waiting"
        offset_ms = clock_offset_ms(reports)
        # The reports are up to a second behind this node's own counts.
        day = max(self._cameras.quality(reports), self._quality.of(latest.state.name, now))
        return CameraRow(
            name=latest.state.name,
            state=state,
            nodes=nodes,
            last_heard=latest.state.heard_ms or None,
            heard_by=latest.node if latest.state.heard_ms else None,
            sender=latest.state.sender or None,
            last_car=car.car_ms or None,
            plate=car.plate or None,
            heartbeat_s=self._cameras.interval_ms(reports) / 1000 or None,
            clock_offset_s=None if offset_ms is None else offset_ms / 1000,
            refusal=_refusal_row(shown, is_open=refused is not None or not nodes),
            message=(refused or latest).state.message or None,
            cars=day.cars,
            exits=day.exits,
            unreadable_share=round(day.unreadable / day.cars, 4) if day.cars else None,
            unmatched_share=round(day.unmatched / day.exits, 4) if day.exits else None,
            ignored=_ignored_rows(reports),
        )


_STATES: Final = {
    WarningKind.CAMERA_UNREADABLE: "reads_badly",
    WarningKind.CAMERA_UNMATCHED: "reads_badly",
    WarningKind.CAMERA_REFUSED: "refused",
    WarningKind.CAMERA_OFFLINE: "offline",
    WarningKind.CAMERA_SILENT: "silent",
    WarningKind.CAMERA_CLOCK: "wrong_clock",
}


def _ignored_rows(reports: list[NodeReport[CameraState]]) -> tuple[IgnoredRow, ...]:
    """One row for each cause for which readings were ignored, the latest first. Several nodes may
    have received the same message, so a row has the greatest count and not the sum."""
    rows = []
    for cause, reason in IGNORED.items():
        counts = [it for report in reports for it in report.state.ignored if it.cause == cause]
        if counts:
            readings = max(it.readings for it in counts)
            last_ms = max(it.last_ms for it in counts)
            rows.append(IgnoredRow(cause, reason, readings, last_ms))
    return tuple(sorted(rows, key=lambda it: -it.time))


def _refusal_row(report: NodeReport[CameraState], *, is_open: bool) -> RefusalRow | None:
    state = report.state
    if (cause := CAUSES.get(state.cause)) is None:
        return None
    reason = f"{cause.text}: {state.detail}" if state.detail else cause.text
    return RefusalRow(
        state.refused_ms, report.node, state.refused_sender, cause.code, reason, cause.hint, is_open
    )


def _device_list(
    devices: Devices, cameras: Iterable[CameraRow], endpoints: Iterable[EndpointRow]
) -> DeviceList:
    """One row for each device and each node that reports on it. ``cameras`` has one row for each
    camera and node. The devices in a node's own file are included, without their type."""
    tables = {
        it.name: (it.kind, getattr(it, "topic", "") or it.address) for it in devices.endpoints()
    }
    for name, table in devices.cameras.items():
        gate = gate_of_camera(name)
        path = f"/v1/cameras/{name}" if gate is None else f"/v1/gates/{gate}/plates"
        source = table.get("topic", path)
        tables[place_of_camera(name)] = (str(table.get("format", "own")), str(source))
    states: defaultdict[str, list[_State]] = defaultdict(list)
    for camera in cameras:
        reason = camera.refusal.reason if camera.refusal and camera.state == "refused" else ""
        state = (camera.nodes[0], camera.state, reason, camera.last_heard)
        states[place_of_camera(camera.name)].append(state)
    for row in endpoints:
        states[row.name].append((row.node, row.state, row.reason, row.checked))
    for name in map(place_of_camera, devices.cameras):
        states.setdefault(name, [_UNSERVED])
    rows: list[DeviceRow] = []
    for name in sorted(tables.keys() | states.keys(), key=_order):
        type_, address = tables.get(name, ("local", ""))
        rows += (DeviceRow(name, type_, address, *it) for it in sorted(states[name] or [_UNKNOWN]))
    return DeviceList(tuple(rows))


def _order(name: str) -> list[str]:
    return [part.zfill(4) if part.isdecimal() else part for part in name.split(".")]
