import pytest

from tests.sim.lists.trial import USERS, play

pytestmark = pytest.mark.slow

SEEDS = range(40)


@pytest.mark.parametrize("user", USERS)
def test_a_user_who_follows_the_advice_gets_the_true_list(user, tmp_path):
    damaged = 0
    for seed in SEEDS:
        faults, is_damaged, _, story = play(seed, user, tmp_path)
        assert not faults, f"python -m tests.sim.lists --seeds {seed}:{seed + 1} --trace\n{story}"
        damaged += is_damaged
    assert 0 < damaged <= len(SEEDS) / 5
