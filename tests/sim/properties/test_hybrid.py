"""The hybrid logical clock never goes back, unless it is far ahead of cluster time."""

from hypothesis import given
from hypothesis import strategies as st

from parkingd.core.time.hybrid import (
    AHEAD_MS_MAX,
    COUNTER_BITS,
    HybridClock,
    latest_of,
    physical_ms,
)
from parkingd.core.time.ids import HybridTime

walls = st.integers(0, 2**47)


def compose(ms: int, counter: int) -> HybridTime:
    """The hybrid time with these parts. 0 <= counter < 65,536."""
    assert 0 <= counter < 1 << COUNTER_BITS, counter
    return ms << COUNTER_BITS | counter


@given(st.lists(st.tuples(st.booleans(), walls), max_size=40))
def test_a_minted_time_is_above_everything_minted_or_merged_before(
    steps: list[tuple[bool, int]],
) -> None:
    clock, highest = HybridClock(), 0
    for mints, wall_ms in steps:
        if mints:
            time = clock.mint(wall_ms)
            assert time > highest
            assert physical_ms(time) >= wall_ms
            highest = time
        else:
            clock.merge(compose(wall_ms, 7))
            highest = max(highest, compose(wall_ms, 7))
        assert clock.last == highest


@given(walls)
def test_a_full_counter_carries_into_the_milliseconds(ms: int) -> None:
    clock = HybridClock(compose(ms, 0xFFFF))
    assert clock.mint(ms) == compose(ms + 1, 0)


@given(walls, st.integers(0, 0xFFFF))
def test_a_time_is_composed_of_milliseconds_and_a_counter(ms: int, counter: int) -> None:
    time = compose(ms, counter)
    assert physical_ms(time) == ms
    assert time & 0xFFFF == counter


@given(walls, st.lists(st.integers(0, 2**48 - 1), max_size=20))
def test_no_timestamp_moves_the_clock_far_ahead_of_cluster_time(
    wall_ms: int, received_ms: list[int]
) -> None:
    clock = HybridClock()
    clock.limit(wall_ms)
    for ms in received_ms:
        clock.merge(compose(ms, 0))
    assert clock.last <= latest_of(wall_ms)
    near = [compose(ms, 0) for ms in received_ms if ms <= wall_ms + AHEAD_MS_MAX]
    assert clock.mint(wall_ms) > max(near, default=0)


def test_the_clock_goes_back_after_the_wall_clock_is_corrected() -> None:
    clock = HybridClock(compose(3_600_000, 5))
    clock.limit(3_600_001 - AHEAD_MS_MAX)
    assert clock.last == compose(3_600_000, 5), "a few seconds are tolerated"
    clock.limit(1_000)
    assert clock.mint(1_000) == compose(1_000, 1)
