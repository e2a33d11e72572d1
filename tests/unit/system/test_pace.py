"""The rule for background work, with a given clock."""

from types import SimpleNamespace

import pytest

from parkingd.system import pace as pace_module
from parkingd.system.pace import REST_FACTOR, REST_S_MAX, STEP_S, Pace


@pytest.fixture
def clock(monkeypatch):
    clock = SimpleNamespace(now_s=100.0, monotonic=lambda: clock.now_s)
    monkeypatch.setattr(pace_module, "time", clock)
    return clock


def test_a_step_ends_by_the_clock(clock):
    pace = Pace()
    pace.begin_step()
    clock.now_s += 0.9 * STEP_S
    assert pace.has_time
    clock.now_s += 0.2 * STEP_S
    assert not pace.has_time


@pytest.mark.parametrize(
    ("took_s", "is_urgent", "rest_s"),
    [(0.01, False, REST_FACTOR * 0.01), (7, False, REST_S_MAX), (0.01, True, 0)],
)
def test_the_rest_follows_from_the_time_of_the_step(clock, took_s, is_urgent, rest_s):
    pace = Pace()
    pace.begin_step()
    clock.now_s += took_s
    pace.end_step(is_urgent=is_urgent)
    assert pace.wait_s == pytest.approx(rest_s)
    clock.now_s += rest_s
    assert pace.wait_s == pytest.approx(0)
