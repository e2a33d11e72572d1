"""The count depends on the events and the time, whatever their order and the reads between."""

from __future__ import annotations

from random import Random

import pytest

from parkingd.core.count.view import CountView
from parkingd.core.state.lot_state import LotState
from parkingd.protocol.api.command_parsing import parse_command
from parkingd.protocol.wire.codec import unpack_event_untrusted
from tests.support.scripted import Stage

pytestmark = pytest.mark.slow

PLATES = ("VAN401", "VAN402", "VAN403", "VAN4O1", "VAN40", "OLXY77", "OLXY71", "NO_PLATE")


def a_request(rng):
    plate = {"plate": rng.choice(PLATES)}
    car = plate | {"gate": rng.randint(1, 2)}
    *requests, weights = zip(
        ("track", car, 8),
        ("exit", car, 8),
        ("back_out", car, 2),
        ("remove", plate, 1),
        ("list_add", {"plate": rng.choice(PLATES[:-1]), "group": "staff"}, 1),
        ("list_remove", plate, 1),
        ("set_inside", {"inside": rng.randrange(4)}, 0.3),
        ("set_stay_hours", {"stay_hours": rng.choice((6, 24, 48))}, 0.3),
        ("set_count", {"count": rng.choice(("listed", *["likely"] * 4))}, 0.5),
        strict=True,
    )
    return parse_command(*rng.choices([*zip(*requests, strict=True)], weights)[0])


def result(state, view):
    counted = sorted(stay for it in state.stays.entry_plates() for stay in view.counted(it))
    return view.cars() if state.metadata.is_likely else None, counted


@pytest.mark.parametrize("seed", range(8))
def test_the_view_equals_a_new_one_and_that_of_another_order(seed):
    rng, stage = Random(seed), Stage()
    boxes = stage.found("a", "b", has_cameras=True)
    boxes[0].submit(parse_command("set_group_spaces", {"group": "staff", "spaces": 3}))
    for _ in range(150):
        if rng.random() < 0.1:
            stage.heal() if stage.partitions else stage.partition("a")
        stage.mono_ms += rng.choice((0, 0, 20_000, 600_000, 12 * 3_600_000))
        stage.pass_ms(300)
        box = rng.choice(boxes)
        box.submit(a_request(rng))
        state, now_ms = box.node.state, box.now.wall_ms + rng.choice((0, -86_400_000, 86_400_000))
        new = CountView(state.stays, state.plate_list, state.metadata)
        new.advance(now_ms)
        state.count.advance(now_ms)
        cars, counted = result(state, state.count)
        assert (cars, counted) == result(state, new)
        assert cars is None or cars >= 0
        staff = sum(bool(state.plate_list.find(stay[3], now_ms)) for stay in counted)
        assert state.group_spaces(now_ms).inside.get("staff", 0) == staff
    stage.heal()
    stage.pass_ms(30_000)
    events = [unpack_event_untrusted(*dot, it) for box in boxes for dot, it in box.minted.items()]
    other = LotState()
    other.count.advance(now_ms)
    for event in rng.sample(2 * events, 2 * len(events)):
        other.apply(event)
        other.count.refresh()
    for box in boxes:
        box.node.state.count.advance(now_ms)
        assert result(box.node.state, box.node.state.count) == result(other, other.count)
