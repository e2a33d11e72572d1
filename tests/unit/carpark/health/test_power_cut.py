"""A power cut is one message, which says so."""

import pytest

from tests.unit.carpark.health.car_park import A, B, CarPark

pytestmark = pytest.mark.slow

POWER_CUT = "started again after a power cut"


@pytest.mark.parametrize("late", ["nothing", "relay, camera", f"power of {B}", "internet", "cable"])
def test_a_power_cut_is_one_message_whichever_part_starts_late(late: str) -> None:
    park = CarPark(gate=3)
    park.fail(*late.split(", "))
    park.cut_power(*park.running)
    park.wait(130)
    park.repair()
    park.wait(270)
    assert (park.titles, park.codes) == ([POWER_CUT], set())
    assert "lane-1, lane-2" in park.text
    assert "Cars get through again" in park.text


@pytest.mark.parametrize(
    ("broken", "title"),
    [
        ("camera", "No car gets through gate 2: no plate arrives from its camera"),
        (f"power of {B}", "lane-2 is down or cut off"),
    ],
)
def test_a_part_that_does_not_return_is_in_the_same_message(broken: str, title: str) -> None:
    park = CarPark(gate=2)
    park.fail(broken)
    park.cut_power(*park.running)
    park.wait(420)
    assert park.titles == [f"{title} (after a power cut)"]


def test_a_waiting_driver_does_not_wait_for_the_devices_to_start() -> None:
    park = CarPark(gate=4)
    park.fail("relay")
    park.cut_power(*park.running)
    park.wait(20)
    assert not park.car()
    park.wait(60)
    (title,) = park.titles
    assert title == "No car gets through gate 4: its barrier does not open (after a power cut)"


def test_a_message_that_is_refused_for_good_is_not_repeated_and_stops_the_heartbeat() -> None:
    park = CarPark()
    park.fail("mail password")
    park.cut_power(*park.running)
    park.wait(100)
    pings = park.pings
    park.wait(150)
    # Besides that message, each node tries to report the failure of the other recipient.
    assert (park.mail_attempts, park.pings, park.codes) == (1 + 2, pings, {"notification_failed"})


def test_machines_that_lose_power_in_turn_or_stop_cleanly_report_no_power_cut() -> None:
    park = CarPark()
    for name in (A, B):
        park.cut_power(park.boxes[name])
        park.wait(20)
    park.wait(120)
    park.restart(*park.running)
    park.wait(120)
    assert park.titles == []


def test_the_crash_of_the_only_daemon_is_no_power_cut() -> None:
    park = CarPark("broker")
    park.do("leave")
    park.wait(10)
    park.start(*park.running)
    park.wait(150)
    assert park.titles == []


def test_a_car_park_that_is_switched_off_each_night_says_so_only_twice() -> None:
    park = CarPark()
    for hours, messages in ((24, 1), (24, 2), (24, 2), (72, 2), (3, 3), (21, 3), (24 * 6, 4)):
        park.stage.mono_ms += hours * 3_600_000
        park.cut_power(*park.running)
        park.wait(120)
        assert park.titles == [POWER_CUT] * messages
