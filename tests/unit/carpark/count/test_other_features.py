"""The estimate together with merges, wrong clocks, tags, reports and the mode `strong`."""

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.core.lot.horizon import horizon_of
from parkingd.protocol.api.settings import DAY_MS
from parkingd.protocol.context.journal import count_change
from tests.support.counted_lot import LOOP_OUT, PLATES, UNREAD, CountedLot
from tests.support.spare_machines import connect, spare

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("count", ["likely", "listed"])
def test_a_spare_machine_that_estimates_does_not_end_the_count_by_hand(stage, count):
    lot = CountedLot(stage)
    lot.do("set_count", count=count)
    lot.do("set_inside", inside=20)
    lot.after(days=4 if count == "likely" else 0)
    spare(stage, "spare", 90, parse_command("set_count", {"count": "likely"}))
    connect(stage)
    stage.pass_ms(10_000)
    assert "setting_dropped" not in lot.warnings()
    assert horizon_of(lot.a.node.state.metadata) is not None
    assert [lot.after(), lot.after(days=2)] == [23, 23]  # The spare has brought three cars.


@pytest.mark.parametrize("wrong", ["a", "ab"])
@pytest.mark.parametrize("days", [-400, 400])
def test_the_count_by_hand_outlasts_a_wrong_date(stage, lot, days, wrong):
    lot.do("set_inside", inside=20)
    lot.leave(UNREAD)
    lot.live(days=28)
    lot.after(
        days=1, hours=12
    )  # The horizon has just passed the exit, whose tombstone is still there.
    for skew_ms in (days * DAY_MS, 0):
        for name in wrong:
            stage.boxes[name].skew_ms = skew_ms
        stage.pass_ms(10_000)
        lot.come("KAPI314" if skew_ms else "OLXY77")
    assert [lot.after(), lot.after(days=2)] == [21, 21]


def test_a_tag_is_no_misreading_of_a_similar_tag(lot):
    lot.do("list_add", plate="RFID1000001")
    lot.come("RFID1000001", "KAPI314")
    lot.leave("RFID1000002")
    assert (lot.after(), lot.gone()) == (1, ["KAPI314"])


def test_the_lines_from_which_reports_are_made_add_up_to_the_count(lot):
    def check(cars, **time):
        assert lot.after(**time) == cars
        assert [sum(map(count_change, box.journal)) for box in (lot.a, lot.b)] == [cars, cars]

    lot.learn_short_stays()
    lot.come(*PLATES)
    lot.leave(UNREAD, "KAPI3I4")
    check(4)
    check(0, days=2)
    lot.do("set_inside", inside=9)
    lot.leave(UNREAD)
    check(8)
    lot.live(days=32)
    check(8)


def test_the_mode_strong_admits_by_the_estimate_and_advances_its_horizon(stage):
    lot = CountedLot(stage, admission="strong", spaces=3)
    lot.do("set_count", count="likely")
    lot.apply(LOOP_OUT)
    lot.do("set_inside", inside=1)
    assert [lot.enter(it).reason for it in PLATES[:3]] == ["ok", "ok", "full"]
    lot.after(hours=1)
    lot.leave(UNREAD, UNREAD)
    assert {lot.after(days=2) for _ in range(17)} == {1}
    assert lot.parts() == (1, 0, 0)
    assert [lot.enter(it).reason for it in PLATES[3:]] == ["ok", "ok", "full"]
