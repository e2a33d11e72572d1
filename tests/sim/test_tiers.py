"""The seeds of each tier draw the faults of the fault model, and no others."""

from itertools import pairwise
from statistics import median

import pytest

from tests.sim.faults.kinds import KINDS
from tests.sim.options import Tier
from tests.sim.run import Run
from tests.sim.tiers import CALM_MS, SITE_KINDS, draw


def seeds_of(tier):
    return [draw(tier, seed) for seed in range(100)]


@pytest.mark.parametrize("tier", Tier)
def test_cameras_misread_in_every_tier(tier):
    assert sum(it.misread > 0 and it.request_fraction < 1 for it in seeds_of(tier)) > 75


def test_nothing_fails_in_the_tier_exact():
    assert not any(it.faults or it.episodes or it.loss for it in seeds_of(Tier.EXACT))


def test_a_site_has_one_or_two_kinds_of_faults_and_often_two_nodes():
    drawn = seeds_of(Tier.SITE)
    assert {len(it.kinds) for it in drawn} == {1, 2}
    assert {kind for it in drawn for kind in it.kinds} == set(SITE_KINDS)
    assert sum(it.nodes - it.has_observer == 2 for it in drawn) == 50
    gaps = {begin - end for it in drawn for (_, end), (begin, _) in pairwise(it.episodes)}
    assert gaps == {CALM_MS}


def test_a_storm_has_many_kinds_of_faults_but_none_always():
    drawn = seeds_of(Tier.STORM)
    assert median(len(it.kinds) for it in drawn) >= 7
    for kind in KINDS:
        assert 5 < sum(kind in it.kinds for it in drawn) < 90, kind


def test_a_power_cut_ends_with_its_episode():
    played = Run(draw(Tier.SITE, 4, ("power-cut",)))
    cluster, (begin_ms, end_ms) = played.cluster, played.options.episodes[-1]
    played.nemesis.begin()
    cluster.run(begin_ms + 1_000)
    assert cluster.running() == []
    assert min(it.clock.skew_ms for it in cluster.machines) < -5_000
    cluster.run(end_ms)
    assert cluster.running() == cluster.machines
    assert all(abs(it.clock.skew_ms) < 1_000 for it in cluster.machines)
