"""When a disk counts as slow."""

import pytest

from parkingd.storage.disk.latency import DiskLatency


@pytest.mark.parametrize(
    ("commits_s", "slow_ms"),
    [
        pytest.param([0.3, 0.3], 0, id="too few commits"),
        pytest.param([0.002, 0.002, 0.9] * 30, 0, id="some are slow"),
        pytest.param([0.002, 0.18, 0.18] * 10, 180, id="most are slow"),
        pytest.param([0.18] * 200 + [0.002] * 33, 0, id="fast again"),
    ],
)
def test_a_disk_is_slow_if_most_of_enough_commits_are(commits_s: list[float], slow_ms: int) -> None:
    latency = DiskLatency()
    for took_s in commits_s:
        latency.committed(took_s)
    assert latency.slow_ms() == slow_ms


def test_one_stalled_commit_counts_while_it_lasts() -> None:
    latency = DiskLatency()
    latency.begin()
    for now_s in range(3):
        latency.poll(now_s)
    assert latency.slow_ms() == 2_000
    latency.end()
    latency.committed(2)
    latency.poll(3)
    assert latency.slow_ms() == 0
