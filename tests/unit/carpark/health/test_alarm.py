"""What the fault table leaves out: silence, lost memory, loose cables, and the ends of delivery."""

import random
from datetime import date, timedelta

import pytest

from parkingd.carpark.api.commands import Leave, SetRule
from parkingd.carpark.api.notify_commands import CheckRecipient
from parkingd.core.lot.devices import CameraPlace
from parkingd.core.lot.registers import TIME_ZONE
from parkingd.core.time.zones import month_and_day
from parkingd.protocol.api.device_refusals import CAMERA, Cause
from parkingd.protocol.api.facts import Content, DeviceContact, DevicesConfigured, StorageSlow
from tests.unit.carpark.device_status.settings import apply
from tests.unit.carpark.health.car_park import CAMERA_HOSTS, PEOPLE, A, B, CarPark

pytestmark = pytest.mark.slow

HOUR_S = 3_600


def test_a_healthy_week_sends_nothing() -> None:
    park, rng = CarPark(), random.Random(1)

    def read(plate: str) -> str:
        return rng.choices([plate, plate[:-1] + "X", "UNREADABLE"], [90, 5, 5])[0]

    for day in range(7):
        pings, plates = park.pings, [f"D{day}N{rng.randrange(10**6)}" for _ in range(20)]
        park.do("set_mode", gate=1, mode="auto")
        assert all(park.car(read(it), (1, 3)[day % 2]) for it in plates)
        park.running[day % 2].observe(StorageSlow(300))
        park.running[0].observe(
            DeviceContact(CAMERA, "gate-1", CAMERA_HOSTS["gate-1"], None, Cause.BAD_REQUEST)
        )
        park.leap(4 * HOUR_S)
        park.running[day % 2].observe(StorageSlow(0))
        for box in park.running if day == 3 else ():  # An upgrade stops one node after the other.
            box.submit(Leave())
            park.wait(90)
            assert not box.runs
            park.start(box)
            park.wait(20)
        assert all(park.car(read(it), (4, 2)[day % 2]) for it in plates)
        park.leap(10 * HOUR_S)
        park.do("set_mode", gate=1, mode="closed", reason="night")
        park.leap(10 * HOUR_S)
        assert "gate_closed" in park.codes
        assert park.pings >= pings + 5
    assert park.text == ""


def test_a_message_names_the_lane_the_time_and_the_remedy_and_its_end_gives_no_order() -> None:
    park = CarPark(gate=3)
    park.boxes[A].submit(SetRule(TIME_ZONE, "Europe/Berlin CET-1CEST,M3.5.0,M10.5.0/3", None))
    park.fail("relay", f"power of {B}")
    park.wait(120)
    (mail,) = park.mails
    assert mail.title == "No car gets through gate 3: its barrier does not open (and 1 more)"
    assert mail.paragraphs[0][1:] == (
        "The barrier of gate 3 fails at lane-1, because it cannot be reached.",
        "Since 16:31 on 21 Sep.",
        "For the relay of gate 3, check its power, its cable and its address. "
        "`parkingd-ctl devices test 3` tries it again.",
    )
    park.faults.clear()
    park.fail("relay")
    park.wait(60)
    assert park.mails[-1].paragraphs == (
        ("Not repaired yet: No car gets through gate 3: its barrier does not open.",),
        ("Resolved: lane-2 is back.",),
    )


def test_the_date_of_a_message_is_that_of_the_calendar() -> None:
    for day in range(0, 60_000, 13):
        expected = date(1970, 1, 1) + timedelta(day)
        assert month_and_day(day) == (expected.month, expected.day)


def test_only_a_critical_warning_is_repeated_each_day_also_across_a_restart() -> None:
    park = CarPark(gate=2)
    park.fail("relay", f"keepalived of {B}")
    park.wait(150)
    first, before = park.mails[0], len(park.mails)
    park.restart(*park.running)
    for hours, reminders in ((23, 0), (2, 1), (20, 1), (5, 2)):
        park.leap(hours * HOUR_S)
        assert len(park.mails) == before + reminders
    assert park.titles[-1] == "reminder: No car gets through gate 2: its barrier does not open"
    assert park.mails[-1].paragraphs[0][-2:] == first.paragraphs[0][-2:]


def test_a_camera_that_dies_while_all_nodes_are_stopped_is_missed() -> None:
    park = CarPark(gate=4)
    park.fail("camera")
    park.restart(*park.running)
    park.wait(320)
    assert park.titles == ["No car gets through gate 4: no plate arrives from its camera"]


def test_a_dead_camera_stops_no_car_while_its_gate_is_held_open() -> None:
    park = CarPark()
    park.fail("camera")
    park.wait(320)
    park.do("set_mode", gate=1, mode="open", for_s=130)
    park.wait(120)
    assert {"camera_silent", "lane_down"} & park.codes == {"camera_silent"}
    assert park.titles[1:] == ["resolved: gate 1 works again"]
    assert "Not repaired yet: Camera gate-1 has stopped" in park.text
    park.wait(20)
    assert "lane_down" in park.codes


def test_a_camera_that_goes_on_without_heartbeats_is_no_longer_missed() -> None:
    park = CarPark()
    park.has_heartbeats = False
    park.restart(*park.running)
    for _ in range(2):
        park.wait(60)
        assert not park.stopped_lanes(*park.ways)
    park.restart(*park.running)
    park.wait(120)
    assert park.codes == set()


def test_neither_a_quiet_night_nor_a_restart_ends_a_refusal() -> None:
    park = CarPark(gate=2)
    park.has_heartbeats = False
    for _ in range(2):
        assert not park.stopped_lanes(*park.ways)
        park.wait(40)
    park.fail("camera token")
    assert not park.car()
    park.wait(80)
    park.leap(2 * HOUR_S)
    park.restart(*park.running)
    park.wait(120)
    assert (park.codes, len(park.mails)) == ({"lane_down", "camera_refused"}, 1)
    park.repair()
    assert park.car()
    park.wait(40)
    assert park.titles[1:] == ["resolved: gate 2 works again"]


def test_a_mistyped_test_from_another_computer_stops_no_lane() -> None:
    park = CarPark()
    park.boxes[B].observe(DeviceContact(CAMERA, "gate-3", "10.0.0.77", cause=Cause.WRONG_TOKEN))
    assert park.codes == {"camera_refused"}


def test_a_camera_in_the_file_of_one_node_is_a_part_of_its_lane() -> None:
    park = CarPark()
    park.cameras = ()
    barrier = 'barrier = { kind = "shelly", host = "relay", input = "open-only" }'
    apply(a := park.boxes[A], f'[gates.1]\ndirection = "in"\n{barrier}')
    park.boxes[B].observe(DevicesConfigured(CAMERA, ()))
    a.observe(DevicesConfigured(CAMERA, ("north",), {"north": CameraPlace(1, admits=True)}))
    a.observe(DeviceContact(CAMERA, "north", "127.0.0.1", Content.CAR))
    park.wait(30)
    assert park.codes == set()
    park.fail(f"power of {A}")
    park.wait(120)
    assert {"lane_down", "camera_unreachable"} <= park.codes
    park.restart(park.boxes[B])
    park.wait(120)
    assert "Resolved" not in park.text


def test_a_firewall_that_admits_only_the_camera_stops_no_lane() -> None:
    park = CarPark()
    park.fail("probes")
    park.wait(120)
    assert park.codes == {"camera_port_blocked"}
    assert "No car gets" not in park.text


@pytest.mark.parametrize("outage_s", [10, 40, 70])
@pytest.mark.parametrize("name", [A, B])
def test_a_loose_cable_is_reported_as_one(name: str, outage_s: int) -> None:
    park = CarPark()
    for _ in range(5):
        park.fail(f"cable of {name}")
        park.wait(outage_s)
        park.repair()
        park.wait(30)
    park.restart(*park.running)
    park.wait(150)
    assert park.titles == [f"The connection to {name} keeps failing"]
    assert "loose network cable" in park.text
    park.leap(HOUR_S)
    assert park.titles[1:] == [f"resolved: the connection to {name} is stable again"]


def test_a_forgotten_machine_is_no_repair() -> None:
    park = CarPark("both")
    park.fail(f"power of {A}")
    park.wait(100)
    park.do("forget_member", name=A)
    park.wait(150)
    assert (park.titles, park.codes) == (["lane-1 is down or cut off"], {"last_machine"})
    park.boxes[B].submit(SetRule("address", "none", None))
    assert park.codes == set()


def test_a_restart_gives_a_stopped_machine_no_second_hour() -> None:
    park = CarPark()
    park.do("leave")
    park.wait(120)
    assert park.codes == set()
    park.leap(HOUR_S)
    park.restart(park.boxes[B])
    park.wait(120)
    assert (park.titles, park.codes) == (["lane-1 is down or cut off"], {"member_missing"})


def test_a_permanent_refusal_is_tried_again_only_for_other_news_or_a_test() -> None:
    park = CarPark()
    park.fail("mail password", f"keepalived of {B}")
    park.wait(150)
    pings = park.pings
    park.wait(300)
    # Each node tries once for the fault, and once for the failure of the other recipient.
    assert (park.mail_attempts, park.pings) == (4, pings)
    park.fail(f"relay of {B}")
    park.wait(200)
    assert park.mail_attempts == 6
    park.faults.remove("mail password")
    for name in PEOPLE:
        park.boxes[B].submit(CheckRecipient(name))
    park.wait(60)
    assert (len(park.mails), park.pings > pings) == (2, True)


def test_the_heartbeat_waits_for_a_failed_mail_server_also_across_a_restart() -> None:
    park = CarPark()
    park.fail("mail server")
    for name in PEOPLE:
        park.boxes[A].submit(CheckRecipient(name))
    pings = park.pings
    park.wait(5)
    park.restart(*park.running)
    park.wait(130)
    assert (park.pings, park.codes) == (pings, {"notification_failed"})
    park.repair()
    park.wait(200)
    assert (park.titles, park.pings > pings) == (["notifications reach you again"], True)


@pytest.mark.parametrize(
    ("fault", "failed", "other"), [("mail server", *PEOPLE), ("mail password", *PEOPLE[::-1])]
)
def test_one_recipient_is_told_of_the_other_and_keeps_the_heartbeat_going(fault, failed, other):
    park = CarPark()
    park.readers = (other,)
    park.fail(f"{fault} of {failed}", f"power of {B}")
    park.wait(300)
    pings = park.pings
    park.wait(200)
    machine, recipient = park.titles
    assert machine == "lane-2 is down or cut off"
    assert failed in recipient
    assert (park.inboxes[failed], park.pings > pings) == ([], True)


def test_one_closed_mailbox_repeats_nothing_and_stays_on_the_screens() -> None:
    park = CarPark()
    park.fail("one mailbox of owner", f"keepalived of {B}")
    park.wait(150)
    pings = park.pings
    park.wait(300)
    assert (len(park.mails), park.pings > pings) == (1, True)
    assert "notification_partial" in park.codes


def test_a_broker_that_forbids_only_publishing_stops_no_lane() -> None:
    park = CarPark("broker")
    park.fail("broker rights")
    assert park.car()
    assert park.codes == {"device_failed"}


def test_an_undelivered_warning_is_the_first_message_after_a_restart() -> None:
    park = CarPark()
    park.fail("mail server", f"power of {B}")
    park.wait(100)
    park.faults.remove("mail server")
    park.restart(*park.running)
    park.wait(120)
    assert park.titles == ["lane-2 is down or cut off"]
