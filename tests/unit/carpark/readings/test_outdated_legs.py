"""What remains of a car when a later message of its passage outdates an entry."""

import pytest

from parkingd.carpark.api.commands import BackOut, Remove, Track
from parkingd.carpark.api.outcomes import Change, Entry
from parkingd.carpark.reconcile import disputed_passages
from parkingd.protocol.wire.messages import Passage
from tests.support.scripted import Box, Stage
from tests.support.watching import wait_until
from tests.unit.protocol.clock.wrong_clocks import HOUR_MS, heal_and_sync, wrong_from_boot

PASSAGE = b"p" * 16


def come(box: Box, plate: str, revision: int | None = None, gate: int = 1) -> Entry:
    return box.ask(Track(plate, gate, None, passage=Passage(PASSAGE, revision)), Entry)


def back_out(box: Box, plate: str, revision: int | None = None) -> None:
    box.ask(BackOut(plate, 1, None, passage=Passage(PASSAGE, revision)), Change)


def test_backing_out_does_not_restore_a_second_reading_as_a_stay(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    """The second reading is earlier than the copy of the entry that b has recorded."""
    a, b = pair
    stage.partition("a")
    a.track("KA1", PASSAGE)
    a.track("KA1", b"2" * 16)
    stage.pass_ms(1_000)
    come(b, "KA1")
    heal_and_sync(stage)
    back_out(a, "KA1")
    assert not a.shown("KA1")


def test_backing_out_does_not_restore_a_stay_with_a_future_time(stage: Stage) -> None:
    a, b = wrong_from_boot(stage, HOUR_MS)
    b.track("KA1", b"2" * 16)
    b.stop()
    b.skew_ms = 0
    b.start(knows=["a"])
    heal_and_sync(stage)
    assert come(a, "KA1").warnings == ("missed_exit",)
    back_out(a, "KA1")
    assert not a.shown("KA1")


def test_the_copy_of_a_withdrawn_entry_is_not_stored_beside_a_later_stay(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    stage.partition("a")
    for box in pair:
        come(box, "KA1")
    back_out(b, "KA1")
    stage.pass_ms(1_000)
    later = b.track("KA1")
    heal_and_sync(stage)
    assert [(it.origin, it.seq) for it in a.node.state.stays.stays_of("KA1")] == [later]


def test_a_stay_that_ends_during_the_search_does_not_replace_an_earlier_leg(
    stage: Stage, pair: tuple[Box, Box], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The search examines one stay a second. An operator removes the misread stay meanwhile."""
    monkeypatch.setattr(disputed_passages, "SEARCHED_MAX", 1)
    a, b = pair
    stage.partition("a")
    a.track("XX9")
    come(a, "XX9", 0)  # A second reading, so that the withdrawal does not name the first leg.
    back_out(a, "XX9", 1)
    come(a, "XX9", 2)
    come(b, "KB2", 0)
    came = come(b, "KA1", 1).dot
    stage.heal()
    wait_until(stage, lambda: bool(b.shown("XX9") and a.shown("KA1")))
    stage.pass_ms(2_000)
    a.ask(Remove("XX9", None, None), Change)
    stage.pass_ms(5_000)
    assert a.shown("KA1") == b.shown("KA1") == {came}
