"""Turns the contacts of devices with this node into its own reports, log lines and counts.

Each configured device has one report. A *stranger* is a sender that names no configured device.
Senders choose their names, so there can be any number of strangers. At most `STRANGERS_MAX` of them
have a report, and those without a valid token are dropped first.

When the node refuses a message, that refusal is *open* until one of these happens:

- the same sender is accepted under the same name;
- the same sender or the same name is accepted, and no refusal follows for `SUPERSEDED_MS`;
- no refusal follows for `OPEN_MS`, or `ANONYMOUS_OPEN_MS` if the sender is anonymous.

An open refusal needs action, unless its sender is *anonymous*: a stranger without a valid token may
be a port scanner. An anonymous refusal needs action only if it recurs, and if the sender may be a
configured device.
"""

from collections import Counter
from dataclasses import dataclass, field
from typing import Final

from parkingd.carpark.device_status.exchange import ReportExchange
from parkingd.carpark.device_status.heartbeat_interval import HeartbeatInterval
from parkingd.carpark.device_status.quality import ReadingQuality
from parkingd.core.lot.devices import CameraPlace
from parkingd.core.time.ids import Now
from parkingd.protocol.api.device_refusals import CAUSES, Cause
from parkingd.protocol.api.effects import Level
from parkingd.protocol.api.facts import Content, DeviceContact, DevicesConfigured
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values.limits import CAMERA_REPORTS_MAX, NAME_LENGTH_MAX
from parkingd.protocol.wire.layout import shortened
from parkingd.protocol.wire.reports import CameraState, Ignored

STRANGERS_MAX: Final = 8

RECURRING: Final = 3
"""This many refusals in a row show a real fault, and not a stray message."""

FILTERED_MAX: Final = 10
"""The number of filtered messages after which a camera's table is taken to be wrong. It applies
only while the camera has reported no car, and the messages do not look like heartbeats."""

SUPERSEDED_MS: Final = 15_000
OPEN_MS: Final = 3_600_000
"""How long a refusal stays open if no other follows. If halved, the warning comes and goes at a
quiet gate. If doubled, the warning about a mistyped test stays too long."""
ANONYMOUS_OPEN_MS: Final = 300_000


@dataclass(slots=True)
class _Device:
    """The state of one device that this node keeps to itself, in addition to the report."""

    slot: int
    rhythm: HeartbeatInterval = field(default_factory=HeartbeatInterval)
    filtered: int = 0
    """The number of messages that the device's table has left out."""
    refusals: int = 0
    """The number of refusals since one was last closed; 0: none is open."""
    refused_ms: int = 0
    """The time of the last refusal. This field and the next use the monotonic clock."""
    open_until_ms: int = 0
    is_anonymous: bool = False


class DeviceContacts:
    """The devices that contact this node."""

    def __init__(self, shared: NodeContext, exchange: ReportExchange) -> None:
        self._shared = shared
        self._exchange = exchange
        self._configured: dict[tuple[str, str], _Device] = {}
        self._strangers: dict[tuple[str, str, str], _Device] = {}
        """The strangers, by kind, name and sender."""
        self.quality = ReadingQuality()
        self.refusals: Counter[tuple[str, str, str]] = Counter()
        """(kind, name, cause) -> count since the start. The name of a stranger is empty."""

    def configure(self, fact: DevicesConfigured, now: Now) -> None:
        """Create a report for each configured device, even before it is heard. Withdraw the reports
        of the other devices of this kind."""
        for kind, name in list(self._configured):
            if kind == fact.kind and name not in fact.names:
                removed = self._configured.pop((kind, name))
                self._exchange.put(removed.slot, CameraState("", is_configured=False), now)
        taken = {device.slot for device in self._configured.values()}
        slots = range(STRANGERS_MAX, CAMERA_REPORTS_MAX)
        free = (it for it in slots if it not in taken)
        for name in fact.names:
            if (fact.kind, name) in self._configured:
                continue
            slot = next(free, None)
            if slot is not None:
                self._configured[fact.kind, name] = _Device(slot)
                place = fact.places.get(name, CameraPlace())
                state = CameraState(name[:NAME_LENGTH_MAX], is_configured=True, place=place)
                self._exchange.put(slot, state, now)

    def on_contact(self, contact: DeviceContact, now: Now) -> None:
        """Update the report of the device."""
        device = self._configured.get((contact.kind, contact.name))
        if device is None and contact.cause is None:
            return  # The device is beyond `CAMERA_REPORTS_MAX`.
        device = device or self._stranger(contact, now)
        wall_ms = self._shared.clock.cluster_time_ms(now)
        state = self._exchange.own(device.slot, CameraState)
        state = state._replace(heard_ms=wall_ms, sender=contact.sender)
        if contact.clock_offset_ms is not None:
            state = state._replace(clock_offset_ms=contact.clock_offset_ms)
        if contact.content in (Content.OFFLINE, Content.ONLINE, Content.CAR):
            state = state._replace(is_offline=contact.content is Content.OFFLINE)
        is_declared = contact.content is Content.HEARTBEAT
        is_filtered = contact.content is Content.FILTERED
        may_beat = is_declared or is_filtered
        if may_beat and device.rhythm.add(now.mono_ms, is_declared=is_declared):
            state = state._replace(heartbeat_ms=wall_ms, interval_ms=device.rhythm.interval_ms)
        cause = contact.cause
        if is_filtered:
            device.filtered += 1
            if device.filtered >= FILTERED_MAX and not (state.interval_ms or state.car_ms):
                cause = Cause.WRONG_FORMAT
        if cause is None:
            state = self._accepted(device, state, contact, wall_ms)
        else:
            state = self._refused(device, state, contact, cause, now)
        if contact.message and (cause or not device.refusals):  # A refused message stays in view.
            state = state._replace(message=contact.message)
        self._exchange.put(device.slot, state, now)

    def tick(self, now: Now) -> None:
        """Close the refusals that are over, and report how well the cameras read."""
        for device in self._configured.values():
            state = self._exchange.own(device.slot, CameraState)
            if (quality := self.quality.of(state.name, now)) != state.quality:
                self._exchange.put(device.slot, state._replace(quality=quality), now)
        for device in (*self._configured.values(), *self._strangers.values()):
            if device.refusals and now.mono_ms >= device.open_until_ms:
                state = _closed(device, self._exchange.own(device.slot, CameraState))
                self._exchange.put(device.slot, state, now)

    def _stranger(self, contact: DeviceContact, now: Now) -> _Device:
        strangers = self._strangers
        name = contact.name[:NAME_LENGTH_MAX]
        key = (contact.kind, name, contact.sender)
        if key not in strangers:
            slot = len(strangers)
            if slot == STRANGERS_MAX:
                slot = strangers.pop(min(strangers, key=lambda it: _rank(strangers[it]))).slot
            strangers[key] = _Device(slot)
            self._exchange.put(slot, CameraState(name, is_configured=False), now)
        strangers[key].is_anonymous = not contact.has_token
        return strangers[key]

    def _accepted(
        self, device: _Device, state: CameraState, contact: DeviceContact, wall_ms: int
    ) -> CameraState:
        state = state._replace(
            accepted_ms=wall_ms,
            target=contact.target,
            is_direct=contact.is_direct,
            accepted_sender=contact.sender,
        )
        if state.first_without_heartbeat_ms <= state.heartbeat_ms < wall_ms:
            state = state._replace(first_without_heartbeat_ms=wall_ms)
        if cause := contact.ignored:
            readings = 1 + sum(it.readings for it in state.ignored if it.cause == cause)
            others = (it for it in state.ignored if it.cause != cause)
            state = state._replace(ignored=(Ignored(cause, readings, wall_ms), *others))
        is_car = contact.content is Content.CAR
        if is_car:
            state = state._replace(car_ms=wall_ms, plate=contact.plate)
            if contact.detail:
                self._log(device, state, contact, None, contact.detail)
        superseded = [
            it for (_, _, sender), it in self._strangers.items() if sender == contact.sender
        ]
        if device.refusals and (is_car or not CAUSES[state.cause].is_about_content):
            if state.refused_sender == contact.sender:
                state = _closed(device, state)
            superseded.append(device)
        for each in superseded:
            each.open_until_ms = each.refused_ms + SUPERSEDED_MS
        return state

    def _refused(
        self, device: _Device, state: CameraState, contact: DeviceContact, cause: Cause, now: Now
    ) -> CameraState:
        device.refusals += 1
        device.refused_ms = now.mono_ms
        device.open_until_ms = now.mono_ms + (ANONYMOUS_OPEN_MS if device.is_anonymous else OPEN_MS)
        self.refusals[contact.kind, state.name if state.is_configured else "", cause.code] += 1
        detail = shortened(contact.detail)
        self._log(device, state, contact, cause.code, f"{detail or cause.text}; {cause.hint}")
        return state._replace(
            refused_ms=state.heard_ms,
            cause=cause.code,
            detail=detail,
            refused_sender=contact.sender,
            refusals=device.refusals,
            is_open=True,
            needs_action=not device.is_anonymous
            or (device.refusals >= RECURRING and self._may_be_device(contact)),
            has_token=contact.has_token,
        )

    def _log(
        self,
        device: _Device,
        state: CameraState,
        contact: DeviceContact,
        cause: str | None,
        text: str,
    ) -> None:
        key = f"{'' if device.is_anonymous else device.slot} {cause}"
        values = {contact.kind: state.name or None, "sender": contact.sender, "cause": cause}
        self._shared.outbox.notice(
            Level.WARNING, f"{contact.kind}_message", key, **values, warning=text
        )

    def _may_be_device(self, contact: DeviceContact) -> bool:
        """Whether the sender may be one of this node's devices: a device was last heard from this
        address, or no node has heard that device yet."""
        cameras = [report.state for report in self._exchange.reports(CameraState)]
        for kind, name in self._configured:
            senders = {it.sender for it in cameras if it.name == name and it.heard_ms}
            if kind == contact.kind and (not senders or contact.sender in senders):
                return True
        return False


def _closed(device: _Device, state: CameraState) -> CameraState:
    device.refusals = 0
    return state._replace(is_open=False, needs_action=False)


def _rank(stranger: _Device) -> tuple[bool, int]:
    """How important the report about an unconfigured sender is. The number of such reports is
    limited, and the one with the lowest rank is dropped first."""
    return bool(stranger.refusals) and not stranger.is_anonymous, stranger.refused_ms
