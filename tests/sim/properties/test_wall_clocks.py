"""Clock selection: the majority of wall clocks wins, or else the clock that was correct before."""

from hypothesis import given
from hypothesis import strategies as st

from parkingd.protocol.clock.selection import EARLIEST_MS, Clock, select_clock

NOW_MS = 1_000_000
RIGHT_MS = EARLIEST_MS + 300 * 24 * 3_600_000
HOUR_MS = 3_600_000
SPREAD_MS = 5_000

near = st.integers(-2_000, 2_000)
running = st.integers(0, 2**40)
far = st.one_of(st.integers(-(2**40), -20_000), st.integers(20_000, 2**40))


def choose(own: Clock, *others: Clock, agreed_ms: int | None = None) -> tuple[int, bool]:
    return select_clock(own, others, now_ms=NOW_MS, agreed_ms=agreed_ms, spread_max_ms=SPREAD_MS)


@given(st.lists(st.tuples(near, running), min_size=1, max_size=9), running, st.booleans())
def test_a_clock_near_the_others_is_trusted(
    others: list[tuple[int, int]], own_running_ms: int, is_distrusted: bool
) -> None:
    clocks = [Clock(RIGHT_MS + off, ms, is_distrusted) for off, ms in others]
    assert choose(Clock(RIGHT_MS, own_running_ms), *clocks) == (RIGHT_MS, True)


@given(far, running, st.lists(st.tuples(near, running), min_size=2, max_size=9))
def test_a_clock_far_from_the_majority_is_not_trusted(
    off_ms: int, longest_ms: int, others: list[tuple[int, int]]
) -> None:
    clocks = [Clock(RIGHT_MS + near_ms, ms) for near_ms, ms in others]
    offset_ms, is_agreed = choose(Clock(RIGHT_MS + off_ms, longest_ms), *clocks)
    assert is_agreed
    assert abs(offset_ms - RIGHT_MS) <= 2_000


@given(far, running, running)
def test_two_nodes_both_trust_the_clock_that_has_not_jumped(
    off_ms: int, wrong_ms: int, right_ms: int
) -> None:
    right, wrong = Clock(RIGHT_MS, right_ms), Clock(RIGHT_MS + off_ms, wrong_ms)
    for own, other in ((right, wrong), (wrong, right)):
        assert choose(own, other, agreed_ms=RIGHT_MS) == (RIGHT_MS, False)


@given(far)
def test_the_older_node_wins_when_two_clocks_never_agreed(off_ms: int) -> None:
    old, new = Clock(RIGHT_MS, HOUR_MS), Clock(RIGHT_MS + off_ms, 10_000)
    assert choose(old, new) == choose(new, old) == (RIGHT_MS, False)


def test_the_earlier_clock_wins_when_nodes_started_together() -> None:
    """One clock that runs ahead must not pull the only other one along."""
    early, late = Clock(RIGHT_MS, 60_000), Clock(RIGHT_MS + HOUR_MS, 62_000)
    assert choose(early, late) == choose(late, early) == (RIGHT_MS, False)


def test_a_clock_that_its_own_node_doubts_counts_only_if_another_agrees() -> None:
    own, doubted = Clock(RIGHT_MS, 1_000), Clock(RIGHT_MS + HOUR_MS, HOUR_MS, is_distrusted=True)
    assert choose(own, doubted) == (RIGHT_MS, False)
    assert choose(own, doubted, doubted) == (RIGHT_MS + HOUR_MS, True)


def test_clocks_from_before_parkingd_existed_are_not_trusted_even_if_many_agree() -> None:
    boot = Clock(-NOW_MS, HOUR_MS)
    assert choose(Clock(RIGHT_MS, 1_000), boot, boot) == (RIGHT_MS, False)
    assert choose(boot, boot) == (-NOW_MS, True), "there is no other clock"
