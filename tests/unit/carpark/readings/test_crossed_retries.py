"""Two entries of one plate leave a stay, in whichever order two nodes record their retries."""

import pytest

from parkingd.carpark.api.commands import Remove, Track
from parkingd.carpark.api.outcomes import Change, Entry
from tests.support.scripted import Box, Stage

FIRST, SECOND = b"1" * 16, b"2" * 16


def track_apart(stage: Stage, a: Box, b: Box) -> int:
    """Each node records one of the two requests. Returns the wall time of the second."""
    stage.pass_ms(10_000)
    stage.partition(a.settings.name)
    a.track("KA1", FIRST, gate=1)
    stage.pass_ms(1_000)
    b.track("KA1", SECOND, gate=2)
    second_ms = b.now.wall_ms
    stage.pass_ms(1_000)
    return second_ms


def cars_after_healing(stage: Stage, a: Box, b: Box) -> int:
    stage.heal()
    stage.pass_ms(15_000)
    assert a.shown("KA1") == b.shown("KA1")
    return len(a.shown("KA1"))


def test_an_entry_that_yields_to_a_stay_which_its_retry_has_replaced_stays_inside(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    second_ms = track_apart(stage, a, b)
    replacing = a.track("KA1", b"3" * 16, gate=3)
    stage.pass_ms(1_000)
    b.track("KA1", FIRST, gate=1)
    late = b.ask(Track("KA1", 3, b"3" * 16, second_ms + 500), Entry)
    assert late.warnings == ("came_again_later",)
    assert cars_after_healing(stage, a, b) == 1
    assert a.shown("KA1") == {replacing}


def test_an_entry_between_two_records_of_one_request_replaces_that_car(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    stage.partition("a")
    b.track("KA1", FIRST)
    between_ms = b.now.wall_ms + 1_000
    stage.pass_ms(2_000)
    a.track("KA1", FIRST)
    stage.heal()
    stage.pass_ms(15_000)
    late = a.ask(Track("KA1", 2, SECOND, between_ms), Entry)
    assert late.warnings == ("missed_exit",)
    stage.pass_ms(3_000)
    assert a.shown("KA1") == b.shown("KA1") == {late.dot}


def test_two_entries_that_yield_to_each_other_are_a_conflict(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    early_ms = track_apart(stage, a, b) - 2_000
    assert a.ask(Track("KA1", 2, SECOND, early_ms), Entry).warnings == ("came_again_later",)
    assert b.ask(Track("KA1", 1, FIRST, early_ms), Entry).warnings == ("came_again_later",)
    assert cars_after_healing(stage, a, b) == 2


@pytest.mark.slow
@pytest.mark.parametrize("ending", [None, "exit", "remove"])
def test_two_entries_that_replace_each_other_leave_one_stay_unless_it_has_ended(
    stage: Stage, pair: tuple[Box, Box], ending: str | None
) -> None:
    a, b = pair
    track_apart(stage, a, b)
    assert a.ask(Track("KA1", 2, SECOND), Entry).warnings == ("missed_exit",)
    assert b.ask(Track("KA1", 1, FIRST), Entry).warnings == ("missed_exit",)
    stage.pass_ms(1_000)
    if ending == "exit":
        a.exit("KA1")
    elif ending == "remove":
        a.ask(Remove("KA1", None, None), Change)
    assert cars_after_healing(stage, a, b) == (0 if ending else 1)
