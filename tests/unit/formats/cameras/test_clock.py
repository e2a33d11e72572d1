"""A camera's clock: live cars are decided, and buffered ones are dated, whatever it shows."""

from itertools import count

import pytest

from parkingd.formats.cameras.clock import parse_stamp
from parkingd.formats.cameras.readings import CameraHeartbeat
from tests.unit.formats.cameras.lane import Lane, camera, one_way
from tests.unit.formats.cameras.samples import NOW_S, axis, dahua, hikvision

HOUR_S = 3_600
LIVE = None


class Timed(Lane):
    """An AXIS camera, which does not mark buffered messages."""

    def __init__(self, offset_s: float = 0, keys: str = "ask = true") -> None:
        super().__init__(one_way("axis") + keys)
        self.offset_s, self._cars = offset_s, count(1)

    def car(self, age_s: float = 0, after_s: float = 20) -> float | None:
        """The age that the node gives to the next car; `LIVE` if it gives none."""
        self.now_s += after_s
        number, at_ms = next(self._cars), round((self.now_s + self.offset_s - age_s) * 1_000)
        found = self.read(axis(f"K{number:04}", "new", car=number, at_ms=at_ms))
        if "time_ms" not in found.args:
            return LIVE
        assert found.verb == "track"
        return pytest.approx(self.now_s - found.args["time_ms"] / 1_000, abs=1)


@pytest.mark.parametrize("offset_s", [0, -90, 90, -5 * HOUR_S, 9 * HOUR_S, 2e8 - NOW_S, 4e8])
def test_live_cars_are_decided_and_buffered_ones_dated_with_any_offset(offset_s: float) -> None:
    lane = Timed(offset_s)
    assert [lane.car() for _ in range(3)] == [LIVE] * 3
    assert lane.reader.clock_offset_s == pytest.approx(offset_s)
    lane.now_s += 3 * HOUR_S
    ages_s = [7_200, 7_197, 3_000, 200]
    assert [lane.car(age_s, after_s=0.2) for age_s in ages_s] == ages_s
    assert lane.car() is LIVE


def test_a_clock_that_restarts_in_1970_is_live() -> None:
    lane = Timed()
    lane.car()
    lane.offset_s = -lane.now_s
    assert [lane.car() for _ in range(3)] == [LIVE] * 3


@pytest.mark.parametrize("offset_s", [-2 * HOUR_S, 2 * HOUR_S, 2e8 - NOW_S])
def test_a_clock_that_is_set_right_loses_no_decision(offset_s: float) -> None:
    lane = Timed(offset_s)
    assert [lane.car(), lane.car()] == [LIVE] * 2
    lane.offset_s = 0
    assert [lane.car(), lane.car(900), lane.car()] == [LIVE, 900, LIVE]
    assert lane.reader.clock_offset_s == pytest.approx(0)


def test_a_clock_that_is_set_back_is_recognised_at_the_second_message() -> None:
    lane = Timed()
    lane.car()
    lane.offset_s = -HOUR_S
    assert [lane.car() for _ in range(3)] == [HOUR_S, LIVE, LIVE]


def test_a_late_last_message_does_not_hide_that_a_clock_was_set_back() -> None:
    lane = Timed(keys="")
    lane.car()
    lane.offset_s = -HOUR_S
    assert lane.car() == HOUR_S
    stamp_ms = round((lane.now_s - HOUR_S) * 1_000)
    lane.now_s += 10
    lane.read(axis("K0002", "lost", car=2, at_ms=stamp_ms))
    assert lane.car() is LIVE


def test_messages_that_take_different_times_to_arrive_stay_live() -> None:
    lane = Timed(-2 * HOUR_S)
    assert [lane.car(delay_s) for delay_s in (9, 0, 12, 3)] == [LIVE] * 4


def test_a_drifting_clock_stays_live() -> None:
    lane = Timed()
    for _ in range(50):
        lane.offset_s -= 5
        assert lane.car(after_s=HOUR_S) is LIVE


@pytest.mark.parametrize(("keys", "first"), [("ask = true", LIVE), ("", 7_200)])
def test_a_buffer_is_recognised_after_a_restart_of_the_node(keys: str, first: int | None) -> None:
    lane = Timed(keys=keys)
    found = [lane.car(age_s, after_s=0.2) for age_s in (7_200, 7_197, 5_000, 300, 0)]
    assert found == [first, 7_197, 5_000, 300, LIVE]


def test_a_heartbeat_teaches_the_offset() -> None:
    lane = Timed(-3 * HOUR_S, keys="")
    beat = {"system": {"timestamp": "2026-09-21T10:33:20Z"}, "ALPV": {}}
    assert lane.read(beat) == CameraHeartbeat()
    assert [lane.car(), lane.car(900)] == [LIVE, 900]


def test_the_mark_of_a_retransmission_is_believed() -> None:
    lane = Lane(one_way("hikvision") + "ask = true")
    resent = lane.read(hikvision("A1", time="13:33:20", again="true"))
    assert (resent.verb, resent.args["time_ms"]) == ("track", (NOW_S - 2 * HOUR_S) * 1_000)
    assert lane.read(hikvision("B2", uuid="u8")).verb == "enter"
    assert lane.read(hikvision("C3", uuid="u9", time="14:33:20")).verb == "enter"


@pytest.mark.parametrize("zone", ["America/Bogota", "-05:00", "UTC-5"])
def test_the_zone_of_a_camera_removes_its_offset(zone: str) -> None:
    lane = Lane(one_way("dahua") + f'zone = "{zone}"')
    assert "time_ms" not in lane.read(dahua({"PlateNumber": "A1"}, time="08:33:20")).args
    assert lane.reader.clock_offset_s == pytest.approx(0, abs=1)


def test_a_first_time_in_an_unknown_zone_is_live() -> None:
    lane = Lane(one_way("dahua"))
    assert "time_ms" not in lane.read(dahua({"PlateNumber": "A1"}, time="00:03:20")).args


def test_the_hour_that_occurs_twice_is_the_nearer_one() -> None:
    zone = camera(one_way("dahua") + 'zone = "Europe/Berlin"').zone
    for now_s in (1_792_888_200, 1_792_891_800):
        assert parse_stamp("2026-10-25 02:30:00", zone, now_s)[0] == now_s


@pytest.mark.parametrize(
    "text",
    ["1789997600", "1789997600000000000", "20260921133320", "2026/09/21 13:33:20",
     "20260921 153320000+0200", "2026-09-21T13:33:20Z"],
)  # fmt: skip
def test_the_usual_forms_of_a_time_are_read(text: str) -> None:
    zone = camera(one_way("dahua") + 'zone = "UTC"').zone
    assert parse_stamp(text, zone, NOW_S)[0] == NOW_S


def test_a_car_without_a_valid_time_is_live() -> None:
    lane = Lane('plate = "p"\ngate = 1\ndirection = "in"\nask = true\ntime = "t"')
    for message in ({"p": "A1"}, {"p": "A1", "t": "0000-00-00 00:00:00"}):
        found = lane.read(message)
        assert (found.verb, "no valid time" in found.warning) == ("enter", True)


def test_a_trial_teaches_nothing() -> None:
    lane = Timed(-900)
    reader, lane.reader = lane.reader, lane.reader.for_trial()
    lane.car()
    assert (reader.clock_offset_s, lane.reader.clock_offset_s) == (None, -900)
