"""An event that an operator or an import reports later takes effect at its own timestamp."""

import pytest

from parkingd.carpark.api.commands import Correct, ImportRows, RecordExit, Remove, Track
from parkingd.carpark.api.list_arguments import ImportRow
from parkingd.carpark.api.outcomes import Change, Entry, Exit, ImportResult
from parkingd.core.cars.request_retention import forget_requests
from parkingd.core.time.hybrid import from_ms, physical_ms
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.replica import request_expiry
from parkingd.protocol.replication import tombstone_collector
from tests.support.scripted import Box, Stage

STEP_MS = 30_000
HOUR_MS = 3_600_000
NAMED = ((1, "KA1"), (3, "KC3"))
"""(row number, plate) of imported rows."""


@pytest.fixture
def pair(stage: Stage, pair: tuple[Box, Box]) -> tuple[Box, Box]:
    """Two nodes whose lot is older than the timestamps that the tests use."""
    stage.pass_ms(60_000)
    return pair


def entry(plate: str, since_ms: int | None, request: bytes = b"r") -> ImportRow:
    return ImportRow(1, plate, 1, since_ms, request.ljust(16))


def import_rows(box: Box, *rows: ImportRow) -> tuple[int, int]:
    """Import the rows; return how many were recorded and how many skipped."""
    result = box.ask(ImportRows(rows), ImportResult)
    assert not result.failed
    return result.accepted, result.skipped


# --- long retries -------------------------------------------------------------------------


@pytest.mark.slow
def test_a_long_retried_exit_ends_no_stay_that_began_meanwhile(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    a.track("KA1")
    stage.pass_ms(60_000)
    asked_ms = stage.mono_ms
    stage.pass_ms(20_000)
    came = a.track("KA1")
    stage.pass_ms(STEP_MS)
    b.ask(RecordExit("KA1", 1, b"r" * 16, asked_ms=asked_ms), Exit)
    assert a.shown("KA1") == b.shown("KA1") == {came}


@pytest.mark.slow
def test_a_long_retried_entry_does_not_bring_back_a_car_that_has_left_meanwhile(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    asked_ms = stage.mono_ms
    stage.pass_ms(20_000)
    a.exit("KA1")
    stage.pass_ms(STEP_MS)
    b.ask(Track("KA1", 1, b"r" * 16, asked_ms=asked_ms), Entry)
    assert a.shown("KA1") == b.shown("KA1") == set()


@pytest.mark.slow
def test_a_long_retried_entry_is_not_hidden_by_an_exit_with_a_future_timestamp(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    stage.partition("b")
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
    (tombstone,) = a.node.state.stays.tombstones_of("KA1")
    assert physical_ms(tombstone.time) > a.now.wall_ms + 3_000_000
    asked_ms = stage.mono_ms
    stage.pass_ms(STEP_MS)
    came = a.ask(Track("KA1", 1, b"r" * 16, asked_ms=asked_ms), Entry).dot
    assert a.shown("KA1") == b.shown("KA1") == {came}


@pytest.mark.slow
def test_a_long_retried_duplicate_reading_has_no_effect(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    came = a.track("KA1")
    stage.pass_ms(1_000)
    read_in_ms = stage.mono_ms
    stage.pass_ms(STEP_MS)
    a.ask(Track("KA1", 1, b"i" * 16, asked_ms=read_in_ms), Entry)
    assert a.shown("KA1") == {came}
    a.exit("KA1")
    stage.pass_ms(1_000)
    read_out_ms = stage.mono_ms
    stage.pass_ms(STEP_MS)
    came = a.track("KA1")
    again = a.ask(RecordExit("KA1", 1, b"o" * 16, asked_ms=read_out_ms), Exit)
    assert again.warnings == ("read_again",)
    assert a.shown("KA1") == b.shown("KA1") == {came}


@pytest.mark.slow
def test_a_delayed_exit_ends_an_earlier_stay_that_a_fast_clock_has_stamped(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    a.skew_ms = 4_000
    stage.pass_ms(1_000)
    a.track("KA1")
    asked_ms = stage.mono_ms
    stage.pass_ms(6_000)
    b.ask(RecordExit("KA1", 1, b"r" * 16, asked_ms=asked_ms), Exit)
    assert a.shown("KA1") == b.shown("KA1") == set()


# --- imports ------------------------------------------------------------------------------


@pytest.mark.slow
def test_an_imported_entry_gets_the_timestamp_of_its_row(
    pair: tuple[Box, Box],
) -> None:
    a, b = pair
    since_ms = a.now.wall_ms - STEP_MS
    assert import_rows(a, entry("KA1", since_ms)) == (1, 0)
    (stay,) = b.node.state.stays.visible("KA1")
    assert physical_ms(stay.time) == since_ms


@pytest.mark.slow
def test_an_import_at_a_node_that_lacks_the_exit_does_not_bring_the_car_back(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    since_ms = a.now.wall_ms
    a.track("KA1")
    stage.partition("b")
    stage.pass_ms(10_000)
    a.exit("KA1")
    stage.pass_ms(10_000)
    import_rows(b, entry("KA1", since_ms))
    stage.heal()
    stage.pass_ms(8_000)
    assert not a.shown("KA1")
    assert not b.shown("KA1")


@pytest.mark.slow
def test_a_row_that_was_removed_or_corrected_by_an_operator_is_not_recorded_again(
    stage: Stage, pair: tuple[Box, Box], monkeypatch: pytest.MonkeyPatch
) -> None:
    """This holds even after the request ids of the rows have expired."""
    monkeypatch.setattr(request_expiry, "REQUEST_MEMORY_MS", 1_000)
    monkeypatch.setattr(request_expiry, "RESTAMP_WAIT_MS", 0)
    a, b = pair
    rows = (entry("KA1", a.now.wall_ms - 1, b"1"), entry("KA2", a.now.wall_ms - 1, b"2"))
    assert import_rows(a, *rows) == (2, 0)
    a.ask(Remove("KA1", None, None), Change)
    a.ask(Correct("KA2", "KB2", None), Change)
    stage.pass_ms(STEP_MS)
    assert not b.node.state.stays.requests
    assert import_rows(b, *rows) == (0, 2)
    assert not b.shown("KA1")
    assert not b.shown("KA2")


@pytest.mark.slow
def test_an_imported_exit_ends_the_stay_before_it_and_no_later_one(
    pair: tuple[Box, Box],
) -> None:
    a, b = pair
    now_ms = a.now.wall_ms
    import_rows(a, entry("KA1", now_ms - 3 * STEP_MS), entry("KA2", now_ms - STEP_MS, b"2"))
    left_ms = now_ms - 2 * STEP_MS
    exits = [ImportRow(n, f"KA{n}", 1, None, bytes([n]) * 16, left_ms) for n in (1, 2)]
    assert import_rows(b, *exits) == (2, 0)
    assert import_rows(a, *exits) == (0, 2)
    assert not a.shown("KA1")
    assert a.shown("KA2")


@pytest.mark.slow
def test_a_row_with_entry_and_exit_records_a_completed_stay(pair: tuple[Box, Box]) -> None:
    a, _ = pair
    now_ms = a.now.wall_ms
    row = ImportRow(1, "KA1", 1, now_ms - 2 * STEP_MS, b"r" * 16, now_ms - STEP_MS)
    assert import_rows(a, row) == (1, 0)
    (line,) = a.lines("exited")
    assert dict(line.detail)["stay_s"] == 30
    assert import_rows(a, entry("KA1", now_ms - 2 * STEP_MS)) == (0, 1)


@pytest.mark.slow
def test_an_entry_older_than_the_retained_tombstones_is_skipped_with_a_warning(
    stage: Stage, pair: tuple[Box, Box], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tombstone_collector, "TOMBSTONE_RETENTION_MS", STEP_MS)
    a, _ = pair
    since_ms = a.now.wall_ms
    a.track("KA1")
    a.exit("KA1")
    stage.pass_ms(2 * STEP_MS)
    assert not a.node.state.stays.tombstone_count
    result = a.ask(ImportRows((entry("KB2", since_ms),)), ImportResult)
    assert (result.accepted, result.skipped, result.warnings) == (0, 1, ("too_old",))


@pytest.mark.parametrize("founded_ahead_ms", [0, 10 * tombstone_collector.TOMBSTONE_RETENTION_MS])
def test_an_old_exit_in_a_new_lot_keeps_its_entry_from_being_imported(
    stage: Stage, founded_ahead_ms: int
) -> None:
    a = stage.box("a", 1)
    a.skew_ms = founded_ahead_ms
    a.start()
    stage.pass_ms(5_000)
    a.start()  # A node trusts the time of the events on its disk.
    a.skew_ms = 0
    if founded_ahead_ms:  # Two members outvote that time.
        stage.box("b", 2).start(knows=["a"])
        stage.box("c", 3).start(knows=["a"])
    stage.pass_ms(5_000)
    since_ms = a.now.wall_ms - 2 * tombstone_collector.TOMBSTONE_RETENTION_MS
    import_rows(a, ImportRow(1, "KA1", 1, None, b"l" * 16, since_ms + HOUR_MS))
    stage.pass_ms(5_000)
    assert import_rows(a, entry("KA1", since_ms)) == (0, 1)
    assert a.node.state.stays.tombstone_count == (0 if founded_ahead_ms else 1)


def test_a_new_lot_whose_time_is_not_confirmed_imports_an_entry_of_any_age(stage: Stage) -> None:
    (a,) = stage.found("a")
    assert import_rows(
        a, entry("KA1", a.now.wall_ms - 100 * tombstone_collector.TOMBSTONE_RETENTION_MS)
    ) == (1, 0)


def test_an_import_does_not_override_readings_made_while_the_time_was_estimated(
    stage: Stage,
) -> None:
    """After an hour without power, the machine's clock is three weeks behind. The node only has its
    record as a lower bound, and assumes that no time has passed."""
    (a,) = stage.found("a", gates=1)
    for plate in ("KA1", "KB2", "KC3"):
        a.track(plate)
    row_ms = a.now.wall_ms + 25_000
    a.stop()
    stage.pass_ms(HOUR_MS)
    a.skew_ms = -21 * 24 * HOUR_MS
    a.start()
    stage.pass_ms(20_000)
    a.track("KA1")  # It had left meanwhile.
    a.exit("KB2")
    stage.pass_ms(10_000)  # By the node's clock, all imported rows are later.
    left = [ImportRow(n, plate, 1, None, bytes([n]) * 16, row_ms) for n, plate in NAMED]
    assert import_rows(a, *left, entry("KB2", row_ms)) == (2, 1)
    for _ in range(2):
        assert [bool(a.shown(plate)) for plate in ("KA1", "KB2", "KC3")] == [True, False, False]
        a.skew_ms = 0
        stage.pass_ms(10_000)
    (tombstone,) = a.node.state.stays.tombstones_of("KC3")
    assert abs(physical_ms(tombstone.time) - row_ms) <= 1


def test_an_imported_exit_keeps_a_time_before_the_estimated_time_of_a_reading(stage: Stage) -> None:
    """Directly before the reading, the exit would hide it after the smallest error of a repair."""
    (a,) = stage.found("a", gates=1)
    row_ms = a.now.wall_ms + 10_000
    a.skew_ms = -21 * 24 * HOUR_MS
    a.start()
    stage.pass_ms(30_000)
    a.track("KA1")
    assert import_rows(a, ImportRow(1, "KA1", 1, None, b"1" * 16, row_ms)) == (1, 0)
    (tombstone,) = a.node.state.stays.tombstones_of("KA1")
    assert physical_ms(tombstone.time) == row_ms
    assert a.shown("KA1")


# --- operators ----------------------------------------------------------------------------


@pytest.mark.slow
def test_a_backdated_exit_ends_only_the_stays_that_existed_at_its_time(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    a.track("KA1")
    stage.pass_ms(STEP_MS)
    left_ms = a.now.wall_ms
    stage.pass_ms(STEP_MS)
    a.track("KA2")
    outcome = b.ask(RecordExit("KA1", 1, None, left_ms), Exit)
    assert (outcome.matched, outcome.stay_s) == ("exact", 30)
    assert b.ask(RecordExit("KA2", 1, None, left_ms), Exit).matched == "none"
    assert not a.shown("KA1")
    assert a.shown("KA2"), "it came after that exit"


@pytest.mark.slow
def test_a_backdated_entry_before_an_exit_does_not_bring_the_car_back(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    came_ms = a.now.wall_ms
    stage.pass_ms(STEP_MS)
    a.exit("KA1")
    outcome = b.ask(Track("KA1", 1, None, came_ms), Entry)
    assert (outcome.time, outcome.warnings) == (came_ms, ("left_after_this_entry",))
    assert not a.shown("KA1")


@pytest.mark.slow
def test_a_backdated_entry_before_a_later_entry_is_not_a_second_car(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    came_ms = a.now.wall_ms
    stage.pass_ms(STEP_MS)
    later = a.track("KA1")
    outcome = b.ask(Track("KA1", 1, b"r" * 16, came_ms), Entry)
    assert outcome.warnings == ("came_again_later",)
    assert a.shown("KA1") == b.shown("KA1") == {later}


@pytest.mark.slow
@pytest.mark.parametrize("kind", [Track, RecordExit])
def test_a_future_timestamp_is_refused(
    pair: tuple[Box, Box], kind: type[Track] | type[RecordExit]
) -> None:
    a, _ = pair
    refusal = a.ask(kind("KA1", 1, None, a.now.wall_ms + 4 * STEP_MS), Failure)
    assert refusal.code is ErrorCode.USAGE
    assert "future" in refusal.reason


def test_a_later_visit_does_not_delay_the_expiry_of_earlier_request_ids(stage: Stage) -> None:
    (a,) = stage.found("a", gates=1)
    for came, left in ((b"1" * 16, b"2" * 16), (b"3" * 16, b"4" * 16)):
        stage.pass_ms(11_000)
        began = from_ms(a.now.wall_ms)
        a.track("KA1", came)
        a.exit("KA1", left)
    forget_requests(a.node.state.stays, began)
    assert list(a.node.state.stays.requests) == [came, left]
