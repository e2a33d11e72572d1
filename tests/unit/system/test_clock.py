"""What the files of the system say about its wall clock."""

import time

import pytest

from parkingd.system import clock

HOUR_S = 3_600
DAY_S = 24 * HOUR_S


@pytest.fixture
def root(tmp_path, monkeypatch):
    """A machine that has just booted, two hours east of UTC. No time server has answered."""
    (tmp_path / "run/systemd/timesync").mkdir(parents=True)
    monkeypatch.setattr(clock, "boot_ms", lambda: 30_000)
    with monkeypatch.context() as patch:
        patch.setenv("TZ", "EET-2")
        time.tzset()
        yield tmp_path
    time.tzset()


def fit_hardware_clocks(root, *ahead_s):
    for number, seconds in enumerate(ahead_s):
        (folder := root / f"sys/class/rtc/rtc{number}").mkdir(parents=True)
        shown = "" if seconds is None else clock.wall_ms() // 1_000 + seconds
        (folder / "since_epoch").write_text(f"{shown}\n")


def test_only_the_time_service_says_whether_the_clock_is_set(root):
    assert clock.is_clock_set(root / "container") is None
    assert clock.is_clock_set(root) is False
    (root / "run/systemd/timesync/synchronized").touch()
    assert clock.is_clock_set(root) is True


HARDWARE_CLOCKS = {
    "it has set the system's": ([0], None),
    "it keeps local time": ([2 * HOUR_S], None),
    "the second has set the system's": ([None, 0], None),
    "it has lost the time": ([-50 * 365 * DAY_S], False),
    "it was slow, and the time service has overridden it": ([-3 * HOUR_S], False),
    "it has the time, but was not used": ([-50 * 365 * DAY_S, 4 * HOUR_S], False),
    "it was not used after a short power cut": ([120], False),
    "it cannot be read": ([None], False),
}


@pytest.mark.parametrize("case", HARDWARE_CLOCKS)
def test_a_hardware_clock_counts_only_if_the_system_has_its_time(root, case):
    ahead_s, is_set = HARDWARE_CLOCKS[case]
    fit_hardware_clocks(root, *ahead_s)
    assert clock.is_clock_set(root) is is_set


def test_the_two_clocks_may_drift_apart_after_the_boot(root, monkeypatch):
    fit_hardware_clocks(root, 400)
    monkeypatch.setattr(clock, "boot_ms", lambda: 100 * DAY_S * 1_000)
    assert clock.is_clock_set(root) is None
