"""The readers that recognise the meaning of a removal."""

from parkingd.protocol.values.removals import closing, correcting_reading
from tests.support.scripted import Stage

REQUEST = b"r" * 16


def test_an_exit_just_before_a_correction_is_not_its_second_reading(stage: Stage) -> None:
    (box,) = stage.found("a", gates=1)
    box.track("KA1", REQUEST)
    origin, seq = box.exit("KA1")
    assert correcting_reading(box.node.state.stays, "KA1", (origin, seq + 1)) is None


def test_the_removal_of_an_unknown_request_is_no_second_reading(stage: Stage) -> None:
    (box,) = stage.found("a", gates=1)
    event = box.node._shared.replica.mint(closing("KA1", (REQUEST,)), box.now.wall_ms)
    assert correcting_reading(box.node.state.stays, "KA1", (event.origin, event.seq + 1)) is None
