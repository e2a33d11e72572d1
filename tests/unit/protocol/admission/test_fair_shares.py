"""The rule `share`: a node leaves to members that it cannot hear their share of the free spaces."""

from __future__ import annotations

from hashlib import blake2b

import pytest

from parkingd.protocol.api.commands import ForgetMember, Leave, ReadLot, SetRule, SetSpaces
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.api.outcomes import Change, Lot
from tests.unit.scripted import Box, Stage
from tests.unit.watching import ask_in, decision, serves, wait_until, warns

SPACES = 30


def sharing(stage: Stage, *names: str) -> list[Box]:
    """These nodes in one lot with `SPACES` spaces and the rule."""
    boxes = stage.found(*names, spaces=SPACES, gates=6)
    boxes[0].ask(SetRule("apart", "share", None), Change)
    stage.pass_ms(1_000)
    return boxes


def kept(box: Box) -> dict[str, int]:
    """What this node keeps for others."""
    return dict(box.ask(ReadLot(), Lot).kept)


def arrive(stage: Stage, *boxes: Box, cars: int = 60) -> int:
    """So many cars ask at each of these nodes, in turn; returns how many were let in."""
    admitted = 0
    for number in range(cars):
        handles = [
            (box, ask_in(box, plate, min(serves(box)), blake2b(plate.encode()).digest()[:16]))
            for box in boxes
            for plate in [f"{box.name}{stage.mono_ms}X{number}"]
        ]
        wait_until(stage, lambda: all(box.answer(handle) for box, handle in handles))  # noqa: B023
        admitted += sum(decision(box, handle).decision == "admitted" for box, handle in handles)
    return admitted


@pytest.mark.parametrize("names", [("a", "b"), ("a", "b", "c"), ("a", "b", "c", "d", "e")])
def test_both_sides_of_a_partition_together_admit_one_car_too_many_for_each_owner_at_most(
    names: tuple[str, ...],
) -> None:
    stage = Stage()
    boxes = sharing(stage, *names)
    inside = arrive(stage, *boxes, cars=2)
    stage.pass_ms(10_000)  # By then each node knows that the others have heard of these cars.
    stage.cut("a")
    stage.pass_ms(4_000)
    inside += arrive(stage, *boxes)
    assert SPACES - len(boxes) <= inside <= SPACES + len(boxes)
    stage.heal()
    wait_until(stage, lambda: not any(map(kept, boxes)))
    assert {box.ask(ReadLot(), Lot).inside for box in boxes} == {inside}


def test_spaces_that_a_member_tells_of_when_it_changes_sides_are_shared_too() -> None:
    stage = Stage()
    boxes = sharing(stage, "a", "b", "c")
    a, b, c = boxes
    for number in range(SPACES):
        c.track(f"KC{number}")
    stage.pass_ms(10_000)
    stage.cut("a")
    stage.pass_ms(4_000)
    assert arrive(stage, a, cars=3) <= 1
    for number in range(20):
        c.exit(f"KC{number}")
    stage.pass_ms(5_000)
    stage.heal()
    stage.cut("c")
    wait_until(stage, lambda: a.ask(ReadLot(), Lot).free >= 19)
    stage.pass_ms(4_000)
    assert 20 - len(boxes) <= arrive(stage, a, b, c, cars=30) <= 20 + len(boxes)


def test_without_the_rule_each_side_fills_the_lot() -> None:
    stage = Stage()
    boxes = stage.found("a", "b", spaces=SPACES)
    stage.cut("a")
    stage.pass_ms(4_000)
    assert arrive(stage, *boxes) == 2 * SPACES
    assert kept(boxes[0]) == {}


def test_a_car_is_told_for_which_node_the_spaces_are_kept_and_forgetting_releases_them() -> None:
    stage = Stage()
    a, b = sharing(stage, "a", "b")
    stage.cut("b")
    stage.pass_ms(4_000)
    assert kept(a) == {"b": 15}
    arrive(stage, a, cars=20)
    said = decision(a, ask_in(a, "LATE", min(serves(a))))
    assert (said.decision, said.reason, said.free) == ("denied", "full", 15)
    assert said.hint == "15 spaces are kept for b, which cannot be heard"
    assert warns(a, WarningKind.SPACES_RESERVED, name="b")
    a.ask(ForgetMember("b"), Change)
    stage.pass_ms(1_000)
    assert kept(a) == {}
    assert arrive(stage, a, cars=20) == 15
    assert b.runs


def test_nothing_is_kept_for_a_member_whose_process_has_ended() -> None:
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    b.kill()
    c.submit(Leave(), 10_000)
    stage.pass_ms(5_000)
    assert kept(a) == {}


def test_a_share_stays_kept_through_a_restart_and_a_lone_survivor_still_admits() -> None:
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    stage.cut("a")
    stage.pass_ms(4_000)
    assert kept(a) == {"b": 10, "c": 10}
    arrive(stage, a, cars=4)
    a.start()
    stage.pass_ms(6_000)
    assert kept(a) == {"b": 10, "c": 10}
    assert arrive(stage, a, cars=20) == 6
    for box in (b, c):
        box.stop()
    stage.cut("b")
    b.start()
    stage.pass_ms(6_000)
    assert arrive(stage, b, cars=30) == 10


def test_members_that_are_heard_again_keep_their_share_until_an_exchange() -> None:
    stage = Stage()
    a, b = sharing(stage, "a", "b")
    stage.cut("b")
    stage.pass_ms(4_000)
    admitted = arrive(stage, b, cars=20)
    stage.heal()
    wait_until(stage, lambda: not kept(a))
    assert a.ask(ReadLot(), Lot).inside == admitted


def test_the_rule_can_be_taken_back_while_a_member_is_silent() -> None:
    stage = Stage()
    a, _ = sharing(stage, "a", "b")
    stage.cut("b")
    stage.pass_ms(4_000)
    a.ask(SetRule("apart", "admit", None, current="share"), Change)
    stage.pass_ms(1_000)
    assert kept(a) == {}
    a.ask(SetSpaces(40, None), Change)
    assert arrive(stage, a, cars=45) == 40
