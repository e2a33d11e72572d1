"""The readers that recognise the meaning of a removal."""

from __future__ import annotations

import pytest

from parkingd.protocol.values.removals import correcting_reading
from tests.support.scripted import Stage


@pytest.mark.parametrize("entry_id", [None, b"r" * 16])
def test_an_exit_just_before_a_correction_is_not_its_second_reading(
    stage: Stage, entry_id: bytes | None
) -> None:
    (box,) = stage.found("a", gates=1)
    box.track("KA1", entry_id)
    origin, seq = box.exit("KA1")
    assert correcting_reading(box.node.state.stays, "KA1", (origin, seq + 1)) is None
