"""Readings of one car leave it inside, whichever of them each node merges into which."""

import pytest

from parkingd.carpark.api.commands import Command, Correct, RecordExit, Remove, Track
from parkingd.protocol.values import removals
from tests.support.concurrent_readings import play, stays_after_delivery
from tests.support.scripted import Stage
from tests.unit.protocol.clock.wrong_clocks import HOUR_MS, since_ms, wall_ms

ENDINGS = {
    "exit": RecordExit("KA1", 1, None),
    "remove": Remove("KA1", None, None),
    "correct": Correct("KA1", "XY77", None),
}


CYCLES = {
    "simultaneous readings": "a1 b2 c1 a>b b>c",
    "second readings in opposite order": "a1 b2 a+ b+ a2 b1 500",
    "a second reading and a simultaneous one": "a2 b1 b2 a>b",
    "three requests": "a1 b2 c3 a+ a2 b3 c1 500",
    "look-alike plates": "a1 b8 a8 b1 500",
}


@pytest.mark.slow
@pytest.mark.parametrize("cycle", CYCLES)
def test_requests_that_are_merged_into_each_other_leave_one_stay(cycle: str) -> None:
    assert stays_after_delivery(*play(CYCLES[cycle])) == 1


def test_a_car_is_recorded_again_although_every_stay_of_it_is_covered() -> None:
    stage, boxes = play("a1 b2 a3 a>b b>a", is_member_down=True)
    assert stays_after_delivery(stage, boxes) == 1
    assert [it.gate for it in boxes[0].node.state.stays.visible("KA1")] == [1]


@pytest.mark.slow
@pytest.mark.parametrize(
    "reading", [RecordExit("KA1", 2, None), Track("KAI", 2, None)], ids=["exit", "entry"]
)
def test_a_cycle_needs_no_repair_after_a_later_reading_of_the_car(reading: Command) -> None:
    stage, boxes = play(CYCLES["look-alike plates"])
    boxes[2].submit(reading)
    stage.auto_deliver = True
    stage.deliver_all()
    before = [len(it.minted) for it in boxes]
    assert stays_after_delivery(stage, boxes) == isinstance(reading, Track)
    assert [len(it.minted) for it in boxes] == before


@pytest.mark.slow
@pytest.mark.parametrize("is_repaired_first", [False, True])
@pytest.mark.parametrize("ending", ENDINGS)
def test_a_cycle_does_not_bring_back_a_stay_that_has_ended(
    ending: str, is_repaired_first: bool
) -> None:
    stage, boxes = play(CYCLES["three requests"])
    if is_repaired_first:
        assert stays_after_delivery(stage, boxes) == 1
    boxes[0].submit(ENDINGS[ending])
    assert stays_after_delivery(stage, boxes) == 0
    boxes[1].start(knows=["a"])  # A node checks all plates at its start.
    assert stays_after_delivery(stage, boxes) == 0


def test_a_cycle_is_found_in_the_stored_tombstones_after_a_restart() -> None:
    stage, boxes = play(CYCLES["three requests"])
    stage.auto_deliver = True
    stage.deliver_all()
    assert not any(box.shown("KA1") for box in boxes)
    for box in boxes:
        box.start()
    assert stays_after_delivery(stage, boxes) == 1


@pytest.mark.slow
@pytest.mark.parametrize("script", ["a1 b9 a9 b1 500", "a1 a>b a2 11000 b2"])
def test_replacements_by_older_versions_are_repaired_without_a_named_successor(
    script: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(removals, "merged_into", lambda _, requests: tuple(requests))
    assert stays_after_delivery(*play(script)) == 1


def test_a_removal_is_no_merge_into_the_misread_copy_that_precedes_it() -> None:
    stage, (a, b, c) = play("a8 b8")
    b.submit(Correct("KAI", "KA1", None))
    assert stays_after_delivery(stage, [a, b, c]) == 1
    a.submit(ENDINGS["remove"])
    assert stays_after_delivery(stage, [a, b, c]) == 0


@pytest.mark.parametrize("script", ["a1 b9 a9 b1", "a1 b2 a2 b1"], ids=["replaced", "read again"])
def test_a_cycle_is_not_repaired_before_an_entry_of_it_has_arrived(script: str) -> None:
    """Only the entries name the gate."""
    stage, (a, b, c) = play(script)
    for box in (a, b):
        (merge,) = box.node.state.stays.tombstones_of("KA1")
        c.receive_events(box, (merge.origin, merge.seq))
    stage.pass_ms(1_500)
    assert not c.shown("KA1")


@pytest.mark.slow
def test_the_repair_of_a_cycle_is_restamped_if_a_wrong_clock_has_stamped_the_cycle() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    a.skew_ms = b.skew_ms = -HOUR_MS
    stage.pass_ms(5_000)
    came_ms = wall_ms(stage)
    stage.auto_deliver = False
    for box, request in ((a, b"1"), (b, b"2"), (a, b"2"), (b, b"1")):
        box.track("KA1", request * 16)
    a.skew_ms = b.skew_ms = 0
    stage.pass_ms(250)
    assert stays_after_delivery(stage, [a, b]) == 1
    assert since_ms(a, "KA1") == pytest.approx(came_ms, abs=100)
