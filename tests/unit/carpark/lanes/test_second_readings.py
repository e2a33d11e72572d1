"""A second reading shares the pulse of its own car, and never that of another."""

from dataclasses import replace

import pytest

from parkingd.carpark.api.commands import AskToEnter, LetIn, RecordExit, SetMode
from parkingd.carpark.lanes.recent_cars import TAGS_MAX, RecentCars, plate_tag
from parkingd.protocol.api.facts import BarrierAnswered
from parkingd.protocol.wire.messages import Opening
from tests.unit.carpark.lanes.relay import CAR, ID, OTHER_ID, barrier_of, lane
from tests.unit.carpark.lanes.site import OUT, Site

FIRST, NEXT = "FIRST11", "NEXT872"


@pytest.mark.parametrize("verb", [AskToEnter, RecordExit])
@pytest.mark.parametrize("names", ["a", "ab"])
def test_the_pulse_of_the_car_before_serves_no_reading_of_the_next(verb, names) -> None:
    relay, boxes = lane(*names)
    stage, asked = relay.stage, boxes[-1]
    boxes[0].submit(verb(FIRST, 1, None))
    relay.fail()
    stage.pass_ms(2_000)
    boxes[0].submit(verb(NEXT, 1, None))
    stage.pass_ms(1_000)
    again = asked.submit(verb(NEXT, 1, None))
    stage.pass_ms(5_000)
    assert (barrier_of(asked, again), len(relay.commands)) == ("failed", 1)


@pytest.mark.slow
def test_a_camera_opens_for_the_next_car_when_the_relay_is_back() -> None:
    site = Site()
    site.read(OUT, FIRST)
    site.relay.fail()
    site.stage.pass_ms(1_000)
    site.box.submit(RecordExit(NEXT, 2, None), wait_ms=100)
    assert site.read(OUT, NEXT, 1).barrier == "failed"
    assert site.read(OUT, NEXT).barrier == "failed"
    assert site.read(OUT, NEXT).barrier == "failed"
    site.relay.faults.clear()
    assert (site.read(OUT, NEXT).barrier, site.pulses) == ("opened", 2)


def test_the_late_confirmation_for_the_car_before_serves_no_reading_of_the_next() -> None:
    relay, (a,) = lane("a")
    relay.stalled["a"] = []
    a.submit(RecordExit(FIRST, 1, None))
    a.submit(RecordExit(NEXT, 1, None))
    again = a.submit(RecordExit(NEXT, 1, None))
    (slow,) = relay.stalled.pop("a")
    relay.fail()
    a.observe(BarrierAnswered(slow.number, None))
    relay.stage.pass_ms(5_000)
    assert barrier_of(a, again) == "failed"


def test_a_car_that_returns_after_another_gets_a_pulse_of_its_own() -> None:
    relay, (a,) = lane("a")
    a.submit(RecordExit(FIRST, 1, None))
    relay.stage.pass_ms(6_000)
    a.submit(RecordExit(NEXT, 1, None))
    again = a.submit(RecordExit(FIRST, 1, None))
    assert "read_again" in a.answer(again).warnings
    assert (barrier_of(a, again), len(relay.commands)) == ("opened", 3)


@pytest.mark.parametrize("plate", ["KA10", "KA1O"])
@pytest.mark.parametrize("verbs", [(AskToEnter,) * 2, (RecordExit,) * 2, (LetIn, AskToEnter)])
@pytest.mark.parametrize("order", ["ab", "ba", "bb"])
def test_a_second_reading_at_any_node_shares_the_pulse_of_its_car(plate, verbs, order) -> None:
    relay, _ = lane("a", "b")
    first, second = (relay.stage.boxes[name] for name in order)
    if verbs[0] is RecordExit:
        first.track("KA10")
        relay.stage.pass_ms(15_000)
    first.submit(verbs[0]("KA10", 1, ID))
    relay.stage.pass_ms(1_000)
    again = second.submit(verbs[1](plate, 1, OTHER_ID))
    relay.stage.pass_ms(1_000)
    assert (barrier_of(second, again), len(relay.commands)) == ("opened", 1)


def test_a_node_that_has_missed_the_opening_learns_of_the_pulse_before_its_turn() -> None:
    relay, (a, b) = lane("a", "b")
    relay.stage.holds = (Opening,)
    a.submit(RecordExit(FIRST, 1, None))
    relay.stage.packets.clear()
    relay.stage.release()
    again = b.submit(RecordExit(FIRST, 1, None))
    relay.stage.pass_ms(1_000)
    assert (barrier_of(b, again), len(relay.commands)) == ("opened", 1)


def test_the_pulse_that_holds_a_gate_open_serves_every_second_reading() -> None:
    relay, (a,) = lane("a")
    a.submit(CAR)
    a.submit(SetMode(1, "open", None))
    relay.stage.pass_ms(7_000)
    relay.reset()
    again = a.submit(replace(CAR, request=OTHER_ID))
    assert (barrier_of(a, again), relay.commands) == ("opened", [])


def test_a_barrier_remembers_only_its_last_cars() -> None:
    cars = RecentCars()
    tags = [(plate_tag(str(number)),) for number in range(TAGS_MAX + 1)]
    oldest, second, *_, latest = (cars.car_of(it, is_again=False) for it in tags)
    assert cars.car_of((), is_again=True) is latest
    assert cars.car_of(tags[1], is_again=True) is second
    assert cars.car_of(tags[0], is_again=True) is not oldest


def test_a_new_opening_without_tags_is_not_for_the_car_before():
    cars = RecentCars()
    before = cars.car_of((plate_tag("KA1"),), is_again=False)
    assert cars.car_of((), is_again=False) is not before
