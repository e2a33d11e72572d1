"""Drivers come to one entrance. The office, the journal and the pulses agree with what happened."""

import pytest

from tests.sim.models.gate_reference import SITES, STEPS, Entrance

ONCE_FAILED = ((115, "strong"), (189, "to all"))


def play(seed, site):
    Entrance(seed, SITES[site]).play(STEPS)


@pytest.mark.parametrize(("seed", "site"), [*enumerate(["alone"] * 8 + [*SITES]), *ONCE_FAILED])
def test_the_office_the_journal_and_the_pulses_tell_what_happened(seed, site):
    play(seed, site)


@pytest.mark.takes_minutes
@pytest.mark.parametrize(("seed", "site"), list(enumerate([*SITES] * 40, 100)))
def test_further_seeds(seed, site):
    play(seed, site)
