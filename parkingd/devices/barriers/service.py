"""Executes the node's orders for barriers and signs, and reports each result as a fact.

Each device has its own threads for commands, so a device that hangs delays no other one. Its reads
have a further thread, so that a pulse never waits for a read. Every order is tried once; only the
node repeats.
"""

import asyncio
from collections.abc import Callable, Iterable
from concurrent.futures import Future, ThreadPoolExecutor, wait
from functools import partial
from typing import Final

from parkingd.core.lot.devices import MQTT, NO_DEVICES, Devices, Display, Relay
from parkingd.devices.barriers.command import CommandRelay
from parkingd.devices.barriers.drivers import Driver, driver_of
from parkingd.devices.barriers.failure import DeviceError
from parkingd.devices.barriers.mqtt_relay import MqttCommand, MqttRelay, without_broker
from parkingd.devices.barriers.read_result import ReadResult
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.protocol.api.effects import (
    CheckSign,
    DeviceOrder,
    LightLamp,
    Pulse,
    ShowNumber,
    SignOrder,
)
from parkingd.protocol.api.facts import BarrierAnswered, EndpointChecked, Fact
from parkingd.system.clock import boot_ms

READ_START_MS: Final = 500
"""The time in which a read must be sent. A pulse has the same time, so a read shows whether that is
enough for the device."""

PULSES_MAX: Final = 4
"""How many pulses may await the responses of one slow relay. A sign has one write at a time, so
that its writes stay in order."""

HEAD_START_S: Final = 0.002
"""The event loop waits this long for a write while no other order is pending. Otherwise the thread
of the device would wait for the interpreter after each system call."""

type Device = Relay | Display | CommandRelay
type Result = Callable[[BarrierFault | None, str, bool | None], Fact]
"""Makes the fact for an order from its fault, the detail, and the output that was read."""


class _Worker:
    """The driver of one device, and its threads. They start with their first request."""

    def __init__(self, driver: Driver, writes_max: int) -> None:
        self._driver = driver
        self._writer = ThreadPoolExecutor(writes_max, "device-write")
        self._reader = ThreadPoolExecutor(1, "device-read")

    def start(self, value: int | None, not_after_ms: int) -> Future[ReadResult | None]:
        """Write this value to the device. If the value is None, only query the device."""
        if value is None:
            return self._reader.submit(self._driver.read, not_after_ms)
        return self._writer.submit(self._driver.write, value, not_after_ms)

    def close(self) -> None:
        """End the threads after their pending requests."""
        self._writer.shutdown(wait=False)
        self._reader.shutdown(wait=False)


class BarrierService:
    """The barriers and signs of one daemon. Its methods and ``observe`` run on the event loop."""

    def __init__(
        self,
        commands: Iterable[CommandRelay],
        observe: Callable[[Fact], None],
        send_mqtt: Callable[[MqttCommand], None] = without_broker,
    ) -> None:
        """``send_mqtt`` is called on the thread of a relay."""
        self._send_mqtt = send_mqtt
        self._commands = {relay.gate: relay for relay in commands}
        self._observe = observe
        self._devices = NO_DEVICES
        self._workers: dict[Device, _Worker] = {}
        self._pending: dict[asyncio.Future[ReadResult | None], Result] = {}

    def submit(self, order: DeviceOrder, devices: Devices) -> None:
        """Start to execute an order. ``devices`` have their passwords unsealed."""
        if devices is not self._devices:
            self._devices = devices
            for gone in self._workers.keys() - {*devices.endpoints(), *self._commands.values()}:
                self._workers.pop(gone).close()
        if isinstance(order, SignOrder):
            if (sign := devices.signs.get(order.name)) is not None:
                self._start_sign(sign, order)
            return
        relay = self._commands.get(order.gate) or devices.barrier(order.gate)
        answer = partial(BarrierAnswered, order.number)
        if relay is None:
            unknown = answer(BarrierFault.UNREACHABLE, "it is not set up")
            asyncio.get_running_loop().call_soon(self._observe, unknown)
        elif isinstance(order, Pulse):
            self._start(relay, order.length_ms, order.not_after_ms, answer)
        else:
            extra_ms = relay.handshake_ms if isinstance(relay, Relay) else 0
            self._start(relay, None, boot_ms() + READ_START_MS + extra_ms, answer)

    def close(self) -> None:
        """Drop the orders that have not begun. A running program may finish its pulse."""
        for request in self._pending:
            request.cancel()
        for worker in self._workers.values():
            worker.close()

    def _driver_of(self, device: Device) -> Driver:
        if isinstance(device, CommandRelay):
            return device
        if isinstance(device, Relay) and device.kind == MQTT:
            return MqttRelay(device, self._send_mqtt)
        return driver_of(device)

    def _start_sign(self, sign: Relay | Display, order: SignOrder) -> None:
        def result(fault: BarrierFault | None, detail: str, _is_on: bool | None) -> Fact:
            return EndpointChecked(sign.name, fault, detail)

        match order:
            case ShowNumber():
                self._start(sign, order.number, order.not_after_ms, result)
            case LightLamp():
                self._start(sign, order.length_ms, order.not_after_ms, result)
            case CheckSign():
                self._start(sign, None, order.not_after_ms, result)

    def _start(self, device: Device, value: int | None, not_after_ms: int, result: Result) -> None:
        if device not in self._workers:
            writes_max = 1 if device in self._devices.signs.values() else PULSES_MAX
            self._workers[device] = _Worker(self._driver_of(device), writes_max)
        started = self._workers[device].start(value, not_after_ms)
        if value is not None and not self._pending:
            wait([started], HEAD_START_S)
        request = asyncio.wrap_future(started)
        self._pending[request] = result
        request.add_done_callback(self._report)

    def _report(self, request: asyncio.Future[ReadResult | None]) -> None:
        result = self._pending.pop(request)
        if request.cancelled():
            return
        try:
            found = request.result() or ReadResult()
        except DeviceError as error:
            self._observe(result(error.fault, str(error), None))
        else:
            self._observe(result(None, found.remark, found.is_on))
