"""The state of the devices to which nodes connect: barriers, the MQTT broker and signs.

Each node reports the result of its last contact with each of them. A relay that is attached to one
machine is not in the lot's settings, so the other nodes know it only from that machine's report.

A relay may answer every check and still reject the pulse. So a rejected pulse is an open fault,
which ends with a confirmed pulse or with a change of the gate's table. A relay that stays on is an
open fault too, which ends when a node reads it as off. Such a relay still counts as reached.
"""

from collections.abc import Collection, Iterator
from itertools import count
from typing import Final

from parkingd.carpark.api.outcomes import EndpointRow
from parkingd.carpark.device_status.exchange import GRACE_MS, NodeReport, ReportExchange, by_device
from parkingd.carpark.device_status.open_faults import OpenFaults
from parkingd.core.lot.devices import MQTT, STILL_SEALED
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.remarks import Coded
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.ids import Now
from parkingd.protocol.api.device_refusals import BARRIER_FAULTS, BarrierFault, certificate_in
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.clock.cluster_clock import ClusterClock
from parkingd.protocol.values.limits import DEVICE_REPORTS_MAX, NAME_LENGTH_MAX
from parkingd.protocol.wire.layout import shortened
from parkingd.protocol.wire.reports import Certificate, EndpointState

ENDPOINTS_MAX: Final = DEVICE_REPORTS_MAX // 2
"""The number of slots that are set aside for endpoints. Endpoints take slots from the highest
number down, and cameras from the lowest number up."""

OFFICE_SLOT: Final = DEVICE_REPORTS_MAX - ENDPOINTS_MAX
"""The slot for the address of the node's office. It is the lowest of the slots for endpoints."""
MACHINE_SLOT: Final = OFFICE_SLOT + 1
"""The slot for the report about the node's machine: see `machines`."""

OK: Final = "ok"
ON: Final = "on"
FAILED: Final = "failed"
UNKNOWN: Final = "unknown"


class Endpoints:
    """The reports of all nodes about endpoints."""

    def __init__(
        self,
        state: LotState,
        settings: NodeSettings,
        clock: ClusterClock,
        exchange: ReportExchange,
        faults: OpenFaults,
    ) -> None:
        self._faults = faults
        self._state = state
        self._settings = settings
        self._clock = clock
        self._exchange = exchange
        self._slots: dict[str, int] = {}

    def note(
        self,
        name: str,
        fault: BarrierFault | None,
        detail: str,
        now: Now,
        *,
        is_attached: bool = False,
        is_on: bool = False,
    ) -> None:
        """Report the result of this node's latest contact with an endpoint."""
        pulsed_ms = 0
        if name in self._slots:
            pulsed_ms = self._exchange.own(self._slots[name], EndpointState).pulsed_ms
        else:
            if len(self._slots) >= DEVICE_REPORTS_MAX - 1 - MACHINE_SLOT:
                return
            taken = set(self._slots.values())
            self._slots[name] = next(n for n in count(DEVICE_REPORTS_MAX - 1, -1) if n not in taken)
        state = EndpointState(
            name=name[:NAME_LENGTH_MAX],
            is_attached=is_attached,
            checked_ms=self._clock.cluster_time_ms(now),
            pulsed_ms=pulsed_ms,
            fault="" if fault is None else fault.code,
            detail=shortened(detail),
            is_on=is_on,
            certificate=certificate_in(detail),
        )
        self._exchange.put(self._slots[name], state, now)

    def note_pulse(self, gate: int, fault: BarrierFault | None, now: Now) -> None:
        """Record the result of a pulse to this gate's barrier. Call `note` for the same contact
        first.

        A rejected pulse is a fault until a later pulse succeeds. The fault is backdated a little,
        so that it also ends if another node has just opened the barrier for the same car.
        """
        time_ms = self._clock.cluster_time_ms(now)
        slot = self._slots.get(barrier_name(gate))
        if fault is BarrierFault.REJECTED:
            self._faults.open(self._pulse_subject(gate), fault.code, time_ms - GRACE_MS)
        elif fault is None and slot is not None:
            state = self._exchange.own(slot, EndpointState)
            self._exchange.put(slot, state._replace(pulsed_ms=time_ms), now)

    def _pulse_subject(self, gate: int) -> str:
        return gate_subject("pulse", gate, self._state.metadata)

    def note_stays_on(self, gate: int, for_ms: int, now: Now) -> None:
        """Record that the relay of this gate has been on for this long without a pulse."""
        since_ms = self._clock.cluster_time_ms(now) - for_ms
        self._faults.open(self._output_subject(gate), ON, since_ms)

    def note_off(self, gate: int) -> None:
        """Record that the relay of this gate was read as off."""
        self._faults.close(self._output_subject(gate))

    def _stays_on(self, gate: int | None) -> bool:
        return gate is not None and bool(self._faults.get(self._output_subject(gate)))

    def _output_subject(self, gate: int) -> str:
        return gate_subject("output", gate, self._state.metadata)

    def keep_only(self, attached: Collection[str], now: Now) -> None:
        """Withdraw this node's reports about the endpoints that are neither in the settings nor
        ``attached``."""
        if self._slots:
            names = {it.name for it in self._state.metadata.devices.endpoints()}
            for name in [it for it in self._slots if it not in names and it not in attached]:
                withdrawal = EndpointState("", is_configured=False)
                self._exchange.put(self._slots.pop(name), withdrawal, now)

    def current_reports(self) -> list[NodeReport[EndpointState]]:
        """The reports about the endpoints that exist, by endpoint and node."""
        reports = [it for it in self._exchange.reports(EndpointState) if it.state.is_configured]
        return sorted(reports, key=lambda it: (it.state.name, it.node))

    def rows(self) -> tuple[EndpointRow, ...]:
        """One row for each endpoint and each node that has contacted it."""
        return tuple(map(self.row, self.current_reports()))

    def row(self, report: NodeReport[EndpointState]) -> EndpointRow:
        """Convert a report to the row that an operator sees."""
        node, state = report.node, report.state
        if not self._exchange.is_current(node):
            return EndpointRow(state.name, node, UNKNOWN, "the node is not heard", state.checked_ms)
        if not state.fault and (state.is_on or self._stays_on(gate_of_barrier(state.name))):
            remark = Coded("the relay is on, and no pulse or hold explains it", "relay_on")
            return EndpointRow(state.name, node, ON, remark, state.checked_ms)
        fault = BARRIER_FAULTS.get(state.fault)
        reason = ": ".join(filter(None, (fault.text if fault else state.fault, state.detail)))
        if fault is not None:
            reason = Coded(reason, f"device_{fault.code}", **_offer(state.certificate))
        elif state.detail and not state.fault:
            reason = Coded(reason, "connection_only")
        return EndpointRow(
            state.name, node, FAILED if state.fault else OK, reason, state.checked_ms
        )

    def reaches_none(self) -> bool:
        """Whether this node has endpoints, and its last contact with each of them has failed."""
        states = [self._exchange.own(it, EndpointState) for it in self._slots.values()]
        return bool(states) and all(it.fault for it in states)

    def works_elsewhere(self, name: str) -> bool:
        """Whether the last contact of another running node with this endpoint has succeeded."""
        reports = self._exchange.reports(EndpointState, only_running=True)
        others = (it.state for it in reports if it.node != self._settings.name)
        return any(it.name == name and not it.fault for it in others)

    def warnings(self, now: Now) -> Iterator[NodeWarning]:
        """One warning for each endpoint that a node cannot use, and each relay that stays on."""
        yield from (warning for _, warning, _ in self._failures(now))
        for gate in filter(self._stays_on, self._state.metadata.devices.gates):
            since_ms = self._faults.seen_ms(self._output_subject(gate))
            age_ms = max(0, self._clock.cluster_time_ms(now) - since_ms)
            warning = WarningKind.RELAY_STAYS_ON.of(gate=gate)
            yield warning._replace(age_ms=age_ms)

    def outages(self, now: Now) -> dict[str, NodeWarning]:
        """The warnings about the endpoints that no running node can use, by name."""
        return {name: warning for name, warning, is_total in self._failures(now) if is_total}

    def _failures(self, now: Now) -> Iterator[tuple[str, NodeWarning, bool]]:
        """Yield each failing endpoint with its warning, and whether it fails at every running
        node."""
        reports = self._exchange.reports(EndpointState, only_running=True)
        for name, by_node in sorted(by_device(reports).items()):
            states = {node: by_node[node].state for node in sorted(by_node)}
            failed = {node: it for node, it in states.items() if it.fault in BARRIER_FAULTS}
            is_total = len(failed) == len(states)
            gate = gate_of_barrier(name)
            if (
                gate is not None
                and self._rejects_pulses(gate, states.values(), now)
                and not is_total
            ):
                fault = BarrierFault.REJECTED
                hint = f"{fault.hint}; only a pulse shows the repair, such as `gate pulse {gate}`"
                yield name, _failure(name, states, fault, hint), True
            elif failed:
                first = next(iter(failed.values()))
                fault = BARRIER_FAULTS[first.fault]
                hint = _broker_hint(first.detail) if name == MQTT else fault.hint
                witnesses = () if is_total and not first.is_attached else tuple(failed)
                warning = _failure(name, failed, fault, hint)
                warning = warning._replace(witnesses=witnesses, may_be_restart=True)
                only_stops_publishing = name == MQTT and fault is BarrierFault.REJECTED
                yield name, warning, is_total and not only_stops_publishing

    def _rejects_pulses(self, gate: int, states: Collection[EndpointState], now: Now) -> bool:
        subject = self._pulse_subject(gate)
        self._faults.close_if_older(subject, max(it.pulsed_ms for it in states), now)
        return bool(self._faults.get(subject))


def _offer(certificate: Certificate | None) -> dict[str, str]:
    """The values from which a client builds its proposal to trust this certificate."""
    if certificate is None:
        return {}
    return {"port": str(certificate.port), "fingerprint": certificate.fingerprint}


def _broker_hint(detail: str) -> str:
    hint = "check that the broker runs, and that it admits the machines"
    return f"{hint} ({detail})" if detail else hint


def _failure(name: str, nodes: Collection[str], fault: BarrierFault, hint: str) -> NodeWarning:
    at = ", ".join(nodes)
    if (gate := gate_of_barrier(name)) is None:
        return WarningKind.DEVICE_FAILED.of(name=name, nodes=at, reason=fault.text, hint=hint)
    return WarningKind.BARRIER_FAILED.of(gate=gate, nodes=at, reason=fault.text, hint=hint)


def is_login_refused(fault: BarrierFault | None, detail: str) -> bool:
    """Whether the device itself has refused the login. No timer may repeat such a request, because
    cameras lock out an address after a few."""
    return fault is BarrierFault.UNAUTHORIZED and detail != STILL_SEALED


def gate_subject(what: str, gate: int, metadata: LotMetadata) -> str:
    """The key under which `OpenFaults` records a fault of this gate. It changes with the gate's
    table, which ends the fault."""
    return f"{what} {gate} {metadata.texts.whole().get(f'gates.{gate}', '')}"


def barrier_name(gate: int) -> str:
    """The name of the endpoint that is this gate's barrier."""
    return f"gates.{gate}.barrier"


def gate_of_barrier(name: str) -> int | None:
    """The gate whose barrier has this endpoint name; None for any other endpoint."""
    number = name.removeprefix("gates.").removesuffix(".barrier")
    return int(number) if number.isdecimal() and name == barrier_name(int(number)) else None
