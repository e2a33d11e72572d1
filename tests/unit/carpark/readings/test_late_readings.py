"""A late reading is ordered correctly against records that a wrong clock has stamped."""

import pytest

from parkingd.carpark.api.commands import Correct, RecordExit, Track
from parkingd.carpark.api.outcomes import Change, Entry, Exit
from parkingd.carpark.readings.late_readings import WAIT_MS_MAX
from parkingd.core.time.hybrid import physical_ms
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


def reboot_apart(stage: Stage, box: Box, skew_ms: int) -> None:
    stage.partition("b")
    box.skew_ms = skew_ms
    box.start()
    stage.pass_ms(6_000)


def has_received(box: Box, dot: tuple[int, int]) -> bool:
    return box.node.state.context.contains(*dot)


def with_future_stay(stage: Stage) -> tuple[Box, Box, int]:
    """Two nodes with a stay from the fast clock of b, and a monotonic time before it."""
    a, b = stage.found("a", "b", gates=2)
    reboot_apart(stage, b, HOUR_MS)
    asked_ms = stage.mono_ms - 3_000
    came = b.track("KA1")
    stage.heal()
    wait_until(stage, lambda: has_received(a, came))
    return a, b, asked_ms


@pytest.mark.slow
@pytest.mark.parametrize("is_entry_later", [True, False])
@pytest.mark.parametrize(("kind", "outcome"), [(RecordExit, Exit), (Track, Entry)])
def test_the_restamped_time_orders_a_future_stay_against_a_late_reading(
    kind: type[RecordExit | Track], outcome: type, is_entry_later: bool
) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=2)
    reboot_apart(stage, b, HOUR_MS)
    came_ms, came_mono_ms = wall_ms(stage), stage.mono_ms
    came = b.track("KA1")
    stage.pass_ms(4_000)
    stage.heal()
    wait_until(stage, lambda: has_received(a, came))
    assert since_ms(a, "KA1") > wall_ms(stage)
    off_ms = -3_000 if is_entry_later else 3_000
    gate = 1 if is_entry_later and kind is Track else 2
    a.ask(kind("KA1", gate, REQUEST, asked_ms=came_mono_ms + off_ms), outcome, wait_ms=0)
    b.skew_ms = 0
    stage.pass_ms(15_000)
    assert a.shown("KA1") == b.shown("KA1")
    if is_entry_later or kind is Track:
        assert abs(since_ms(a, "KA1") - came_ms - max(0, off_ms)) < 100
    else:
        assert not a.shown("KA1")


@pytest.mark.slow
def test_a_postponed_entry_that_yields_leaves_its_retry_at_another_node_open() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c", gates=1)
    reboot_apart(stage, b, HOUR_MS)
    asked_ms = stage.mono_ms - 3_000
    came = b.track("KA1")
    stage.heal()
    wait_until(stage, lambda: has_received(a, came))
    stage.partition("c")
    late = a.ask(Track("KA1", 1, REQUEST, asked_ms=asked_ms), Entry, wait_ms=0)
    assert late.dot in a.shown("KA1")
    b.skew_ms = 0
    stage.pass_ms(WAIT_MS_MAX + 2_000)
    assert late.dot not in a.shown("KA1")
    retry = c.track("KA1", REQUEST)
    heal_and_sync(stage)
    assert retry in a.shown("KA1")


@pytest.mark.slow
def test_a_late_entry_at_another_gate_conflicts_with_a_stay_that_turns_out_later() -> None:
    stage = Stage()
    a, b, asked_ms = with_future_stay(stage)
    a.ask(Track("KA1", 2, REQUEST, asked_ms=asked_ms), Entry, wait_ms=0)
    b.skew_ms = 0
    stage.pass_ms(WAIT_MS_MAX + 1_000)
    assert len(a.shown("KA1")) == 2
    assert "KA1" in b.node.state.stays.conflicts


@pytest.mark.slow
@pytest.mark.parametrize("is_exit_later", [True, False])
def test_the_restamped_time_orders_a_future_exit_against_a_late_entry(is_exit_later: bool) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    reboot_apart(stage, b, HOUR_MS)
    asked_ms = stage.mono_ms + (-3_000 if is_exit_later else 3_000)
    left = b.exit("KA1")
    stage.pass_ms(4_000)
    stage.heal()
    wait_until(stage, lambda: has_received(a, left))
    came = a.ask(Track("KA1", 1, REQUEST, asked_ms=asked_ms), Entry, wait_ms=0)
    assert came.warnings == (), "a future exit does not show that the car has left since"
    b.skew_ms = 0
    stage.pass_ms(15_000)
    assert a.shown("KA1") == b.shown("KA1") == (set() if is_exit_later else {came.dot})


@pytest.mark.slow
def test_a_second_reading_belongs_to_the_late_entry_and_not_to_the_future_stay() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    reboot_apart(stage, b, HOUR_MS)
    came = b.track("KA1")
    stage.heal()
    wait_until(stage, lambda: has_received(a, came))
    stage.partition("b")
    stage.pass_ms(15_000)
    a.ask(Track("KA1", 1, REQUEST, asked_ms=stage.mono_ms - 1_000), Entry)
    again = a.track("KA1", b"2" * 16)
    stage.pass_ms(WAIT_MS_MAX + 1_000)
    assert a.shown("KA1") == {again}


@pytest.mark.slow
def test_a_late_exit_ends_a_future_stay_whose_node_never_returns() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    reboot_apart(stage, b, HOUR_MS)
    came = b.track("KA1")
    stage.heal()
    wait_until(stage, lambda: has_received(a, came))
    stage.partition("b")
    stage.pass_ms(10_000)
    a.ask(RecordExit("KA1", 1, REQUEST, asked_ms=stage.mono_ms - 2_000), Exit)
    stage.pass_ms(WAIT_MS_MAX + 1_000)
    assert not a.shown("KA1")


@pytest.mark.slow
def test_a_late_entry_that_ends_a_corrected_stay_does_not_reveal_its_misread_copy() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=2)
    reboot_apart(stage, b, HOUR_MS)
    for box in (a, b):
        box.track("XY987", b"2" * 16)
    corrected = b.ask(Correct("XY987", "KA1", None), Change).created[0]
    stage.heal()
    wait_until(stage, lambda: has_received(a, corrected))
    stage.partition("b")
    stage.pass_ms(10_000)
    came = a.ask(Track("KA1", 2, REQUEST, asked_ms=stage.mono_ms - 2_000), Entry)
    stage.pass_ms(WAIT_MS_MAX + 1_000)
    assert a.shown("KA1") == {came.dot}
    assert not a.shown("XY987")


def test_a_late_exit_spares_a_later_stay_of_a_slow_clock_that_is_corrected_already() -> None:
    stage = Stage()
    a, b = wrong_from_boot(stage, -HOUR_MS)
    a.exit("KA1")
    stage.pass_ms(20_000)
    asked_ms = stage.mono_ms
    stage.pass_ms(3_000)
    came = b.track("KA1")
    stage.heal()
    wait_until(stage, lambda: has_received(a, came))
    b.skew_ms = 0
    stage.pass_ms(1_000)
    assert not a.shown("KA1")
    a.ask(RecordExit("KA1", 1, REQUEST, asked_ms=asked_ms), Exit, wait_ms=0)
    stage.pass_ms(10_000)
    assert len(a.shown("KA1")) == 1


def with_a_future_exit() -> tuple[Stage, Box, Box]:
    """Nobody will restamp the exit. Node c is partitioned, and knows neither it nor its entry."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c", gates=1)
    reboot_apart(stage, b, HOUR_MS)
    b.track("KA1")
    b.exit("KA1")
    b.stop()
    stage.heal()
    stage.partition("c")
    b.skew_ms = 0
    b.start(knows=["a"])
    wait_until(stage, lambda: bool(a.node.state.stays.tombstones_of("KA1")))
    stage.pass_ms(15_000)
    return stage, a, c


@pytest.mark.slow
@pytest.mark.parametrize("has_left", [True, False])
def test_a_late_entry_after_a_future_exit_yields_to_what_followed(has_left: bool) -> None:
    stage, a, c = with_a_future_exit()
    asked_ms = stage.mono_ms
    stage.pass_ms(2_000)
    c.exit("KA1")
    stage.pass_ms(2_000)
    expected = set() if has_left else {c.track("KA1")}
    stage.pass_ms(2_000)
    a.ask(Track("KA1", 1, REQUEST, asked_ms=asked_ms), Entry)
    heal_and_sync(stage)
    assert a.shown("KA1") == c.shown("KA1") == expected


@pytest.mark.slow
@pytest.mark.parametrize("enters", [True, False])
def test_a_late_reading_at_a_node_without_the_time_does_not_yield_to_an_earlier_visit(
    enters: bool,
) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=2)
    a.track("KA1")
    if not enters:
        stage.pass_ms(30_000)
        a.exit("KA1")
    stage.pass_ms(100)
    b.stop()
    stage.pass_ms(20_000)
    (a.exit if enters else a.track)("KA1")
    stage.pass_ms(20_000)
    reboot_apart(stage, b, -HOUR_MS)
    b.submit((Track if enters else RecordExit)("KA1", 2, REQUEST, asked_ms=stage.mono_ms - 15_000))
    stage.pass_ms(1_000)
    b.skew_ms = 0
    heal_and_sync(stage)
    stage.pass_ms(10_000)
    assert len(a.shown("KA1")) == len(b.shown("KA1")) == enters


@pytest.mark.slow
@pytest.mark.parametrize("is_entry_later", [True, False])
@pytest.mark.parametrize(("kind", "outcome"), [(RecordExit, Exit), (Track, Entry)])
def test_a_clock_step_that_restamps_nothing_does_not_reorder_a_postponed_reading(
    kind: type[RecordExit | Track], outcome: type, is_entry_later: bool
) -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c", gates=2)
    c.skew_ms = -10_000
    stage.pass_ms(10_000)
    asked_ms = stage.mono_ms + (-2_500 if is_entry_later else 2_500)
    came = a.track("KA1")
    stage.pass_ms(7_000)
    late = a.ask(kind("KA1", 2, REQUEST, asked_ms=asked_ms), outcome)
    a.skew_ms = b.skew_ms = c.skew_ms = 4_000 if is_entry_later else -4_000
    stage.pass_ms(WAIT_MS_MAX + 1_000)
    expected = {came} if is_entry_later else {late.dot} if kind is Track else set()
    assert a.shown("KA1") == b.shown("KA1") == expected


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "outcome"), [(RecordExit, Exit), (Track, Entry)])
def test_a_late_second_reading_from_before_a_wrong_clock_step_is_restamped(
    kind: type[RecordExit | Track], outcome: type
) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    a.ask(kind("KA1", 1, None), outcome)
    stage.pass_ms(1_000)
    read_ms, asked_ms = wall_ms(stage), stage.mono_ms
    stage.pass_ms(10_000)
    a.skew_ms = b.skew_ms = -HOUR_MS
    stage.pass_ms(4_500)
    assert "read_again" in a.ask(kind("KA1", 1, REQUEST, asked_ms=asked_ms), outcome).warnings
    a.skew_ms = b.skew_ms = 0
    stage.pass_ms(15_000)
    left_ms = physical_ms(b.node.state.stays.latest_tombstone_time("KA1"))
    assert abs((left_ms or since_ms(b, "KA1")) - read_ms) < 100


@pytest.mark.slow
@pytest.mark.parametrize("enters", [True, False])
def test_a_late_second_reading_does_not_backdate_the_future_record_of_a_later_visit(
    enters: bool,
) -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c", gates=1)
    same, opposite = (Track, RecordExit) if enters else (RecordExit, Track)
    a.submit(same("KA1", 1, b"1" * 16))
    asked_ms = stage.mono_ms + 1_000
    stage.partition("c")
    reboot_apart(stage, b, HOUR_MS)
    c.submit(opposite("KA1", 1, b"2" * 16))
    stage.pass_ms(6_000)
    later = (b.track if enters else b.exit)("KA1", b"3" * 16)
    stage.heal()
    stage.partition("c")
    wait_until(stage, lambda: has_received(a, later))
    a.submit(same("KA1", 1, REQUEST, asked_ms=asked_ms))
    b.skew_ms = 0
    heal_and_sync(stage)
    stage.pass_ms(10_000)
    assert len(a.shown("KA1")) == len(c.shown("KA1")) == enters


@pytest.mark.slow
@pytest.mark.parametrize("is_stay", [True, False])
def test_a_postponed_decision_about_a_future_record_survives_a_restart(is_stay: bool) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=2)
    reboot_apart(stage, b, HOUR_MS)
    future = b.track("KA1") if is_stay else b.exit("KA1")
    stage.heal()
    wait_until(stage, lambda: has_received(a, future))
    b.stop()
    stage.pass_ms(10_000)
    kind, outcome = (RecordExit, Exit) if is_stay else (Track, Entry)
    a.ask(kind("KA1", 2, REQUEST, asked_ms=stage.mono_ms - 3_000), outcome, wait_ms=0)
    assert bool(a.shown("KA1")) == is_stay
    a.start()
    stage.pass_ms(WAIT_MS_MAX + 2_000)
    assert bool(a.shown("KA1")) != is_stay


@pytest.mark.slow
def test_a_restored_decision_keeps_a_stay_that_its_node_has_restamped_to_a_later_time() -> None:
    stage = Stage()
    a, b, asked_ms = with_future_stay(stage)
    a.ask(RecordExit("KA1", 2, REQUEST, asked_ms=asked_ms), Exit, wait_ms=0)
    a.start(knows=["b"])
    b.skew_ms = 0
    stage.pass_ms(WAIT_MS_MAX + 2_000)
    assert a.shown("KA1")


@pytest.mark.slow
def test_a_postponed_reading_does_not_backdate_a_future_exit_that_followed_it() -> None:
    stage = Stage()
    a, b, asked_ms = with_future_stay(stage)
    a.ask(RecordExit("KA1", 2, REQUEST, asked_ms=asked_ms), Exit, wait_ms=0)
    reboot_apart(stage, b, HOUR_MS)
    left_ms = wall_ms(stage)
    left = b.exit("KA1")
    stage.heal()
    wait_until(stage, lambda: has_received(a, left))
    b.pause()  # It restamps its exit only after the decision.
    stage.pass_ms(WAIT_MS_MAX + 1_000)
    b.wake(sockets_first=True)
    stage.pass_ms(10_000)
    assert physical_ms(a.node.state.stays.latest_tombstone_time("KA1")) == left_ms


@pytest.mark.slow
def test_a_late_entry_does_not_backdate_an_exit_that_only_a_slow_clock_made_future() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    asked_ms = stage.mono_ms
    stage.pass_ms(3_000)
    a.exit("KA1")
    stage.pass_ms(1_000)
    a.skew_ms = b.skew_ms = -HOUR_MS
    stage.pass_ms(4_500)
    a.ask(Track("KA1", 1, REQUEST, asked_ms=asked_ms), Entry)
    a.skew_ms = b.skew_ms = 0
    stage.pass_ms(15_000)
    assert not a.shown("KA1")
