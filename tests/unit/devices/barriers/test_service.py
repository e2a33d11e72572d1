"""Each order gets one fact, and no order waits for another device or for a read."""

import asyncio
import threading

import pytest

from parkingd.core.lot.devices import IN, Devices, Lane
from parkingd.devices.barriers import connection
from parkingd.devices.barriers.command import CommandRelay
from parkingd.devices.barriers.service import BarrierService
from parkingd.devices.barriers.stand_in import Received, StandInRelay
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.protocol.api.effects import CheckBarrier, Pulse
from parkingd.protocol.api.facts import BarrierAnswered, Fact
from tests.support.polling import TIMEOUT_S, until_async
from tests.unit.devices.barriers.scripted_device import ScriptedDevice, relay_at, soon


def lanes(*relays: tuple[int, str]) -> Devices:
    return Devices({gate: Lane(IN, relay_at(*it)) for gate, it in enumerate(relays, 1)})


def test_a_pulse_waits_neither_for_a_read_nor_for_another_device(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(connection, "RESPONSE_MS", 60_000)
    facts: list[Fact] = []
    pulses: list[Received] = []
    may_answer = threading.Event()
    monkeypatch.setattr(
        "parkingd.devices.barriers.modbus.read_coil", lambda *_: may_answer.wait() and None
    )

    async def run(devices: Devices) -> None:
        service = BarrierService((), facts.append)
        for order in (Pulse(1, 1, 1_000, soon()), CheckBarrier(2, 2), Pulse(2, 3, 700, soon())):
            service.submit(order, devices)
        try:
            assert await until_async(lambda: facts) == [BarrierAnswered(3)]
        finally:
            may_answer.set()
        await until_async(lambda: len(facts) == 3)
        service.close()

    with (
        ScriptedDevice(lambda _: may_answer.wait()) as hanging,
        StandInRelay("127.0.0.1", 0, pulses.append) as relay,
    ):
        asyncio.run(run(lanes((hanging.port, "shelly"), (relay.port, "waveshare"))))
    assert [(it.kind, it.number, it.value) for it in pulses] == [("waveshare", 0, 700)]


def test_a_pulse_does_not_wait_for_the_response_to_the_last_one(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    both_written = threading.Barrier(2, timeout=TIMEOUT_S)
    facts: list[Fact] = []

    def write(*_: object) -> None:
        both_written.wait()

    async def run() -> None:
        service, devices = BarrierService((), facts.append), lanes((1, "waveshare"))
        for number in (1, 2):
            service.submit(Pulse(1, number, 1_000, soon()), devices)
        await until_async(lambda: len(facts) == 2)
        service.close()

    monkeypatch.setattr("parkingd.devices.barriers.drivers._Waveshare.write", write)
    asyncio.run(run())
    assert set(facts) == {BarrierAnswered(1), BarrierAnswered(2)}


def test_a_command_replaces_the_replicated_barrier_and_a_missing_one_is_reported() -> None:
    facts: list[BarrierAnswered] = []

    async def run() -> None:
        service = BarrierService([CommandRelay(1, ("false",))], facts.append)
        for gate in (1, 2):
            service.submit(Pulse(gate, gate, 1_000, soon()), lanes((relay.port, "shelly")))
        await until_async(lambda: len(facts) == 2)
        service.close()

    with StandInRelay("127.0.0.1", 0, print) as relay:
        asyncio.run(run())
    faults = {it.number: it.fault for it in facts}
    assert faults == {1: BarrierFault.REJECTED, 2: BarrierFault.UNREACHABLE}
