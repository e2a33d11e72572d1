"""Runs of the model of all writers. The first seeds are in the quick suite's test_known_writers."""

import pytest

from tests.sim.models.writers import KINDS, play


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("seed", range(2, 12))
def test_each_writer_keeps_to_its_own_entries(kind, seed, tmp_path):
    play(kind, seed, tmp_path)


@pytest.mark.takes_minutes
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("seed", range(12, 120))
def test_further_seeds(kind, seed, tmp_path):
    play(kind, seed, tmp_path)
