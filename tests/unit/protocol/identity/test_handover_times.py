"""A handover of records that a wrong clock has stamped."""

import pytest

from parkingd.carpark.api.commands import Track
from tests.support.scripted import WALL_MS, Box, Stage
from tests.support.watching import wait_until
from tests.unit.protocol.clock.wrong_clocks import since_ms, wall_ms
from tests.unit.protocol.identity.clones import HOUR_MS, clone_of, has_exited, inside, track


def only_on_a_clone(stage: Stage, skew_ms: int, after_ms: int = 0) -> tuple[Box, Box, int]:
    """Node a records cars with this clock error, ``after_ms`` after a backup, and is rolled back.
    Returns that node, its unstarted clone, and the true time of the records."""
    a = stage.box("a", 1)
    a.skew_ms = skew_ms
    a.start()
    stage.pass_ms(5_000)
    backup = a.disk.snapshot()
    stage.pass_ms(after_ms)
    track(a, "GONE1", "STAYS1")
    a.exit("BACK1")
    recorded_ms = wall_ms(stage)
    clone = clone_of(a)
    a.stop()
    a.disk.restore(backup, noticed=True)
    stage.partition("clone")
    clone.skew_ms = skew_ms
    return a, clone, recorded_ms


def hand_over(stage: Stage, clone: Box) -> None:
    stage.heal()
    wait_until(stage, lambda: has_exited(clone))


def test_records_of_a_fast_clock_are_ordered_by_the_error_of_that_clock() -> None:
    stage = Stage()
    a, clone, recorded_ms = only_on_a_clone(stage, 24 * 3_650 * HOUR_MS)
    a.skew_ms = 0
    a.start()
    stage.pass_ms(20_000)
    clone.start(knows=["a"])
    stage.pass_ms(5_000)
    track(clone, "GONE2")
    stage.pass_ms(3_000)
    a.exit("GONE1")
    a.exit("GONE2")
    track(a, "BACK1")
    stage.pass_ms(3_000)
    hand_over(stage, clone)
    assert inside(a) == ["BACK1", "STAYS1"]
    assert abs(since_ms(a, "STAYS1") - recorded_ms) < 1_000


def test_records_get_their_times_back_if_the_clock_of_the_receiver_was_the_wrong_one() -> None:
    stage = Stage()
    a, clone, recorded_ms = only_on_a_clone(stage, 0)
    a.skew_ms = -400 * 24 * HOUR_MS
    a.start()
    stage.pass_ms(20_000)
    clone.start(knows=["a"])
    stage.pass_ms(5_000)
    hand_over(stage, clone)
    a.skew_ms = 0
    stage.pass_ms(10_000)
    assert abs(since_ms(a, "STAYS1") - recorded_ms) < 1_000


@pytest.mark.slow
@pytest.mark.parametrize("skew_ms", [0, -HOUR_MS])
def test_a_future_record_from_the_disk_of_a_clone_precedes_its_start(skew_ms: int) -> None:
    """The clone does not have the fast clock, so the true times are unknown."""
    stage = Stage()
    a, clone, _ = only_on_a_clone(stage, 24 * 3_650 * HOUR_MS)
    a.skew_ms, clone.skew_ms = 0, skew_ms
    a.start()
    stage.pass_ms(20_000)
    started_ms = wall_ms(stage)
    clone.start(knows=["a"])
    stage.pass_ms(5_000)
    a.exit("GONE1")
    track(a, "BACK1")
    stage.pass_ms(3_000)
    hand_over(stage, clone)
    assert inside(a) == ["BACK1", "STAYS1"]
    assert since_ms(a, "STAYS1") == started_ms


@pytest.mark.slow
def test_records_from_before_the_boot_of_a_slow_receiver_get_their_times_back() -> None:
    stage = Stage()
    a, clone, recorded_ms = only_on_a_clone(stage, 0, after_ms=120_000)
    stage.pass_ms(60_000)
    a.skew_ms = -HOUR_MS
    a.start()
    stage.pass_ms(20_000)
    clone.start(knows=["a"])
    stage.pass_ms(5_000)
    hand_over(stage, clone)
    a.skew_ms = 0
    stage.pass_ms(10_000)
    assert abs(since_ms(a, "STAYS1") - recorded_ms) < 1_000


@pytest.mark.slow
@pytest.mark.parametrize("skew_ms", [-HOUR_MS, HOUR_MS - WALL_MS])
@pytest.mark.parametrize("up_ms", [0, 3_000])
def test_records_of_a_slow_clock_that_is_set_just_before_the_handover_are_corrected(skew_ms, up_ms):
    stage = Stage()
    a = stage.box("a", 1)
    a.skew_ms = skew_ms
    a.start()
    stage.pass_ms(5_000)
    clone = clone_of(a)
    stage.partition("clone")
    a.skew_ms, clone.skew_ms = 0, skew_ms
    track(a, "OTHER1", "OTHER2")
    a.exit("BACK1")
    stage.pass_ms(20_000)
    clone.start(knows=["a"])
    stage.pass_ms(up_ms)
    recorded_ms = wall_ms(stage)
    clone.submit(Track("BACK1", 1, None, asked_ms=clone.now.mono_ms - 1_000))
    stage.pass_ms(3_000)
    clone.skew_ms = 0
    hand_over(stage, clone)
    assert inside(a) == ["BACK1", "OTHER1", "OTHER2"]
    assert abs(since_ms(a, "BACK1") - recorded_ms) < 2_000
