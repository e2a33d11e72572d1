"""When the store's background work may run."""

import pytest

from parkingd.storage.disk.background_pace import BURST_STEP_S, LONG_JOB_S, BackgroundPace


@pytest.mark.parametrize(("commits", "lines"), [(800, 1), (40, 20), (1, 100_000)])
def test_a_burst_depends_on_the_rate_of_lines_and_not_on_the_size_of_commits(commits, lines):
    pace = BackgroundPace()
    for commit in range(1, commits + 1):
        pace.on_lines(lines, commit / commits)
    pace.on_work(0.004, 0, now_s=1)
    assert pace.wait_s(0, now_s=1) == BURST_STEP_S
    assert not pace.is_burst(now_s=2)


def test_the_cars_of_busy_lanes_are_no_burst():
    pace = BackgroundPace()
    for car in range(100):
        assert not pace.is_burst(car / 20)
        pace.on_lines(2, car / 20)


def test_only_long_jobs_rest():
    pace = BackgroundPace()
    pace.on_work(0.025, 0, now_s=1)
    assert pace.wait_s(LONG_JOB_S, now_s=1) == 0
    pace.on_work(0.025, LONG_JOB_S, now_s=1)
    assert pace.wait_s(LONG_JOB_S, now_s=1) == pytest.approx(0.075)
    assert pace.wait_s(0, now_s=1) == 0
