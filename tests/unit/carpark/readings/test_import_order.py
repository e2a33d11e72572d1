"""The times and the order of its rows decide which cars an imported log leaves inside."""

import pytest

from parkingd.carpark.api.commands import BackOut, Correct, ImportRows, Remove
from parkingd.carpark.api.list_arguments import ImportRow
from parkingd.carpark.api.outcomes import Change, ImportResult, SkippedRows
from parkingd.carpark.readings.imports import BATCH_GAP_MS
from parkingd.core.events.records import stay_since_ms
from parkingd.formats.lists.import_rows import EntryRow, LeftRow, in_order
from parkingd.protocol.api.event_types import ENTRIES, EXITS
from tests.support.scripted import Box, Stage


class Log:
    """Imports rows such as ``+KA1@5``: an entry, 5 seconds into the log. ``-`` is an exit."""

    def __init__(self, box: Box) -> None:
        self.box = box
        self.start_ms = box.now.wall_ms - 3_600_000

    def run(self, text: str) -> ImportResult:
        rows: list[EntryRow | LeftRow] = []
        for line, word in enumerate(text.split(), 1):
            plate, _, seconds = word[1:].partition("@")
            at_ms = self.start_ms + 1_000 * int(seconds) if seconds else None
            is_entry = word[0] == "+"
            rows.append(
                EntryRow(line, plate, 1, at_ms)
                if is_entry
                else LeftRow(line, plate, 1, None, at_ms)
            )
        sent = in_order(rows, self.box.now.wall_ms, "the day")
        result = self.box.ask(ImportRows(tuple(ImportRow(*row) for row in sent)), ImportResult)
        assert not result.failed
        assert result.skipped == sum(len(rows.lines) for rows in result.skipped_rows)
        return result

    def seconds(self) -> list[int]:
        """When the cars inside entered."""
        stays = self.box.node.state.stays.all_visible()
        return sorted((stay_since_ms(stay) - self.start_ms) // 1_000 for stay in stays)


@pytest.fixture
def log(stage: Stage) -> Log:
    return Log(*stage.found("a", gates=2))


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        ("+KA1@0 +KA1@900", [900]),
        ("+KA1@900 +KA1@0", [900]),
        ("+KA1@0 +KA1@4 +KA1@8", [0]),
        ("+KA1@0 -KA1@0", []),
        ("-KA1@0 +KA1@0", [0]),
        ("+KA1@0 -KA1@0 +KA1@0", [0]),
        ("+KA1@0 -KA1@0 +KA1@0 -KA1@0", []),
        ("+KA1@0 -KA1@2 +KA1@4", [4]),
        ("+KA1@0 +KA1", [3_600]),
        ("+KA1@0 +KA1 +KA1", [3_600]),
        ("+KA1@0 +KA1 +KA1@900", [900]),
        ("+KA1@0 +KA1 -KA1", []),
        ("+KA1 -KA1 +KA1", [3_600]),
        ("+KA1 -KA1 +KA1 -KA1", []),
        ("+KA1 -KA1@60", []),
        ("-KA1 +KA1@60", [60]),
        ("+KB2@90 -KA1@60 +KA1@60 +KC3@0", [0, 90]),
        ("+unknown@0 +unknown@60 -unknown@90", [60]),
        ("-unknown@0 +unknown@60", [60]),
        ("+unknown +unknown -unknown", [3_600]),
    ],
)
def test_times_decide_and_then_the_order_of_the_rows(
    stage: Stage, log: Log, text: str, seconds: list[int]
) -> None:
    log.run(text)
    assert log.seconds() == seconds
    stage.pass_ms(2_000)
    assert log.run(text).accepted == 0
    assert log.seconds() == seconds


def test_a_later_entry_is_named_and_every_skipped_row_has_its_reason(log: Log) -> None:
    log.run("+KA1@0 +KB2@500 -KC3@500")
    result = log.run("+KA1@0 +KA1@2 +KB2@100 +KC3@100 +KA1@900")
    assert (result.entered_again, result.warnings) == (("KA1",), ("missed_exit",))
    assert result.skipped_rows == (
        SkippedRows("already recorded", (1,)),
        SkippedRows("a second reading of KA1", (2,)),
        SkippedRows("KB2 has a later entry", (3,)),
        SkippedRows("the car has a recorded exit at that time or later", (4,)),
    )


@pytest.mark.parametrize("age_ms", [0, 60_000])
def test_of_entries_without_a_time_the_last_row_counts(log: Log, age_ms: int) -> None:
    rows = [EntryRow(line, "KA1", gate, None) for line, gate in enumerate((1, 1, 2, 1, 2), 1)]
    for day, accepted in (("the day", 4), ("the day", 0), ("the next day", 0)):
        sent = in_order(rows, log.box.now.wall_ms - age_ms, day)
        result = log.box.ask(ImportRows(tuple(ImportRow(*row) for row in sent)), ImportResult)
        assert result.accepted == accepted
        assert [stay.gate for stay in log.box.node.state.stays.all_visible()] == [2]


def test_a_row_without_a_time_does_not_restart_a_stay_from_another_list(log: Log) -> None:
    log.run("+KA1@0")
    assert log.run("+KA1").skipped_rows == (SkippedRows("KA1 is already inside", (1,)),)


def test_a_second_reading_does_not_bring_back_a_car_that_was_removed(log: Log) -> None:
    log.run("+KA1@0 +KA1@2")
    log.box.ask(Remove("KA1", None, None), Change)
    assert log.run("+KA1@0 +KA1@2").accepted == 0


@pytest.mark.parametrize(
    ("repair", "seconds"), [(Remove("KA1", None, None), []), (Correct("KA1", "KA7", None), [0])]
)
def test_a_second_reading_in_a_later_import_does_not_undo_a_repair(
    stage: Stage, log: Log, repair: Remove | Correct, seconds: list[int]
) -> None:
    log.run("+KA1@0 +KA1@2")
    log.box.ask(repair, Change)
    stage.pass_ms(BATCH_GAP_MS + 1_000)
    assert (log.run("+KA1@0 +KA1@2").accepted, log.seconds()) == (0, seconds)


def test_an_unreadable_exit_ends_one_stay_even_after_its_request_id_has_expired(log: Log) -> None:
    text = "+unknown@0 +unknown@60 -unknown@90"
    log.run(text)
    log.box.node.state.stays.requests.clear()
    assert (log.run(text).accepted, log.seconds()) == (0, [60])


@pytest.mark.parametrize("batches", [["-unknown@90 -noplate@90"], ["-unknown@90", "-noplate@90"]])
def test_two_unreadable_exits_at_one_time_and_gate_count_in_any_batches(
    stage: Stage, log: Log, batches: list[str]
) -> None:
    log.run("+unknown@0 +unknown@30 +unknown@60")
    assert sum(log.run(batch).accepted for batch in batches) == 2
    stage.pass_ms(BATCH_GAP_MS + 1_000)
    log.box.node.state.stays.requests.clear()
    assert sum(log.run(batch).accepted for batch in batches) == 0
    assert log.seconds() == [60]


def test_an_unreadable_exit_that_fails_leaves_its_car_to_the_next_row(log: Log) -> None:
    log.run("+unknown@0")
    left_ms = log.start_ms + 60_000
    rows = (
        ImportRow(1, "KA1", 1, None, b"1" * 16, left_ms),
        ImportRow(2, "unknown", 1, None, b"1" * 16, left_ms),
        ImportRow(3, "unknown", 2, None, b"2" * 16, left_ms),
    )
    result = log.box.ask(ImportRows(rows), ImportResult)
    assert ([row.line for row in result.failed], log.seconds()) == ([2], [])


def test_an_exit_before_its_entry_fails_and_a_future_exit_causes_a_warning(log: Log) -> None:
    early = ImportRow(1, "KA1", 1, log.start_ms, b"1" * 16, log.start_ms - 1)
    late = ImportRow(2, "KB2", 1, log.start_ms, b"2" * 16, 2 * log.start_ms)
    result = log.box.ask(ImportRows((early, late)), ImportResult)
    assert ([row.line for row in result.failed], result.warnings) == ([1], ("future_exit",))


def passages(log: Log, rows: list[EntryRow | LeftRow]) -> list[tuple[int, bool, int | None]]:
    """Import the rows. Returns every entry and exit of the journal: second, is an exit, gate."""
    sent = in_order(rows, log.box.now.wall_ms, "the day")
    log.box.ask(ImportRows(tuple(ImportRow(*row) for row in sent)), ImportResult)
    return sorted(
        ((it.at_ms - log.start_ms) // 1_000, it.type in EXITS, it.gate)
        for it in log.box.lines(*ENTRIES, *EXITS)
    )


@pytest.mark.parametrize("plate", ["KA1", "unknown"])
@pytest.mark.parametrize("first_form", ["oldest first", "newest first", "stays"])
def test_every_form_of_a_list_gives_the_same_lines(log: Log, plate: str, first_form: str) -> None:
    stays = [(log.start_ms + 1_000 * it, log.start_ms + 1_000 * (it + 60)) for it in (0, 100)]
    moves: list[EntryRow | LeftRow] = []
    for came_ms, left_ms in stays:
        moves += [EntryRow(1, plate, 1, came_ms), LeftRow(1, plate, 2, None, left_ms)]
    forms = {
        "oldest first": moves,
        "newest first": moves[::-1],
        "stays": [LeftRow(1, plate, 2, *stay, entry_gate=1) for stay in reversed(stays)],
    }
    right = [(0, False, 1), (60, True, 2), (100, False, 1), (160, True, 2)]
    for form in (first_form, *(forms if plate == "KA1" else [first_form])):
        assert passages(log, forms[form]) == right
    assert log.seconds() == []


def test_a_completed_stay_has_one_entry_whatever_else_is_known_of_its_car(log: Log) -> None:
    log.run("+KA1@0 +KB2@900 +KC3@3 -KD4@0")
    plates = ("KA1", "KB2", "KC3", "KD4")
    found = passages(log, [LeftRow(1, it, 1, log.start_ms, log.start_ms + 60_000) for it in plates])
    assert [second for second, is_exit, _ in found if not is_exit] == [0, 0, 0, 3, 900]
    assert log.seconds() == [900]


@pytest.mark.parametrize(("came_s", "entries"), [(0, 2), (895, 1)])
def test_a_row_of_a_whole_stay_records_its_entry_unless_that_entry_is_known(
    log: Log, came_s: int, entries: int
) -> None:
    log.run(f"+KA1@{came_s}")
    visit = ImportRow(1, "KA1", 1, log.start_ms + 900_000, b"r" * 16, log.start_ms + 960_000)
    log.box.ask(ImportRows((visit,)), ImportResult)
    assert sum(ENTRIES.get(it.type, 0) for it in log.box.lines()) == entries
    assert log.seconds() == []


def test_a_row_from_before_the_restoration_of_a_stay_is_skipped(log: Log) -> None:
    log.run("+KA1@0")
    log.box.track("KA1", b"r" * 16)
    log.box.ask(BackOut("KA1", 1, None), Change)
    assert log.run("+KA1@900").skipped == 1
    assert log.seconds() == [0]


@pytest.mark.parametrize("came_s", [0, 7_200], ids=["past", "future"])
def test_an_entry_row_is_skipped_because_of_an_unmatched_exit(log: Log, came_s: int) -> None:
    log.box.exit("KA1", b"r" * 16)
    (skipped,) = log.run(f"+KA1@{came_s}").skipped_rows
    assert skipped.reason == "the car has a recorded exit at that time or later"
