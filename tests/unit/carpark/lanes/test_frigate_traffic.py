"""Seeded cars before the stand-in for Frigate, with the tables of the manual."""

from collections.abc import Iterable
from random import Random

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.formats.cameras.reader import CameraReader
from parkingd.formats.cameras.readings import Car
from tests.support.frigate import LENSES, ZONE_M, Frigate, Published, approach, drive, stand
from tests.unit.carpark.lanes.site import STREET, Site

pytestmark = pytest.mark.slow

PLATES = ["BXY9876", "HHTT55", "KAPI314", "MUC2020"]
TABLE = {"format": "frigate", "topic": "frigate/events", "camera": "entry", "in_zone": "gate"}


class Entrance(Site):
    def __init__(self, table: dict[str, str] = TABLE) -> None:
        super().__init__(both=({**table, "direction": "in"},))
        self.restart_reader()

    @property
    def later_s(self) -> float:
        return self.box.now.wall_ms / 1_000 + 10

    def restart_reader(self) -> None:
        self._reader = CameraReader(self.cameras["a"].readers[STREET].camera)

    def play(self, messages: Iterable[Published]) -> list[float]:
        """Returns the times of the messages that have caused a pulse."""
        opened_s = []
        for at_s, topic, message in messages:
            (reading,) = self._reader.read_parsed([message | {"topic": topic}], at_s)
            if isinstance(reading, Car):
                self.stage.pass_ms(max(0, round(at_s * 1_000) - self.box.now.wall_ms))
                pulses = self.pulses
                handle = self.box.submit(parse_command(reading.verb, reading.broadcast_args))
                assert self.box.answer(handle)
                opened_s += [at_s] * (self.pulses - pulses)
        return opened_s


@pytest.fixture(params=LENSES)
def frigate(request: pytest.FixtureRequest) -> Frigate:
    return Frigate(LENSES[request.param], Random(1))


@pytest.mark.parametrize("kind", ["brisk", "slow", "found in the zone", "queue"])
def test_each_car_is_one_stay_and_opens_once_it_is_read_in_the_zone(frigate, kind) -> None:
    lane = Entrance()
    for count, plate in enumerate(PLATES, 1):
        frames = approach(kind, frigate.dice) + stand(0, 15)
        messages = list(frigate.track(plate, frames, lane.later_s))
        opened_s = lane.play(messages)
        assert opened_s
        assert len(lane.inside) == count
        read = [it for it in messages if "plate" in it.message]
        in_zone = [it for it in messages if it.message.get("after", {}).get("current_zones")]
        if read:
            assert plate in lane.inside
            assert opened_s[0] <= max(read[0].at_s, in_zone[0].at_s)


@pytest.mark.parametrize("version", ["0.16", "0.17"])
def test_a_parked_car_opens_nothing_after_restarts(frigate: Frigate, version: str) -> None:
    lane = Entrance()
    frigate.version, frigate.jitter = version, 0.02
    for number in range(10):
        messages = list(frigate.track(PLATES[0], stand(number / 3, 20), lane.later_s + number))
        lane.play(messages[:number])
        lane.restart_reader()
        lane.play(messages[number:])
    assert (lane.pulses, lane.story) == (0, [])


def test_the_box_of_a_long_parked_car_may_slip_into_the_zone() -> None:
    lane, frigate = Entrance(), Frigate(LENSES["narrow"], Random(1))
    frames = drive(20, ZONE_M + 0.5, 3) + stand(ZONE_M + 0.5, 400) + stand(ZONE_M - 0.5, 5)
    assert not lane.play(frigate.track(PLATES[0], frames, lane.later_s))


def test_a_camera_of_the_type_lpr_opens_at_the_first_reading(frigate: Frigate) -> None:
    lane = Entrance({"format": "frigate", "topic": "frigate/tracked_object_update"})
    for plate in PLATES:
        messages = list(frigate.scan(plate, approach("brisk", frigate.dice), lane.later_s))
        assert lane.play(messages)[0] == messages[0].at_s
    assert (lane.inside, lane.story) == (PLATES, ["admitted"] * len(PLATES))
