"""`devices`: joins the tables of the devices with what each node reports about them."""

from collections import defaultdict
from collections.abc import Iterable
from typing import Final

from parkingd.carpark.api.outcomes import CameraRow, DeviceList, DeviceRow, EndpointRow
from parkingd.core.lot.device_tables import gate_of_camera, place_of_camera
from parkingd.core.lot.devices import Devices

type _State = tuple[str | None, str, str, int | None]
"""The last fields of a `DeviceRow`."""

_UNKNOWN: Final[_State] = (None, "unknown", "no node has tried it yet", None)
_UNSERVED: Final[_State] = (
    None,
    "unknown",
    "no node takes its messages: give --api to parkingd or `parkingd install`",
    None,
)


def device_list(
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
