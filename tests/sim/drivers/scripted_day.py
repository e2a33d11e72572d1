"""Plays a day of drivers on scripted nodes, one second at a time.

Scripted nodes have no adapters, so they get each reading as a command, no plate is late, and no
car is reported after it has gone.
"""

from collections import defaultdict
from dataclasses import replace
from random import Random

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import SetRule
from parkingd.carpark.api.notify_commands import AddRecipient
from parkingd.carpark.api.outcomes import Change
from parkingd.core.lot.registers import NEAR_MATCH
from parkingd.devices.barriers.connection import RESPONSE_MS
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.protocol.api.effects import Notify, Pulse
from parkingd.protocol.api.facts import BarrierAnswered, Content
from tests.support.scripted import Box
from tests.support.watching import serves
from tests.unit.carpark.device_status.settings import apply
from tests.unit.carpark.health.car_park import GATE, PEOPLE, A, CarPark
from tools.bench.drivers.judge import Message, Switching
from tools.bench.drivers.plan import (
    ENTRANCE,
    EXIT,
    PASSING_CARS_S,
    ROLLING_S,
    SIDE_ENTRANCE,
    SLOW_RESPONSE_S,
    STREET_ENTRANCE,
    TAG_S,
    Day,
    Driver,
    Trouble,
)

DEVICES = (
    GATE.format(gate=ENTRANCE, way="in", topic=', topic = "plates"')
    + GATE.format(gate=EXIT, way="out", topic="")
    + GATE.format(gate=SIDE_ENTRANCE, way="in", topic="")
    + GATE.format(gate=STREET_ENTRANCE, way="in", topic="")
    + '[mqtt]\nbroker = "10.0.0.5"'
)


class ScriptedDay(CarPark):
    def __init__(self, day: Day) -> None:
        self._day, self._rng = day, Random(0)
        self._troubles: set[Trouble] = set()
        self.switchings: list[Switching] = []
        self.messages: list[Message] = []
        self._responses: dict[int, list[tuple[Box, BarrierAnswered]]] = defaultdict(list)
        super().__init__("broker", ("in", "out", "in", "in"))
        first = self.boxes[A]
        apply(first, DEVICES)
        for it in first.node.state.metadata.devices.recipients:
            if it.name in PEOPLE:
                first.submit(AddRecipient(replace(it, waiting=True), "SEALED"))
        for plate in day.holders:
            self.do("list_add", plate=plate)
        for plate, tag in day.tags.items():
            for key in (plate, f"RFID{tag}"):
                self.do("list_add", plate=key, holder=f"Holder {tag}", permit=f"P{tag}")
        for plate in day.parked:
            first.track(plate)
        for key, value in (("admit", "known"), (NEAR_MATCH, "damaged")):
            first.ask(SetRule(key, value, None), Change)
        self._began_ms = self.stage.mono_ms

    def play(self) -> None:
        """Fill `switchings` and `messages`."""
        for second in range(self._day.end_s):
            self._set_troubles(self._day.troubles_at(second))
            for box, response in self._responses.pop(second, ()):
                box.observe(response)
            for driver in self._day.drivers:
                if driver.at_s <= second < driver.leaves_s:
                    self._act(driver, second - driver.at_s)
            self.wait(1)
            for mail in self.mails[len(self.messages) :]:
                lines = [line for paragraph in mail.paragraphs for line in paragraph]
                self.messages.append(
                    Message(self._now_s, mail.title, mail.tone == "success", lines)
                )

    @property
    def _now_s(self) -> float:
        return (self.stage.mono_ms - self._began_ms) / 1_000

    def _set_troubles(self, troubles: set[Trouble]) -> None:
        begun, ended = troubles - self._troubles, self._troubles - troubles
        self._troubles = troubles
        if Trouble.BROKER_CLOSES in begun:
            self.fail("broker")
        if Trouble.MACHINE_DIES in begun:
            (owner,) = (it for it in self.running if ENTRANCE in serves(it))
            self.fail(f"power of {owner.name}")
        if ended & {Trouble.BROKER_CLOSES, Trouble.MACHINE_DIES}:
            self.repair()
        if Trouble.DISKS_STALL in begun | ended:
            for box in self.boxes.values():
                box.commits = Trouble.DISKS_STALL in ended
            for box in self.running if Trouble.DISKS_STALL in ended else ():
                box.persist()

    def _act(self, driver: Driver, waited_s: int) -> None:
        """Do what the driver does after this time at the gate."""
        if driver.is_read_after_tag and waited_s == TAG_S + ROLLING_S:
            self._read(driver.gate, driver.plate)
        if any(it.gate == driver.gate and it.at_s >= driver.at_s for it in self.switchings):
            return
        if waited_s == 0 or (driver.retry_s and waited_s == driver.late_s + driver.retry_s):
            self._read(driver.gate, driver.reading, driver.candidates)
        elif driver.tag and waited_s == TAG_S:
            self._read(driver.gate, f"RFID{driver.tag}")
        elif driver.passing_cars and waited_s in PASSING_CARS_S:
            self._read(driver.gate, driver.passing_cars[PASSING_CARS_S.index(waited_s)])
        elif driver.at_s + waited_s == driver.dismissed_s:
            self.do("dismiss", gate=driver.gate)

    def _read(self, gate: int, reading: str, candidates: tuple[str, ...] = ()) -> None:
        verb, camera = "exit" if gate == EXIT else "enter", f"gate-{gate}"
        arguments = {"plate": reading, "gate": gate, "request": self._rng.randbytes(16)}
        arguments |= {"camera": camera, "candidates": [it for it in candidates if it.isalnum()]}
        for box in self._post(camera, Content.CAR):
            box.submit(parse_command(verb, arguments))

    def _post(self, camera: str, content: Content) -> list[Box]:
        """The entrance's camera uses the broker, and has no heartbeats. The other cameras post."""
        if camera == f"gate-{ENTRANCE}":
            return super()._post(camera, content) if content is Content.CAR else []
        if Trouble.CAMERA_RESTARTS in self._troubles and camera == f"gate-{EXIT}":
            return []
        self.route = "both"
        boxes = super()._post(camera, content)
        self.route = "broker"
        return boxes

    def _execute(self, box: Box, order) -> None:
        if isinstance(order, Notify):
            super()._execute(box, order)
            return
        troubles = {it for it in self._troubles if it.gate == order.gate}
        if Trouble.RELAY_DROPS_OUT in troubles:
            box.observe(BarrierAnswered(order.number, BarrierFault.UNREACHABLE))
            return
        if isinstance(order, Pulse):
            self.switchings.append(Switching(self._now_s, order.gate))
        if Trouble.RELAY_IS_SLOW in troubles:
            self._respond_late(box, order.number)
        else:
            is_on = None if isinstance(order, Pulse) else Trouble.RELAY_STICKS in troubles
            box.observe(BarrierAnswered(order.number, is_on=is_on))

    def _respond_late(self, box: Box, number: int) -> None:
        delay_s, timeout_s = self._rng.randint(*SLOW_RESPONSE_S), RESPONSE_MS / 1_000
        fault = BarrierFault.NO_ANSWER if delay_s > timeout_s else None
        due_s = round(self._now_s + min(delay_s, timeout_s))
        self._responses[due_s].append((box, BarrierAnswered(number, fault)))
