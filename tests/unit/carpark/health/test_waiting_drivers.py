"""Somebody is told when drivers wait at a lane that works only sometimes, or only for some."""

import pytest

from parkingd.carpark.api.commands import SetRule
from parkingd.protocol.api.device_refusals import CAMERA
from parkingd.protocol.api.facts import Content, DeviceContact, DevicesConfigured
from tests.support.watching import status
from tests.unit.carpark.device_status.settings import apply
from tests.unit.carpark.health.car_park import GATE, A, B, CarPark

pytestmark = pytest.mark.slow

MISSED = "The relay of gate {} has missed several openings, so drivers may have waited"
RELAY_DEAD = "No car gets through gate {}: its barrier does not open"


def drop_out(park: CarPark, gate: int = 0, drivers: int = 1) -> None:
    """The relay is away while these drivers come, and then works for the next one."""
    park.gate = gate or park.gate
    park.fail("relay")
    for _ in range(drivers):
        assert not park.car()
    park.faults.remove("relay")
    park.wait(25)
    assert park.car()


@pytest.mark.parametrize("gate", [2, 3])
def test_three_failed_openings_in_an_hour_call_somebody_once(gate: int) -> None:
    park = CarPark()
    for each in (2, 3, 2, 3):
        drop_out(park, each)
    assert (park.titles, park.codes) == ([], set())
    drop_out(park, gate)
    assert (park.titles, park.codes) == ([MISSED.format(gate)], {"openings_failed"})
    assert "Cars still get through" not in park.text
    assert status(park.boxes[A]).failover.state != "yes"
    pings = park.pings
    park.leap(3_000)
    drop_out(park, gate)
    park.leap(3_000)
    assert (park.pings, park.codes) == (pings, {"openings_failed"})
    park.leap(800)
    assert (len(park.mails), park.codes, park.pings > pings) == (1, set(), True)


def test_three_drivers_in_one_short_outage_call_somebody() -> None:
    park = CarPark(gate=4)
    drop_out(park, drivers=3)
    assert park.titles == [MISSED.format(4)]


def test_failed_openings_that_are_far_apart_do_not_add_up() -> None:
    park = CarPark(gate=2)
    for _ in range(3):
        drop_out(park)
        park.leap(2_000)
    assert (park.titles, park.codes) == ([], set())


def test_a_driver_who_is_read_three_times_counts_once() -> None:
    park = CarPark()
    park.fail("relay")
    for _ in range(3):
        assert not park.car("SAME123")
    park.repair()
    park.wait(40)
    assert (park.titles, park.codes) == ([], {"driver_stranded"})


def test_failed_openings_add_up_across_a_restart_and_the_loss_of_a_machine() -> None:
    park = CarPark(gate=4)
    drop_out(park)
    park.restart(*park.running)
    park.wait(20)
    drop_out(park)
    park.fail(f"power of {A}")
    park.wait(10)
    drop_out(park)
    assert MISSED.format(4) in park.text


def test_another_relay_ends_the_warning_about_failed_openings() -> None:
    park = CarPark(gate=3)
    drop_out(park, drivers=3)
    for replaced, codes in (("10.0.0.21", {"openings_failed"}), ("10.0.0.23", set())):
        apply(park.boxes[A], park.file.replace(replaced, "new"))
        park.wait(5)
        assert park.codes == codes


def test_a_dead_relay_with_many_drivers_is_one_message_and_one_all_clear() -> None:
    park = CarPark(gate=2)
    park.fail("relay")
    assert not any(park.car() for _ in range(20))
    assert park.titles == [RELAY_DEAD.format(2)]
    park.repair()
    park.wait(60)
    assert park.titles[1:] == ["resolved: gate 2 works again"]
    assert park.codes == {"driver_stranded"}, "the last driver has had no pulse"
    assert park.car()
    assert park.codes == set()


def test_the_all_clear_of_a_long_dropout_does_not_hide_the_short_ones() -> None:
    park = CarPark(gate=3)
    drop_out(park, drivers=3)
    drop_out(park, drivers=14)
    park.wait(20)
    assert park.titles[-1] == "resolved: gate 3 works again"
    assert park.mails[-1].paragraphs[0] == (f"Not repaired yet: {MISSED.format(3)}.",)


def test_the_first_driver_ends_the_wait_for_a_relay_that_may_be_restarting() -> None:
    park = CarPark(gate=4)
    park.fail("relay")
    park.wait(150)
    assert not park.car()
    assert park.titles == []
    park.wait(15)
    assert park.titles == [RELAY_DEAD.format(4)]


def test_a_broker_that_closes_while_the_lane_is_busy_is_reported_within_a_minute() -> None:
    park = CarPark("broker", gate=3)
    assert all(park.car() for _ in range(3))
    park.fail("broker")
    park.wait(20)
    park.repair()
    park.wait(30)
    assert park.titles == []
    park.fail("broker")
    park.wait(50)
    assert len(park.mails) == 1
    assert "No car gets through gate 3: no machine reaches the MQTT broker" in park.text


def test_a_camera_whose_short_outages_add_up_is_reported_once() -> None:
    park = CarPark(gate=4)
    for _ in range(5):
        park.fail("camera")
        park.wait(120)
        park.repair()
        park.wait(50)
    assert park.titles == ["No car gets through gate 4: no plate arrives from its camera"]
    assert "keeps returning" in park.text


def with_second_reader(reader: str, way: str = "in", admit: str = "known") -> CarPark:
    """The first reader is a camera that posts. The second one uses the broker."""
    gate = 3 if way == "in" else 2
    park = CarPark(gate=gate)
    first, second = '{ format = "hikvision" }', f'{{ format = "{reader}", topic = "second" }}'
    lane = GATE.format(gate=gate, way=way, topic="")
    file = park.file.replace(lane, lane.replace(first, f"[{first}, {second}]"))
    apply(park.boxes[A], f'{file}[mqtt]\nbroker = "10.0.0.5"')
    park.boxes[A].submit(SetRule("admit", admit, None))
    for box in park.running:
        box.observe(DevicesConfigured(CAMERA, (*park.cameras, f"gate-{gate}-2")))
    park.wait(30)
    return park


# fmt: off
SECOND_READERS = [
    ("hikvision", "in",  "known", "camera", ""),
    ("hikvision", "in",  "known", "broker", ""),
    ("loop",      "in",  "known", "camera", "no car gets through gate 3"),
    ("loop",      "in",  "all",   "camera", ""),
    ("loop",      "out", "known", "camera", ""),
    ("loop",      "in",  "known", "broker", ""),
    ("loop",      "out", "known", "broker", ""),
    ("tag",       "in",  "known", "camera", "only cars with a tag get through gate 3"),
    ("tag",       "out", "all",   "camera", "only cars with a tag get through gate 2"),
    ("tag",       "in",  "known", "broker", "no tag opens gate 3"),
    ("tag",       "in",  "known", "camera, broker", "no car gets through gate 3"),
]
# fmt: on


@pytest.mark.parametrize(("reader", "way", "admit", "fault", "effect"), SECOND_READERS)
def test_only_readers_that_admit_the_same_drivers_stand_in_for_each_other(
    reader: str, way: str, admit: str, fault: str, effect: str
) -> None:
    park = with_second_reader(reader, way, admit)
    park.fail(*fault.split(", "))
    park.wait(40)
    pings = park.pings
    park.wait(125)
    verdict = status(park.boxes[B]).verdict
    assert verdict.state == ("critical" if effect else "warning")
    assert verdict.text.startswith(effect)
    assert (park.pings == pings) == bool(effect)


def test_a_car_on_the_loop_ends_the_wait_for_a_camera_that_may_be_restarting() -> None:
    park = with_second_reader("loop")
    park.fail("camera")
    park.wait(120)
    assert park.titles == []
    park.boxes[B].observe(DeviceContact(CAMERA, "gate-3-2", "broker", Content.CAR))
    park.wait(15)
    assert park.titles == ["No car gets through gate 3: no plate arrives from its camera"]
