"""Nodes agree on the count and serve their gates, however much the record holds."""

import pytest

from parkingd.core.count import view
from parkingd.core.lot.horizon import Horizon, horizon_of
from parkingd.core.state import group_counts
from parkingd.core.time.hybrid import DAY, from_ms
from parkingd.protocol.replication import tombstone_collector
from tests.support.counted_lot import LOOP_OUT, PLATES, UNREAD, unlike_plates

pytestmark = pytest.mark.slow


def test_beyond_the_limit_of_tombstones_all_nodes_have_the_same_shorter_history(lot, monkeypatch):
    monkeypatch.setattr(tombstone_collector, "TOMBSTONES_MAX", 10)
    monkeypatch.setattr(tombstone_collector, "SLICE_MAX", 3)
    lot.apply(LOOP_OUT)
    lot.do("set_inside", inside=5)
    for plate in unlike_plates(30):
        lot.come(plate)
        lot.leave(UNREAD)
        assert lot.after() == 5
    states = [box.node.state for box in (lot.a, lot.b)]
    assert [it.stays.tombstone_count for it in states] == [10, 10]
    first, second = (it.count.current().history.anonymous for it in states)
    assert first == second
    assert lot.do("lot").listed == len(first) + 5


def test_no_exit_is_forgotten_while_all_nodes_are_off(stage, lot):
    lot.apply(LOOP_OUT)
    lot.come(*PLATES)
    lot.leave(UNREAD, UNREAD)
    lot.live(days=26)
    for box in (lot.a, lot.b):
        box.stop()
    stage.mono_ms += 9 * 86_400_000
    lot.a.start()
    lot.b.start(knows=["a"])
    stage.pass_ms(20_000)
    assert {lot.after(days=2) for _ in range(10)} == {4}
    assert lot.parts() == (4, 0, 0)


def test_the_horizon_advances_while_a_member_is_away(lot):
    before = horizon_of(lot.b.node.state.metadata).time
    lot.a.kill()
    for _ in range(3):
        lot.stage.mono_ms += 86_400_000
        lot.stage.pass_ms(20_000)
    assert horizon_of(lot.b.node.state.metadata).time > before


@pytest.fixture
def large_lot(lot, monkeypatch):
    """Four of its six stays count, and its record is too large for one read."""
    lot.learn_short_stays()
    lot.come(*PLATES)
    lot.leave(UNREAD, "KAPI3I4")
    monkeypatch.setattr(view, "READ_BUDGET", 40)
    monkeypatch.setattr(view, "SLICE_BUDGET", 4)
    return lot


def test_a_starting_node_has_its_last_count_until_it_has_read_the_record(large_lot):
    box = large_lot.b.start(knows=["a"])
    assert (box.node.state.inside, box.node.state.count.is_behind) == (4, True)
    large_lot.stage.pass_ms(1_000)
    assert (box.node.state.inside, box.node.state.count.is_behind) == (4, False)


def test_cars_are_recorded_while_a_new_setting_is_applied_in_slices(large_lot):
    large_lot.do("set_count", count="listed")
    assert large_lot.after() == 6
    large_lot.do("set_count", count="likely")
    large_lot.a.track("NEW1")
    state = large_lot.a.node.state
    assert (state.inside, state.count.is_behind) == (7, True)
    assert (large_lot.after(), state.count.is_behind) == (5, False)


def test_a_count_that_is_behind_catches_up_without_a_rest(large_lot):
    box = large_lot.a
    large_lot.do("set_count", count="listed")
    large_lot.after()
    large_lot.do("set_count", count="likely")
    box.tick()
    now_ms = box.now.mono_ms
    assert box.node.state.is_count_behind
    assert box.node.next_deadline(now_ms + 1_000) == now_ms


def test_the_groups_follow_a_large_change_in_slices(lot, monkeypatch):
    lot.do("set_group_spaces", group="staff", spaces=9)
    for plate in PLATES:
        lot.do("list_add", plate=plate, group="staff")
    lot.come(*PLATES)
    monkeypatch.setattr(group_counts, "READ_SLOTS_MAX", 2)
    monkeypatch.setattr(group_counts, "SLICE_SLOTS", 1)
    lot.do("set_inside", inside=1)
    assert lot.do("lot").groups == (("staff", 9, 6),)
    lot.stage.pass_ms(100)
    assert lot.do("lot").groups == (("staff", 9, 1),)


def test_a_horizon_from_a_fast_clock_is_replaced(lot):
    now_ms = lot.a.now.wall_ms
    lot.a.node._shared.replica.mint(Horizon.first(from_ms(now_ms) + 400 * DAY).setting(), now_ms)
    lot.do("set_inside", inside=3)
    lot.leave(UNREAD)
    assert [lot.after(), lot.after(hours=2), lot.after(days=3)] == [2, 2, 2]
    assert horizon_of(lot.b.node.state.metadata).began < from_ms(lot.b.now.wall_ms)


def test_a_backdated_tombstone_does_not_stop_the_horizon_at_the_limit_of_tombstones(
    lot, monkeypatch
):
    monkeypatch.setattr(tombstone_collector, "TOMBSTONES_MAX", 3)
    monkeypatch.setattr(tombstone_collector, "SLICE_MAX", 2)
    for plate, days in zip(PLATES, (5, 29, 4, 3, 2, 1), strict=True):
        lot.do("exit", plate=plate, gate=2, time_ms=lot.a.now.wall_ms - days * 86_400_000)
    lot.stage.pass_ms(10_000)
    assert lot.a.node.state.stays.tombstone_count == 3
