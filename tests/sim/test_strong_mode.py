"""Strong mode under faults. `.ci/run` and `.ci/search` play more seeds."""

import pytest

from parkingd.carpark.admission import strong
from tests.sim.strong_mode import play, start_ms


@pytest.mark.parametrize("seed", [1, 3, 4])
def test_every_reply_is_linearizable(seed: int) -> None:
    """A busy lot, a usual one, and a quiet one."""
    world = play(seed)
    assert len(world.log) > 50
    assert world.counts["well"] > 100


@pytest.mark.slow
def test_the_checker_catches_a_round_that_exceeds_a_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(strong, "is_last_place_drafted", lambda *_: False)
    with pytest.raises(AssertionError, match="exceeds the limit"):
        list(map(play, range(1, 20, 2)))


def test_new_nodes_become_ready_quickly_despite_lost_etcd_responses() -> None:
    assert max(map(start_ms, range(30))) < 1_000
