"""Cars as Frigate reports them: the plate follows the event, and a stop is noticed after 10 s."""

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.formats.cameras.frigate import OBJECTS_MAX
from parkingd.formats.cameras.reader import CameraReader
from parkingd.formats.cameras.readings import Car
from parkingd.protocol.api.outcome import Failure
from tests.unit.carpark.lanes.site import STREET, Site

pytestmark = pytest.mark.slow

PLATE = "KAPI314"
TABLE = {"format": "frigate", "topic": "frigate/events", "camera": "lane", "in_zone": "gate"}
POINT = [[0.5, 0.6], 0.0]


class Tracked:
    """One object in view of the camera of a lane with two nodes."""

    def __init__(self, direction: str = "in", table: dict[str, object] = TABLE) -> None:
        self.site = Site(names="ab", both=(table | {"direction": direction},))
        self.is_entry = direction == "in"
        self.clock_offset_s = 0.0
        self.state = {
            "id": "1.5-a", "camera": "lane", "label": "car", "stationary": False,
            "position_changes": 0, "current_zones": [], "box": [500, 200, 700, 350],
            "path_data": [POINT] * 2, "recognized_license_plate": None,
        }  # fmt: skip

    @property
    def now_s(self) -> float:
        return self.site.box.now.wall_ms / 1_000

    @property
    def frigate_s(self) -> float:
        return self.now_s + self.clock_offset_s

    def event(self, after_s: float = 0.5, kind: str = "update", **changes: object) -> None:
        self.site.stage.pass_ms(round(after_s * 1_000))
        before, self.state = self.state, self.state | {"frame_time": self.frigate_s} | changes
        self._publish("events", {"type": kind, "before": before, "after": self.state})

    def read(self, plate: str = PLATE, **changes: object) -> None:
        self.site.stage.pass_ms(200)
        update = {"type": "lpr", "id": self.state["id"], "camera": "lane", "plate": plate}
        update |= {"score": 0.9, "timestamp": self.frigate_s}
        self._publish("tracked_object_update", update | changes)

    def arrive(self, zone: str = "gate") -> None:
        self.event(current_zones=[zone], position_changes=1, path_data=[POINT, [[0.5, 0.8], 1.0]])

    def stop(self, plate: str | None = None) -> None:
        self.event(10, stationary=True, recognized_license_plate=plate and [plate, 0.9])

    def restart_readers(self) -> None:
        for registry in self.site.cameras.values():
            registry.readers[STREET] = CameraReader(registry.readers[STREET].camera)

    def _publish(self, topic: str, message: dict[str, object]) -> None:
        for box in self.site.boxes:
            reader = self.site.cameras[box.name].readers[STREET]
            reading, *_ = reader.read_parsed([message | {"topic": f"frigate/{topic}"}], self.now_s)
            if isinstance(reading, Car):
                handle = box.submit(parse_command(reading.verb, reading.broadcast_args))
                assert not isinstance(box.answer(handle), Failure)

    @property
    def result(self) -> tuple[int, int]:
        """The pulses, and the records."""
        return self.site.pulses, len(self.site.story)


@pytest.fixture(params=["in", "out"])
def car(request: pytest.FixtureRequest) -> Tracked:
    return Tracked(request.param)


def test_a_plate_that_is_read_in_the_zone_opens_at_once_and_once(car: Tracked) -> None:
    car.arrive()
    car.read()
    assert car.result == (1, 1)
    car.stop(PLATE)
    car.event(60)
    assert car.result == (1, 1)


@pytest.mark.parametrize("has_event", [False, True])
def test_a_plate_that_is_read_earlier_opens_in_the_zone(car: Tracked, has_event: bool) -> None:
    if has_event:
        car.arrive("street")
    car.read()
    assert car.result == (0, 0)
    car.arrive()
    assert car.result == (1, 1)


@pytest.mark.parametrize("plate", [PLATE, None])
def test_a_stop_is_a_car_without_any_update_or_memory(car: Tracked, plate: str | None) -> None:
    car.arrive()
    car.restart_readers()
    car.stop(plate)
    assert car.result == (1, 1)


def test_a_late_plate_corrects_the_unreadable_car(car: Tracked) -> None:
    if not car.is_entry:
        car.site.box.track(PLATE, gate=4)
    car.arrive()
    car.stop()
    car.event(2)
    car.read()
    assert (car.site.inside, car.site.pulses) == ([PLATE] if car.is_entry else [], 1)


def test_an_event_does_not_bring_a_replaced_reading_back() -> None:
    car = Tracked()
    car.arrive()
    car.read("KAPI31")
    car.event(recognized_license_plate=["KAPI31", 0.9])
    car.read()
    car.event()
    assert (car.site.inside, car.result) == ([PLATE], (1, 1))


def test_an_unreadable_car_that_stays_opens_once_also_after_a_restart(car: Tracked) -> None:
    car.arrive()
    car.stop()
    car.restart_readers()
    car.event(130)
    car.event(stationary=False)
    car.stop()
    assert car.result == (1, 1)


@pytest.mark.parametrize("plate", [PLATE, None])
@pytest.mark.parametrize(
    "found", [{}, {"path_data": None}, {"position_changes": 1, "box": [490, 205, 712, 350]}]
)
def test_a_parked_car_that_frigate_finds_anew_opens_only_when_it_moves(found, plate) -> None:
    car = Tracked("out")
    car.event(kind="new", current_zones=["gate"], **found)
    car.read(plate)
    car.stop(plate)
    car.read(plate)
    assert car.result == (0, 0)
    car.event(stationary=False, position_changes=2, box=[400, 120, 800, 350])
    car.stop(plate)
    assert car.result == (1, 1)


@pytest.mark.parametrize(
    "other",
    [{"label": "person"}, {"camera": "yard"}, {"current_zones": []}, {"false_positive": True}],
)
def test_nothing_else_that_stops_is_an_unreadable_car(other: dict[str, object]) -> None:
    car = Tracked("out")
    car.arrive()
    car.event(**other)
    car.stop()
    assert car.result == (0, 0)


def test_without_a_zone_only_a_plate_is_a_car() -> None:
    car = Tracked("out", {"format": "frigate", "topic": "frigate/events"})
    car.arrive()
    car.stop()
    assert car.result == (0, 0)
    car.read()
    assert car.result == (1, 1)


def test_a_plate_of_another_object_or_after_the_end_opens_nothing(car: Tracked) -> None:
    car.arrive()
    car.read(id="2.5-b")
    car.event(kind="end")
    car.read()
    assert car.result == (0, 0)


@pytest.mark.parametrize(("camera", "pulses"), [("yard", 1), ("lane", 0)])
def test_the_memory_is_bounded_for_each_camera(camera: str, pulses: int) -> None:
    car = Tracked()
    car.arrive()
    for number in range(OBJECTS_MAX):
        car.read(id=number, camera=camera)
    car.read()
    assert car.site.pulses == pulses


@pytest.mark.parametrize("junk", [7, "x", [], {}, [None] * 4, [10**400] * 4, [[]]])
def test_a_field_of_any_type_is_no_error(junk: object) -> None:
    car = Tracked()
    for name in reversed(car.state):
        car.event(**{name: junk})
        car.read(score=junk, timestamp=junk)
    assert car.result == (0, 0)  # The car was never in the zone.


@pytest.mark.parametrize("changes", [0, 1])
def test_a_single_posted_event_is_a_car_if_frigate_has_seen_it_move(changes: int) -> None:
    car = Tracked()
    state = car.state | {"current_zones": ["gate"], "position_changes": changes}
    after = state | {"recognized_license_plate": [PLATE, 0.9]}
    event = {"type": "update", "before": state, "after": after}
    (reading,) = car.site.cameras["a"].readers[STREET].read_parsed([event], car.now_s)
    assert isinstance(reading, Car) == bool(changes)


def test_one_wrong_box_of_a_parked_car_is_no_motion(car: Tracked) -> None:
    box = car.state["box"]
    car.event(current_zones=["gate"], box=[550, 200, 750, 350])
    car.event(box=box)
    car.stop()
    car.read()
    assert car.result == (0, 0)


@pytest.mark.parametrize("offset_s", [0, -30, 3_600, -86_400 * 400])
def test_the_late_event_of_a_car_that_has_gone_opens_nothing(car: Tracked, offset_s: int) -> None:
    car.clock_offset_s = offset_s
    car.arrive()
    car.read()
    car.event(1.6)
    last_seen_s = car.frigate_s + 1.2
    car.event(5.2, frame_time=last_seen_s)
    car.event(0.5, frame_time=last_seen_s)
    car.event(0.5, kind="end", frame_time=last_seen_s)
    assert car.result == (1, 1)


def test_a_car_that_frigate_finds_again_gets_another_pulse(car: Tracked) -> None:
    car.arrive()
    car.read()
    car.event(6, frame_time=car.frigate_s + 2)
    assert car.result == (1, 1)
    car.event()
    assert car.result == (2, 1)


@pytest.mark.parametrize("is_stationary", [False, True])
def test_the_first_pulse_needs_no_fresh_frame(car: Tracked, is_stationary: bool) -> None:
    car.arrive()
    plate = [PLATE, 0.9]
    car.event(4, frame_time=car.frigate_s, stationary=is_stationary, recognized_license_plate=plate)
    assert car.result == (1, 1)


@pytest.mark.parametrize("has_late_event", [False, True])
def test_a_standing_car_whose_plate_is_corrected_late_gets_its_pulse(has_late_event: bool) -> None:
    car = Tracked()
    car.site.box.submit(parse_command("list_add", {"plate": PLATE}))
    car.site.set("admit", "known")
    car.arrive()
    car.read("KAPI31")
    if has_late_event:
        car.event(3, frame_time=car.frigate_s, recognized_license_plate=[PLATE, 1.0])
    car.event(
        10, frame_time=car.frigate_s + 6, stationary=True, recognized_license_plate=[PLATE, 1.0]
    )
    assert car.result == (1, 1)
