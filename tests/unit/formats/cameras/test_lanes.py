"""The cameras of `devices.toml`: copies of one message, and late messages at a barrier."""

import pytest

from parkingd.core.lot.device_tables import devices_of
from parkingd.formats.cameras.reader import COPIES_S
from parkingd.formats.cameras.readings import Car, PassedOver
from parkingd.formats.cameras.registry import CameraRegistry
from tests.unit.formats.cameras.lane import Lane, one_way
from tests.unit.formats.cameras.samples import NOW_S, frigate_event

BARRIER = {"kind": "shelly", "host": "relay", "input": "open-only"}
TIMED = {"plate": "plate", "id": "id", "time": "at"}


def node(plates: dict[str, str], direction: str = "out", **more: object) -> Lane:
    registry, lane = CameraRegistry(), Lane(one_way("axis"))
    registry.update(devices_of("gates.1", {"direction": direction, "plates": plates, **more}))
    lane.reader, lane.now_s = registry.readers["gate-1"], NOW_S // COPIES_S * COPIES_S
    return lane


def car(lane: Lane, number: int, late_s: float, after_s: float = 20) -> Car | PassedOver:
    lane.now_s += after_s
    message = {"plate": f"K{number}", "id": number, "at": lane.now_s - late_s}
    found: Car | PassedOver = lane.read(message)
    return found


@pytest.mark.parametrize("plate", ["A1", ""])
def test_copies_without_an_id_are_one_request_and_two_messages_are_two(plate: str) -> None:
    a, b = node({"plate": "plate"}), node({"plate": "plate"})
    b.now_s += 0.3
    at_a, at_b = ([it.read({"plate": plate}).args["request"] for _ in "12"] for it in (a, b))
    b.now_s += COPIES_S
    assert at_a == at_b
    assert len({*at_a, b.read({"plate": plate}).args["request"]}) == 3


def test_the_time_of_a_message_identifies_its_copies_whenever_they_arrive() -> None:
    a, b = (node({"plate": "plate", "time": "at"}) for _ in "ab")
    b.now_s += COPIES_S
    message = {"plate": "A1", "at": a.now_s}
    assert a.read(message).args == b.read(message).args


def test_a_late_message_admits_no_car_at_a_barrier_and_neither_does_its_retry() -> None:
    lane = node(TIMED, "in", barrier=BARRIER)
    assert [type(car(lane, *it)) for it in ((1, 0), (2, 6), (3, 30))] == [Car, Car, PassedOver]
    assert isinstance(car(lane, 3, 36, after_s=6), PassedOver)
    assert isinstance(car(lane, 3, 0, after_s=1), Car)


@pytest.mark.parametrize(("barrier", "age_s"), [({"barrier": BARRIER}, 30), ({}, 0)])
def test_a_late_exit_at_a_barrier_keeps_its_time(barrier: dict[str, str], age_s: int) -> None:
    lane = node(TIMED, "out", **barrier)
    car(lane, 1, 0)
    found = car(lane, 2, 30, after_s=300)
    assert isinstance(found, Car)
    assert found.args.get("time_ms", lane.now_s * 1_000) == (lane.now_s - age_s) * 1_000


def test_a_clock_that_is_set_back_costs_one_reading() -> None:
    lane = node(TIMED, "in", barrier=BARRIER)
    found = [car(lane, 1, 0), car(lane, 2, 40), car(lane, 2, 40, after_s=5), car(lane, 3, 40)]
    assert list(map(type, found)) == [Car, PassedOver, Car, Car]


@pytest.mark.parametrize(
    ("path", "zones", "is_met"),
    [
        ("zones", ["street", "Gate"], True),
        ("zones", [None, ["gate"]], True),
        ("zones.name", [{"id": 1}, {"name": "gate"}], True),
        ("zones.1", ["street", "gate"], True),
        ("zones.0", ["street", "gate"], False),
        ("zones", ["street"], False),
        ("zones", [], False),
    ],
)
def test_a_condition_on_a_list_is_met_by_any_item(path: str, zones: object, is_met: bool) -> None:
    lane = Lane(one_way("frigate") + f'only = {{ "after.{path}" = "gate" }}')
    found = lane.read(frigate_event("update", "KAPI314", zones=zones))
    assert isinstance(found, Car) if is_met else found.cause == "filtered"


def test_a_message_of_another_camera_or_without_a_plate_has_its_cause() -> None:
    lane = Lane(one_way("frigate") + 'camera = "lane"')
    assert lane.read(frigate_event("update", "KAPI314", camera="yard")).cause == "other_camera"
    assert lane.read(frigate_event("update", None)).cause == "no_car"
