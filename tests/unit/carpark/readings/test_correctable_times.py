"""A backdated reading ends no later visit that a slow clock has stamped."""

import pytest

from parkingd.carpark.api.commands import Command, Correct, ImportRows, RecordExit, Track
from parkingd.carpark.api.list_arguments import ImportRow
from parkingd.carpark.api.outcomes import Change, Entry, ImportResult
from parkingd.carpark.readings.car_events.row_ids import row_request
from parkingd.core.events.records import time_of
from parkingd.core.time.hybrid import physical_ms
from tests.sim.engine.disk import Image
from tests.support.scripted import Box, Stage
from tests.support.watching import wait_until
from tests.unit.protocol.clock.wrong_clocks import (
    HOUR_MS,
    REQUEST,
    heal_and_sync,
    since_ms,
    wall_ms,
    wrong_from_boot,
)

ENTRIES = ("track", "imported entry")
READINGS = (*ENTRIES, "exit", "imported exit", "imported visit")


def entry_row(plate: str, time_ms: int) -> ImportRow:
    return ImportRow(1, plate, 1, time_ms, row_request(plate, 1, time_ms, time_ms, has_left=False))


def backdated(kind: str, time_ms: int) -> Command:
    rows = {
        "imported entry": entry_row("KA1", time_ms),
        "imported exit": ImportRow(1, "KA1", 1, None, REQUEST, time_ms),
        "imported visit": ImportRow(1, "KA1", 1, time_ms - 20_000, REQUEST, time_ms),
    }
    if kind in rows:
        return ImportRows((rows[kind],))
    return (Track if kind == "track" else RecordExit)("KA1", 1, REQUEST, time_ms)


def with_a_slow_stay(
    stage: Stage, *, was_member: bool, is_imported: bool = False
) -> tuple[Box, Box, int]:
    """Node a has just received a stay that the slow clock of b stamped 30 s ago. ``was_member``: it
    has known b with a correct clock. Returns both nodes and the true time of the entry."""
    a, *_ = stage.found(*("ab" if was_member else "a"), gates=1)
    stage.pass_ms(60_000)
    b = stage.boxes["b"] if was_member else stage.box("b", 2, gates=1)
    stage.partition("b")
    b.stop()
    b.disk.restore(Image(replica=3), noticed=False)
    b.skew_ms = -HOUR_MS
    b.start(knows=["a"])
    stage.pass_ms(6_000)
    came_ms = wall_ms(stage)
    b.submit(ImportRows((entry_row("KA1", came_ms),)) if is_imported else Track("KA1", 1, None))
    stage.pass_ms(30_000)
    stage.heal()
    wait_until(stage, lambda: bool(a.shown("KA1")))
    return a, b, came_ms


@pytest.mark.slow
@pytest.mark.parametrize("kind", READINGS)
@pytest.mark.parametrize("clock", ["just set back", "slow", "just corrected"])
def test_a_backdated_reading_spares_the_later_stay_of_a_slow_clock(kind: str, clock: str) -> None:
    stage = Stage()
    a, b, came_ms = with_a_slow_stay(stage, was_member=clock == "just set back")
    if clock == "just corrected":
        b.skew_ms = 0
        stage.pass_ms(500)
    assert since_ms(a, "KA1") < came_ms - HOUR_MS // 2
    a.submit(backdated(kind, came_ms - 30_000))
    b.skew_ms = 0
    stage.pass_ms(15_000)
    assert len(a.shown("KA1")) == 1
    assert abs(since_ms(a, "KA1") - came_ms) < 1_000


@pytest.mark.slow
def test_a_backdated_entry_spares_an_imported_stay_whose_row_is_ahead_of_a_slow_clock() -> None:
    stage = Stage()
    a, b, came_ms = with_a_slow_stay(stage, was_member=False, is_imported=True)
    a.submit(backdated("track", came_ms - 30_000))
    b.skew_ms = 0
    stage.pass_ms(15_000)
    assert since_ms(a, "KA1") == came_ms


@pytest.mark.slow
@pytest.mark.parametrize("kind", ENTRIES)
def test_a_backdated_entry_replaces_the_earlier_stay_of_a_slow_clock(kind: str) -> None:
    stage = Stage()
    a, b, came_ms = with_a_slow_stay(stage, was_member=False)
    a.submit(backdated(kind, came_ms + 20_000))
    b.skew_ms = 0
    stage.pass_ms(15_000)
    assert len(a.shown("KA1")) == 1
    assert since_ms(a, "KA1") == came_ms + 20_000


@pytest.mark.slow
def test_a_late_entry_leaves_the_stay_of_a_slow_clock_until_its_time_is_final() -> None:
    stage = Stage()
    a, _, _ = with_a_slow_stay(stage, was_member=True)
    (slow,) = a.shown("KA1")
    handle = a.submit(Track("KA1", 1, REQUEST, asked_ms=stage.mono_ms - 3_000))
    wait_until(stage, lambda: a.answer(handle) is not None)
    assert slow in a.shown("KA1")


@pytest.mark.slow
def test_a_slow_clock_does_not_protect_a_stay_that_it_cannot_have_stamped() -> None:
    """One stay has the time of its row, and the other is later than the slow clock."""
    stage = Stage()
    a, _, _ = with_a_slow_stay(stage, was_member=True)
    now_ms = wall_ms(stage)
    a.submit(ImportRows((entry_row("KB1", now_ms - 2 * HOUR_MS),)))
    a.submit(Track("KC1", 1, b"2" * 16, now_ms - 60_000))
    handle = a.submit(ImportRows(tuple(entry_row(it, now_ms - 20_000) for it in ("KB1", "KC1"))))
    wait_until(stage, lambda: a.answer(handle) is not None)
    assert since_ms(a, "KB1") == since_ms(a, "KC1") == now_ms - 20_000


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["imported entry", "imported exit", "imported visit"])
def test_an_import_spares_a_late_entry_that_a_slow_cluster_time_hides(kind: str) -> None:
    """The last exit of the car has the right time, which lies in the future for both nodes."""
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    a.track("KA1")
    stage.pass_ms(1_000)
    a.exit("KA1")
    stage.pass_ms(40_000)
    b.skew_ms = -HOUR_MS
    b.stop()
    a.start(knows=["b"])
    a.skew_ms = -HOUR_MS
    b.start(knows=["a"])
    stage.pass_ms(4_000)
    b.stop()
    came_ms = wall_ms(stage) - 2_000
    a.submit(Track("KA1", 1, b"1" * 16, asked_ms=stage.mono_ms - 2_000))
    assert a.node.state.stays.stays_of("KA1")
    assert not a.shown("KA1")
    a.submit(backdated(kind, came_ms - 15_000))
    a.skew_ms = b.skew_ms = 0
    b.start(knows=["a"])
    stage.pass_ms(15_000)
    assert len(a.shown("KA1")) == 1
    assert abs(since_ms(a, "KA1") - came_ms) < 1_000


@pytest.mark.slow
@pytest.mark.parametrize("read_as", ["KB1", "XY9"])
@pytest.mark.parametrize("is_exit", [True, False])
def test_an_import_keeps_a_late_entry_that_an_imported_future_exit_hides(
    is_exit: bool, read_as: str
) -> None:
    """The slow clock gives an exit of the list its own time, which is after that of the entry."""
    stage = Stage()
    a, b = wrong_from_boot(stage, -HOUR_MS)
    past_ms, asked_ms = wall_ms(stage) - 60_000, stage.mono_ms - 3_000
    b.ask(ImportRows((ImportRow(1, "KB1", 1, past_ms, b"1" * 16, past_ms + 1_000),)), ImportResult)
    b.ask(Track(read_as, 1, REQUEST, asked_ms=asked_ms), Entry)
    if read_as != "KB1":
        b.ask(Correct(old_plate=read_as, new_plate="KB1", request=b"3" * 16), Change)
    left_ms = past_ms + 20_000 if is_exit else None
    b.ask(ImportRows((ImportRow(1, "KB1", 1, past_ms + 15_000, b"2" * 16, left_ms),)), ImportResult)
    b.skew_ms = 0
    stage.pass_ms(5_000)
    heal_and_sync(stage)
    assert since_ms(a, "KB1") == since_ms(b, "KB1") == pytest.approx(past_ms + 57_000, abs=100)


@pytest.mark.slow
@pytest.mark.parametrize("kind", READINGS)
def test_a_repair_keeps_a_time_that_was_given_just_after_the_clock_was_corrected(kind: str) -> None:
    """Seed 772650. The slow clock has shown that time too."""
    stage = Stage()
    _, b = wrong_from_boot(stage, -HOUR_MS)
    stage.pass_ms(30_000)
    b.track("KB1")
    given_ms = since_ms(b, "KB1") - 5_000
    b.skew_ms = 0
    stage.pass_ms(500)
    b.submit(backdated(kind, given_ms))
    stays = b.node.state.stays
    recorded = stays.stays_of("KA1"), stays.tombstones_of("KA1")
    stage.pass_ms(5_000)
    assert since_ms(b, "KB1") > given_ms + HOUR_MS
    assert (stays.stays_of("KA1"), stays.tombstones_of("KA1")) == recorded != ((), ())


@pytest.mark.parametrize("is_entry", [True, False])
def test_a_reading_by_a_slow_clock_follows_a_record_from_before_the_boot(is_entry: bool) -> None:
    """Seed 772465. By that clock, the reading is a duplicate that came just before the record."""
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    same, opposite = (a.track, a.exit) if is_entry else (a.exit, a.track)
    same("KA1")
    b.stop()
    stage.pass_ms(15_000)
    opposite("KA1")
    stage.pass_ms(15_000)
    stage.partition("b")
    b.skew_ms = -32_000
    b.start(knows=["a"])
    b.submit((Track if is_entry else RecordExit)("KA1", 1, REQUEST, asked_ms=stage.mono_ms))
    stage.pass_ms(5_000)
    b.skew_ms = 0
    heal_and_sync(stage)
    assert bool(a.shown("KA1")) is bool(b.shown("KA1")) is is_entry


def test_a_second_reading_by_a_slow_clock_follows_an_exit_with_the_time_of_the_entry() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    stage.partition("b")
    b.track("KA1")
    a.exit("KA1")
    stage.pass_ms(1_000)
    b.skew_ms = -4_500  # Too little for a repair.
    b.start(knows=["a"])
    b.submit(Track("KA1", 1, REQUEST, asked_ms=stage.mono_ms))
    stage.pass_ms(5_000)
    heal_and_sync(stage)
    assert a.shown("KA1")


def test_a_given_time_that_a_slow_clock_could_not_use_survives_a_restart() -> None:
    """Seed 773672. With the time of its arrival, the exit would end a later visit."""
    stage = Stage()
    a, b = wrong_from_boot(stage, -HOUR_MS, running_ms=60_000, boot="first")
    left_ms = wall_ms(stage) - 1_000
    a.track("KA1")
    stage.pass_ms(10_000)
    b.submit(backdated("imported exit", left_ms))
    b.start(knows=["a"])
    b.skew_ms = 0
    stage.pass_ms(5_000)
    heal_and_sync(stage)
    (tombstone,) = b.node.state.stays.tombstones_of("KA1")
    assert physical_ms(time_of(tombstone)) == left_ms
    assert a.shown("KA1")


@pytest.mark.slow
def test_a_new_node_expires_no_request_by_two_fast_clocks_that_its_own_contradicts() -> None:
    """Seed 774586."""
    stage = Stage()
    a, b, c = (stage.box(name, number, gates=1) for number, name in enumerate("abc", 1))
    a.skew_ms = b.skew_ms = 25 * HOUR_MS
    for box in (a, b, c):
        box.start(knows={"a", "b"} - {box.name})
        stage.pass_ms(15_000)
    c.submit(RecordExit("KA1", 1, REQUEST, wall_ms(stage)))
    stage.pass_ms(15_000)
    assert REQUEST in c.node.state.stays.requests
