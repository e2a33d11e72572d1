"""The count of a lot that comes from version 0.4.0, which wrote no horizon."""

import pytest

from parkingd.carpark.reconcile.derived_events import START_MS, DerivedEvents
from parkingd.core.events.kinds import Setting
from parkingd.core.lot.horizon import HORIZON, horizon_of
from parkingd.core.lot.levels import LEVEL, level_key, lot_level
from parkingd.core.lot.registers import COUNT, LIKELY, STAY_HOURS
from tests.support.counted_lot import BOTH_WAYS, LOOP_OUT, PLATES, UNREAD, CountedLot

pytestmark = pytest.mark.slow


def write(box, key, value):
    box.node._shared.replica.mint(Setting(key, value, None), box.now.wall_ms)


@pytest.fixture
def old_lot(stage, monkeypatch):
    """Makes a lot that gets no horizon until its ``upgrade`` is called."""

    def make(devices):
        lot = CountedLot(stage)
        lot.apply(devices)
        monkeypatch.setattr(DerivedEvents, "_has_heard_members", lambda *_: False)
        write(lot.a, HORIZON, "")
        lot.upgrade = monkeypatch.undo
        return lot

    return make


@pytest.mark.parametrize(
    ("stay_hours", "age_hours", "cars"),
    [(168, 72, 59), (168, 169, 0), (24, 23, 59), (24, 25, 0), (720, 700, 59)],
)
def test_a_count_by_hand_lasts_unless_it_had_expired(old_lot, stay_hours, age_hours, cars):
    lot = old_lot(BOTH_WAYS)
    lot.do("set_stay_hours", stay_hours=stay_hours)
    lot.do("set_inside", inside=60)
    lot.after()
    lot.leave(UNREAD)
    assert lot.after(hours=age_hours) == cars
    lot.upgrade()
    assert lot.after() == cars
    lot.live(days=40)
    assert lot.after() == cars


def test_a_loop_keeps_its_limit_and_a_holder_beyond_it_counts_for_a_day(old_lot):
    lot = old_lot(LOOP_OUT)
    resident, missed, commuter, today = PLATES[:4]
    for plate in (resident, commuter):
        lot.do("list_add", plate=plate)
    lot.come(resident, missed, commuter)
    lot.leave(UNREAD)
    lot.after(days=2)
    lot.come(today)
    lot.upgrade()
    assert [lot.after(), lot.after(hours=23), lot.after(hours=2)] == [2, 2, 0]
    lot.do("set_stay_hours", stay_hours=168)
    assert lot.after() == 3


def test_a_lot_that_version_0_5_0_has_opened_briefly_keeps_that_count(old_lot):
    lot = old_lot(LOOP_OUT)
    lot.come(*PLATES)
    assert lot.after(days=2) == 0
    write(lot.a, level_key(lot.a.replica), 5)
    assert [lot.after(), lot.after()] == [6, 6]
    lot.upgrade()
    assert [lot.after(), lot.after()] == [6, 6]
    assert lot_level(lot.b.node.state.metadata) == LEVEL


def test_a_machine_that_missed_the_upgrade_does_not_replace_the_limit(stage, old_lot):
    lot = old_lot(LOOP_OUT)
    stage.partition("b")
    lot.after(days=2)
    lot.come(*PLATES)
    lot.do("set_stay_hours", stay_hours=168)
    lot.upgrade()
    stage.pass_ms(START_MS + 2_000)
    assert horizon_of(lot.a.node.state.metadata) is not None
    stage.heal()
    stage.pass_ms(10_000)
    assert lot.b.node.state.metadata.rule(STAY_HOURS) == 168
    assert lot.after(days=2) == 6


def test_a_lot_with_count_likely_of_version_0_3_0_begins_its_estimate(stage):
    lot = CountedLot(stage)
    lot.come(*PLATES[:2])
    write(lot.a, COUNT, LIKELY)
    assert lot.after() == 2
    assert lot.b.node.state.metadata.is_likely
