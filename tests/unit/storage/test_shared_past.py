"""Copies, verdicts and anchors, on histories in memory and in files."""

import sqlite3
from contextlib import closing
from itertools import permutations
from pathlib import Path

import pytest

from parkingd.core.events.erased import erased_key
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.values.anchors import EPOCH_QUARTERS, EPOCHS_SUMMED, sum_start
from parkingd.protocol.values.lines import AHEAD, ErasedLines, LineFilter, MovedLines, Occurrence
from parkingd.protocol.values.past import (
    Census,
    ListChanges,
    Part,
    QuarterCounts,
    ReadPage,
    ReadPast,
    Taken,
    TakePage,
    WantedQuarter,
)
from parkingd.storage.damage.rebuild import rebuild_at_start
from parkingd.storage.history import copies, counter, past_search
from parkingd.storage.history.journal_table import LineQuery, greatest_seq, read_lines
from parkingd.storage.state.database import Database
from tests.support.memory_history import MemoryHistory
from tests.unit.storage.histories import (
    DAY_MS,
    MONDAY_MS,
    NOTHING_ERASED,
    all_counts,
    history_of,
    line,
    past_of,
    pull,
    write,
)

FIRST = MONDAY_MS // QUARTER_MS


def push(history: MemoryHistory, pushed: Occurrence) -> MemoryHistory:
    part = Part(pushed.at_ms // QUARTER_MS, QuarterCounts(), (pushed,), None)
    history.run(TakePage((part,), 0, NOTHING_ERASED))
    return history


def totals(history: MemoryHistory) -> list[int]:
    """Entries, exits and denials."""
    return [sum(row[place] for row in all_counts(history).gates) for place in (2, 3, 4)]


def own_lines(history: MemoryHistory) -> tuple[Occurrence, ...]:
    return read_lines(history.connection, LineQuery(0, 999, 999, LineFilter())).lines


def erasure(plate: str, after_ms: int) -> ErasedLines:
    return ErasedLines(999, ((erased_key(plate), MONDAY_MS + after_ms),))


# --- verdicts ----------------------------------------------------------------------------


def test_a_verdict_is_copied_by_a_node_whose_slow_clock_has_not_reached_the_erasure() -> None:
    one = history_of(line(0, "entered", "A"), line(9_000, "entered", "A"))
    slow = history_of(line(1, "entered", "B", origin=2))
    write(one, journal_erased=(erasure("A", 5_000),))
    pull(slow, one, erased=erasure("A", -DAY_MS))
    pull(one, slow)
    assert all_counts(slow).lot == all_counts(one).lot == [[FIRST, 2, 2]]


def test_a_final_verdict_replaces_one_that_was_judged_without_the_erased_line() -> None:
    """An erasure under a slow clock has taken the plate only from the line in the middle."""
    first, middle, last = (line(at_ms, "entered", "A") for at_ms in (0, 20_000, 30_000))
    one = history_of(first, middle, last)
    other = history_of(first, middle._replace(plate=None, request=None), last)
    for _ in range(2):
        pull(one, other, erased=erasure("A", -DAY_MS))
        pull(other, one, erased=erasure("A", -DAY_MS))
    assert one.run(ListChanges(0)).quarters == other.run(ListChanges(0)).quarters


@pytest.mark.slow
def test_the_counts_of_a_car_do_not_depend_on_the_order_of_arrival() -> None:
    """The exit came before its entry, nine days after it, and one exit was missed."""
    lines = (
        line(0, "entered", "A"),
        line(DAY_MS, "entered", "A"),
        line(10 * DAY_MS, "unmatched_exit", "A"),
        line(10 * DAY_MS + 5, "exited", "A", origin=2, id_=10 * DAY_MS + 1_000),
    )
    for order in permutations(lines):
        history = MemoryHistory.empty()
        for each in order:
            found = all_counts(write(history, each))
        assert found.lot == [[FIRST, 1, 1], [FIRST + 960, -1, 0]]
        assert found.gates[-1] == [FIRST + 960, 1, 0, 1, 0, 1, 9 * 86_400]


@pytest.mark.parametrize(
    ("lines", "expected", "inside"),
    [
        ([("entered", "A", n, 7) for n in range(1, 13)], [1, 0, 0], 1),
        ([("entered", "A", 1, 7), ("entered", "A8", 2, 7), ("exited", "A8", 2, 8)], [1, 1, 0], 0),
        ([("denied", None, 1, 7), ("denied", None, 1, 7), ("admitted", "A", 1, 7)], [1, 0, 1], 1),
        ([("entered", "A", 1, 7), ("exited", "A", 1, 8), ("entered", "A", 2, 7)], [1, 1, 0], 0),
    ],
)
def test_one_request_counts_once_also_across_the_end_of_a_quarter(
    lines: list[tuple[str, str | None, int, int]], expected: list[int], inside: int
) -> None:
    history = MemoryHistory.empty()
    for at_ms, each in reversed(list(enumerate(lines, QUARTER_MS - 1))):
        all_counts(write(history, line(at_ms, *each)))
    assert totals(history) == expected
    assert sum(more for _, more, _ in all_counts(history).lot) == inside
    assert len(past_of(history)) == sum(expected)


def test_a_retry_counts_once_if_a_wrong_clock_puts_ten_visits_before_it() -> None:
    visits = [line(n * QUARTER_MS, ("entered", "exited")[n % 2], "A") for n in range(1, 22)]
    first, retry = line(0, "entered", "A", 1, 7), line(DAY_MS - 1, "entered", "A", 2, 7)
    for early, late in permutations((first, retry)):
        history = history_of(early, *visits)
        all_counts(history)
        assert totals(write(history, late)) == [11, 11, 0]


MINUTES_APART_MS = 3 * 60_000
"""More than `TWIN_MS`, but within one quarter."""


@pytest.mark.parametrize(
    ("plate", "origin", "apart_ms", "entries"),
    [
        ("AB1284", 2, MINUTES_APART_MS, 1),
        ("AB1284", 2, DAY_MS, 2),
        ("AB1284", 1, MINUTES_APART_MS, 2),
        ("XY987", 2, MINUTES_APART_MS, 2),
        ("AB\n1234", 2, MINUTES_APART_MS, 2),
    ],
)
def test_a_passage_with_similar_plates_counts_once_within_a_quarter(
    plate: str, origin: int, apart_ms: int, entries: int
) -> None:
    history = history_of(line(DAY_MS, "entered", "AB1234", 1, 7))
    other = history_of(line(DAY_MS + apart_ms, "entered", plate, origin, 7))
    for _ in range(2):
        pull(history, other)
        pull(other, history)
    assert totals(history) == totals(other) == [entries, 0, 0]


@pytest.mark.parametrize("kind", ["entered", "denied"])
def test_a_request_counts_once_if_two_nodes_have_given_its_plate_different_regions(
    kind: str,
) -> None:
    history = history_of(line(0, kind, f"AB1234{REGION_MARK}CA", 1, 7))
    pull(history, history_of(line(MINUTES_APART_MS, kind, f"AB1234{REGION_MARK}NV", 2, 7)))
    assert sum(totals(history)) == 1


@pytest.mark.parametrize("origin", [1, 2])
def test_an_entry_that_is_withdrawn_under_two_plates_is_withdrawn_once(origin: int) -> None:
    """Seed 770717. A correction has arrived between the two withdrawals."""
    history = history_of(
        line(0, "entered", "AB1284", 3, 6),
        line(0, "entry_withdrawn", "AB1284", 1, 7),
        line(0, "entry_withdrawn", "AB1234", origin, 7)._replace(event=2),
    )
    assert totals(history) == [0, 0, 0]


def test_an_unreadable_exit_counts_once_if_two_nodes_attribute_it_to_different_cars() -> None:
    """Seed 774812. One of the nodes has a wrong clock."""
    history = history_of(line(0, "exited", "NOPLATEFH6OWTLS", 1, 7))
    pull(history, history_of(line(MINUTES_APART_MS, "exited", "NOPLATEXGHXC23P", 2, 7)))
    assert totals(history) == [0, 1, 0]


@pytest.mark.parametrize("others", range(2 * counter.STEP_LINES - 4, 2 * counter.STEP_LINES - 1))
def test_a_copy_keeps_its_verdict_if_its_basis_is_stored_in_the_next_step(others: int) -> None:
    """Seed 775710. The correction makes the new node judge the plate between the two exits."""
    source = history_of(
        *(line(n, "entered", f"CAR{n}") for n in range(others)),
        line(1_000, "entered", "B"),
        line(2_000, "corrected", "A", was="B"),
        line(3_000, "exited", "A", 2, 7),
        line(3_000, "exited", "A", 1, 8),
    )
    new = history_of()
    pull(new, source)
    assert all_counts(new).lot == all_counts(source).lot


@pytest.mark.parametrize("repaired_ms", [None, -1_000, 1_000])
@pytest.mark.parametrize(("plate", "verdict"), [("AB1234", "0 0 -1 -1"), ("AB1284", "0 0 -1 0")])
def test_a_distant_repeat_that_version_0_3_0_has_found_counts_on_no_node(
    plate: str, verdict: str, repaired_ms: int | None
) -> None:
    """Also after a repair has put it just before or after the other record of its request."""
    error_ms = 4 * QUARTER_MS
    visits = [
        line(DAY_MS + QUARTER_MS + n, ("exited", "entered")[n % 2], plate) for n in range(200)
    ]
    retry = line(DAY_MS + error_ms, "entered", plate, 2, 7)
    history = history_of(line(DAY_MS, "entered", "AB1234", 3, 7), *visits, retry)
    assert totals(history) == [102, 100, 0]
    other = history_of(retry._replace(detail=(("verdict", verdict),)))

    def check() -> None:
        for _ in range(2):
            pull(history, other)
            pull(other, history)
        assert totals(history) == totals(other) == [101, 100, 0]

    check()
    if repaired_ms is not None:
        write(other, journal_moved=(MovedLines(1, 1, 2, repaired_ms - error_ms),))
        check()


def test_a_retry_counts_once_if_a_slow_node_has_dated_it_by_its_arrival() -> None:
    """One node first gets the retry from its origin, and another from the slow node."""
    first = line(MINUTES_APART_MS, "entered", "AB1234", 1, 7)
    retry = line(MINUTES_APART_MS + 900, "entered", "AB1284", 2, 7)
    ahead_ms = MINUTES_APART_MS
    slow = history_of(retry._replace(at_ms=retry.at_ms - ahead_ms, detail=((AHEAD, ahead_ms),)))
    origin = history_of(retry)
    pull(origin, slow)
    for history in origin, slow:
        pull(history, history_of(first))
    for _ in range(2):
        pull(origin, slow)
        pull(slow, origin)
    assert totals(origin) == totals(slow) == [1, 0, 0]


def test_a_passage_still_counts_once_after_the_wrong_time_is_repaired() -> None:
    """One node sees the wrong time, which is the later one, and the other the repaired time."""
    wrong = line(MINUTES_APART_MS, "entered", "AB1284", 2, 7)
    history, other = history_of(line(1_000, "entered", "AB1234", 1, 7)), history_of(wrong)
    pull(history, other)
    assert totals(history) == [1, 0, 0]
    write(other, journal_moved=(MovedLines(1, 1, 2, -MINUTES_APART_MS),))
    write(other, line(1_000, "entered", "AB1234", 1, 7))
    assert totals(other) == [1, 0, 0]
    pull(history, other)
    pull(other, history)
    assert totals(history) == totals(other) == [1, 0, 0]


@pytest.mark.slow
@pytest.mark.parametrize("origin", [1, 2])
@pytest.mark.parametrize(
    ("plate", "apart_ms", "denials"),
    [
        ("AB1234", 4 * QUARTER_MS, 1),
        ("AB1234", -4 * QUARTER_MS, 1),
        ("AB1284", 4 * QUARTER_MS, 1),
        ("AB1234", DAY_MS, 2),
        ("XY987", -1_000, 1),
        ("XY987", 4 * QUARTER_MS, 2),
    ],
)
def test_a_denied_request_counts_once_if_a_wrong_clock_has_stamped_its_retry(
    origin: int, plate: str, apart_ms: int, denials: int
) -> None:
    history = history_of(line(DAY_MS, "denied", "AB1234", 1, 7))
    write(history, *[line(DAY_MS + n, "member_suspect", None) for n in range(1_100)])
    other = history if origin == 1 else MemoryHistory.empty()
    write(other, line(DAY_MS + apart_ms, "denied", plate, origin, 7))
    pull(history, other)
    pull(other, history)
    assert totals(history) == totals(other) == [0, 0, denials]
    assert len(past_of(history, types=("denied",))) == denials


def test_a_denial_counts_once_at_a_node_that_has_only_copies_of_both_lines() -> None:
    history = MemoryHistory.empty()
    for origin in (1, 2):
        pull(history, history_of(line(origin * 4 * QUARTER_MS, "denied", "A", origin, 7)))
    assert totals(history) == [0, 0, 1]


def test_a_denial_still_counts_if_a_repair_moves_its_retry_before_it() -> None:
    """One node compares the two lines before the repair, and the other after it."""
    history = history_of(line(5_000, "denied", "A", 1, 7))
    other = history_of(line(9_000, "denied", "A", 2, 7))
    pull(history, other)
    write(other, journal_moved=(MovedLines(1, 1, 2, -8_000),))
    pull(other, history_of(line(5_000, "denied", "A", 1, 7)))
    for _ in range(2):
        pull(history, other)
        pull(other, history)
    assert totals(history) == totals(other) == [0, 0, 1]


def test_a_retry_counts_once_if_a_repair_moves_it_before_the_first_record() -> None:
    """A copy makes the node count the quarter while its own lines have no verdicts yet."""
    history = history_of(line(5_000, "entered", "A", 1, 7), line(6_000, "entered", "A", 2, 7))
    other = history_of(line(0, "entered", "B", 3))
    all_counts(other)
    history.run(
        TakePage(other.run(ReadPage((WantedQuarter(FIRST, ()),), 9)).parts, 0, NOTHING_ERASED)
    )
    write(history, journal_moved=(MovedLines(2, 2, 2, -2_000),))
    assert totals(history) == [2, 0, 0]


def test_a_retry_counts_once_after_very_many_lines_of_its_plate() -> None:
    visits = [line(n, ("entered", "exited")[n % 2], "A") for n in range(1, 100)]
    first, retry = line(0, "entered", "A", 1, 7), line(100, "entered", "A", 2, 7)
    assert totals(history_of(first, *visits, retry)) == [50, 50, 0]


def test_a_corrected_plate_and_a_withdrawn_exit_change_which_car_is_inside() -> None:
    history = history_of(
        line(0, "entered", "A"),
        line(1, "corrected", "B", was="A"),
        line(QUARTER_MS, "exited", "B", stay_s=900),
        line(QUARTER_MS, "exit_withdrawn", "B", origin=2, stay_s=900),
        line(QUARTER_MS, "redated", "B", origin=3, what="entry"),
    )
    all_counts(history)
    write(history, line(2 * QUARTER_MS, "entered", "A"), line(2 * QUARTER_MS + 1, "entered", "B"))
    assert all_counts(history).lot == [[FIRST, 1, 1], [FIRST + 2, 1, 1]]
    assert totals(history) == [3, 0, 0]


def corrected(at_ms: int, plate: str, was: str, origin: int = 1) -> Occurrence:
    """A camera's correction of the entry at time 0."""
    return line(at_ms, "corrected", plate, origin, was=was, after_ms=at_ms)._replace(request=None)


@pytest.mark.parametrize("exit_ms", [0, 1, 5 * DAY_MS])
def test_an_exit_follows_a_correction_whose_entry_has_no_line(exit_ms: int) -> None:
    """Seed 795801. A wrong clock can also put the line of the entry at a later time."""
    lines = corrected(9, "B", "A"), line(exit_ms, "exited", "A", 2)
    for first, second in permutations(lines):
        history = history_of(first)
        all_counts(history)
        assert all_counts(write(history, second)).lot == []


def test_a_correction_counts_although_it_is_replayed_before_the_oldest_line() -> None:
    """Its entry has expired. The verdicts must not depend on which other old lines a node has."""
    late_ms, changes = 2_000 * QUARTER_MS, []
    for older in ((), (line(0, "entered", "C"),)):
        history = MemoryHistory.empty()
        write(history, *older, corrected(late_ms, "B", "A"))
        all_counts(history)
        write(history, line(late_ms + 1, "entered", "B"))
        changes.append(sum(more for at, more, _ in all_counts(history).lot if at > FIRST))
    assert changes == [0, 0]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("lines", "inside"),
    [
        pytest.param(
            (corrected(5, "B", "A"), line(0, "entry_withdrawn", "B", 2, 9)), 0, id="backs-out"
        ),
        pytest.param(
            (line(5, "unmatched_exit", "B"), corrected(5 * DAY_MS, "B", "A")), 0, id="has-left"
        ),
        pytest.param((corrected(5, "B", "A"), corrected(6, "B", "A", 2)), 1, id="at-two-nodes"),
        pytest.param(
            (line(0, "redated", "A", 2, what="entry", was="1:1"), corrected(5, "B", "A")),
            1,
            id="read-twice",
        ),
    ],
)
def test_a_corrected_car_counts_as_if_it_had_been_read_right(
    lines: tuple[Occurrence, ...], inside: int
) -> None:
    later = line(6 * DAY_MS, "entered", "A"), line(6 * DAY_MS + 1, "entered", "B")
    for order in permutations((line(0, "entered", "A"), *lines)):
        history = MemoryHistory.empty()
        for each in order:
            found = all_counts(write(history, each))
        assert found.lot[0] == [FIRST, inside, 1]
        assert sum(more for _, more, _ in all_counts(write(history, *later)).lot) == 2


def test_a_line_of_an_older_version_learns_the_time_of_the_corrected_entry() -> None:
    lines = line(0, "entered", "A"), line(5, "unmatched_exit", "B")
    correction = corrected(9, "B", "A")
    old = history_of(*lines, correction._replace(detail=(("was", "A"),)))
    new = history_of(*lines, correction)
    pull(old, new)
    assert all_counts(old).lot == all_counts(new).lot == [[FIRST, 0, 1]]


def test_a_verdict_changes_no_line_of_the_own_journal() -> None:
    history = history_of(line(0, "entered", "A", 1, 7), line(1, "entered", "A", 2, 7, more=0))
    before = own_lines(history)
    assert totals(history) == [1, 0, 0]
    assert own_lines(history) == before


def test_a_summary_counts_for_the_denials_that_are_not_shared() -> None:
    flood = [line(at_ms, "denied", "A", local=True) for at_ms in (1, 2, 3)]
    old = history_of(line(0, "denied", "A"), *flood, line(4, "denials_summarized", None, count=3))
    new = MemoryHistory.empty()
    pull(new, old)
    assert totals(old) == totals(new) == [0, 0, 4]
    assert [it.type for it in past_of(new)] == ["denied", "denials_summarized"]


# --- copies ------------------------------------------------------------------------------


def test_copies_are_no_lines_of_the_own_journal_and_are_copied_once() -> None:
    old = history_of(*(line(at_ms, "entered", f"P{at_ms}") for at_ms in range(7)))
    new = MemoryHistory.empty()
    assert pull(new, old, lines_max=3) == 3
    assert pull(new, old) == pull(old, new) == 0
    assert past_of(new) == past_of(old)
    assert (own_lines(new), greatest_seq(new.connection)) == ((), 0)


def test_an_event_that_is_applied_after_its_copy_has_one_shared_line() -> None:
    entry = line(0, "entered", "A")._replace(request=None)
    old, new = history_of(entry), MemoryHistory.empty()
    pull(new, old)
    assert totals(write(new, entry)) == [1, 0, 0]
    assert pull(old, new) == 0


def test_a_change_of_a_mode_that_a_node_writes_twice_has_one_shared_line() -> None:
    """The node's clock was set back across a time of the timetable."""
    change = line(0, "mode_changed", None)
    history = history_of(change, change)
    assert (len(own_lines(history)), len(past_of(history))) == (2, 1)


def test_a_repeat_stays_one_after_its_plate_is_erased_from_lines_and_copies() -> None:
    old = history_of(line(0, "entered", "A", 1, 7), line(1, "entered", "A", 2, 7))
    copied, late = MemoryHistory.empty(), MemoryHistory.empty()
    pull(copied, old)
    write(late, journal_erased=(erasure("A", 5),))
    pull(late, old)  # The page was asked for before the erasure.
    unjudged = history_of(*own_lines(old))
    for history in (copied, unjudged):
        write(history, journal_erased=(erasure("A", 5),))
    for history in (copied, unjudged, late):
        assert totals(history) == [1, 0, 0]
        assert set(history.connection.execute("SELECT plate, request FROM journal")) == {
            (None,) * 2
        }


def test_a_correction_loses_its_old_plate_if_another_node_has_erased_it() -> None:
    """That node has applied the event after the erasure. The event has the time of its entry."""
    made = corrected(QUARTER_MS, "B", "A")
    entry, later = line(0, "entered", "A"), line(2 * QUARTER_MS, "exited", "A")
    origin = history_of(entry, made, later)
    other = history_of(entry, made._replace(detail=made.detail[1:]), later)
    for history in (origin, other):
        write(history, journal_erased=(erasure("A", 5),))
    for _ in range(2):
        pull(other, origin)
        pull(origin, other)
    for history in (origin, other):
        assert [dict(it.detail).get("was") for it in past_of(history)] == [None] * 3
        assert sum(more for _, more, _ in all_counts(history).lot) == 1


def test_a_reading_is_erased_although_a_repair_has_moved_its_line_past_the_erasure() -> None:
    """A node that applies the event after the erasure knows only the original time."""
    history = history_of(line(0, "entered", "B", read_as="A"))
    write(history, journal_moved=(MovedLines(1, 1, 1, QUARTER_MS),))
    write(history, journal_erased=(erasure("A", 5),))
    assert [(it.plate, "read_as" in dict(it.detail)) for it in past_of(history)] == [("B", False)]


def test_expired_lines_are_not_copied_but_their_counts_are() -> None:
    old = history_of(line(0, "entered", "A"), line(2 * DAY_MS, "exited", "A"))
    new = MemoryHistory.empty()
    pull(new, old, oldest_ms=MONDAY_MS + DAY_MS)
    assert [it.type for it in past_of(new)] == ["exited"]
    write(new, journal_before=MONDAY_MS + 3 * DAY_MS)
    assert past_of(new) == ()
    assert all_counts(new)[2:] == all_counts(old)[2:]


def test_a_quarter_that_a_fast_clock_has_closed_is_counted_again_from_its_lines() -> None:
    origin, one, other = history_of(line(0, "entered", "A")), history_of(), history_of()
    for number, history in enumerate((one, other), 2):
        pull(history, origin, oldest_ms=MONDAY_MS + DAY_MS)
        pull(history, origin)
        write(history, line(number, "denied", f"P{number}", number))
    for _ in range(2):
        pull(one, other)
        pull(other, one)
    assert totals(one) == totals(other) == [1, 0, 2]


def test_a_pushed_line_counts_in_a_quarter_that_a_member_has_closed_too_early() -> None:
    origin, fast, history = history_of(line(0, "entered", "A")), history_of(), history_of()
    pull(fast, origin, oldest_ms=MONDAY_MS + DAY_MS)
    pull(history, fast)
    pull(history, origin)
    assert totals(push(history, line(1, "denied", "B", 2)._replace(event=-1))) == [1, 0, 1]


def test_a_quarter_stays_closed_while_the_node_lacks_some_of_its_lines() -> None:
    first, second = line(0, "entered", "A"), line(1, "entered", "B")
    history = history_of()
    pull(history, history_of(first, second), oldest_ms=MONDAY_MS + DAY_MS)
    pull(history, history_of(first))
    assert totals(history) == [2, 0, 0]


@pytest.mark.parametrize("by_ms", [DAY_MS, 2 * DAY_MS])
def test_a_repair_continues_from_the_last_one_whose_time_had_expired(by_ms: int) -> None:
    origin, stale, current = history_of(line(DAY_MS, "entered", "A")), history_of(), history_of()
    pull(stale, origin)
    write(origin, journal_moved=(MovedLines(1, 1, 1, -DAY_MS),))
    pull(current, origin)
    pull(origin, stale, oldest_ms=MONDAY_MS + QUARTER_MS)
    assert past_of(origin) == past_of(stale)
    write(origin, journal_moved=(MovedLines(1, 1, 1, by_ms),))
    pull(origin, current)
    pull(current, origin)
    assert [it.at_ms - MONDAY_MS for it in past_of(origin) + past_of(current)] == [by_ms] * 2
    assert own_lines(origin)[0].detail == (("moved_ms", by_ms - DAY_MS),)


def test_a_repair_ignores_the_earlier_time_that_a_member_has_given_the_line() -> None:
    """A member writes the line of an event from the future with the present time."""
    entry = line(DAY_MS, "entered", "A")
    origin = history_of(entry)
    pull(origin, history_of(entry._replace(at_ms=MONDAY_MS + 5)))
    for _ in range(2):
        write(origin, journal_moved=(MovedLines(1, 1, 1, -DAY_MS // 2),))
    assert [it.at_ms for it in past_of(origin)] == [MONDAY_MS]


def test_a_denial_survives_a_disk_that_uses_its_seq_again() -> None:
    history = MemoryHistory.empty()
    for at_ms in (0, 5):
        pull(history, history_of(line(at_ms, "denied", "A")))
    assert totals(history) == [0, 0, 2]


def test_lines_that_make_no_sense_do_no_harm() -> None:
    good = line(0, "exited", "A", stay_s="long", verdict="0 x", moved_ms=2**62, was=3)
    bad = (good._replace(type="no type"), good._replace(event=0), good._replace(event=-1))
    history = MemoryHistory.empty()
    page = TakePage((Part(5, QuarterCounts(), (*bad, good, good), None),), 0, NOTHING_ERASED)
    assert history.run(page) == Taken(1)
    assert totals(history) == [0, 1, 0]


@pytest.mark.parametrize("is_newest_first", [False, True])
def test_slices_of_the_past_have_no_gaps_or_overlaps(
    is_newest_first: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(past_search, "SCANNED_MAX", 2)
    monkeypatch.setattr(past_search, "FOUND_MAX", 3)
    kinds = ("entered", "entered", "exited")
    lines = [line(n // 5, kinds[n % 3], f"P{n}", 2**63 + n, n + 1) for n in range(40)]
    history, found = history_of(*lines), []
    query = ReadPast(LineFilter(types=("entered",)), 4, is_newest_first=is_newest_first)
    while True:
        page = history.run(query)
        found += page.lines
        if (query := query._replace(after=page.next)).after is None:
            break
    assert found[:: -1 if is_newest_first else 1] == [it for it in lines if it.type == "entered"]


def test_lines_that_arrive_between_the_steps_of_a_count_are_counted_once(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(counter, "STEP_LINES", 2)
    history = history_of(*(line(100 + n, "entered", f"P{n}") for n in range(30)))
    steps = 0
    for steps, _ in enumerate(history.counts(0), 1):
        write(history, line(steps, "entered", f"Q{steps}"))
    assert steps > 15
    assert totals(history) == [30 + steps, 0, 0]


@pytest.mark.slow
@pytest.mark.parametrize("step", range(4))
@pytest.mark.parametrize("change", ["erasure", "own line", "pushed denial", "moved copy"])
def test_a_quarter_that_changes_while_it_is_copied_is_counted_as_it_is_stored(
    monkeypatch: pytest.MonkeyPatch, change: str, step: int
) -> None:
    monkeypatch.setattr(copies, "STEP_LINES", 1)
    source = history_of(*(line(100 + n, "entered", f"P{n}") for n in range(8)))
    source.run_counts(0)
    parts = source.run(ReadPage((WantedQuarter(FIRST, ()),))).parts
    history = MemoryHistory.empty()
    for place, _ in enumerate(history.answer(TakePage(parts, 0, NOTHING_ERASED))):
        if place != step:
            continue
        if change == "erasure":
            write(history, journal_erased=(erasure("P0", 200),))
        elif change == "own line":
            all_counts(write(history, line(50, "entered", "P0", origin=2)))
        else:
            denial = line(7, "denied", "D", origin=2)._replace(event=-1)
            moved = parts[0].lines[0]._replace(at_ms=MONDAY_MS + 5)
            bare = Part(FIRST, QuarterCounts(), (moved if "moved" in change else denial,), None)
            history.run(TakePage((bare,), 0, NOTHING_ERASED))

    def stored() -> object:
        history.run_counts(0)
        return history.connection.execute("SELECT lines, digest FROM quarter").fetchall()

    before = stored()
    history.adopt()
    assert before == stored()


# --- anchors -----------------------------------------------------------------------------


def census(
    history: MemoryHistory, quarter: int, inside: int, *lines: Occurrence
) -> list[list[int]]:
    write(history, *lines, census=Census(MONDAY_MS + quarter * QUARTER_MS, inside))
    return all_counts(history).lot


def test_a_change_that_the_lines_lack_is_corrected_once_in_its_own_quarter() -> None:
    one, other = MemoryHistory.empty(), MemoryHistory.empty()
    for history in (one, other):
        census(history, 0, 41, line(0, "entered", "A"))
        census(history, 4, 45, line(4 * QUARTER_MS, "entered", "B"))
    pull(one, other)
    new = MemoryHistory.empty()
    pull(new, one)
    assert census(new, 9, 45) == census(one, 9, 45) == [[FIRST, 1, 1], [FIRST + 4, 4, 4]]


@pytest.mark.parametrize(("peak", "rise"), [(44, 3), (42, 1), (99, 3)])
def test_stays_that_expired_before_the_peak_of_a_quarter_lower_it(peak: int, rise: int) -> None:
    """Three cars come, and two stays expire after or before them. The last peak is impossible."""
    history = MemoryHistory.empty()
    census(history, 0, 41, line(0, "entered", "A"))
    lines = [line(QUARTER_MS + it, "entered", f"B{it}") for it in range(3)]
    write(history, *lines, census=Census(MONDAY_MS + QUARTER_MS + 9, 42, peak))
    assert all_counts(history).lot[-1] == [FIRST + 1, 1, rise]


@pytest.mark.parametrize("age_ms", [DAY_MS, 300 * DAY_MS, 390 * DAY_MS])
def test_an_imported_car_is_no_offset(age_ms: int) -> None:
    history = MemoryHistory.empty()
    census(history, 0, 1, line(0, "entered", "A"))
    imported = line(1, "entered", "B")._replace(at_ms=MONDAY_MS - age_ms)
    assert census(history, 4, 2, imported) == [[FIRST - age_ms // QUARTER_MS, 1, 1], [FIRST, 1, 1]]


@pytest.mark.parametrize("age_ms", [DAY_MS, 70 * DAY_MS, 300 * DAY_MS])
def test_a_late_entry_of_a_car_that_has_left_does_not_shift_earlier_peaks(age_ms: int) -> None:
    """A member returns with the entry. The exit has matched nothing, and its line has expired."""
    history = MemoryHistory.empty()
    census(history, 0, 1, line(0, "entered", "A"))
    late = line(1, "entered", "B")._replace(at_ms=MONDAY_MS - age_ms)
    assert sum(more for _, more, _ in census(history, 4, 1, late)) == 1


def test_counts_that_leave_the_sum_are_no_offset() -> None:
    history, later = MemoryHistory.empty(), (EPOCHS_SUMMED + 2) * EPOCH_QUARTERS
    census(history, 0, 1, line(0, "entered", "A"))
    found = census(history, later, 2, line(later * QUARTER_MS, "entered", "B"))
    assert found == [[FIRST, 1, 1], [FIRST + later, 1, 1]]


@pytest.mark.parametrize("epochs", [1, 2, EPOCHS_SUMMED])
def test_the_first_comparison_of_an_epoch_corrects_a_change_that_the_lines_lack(
    epochs: int,
) -> None:
    """The entry of 300 days ago leaves the sum in between, or stays in it."""
    one, other, later = MemoryHistory.empty(), MemoryHistory.empty(), epochs * EPOCH_QUARTERS
    census(one, 0, 1, line(1, "entered", "A")._replace(at_ms=MONDAY_MS - 300 * DAY_MS))
    pull(other, one)
    found = census(other, later, 5, line(later * QUARTER_MS, "entered", "B", origin=2))
    assert found == [[FIRST - 300 * 96, 1, 1], [FIRST + later, 4, 4]]


def test_an_imported_car_that_leaves_the_sum_with_the_epoch_is_no_offset() -> None:
    history, oldest = MemoryHistory.empty(), sum_start(FIRST)
    census(history, 0, 1, line(0, "entered", "A"))
    census(history, 4, 2, line(1, "entered", "B")._replace(at_ms=oldest * QUARTER_MS))
    found = census(history, EPOCH_QUARTERS, 3, line(EPOCH_QUARTERS * QUARTER_MS, "entered", "C"))
    assert found == [[oldest, 1, 1], [FIRST, 1, 1], [FIRST + EPOCH_QUARTERS, 1, 1]]


@pytest.mark.parametrize("ahead", [96, 3 * EPOCH_QUARTERS, 20 * EPOCH_QUARTERS])
def test_the_anchor_of_a_fast_clock_does_not_undo_a_later_correction(ahead: int) -> None:
    history = MemoryHistory.empty()
    census(history, 0, 1, line(0, "entered", "A"))
    census(history, ahead, 3, line(1, "entered", "B"))
    found = census(history, 4, 7, line(4 * QUARTER_MS, "entered", "C"))
    assert found == [[FIRST, 2, 2], [FIRST + 4, 5, 5]]


def test_the_anchor_of_a_slow_clock_is_undone_by_the_next_one_alone() -> None:
    history = MemoryHistory.empty()
    for quarter, inside in enumerate([1, 2, 4, 7]):
        census(
            history, 8 * quarter, inside, line(8 * quarter * QUARTER_MS, "entered", f"A{inside}")
        )
    found = census(history, 4, 8, line(4 * QUARTER_MS, "entered", "B"))
    assert found[-1] == [FIRST + 24, 3, 3]


def test_an_idle_node_writes_nothing() -> None:
    history = MemoryHistory.empty()
    census(history, 0, 1, line(0, "entered", "A"))
    changes = history.connection.total_changes
    write(history, journal_before=MONDAY_MS - DAY_MS, census=Census(MONDAY_MS + DAY_MS, 1))
    pull(MemoryHistory.empty(), history)
    assert history.connection.total_changes == changes


# --- files -------------------------------------------------------------------------------


def stored(path: Path) -> list[list[int]]:
    """Store two cars, of which one has expired, and a copy. Returns the counts of the gates."""
    with closing(Database.open(path)) as database:
        history = MemoryHistory(database.history.connection)
        write(history, line(0, "entered", "A"), line(DAY_MS, "entered", "B"))
        pull(history, history_of(line(2 * DAY_MS, "exited", "B", origin=2)))
        census(history, 200, 0)
        return all_counts(write(history, journal_before=MONDAY_MS + 1)).gates


def test_a_file_of_version_0_2_0_keeps_and_shares_the_counts_of_expired_lines(
    tmp_path: Path,
) -> None:
    gates = stored(tmp_path / "db")
    with closing(sqlite3.connect(tmp_path / "db")) as older:
        older.executescript("DROP TABLE quarter; DROP TABLE anchor; DROP TABLE unjudged")
        older.execute("PRAGMA user_version = 2")
    with closing(Database.open(tmp_path / "db")) as database:
        history = MemoryHistory(database.history.connection)
        new = MemoryHistory.empty()
        pull(new, history)
        assert all_counts(history).gates == all_counts(new).gates == gates
        assert past_of(new) == past_of(history)


def test_a_rebuilt_file_keeps_its_copies_and_counts(tmp_path: Path) -> None:
    gates = stored(tmp_path / "db")
    rebuild_at_start(tmp_path / "db", "a test")
    with closing(Database.open(tmp_path / "db")) as database:
        history = MemoryHistory(database.history.connection)
        assert all_counts(history).gates == gates
        assert [it.type for it in past_of(history)] == ["entered", "exited"]
        assert database.load().journal_seq == 2
        assert census(history, 204, 3)[-1] == [FIRST + 204, 3, 3], "the anchor is kept"
