"""The rule `share`: a node reserves a share of the free spaces for each unreachable member."""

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
    """Start these nodes in one lot with `SPACES` spaces and the rule `share`."""
    boxes = stage.found(*names, spaces=SPACES, gates=6)
    boxes[0].ask(SetRule("apart", "share", None), Change)
    stage.pass_ms(1_000)
    return boxes


def reserved(box: Box) -> dict[str, int]:
    """The spaces that this node reserves, by member."""
    return dict(box.ask(ReadLot(), Lot).kept)


def arrive(stage: Stage, *boxes: Box, cars: int = 60) -> int:
    """Send ``cars`` requests to each of these nodes in turn; return how many were admitted."""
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
def test_a_partition_overbooks_by_at_most_one_car_per_owner(
    names: tuple[str, ...],
) -> None:
    stage = Stage()
    boxes = sharing(stage, *names)
    inside = arrive(stage, *boxes, cars=2)
    stage.pass_ms(10_000)  # By then all admissions are acknowledged.
    stage.partition("a")
    stage.pass_ms(4_000)
    inside += arrive(stage, *boxes)
    assert SPACES - len(boxes) <= inside <= SPACES + len(boxes)
    stage.heal()
    wait_until(stage, lambda: not any(map(reserved, boxes)))
    assert {box.ask(ReadLot(), Lot).inside for box in boxes} == {inside}


def test_free_spaces_reported_by_a_member_that_changes_sides_are_shared_too() -> None:
    stage = Stage()
    boxes = sharing(stage, "a", "b", "c")
    a, b, c = boxes
    for number in range(SPACES):
        c.track(f"KC{number}")
    stage.pass_ms(10_000)
    stage.partition("a")
    stage.pass_ms(4_000)
    assert arrive(stage, a, cars=3) <= 1
    for number in range(20):
        c.exit(f"KC{number}")
    stage.pass_ms(5_000)
    stage.heal()
    stage.partition("c")
    wait_until(stage, lambda: a.ask(ReadLot(), Lot).free >= 19)
    stage.pass_ms(4_000)
    assert 20 - len(boxes) <= arrive(stage, a, b, c, cars=30) <= 20 + len(boxes)


def test_without_the_rule_each_side_fills_the_lot() -> None:
    stage = Stage()
    boxes = stage.found("a", "b", spaces=SPACES)
    stage.partition("a")
    stage.pass_ms(4_000)
    assert arrive(stage, *boxes) == 2 * SPACES
    assert reserved(boxes[0]) == {}


def test_a_denial_names_the_silent_member_and_decommissioning_releases_its_share() -> None:
    stage = Stage()
    a, b = sharing(stage, "a", "b")
    stage.partition("b")
    stage.pass_ms(4_000)
    assert reserved(a) == {"b": 15}
    arrive(stage, a, cars=20)
    response = decision(a, ask_in(a, "LATE", min(serves(a))))
    assert (response.decision, response.reason, response.free) == ("denied", "full", 15)
    assert response.hint == "15 spaces are kept for b, which is unreachable"
    assert warns(a, WarningKind.SPACES_RESERVED, name="b")
    a.ask(ForgetMember("b"), Change)
    stage.pass_ms(1_000)
    assert reserved(a) == {}
    assert not warns(a, WarningKind.SPACES_RESERVED)
    assert arrive(stage, a, cars=20) == 15
    assert b.runs


def test_nothing_is_reserved_for_a_member_whose_process_has_ended() -> None:
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    b.kill()
    c.submit(Leave(), 10_000)
    stage.pass_ms(5_000)
    assert reserved(a) == {}


def test_reservations_survive_a_restart_and_a_lone_survivor_still_admits() -> None:
    stage = Stage()
    a, b, c = sharing(stage, "a", "b", "c")
    stage.partition("a")
    stage.pass_ms(4_000)
    assert reserved(a) == {"b": 10, "c": 10}
    arrive(stage, a, cars=4)
    a.start()
    stage.pass_ms(6_000)
    assert reserved(a) == {"b": 10, "c": 10}
    assert arrive(stage, a, cars=20) == 6
    for box in (b, c):
        box.stop()
    stage.partition("b")
    b.start()
    stage.pass_ms(6_000)
    assert arrive(stage, b, cars=30) == 10


def test_a_reconnected_member_keeps_its_share_until_an_exchange_completes() -> None:
    stage = Stage()
    a, b = sharing(stage, "a", "b")
    stage.partition("b")
    stage.pass_ms(4_000)
    admitted = arrive(stage, b, cars=20)
    stage.heal()
    wait_until(stage, lambda: not reserved(a))
    assert a.ask(ReadLot(), Lot).inside == admitted


def test_the_rule_can_be_disabled_while_a_member_is_silent() -> None:
    stage = Stage()
    a, _ = sharing(stage, "a", "b")
    stage.partition("b")
    stage.pass_ms(4_000)
    a.ask(SetRule("apart", "admit", None, current="share"), Change)
    stage.pass_ms(1_000)
    assert reserved(a) == {}
    a.ask(SetSpaces(40, None), Change)
    assert arrive(stage, a, cars=45) == 40
