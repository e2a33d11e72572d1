"""A node caches its next deadline between calls. No component may have work due earlier."""

import pytest

from parkingd.node.scheduler import Scheduler
from tests.sim.options import Tier
from tests.sim.run import PASSED, run
from tests.sim.tiers import draw


@pytest.mark.parametrize("tier", [Tier.SITE, Tier.STORM])
def test_no_work_is_due_before_the_cached_deadline(tier, monkeypatch):
    late, cached = [], Scheduler.next_deadline

    def compared(scheduler, now_ms):
        due_ms = cached(scheduler, now_ms)
        late.append(due_ms > max(now_ms, scheduler._earliest(now_ms)))
        return due_ms

    monkeypatch.setattr(Scheduler, "next_deadline", compared)
    assert run(draw(tier, 1)).code == PASSED
    assert (len(late) > 1_000, sum(late)) == (True, 0)
