"""Every excuse of a checker is a documented limit, and the simulator counts it."""

import pytest

from tests import ROOT
from tests.sim.options import Tier
from tests.sim.promises.excuses import Excuse, Excuses
from tests.sim.safety.history import Violation

PROMISES = ROOT / "docs" / "internals/promises.md"


@pytest.mark.parametrize("excuse", Excuse)
def test_excuse_is_a_documented_limit(excuse):
    assert excuse.value in " ".join(PROMISES.read_text().split())


def test_violation_under_an_excuse_is_counted_as_needed():
    excuses = Excuses(Tier.SITE)
    with excuses.under(Excuse.LOST_DISK):
        pass
    with excuses.under(Excuse.LOST_DISK):
        raise Violation("P2", "an entry is missing")
    assert ["lost-disk", "2", "1"] in [line.split() for line in excuses.tally.lines()]
    assert [Excuse.LOST_DISK.value in line for line in excuses.tally.limits_met()] == [True]


def test_violation_without_an_excuse_is_raised():
    with pytest.raises(Violation), Excuses(Tier.SITE).under(None):
        raise Violation("P2", "an entry is missing")


def test_the_tier_exact_grants_no_excuse_for_a_fault():
    with Excuses(Tier.EXACT).under(Excuse.SPLIT_READING):
        raise Violation("P16", "a peak is wrong")
    with pytest.raises(Violation), Excuses(Tier.EXACT).under(Excuse.LOST_DISK):
        raise Violation("P2", "an entry is missing")
