"""Combines the checks of the lanes, the machines and the network between them into one
assessment."""

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from parkingd.carpark.api.outcomes import Verdict
from parkingd.carpark.device_status.machines import Machines
from parkingd.carpark.device_status.open_faults import OpenFaults
from parkingd.carpark.device_status.overview import DeviceOverview
from parkingd.carpark.health.camera_routes import CameraRoutes
from parkingd.carpark.health.failover import failover_verdict, machine_risks
from parkingd.carpark.health.lanes import LaneCheck
from parkingd.carpark.health.openings import Openings
from parkingd.carpark.health.risks import NO, UNKNOWN, Risk
from parkingd.carpark.health.shared_address import address_risks
from parkingd.core.lot.registers import NO_ADDRESS
from parkingd.core.time.ids import Now
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.cluster.membership.expected_members import ExpectedMembers
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import ALIVE

SETTLE_MS: Final = 15_000
"""How long a wrong failover setup must last before it becomes a warning. If halved, a slow start of
keepalived causes a warning."""

OUT_OF_SIGHT: Final = Verdict(UNKNOWN, "this observer hears no node that serves gates")
"""The verdict about failover that a node gives while `SiteHealth.is_out_of_sight` holds."""


class Assessment(NamedTuple):
    """What one node concludes about the car park."""

    warnings: list[NodeWarning]
    """All warnings and notices."""
    is_checking: bool
    """Whether some lane has not been checked yet."""
    failover: Verdict


class SiteHealth:
    """Assesses the car park. The warning monitor does so once a second."""

    def __init__(
        self,
        shared: NodeContext,
        expected_members: ExpectedMembers,
        devices: DeviceOverview,
        machines: Machines,
        openings: Openings,
        faults: OpenFaults,
    ) -> None:
        self._shared, self._expected_members = shared, expected_members
        self._devices, self._machines, self._openings = devices, machines, openings
        self._routes = CameraRoutes(shared, devices.exchange, machines, faults)
        self._since_ms: dict[object, int] = {}

    def roles(self, now: Now) -> tuple[tuple[str, str], ...]:
        """The role of each member for the shared address, if such an address is set."""
        if self._machines.address == NO_ADDRESS:
            return ()
        known = {node: it.role for node, it in self._machines.running().items() if it.is_ready}
        names = sorted({self._shared.settings.name, *self._expected_members.states(now)})
        return tuple((it, known.get(it, UNKNOWN)) for it in self._on_site(names))

    def _on_site(self, names: Iterable[str]) -> list[str]:
        return [it for it in names if not self._shared.is_observer(it)]

    def is_out_of_sight(self, now: Now) -> bool:
        """Whether this node is an observer that has lost the other nodes without their goodbye. The
        lanes may well be working then."""
        if not self._shared.settings.is_observer or self._shared.peers_on_site():
            return False
        return bool(self._on_site(self._expected_members.silent(now)))

    def assess(self, warnings: Sequence[NodeWarning], now: Now) -> Assessment:
        """Check the lanes and the failover. ``warnings`` are those of all other parts of the node;
        the result includes them."""
        running = self._machines.running()
        risks = self._risks(now)
        mistakes = [it.warning for it in risks if it.warning]
        settled = self._settled(mistakes, now)
        exchange = self._devices.exchange
        outages = self._devices.outages(now)
        lanes = LaneCheck(
            self._shared, exchange, self._routes, self._openings, running, outages, now
        )
        down = list(lanes.down([*warnings, *settled]))
        unreliable = list(lanes.unreliable(warnings))
        risks += [Risk(UNKNOWN, it.text) for it in unreliable]
        is_checking = lanes.is_incomplete
        if len(settled) < len(mistakes):
            is_checking |= len(list(lanes.down([*warnings, *mistakes]))) > len(down)
        stopped = [*down, *(it for it in warnings if it.kind is WarningKind.GATES_UNOWNED)]
        failover = failover_verdict([Risk(NO, stopped[0].text)] if stopped else risks)
        causes = lanes.demote_consequences([*warnings, *settled])
        gates_down = {it.values["gate"] for it in down}
        drivers = self._openings.stranded_drivers(now)
        stranded = [it for it in drivers if it.values["gate"] not in gates_down]
        return Assessment([*down, *unreliable, *stranded, *causes], is_checking, failover)

    def _settled(self, mistakes: Sequence[NodeWarning], now: Now) -> list[NodeWarning]:
        """The warnings about a wrong failover setup that have lasted for `SETTLE_MS`. A blocked
        port is reported at once, because it has already failed several probes."""
        before = self._since_ms
        self._since_ms = {it.identity: before.get(it.identity, now.mono_ms) for it in mistakes}
        return [
            it
            for it in mistakes
            if now.mono_ms - self._since_ms[it.identity] >= SETTLE_MS
            or it.kind is WarningKind.CAMERA_PORT_BLOCKED
        ]

    def _risks(self, now: Now) -> list[Risk]:
        shared = self._shared
        expected_members = self._expected_members
        running = self._machines.running()
        states = expected_members.states(now)
        alive = {shared.settings.name, *(name for name in states if states[name] is ALIVE)}
        ready = {name for name in running if running[name].is_ready}
        starting = self._on_site(sorted(alive - ready))
        if starting:
            risks = [Risk(UNKNOWN, f"no report from {', '.join(starting)} yet")]
        else:
            risks = list(machine_risks(shared, self._devices.exchange, running))
        if shared.settings.name in running or (shared.settings.is_observer and running):
            absent = self._on_site([*expected_members.silent(now), *expected_members.stopped(now)])
            are_all_ready = not (starting or absent)
            risks += address_risks(self._machines, running, are_all_ready=are_all_ready)
            risks += self._routes.port_risks(running, shared.clock.cluster_time_ms(now))
            risks += self._routes.camera_risks(running, now, are_all_ready=are_all_ready)
        return risks
