"""A count by hand corrects the number of cars, and stays right when its unknown cars turn up."""

import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    BackOut,
    ReadLot,
    ReadSettings,
    RecordExit,
    Remove,
    SetInside,
    SetRule,
    SetSpaces,
)
from parkingd.carpark.api.outcomes import Change, Decision, Lot, SettingList
from parkingd.core.lot.hand_count import HandCount
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.context.journal import count_change

PLATES = ("KAPI314", "OLXY77", "BMW5208", "HHZ9")


@pytest.fixture(params=["listed", "likely"])
def pair(request, stage, pair):
    """Two nodes with four cars, under each rule of counting."""
    pair[0].ask(SetRule("count", request.param, None), Change)
    for gate, plate in enumerate(PLATES, start=1):
        pair[0].track(plate, gate=gate)
    stage.pass_ms(20_000)
    return pair


def counts(stage, *boxes):
    """(cars inside, cars listed), on which the nodes and their journals must agree."""
    stage.pass_ms(2_000)
    (shown,) = {(lot.inside, lot.listed) for lot in (box.ask(ReadLot(), Lot) for box in boxes)}
    assert {sum(map(count_change, box.lines())) for box in boxes} == {shown[0]}
    return shown


@pytest.mark.slow
def test_the_count_changes_the_free_spaces_and_not_the_list(stage, pair):
    a, b = pair
    assert a.ask(SetInside(1, None, reason="closing time"), Change).what == "inside: 4 -> 1"
    assert counts(stage, *pair) == (1, 4)
    *_, line = b.lines("recounted")
    assert (line.reason, dict(line.detail)) == ("closing time", {"more": -3, "inside": 1})
    row = b.ask(ReadSettings(), SettingList).items[-1]
    assert (row.key, row.value, row.old, row.reason) == ("counted-by-hand", 1, 4, "closing time")
    b.track("NEW1")
    assert counts(stage, *pair) == (2, 5)


@pytest.mark.slow
def test_admission_follows_the_count(stage, pair):
    a, b = pair
    a.ask(SetSpaces(6, None), Change)
    a.ask(SetInside(6, None), Change)
    stage.pass_ms(2_000)
    assert b.ask(AskToEnter("NEW1", 1, None), Decision).reason == "full"
    b.ask(SetInside(5, None), Change)
    stage.pass_ms(2_000)
    assert b.ask(AskToEnter("NEW1", 1, None), Decision).decision == "admitted"


@pytest.mark.slow
def test_two_people_do_not_correct_twice(stage, pair):
    a, b = pair
    stage.partition(a.name)
    stage.pass_ms(10_000)
    for box in pair:
        warnings = box.ask(SetInside(2, None), Change).warnings
        assert ("counted twice" in str(warnings)) != box.node.state.metadata.is_likely
    stage.heal()
    stage.pass_ms(10_000)
    assert counts(stage, a, b) == (2, 4)


@pytest.mark.slow
def test_a_retry_does_not_undo_the_cars_since(stage, pair):
    a, b = pair
    command = SetInside(2, b"r" * 16)
    a.ask(command, Change)
    a.track("NEW1")
    stage.pass_ms(2_000)
    b.ask(command, Change)
    assert b.ask(SetInside(9, None, current=2), Failure).code == ErrorCode.NOT_CURRENT
    assert counts(stage, *pair) == (3, 5)


@pytest.mark.slow
def test_a_car_that_had_left_is_not_subtracted_twice(stage, pair):
    a, b = pair
    a.ask(SetInside(2, None), Change)
    stage.pass_ms(2_000)
    b.track("TYPO1")
    b.ask(Remove("TYPO1", None, None), Change)
    assert counts(stage, *pair) == (2, 4)
    b.ask(Remove(PLATES[0], None, None), Change)
    assert counts(stage, *pair) == (2, 3)
    for box in pair:
        box.track(PLATES[1], b"r" * 16)
    assert counts(stage, *pair) == (3, 3)
    b.ask(Remove(PLATES[2], None, None), Change)
    assert counts(stage, *pair) == (2, 2)


@pytest.mark.slow
def test_an_unlisted_car_leaves_once_also_after_a_restart(stage, pair):
    a, b = pair
    a.ask(SetInside(6, None), Change)
    stage.pass_ms(2_000)
    b.exit("NO_PLATE")
    assert counts(stage, *pair) == (5, 4)
    b.stop()
    b.start()
    stage.pass_ms(20_000)
    assert {box.ask(ReadLot(), Lot).inside for box in pair} == {5}


@pytest.mark.slow
def test_a_settled_exit_returns_the_unlisted_car(stage, pair):
    a, b = pair
    a.ask(SetInside(6, None), Change)
    stage.pass_ms(2_000)
    misread = b.exit("KAPI3I4")
    assert counts(stage, *pair) == (5, 4)
    a.ask(Remove("KAPI314", None, None, exit=misread), Change)
    assert counts(stage, *pair) == (5, 3)


@pytest.mark.slow
@pytest.mark.parametrize("pair", ["listed"], indirect=True)
@pytest.mark.parametrize(("plate", "counted", "after"), [(PLATES[0], 1, 2), ("ZZ999", 6, 6)])
def test_a_car_that_backs_out_of_the_exit_is_counted_once(stage, pair, plate, counted, after):
    """The listed car has left before the count, and the unlisted car after it."""
    a, _ = pair
    steps = [RecordExit(plate, 1, b"r" * 16), SetInside(counted, None)]
    for command in (*(steps if plate in PLATES else steps[::-1]), BackOut(plate, 1, None)):
        a.submit(command)
        stage.pass_ms(100)
    assert counts(stage, *pair) == (after, 4)


@pytest.mark.slow
@pytest.mark.parametrize("at_once", [False, True])
def test_a_count_that_was_too_low_swallows_no_later_car(stage, pair, at_once):
    a, b = pair
    a.ask(SetInside(1, None), Change)
    stage.pass_ms(2_000)
    if at_once:
        stage.partition(a.name)
    a.exit(PLATES[0])
    (b if at_once else a).exit(PLATES[1], gate=2)
    if at_once:
        stage.heal()
        stage.pass_ms(10_000)
    a.track("NEW1")
    assert counts(stage, *pair) == (1, 3)


@pytest.mark.slow
def test_a_removal_behind_a_partition_does_not_override_a_later_count(stage, pair):
    a, b = pair
    a.ask(SetInside(1, None), Change)
    stage.pass_ms(2_000)
    stage.partition(a.name)
    a.ask(SetInside(9, None), Change)
    stage.pass_ms(1_000)
    b.ask(Remove(PLATES[0], None, None), Change)
    stage.heal()
    stage.pass_ms(10_000)
    # The estimate takes the removed car for one that the first count had already subtracted.
    assert counts(stage, *pair) == (9 if a.node.state.metadata.is_likely else 8, 3)


@pytest.mark.parametrize("value", [None, 7, "", "1/2/3", "1/2/3/x", "1/2/3/" + "9" * 30])
def test_an_invalid_register_is_no_count(value):
    assert HandCount.of(value) == HandCount()
