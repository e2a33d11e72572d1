"""Answers the driver's question for each lane: can a car get through now?

A *lane* is a gate with a barrier. A car needs a camera for its direction, a way from that camera to
a node, a node that decides, and a node that can switch the relay. The fault of each part has its
own warning. This module adds `LANE_DOWN` where no other part makes up for it, and
the warnings of `openings` where a lane works only sometimes.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from parkingd.carpark.device_status.endpoints import barrier_name, gate_of_barrier
from parkingd.carpark.device_status.exchange import NodeReport, ReportExchange, by_device
from parkingd.carpark.health.camera_routes import CameraRoutes
from parkingd.carpark.health.openings import Culprit, Openings, lane_name
from parkingd.carpark.health.readers import ALL, TAGGED, UNTAGGED, loss_of
from parkingd.core.lot.device_tables import place_of_camera
from parkingd.core.lot.devices import LOOP, MQTT, OUT, CameraPlace
from parkingd.core.lot.registers import OPEN
from parkingd.core.time.ids import Now
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.wire.reports import CameraState, EndpointState, MachineReport

_REASONS: Final = {
    "barrier": "its barrier does not open",
    "nodes": "no machine can record the car",
    "broker": "no machine reaches the MQTT broker",
    "address": "its camera reaches no machine",
    "port": "its camera cannot connect",
    "camera": "no plate arrives from its camera",
}
"""The text for each value of the warning's field ``cause``."""

_UNCONFIRMED: Final = "unconfirmed"
"""The cause for a relay that accepts commands but does not respond, so that nobody knows whether
the barrier opens."""
_EFFECTS: Final = {
    ALL: "no car gets through",
    _UNCONFIRMED: "cars may be waiting at",
    UNTAGGED: "only cars with a tag get through",
    TAGGED: "no tag opens",
}
"""The text for each value of the warning's field ``scope``, the worst first."""

LOOP_CAR_MS: Final = 60_000
"""How long a car that only the loop has seen counts as waiting. A camera may read a car up to half
of this time before the car reaches the loop."""


class _Obstacle(NamedTuple):
    cause: str
    warning: NodeWarning
    """The warning about the failed part. It contains the remedy."""
    witnesses: tuple[str, ...] = ()
    scope: str = ALL

    @property
    def reason(self) -> str:
        if self.scope == _UNCONFIRMED:
            return "its relay does not confirm in time"
        if self.scope == TAGGED and self.cause != "broker":
            return "nothing arrives from its tag reader"
        return _REASONS[self.cause]


class LaneCheck:
    """Checks all lanes once, at one moment."""

    def __init__(
        self,
        shared: NodeContext,
        exchange: ReportExchange,
        routes: CameraRoutes,
        openings: Openings,
        running: Mapping[str, MachineReport],
        outages: Mapping[str, NodeWarning],
        now: Now,
    ) -> None:
        """Collect the lanes and their devices. ``outages``: the endpoints and the cameras that work
        at no node, by their place in the file of devices."""
        self._shared, self._routes, self._openings, self._now = shared, routes, openings, now
        self._running, self._outages = running, outages
        self._devices = shared.replica.state.metadata.devices
        endpoints = exchange.reports(EndpointState)
        self._attached = by_device(it for it in endpoints if it.state.is_attached)
        self._checked = by_device(exchange.reports(EndpointState, only_running=True))
        self._cameras = by_device(exchange.reports(CameraState))
        gates = {gate for gate, lane in self._devices.gates.items() if lane.barrier}
        gates |= {gate for name in self._attached if (gate := gate_of_barrier(name))}
        self._gates = sorted(it for it in gates if it <= shared.replica.state.metadata.gates)
        self._places = self._camera_places()

    def _camera_places(self) -> dict[int, dict[str, CameraPlace]]:
        """The cameras by gate and name, including those that are configured in a node's own
        file."""
        places = {name: CameraPlace.of(table) for name, table in self._devices.cameras.items()}
        for name, by_node in self._cameras.items():
            for state in (it.state for it in by_node.values()):
                if state.place != CameraPlace():
                    places[name] = state.place
        by_gate: dict[int, dict[str, CameraPlace]] = {}
        for name, place in places.items():
            by_gate.setdefault(place.gate, {})[name] = place
        return by_gate

    @property
    def is_incomplete(self) -> bool:
        """Whether a lane needs a relay or the broker, and no running node has tried it yet."""
        needed = {barrier_name(it) for it in self._gates if self._devices.barrier(it)}
        if self._devices.mqtt is not None and self._gates:
            needed.add(MQTT)
        return not needed <= self._checked.keys()

    def down(self, warnings: Sequence[NodeWarning]) -> Iterator[NodeWarning]:
        """Yield a `LANE_DOWN` warning for each lane that an outage or one of these warnings
        stops."""
        for gate in self._gates:
            obstacles = list(self._obstacles(gate, warnings))
            if not obstacles:
                continue
            worst = min(obstacles, key=lambda it: list(_EFFECTS).index(it.scope))
            warning = WarningKind.LANE_DOWN.of(
                gate=gate,
                lane=lane_name(self._shared.replica.state.metadata, gate),
                scope=worst.scope,
                effect=_EFFECTS[worst.scope],
                cause=worst.cause,
                reason=worst.reason,
                hint=worst.warning.remedy,
            )
            yield warning._replace(
                witnesses=worst.witnesses,
                age_ms=worst.warning.age_ms,
                may_be_restart=all(self._may_be_restart(gate, it) for it in obstacles),
            )

    def unreliable(self, warnings: Sequence[NodeWarning]) -> Iterator[NodeWarning]:
        """Warn of each lane whose barrier has failed to open too often."""
        unowned = _find(warnings, WarningKind.GATES_UNOWNED)
        down = {
            Culprit.RELAY: [it for it in self._gates if self._relay_obstacle(it)],
            Culprit.NODES: [
                it for it in self._gates if unowned and self._is_stopped_by(unowned, it)
            ],
        }
        self._openings.count_failures(down, self._now)
        for gate in self._gates:
            yield from self._openings.repeated_failures(gate, self._now)

    def _may_be_restart(self, gate: int, obstacle: _Obstacle) -> bool:
        """Whether the obstacle may be only the restart of a device, while no driver waits.

        A broker restarts within seconds, but no node sees the drivers during that time. So if the
        obstacle is the broker and the lane is busy, drivers are assumed to wait.
        """
        if not obstacle.warning.may_be_restart or self._openings.has_just_failed(gate):
            return False
        if obstacle.cause == "broker" and self._openings.is_busy(gate, self._now):
            return False
        return obstacle.cause == "barrier" or not self._has_unread_car(gate)

    def _has_unread_car(self, gate: int) -> bool:
        """Whether a loop of this lane has lately detected a car that no other reader has seen."""
        since_ms = self._shared.clock.cluster_time_ms(self._now) - LOOP_CAR_MS
        readers = set()
        for name, place in self._places.get(gate, {}).items():
            earliest_ms = since_ms if place.reader == LOOP else since_ms - LOOP_CAR_MS // 2
            if any(it.state.car_ms > earliest_ms for it in self._cameras.get(name, {}).values()):
                readers.add(place.reader)
        return readers == {LOOP}

    def demote_consequences(self, warnings: Sequence[NodeWarning]) -> Iterator[NodeWarning]:
        """Mark the silence of a camera as minor if a fault between the camera and the nodes
        explains it. Returns all warnings."""
        places = {name: it for cameras in self._places.values() for name, it in cameras.items()}
        for warning in warnings:
            obstacle = None
            name = str(warning.values.get("name"))
            if warning.kind is WarningKind.CAMERA_SILENT and name in places:
                obstacle = self._camera_obstacle(name, places[name], warnings)
            is_consequence = obstacle is not None and obstacle.cause != "camera"
            yield warning._replace(is_minor=True) if is_consequence else warning

    def _obstacles(self, gate: int, warnings: Sequence[NodeWarning]) -> Iterator[_Obstacle]:
        if obstacle := self._relay_obstacle(gate):
            yield obstacle
        unowned = _find(warnings, WarningKind.GATES_UNOWNED)
        if unowned is not None and self._is_stopped_by(unowned, gate):
            yield _Obstacle("nodes", unowned)
        if self._shared.gate_mode(gate, self._now) == OPEN:
            return  # The barrier stays up without a reading.
        # A camera whose messages name their gate may serve any lane that has none of its own.
        cameras = self._places.get(gate) or self._places.get(0, {})
        entering = {name: it for name, it in cameras.items() if it.admits}
        leaving = {name: it for name, it in cameras.items() if it.lets_out}
        modes = self._shared.replica.state.metadata.modes
        admits_all = not modes.admits_only_known(gate, self._shared.site_time(self._now))
        for readers, does_loop_open in ((entering, admits_all), (leaving, True)):
            if obstacle := self._readers_obstacle(readers, warnings, does_loop_open=does_loop_open):
                yield obstacle

    def _relay_obstacle(self, gate: int) -> _Obstacle | None:
        name = barrier_name(gate)
        relay = self._devices.barrier(gate)
        attached_to = tuple(sorted(self._attached.get(name, ())))
        if relay is not None and relay.kind == MQTT and {name, MQTT} <= self._outages.keys():
            return _Obstacle("broker", self._outages[MQTT])
        if name in self._outages:
            faults = {it.state.fault for it in self._checked[name].values()}
            scope = _UNCONFIRMED if BarrierFault.NO_ANSWER.code in faults else ALL
            return _Obstacle("barrier", self._outages[name], attached_to, scope)
        if relay is None and name not in self._checked:
            missing = WarningKind.MEMBER_MISSING.of(name=attached_to[0])
            return _Obstacle("barrier", missing, attached_to)
        return None

    def _readers_obstacle(
        self,
        readers: Mapping[str, CameraPlace],
        warnings: Sequence[NodeWarning],
        *,
        does_loop_open: bool,
    ) -> _Obstacle | None:
        """The fault that keeps some drivers from being read, if there is one. ``readers``: all
        readers of one direction of a lane."""
        failures: dict[str, _Obstacle] = {}
        working = set()
        for name, place in readers.items():
            if obstacle := self._camera_obstacle(name, place, warnings):
                failures.setdefault(place.reader, obstacle)
            else:
                working.add(place.reader)
        if not failures:
            return None
        loss = loss_of({*failures, *working}, working, does_loop_open=does_loop_open)
        if loss is None:
            return None
        return failures[loss.reader]._replace(scope=loss.drivers)

    def _is_stopped_by(self, unowned: NodeWarning, gate: int) -> bool:
        """Whether the warning about unowned gates means that no car gets through this gate. An exit
        needs no owner, but it needs a disk."""
        gates = unowned.values["gates"]
        lane = self._devices.gates.get(gate)
        if lane is not None and lane.direction == OUT:
            peers = self._shared.peers_in_lot()
            return self._shared.disk.is_failing and all(it.is_disk_failing for it in peers)
        return isinstance(gates, tuple) and gate in gates

    def _camera_obstacle(
        self, name: str, place: CameraPlace, warnings: Sequence[NodeWarning]
    ) -> _Obstacle | None:
        """What keeps this camera's plates from arriving, if anything. The network is checked before
        the camera, because a fault of the network also makes the camera silent."""
        by_node = self._cameras.get(name, {})
        if place.uses_broker and MQTT in self._outages:
            return _Obstacle("broker", self._outages[MQTT])
        for kind in (WarningKind.CAMERA_UNREACHABLE, WarningKind.CAMERA_UNSERVED):
            if warning := _find(warnings, kind, name):
                return _Obstacle("address", warning, warning.witnesses)
        if not place.uses_broker and (obstacle := self._network_obstacle(by_node, warnings)):
            return obstacle
        outage = self._outages.get(place_of_camera(name))
        return None if outage is None else _Obstacle("camera", outage, outage.witnesses)

    def _network_obstacle(
        self, by_node: Mapping[str, NodeReport[CameraState]], warnings: Sequence[NodeWarning]
    ) -> _Obstacle | None:
        unheld = _find(warnings, WarningKind.ADDRESS_UNHELD)
        if unheld and self._routes.uses_shared_address(by_node):
            return _Obstacle("address", unheld)
        node = self._routes.blocking_node(by_node, self._running)
        blocked = _find(warnings, WarningKind.CAMERA_PORT_BLOCKED, node)
        return None if blocked is None else _Obstacle("port", blocked)


def _find(
    warnings: Sequence[NodeWarning], kind: WarningKind, name: str | None = None
) -> NodeWarning | None:
    return next((it for it in warnings if it.kind is kind and it.values.get("name") == name), None)
