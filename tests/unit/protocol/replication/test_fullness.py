"""A replica stores that the lot is almost full, which the hysteresis needs after the next exit."""

import pytest

from parkingd.carpark.api.commands import SetThreshold
from parkingd.carpark.api.outcomes import Change
from parkingd.core.events.kinds import Enter
from parkingd.core.time.hybrid import from_ms
from tests.support.scripted import Stage


@pytest.mark.parametrize("last_event", ["entry", "backdated entry", "threshold"])
def test_a_lot_stays_almost_full_whichever_event_was_the_last(
    stage: Stage, last_event: str
) -> None:
    (box,) = stage.found("a", gates=1, spaces=10)
    replica, now_ms = box.node._shared.replica, box.now.wall_ms
    threshold = SetThreshold("almostfull", 20, 5, None)
    box.ask(
        SetThreshold("almostfull", 20, None, None) if last_event == "threshold" else threshold,
        Change,
    )
    box.track("KA1")
    second = Enter("KB2", 1, None, ())
    if last_event == "backdated entry":
        replica.mint_at(second, from_ms(now_ms - 1_000))
    else:
        replica.mint(second, now_ms)
    if last_event == "threshold":
        box.ask(threshold, Change)
    assert box.node.state.metadata.held == (True, False)
    box.exit("KA1")
    assert box.node.state.metadata.fullness(box.node.state.inside) == (True, False)
