"""A message without an id that every node gets is one car, whichever node fails."""

from itertools import count

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.lanes.pulses import TURN_MS
from parkingd.protocol.wire.messages import ApproachSeen
from tests.support.scripted import Box
from tests.unit.carpark.lanes.site import IN, OUT, STREET, Site

pytestmark = pytest.mark.slow

LINES = ("admitted", "entered", "exited", "unmatched_exit", "denied")


class Lane:
    """One device at three nodes. Unless `has_equal_ids` is set, each copy gets another request id,
    as if all clocks differed."""

    def __init__(self, device: str, camera: str, reread_s: int, **settings: object) -> None:
        format_ = "hikvision" if device == "unreadable" else device
        self.site = Site(format_, "abc", both=({"direction": "in", "ask": False},), **settings)
        self.site.set("reread", reread_s)
        self.stage, self._device, self._camera = self.site.stage, device, camera
        owner = self.site.box.node.state.metadata.claim(int(camera[-1])).owner
        self.owner = self.stage.boxes[owner]
        self.others = [it for it in self.site.boxes if it is not self.owner]
        self.headway_ms = 8_000 if device == "unreadable" else 2_000
        self.has_equal_ids = False
        self._ids = count(1)

    def deliver(self, car: int, boxes: list[Box], age_ms: int = 0) -> None:
        message = {
            "tag": {"tag": str(car) * 8},
            "loop": {},
            "unreadable": {"eventType": "ANPR"},
        }[self._device]
        for box in boxes:
            reader = self.site.cameras[box.name].readers[self._camera]
            (reading,) = reader.read_parsed([message], (box.now.wall_ms - age_ms) / 1_000)
            args = reading.broadcast_args
            if not self.has_equal_ids:
                args["request"] = next(self._ids).to_bytes(16)
            at_ms = self.stage.mono_ms - age_ms
            box.submit(parse_command(reading.verb, args, at_ms), arrived_ms=at_ms)

    def drive(self, *cars: int, heard_by: list[Box] | None = None) -> None:
        for car in cars:
            self.deliver(car, heard_by or [*self.others, self.owner])
            self.stage.pass_ms(self.headway_ms)

    def check(self, cars: int, *, counts_pulses: bool = True) -> None:
        self.stage.pass_ms(6_000)
        lines = [it for box in self.site.boxes for it in box.lines(*LINES)]
        assert len({it.request for it in lines}) == cars, lines
        assert len(self.site.inside) == (0 if self._camera == OUT else cars)
        if counts_pulses:
            assert self.site.pulses == (0 if self._camera == STREET else cars)


@pytest.fixture(
    params=[
        (device, camera, reread_s)
        for device, reread_s in (("tag", 10), ("tag", 0), ("loop", 10), ("unreadable", 10))
        for camera in (IN, OUT, STREET)
    ],
    ids=str,
)
def lane(request: pytest.FixtureRequest) -> Lane:
    return Lane(*request.param)


def test_without_a_fault(lane: Lane) -> None:
    lane.drive(1, 2, 3)
    lane.check(3)


def test_the_owner_does_not_wait() -> None:
    lane = Lane("tag", IN, 10)
    lane.deliver(1, lane.site.boxes)
    assert lane.site.pulses == 1


@pytest.mark.parametrize("fault", [Box.stop, Box.kill])
def test_the_owner_fails(lane: Lane, fault) -> None:
    fault(lane.owner)
    lane.stage.pass_ms(700)
    lane.drive(1, 2, 3, heard_by=lane.others)
    lane.check(3)


def test_only_the_last_node_has_the_broker(lane: Lane) -> None:
    lane.drive(1, 2, heard_by=lane.others[1:])
    lane.drive(3, 4)
    lane.check(4)


def test_the_owner_dies_before_its_record_is_on_disk(lane: Lane) -> None:
    lane.owner.commits = False
    lane.deliver(1, lane.site.boxes)
    lane.owner.stop(keep=False)
    lane.check(1)


@pytest.mark.parametrize(
    ("before_ms", "after_ms", "age_ms"), [(0, 800, 0), (0, 2_300, 0), (4_000, 3_000, 7_500)]
)
def test_a_frozen_owner_does_not_repeat_its_backlog(
    lane: Lane, before_ms: int, after_ms: int, age_ms: int
) -> None:
    lane.owner.pause()
    lane.stage.pass_ms(before_ms)
    lane.deliver(1, lane.others)
    lane.stage.pass_ms(after_ms)
    lane.deliver(1, [lane.owner], age_ms)
    lane.owner.wake(sockets_first=False)
    lane.check(1, counts_pulses=False)
    assert lane.site.pulses <= 2  # The owner may have missed the relay's confirmation.


def test_an_owner_that_was_cut_off_does_not_repeat_its_backlog(lane: Lane) -> None:
    lane.stage.partition(lane.owner.name)
    lane.drive(1, heard_by=lane.others)
    lane.stage.pass_ms(2_000)
    lane.deliver(1, [lane.owner], lane.headway_ms + 2_500)
    lane.stage.heal()
    lane.check(1)


def test_a_node_that_returns_hears_the_broker_before_its_members(lane: Lane) -> None:
    lane.owner.kill()
    lane.stage.pass_ms(4_000)
    lane.stage.partition(lane.owner.name)
    lane.owner.start(knows=[it.name for it in lane.others], has_peers=True)
    lane.deliver(1, lane.site.boxes)
    lane.stage.pass_ms(TURN_MS)
    lane.stage.heal()
    lane.stage.pass_ms(lane.headway_ms)
    lane.drive(2, 3, 4, 5, 6)
    lane.check(6)


@pytest.mark.parametrize(("delay_ms", "has_equal_ids"), [(TURN_MS - 50, False), (1_200, True)])
def test_the_link_is_slow(lane: Lane, delay_ms: int, has_equal_ids: bool) -> None:
    lane.has_equal_ids = has_equal_ids
    for car in (1, 2):
        lane.stage.auto_deliver = False
        lane.deliver(car, lane.site.boxes)
        lane.stage.pass_ms(delay_ms)
        lane.stage.auto_deliver = True
        lane.stage.deliver_all()
        lane.stage.pass_ms(lane.headway_ms - delay_ms)
    lane.check(2, counts_pulses=not has_equal_ids)


@pytest.mark.parametrize("camera", [IN, OUT, STREET])
@pytest.mark.parametrize(("device", "reread_s"), [("tag", 10), ("tag", 0), ("unreadable", 10)])
def test_the_decision_of_the_owner_stands_in_for_its_lost_announcement(
    device: str, reread_s: int, camera: str
) -> None:
    lane = Lane(device, camera, reread_s)
    lane.stage.holds = (ApproachSeen,)
    lane.deliver(1, lane.site.boxes)
    for packet in lane.stage.waiting(ApproachSeen):
        lane.stage.packets.remove(packet)
        if not packet.message.announced:
            target = lane.stage.boxes[packet.target]
            target.receive(packet.sender, packet.message)
    lane.stage.release()
    lane.check(1)


@pytest.mark.parametrize("camera", [OUT, STREET])
def test_a_message_that_is_late_everywhere_is_recorded_once(camera: str) -> None:
    lane = Lane("loop", camera, 10)
    lane.deliver(1, lane.site.boxes, age_ms=6_000)
    lane.check(1, counts_pulses=False)
    assert lane.site.pulses == 0


def test_a_slow_clock_does_not_give_a_car_the_id_of_the_one_before() -> None:
    lane = Lane("loop", STREET, 10)
    lane.has_equal_ids = True
    for box in lane.others:
        box.skew_ms = -lane.headway_ms
    lane.stage.pass_ms(10_000)
    lane.drive(1)
    lane.drive(2, heard_by=lane.others)
    lane.check(2)


def test_a_trailer_is_no_car_at_any_node() -> None:
    lane = Lane("loop", IN, 10)
    lane.headway_ms = 1_300
    lane.drive(1, 1)
    lane.check(1)


def test_each_denied_tag_has_one_line() -> None:
    lane = Lane("tag", IN, 0)
    lane.site.set("admit", "known")
    lane.headway_ms = 200
    lane.drive(1, 2, 3)
    lane.stage.pass_ms(3_000)
    assert sum(len(box.lines("denied")) for box in lane.site.boxes) == 3


@pytest.mark.parametrize("camera", [IN, OUT])
def test_the_mode_strong(camera: str) -> None:
    lane = Lane("loop", camera, 10, admission="strong")
    lane.drive(1)
    lane.owner.kill()
    lane.drive(2, heard_by=lane.others)
    lane.check(2)
