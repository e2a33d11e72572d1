"""Restamping: entries and exits from a wrong clock get the correct time and keep their meaning."""

from dataclasses import replace

import pytest

from parkingd.carpark.api.commands import (
    Correct,
    ImportRows,
    ReadUnmatched,
    RecordExit,
    Remove,
    SetSpaces,
    Track,
)
from parkingd.carpark.api.list_arguments import ImportRow
from parkingd.carpark.api.outcomes import Change, Entry, Exit, ImportResult, UnmatchedList
from parkingd.carpark.readings.recording import LATE_MS
from parkingd.core.cars.restamping import restamped_entry
from parkingd.core.events import kinds
from parkingd.core.events.records import tombstone_time
from parkingd.core.time.hybrid import end_of_ms, from_ms, physical_ms
from parkingd.protocol.replica.request_expiry import RESTAMP_WAIT_MS
from tests.support.rows import ROW_DOT, ROW_PLATE, ROW_TIME
from tests.support.scripted import WALL_MS, Box, Stage
from tests.support.watching import wait_until
from tests.unit.protocol.clock.wrong_clocks import (
    HOUR_MS,
    REQUEST,
    heal_and_sync,
    since_ms,
    wall_ms,
    wrong_from_boot,
)

TEN_YEARS_MS = 3_650 * 24 * HOUR_MS


def test_a_request_made_before_the_daemon_started_is_restamped_to_its_true_time() -> None:
    """The car entered eight seconds before the daemon recorded it with a wrong clock."""
    stage = Stage()
    (a,) = stage.found("a", gates=1)
    came_ms, asked_ms = wall_ms(stage), stage.mono_ms
    stage.pass_ms(8_000)
    b = stage.box("b", 2, gates=1)
    stage.partition("b")
    b.skew_ms = -HOUR_MS
    b.start(knows=["a"])
    b.submit(Track("KB1", 1, REQUEST, asked_ms=asked_ms))
    stage.pass_ms(6_000)
    assert since_ms(b, "KB1") < came_ms - HOUR_MS // 2
    b.skew_ms = 0
    heal_and_sync(stage)
    assert 0 <= since_ms(b, "KB1") - came_ms <= LATE_MS
    assert since_ms(a, "KB1") == since_ms(b, "KB1")


@pytest.mark.slow
def test_correcting_a_clock_restamps_its_entries_and_exits() -> None:
    for skew_ms in (TEN_YEARS_MS, HOUR_MS, -HOUR_MS, -21 * 24 * HOUR_MS):
        stage = Stage()
        a, b = wrong_from_boot(stage, skew_ms)
        came_ms = wall_ms(stage)
        first = b.ask(Track("KB1", 1, REQUEST), Entry)
        b.track("KB2")
        stage.pass_ms(20_000)
        b.exit("KB2")
        b.skew_ms = 0
        stage.pass_ms(5_000)
        assert since_ms(b, "KB1") == came_ms
        assert b.shown("KB2") == set()
        again = b.ask(Track("KB1", 1, REQUEST), Entry)
        assert (again.dot, again.time) == (first.dot, came_ms)
        heal_and_sync(stage)
        assert since_ms(a, "KB1") == came_ms
        assert a.shown("KB2") == set()
        left = a.ask(RecordExit("KB1", 1, None), Exit)
        assert left.stay_s == (wall_ms(stage) - came_ms) / 1_000
        assert a.node.state.checksum() == b.node.state.checksum()
        restamped = [(line.plate, dict(line.detail)["what"]) for line in b.lines("redated")]
        assert sorted(restamped) == [("KB1", "entry"), ("KB2", "exit")]


@pytest.mark.slow
def test_a_restarted_daemon_restamps_the_events_of_its_earlier_run() -> None:
    """The machine has not rebooted, so its monotonic clock is still valid."""
    for skew_ms in (TEN_YEARS_MS, HOUR_MS, -HOUR_MS, -21 * 24 * HOUR_MS):
        stage = Stage()
        a, b = wrong_from_boot(stage, skew_ms, boot="first")
        came_ms = wall_ms(stage)
        b.track("KB1")
        b.track("KB2")
        stage.pass_ms(20_000)
        b.exit("KB2")
        b.start(knows=["a"])
        stage.pass_ms(20_000)
        later_ms = wall_ms(stage)
        b.track("KB3")
        b.skew_ms = 0
        stage.pass_ms(5_000)
        b.start(knows=["a"])
        stage.pass_ms(5_000)
        assert (since_ms(b, "KB1"), since_ms(b, "KB3")) == (came_ms, later_ms)
        assert b.shown("KB2") == set()
        moved = [lines for batch in b.batches for lines in batch.journal_moved]
        assert len(moved) == len({lines.first for lines in moved})
        heal_and_sync(stage)
        assert since_ms(a, "KB1") == came_ms
        assert a.node.state.checksum() == b.node.state.checksum()


def test_events_from_before_a_reboot_keep_their_times() -> None:
    """The monotonic clock was reset, so the true time of those events is unknown."""
    stage = Stage()
    _, b = wrong_from_boot(stage, HOUR_MS, boot="first")
    b.track("KB1")
    shown_ms = since_ms(b, "KB1")
    b.stop()
    b.settings = replace(b.settings, boot="second")
    b.start()
    stage.pass_ms(20_000)
    b.skew_ms = 0
    stage.pass_ms(5_000)
    assert since_ms(b, "KB1") == shown_ms


def test_an_entry_dated_by_the_time_on_disk_is_restamped_after_a_short_outage() -> None:
    """That time is behind by less than the spread of clocks that agree."""
    stage = Stage()
    a, b = stage.found("a", "b", gates=2, boot="first")
    a.track("KA1", gate=2)
    stage.pass_ms(100)
    b.stop()
    stage.partition("b")
    stage.pass_ms(4_500)
    a.exit("KA1")
    b.skew_ms, b.settings = -TEN_YEARS_MS, replace(b.settings, boot="second")
    b.start(knows=["a"])
    stage.pass_ms(3_000)
    came_ms = wall_ms(stage)
    b.track("KA1", REQUEST, gate=1)
    stage.pass_ms(1_000)
    heal_and_sync(stage)
    assert since_ms(a, "KA1") == since_ms(b, "KA1") == came_ms


def test_a_given_time_is_kept_when_the_time_on_disk_is_corrected() -> None:
    stage = Stage()
    (a,) = stage.found("a", gates=1, boot="first")
    a.track("KA1")
    a.stop()
    stage.pass_ms(3_000)
    a.skew_ms, a.settings = -TEN_YEARS_MS, replace(a.settings, boot="second")
    a.start()
    stage.pass_ms(20_000)
    given_ms = wall_ms(stage) - 10_000
    a.ask(Track("KB2", 1, None, given_ms), Entry)
    a.skew_ms = 0
    stage.pass_ms(5_000)
    assert since_ms(a, "KB2") == given_ms


def with_an_exit_from_the_future(stage: Stage) -> tuple[Box, Box]:
    """Node a's clock is an hour slow. It connects to b just long enough to receive an exit."""
    a = stage.box("a", 1, gates=1)
    a.skew_ms = -HOUR_MS
    a.start()
    stage.pass_ms(60_000)
    b = stage.box("b", 2, gates=1)
    stage.partition("b")
    b.start(knows=["a"])
    stage.pass_ms(6_000)
    b.track("KB1")
    stage.pass_ms(20_000)
    b.exit("KB1")
    stage.heal()
    while not a.node.state.stays.tombstones_of("KB1"):
        stage.pass_ms(100)
    stage.partition("b")
    stage.pass_ms(20_000)
    return a, b


@pytest.mark.slow
def test_an_import_reenters_a_car_whose_exit_is_ahead_of_the_slow_local_clock() -> None:
    stage = Stage()
    a, b = with_an_exit_from_the_future(stage)
    came_ms = wall_ms(stage) - 10_000
    a.ask(ImportRows((ImportRow(1, "KB1", 1, came_ms, REQUEST, None),)), ImportResult)
    stage.pass_ms(20_000)
    a.skew_ms = 0
    stage.pass_ms(5_000)
    assert since_ms(a, "KB1") == came_ms
    heal_and_sync(stage)
    assert since_ms(b, "KB1") == came_ms


def test_an_exit_with_a_given_time_just_ahead_of_a_slow_clock_gets_that_time() -> None:
    """The car has come back at another node meanwhile."""
    stage = Stage()
    a, b = wrong_from_boot(stage, -30_000)
    left_ms = wall_ms(stage) - 10_000
    came = a.track("KB1")
    stage.pass_ms(5_000)
    b.ask(RecordExit("KB1", 1, REQUEST, left_ms), Exit)
    stage.pass_ms(20_000)
    b.skew_ms = 0
    stage.pass_ms(5_000)
    heal_and_sync(stage)
    assert a.shown("KB1") == b.shown("KB1") == {came}


def test_an_exit_with_a_given_time_is_repaired_after_a_second_wrong_clock() -> None:
    """Seed 760292. The given time is in the future, so the exit hides the car until its repair."""
    stage = Stage()
    a, b = wrong_from_boot(stage, HOUR_MS)
    b.ask(RecordExit("KB1", 1, REQUEST, b.now.wall_ms + 20_000), Exit)
    b.skew_ms = TEN_YEARS_MS
    stage.pass_ms(20_000)
    came = a.track("KB1")
    b.skew_ms = 0
    stage.pass_ms(20_000)
    heal_and_sync(stage)
    assert a.shown("KB1") == b.shown("KB1") == {came}


def test_an_explicitly_given_time_is_not_restamped() -> None:
    stage = Stage()
    _, b = wrong_from_boot(stage, HOUR_MS)
    given_ms = wall_ms(stage) - 2 * HOUR_MS
    b.ask(Track("KB1", 1, None, given_ms), Entry)
    b.track("KB2")
    came_ms = wall_ms(stage)
    b.skew_ms = 0
    stage.pass_ms(5_000)
    assert since_ms(b, "KB1") == given_ms
    assert since_ms(b, "KB2") == came_ms


def test_a_new_node_adopts_the_cluster_time_and_restamps_its_events_at_once() -> None:
    """Its own clock is still wrong."""
    stage = Stage()
    a, b = wrong_from_boot(stage, TEN_YEARS_MS)
    stage.pass_ms(20_000)
    came_ms = wall_ms(stage)
    b.track("KB1")
    a.track("KA1")
    heal_and_sync(stage)
    assert since_ms(a, "KB1") == since_ms(b, "KB1") == came_ms


def test_a_car_can_reenter_although_its_exit_is_dated_in_the_future() -> None:
    stage = Stage()
    a, b = wrong_from_boot(stage, TEN_YEARS_MS)
    b.track("KB1")
    b.exit("KB1")
    stage.heal()
    while not a.node.state.stays.tombstones_of("KB1"):
        stage.pass_ms(100)
    b.stop()  # Permanently, so it never restamps its events.
    assert not b.lines("redated")
    assert a.node.state.stays.tombstones_of("KB1")
    back = a.ask(Track("KB1", 1, None), Entry)
    assert back.time == wall_ms(stage)
    assert a.shown("KB1") == {back.dot}
    (line,) = a.lines("redated")
    assert (line.plate, dict(line.detail)["what"]) == ("KB1", "exit")
    a.track("KA1")
    a.ask(Correct("KA1", "KB9", None), Change)
    assert a.shown("KB9")


def test_a_plate_corrected_just_after_a_clock_correction_keeps_its_entry_time() -> None:
    stage = Stage()
    _, b = wrong_from_boot(stage, 24 * HOUR_MS)
    came_ms = wall_ms(stage)
    b.track("KB1")
    stage.pass_ms(3_000)
    b.skew_ms = 0
    stage.pass_ms(500)
    b.track("KB2")
    b.ask(Correct("KB1", "KB9", None), Change)
    stage.pass_ms(10_000)
    assert abs(since_ms(b, "KB9") - came_ms) < 1_000


def test_events_restamped_by_a_wrong_clock_are_restamped_back() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    came_ms = wall_ms(stage)
    a.track("KA1")
    a.track("KA2")
    stage.pass_ms(10_000)
    a.exit("KA2")
    left_ms = wall_ms(stage)
    for skew_ms in (24 * HOUR_MS, 0):
        a.skew_ms = skew_ms
        stage.pass_ms(8_000)
        assert since_ms(a, "KA1") == came_ms + skew_ms
        (tombstone,) = a.node.state.stays.tombstones_of("KA2")
        assert (physical_ms(tombstone.time), tombstone.since) == (
            left_ms + skew_ms,
            came_ms + skew_ms,
        )


@pytest.mark.slow
def test_a_plate_corrected_on_another_node_is_restamped_with_its_entry() -> None:
    stage = Stage()
    a, b = wrong_from_boot(stage, -21 * 24 * HOUR_MS, running_ms=60_000)
    a.exit("KA9")  # A stay with a wrong time would hide behind this exit.
    stage.pass_ms(1_000)
    came_ms = wall_ms(stage)
    b.track("KB1")
    stage.heal()
    while not a.shown("KB1"):
        stage.pass_ms(10)
    a.ask(Correct("KB1", "KA9", None), Change)
    stage.pass_ms(20_000)
    for box in (a, b):
        assert abs(since_ms(box, "KA9") - came_ms) < 1_000


def test_events_that_a_restored_disk_receives_from_members_keep_their_times() -> None:
    """The machine starts in 1970. The exit has the old id of its node, but is from an earlier
    run."""
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    b.track("KB1")
    older = b.disk.snapshot()
    stage.pass_ms(2_000)
    b.exit("KB1")
    stage.pass_ms(20_000)
    came = a.track("KB1")
    stage.pass_ms(20_000)
    b.stop()
    b.disk.restore(older, noticed=False)
    stage.partition("b")
    b.skew_ms = HOUR_MS - WALL_MS
    b.start(knows=["a"])
    stage.pass_ms(5_000)
    heal_and_sync(stage)
    assert a.shown("KB1") == b.shown("KB1") == {came}


def test_a_removal_made_with_a_slow_clock_is_restamped() -> None:
    """Otherwise its tombstone expires at once, and no longer hides a duplicate from another
    replica."""
    stage = Stage()
    _, b = wrong_from_boot(stage, -TEN_YEARS_MS)
    b.track("KB1", REQUEST)
    b.ask(Remove("KB1", None, None), Change)
    b.skew_ms = 0
    stage.pass_ms(5_000)
    tombstones = [
        tombstone
        for tombstone in b.node.state.stays.tombstones_of("KB1")
        if REQUEST in tombstone.causes
    ]
    assert abs(physical_ms(max(map(tombstone_time, tombstones))) - wall_ms(stage)) <= 5_000


def test_a_corrected_plate_follows_the_last_of_two_times_that_arrive_together() -> None:
    """The node of the entry has used a wrong clock for some seconds."""
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    came_ms = wall_ms(stage)
    b.track("KB1", REQUEST)
    stage.partition("a")
    a.ask(Correct("KB1", "KA9", None), Change)
    for skew_ms in (HOUR_MS, 0):
        replica = b.node._shared.replica
        (stay,) = replica.state.stays.visible("KB1")
        replica.mint_at(restamped_entry(stay), from_ms(came_ms - skew_ms))
        b.tick()
    heal_and_sync(stage)
    for box in (a, b):
        assert abs(since_ms(box, "KA9") - came_ms) < 1_000


def test_an_unmatched_exit_is_listed_once_and_at_the_right_time() -> None:
    stage = Stage()
    _, b = wrong_from_boot(stage, HOUR_MS)
    left_ms = wall_ms(stage)
    dot = b.exit("KB1")
    b.skew_ms = 0
    stage.pass_ms(5_000)
    b.submit(ReadUnmatched(None))
    stage.pass_ms(1_000)
    rows = [
        row
        for replies in b.replies.values()
        for outcome in replies
        if isinstance(outcome, UnmatchedList)
        for row in outcome.rows
    ]
    assert [(row[ROW_PLATE], row[ROW_TIME], row[ROW_DOT]) for row in rows] == [
        ("KB1", left_ms, dot)
    ]


def test_a_setting_dated_in_the_future_is_overridden_by_the_next_write() -> None:
    stage = Stage()
    a, b = wrong_from_boot(stage, TEN_YEARS_MS)
    b.ask(SetSpaces(50, None), Change)
    heal_and_sync(stage)
    a.ask(SetSpaces(70, None), Change)
    stage.pass_ms(1_000)
    assert a.node.state.metadata.spaces == b.node.state.metadata.spaces == 70
    assert a.ask(Track("KA1", 1, None), Entry).time == wall_ms(stage)


def test_journal_lines_from_1970_are_corrected_before_retention_deletes_old_lines() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.stop(keep=False)
    a.skew_ms = -WALL_MS
    a.start()
    stage.pass_ms(6_000)
    a.track("KA1")
    (line,) = a.lines("entered")
    assert line.at_ms == a.now.wall_ms, "an empty machine has nothing but its clock"
    a.skew_ms = 0
    a.batches.clear()
    stage.pass_ms(70_000)
    moves = [batch.journal_moved for batch in a.batches]
    ((moved,),) = filter(None, moves)
    assert moved.has(line)
    assert line.at_ms + moved.by_ms == wall_ms(stage) - 70_000
    forgets = [batch.journal_before is not None for batch in a.batches]
    assert forgets.index(True) > [bool(move) for move in moves].index(True)


def test_journal_lines_that_a_wrong_clock_has_moved_return_when_it_is_corrected() -> None:
    stage = Stage()
    (a,) = stage.found("a", boot="first")
    a.track("KA1")
    (line,) = a.lines("entered")
    for skew_ms in (HOUR_MS, 0):
        a.skew_ms = skew_ms
        stage.pass_ms(5_000)
        a.start()
        stage.pass_ms(5_000)
    moves = [it.by_ms for batch in a.batches for it in batch.journal_moved if it.has(line)]
    assert moves == [HOUR_MS, -HOUR_MS]


def repaired_times_ms(box: Box, type_: str) -> dict[str | None, int]:
    """The times of the lines of this type after all corrections, by plate."""
    lines = list(box.lines(type_))
    for moved in (it for batch in box.batches for it in batch.journal_moved):
        lines = list(map(moved.moved, lines))
    return {line.plate: line.at_ms for line in lines}


@pytest.mark.parametrize("skew_ms", [HOUR_MS, -HOUR_MS])
def test_journal_lines_keep_the_times_that_an_import_or_a_client_gave(skew_ms: int) -> None:
    stage = Stage()
    _, b = wrong_from_boot(stage, skew_ms)
    now_ms = wall_ms(stage)
    came_ms = now_ms - 5 * HOUR_MS
    b.ask(ImportRows((ImportRow(1, "KB1", 1, came_ms, REQUEST, came_ms + HOUR_MS),)), ImportResult)
    b.ask(Track("KB2", 1, b"2" * 16, came_ms), Entry)
    b.track("KB3")
    b.skew_ms = 0
    heal_and_sync(stage)
    assert repaired_times_ms(b, "entered") == {"KB1": came_ms, "KB2": came_ms, "KB3": now_ms}
    assert repaired_times_ms(b, "exited") == {"KB1": came_ms + HOUR_MS}


def test_the_line_of_a_request_made_long_before_the_daemon_started_is_corrected() -> None:
    stage = Stage()
    came_ms, asked_ms = wall_ms(stage), stage.mono_ms
    stage.pass_ms(90_000)
    _, b = wrong_from_boot(stage, HOUR_MS)
    b.ask(Track("KB1", 1, REQUEST, asked_ms=asked_ms), Entry)
    b.skew_ms = 0
    heal_and_sync(stage)
    assert 0 <= repaired_times_ms(b, "entered")["KB1"] - came_ms <= LATE_MS


def test_events_restamped_by_a_second_wrong_clock_are_corrected_after_a_restart() -> None:
    stage = Stage()
    _, b = wrong_from_boot(stage, HOUR_MS, boot="first")
    came_ms = wall_ms(stage)
    b.track("KB1")
    stage.pass_ms(20_000)
    b.skew_ms = TEN_YEARS_MS
    stage.pass_ms(20_000)
    assert since_ms(b, "KB1") == came_ms + TEN_YEARS_MS
    b.skew_ms = 0
    b.start(knows=["a"])
    stage.pass_ms(10_000)
    assert since_ms(b, "KB1") == came_ms


def test_a_delayed_entry_from_a_wrong_clock_is_restamped_under_its_corrected_plate() -> None:
    stage = Stage()
    _, b = wrong_from_boot(stage, HOUR_MS)
    b.submit(Track("KB1", 1, b"r" * 16, None, b.now.mono_ms - 300_000))
    came_ms = since_ms(b, "KB1") - HOUR_MS
    b.submit(Correct("KB1", "KB7", None))
    b.skew_ms = 0
    stage.pass_ms(10_000)
    assert since_ms(b, "KB7") == came_ms


def test_nothing_is_restamped_if_a_clock_is_within_tolerance_before_and_after_a_step() -> None:
    """The clock is 3 s ahead, and then 3 s behind: the entry would move before the exit."""
    stage = Stage()
    a, _, c = stage.found("a", "b", "c", gates=1)
    c.skew_ms = 3_000
    stage.pass_ms(5_000)
    a.exit("KB1")
    stage.pass_ms(2_500)
    entry = c.track("KB1")
    c.skew_ms = -3_000
    stage.pass_ms(10_000)
    assert a.shown("KB1") == {entry}


def test_a_future_exit_that_is_never_repaired_hides_a_car_only_until_its_next_entry() -> None:
    """The exit's node has rebooted."""
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    stage.partition("b")
    b.skew_ms = TEN_YEARS_MS
    b.start()
    stage.pass_ms(6_000)
    b.track("KA1")
    b.exit("KA1")
    b.stop()
    stage.pass_ms(10_000)
    came = a.track("KA1")
    b.skew_ms = 0
    b.start(knows=["a"])
    heal_and_sync(stage)
    stage.pass_ms(5_000)
    assert b.node.state.context.contains(*came)
    assert a.shown("KA1") == b.shown("KA1") == set()
    again = a.track("KA1")
    assert a.shown("KA1") == b.shown("KA1") == {again}


def test_a_late_exit_is_not_a_second_reading_of_a_future_exit() -> None:
    """The node has the future exit, but neither its repair nor the next entry."""
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    a.track("KA1")
    stage.partition("b")
    b.skew_ms = TEN_YEARS_MS
    b.start()
    stage.pass_ms(6_000)
    b.exit("KA1")
    stage.heal()
    wait_until(stage, lambda: not a.shown("KA1"))
    stage.partition("b")
    b.skew_ms = 0
    stage.pass_ms(12_000)
    b.track("KA1")
    stage.pass_ms(6_000)
    a.ask(RecordExit("KA1", 1, None, asked_ms=stage.mono_ms - 2_000), Exit)
    heal_and_sync(stage)
    assert a.shown("KA1") == b.shown("KA1") == set()


def test_an_exit_that_a_slow_clock_imports_does_not_replace_a_later_exit() -> None:
    """The list has an earlier visit of the car, and the entry of the visit that has just ended."""
    stage = Stage()
    a, b = wrong_from_boot(stage, -HOUR_MS)
    came_ms = wall_ms(stage) - 10_000
    b.ask(ImportRows((ImportRow(1, "KB1", 1, came_ms, REQUEST, None),)), ImportResult)
    stage.pass_ms(1_000)
    b.exit("KB1")
    stage.pass_ms(1_000)
    rows = (
        ImportRow(1, "KB1", 1, came_ms - 60_000, b"1" * 16, came_ms - 30_000),
        ImportRow(2, "KB1", 1, came_ms, b"2" * 16, None),
    )
    b.ask(ImportRows(rows), ImportResult)
    b.skew_ms = 0
    stage.pass_ms(5_000)
    heal_and_sync(stage)
    assert a.shown("KB1") == b.shown("KB1") == set()


def test_an_exit_with_a_time_ahead_of_a_slow_clock_does_not_replace_a_later_exit() -> None:
    """An operator reports the end of an earlier visit, after the car has come and left again."""
    stage = Stage()
    a, b = wrong_from_boot(stage, -50_000)
    left_ms = wall_ms(stage)
    stage.pass_ms(5_000)
    a.track("KB1")
    stage.pass_ms(5_000)
    b.exit("KB1")
    stage.pass_ms(20_000)  # Too late for a second reading.
    b.ask(RecordExit("KB1", 1, REQUEST, left_ms), Exit)
    b.skew_ms = 0
    stage.pass_ms(5_000)
    heal_and_sync(stage)
    assert a.shown("KB1") == b.shown("KB1") == set()


def test_a_restart_after_the_repair_does_not_move_a_reported_time() -> None:
    """The reported time is one that the wrong clock has shown, too."""
    stage = Stage()
    left_ms = wall_ms(stage) - 10_000
    _, b = wrong_from_boot(stage, -30_000, boot="b")
    b.track("KB2")
    stage.pass_ms(30_000)
    b.skew_ms = 0
    stage.pass_ms(5_000)
    b.ask(RecordExit("KB1", 1, REQUEST, left_ms), Exit)
    b.stop()
    b.start()
    stage.pass_ms(15_000)
    assert physical_ms(b.node.state.stays.latest_tombstone_time("KB1")) == left_ms


@pytest.mark.slow
@pytest.mark.parametrize("reporter", ["a", "b"])
@pytest.mark.parametrize("is_import", [True, False])
def test_a_past_exit_does_not_end_a_later_stay_that_awaits_restamping(
    reporter: str, is_import: bool
) -> None:
    """The entry seems to precede the exit, because a slow clock has stamped it."""
    stage = Stage()
    a, b = wrong_from_boot(stage, -HOUR_MS, running_ms=20_000)
    left_ms = wall_ms(stage) - 5_000
    b.track("KB1")
    stage.heal()
    wait_until(stage, lambda: bool(a.shown("KB1")) and b.node.is_ready())
    assert since_ms(a, "KB1") < left_ms
    box = a if reporter == "a" else b
    if is_import:
        box.ask(ImportRows((ImportRow(1, "KB1", 1, None, REQUEST, left_ms),)), ImportResult)
    else:
        box.ask(RecordExit("KB1", 1, REQUEST, left_ms), Exit)
    stage.pass_ms(5_000)
    assert since_ms(a, "KB1") == since_ms(b, "KB1") > left_ms


def test_a_past_exit_ends_an_earlier_stay_that_awaits_restamping() -> None:
    stage = Stage()
    a, b = wrong_from_boot(stage, -HOUR_MS, running_ms=20_000)
    b.track("KB1")
    stage.pass_ms(5_000)
    left_ms = wall_ms(stage)
    stage.heal()
    wait_until(stage, lambda: bool(a.shown("KB1")) and a.node.is_ready())
    a.ask(RecordExit("KB1", 1, REQUEST, left_ms), Exit)
    assert not a.shown("KB1")
    stage.pass_ms(5_000)
    assert a.shown("KB1") == b.shown("KB1") == set()


def test_a_request_id_that_arrives_with_an_old_time_waits_for_a_restamp() -> None:
    stage = Stage()
    (a,) = stage.found("a", gates=1)
    stage.pass_ms(5_000)
    old = from_ms(wall_ms(stage) - TEN_YEARS_MS)
    events = (
        kinds.Enter("KB1", 1, REQUEST, ()),
        kinds.Exit("KB1", 1, None, ((2, 1),), (REQUEST,), 1, None),
    )
    for seq, body in enumerate(events, 1):
        a.node.state.apply(kinds.Event(2, seq, old + seq, body))
    stage.pass_ms(RESTAMP_WAIT_MS - 2_000)
    assert a.ask(Track("KB1", 1, REQUEST), Entry).warnings == ("repeated",)
    stage.pass_ms(4_000)
    assert REQUEST not in a.node.state.stays.requests


@pytest.mark.slow
@pytest.mark.parametrize("apart_ms", [2, 3_000])
def test_an_entry_that_two_nodes_record_outlives_their_restamps_of_a_future_exit(apart_ms) -> None:
    """A camera posts to both nodes, and the earlier of their two entries counts."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c", gates=1)
    stage.partition("c")
    c.skew_ms = TEN_YEARS_MS
    c.start()
    stage.pass_ms(6_000)
    visit = c.track("KA1"), c.exit("KA1")
    stage.heal()
    wait_until(
        stage, lambda: all(it.node.state.context.contains(*visit[1]) for it in (a, b)), 9_000
    )
    c.stop()
    stage.partition("a")
    for box in (a, b):
        box.track("KA1", REQUEST)
        assert box.lines("redated")
        stage.pass_ms(apart_ms)
    heal_and_sync(stage)
    assert len(a.shown("KA1")) == len(b.shown("KA1")) == 1


def test_a_restamped_exit_sorts_after_the_entries_of_its_given_millisecond() -> None:
    stage = Stage()
    _, b = wrong_from_boot(stage, -HOUR_MS)
    given_ms = wall_ms(stage) - 1_000
    b.ask(ImportRows((ImportRow(1, "KB1", 1, None, REQUEST, given_ms),)), ImportResult)
    b.skew_ms = 0
    stage.pass_ms(5_000)
    (tombstone,) = b.node.state.stays.tombstones_of("KB1")
    assert tombstone.time == end_of_ms(from_ms(given_ms))


@pytest.mark.parametrize("skew_ms", [HOUR_MS, -HOUR_MS])
def test_a_restamped_exit_keeps_a_start_that_the_wrong_clock_has_not_stamped(skew_ms: int) -> None:
    stage = Stage()
    _, b = wrong_from_boot(stage, skew_ms)
    came_ms = wall_ms(stage) - 60_000
    row = ImportRow(1, "KB1", 1, came_ms, REQUEST, came_ms + 30_000)
    if skew_ms < 0:
        b.ask(ImportRows((row,)), ImportResult)
    else:
        b.ask(Track("KB1", 1, REQUEST, came_ms), Entry)
        b.exit("KB1")
    b.skew_ms = 0
    stage.pass_ms(5_000)
    (tombstone,) = b.node.state.stays.tombstones_of("KB1")
    assert abs(physical_ms(tombstone.time) - came_ms) < 61_000
    assert tombstone.since == came_ms
