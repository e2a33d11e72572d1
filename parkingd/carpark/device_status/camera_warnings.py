"""Derives the warnings about one camera from the reports of all nodes.

An *outage* means that no node gets the camera's cars: the camera is offline, refused or silent. An
outage is an open fault, so only a later message of the camera ends it. The interval of the camera's
heartbeats is kept in a register, so a camera that does not return from a power cut is missed too.

Each function takes the reports of one camera, the most recently heard first.
"""

from collections.abc import Iterator
from typing import Final

from parkingd.carpark.device_status.alarm_registers import tag
from parkingd.carpark.device_status.contacts import RECURRING
from parkingd.carpark.device_status.exchange import GRACE_MS, NodeReport, ReportExchange
from parkingd.carpark.device_status.machines import Machines
from parkingd.carpark.device_status.open_faults import OpenFaults
from parkingd.carpark.device_status.quality import UNMATCHED, UNREADABLE
from parkingd.core.time.ids import Now
from parkingd.protocol.api.device_refusals import CAUSES, Cause
from parkingd.protocol.api.node_warnings import NOBODY, NodeWarning, WarningKind
from parkingd.protocol.clock.cluster_clock import ClusterClock
from parkingd.protocol.values.limits import DEVICE_CLOCK_TOLERANCE_S
from parkingd.protocol.wire.reports import CameraState, Quality

MISSED_HEARTBEATS: Final = 3

SAME_MESSAGE_MS: Final = 2_000
"""Two nodes that hear a camera within this time may have got the same message, posted to both."""

INTERVAL_TOLERANCE: Final = 1.5
"""The stored interval is replaced when the measured one differs by more than this factor."""


class CameraWarnings:
    """Derives the warnings about cameras. It takes into account that the report of an unreachable
    node may be out of date."""

    def __init__(
        self, clock: ClusterClock, exchange: ReportExchange, machines: Machines, faults: OpenFaults
    ) -> None:
        self._clock = clock
        self._exchange = exchange
        self._machines, self._faults = machines, faults

    def all(self, reports: list[NodeReport[CameraState]], now: Now) -> Iterator[NodeWarning]:
        """The warnings about the camera, the most urgent first."""
        latest = reports[0]
        name = latest.state.name
        yield from self.outages(reports, now)
        for report in self.refusals(reports):
            state = report.state
            # An anonymous sender chooses its name, and each new name would be a journal line.
            known_name = name if state.is_configured or state.has_token else ""
            warning = _refused(known_name, CAUSES[state.cause], report.node, state.refused_sender)
            yield warning._replace(witnesses=NOBODY, is_minor=_is_stray(state, reports))
        quality = self.quality(reports)
        subject = f"quality {name}"
        if quality.worse == UNREADABLE:
            self._faults.open(subject, UNREADABLE)
        elif quality.reads_well:
            self._faults.close(subject)
        if self._faults.get(subject):
            yield WarningKind.CAMERA_UNREADABLE.of(name=name)
        elif quality.worse == UNMATCHED:
            yield WarningKind.CAMERA_UNMATCHED.of(name=name)
        offset_s = round((clock_offset_ms(reports) or 0) / 1000)
        if abs(offset_s) > DEVICE_CLOCK_TOLERANCE_S and self._exchange.is_current(latest.node):
            way = "fast" if offset_s > 0 else "slow"
            yield WarningKind.CAMERA_CLOCK.of(name=name, count=abs(offset_s), way=way)

    def outages(self, reports: list[NodeReport[CameraState]], now: Now) -> Iterator[NodeWarning]:
        """The warnings that mean that no node gets the camera's cars."""
        if any(it.is_configured for it in _states(reports)):
            name = reports[0].state.name
            yield from self._offline(name, reports, now)
            yield from self._refused_everywhere(name, reports, now)
            yield from self._silent(name, reports, now)

    def _offline(
        self, name: str, reports: list[NodeReport[CameraState]], now: Now
    ) -> Iterator[NodeWarning]:
        subject = f"offline {name}"
        latest = next(self._current_states(reports), None)
        if latest is not None and latest.is_offline:
            self._faults.open(subject, "offline", latest.heard_ms)
        elif latest is not None:
            self._faults.close_if_older(subject, latest.accepted_ms, now)
        if self._faults.get(subject):
            warning = WarningKind.CAMERA_OFFLINE.of(name=name)
            yield warning._replace(may_be_restart=True)

    def _refused_everywhere(
        self, name: str, reports: list[NodeReport[CameraState]], now: Now
    ) -> Iterator[NodeWarning]:
        faults = self._faults
        subject = f"refused {name}"
        for report in self.refusals(reports):
            state = report.state
            cause = CAUSES[report.state.cause]
            others = [it for it in reports if it is not report]
            seen_ms = state.refused_ms - SAME_MESSAGE_MS
            if _accepted_ms(others, cause) < seen_ms and not _is_stray(state, reports):
                faults.open(subject, f"{cause.code} {report.node} {state.refused_sender}", seen_ms)
                yield _refused(name, cause, report.node, state.refused_sender)
                return
        match faults.get(subject).split(" ", 2):
            case [code, node, sender] if code in CAUSES:
                faults.close_if_older(subject, _accepted_ms(reports, CAUSES[code]), now)
                if faults.get(subject):
                    yield _refused(name, CAUSES[code], node, sender)

    def _silent(
        self, name: str, reports: list[NodeReport[CameraState]], now: Now
    ) -> Iterator[NodeWarning]:
        subject = f"silent {name}"
        interval_ms = self.interval_ms(reports)
        quiet_ms = now.mono_ms - max(it.heard_mono_ms for it in reports)
        if interval_ms and quiet_ms > _silence_ms(interval_ms) and self._would_hear(reports, now):
            seen_ms = self._clock.cluster_time_ms(now) - _silence_ms(interval_ms) // 2
            self._faults.open(subject, "silent", seen_ms)
        else:
            self._faults.close_if_older(subject, _accepted_ms(reports), now)
        if self._faults.get(subject):
            warning = WarningKind.CAMERA_SILENT.of(name=name)
            yield warning._replace(age_ms=quiet_ms, may_be_restart=True)

    def _would_hear(self, reports: list[NodeReport[CameraState]], now: Now) -> bool:
        """Whether this node would learn of a heartbeat if the camera sent one. It would not if the
        camera posts to the other side of a partition."""
        latest = reports[0]
        if self._machines.has_unheard_holder:
            return False
        if self._exchange.is_current(latest.node):
            return self._exchange.is_current(latest.node, now)
        return not self._machines.answers(latest.node)

    def interval_ms(self, reports: list[NodeReport[CameraState]]) -> int:
        """The interval of the camera's heartbeats; 0 if it is unknown, or if the camera now sends
        only other messages. A clearly different measurement replaces the interval in the
        register."""
        states = sorted(_states(reports), key=lambda it: -it.heartbeat_ms)
        registers = self._faults.registers
        key = "i" + tag(states[0].name, 13)
        stored_text = registers.get(key)
        stored_ms = int(stored_text) if stored_text.isdecimal() else 0
        interval_ms = next((it.interval_ms for it in states if it.interval_ms), stored_ms)
        latest = max(states, key=lambda it: it.accepted_ms)
        without_since_ms = max(states[0].heartbeat_ms, latest.first_without_heartbeat_ms)
        if without_since_ms and latest.accepted_ms - without_since_ms > _silence_ms(interval_ms):
            interval_ms = 0
        if max(interval_ms, stored_ms) > min(interval_ms, stored_ms) * INTERVAL_TOLERANCE:
            registers.put(key, str(interval_ms))
        return interval_ms

    def quality(self, reports: list[NodeReport[CameraState]]) -> Quality:
        """How well the camera reads. Every node counts all cars, so the report with the most cars
        is used."""
        return max((it.quality for it in self._current_states(reports)), default=Quality())

    def refusals(self, reports: list[NodeReport[CameraState]]) -> Iterator[NodeReport[CameraState]]:
        """The reports in which a node has refused the camera's message, and an operator must act. A
        report is left out if another node has accepted the camera since."""
        for report in reports:
            cause = CAUSES.get(report.state.cause)  # A later version may know more causes.
            if cause and report.state.needs_action and self._exchange.is_current(report.node):
                others = [it for it in reports if it is not report]
                if _accepted_ms(others, cause) <= report.state.refused_ms + SAME_MESSAGE_MS:
                    yield report

    def _current_states(self, reports: list[NodeReport[CameraState]]) -> Iterator[CameraState]:
        return (it.state for it in reports if self._exchange.is_current(it.node))


def clock_offset_ms(reports: list[NodeReport[CameraState]]) -> int | None:
    """How far the camera's clock was ahead when it last gave its time."""
    offsets = (it.clock_offset_ms for it in _states(reports))
    return next((it for it in offsets if it is not None), None)


def _states(reports: list[NodeReport[CameraState]]) -> list[CameraState]:
    return [it.state for it in reports]


def _silence_ms(interval_ms: int) -> int:
    return MISSED_HEARTBEATS * interval_ms + GRACE_MS


def _accepted_ms(reports: list[NodeReport[CameraState]], cause: Cause | None = None) -> int:
    """When a node last accepted a message of the camera. With ``cause``, a message counts only if
    it proves that this cause of refusal is gone."""
    needs_car = cause is not None and cause.is_about_content
    return max((it.car_ms if needs_car else it.accepted_ms for it in _states(reports)), default=0)


def _is_stray(refused: CameraState, reports: list[NodeReport[CameraState]]) -> bool:
    """Whether a refusal may be an accident: a garbled message, or a test from another computer."""
    if refused.refusals >= RECURRING:
        return False
    senders = {it.accepted_sender for it in _states(reports) if it.accepted_sender}
    is_camera = refused.is_configured and (not senders or refused.refused_sender in senders)
    return CAUSES[refused.cause].is_about_content or not is_camera


def _refused(name: str, cause: Cause, node: str, sender: str) -> NodeWarning:
    camera = f"camera {name}" if name else "a camera"
    return WarningKind.CAMERA_REFUSED.of(
        name=node, camera=camera, device=name, sender=sender, reason=cause.text, hint=cause.hint
    )
