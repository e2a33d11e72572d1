"""What a person or a list tells afterwards changes what was true at its own time."""

from __future__ import annotations

import pytest

from parkingd.core.events.records import TIME
from parkingd.core.time.hybrid import physical_ms
from parkingd.protocol.api.commands import Correct, ImportRows, RecordExit, Remove, Track
from parkingd.protocol.api.list_arguments import ImportRow
from parkingd.protocol.api.outcomes import Change, Entry, ErrorCode, Exit, Failure, ImportResult
from parkingd.protocol.replica import replica
from parkingd.protocol.replication import exit_marks
from tests.unit.scripted import Box, Stage

WHILE_MS = 30_000
HOUR_MS = 3_600_000
NAMED = ((1, "KA1"), (3, "KC3"))
"""Rows of a list, and their cars."""


@pytest.fixture
def pair(stage: Stage, pair: tuple[Box, Box]) -> tuple[Box, Box]:
    """Two nodes whose lot is older than what is told."""
    stage.pass_ms(60_000)
    return pair


def entry(plate: str, since_ms: int | None, request: bytes = b"r") -> ImportRow:
    return ImportRow(1, plate, 1, since_ms, request.ljust(16))


def taken(box: Box, *rows: ImportRow) -> tuple[int, int]:
    """How many rows were recorded, and how many skipped."""
    result = box.ask(ImportRows(rows), ImportResult)
    assert not result.failed
    return result.accepted, result.skipped


# --- requests that are repeated for long ---


def test_an_exit_that_is_repeated_for_long_ends_no_stay_that_began_meanwhile(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    a.track("KA1")
    stage.pass_ms(60_000)
    asked_ms = stage.mono_ms
    stage.pass_ms(20_000)
    came = a.track("KA1")
    stage.pass_ms(WHILE_MS)
    b.ask(RecordExit("KA1", 1, b"r" * 16, asked_ms=asked_ms), Exit)
    assert a.shown("KA1") == b.shown("KA1") == {came}


def test_an_entry_that_is_repeated_for_long_brings_back_no_car_that_has_left_meanwhile(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    asked_ms = stage.mono_ms
    stage.pass_ms(20_000)
    a.exit("KA1")
    stage.pass_ms(WHILE_MS)
    b.ask(Track("KA1", 1, b"r" * 16, asked_ms=asked_ms), Entry)
    assert a.shown("KA1") == b.shown("KA1") == set()


def test_an_entry_that_is_repeated_for_long_is_not_hidden_by_an_exit_from_the_future(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    stage.cut("b")
    stage.pass_ms(5_000)
    b.skew_ms = 3_600_000
    b.start()
    stage.pass_ms(5_000)
    b.exit("KA1")
    b.stop()
    stage.heal()
    b.skew_ms = 0
    b.start()
    stage.pass_ms(5_000)
    (mark,) = a.node.state.stays.marks_of("KA1")
    assert physical_ms(mark[TIME]) > a.now.wall_ms + 3_000_000
    asked_ms = stage.mono_ms
    stage.pass_ms(WHILE_MS)
    came = a.ask(Track("KA1", 1, b"r" * 16, asked_ms=asked_ms), Entry).dot
    assert a.shown("KA1") == b.shown("KA1") == {came}


def test_a_second_reading_that_is_repeated_for_long_tells_nothing_new(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    came = a.track("KA1")
    stage.pass_ms(1_000)
    read_in_ms = stage.mono_ms
    stage.pass_ms(WHILE_MS)
    a.ask(Track("KA1", 1, b"i" * 16, asked_ms=read_in_ms), Entry)
    assert a.shown("KA1") == {came}
    a.exit("KA1")
    stage.pass_ms(1_000)
    read_out_ms = stage.mono_ms
    stage.pass_ms(WHILE_MS)
    came = a.track("KA1")
    again = a.ask(RecordExit("KA1", 1, b"o" * 16, asked_ms=read_out_ms), Exit)
    assert again.warnings == ("read_again",)
    assert a.shown("KA1") == b.shown("KA1") == {came}


def test_what_is_repeated_for_some_seconds_counts_as_of_the_repeat(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    """The clocks of two nodes may differ by as much."""
    a, b = pair
    asked_ms = stage.mono_ms
    stage.pass_ms(4_000)
    a.track("KA1")
    b.ask(RecordExit("KA1", 1, b"r" * 16, asked_ms=asked_ms), Exit)
    assert a.shown("KA1") == b.shown("KA1") == set()


# --- lists ---------------------------------------------------------------------------------------


def test_an_entry_of_a_list_is_inside_since_the_time_that_the_list_tells(
    pair: tuple[Box, Box],
) -> None:
    a, b = pair
    since_ms = a.now.wall_ms - WHILE_MS
    assert taken(a, entry("KA1", since_ms)) == (1, 0)
    (stay,) = b.node.state.stays.visible("KA1")
    assert physical_ms(stay[TIME]) == since_ms


def test_a_node_that_has_not_heard_of_the_exit_brings_no_car_back(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    since_ms = a.now.wall_ms
    a.track("KA1")
    stage.cut("b")
    stage.pass_ms(10_000)
    a.exit("KA1")
    stage.pass_ms(10_000)
    taken(b, entry("KA1", since_ms))
    stage.heal()
    stage.pass_ms(8_000)
    assert not a.shown("KA1")
    assert not b.shown("KA1")


def test_a_row_that_was_removed_or_corrected_by_an_operator_is_not_recorded_again(
    stage: Stage, pair: tuple[Box, Box], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Also when nobody remembers the request ids of the rows any more."""
    monkeypatch.setattr(replica, "REQUEST_MEMORY_MS", 1_000)
    a, b = pair
    rows = (entry("KA1", a.now.wall_ms - 1, b"1"), entry("KA2", a.now.wall_ms - 1, b"2"))
    assert taken(a, *rows) == (2, 0)
    a.ask(Remove("KA1", None, None), Change)
    a.ask(Correct("KA2", "KB2", None), Change)
    stage.pass_ms(WHILE_MS)
    assert not b.node.state.stays.requests
    assert taken(b, *rows) == (0, 2)
    assert not b.shown("KA1")
    assert not b.shown("KA2")


def test_an_exit_of_a_list_ends_the_stay_before_it_and_no_later_one(
    pair: tuple[Box, Box],
) -> None:
    a, b = pair
    now_ms = a.now.wall_ms
    taken(a, entry("KA1", now_ms - 3 * WHILE_MS), entry("KA2", now_ms - WHILE_MS, b"2"))
    left_ms = now_ms - 2 * WHILE_MS
    exits = [ImportRow(n, f"KA{n}", 1, None, bytes([n]) * 16, left_ms) for n in (1, 2)]
    assert taken(b, *exits) == (2, 0)
    assert taken(a, *exits) == (0, 2)
    assert not a.shown("KA1")
    assert a.shown("KA2")


def test_entry_and_exit_in_one_row_are_a_stay_that_is_over(pair: tuple[Box, Box]) -> None:
    a, _ = pair
    now_ms = a.now.wall_ms
    row = ImportRow(1, "KA1", 1, now_ms - 2 * WHILE_MS, b"r" * 16, now_ms - WHILE_MS)
    assert taken(a, row) == (1, 0)
    (line,) = a.lines("exited")
    assert dict(line.detail)["stay_s"] == 30
    assert taken(a, entry("KA1", now_ms - 2 * WHILE_MS)) == (0, 1)


def test_an_entry_from_before_the_exits_that_are_known_is_skipped_with_a_warning(
    stage: Stage, pair: tuple[Box, Box], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exit_marks, "MARKS_MS", WHILE_MS)
    a, _ = pair
    since_ms = a.now.wall_ms
    a.track("KA1")
    a.exit("KA1")
    stage.pass_ms(2 * WHILE_MS)
    assert not a.node.state.stays.mark_count
    result = a.ask(ImportRows((entry("KA1", since_ms),)), ImportResult)
    assert (result.accepted, result.skipped, result.warnings) == (0, 1, ("too_old",))


def test_a_list_changes_nothing_that_was_read_while_the_time_was_a_guess(stage: Stage) -> None:
    """After an hour without power the machine thinks that it is three weeks earlier. So its node
    only knows that it is later than its record, and guesses that no time has passed."""
    (a,) = stage.found("a", gates=1)
    for plate in ("KA1", "KB2", "KC3"):
        a.track(plate)
    told_ms = a.now.wall_ms + 25_000
    a.stop()
    stage.pass_ms(HOUR_MS)
    a.skew_ms = -21 * 24 * HOUR_MS
    a.start()
    stage.pass_ms(20_000)
    a.track("KA1")  # It had left meanwhile.
    a.exit("KB2")
    stage.pass_ms(10_000)  # By its clock, all that the list tells came after that.
    left = [ImportRow(n, plate, 1, None, bytes([n]) * 16, told_ms) for n, plate in NAMED]
    assert taken(a, *left, entry("KB2", told_ms)) == (2, 1)
    for _ in range(2):
        assert [bool(a.shown(plate)) for plate in ("KA1", "KB2", "KC3")] == [True, False, False]
        a.skew_ms = 0
        stage.pass_ms(10_000)
    (mark,) = a.node.state.stays.marks_of("KC3")
    assert abs(physical_ms(mark[TIME]) - told_ms) <= 1


# --- people --------------------------------------------------------------------------------------


def test_an_exit_recorded_afterwards_ends_what_was_inside_then(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    a.track("KA1")
    stage.pass_ms(WHILE_MS)
    left_ms = a.now.wall_ms
    stage.pass_ms(WHILE_MS)
    a.track("KA2")
    outcome = b.ask(RecordExit("KA1", 1, None, left_ms), Exit)
    assert (outcome.matched, outcome.stay_s) == ("exact", 30)
    assert b.ask(RecordExit("KA2", 1, None, left_ms), Exit).matched == "none"
    assert not a.shown("KA1")
    assert a.shown("KA2"), "it came after that exit"


def test_an_entry_recorded_after_its_exit_brings_no_car_back(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    came_ms = a.now.wall_ms
    stage.pass_ms(WHILE_MS)
    a.exit("KA1")
    outcome = b.ask(Track("KA1", 1, None, came_ms), Entry)
    assert (outcome.time, outcome.warnings) == (came_ms, ("left_after_this_entry",))
    assert not a.shown("KA1")


def test_an_entry_recorded_after_a_later_one_is_no_second_car(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    came_ms = a.now.wall_ms
    stage.pass_ms(WHILE_MS)
    later = a.track("KA1")
    outcome = b.ask(Track("KA1", 1, b"r" * 16, came_ms), Entry)
    assert outcome.warnings == ("came_again_later",)
    assert a.shown("KA1") == b.shown("KA1") == {later}


@pytest.mark.parametrize("kind", [Track, RecordExit])
def test_nothing_is_recorded_before_it_happens(
    pair: tuple[Box, Box], kind: type[Track] | type[RecordExit]
) -> None:
    a, _ = pair
    refusal = a.ask(kind("KA1", 1, None, a.now.wall_ms + 4 * WHILE_MS), Failure)
    assert refusal.code is ErrorCode.USAGE
    assert "future" in refusal.reason
