"""Runs of the model of the list. The first seeds are in the quick suite's test_known_writers."""

import pytest

from tests.sim.models.writers import KINDS, play


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("seed", range(2, 14))
def test_the_list_and_the_barrier_follow_the_manual(kind, seed, tmp_path):
    play(kind, seed, tmp_path)


@pytest.mark.takes_minutes
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("seed", range(14, 200))
def test_further_seeds(kind, seed, tmp_path):
    play(kind, seed, tmp_path)
