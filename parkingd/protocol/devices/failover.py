"""Answers whether each lane would survive the loss of any one machine.

Every node publishes a report with its machine's addresses and its role for the shared address.
Nodes with equal addresses are one machine. The sandbox of the service hides keepalived, so a node
knows it only by its requests for ``/readyz/cameras``, which name the address that it manages.

A *risk* is a reason to answer no or unknown. It is a warning only if it is a mistake that no other
warning covers, and has lasted for `SETTLE_MS` while all members ran.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from parkingd.core.lot.devices import MQTT
from parkingd.core.lot.registers import ADDRESS, NO_ADDRESS
from parkingd.core.time.ids import Now
from parkingd.protocol.api.device_refusals import CAMERA
from parkingd.protocol.api.facts import KeepalivedAsked, MachineChecked
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.api.outcomes import Verdict
from parkingd.protocol.cluster.membership.attendance import Attendance
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.devices.endpoints import ATTACHED, ENDPOINT, MACHINE_SLOT, barrier_name
from parkingd.protocol.devices.exchange import GRACE_MS, Held, ReportExchange
from parkingd.protocol.members import ALIVE
from parkingd.protocol.wire.layout import shortened
from parkingd.protocol.wire.messages import DeviceState

MACHINE: Final = "machine"
"""The kind of the report. ``name``: the shared address; ``cause``: the role; ``detail``: why the
node is unable; ``sender``: the machine's addresses; ``target``: the address of its keepalived."""

HOLDER, STANDBY, UNABLE, UNKNOWN = "holder", "standby", "unable", "unknown"
YES, NO = "yes", "no"

ASKED_MS: Final = 10_000
"""keepalived asks each second. After this long without a request, it counts as stopped."""
SETTLE_MS: Final = 15_000
"""Half: a slow start of keepalived is a warning."""
POSTED_MS: Final = 3_600_000
"""A camera posts to the nodes that it has reached within this time before its last message."""

_NO_KEEPALIVED: Final = KeepalivedAsked("", "no keepalived checks its API")


class _Risk(NamedTuple):
    answer: str
    text: str
    warning: NodeWarning | None = None


def _mistake(warning: NodeWarning) -> _Risk:
    return _Risk(NO, warning.text, warning)


class Failover:
    """This node's report, and its judgement of all reports."""

    def __init__(
        self, shared: NodeContext, attendance: Attendance, exchange: ReportExchange
    ) -> None:
        self._shared, self._attendance, self._exchange = shared, attendance, exchange
        self._asked, self._asked_until_ms = _NO_KEEPALIVED, 0
        self._own: DeviceState | None = None
        self._since_ms: dict[object, int] = {}

    @property
    def _address(self) -> str:
        return str(self._shared.replica.state.metadata.rule(ADDRESS))

    def observe(self, fact: KeepalivedAsked | MachineChecked, now: Now) -> None:
        """Update this node's report."""
        address = self._address
        asked = self._asked if now.mono_ms < self._asked_until_ms else _NO_KEEPALIVED
        if isinstance(fact, KeepalivedAsked):
            if fact.address == address or asked.address != address:  # Two of them may run.
                self._asked, self._asked_until_ms = fact, now.mono_ms + ASKED_MS
            return
        problem = asked.problem if fact.has_link else "it has no link to that network"
        if asked.address not in ("", address):
            problem = f"its keepalived has the address {asked.address}"
        role = HOLDER if fact.holds_address else UNABLE if problem else STANDBY
        state = DeviceState(MACHINE, address, fact.is_ready, cause=role, detail=problem)
        state = state._replace(sender=shortened(" ".join(fact.hosts)), target=asked.address)
        if state != self._own:
            self._own = state
            self._exchange.put(MACHINE_SLOT, state, now)

    def roles(self, now: Now) -> tuple[tuple[str, str], ...]:
        """Each member with its role for the shared address, if one is set."""
        known = {node: it.cause for node, it in self._nodes().items()}
        names = sorted({self._shared.settings.name, *self._attendance.states(now)})
        return tuple((it, known.get(it, UNKNOWN)) for it in names if self._address != NO_ADDRESS)

    def verdict(self, now: Now) -> Verdict:
        """The answer, with its reasons."""
        risks = list(self._risks(now))
        for answer in (NO, UNKNOWN):
            if texts := [it.text for it in risks if it.answer == answer]:
                return Verdict(answer, "; ".join(texts))
        return Verdict(YES, "each lane would survive the loss of any one machine")

    def warnings(self, now: Now) -> list[NodeWarning]:
        """The mistakes that have lasted. The monitor calls this once a second."""
        risks = self._risks(now) if self._own else ()
        found = {(it.kind, it.values.get("name")): it for _, _, it in risks if it}
        self._since_ms = {key: self._since_ms.get(key, now.mono_ms) for key in found}
        return [it for key, it in found.items() if now.mono_ms - self._since_ms[key] >= SETTLE_MS]

    def _reports(self, *kinds: str) -> dict[str, dict[str, Held]]:
        """The reports of the running nodes, by device and node."""
        found: dict[str, dict[str, Held]] = {}
        for held in self._exchange.current_reports():
            report, state = held.report, held.report.state
            if state.kind in kinds and state.is_configured and self._exchange.is_current(report):
                found.setdefault(state.name, {})[report.node] = held
        return found

    def _nodes(self) -> dict[str, DeviceState]:
        """The nodes that are ready, and have reported on the current address."""
        held = self._reports(MACHINE).get(self._address, {})
        return {node: held[node].report.state for node in sorted(held)}

    def _risks(self, now: Now) -> Iterator[_Risk]:
        attendance, nodes = self._attendance, self._nodes()
        alive = {name for name, state in attendance.states(now).items() if state is ALIVE}
        absent = [*attendance.silent(now), *attendance.stopped(now)]
        if unreported := sorted({self._shared.settings.name, *alive} - nodes.keys()):
            text = f"no report from {', '.join(unreported)} yet"
            yield _Risk(UNKNOWN, text)
            return
        risks = list(self._address_risks(nodes))
        if _machines(nodes, nodes) == 1:
            risks.append(_Risk(NO, "only one machine runs"))
        else:
            risks += (*self._endpoint_risks(nodes), *self._camera_risks(nodes))
        if self._shared.replica.state.metadata.admission == "strong":
            risks.append(_Risk(UNKNOWN, "it depends on where the members of etcd run"))
        yield from (it._replace(warning=None) if absent else it for it in risks)

    def _address_risks(self, nodes: dict[str, DeviceState]) -> Iterator[_Risk]:
        if (address := self._address) == NO_ADDRESS:
            return
        holders, able = _with_role(nodes, HOLDER), _with_role(nodes, HOLDER, STANDBY)
        reason = "; ".join(f"{it}: {nodes[it].detail}" for it in _with_role(nodes, UNABLE))
        if not holders:
            reason = reason or "keepalived runs, but does not take it"
            yield _mistake(
                WarningKind.ADDRESS_UNHELD.of(
                    shared=address,
                    reason=reason,
                    cause="other",
                    hint="On each machine, run `parkingd install`.",
                )
            )
        elif _machines(nodes, holders) > 1:
            yield _mistake(
                WarningKind.ADDRESS_CONTESTED.of(shared=address, nodes=", ".join(holders))
            )
        elif _machines(nodes, able) == 1 < _machines(nodes, nodes):
            yield _mistake(WarningKind.ADDRESS_NO_STANDBY.of(shared=address, reason=reason))
        elif not any(nodes[it].target for it in _with_role(nodes, STANDBY)):
            yield _Risk(UNKNOWN, f"the check URL of keepalived lacks ?address={address}")

    def _endpoint_risks(self, nodes: dict[str, DeviceState]) -> Iterator[_Risk]:
        """A node that fails to reach a relay or the broker already has a warning."""
        devices = self._shared.replica.state.metadata.devices
        needed = {MQTT, *map(barrier_name, devices.gates)}
        hosts = {it.name: it.host for it in devices.endpoints() if it.name in needed}
        reports = self._reports(ENDPOINT, ATTACHED)
        for name in sorted({*hosts, *self._reports(ATTACHED)}):
            tried = reports.get(name, {})
            reached = sorted(node for node in tried if not tried[node].report.state.cause)
            if at := [node for node in nodes if hosts.get(name) in nodes[node].sender.split()]:
                yield _Risk(NO, f"{name} runs on the machine of {at[0]}")
            elif _machines(nodes, reached) > 1:
                continue
            elif name in hosts and len(tried) < len(nodes):
                yield _Risk(UNKNOWN, f"not every node has checked {name} yet")
            else:
                yield _Risk(NO, f"{f'only {reached[0]}' if reached else 'no node'} reaches {name}")

    def _camera_risks(self, nodes: dict[str, DeviceState]) -> Iterator[_Risk]:
        """A node that restarts forgets its cameras, so only a later message shows a mistake."""
        shared, reports = self._shared, self._reports(CAMERA)
        joined_ms = max((it.alive_since_ms for it in shared.members.alive()), default=0)
        for name in sorted({*reports, *shared.replica.state.metadata.devices.cameras}):
            held = reports.get(name, {})
            states = {node: held[node].report.state for node in nodes if node in held}
            if not any(it.accepted_ms for it in states.values()):
                yield _Risk(UNKNOWN, f"no running node has heard camera {name}")
                continue
            node, last = max(states.items(), key=lambda it: it[1].accepted_ms)
            recent = (it for it in states if last.accepted_ms - states[it].accepted_ms < POSTED_MS)
            if last.target == self._address:
                if lacking := [it for it in _with_role(nodes, STANDBY) if it not in states]:
                    reason = f"{lacking[0]} lacks its table"
                    yield _mistake(WarningKind.CAMERA_NO_STANDBY.of(name=name, reason=reason))
            elif _machines(nodes, (it for it in recent if states[it].target != self._address)) > 1:
                continue
            elif last.target not in nodes[node].sender.split() or not last.is_direct:
                if _machines(nodes, states) == 1:
                    yield _Risk(NO, f"only {node} has the table of camera {name}")
                elif last.target:
                    text = f"camera {name} posts through a host name, a proxy or an unknown address"
                    yield _Risk(UNKNOWN, text)
            elif held[node].heard_ms < joined_ms + GRACE_MS:
                yield _Risk(UNKNOWN, f"camera {name} has not posted since the last node joined")
            else:
                reason = f"it posts only to {node} at {last.target}"
                yield _mistake(WarningKind.CAMERA_NO_STANDBY.of(name=name, reason=reason))


def _with_role(nodes: dict[str, DeviceState], *roles: str) -> list[str]:
    return [node for node, state in nodes.items() if state.cause in roles]


def _machines(nodes: dict[str, DeviceState], names: Iterable[str]) -> int:
    """The number of machines on which the named nodes run."""
    return len({nodes[it].sender for it in names if it in nodes})
