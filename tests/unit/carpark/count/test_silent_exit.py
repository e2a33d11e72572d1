"""The warning `no_exits` compares an exit with its own habit."""

import pytest

from parkingd.core.count.history import VisitHistory
from parkingd.core.count.silent_exits import is_silent
from parkingd.core.time.hybrid import HOUR, from_ms
from tests.sim.month.traffic import CAMERAS, SITES, passages
from tests.support.counted_lot import LOOP_OUT, PLATES, UNREAD, CountedLot


@pytest.mark.parametrize("end", ["exit", "closed"])
def test_staff_who_leave_unseen_are_reported_on_that_evening(lot, end):
    for _ in range(3):
        lot.stay_for(PLATES, hours=9)
        lot.after(hours=15)
    lot.come(*PLATES)
    lot.after(hours=10)
    assert lot.warnings() == {}
    for hours in (2, 96):
        lot.after(hours=hours)
        assert "`parkingd-ctl set inside 63`" in lot.warnings()["no_exits"]
    (warning,) = lot.a.node.office.view(lot.a.now).warnings
    assert "gate 2 has recorded no exit" in warning.text
    if end == "exit":
        lot.leave(PLATES[0])
    else:
        lot.do("set_mode", gate=2, mode="closed")
    assert "no_exits" not in lot.warnings()


@pytest.mark.slow
@pytest.mark.parametrize("site", SITES)
def test_only_the_failed_one_of_two_exits_is_reported_and_on_the_same_day(site):
    fails_at, history, reported = 24 * 24, VisitHistory(), []
    cars = passages(1, 60, 25, CAMERAS["usual"], site)[::-1]
    for hour in range(25 * 24):
        while cars and (time := from_ms(int(cars[-1].time * 1_000))) < hour * HOUR:
            gate = cars.pop().gate
            if gate % 2:
                history.entry_times.append(time)
            elif gate == 4 or hour < fails_at:
                history.exit_times[gate].append(time)
        reported += [(hour, gate) for gate in (2, 4) if is_silent(history, gate, hour * HOUR)]
    assert {(hour > fails_at, gate) for hour, gate in reported} == {(True, 2)}


@pytest.mark.slow
@pytest.mark.parametrize("has_estimated", [False, True])
def test_a_dead_exit_loop_is_reported_under_an_exact_count(stage, has_estimated):
    lot, cars = CountedLot(stage), [UNREAD] * 6
    lot.apply(LOOP_OUT.replace("hikvision", "loop"))
    if has_estimated:
        lot.do("set_count", count="likely")
        lot.do("set_stay_hours", stay_hours=1)
        lot.do("set_count", count="listed")
    for _ in range(3):
        lot.come(*cars)
        lot.after(hours=9)
        lot.leave(*cars)
        lot.after(hours=15)
    lot.come(*cars)
    lot.a.start(knows=["b"])
    stage.pass_ms(10_000)
    lot.after(hours=10)
    assert "no_exits" not in lot.warnings()
    assert (lot.after(hours=2), lot.gone()) == (6, [])
    assert "set inside" in lot.warnings()["no_exits"]
    lot.leave(UNREAD)
    assert "no_exits" not in lot.warnings()
