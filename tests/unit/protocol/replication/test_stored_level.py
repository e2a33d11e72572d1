"""A node reports when it first stores data that version 0.1.0 would misread."""

from __future__ import annotations

import pytest

from parkingd.core.lot.levels import FIRST_LEVEL
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.protocol.api.commands import ForgetPlate
from parkingd.protocol.api.outcomes import Change
from parkingd.protocol.wire.messages import PullReply
from tests.unit.scripted import Box, Stage


def levels(box: Box) -> list[int]:
    return [batch.level for batch in box.batches if batch.level]


@pytest.mark.parametrize("text", ["А123ВС 77", "١٢٣ أ ب", f"AB123{REGION_MARK}F"])
def test_the_batch_with_the_first_key_of_level_2_has_that_level_on_every_node(text: str) -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(5_000)
    for plain in ("KA-PI 314", "MÜ-AB 123", "NO_PLATE", "京A12345"):
        a.track(plain)
    a.exit("KA-PI 314")
    assert levels(a) == levels(b) == []
    origin, seq = a.track(text)
    a.track(f"OTHER{REGION_MARK}D")
    stage.pass_ms(1_000)
    for box in (a, b):
        (batch,) = [batch for batch in box.batches if batch.level == 2]
        assert (origin, seq) in [record[:2] for record in batch.records]


def test_a_forgotten_plate_needs_level_2_and_stops_the_comparison_of_roots_with_0_1_0() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(5_000)
    a.exit("AB123")
    a.ask(ForgetPlate("AB123"), Change)
    stage.pass_ms(20_000)
    assert levels(a) == levels(b) == [2]
    a.track("AB123")
    stage.pass_ms(20_000)
    assert a.has_sent(PullReply)[-1].root is not None
    a.node._shared.members.get("b").level = FIRST_LEVEL
    stage.pass_ms(20_000)
    assert a.has_sent(PullReply)[-1].root is None
