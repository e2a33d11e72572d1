"""A relay that stays on is a warning, and one that a pulse or a hold has switched on is none."""

from itertools import count

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import ApplyDevices, DeviceTables
from parkingd.carpark.api.outcomes import Change, DeviceList, EndpointList
from parkingd.core.lot.device_tables import text_of
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.protocol.api.effects import BarrierOrder, Pulse
from parkingd.protocol.api.facts import BarrierAnswered
from tests.support.scripted import Box, Stage
from tests.support.watching import status
from tests.unit.carpark.health.car_park import CarPark

pytestmark = pytest.mark.slow

CODE = "relay_stays_on"


class Lane:
    """An exit whose relay reports its output. The first node owns the gate."""

    def __init__(self, names: str = "ab", own_ms: int = 0, **keys: object) -> None:
        """``own_ms``: how long the device stays on for a pulse, whatever length it is sent."""
        self.stage = Stage()
        self.boxes = self.stage.found(*names, gates=1)
        self.is_stuck = False
        self.cut_off: set[str] = set()
        """The nodes that do not reach the relay."""
        self.blind: set[str] = set()
        """The nodes whose reads do not report the output."""
        self.pulses = self.reads = self._on_until_ms = 0
        self.has_warned = False
        self._own_ms, self._cars = own_ms, count(1)
        for box in self.boxes:
            box.on_order = self._execute
        barrier = {"kind": "shelly", "host": "relay", "input": "open-only"} | keys
        table = text_of({"direction": "out", "barrier": barrier})
        self.boxes[0].submit(ApplyDevices(DeviceTables({"gates.1": table})))
        self.wait(3)

    def _execute(self, box: Box, order: BarrierOrder) -> None:
        now_ms = self.stage.mono_ms
        if box.name in self.cut_off:
            box.observe(BarrierAnswered(order.number, BarrierFault.UNREACHABLE))
        elif isinstance(order, Pulse):
            self.pulses += 1
            self._on_until_ms = now_ms + (self._own_ms or order.length_ms)
            box.observe(BarrierAnswered(order.number))
        else:
            self.reads += 1
            is_on = None if box.name in self.blind else self.is_stuck or now_ms < self._on_until_ms
            box.observe(BarrierAnswered(order.number, is_on=is_on))

    @property
    def warning_nodes(self) -> str:
        return "".join(it.name for it in self.boxes if it.runs and CODE in status(it).warning_codes)

    def wait(self, seconds: int) -> None:
        for _ in range(seconds):
            self.stage.pass_ms(1_000)
            self.has_warned |= bool(self.warning_nodes)

    def cars(self, number: int, every_s: int) -> None:
        for _ in range(number):
            plate = f"CAR{next(self._cars) ** 3}"
            self.boxes[0].submit(parse_command("exit", {"plate": plate, "gate": 1}))
            self.wait(every_s)

    def set_mode(self, mode: str) -> None:
        self.boxes[0].ask(parse_command("set_mode", {"gate": 1, "mode": mode}), Change)

    def test(self) -> list[str]:
        """The state at each node, as `devices test` shows it."""
        box = self.boxes[0]
        handle = box.submit(parse_command("device_check", {"gate": 1}))
        self.wait(2)
        answer = box.answer(handle)
        assert isinstance(answer, EndpointList)
        return [it.state for it in answer.items]


def test_a_relay_that_stays_on_is_a_warning_until_it_is_read_as_off() -> None:
    lane = Lane()
    lane.is_stuck = True
    assert (lane.test(), lane.warning_nodes) == (["on", "on"], "")
    lane.wait(20)
    assert lane.warning_nodes == "ab"
    devices = lane.boxes[1].ask(parse_command("devices", {}), DeviceList)
    assert [it.state for it in devices.items] == ["on", "on"]
    lane.is_stuck = False
    lane.wait(8)
    assert (lane.test(), lane.warning_nodes, lane.pulses) == (["ok", "ok"], "", 0)


def test_a_relay_that_stays_on_gets_its_pulses_and_stops_no_lane() -> None:
    lane = Lane()
    before = status(lane.boxes[0])
    lane.is_stuck = True
    lane.wait(50)
    lane.cars(3, every_s=1)
    assert (lane.pulses, lane.test()) == (3, ["on", "on"])
    after = status(lane.boxes[0])
    assert set(after.warning_codes) - set(before.warning_codes) == {CODE}
    assert after.failover == before.failover


@pytest.mark.parametrize("every_s", [3, 5, 30])
def test_on_a_busy_lane_only_a_stuck_relay_is_a_warning(every_s: int) -> None:
    lane = Lane()
    lane.wait(26)  # The periodic read then meets a pulse.
    lane.cars(90 // every_s, every_s)
    assert not lane.has_warned
    lane.is_stuck = True
    lane.cars(60 // every_s, every_s)
    assert lane.warning_nodes == "ab"


@pytest.mark.parametrize(
    ("own_ms", "keys", "every_s"),
    [
        (0, {"pulse_ms": 10_000}, 9),
        (8_000, {"kind": "esphome", "relay": "gate"}, 7),
        (25_000, {"kind": "hikvision"}, 20),
    ],
)
def test_long_pulses_that_overlap_are_no_warning(own_ms: int, keys: dict, every_s: int) -> None:
    lane = Lane(own_ms=own_ms, **keys)
    lane.cars(80 // every_s, every_s)
    assert lane.test() == ["ok", "ok"]
    lane.wait(40)
    assert not lane.has_warned


def test_a_hold_and_the_seconds_after_it_are_no_warning_and_cost_no_reads() -> None:
    lane = Lane()
    lane.set_mode("open")
    lane.reads = 0
    lane.wait(90)
    assert lane.reads == 2 * 3
    lane.set_mode("auto")
    assert [lane.test() for _ in range(8)] == [["ok", "ok"]] * 8
    assert not lane.has_warned


def test_the_pulses_of_an_owner_that_cannot_read_the_output_explain_it() -> None:
    lane = Lane(pulse_ms=10_000)
    lane.blind = {"a"}
    lane.cars(8, every_s=9)
    assert not lane.has_warned
    lane.is_stuck = True
    lane.wait(50)
    assert (lane.warning_nodes, lane.test()) == ("ab", ["on", "on"])


def test_pulses_beyond_a_partition_are_no_warning_and_a_stuck_relay_is_still_found() -> None:
    lane = Lane(pulse_ms=10_000)
    lane.stage.partition("a")
    lane.cars(10, every_s=9)
    lane.wait(20)
    assert not lane.has_warned
    lane.boxes[0].stop()
    lane.is_stuck = True
    lane.wait(160)
    assert lane.warning_nodes == "b"


def test_a_hold_beyond_a_short_partition_is_no_warning_after_it() -> None:
    lane = Lane()
    lane.stage.partition("a")
    lane.wait(10)
    lane.set_mode("open")
    lane.wait(70)
    lane.stage.heal()
    lane.wait(70)
    assert not lane.has_warned


def test_neither_a_restart_nor_a_lost_connection_ends_the_warning() -> None:
    lane = Lane("a")
    lane.is_stuck = True
    lane.wait(50)
    lane.cut_off = {"a"}
    (box,) = lane.boxes
    box.persist()
    box.stop()
    box.start()
    lane.wait(20)
    assert (lane.warning_nodes, lane.test()) == ("a", ["failed"])


def test_the_recipients_get_one_message_and_its_all_clear() -> None:
    park = CarPark()
    holders = set(park.holders)
    park.fail("relay timer")
    park.wait(110)
    assert park.titles == ["The relay of gate 1 stays on, so the barrier may be open to every car"]
    assert (park.car(), park.codes, park.holders) == (True, {CODE}, holders)
    park.repair()
    park.wait(120)
    assert park.titles[1:] == ["resolved: the relay of gate 1 no longer stays on"]
    assert park.codes == set()
