"""The settings after a merge of lots depend neither on its order nor on the clocks.

Every scenario is tried with several merge orders, and with the clock of the less used lot correct,
ten years behind, and ten years ahead until shortly before the merge.
"""

import pytest

from parkingd.core.lot.metadata import value_of
from parkingd.core.state.merge_notes import keys_of, register_state
from parkingd.core.state.merge_rules import Source
from tests.support.lanes import Clock, settle
from tests.support.merge_situations import CLOCKS, EXPECTED, Situation, merge, warned

pytestmark = pytest.mark.slow

ORDERS = ("at once", 0, 1, 2)
"""Either all lanes exchange hellos before any event, or the pairs merge one after the other,
starting with a different pair each time."""


@pytest.mark.parametrize("order", ORDERS)
@pytest.mark.parametrize("clock", CLOCKS)
@pytest.mark.parametrize("situation", EXPECTED, ids=lambda it: it.__name__)
def test_the_expected_settings_win_after_a_merge(
    situation: Situation, clock: str, order: int | str
) -> None:
    lanes = merge(situation(Clock(), CLOCKS[clock]), order)
    shown = [{key: value_of(lane.metadata, key) for key in EXPECTED[situation]} for lane in lanes]
    assert shown == [EXPECTED[situation]] * len(lanes)
    assert len({lane.replica.state.checksum() for lane in lanes}) == 1


@pytest.mark.parametrize("clock", CLOCKS)
@pytest.mark.parametrize("situation", EXPECTED, ids=lambda it: it.__name__)
def test_no_value_set_by_an_operator_is_dropped_without_a_warning(
    situation: Situation, clock: str
) -> None:
    records = situation(Clock(), CLOCKS[clock])
    for lanes in records:
        settle(lanes)
    operator_values = {
        (keys, it.values)
        for lane, *_ in records
        for keys in keys_of(lane.metadata)
        if (it := register_state(lane.metadata, keys)).note.source is Source.TYPED
    }
    lanes = merge(records, "at once")
    dropped = [
        (keys, was)
        for keys, was in operator_values
        if register_state(lanes[0].metadata, keys).values != was
    ]
    for lane in lanes:
        shown = {values["old"] for values in warned(lane)}
        assert all(", clear at ".join(map(str, was)) in shown for _, was in dropped)
        assert len(warned(lane)) >= len(dropped)
