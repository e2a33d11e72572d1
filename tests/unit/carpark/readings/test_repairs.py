"""Manual repairs: plates that are inside twice, and exits that matched no car."""

import pytest

from parkingd.carpark.api.commands import (
    ReadConflicts,
    ReadUnmatched,
    RecordExit,
    Remove,
)
from parkingd.carpark.api.outcomes import (
    Change,
    ConflictList,
    Exit,
    UnmatchedList,
    UnmatchedRow,
    VehicleRow,
)
from parkingd.carpark.operator.queries import repairs
from parkingd.core.time.ids import DOT_ORIGIN, DOT_SEQ, Dot
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.replication import tombstone_collector
from parkingd.protocol.values.limits import REQUEST_MEMORY_MS
from tests.support.rows import ROW_ALIKE, ROW_DOT, ROW_GATE, ROW_NODE, ROW_PLATE
from tests.support.scripted import Box, Stage

REQUEST, OTHER = b"r" * 16, b"s" * 16


def pair() -> tuple[Stage, Box, Box]:
    stage = Stage()
    a, b = stage.found("a", "b")
    return stage, a, b


def pages(box: Box, command: ReadConflicts | ReadUnmatched) -> list[ConflictList | UnmatchedList]:
    handle = box.submit(command)
    box.stage.pass_ms(50)
    replies = box.replies[handle]
    assert all(isinstance(page, ConflictList | UnmatchedList) for page in replies), replies
    return replies  # type: ignore[return-value]


def conflicts(box: Box) -> list[VehicleRow]:
    return [row for page in pages(box, ReadConflicts()) for row in page.rows]  # type: ignore


def unmatched(box: Box, dot: Dot | None = None) -> list[UnmatchedRow]:
    return [row for page in pages(box, ReadUnmatched(dot)) for row in page.rows]  # type: ignore


def suggested(box: Box) -> dict[str, list[str]]:
    """The plates suggested for each unmatched exit, best first."""
    return {row[ROW_PLATE]: [stay[ROW_PLATE] for stay in row[ROW_ALIKE]] for row in unmatched(box)}


def leave_unmatched(box: Box, plate: str, request: bytes | None = REQUEST) -> Dot:
    left = box.ask(RecordExit(plate, 2, request), Exit)
    assert (left.matched, left.warnings) == ("none", ("unmatched",))
    return left.dot


# --- conflicts ---------------------------------------------------------------------------------


def in_conflict() -> tuple[Stage, Box, Box, set[Dot]]:
    """KA1 enters on both sides of a partition, KA2 on one."""
    stage, a, b = pair()
    stage.partition("a")
    dots = {a.track("KA1", REQUEST), b.track("KA1", OTHER, gate=2)}
    b.track("KA2")
    stage.heal()
    stage.pass_ms(5_000)
    return stage, a, b, dots


def test_every_node_lists_a_conflict_with_both_stays() -> None:
    _, a, b, dots = in_conflict()
    rows = conflicts(a)
    assert rows == conflicts(b)
    assert {row[ROW_DOT] for row in rows} == dots
    assert {(row[ROW_PLATE], row[ROW_GATE], row[ROW_NODE]) for row in rows} == {
        ("KA1", 1, "a"),
        ("KA1", 2, "b"),
    }


def test_a_conflict_is_settled_by_removing_the_stay_that_is_wrong() -> None:
    stage, a, b, dots = in_conflict()
    wrong, right = sorted(dots)
    change = b.ask(Remove("KA1", wrong, None), Change)
    assert change.closed == (wrong,)
    stage.pass_ms(100)
    for box in (a, b):
        assert conflicts(box) == []
        assert box.shown("KA1") == {right}


def test_removing_an_unknown_stay_of_a_car_inside_names_the_missing_stay() -> None:
    _, a, _, dots = in_conflict()
    failed = a.ask(Remove("KA1", (1, 1), None), Failure)
    assert failed.code == ErrorCode.NOT_INSIDE
    assert failed.reason == "KA1 is inside, but has no stay 0000000000000001:1"
    assert "where KA1" in failed.hint
    assert a.ask(Remove("KA9", (1, 1), None), Failure).reason == "KA9 is not inside"
    assert a.shown("KA1") == dots


def test_a_stay_is_removed_with_those_of_the_same_request() -> None:
    """A request that two nodes recorded is one car. Removing only one stay would expose the
    other."""
    stage, a, b = pair()
    stage.partition("a")
    twins = {a.track("KA1", REQUEST), b.track("KA1", REQUEST)}
    stage.heal()
    stage.pass_ms(5_000)
    (shown,) = a.shown("KA1")
    assert set(a.ask(Remove("KA1", shown, None), Change).closed) == twins
    stage.pass_ms(100)
    assert a.shown("KA1") == b.shown("KA1") == set()


def test_conflicts_are_paginated_without_splitting_a_plate(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(repairs, "CONFLICTS_PAGE", 2)
    stage, a, b = pair()
    stage.partition("a")
    for gate, box in enumerate((a, b), start=1):
        for number in range(5):
            box.track(f"KA{number}", gate=gate)
    stage.heal()
    stage.pass_ms(5_000)
    given = [[row[ROW_PLATE] for row in page.rows] for page in pages(a, ReadConflicts())]
    assert given == [["KA0", "KA0", "KA1", "KA1"], ["KA2", "KA2", "KA3", "KA3"], ["KA4", "KA4"]]


# --- unmatched exits ---------------------------------------------------------------------------


def test_an_unmatched_exit_is_listed_with_the_most_similar_plates_inside() -> None:
    stage, a, b = pair()
    for plate in ("ABC12D", "ABC1", "ABC1Z0", "XYZ999", "ABC129"):
        a.track(plate)
    stage.pass_ms(1_000)
    dot = leave_unmatched(b, "ABC120")
    stage.pass_ms(1_000)
    (row,) = unmatched(a)
    assert (row[ROW_PLATE], row[ROW_GATE], row[ROW_NODE], row[ROW_DOT]) == ("ABC120", 2, "b", dot)
    assert [stay[ROW_PLATE] for stay in row[ROW_ALIKE]] == ["ABC12D", "ABC1Z0", "ABC129"]
    assert unmatched(b) == [row]
    assert unmatched(a, dot) == [row]
    assert unmatched(a, (dot[DOT_ORIGIN], dot[DOT_SEQ] + 1)) == []


def test_a_car_that_came_in_later_is_not_suggested() -> None:
    stage, a, _ = pair()
    leave_unmatched(a, "ABC120")
    stage.pass_ms(1_000)
    a.track("ABC12O")
    a.track("ABC120")
    assert suggested(a) == {"ABC120": []}


def test_an_exit_that_matched_is_not_listed() -> None:
    _, a, _ = pair()
    a.track("KA1")
    a.exit("KA1", REQUEST)
    assert unmatched(a) == []


@pytest.mark.slow
@pytest.mark.parametrize("request_id", [REQUEST, None], ids=["with an id", "without"])
def test_the_list_is_the_same_after_a_restart_and_on_a_node_that_joins_later(
    request_id: bytes | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its tombstone has been collected by then, so the exit is listed from its request record."""
    monkeypatch.setattr(tombstone_collector, "TOMBSTONE_RETENTION_MS", 1_000)
    stage, a, b = pair()
    a.track("ABC12O")
    stage.pass_ms(1_000)
    leave_unmatched(b, "ABC120", request_id)
    stage.pass_ms(20_000)
    assert a.node.state.stays.tombstone_count == 0
    listed = unmatched(a)
    assert len(listed) == 1
    c = stage.box("c", 3).start(knows=["a", "b"])
    b.stop()
    b.start(knows=["a"])
    stage.pass_ms(10_000)
    assert unmatched(b) == unmatched(c) == listed


def test_an_unmatched_exit_is_no_longer_listed_after_a_day() -> None:
    stage, a, _ = pair()
    leave_unmatched(a, "ABC120")
    stage.mono_ms += REQUEST_MEMORY_MS - 60_000
    a.track("KA1")
    assert len(unmatched(a)) == 1
    stage.mono_ms += 120_000
    a.track("KA2")
    assert unmatched(a) == []


def test_the_search_is_incremental_and_returns_every_row_once(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(repairs, "SLICE_PLATES", 2)
    monkeypatch.setattr(repairs, "UNMATCHED_PAGE", 2)
    stage, a, _ = pair()
    for number in range(5):
        a.track(f"IN{number}A")
    stage.pass_ms(1_000)
    for number in range(3):
        leave_unmatched(a, f"OUT{number}", bytes([number]) * 16)
        stage.pass_ms(10)
    leave_unmatched(a, "INOA", OTHER)
    given = [[row[ROW_PLATE] for row in page.rows] for page in pages(a, ReadUnmatched(None))]
    assert given == [[], [], [], ["INOA", "OUT2"], ["OUT1", "OUT0"]]
    assert suggested(a)["INOA"] == [f"IN{number}A" for number in range(5)]


def test_only_the_latest_unmatched_exits_are_shown_with_a_warning(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(repairs, "UNMATCHED_MAX", 2)
    stage, a, _ = pair()
    for number in range(3):
        leave_unmatched(a, f"KA{number}", bytes([number]) * 16)
        stage.pass_ms(10)
    assert [row[ROW_PLATE] for row in unmatched(a)] == ["KA2", "KA1"]
    (page,) = pages(a, ReadUnmatched(None))
    assert isinstance(page, UnmatchedList)
    assert page.warnings == ("only the latest 2 of 3 are shown",)


# --- settling ----------------------------------------------------------------------------------


def test_removing_the_car_of_an_exit_settles_it_on_every_node() -> None:
    stage, a, b = pair()
    stay = a.track("ABC12O")
    stage.pass_ms(1_000)
    dot = leave_unmatched(b, "ABC120")
    change = a.ask(Remove("abc-12o", None, OTHER, dot), Change)
    assert change.closed == (stay,)
    assert change.what == "ABC12O was removed: it left as ABC120"
    stage.pass_ms(100)
    for box in (a, b):
        assert box.shown("ABC12O") == set()
        assert unmatched(box) == []
        again = box.ask(Remove("ABC12O", None, None, dot), Change)
        assert (again.closed, again.warnings) == ((), ("repeated",))
        other = box.ask(Remove("ABC12D", None, None, dot), Failure)
        assert other.code == ErrorCode.EXIT_SETTLED
        assert "ABC12O" in other.reason


def test_settling_an_exit_does_not_remove_a_later_stay() -> None:
    stage, a, _ = pair()
    dot = leave_unmatched(a, "ABC120")
    stage.pass_ms(1_000)
    stay = a.track("ABC12O")
    failure = a.ask(Remove("ABC12O", None, None, dot), Failure)
    assert failure.code == ErrorCode.NOT_INSIDE
    assert a.shown("ABC12O") == {stay}
    assert len(unmatched(a)) == 1


def test_a_matched_or_unknown_exit_cannot_be_settled() -> None:
    _, a, _ = pair()
    a.track("KA1")
    for dot in (a.exit("KA1", REQUEST), (a.replica, 99)):
        failure = a.ask(Remove("KA1", None, None, dot), Failure)
        assert failure.code == ErrorCode.UNKNOWN_EXIT
        assert f":{dot[DOT_SEQ]}" in failure.reason


def test_a_plain_removal_or_entry_settles_no_exit() -> None:
    """Similar plates alone never settle an exit."""
    stage, a, _ = pair()
    a.track("ABC12O")
    stage.pass_ms(1_000)
    leave_unmatched(a, "ABC120")
    a.ask(Remove("ABC12O", None, None), Change)
    a.track("ABC120")
    assert suggested(a) == {"ABC120": []}
