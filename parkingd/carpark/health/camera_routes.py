"""Checks the ways by which cameras reach the nodes: the URL of each camera, and each node's port.

Only another machine can see that a port is blocked, or that a camera posts to one machine alone.
Both findings are stored in `OpenFaults`, because they matter most after a machine has died.
"""

from collections.abc import Iterator, Mapping
from typing import Final

from parkingd.carpark.device_status.exchange import GRACE_MS, NodeReport, ReportExchange, by_device
from parkingd.carpark.device_status.machines import (
    HOLDER,
    STANDBY,
    Machines,
    count_machines,
    port_subject,
    with_role,
)
from parkingd.carpark.device_status.open_faults import OpenFaults
from parkingd.carpark.health.risks import NO, UNKNOWN, Risk, mistake
from parkingd.core.time.ids import Now
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.wire.reports import CameraState, MachineReport

POSTED_MS: Final = 3_600_000
"""A node counts as a receiver of a camera if the node's last message from it is at most this much
older than the camera's last message to any node."""


class CameraRoutes:
    """Finds the risks on the way from the cameras to the nodes. The argument ``running`` has the
    reports of the running nodes."""

    def __init__(
        self, shared: NodeContext, exchange: ReportExchange, machines: Machines, faults: OpenFaults
    ) -> None:
        self._shared, self._exchange = shared, exchange
        self._machines, self._faults = machines, faults

    def port_risks(self, running: Mapping[str, MachineReport], time_ms: int) -> Iterator[Risk]:
        """The risks from camera ports that no other machine has reached. ``time_ms``: the cluster
        time."""
        ports = self._machines.camera_ports()
        for node, machine in running.items():
            subject = port_subject(node)
            answers = {ok for it in running.values() for name, ok in it.probes if name == node}
            if True in answers:
                self._faults.close(subject)
                continue
            if answers and node in ports:
                self._faults.open(subject, ports[node].host, time_ms)
            if node in ports and self._faults.get(subject):
                warning = WarningKind.CAMERA_PORT_BLOCKED.of(name=node, port=ports[node].port)
                yield mistake(warning._replace(witnesses=(node,)))
            elif node in ports or machine.role in (HOLDER, STANDBY):
                yield Risk(UNKNOWN, f"no other machine has reached the port for cameras on {node}")

    def uses_shared_address(self, by_node: Mapping[str, NodeReport[CameraState]]) -> bool:
        """Whether the camera with these reports posts to the shared address. A camera that no node
        has heard is assumed to do so."""
        accepted = [it.state for it in by_node.values() if it.state.accepted_ms]
        last = max(accepted, key=lambda it: it.accepted_ms, default=None)
        return last is None or last.target == self._machines.address

    def blocking_node(
        self, by_node: Mapping[str, NodeReport[CameraState]], running: Mapping[str, MachineReport]
    ) -> str | None:
        """Find the node whose blocked port keeps out the camera with these reports. A firewall may
        block only the machine that probes the port. So the port does not count as blocked if a
        message of the camera arrived after the failed probes."""
        accepted_ms = {it: by_node[it].state.accepted_ms for it in running if it in by_node}
        if self.uses_shared_address(by_node):
            nodes = with_role(running, HOLDER)
        else:
            nodes = [it for it in accepted_ms if accepted_ms[it]]
            if not all(self._faults.get(port_subject(it)) for it in nodes):
                return None
        last_ms = max((accepted_ms.get(it, 0) for it in nodes), default=0)
        return next((it for it in nodes if self._faults.seen_ms(port_subject(it)) > last_ms), None)

    def camera_risks(
        self, running: Mapping[str, MachineReport], now: Now, *, are_all_ready: bool
    ) -> Iterator[Risk]:
        """The risks from cameras that depend on one machine, or that reach no running one."""
        all_reports = self._exchange.reports(CameraState)
        reports = by_device(it for it in all_reports if not self._shared.is_observer(it.node))
        replicated = self._shared.replica.state.metadata.devices.cameras
        for name in sorted({*reports, *replicated}):
            by_node = {n: it for n, it in reports.get(name, {}).items() if it.state.is_configured}
            current = {node: by_node[node] for node in running if node in by_node}
            if current:
                yield from self._risks_of(name, current, running, are_all_ready, now)
            elif by_node:
                # Only those nodes know of a camera in their own file.
                yield from self._unreachable(name, sorted(by_node), is_local=name not in replicated)
            elif name in replicated:
                yield mistake(WarningKind.CAMERA_UNSERVED.of(name=name))

    def _unreachable(self, name: str, nodes: list[str], *, is_local: bool) -> Iterator[Risk]:
        warning = WarningKind.CAMERA_UNREACHABLE.of(name=name, nodes=", ".join(nodes))
        if any(map(self._machines.answers, nodes)):
            yield Risk(UNKNOWN, f"camera {name} posts to a machine that this node does not hear")
        else:
            yield mistake(warning._replace(witnesses=tuple(nodes) if is_local else ()))

    def _risks_of(
        self,
        name: str,
        by_node: Mapping[str, NodeReport[CameraState]],
        running: Mapping[str, MachineReport],
        are_all_ready: bool,
        now: Now,
    ) -> Iterator[Risk]:
        """The reasons why this camera, which a running node serves, might not survive the loss of a
        machine. A node that restarts forgets which cameras have posted to it. So only a message
        after the restart can show that the camera posts to one node alone."""
        faults = self._faults
        subject = f"route {name}"
        address = self._machines.address
        states = {node: it.state for node, it in by_node.items()}
        node, last = max(states.items(), key=lambda it: it[1].accepted_ms)
        direct = [
            each
            for each, it in states.items()
            if last.accepted_ms - it.accepted_ms < POSTED_MS and it.target != address
        ]
        joined_ms = max((it.alive_since_ms for it in self._shared.members.alive()), default=0)
        sole_receiver = None
        if not last.accepted_ms:
            yield Risk(UNKNOWN, f"no running node has heard camera {name}")
        elif last.target == address:
            if lacking := [it for it in with_role(running, STANDBY) if it not in states]:
                yield _no_standby(name, f"{lacking[0]} lacks its table", lacking[0])
        elif count_machines(running, direct) > 1:
            pass
        elif last.target not in running[node].hosts or not last.is_direct:
            if count_machines(running, states) == 1 < count_machines(running, running):
                yield Risk(NO, f"only {node} has the table of camera {name}")
            elif last.target:
                text = f"camera {name} posts through a host name, a proxy or an unknown address"
                yield Risk(UNKNOWN, text)
        else:
            sole_receiver = node
            has_choice = are_all_ready and count_machines(running, running) > 1
            if has_choice and by_node[node].heard_mono_ms >= joined_ms + GRACE_MS:
                faults.open(subject, node, last.accepted_ms - GRACE_MS)
            else:
                yield Risk(UNKNOWN, f"camera {name} has not posted since the last node joined")
        if sole_receiver != faults.get(subject):
            faults.close_if_older(subject, last.accepted_ms, now)
        if receiver := faults.get(subject):
            yield from self._depends_on(name, receiver, running)

    def _depends_on(
        self, name: str, node: str, running: Mapping[str, MachineReport]
    ) -> Iterator[Risk]:
        if node not in running:
            yield from self._unreachable(name, [node], is_local=False)
        elif count_machines(running, running) > 1:
            yield _no_standby(name, f"it posts only to {node}", *running)


def _no_standby(name: str, reason: str, *witnesses: str) -> Risk:
    warning = WarningKind.CAMERA_NO_STANDBY.of(name=name, reason=reason)
    return mistake(warning._replace(witnesses=witnesses))
