"""The kinds of network relays: for each, the request that pulses and the request that only reads.

A pulse is one request that the device ends by itself, so a node that dies leaves no relay closed.
No preset has a request that switches off, toggles or closes.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Final, Protocol
from urllib.parse import quote

from parkingd.core.lot.devices import STILL_SEALED, Display, Relay
from parkingd.devices.barriers import modbus
from parkingd.devices.barriers.connection import Connector
from parkingd.devices.barriers.failure import DeviceError
from parkingd.devices.barriers.http_client import HttpClient, HttpRequest
from parkingd.protocol.api.device_refusals import BarrierFault

WAVESHARE_PULSE_COIL: Final = 0x0200
"""The address of the coil "flash on" of the first relay. Its value is a time."""
WAVESHARE_STEP_MS: Final = 100
WAVESHARE_UNIT: Final = 1


class Driver(Protocol):
    """The two requests of a device. Both block, and raise DeviceError unless it confirms."""

    def write(self, value: int, not_after_ms: int, /) -> None:
        """Close a relay for ``value`` milliseconds, or show ``value`` on a display."""

    def read(self, not_after_ms: int, /) -> None:
        """Read the device without switching it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpPreset:
    """The requests of a relay that speaks HTTP. In a target, ``{relay}`` is the relay, and ``{ms}``
    and ``{s}`` are the length of the pulse."""

    pulse: HttpRequest
    pulsed: str
    """A pattern that the body of the response must contain. Many devices report an error with the
    status 200."""
    read: HttpRequest
    state: str
    """The pattern for the response to ``read``."""
    login: str = ""
    """The end of each target, if the device takes its password there."""
    login_rejected: str | None = None
    """The pattern of a body that rejects this login."""


HTTP_PRESETS: Final = {
    "shelly": HttpPreset(
        pulse=HttpRequest("GET", "/rpc/Switch.Set?id={relay}&on=true&toggle_after={s}"),
        pulsed=r'"was_on"\s*:',
        read=HttpRequest("GET", "/rpc/Switch.GetStatus?id={relay}"),
        state=r'"output"\s*:',
    ),
    "shelly1": HttpPreset(
        pulse=HttpRequest("GET", "/relay/{relay}?turn=on&timer={s}"),
        pulsed=r'"ison"\s*:\s*true',
        read=HttpRequest("GET", "/relay/{relay}"),
        state=r'"ison"\s*:',
    ),
    # `Power On` would leave the relay closed on a device whose PulseTime is not set.
    "tasmota": HttpPreset(
        pulse=HttpRequest("GET", "/cm?cmnd=TimedPower{relay}%20{ms}"),
        pulsed=r'"POWER\d*"\s*:\s*"(?!OFF")',
        read=HttpRequest("GET", "/cm?cmnd=Power{relay}"),
        state=r'"POWER\d*"\s*:',
        login="&user={user}&password={password}",
        login_rejected=r"Need user=",
    ),
    "esphome": HttpPreset(
        pulse=HttpRequest("POST", "/switch/{relay}/turn_on"),
        pulsed=r"\A\s*\Z",
        read=HttpRequest("GET", "/switch/{relay}"),
        state=r'"state"\s*:',
    ),
    "axis": HttpPreset(
        pulse=HttpRequest("GET", "/axis-cgi/io/port.cgi?action={relay}%3A%2F{ms}%5C"),
        pulsed=r"\A\s*(OK\s*)?\Z",
        read=HttpRequest("GET", "/axis-cgi/io/port.cgi?checkactive={relay}"),
        state=r"port\d+=",
    ),
    "hikvision": HttpPreset(
        pulse=HttpRequest(
            "PUT",
            "/ISAPI/Parking/channels/{relay}/barrierGate",
            "<BarrierGate><ctrlMode>open</ctrlMode></BarrierGate>",
        ),
        pulsed=r"<statusCode>\s*[01]\s*</statusCode>",
        read=HttpRequest("GET", "/ISAPI/Parking/channels/{relay}/barrierGate/barrierGateStatus"),
        state=r"<barrierGateStatus",
    ),
    # No request for the state of the barrier is known, so the read proves only the login.
    "dahua": HttpPreset(
        pulse=HttpRequest(
            "GET", "/cgi-bin/trafficSnap.cgi?action=openStrobe&channel={relay}&info.openType=Normal"
        ),
        pulsed=r"\A\s*OK\s*\Z",
        read=HttpRequest("GET", "/cgi-bin/magicBox.cgi?action=getDeviceType"),
        state=r"type=",
    ),
}


def driver_of(device: Relay | Display) -> Driver:
    """The driver of a device on the network."""
    connector = Connector(device.host, device.port)
    if isinstance(device, Display):
        return _ModbusDisplay(connector, device)
    if device.kind in HTTP_PRESETS:
        return _HttpRelay(connector, device)
    return _Waveshare(connector, int(device.relay))


class _HttpRelay:
    def __init__(self, connector: Connector, relay: Relay) -> None:
        self._relay = relay
        self._preset = HTTP_PRESETS[relay.kind]
        self._client = HttpClient(connector, relay.user, relay.password or "")

    def write(self, length_ms: int, not_after_ms: int) -> None:
        self._send(self._preset.pulse, self._preset.pulsed, length_ms, not_after_ms)

    def read(self, not_after_ms: int) -> None:
        self._send(self._preset.read, self._preset.state, 0, not_after_ms)

    def _send(self, request: HttpRequest, expected: str, length_ms: int, not_after_ms: int) -> None:
        relay, preset = self._relay, self._preset
        if relay.password is None:
            raise DeviceError(BarrierFault.UNAUTHORIZED, STILL_SEALED)
        target = (request.target + (preset.login if relay.password else "")).format(
            relay=quote(str(relay.relay), safe=""),
            ms=length_ms,
            s=f"{length_ms / 1000:g}",
            user=quote(relay.user, safe=""),
            password=quote(relay.password, safe=""),
        )
        body = self._client.send(request._replace(target=target), not_after_ms)
        if preset.login_rejected is not None and re.search(preset.login_rejected, body):
            raise DeviceError(BarrierFault.UNAUTHORIZED)
        if not re.search(expected, body):
            raise DeviceError(BarrierFault.REJECTED, "the response is not a confirmation")


@dataclass(frozen=True, slots=True)
class _Waveshare:
    connector: Connector
    relay: int

    def write(self, length_ms: int, not_after_ms: int) -> None:
        coil, steps = WAVESHARE_PULSE_COIL + self.relay, max(1, length_ms // WAVESHARE_STEP_MS)
        request = modbus.Request(WAVESHARE_UNIT, modbus.WRITE_COIL, coil, steps)
        modbus.call(self.connector, request, not_after_ms)

    def read(self, not_after_ms: int) -> None:
        request = modbus.Request(WAVESHARE_UNIT, modbus.READ_COILS, self.relay, 1)
        modbus.call(self.connector, request, not_after_ms)


@dataclass(frozen=True, slots=True)
class _ModbusDisplay:
    connector: Connector
    display: Display

    def write(self, number: int, not_after_ms: int) -> None:
        self._call(modbus.WRITE_REGISTER, min(number, modbus.VALUE_MAX), not_after_ms)

    def read(self, not_after_ms: int) -> None:
        try:
            self._call(modbus.READ_REGISTERS, 1, not_after_ms)
        except DeviceError as error:
            if error.fault is not BarrierFault.REJECTED:  # A register may be write-only.
                raise

    def _call(self, function: int, value: int, not_after_ms: int) -> None:
        request = modbus.Request(self.display.unit, function, self.display.register, value)
        modbus.call(self.connector, request, not_after_ms)
