"""The estimate of a member's clock from the times in its heartbeats."""

import pytest

from parkingd.core.time.hybrid import AHEAD_MS_MAX
from parkingd.core.time.ids import Now
from parkingd.protocol.members import CLOCK_LOWER_AFTER_MS, CLOCK_STEP_MS, ClockEstimate

OFFSET_MS = 1_790_000_000_000


def estimate(*samples: tuple[int, int]) -> ClockEstimate:
    """The estimate after these samples: a monotonic time, and the deviation from `OFFSET_MS`."""
    clock = ClockEstimate(OFFSET_MS)
    for mono_ms, deviation_ms in samples:
        clock.sample(mono_ms + OFFSET_MS + deviation_ms, Now(mono_ms, 0))
    return clock


@pytest.mark.parametrize(
    ("step_ms", "has_jumped", "former_ms"),
    [
        (CLOCK_STEP_MS, False, ()),
        (CLOCK_STEP_MS + 1, True, ()),
        (AHEAD_MS_MAX, True, ()),
        (AHEAD_MS_MAX + 1, True, (OFFSET_MS,)),
    ],
)
def test_a_small_step_forward_is_jitter_and_only_a_large_one_is_a_correction(
    step_ms: int, has_jumped: bool, former_ms: tuple[int, ...]
) -> None:
    clock = estimate((1_000, step_ms))
    assert clock.offset_ms == OFFSET_MS + step_ms
    assert clock.has_jumped_ahead(1_000) == has_jumped
    assert clock.corrected_offsets_ms(1_000) == former_ms


def test_a_clock_that_was_set_back_gets_the_offset_of_its_least_delayed_sample() -> None:
    clock = estimate((0, -9_100), (1_000, -9_000), (CLOCK_LOWER_AFTER_MS, -9_200))
    assert clock.offset_ms == OFFSET_MS - 9_000


def test_jitter_does_not_replace_the_offset_from_before_a_clock_was_set_back() -> None:
    wait_ms = CLOCK_LOWER_AFTER_MS
    clock = estimate(
        (0, -60_000), (wait_ms, -60_000), (2 * wait_ms, -60_010), (3 * wait_ms, -60_010)
    )
    assert clock.age_ms(OFFSET_MS, Now(3 * wait_ms, 0)) == 3 * wait_ms
