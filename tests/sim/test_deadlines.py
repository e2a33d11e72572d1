"""A node caches its next deadline between calls. No component may have work due earlier."""

import pytest

from parkingd.node.schedule import Schedule
from tests.sim.options import Tier
from tests.sim.run import PASSED, run
from tests.sim.tiers import draw


@pytest.mark.parametrize("tier", [Tier.SITE, Tier.STORM])
def test_no_work_is_due_before_the_cached_deadline(tier, monkeypatch):
    late, cached = [], Schedule.next_deadline

    def compared(schedule, now_ms):
        due_ms = cached(schedule, now_ms)
        late.append(due_ms > max(now_ms, schedule._earliest(now_ms)))
        return due_ms

    monkeypatch.setattr(Schedule, "next_deadline", compared)
    assert run(draw(tier, 1)).code == PASSED
    assert (len(late) > 1_000, sum(late)) == (True, 0)
