"""The readers that recognise the meaning of a removal."""

from __future__ import annotations

from parkingd.protocol.values.removals import correcting_reading
from tests.support.scripted import Stage


def test_an_exit_just_before_a_correction_is_not_its_second_reading(stage: Stage) -> None:
    (box,) = stage.found("a", gates=1)
    box.track("KA1")
    origin, seq = box.exit("KA1")
    assert correcting_reading(box.node.state.stays, "KA1", (origin, seq + 1)) is None
