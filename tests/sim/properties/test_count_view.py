"""The count depends on the events and the time, whatever their order and the reads between."""

from random import Random

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import ApplyDevices
from parkingd.core.count import anonymous_exits
from parkingd.core.count import view as view_module
from parkingd.core.count.view import CountView
from parkingd.core.state.lot_state import LotState
from parkingd.devices.file import read_file
from parkingd.protocol.wire.codec import unpack_event_untrusted
from tests.support.counted_lot import BOTH_WAYS, LOOP_OUT
from tests.support.scripted import Stage

pytestmark = pytest.mark.slow

PLATES = ("VAN401", "VAN402", "VAN403", "VAN4O1", "VAN40", "OLXY77", "OLXY71", "NO_PLATE")


def a_request(rng):
    if rng.random() < 0.02:
        return ApplyDevices(
            read_file(rng.choice((BOTH_WAYS, BOTH_WAYS, LOOP_OUT)), None), remove=True
        )
    plate = {"plate": rng.choice(PLATES)}
    car = plate | {"gate": rng.randint(1, 2)}
    *requests, weights = zip(
        ("track", car, 8),
        ("exit", car, 8),
        ("back_out", car, 2),
        ("remove", plate, 1),
        ("list_add", {"plate": rng.choice(PLATES[:-1]), "group": "staff"}, 1),
        ("forget_plate", {"plate": rng.choice(PLATES[:2])}, 0.1),
        ("list_remove", plate, 1),
        ("set_inside", {"inside": rng.randrange(9)}, 0.4),
        ("set_stay_hours", {"stay_hours": rng.choice((6, 24, 48))}, 0.3),
        ("set_count", {"count": rng.choice(("listed", *["likely"] * 4))}, 0.5),
        strict=True,
    )
    return parse_command(*rng.choices([*zip(*requests, strict=True)], weights)[0])


def result(state, view):
    view.current()
    while view.catch_up():
        pass
    counted = sorted(stay for it in state.stays.entry_plates() for stay in view.counted(it))
    if not state.metadata.is_likely:
        return None, counted, []
    gone, plateless = view.corrections()
    assert len(counted) == state.stays.visible_count - gone
    return len(counted) + plateless, counted, view.current().unexplained_exits


@pytest.mark.parametrize("seed", range(12))
def test_the_view_equals_a_new_one_and_that_of_another_order(seed, monkeypatch):
    rng, stage = Random(seed), Stage()
    if seed % 3 == 0:  # A small lot then takes the paths of a large one.
        monkeypatch.setattr(view_module, "READ_BUDGET", 30)
        monkeypatch.setattr(view_module, "SLICE_BUDGET", 10)
        monkeypatch.setattr(anonymous_exits, "CHANGES_MAX", 2)
    longest_pause_ms = (12, 48)[seed % 2] * 3_600_000  # With two days, the horizon passes events.
    boxes = stage.found("a", "b", has_cameras=True)
    boxes[0].submit(parse_command("set_group_spaces", {"group": "staff", "spaces": 3}))
    for _ in range(150):
        if rng.random() < 0.1:
            stage.heal() if stage.partitions else stage.partition("a")
        stage.mono_ms += rng.choice((0, 0, 20_000, 600_000, longest_pause_ms))
        stage.pass_ms(300)
        box = rng.choice(boxes)
        box.submit(a_request(rng))
        state, now_ms = box.node.state, box.now.wall_ms + rng.choice((0, -86_400_000, 86_400_000))
        new = CountView(state.stays, state.plate_list, state.metadata)
        new.advance(now_ms)
        state.count.advance(now_ms)
        cars, counted, unexplained = result(state, state.count)
        assert (cars, counted, unexplained) == result(state, new)
        assert cars is None or cars >= 0
        staff = sum(bool(state.rights_of(stay.plate, now_ms).in_effect) for stay in counted)
        assert state.group_spaces(now_ms).inside.get("staff", 0) == staff
    stage.heal()
    stage.pass_ms(30_000)
    events = [unpack_event_untrusted(*dot, it) for box in boxes for dot, it in box.minted.items()]
    other = LotState()
    other.count.advance(now_ms)
    for event in rng.sample(2 * events, 2 * len(events)):
        other.apply(event)
        other.count.current()
    for box in boxes:
        box.node.state.count.advance(now_ms)
        assert result(box.node.state, box.node.state.count) == result(other, other.count)
