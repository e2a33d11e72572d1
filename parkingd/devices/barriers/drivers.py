"""The drivers, which turn an order for a relay or a sign into the request of its kind."""

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Protocol

from parkingd.core.lot.devices import Display, HttpRequest, Relay
from parkingd.devices.barriers import modbus
from parkingd.devices.barriers.connection import Connector
from parkingd.devices.barriers.failure import DeviceError
from parkingd.devices.barriers.http_client import HttpClient
from parkingd.devices.barriers.placeholders import filled_request, lengths
from parkingd.devices.barriers.presets import (
    HINTS,
    HTTP_PRESETS,
    WAVESHARE_PULSE_COIL,
    WAVESHARE_STEP_MS,
    WAVESHARE_UNIT,
)
from parkingd.devices.barriers.read_result import ReadResult
from parkingd.protocol.api.device_refusals import BarrierFault


class Driver(Protocol):
    """The two requests of a device. Both block, and raise DeviceError unless it confirms."""

    def write(self, value: int, not_after_ms: int, /) -> None:
        """Close a relay for ``value`` milliseconds, or show ``value`` on a display."""

    def read(self, not_after_ms: int, /) -> ReadResult | None:
        """Query the device without switching it. Returns None if there is nothing to report."""


def driver_of(device: Relay | Display) -> Driver:
    """The driver of a device to which the node connects directly."""
    if isinstance(device, Relay) and (device.http or device.kind in HTTP_PRESETS):
        client = HttpClient(device)
        return _AfreshAfterFailure(_HttpRelay(client, device), client.start_afresh)
    connector = Connector(device)
    if isinstance(device, Display):
        return _AfreshAfterFailure(_ModbusDisplay(connector, device), connector.start_afresh)
    return _AfreshAfterFailure(_Waveshare(connector, int(device.relay)), connector.start_afresh)


@dataclass(frozen=True, slots=True)
class _AfreshAfterFailure:
    """Wraps a driver. After a failure, it drops the device's cached address and login nonce.

    The error does not always show that one of the two is outdated. For example, a Shelly relay
    whose table of nonces is full answers every request that has an expired nonce with status 429.
    """

    driver: Driver
    start_afresh: Callable[[], None]

    def write(self, value: int, not_after_ms: int) -> None:
        with self._watched():
            self.driver.write(value, not_after_ms)

    def read(self, not_after_ms: int) -> ReadResult | None:
        with self._watched():
            return self.driver.read(not_after_ms)

    @contextmanager
    def _watched(self) -> Iterator[None]:
        try:
            yield
        except DeviceError as error:
            # A late request was not sent. With a slow device, only the kept challenge lets the
            # next one be in time.
            if error.fault is not BarrierFault.TOO_LATE:
                self.start_afresh()
            raise


class _HttpRelay:
    def __init__(self, client: HttpClient, relay: Relay) -> None:
        self._relay = relay
        self._command = relay.http or HTTP_PRESETS[relay.kind]
        self._client = client

    def write(self, length_ms: int, not_after_ms: int) -> None:
        command = self._command
        if (greeting := self._relay.greeting) is not None:
            try:
                self._client.send(self._filled(greeting, 0), not_after_ms)
            except DeviceError as error:
                if error.fault is not BarrierFault.REJECTED:  # A wrong path must stop no car.
                    raise
        request = self._filled(command.pulse, length_ms)
        self._check(self._client.send(request, not_after_ms, command.status), command.pulsed)

    def read(self, not_after_ms: int) -> ReadResult:
        command, client = self._command, self._client
        try:
            if command.read is None:
                client.reach(not_after_ms)
                return ReadResult("only the connection is tested, because `check` is not set")
            body = client.send(self._filled(command.read, 0), not_after_ms)
            self._check(body, command.state)
        except DeviceError as error:
            hint = HINTS.get((self._relay.kind, error.fault))
            explained = DeviceError(error.fault, f"{error}; {hint}") if hint else error
            raise client.with_fingerprint(explained, not_after_ms) from None
        return ReadResult(is_on=None if command.on is None else bool(re.search(command.on, body)))

    def _filled(self, request: HttpRequest, length_ms: int) -> HttpRequest:
        relay = self._relay
        values = {"user": relay.user, "password": relay.password or "", **lengths(length_ms)}
        if relay.http is None:
            values["relay"] = str(relay.relay)
        target = request.target + (self._command.login if relay.password else "")
        return filled_request(request._replace(target=target), values)

    def _check(self, body: str, expected: str) -> None:
        if self._command.login_rejected and re.search(self._command.login_rejected, body):
            raise DeviceError(BarrierFault.UNAUTHORIZED)
        if not re.search(expected, body):
            raise DeviceError(BarrierFault.REJECTED, "the response is not a confirmation")


@dataclass(frozen=True, slots=True)
class _Waveshare:
    connector: Connector
    relay: int

    def write(self, length_ms: int, not_after_ms: int) -> None:
        coil = WAVESHARE_PULSE_COIL + self.relay
        steps = max(1, length_ms // WAVESHARE_STEP_MS)
        request = modbus.ModbusRequest(WAVESHARE_UNIT, modbus.WRITE_COIL, coil, steps)
        modbus.call(self.connector, request, not_after_ms)

    def read(self, not_after_ms: int) -> ReadResult:
        is_on = modbus.read_coil(self.connector, WAVESHARE_UNIT, self.relay, not_after_ms)
        return ReadResult(is_on=is_on)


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
        request = modbus.ModbusRequest(self.display.unit, function, self.display.register, value)
        modbus.call(self.connector, request, not_after_ms)
