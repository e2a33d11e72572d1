"""What each node reports about its machine, and about the others' ports for cameras.

Nodes with equal addresses are one machine. The sandbox of the service hides keepalived, so a node
detects keepalived only by its requests for ``/readyz/cameras``. They name the address that
keepalived manages. Those requests come over loopback and cannot show whether a firewall blocks the
port. So the machines also probe each other's port, at the address that cameras use.
"""

from collections import deque
from collections.abc import Iterable, Mapping
from typing import Final, cast

from parkingd.carpark.device_status.endpoints import MACHINE_SLOT
from parkingd.carpark.device_status.exchange import ReportExchange
from parkingd.carpark.device_status.open_faults import OpenFaults
from parkingd.core.lot.registers import ADDRESS, NO_ADDRESS
from parkingd.core.time.ids import Now
from parkingd.protocol.api.facts import KeepalivedAsked, MachineChecked, PortsProbed
from parkingd.protocol.api.node_warnings import NodeWarning, Severity, WarningKind
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.wire.reports import (
    HOSTS_MAX,
    PROBES_MAX,
    ApiPort,
    CameraState,
    MachineReport,
)

HOLDER, STANDBY, UNABLE = "holder", "standby", "unable"

ASKED_MS: Final = 10_000
"""keepalived checks the node each second. After this long without a check, it counts as stopped."""
AFTER_ISOLATION_MS: Final = 60_000
"""For how long after the end of `isolate` a node still reports the isolation. This is longer than
the penalty for flapping."""
PROBES_FAILED_MIN: Final = 3
"""A port is blocked after this many failed probes in a row."""

_UNHEARD_HOLDER: Final = ""
"""The placeholder for a node name under which the shared address is probed, while no running node
holds it."""
_NO_KEEPALIVED: Final = KeepalivedAsked("", "no keepalived checks its API")
_HANDICAPS: Final = frozenset(
    {it for it in WarningKind if it.severity is Severity.CRITICAL}
    | {WarningKind.DISK_ALMOST_FULL, WarningKind.DEVICE_UNUSABLE, WarningKind.FEW_DESCRIPTORS}
)
"""The warnings that mean that a node may be unable to serve the lanes alone."""


class Machines:
    """Publishes this node's report, and reads those of all nodes."""

    def __init__(self, shared: NodeContext, exchange: ReportExchange, faults: OpenFaults) -> None:
        self._shared, self._exchange, self._faults = shared, exchange, faults
        self._asked, self._asked_until_ms = _NO_KEEPALIVED, 0
        self._isolation_until_ms = 0
        """Until when this node reports `MachineReport.was_isolated`."""
        self.checked: MachineChecked | None = None
        """The latest check of this machine."""
        self._rounds: deque[Mapping[str, bool]] = deque(maxlen=PROBES_FAILED_MIN)
        """The results of the latest rounds of probes: node -> whether its port has answered."""
        self._failures: dict[str, int] = {}
        """For each running node: the number of probes of its port that have failed in a row."""

    @property
    def address(self) -> str:
        """The shared address, or `NO_ADDRESS`."""
        return str(self._shared.replica.state.metadata.rule(ADDRESS))

    def observe(self, fact: KeepalivedAsked | MachineChecked | PortsProbed, now: Now) -> None:
        """Update this node's report."""
        asked = self._asked if now.mono_ms < self._asked_until_ms else _NO_KEEPALIVED
        match fact:
            case KeepalivedAsked():
                if fact.address == self.address or asked.address != self.address:  # Two may run.
                    self._asked = fact
                    self._asked_until_ms = now.mono_ms + ASKED_MS
            case PortsProbed(answers=answers):
                self._rounds.append(answers)
                self._failures = {
                    node: 0 if answers[node] else self._failures.get(node, 0) + 1
                    for node, machine in self.running().items()
                    if node in answers and machine.is_ready
                }
            case MachineChecked():
                self._exchange.put_if_changed(MACHINE_SLOT, self._own_report(fact, asked, now), now)
                self.checked = fact

    def on_notice(self, notice: NodeWarning, now: Now) -> None:
        """Note the start or end of `isolate`, if the daemon's notice is about that."""
        if notice.kind in (WarningKind.ISOLATION_STARTED, WarningKind.ISOLATION_ENDED):
            remaining_ms = 1_000 * cast("int", notice.values.get("duration_s", 0))
            self._isolation_until_ms = now.mono_ms + remaining_ms + AFTER_ISOLATION_MS

    def was_isolated_from(self, node: str, now: Now) -> bool:
        """Whether `isolate` has lately been used on this node or on ``node``. The other node can
        report its isolation only when it is back."""
        reports = self._exchange.reports(MachineReport, only_running=True)
        has_reported = any(it.node == node and it.state.was_isolated for it in reports)
        return now.mono_ms < self._isolation_until_ms or has_reported

    def _own_report(
        self, checked: MachineChecked, asked: KeepalivedAsked, now: Now
    ) -> MachineReport:
        problem = asked.problem if checked.has_link else "it has no link to that network"
        if asked.address not in ("", self.address):
            problem = f"its keepalived has the address {asked.address}"
        if checked.holds_address:
            role = HOLDER
        elif problem:
            role = UNABLE
        else:
            role = STANDBY
        return MachineReport(
            address=self.address,
            is_ready=checked.is_ready,
            hosts=checked.hosts[:HOSTS_MAX],
            role=role,
            problem=problem,
            managed_address=asked.address,
            has_handicap=not _HANDICAPS.isdisjoint(self._shared.warnings.by_kind),
            api=checked.api,
            was_isolated=now.mono_ms < self._isolation_until_ms,
            probes=tuple(
                (node, failures == 0)
                for node, failures in self._failures.items()
                if failures == 0 or failures >= PROBES_FAILED_MIN
            )[:PROBES_MAX],
        )

    def running(self) -> dict[str, MachineReport]:
        """The running nodes that have reported on the current address, sorted by name. Observers
        are left out, because they stand in for no machine."""
        return self._reports(only_running=True)

    def _reports(self, *, only_running: bool) -> dict[str, MachineReport]:
        address = self.address
        reports = self._exchange.reports(MachineReport, only_running=only_running)
        machines = {it.node: it.state for it in reports if it.state.address == address}
        return {it: machines[it] for it in sorted(machines) if not self._shared.is_observer(it)}

    def is_local(self, node: str) -> bool:
        """Whether that other node runs on this machine, or last did."""
        if self.checked is None:
            return False
        for report in self._exchange.reports(MachineReport):
            if report.node == node:
                return report.state.hosts == self._exchange.own(MACHINE_SLOT, MachineReport).hosts
        last = self._shared.address_book.get(node)
        return last is not None and last.address.host in (*self.checked.hosts, "127.0.0.1", "::1")

    def camera_ports(self) -> dict[str, ApiPort]:
        """The address at which cameras reach each node, or would after a failover. Absent nodes are
        included."""
        cameras = [it for it in self._exchange.reports(CameraState) if it.state.is_configured]
        # No camera reaches a blocked port, so its open fault keeps the address.
        targets = {(it.node, self._faults.get(port_subject(it.node))) for it in cameras}
        targets |= {(it.node, it.state.target) for it in cameras if it.state.is_direct}
        ports = {}
        for node, machine in self._reports(only_running=False).items():
            hosts = [it for it in machine.hosts if it != machine.address]
            if machine.api is None or not hosts:
                continue
            if used := [it for it in hosts if (node, it) in targets]:
                ports[node] = machine.api._replace(host=used[0])
            elif machine.address != NO_ADDRESS and machine.role != UNABLE:
                ports[node] = machine.api._replace(host=_nearest(hosts, machine.address))
        return ports

    def probe_targets(self) -> dict[str, ApiPort]:
        """The ports that this node has to probe. A node outside the cameras' network probes no
        port."""
        own = self.checked
        ports = self.camera_ports()
        if own is None or not (own.has_link or self._shared.settings.name in ports):
            return {}
        targets = {node: it for node, it in ports.items() if it.host not in own.hosts}
        if own.has_link and not own.holds_address:
            for node in with_role(self.running(), HOLDER) or [_UNHEARD_HOLDER]:
                if port := ports.get(node, own.api):
                    targets[node] = port._replace(host=self.address)
        return targets

    @property
    def has_unheard_holder(self) -> bool:
        """Whether the shared (virtual) IP address answers, although no node that is known to run
        holds it. This indicates a partition."""
        return self.answers(_UNHEARD_HOLDER)

    @property
    def lacks_link(self) -> bool:
        """Whether a shared address is set, and this machine has no link to its network."""
        return self.address != NO_ADDRESS and self.checked is not None and not self.checked.has_link

    def answers(self, node: str) -> bool:
        """Whether that node has answered a recent probe. A node that is absent from the cluster may
        still serve cameras."""
        return any(it.get(node) for it in self._rounds)


def port_subject(node: str) -> str:
    """The key under which `OpenFaults` records that the camera port of ``node`` is blocked. The
    value of that fault is the address of the port."""
    return f"port {node}"


def with_role(machines: Mapping[str, MachineReport], *roles: str) -> list[str]:
    """The names of the nodes that have one of these roles for the shared address."""
    return [node for node, machine in machines.items() if machine.role in roles]


def count_machines(machines: Mapping[str, MachineReport], nodes: Iterable[str]) -> int:
    """The number of machines on which these nodes run."""
    return len({machines[it].hosts for it in nodes if it in machines})


def _nearest(hosts: Iterable[str], address: str) -> str:
    """Choose the host whose address shares the most leading bytes with this IPv4 address."""

    def matches(host: str) -> list[bool]:
        return [a == b for a, b in zip(host.split("."), address.split("."), strict=False)]

    return max(hosts, key=matches)
