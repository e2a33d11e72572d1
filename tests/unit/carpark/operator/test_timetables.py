"""Modes with an end, and weekly hours, where they meet clocks, failures and other features."""

from dataclasses import replace

import pytest

from parkingd.core.events.terms import Terms
from parkingd.core.lot.modes import ADMISSION, Modes
from parkingd.core.lot.timetables import SiteTime, Timetable
from parkingd.core.lot.weekly_hours import Weekly
from parkingd.errors import UsageError
from parkingd.protocol.api.facts import ClockSet
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.wire.messages import Delta, PullReply
from tests.sim.models.timetable_reference import wall_ms
from tests.support.nights import switch_on
from tests.support.scripted import Stage
from tests.support.timetables import (
    BERLIN,
    HOUR_MS,
    MONDAY,
    cut_power,
    do,
    leap,
    reasons,
    set_hours,
)
from tests.support.watching import rows, warns
from tests.unit.carpark.health.car_park import A, B, CarPark
from tests.unit.carpark.lanes.relay import lane
from tests.unit.carpark.lanes.site import YARD, Site

pytestmark = pytest.mark.slow


def yard(*names):
    """Open from 7 to 19, and otherwise for one known plate. It is noon on Monday."""
    relay, boxes = lane(*names)
    leap(boxes[0], MONDAY + "12:00")
    do(
        boxes[0],
        "list_add",
        plate="HOLDER1",
        valid_from="2027-01-01T00:00:00Z",
        hours="21-23",
        zone=BERLIN,
    )
    do(boxes[0], "set_admit", admit="known")
    set_hours(boxes[0], "open", "7-19")
    return relay, boxes


def is_suspended(box):
    return warns(box, WarningKind.TIMETABLE_SUSPENDED)


@pytest.mark.parametrize(
    ("day", "hours", "changes"),
    [
        ("2027-03-28", "02:00-03:00", []),
        ("2027-03-28", "02:30-04:00", ["03:00+02", "04:00+02"]),
        ("2027-03-28", "22:00-06:00", ["06:00+02"]),
        ("2027-10-31", "02:00-03:00", ["02:00+02", "03:00+01"]),
        ("2027-10-31", "02:30-04:00", ["02:30+02", "02:00+01", "02:30+01", "04:00+01"]),
        ("2027-10-31", "22:00-06:00", ["06:00+01"]),
    ],
)
def test_both_nights_of_a_clock_change_follow_the_local_time(day, hours, changes):
    timetable = Timetable(weekly=(Weekly("open", Terms(hours=hours, zone=BERLIN)),))
    found = timetable.changes(wall_ms(day), wall_ms(f"{day}T12:00"))
    assert [it.at_ms for it in found] == [wall_ms(f"{day}T{it}") for it in changes]


@pytest.mark.parametrize("stored", ["open|x||UTC0", "open|mon|7|UTC0", "open|||Mars", "all|||"])
def test_invalid_stored_hours_open_nothing_and_admit_no_visitor(stored):
    modes, time = Modes(), SiteTime(wall_ms(MONDAY + "12:00"))
    for key in ("gate1", "open1", "admit"):
        modes.absorb(key, stored)
    assert (modes.value(1, time), modes.value(ADMISSION, time)) == ("auto", "known")


def test_a_hold_ends_without_the_node_that_took_it_and_only_the_pulses_stop():
    relay, (a, b) = lane("a", "b")
    do(a, "set_mode", gate=1, mode="open", for_s=30, reason="delivery")
    a.stop()
    b.stage.pass_ms(29_000)
    assert warns(b, WarningKind.GATE_HELD_OPEN)
    b.stage.pass_ms(20_000)
    assert 26_000 < relay.commands[-1].after_ms < 30_000
    assert (rows(b)[1].mode, rows(b)[1].mode_reason) == ("auto", "")
    assert not warns(b, WarningKind.GATE_HELD_OPEN)
    assert [it.reason for it in b.lines("mode_changed")] == ["hold_ended"]


def test_different_changes_in_a_partition_have_different_dots():
    _, (a, b) = yard("a", "b")
    leap(a, MONDAY + "18:59")
    a.stage.partition("a")
    set_hours(b, "closed", "19-7")
    a.stage.pass_ms(60_000)
    (at_a,), (at_b,) = a.lines("mode_changed"), b.lines("mode_changed")
    assert (at_a.replica, at_a.event) != (at_b.replica, at_b.event)


def test_a_retry_does_not_prolong_a_hold_and_a_past_end_is_refused():
    _, (box,) = yard("a")
    end = "2027-01-04T11:30:00Z"
    for time in ("12:10", "12:40"):
        leap(box, MONDAY + time)
        assert do(box, "set_mode", key=b"1" * 16, gate=1, mode="closed", for_s=600)["what"]
        assert do(box, "set_mode", key=b"2" * 16, gate=1, mode="closed", until=end)["what"]
    assert do(box, "set_mode", gate=1, mode="closed", until=end).code == "usage"
    assert rows(box)[1].mode == "open"


def test_a_condition_compares_with_the_mode_in_effect():
    _, (box,) = yard("a")
    assert do(box, "set_mode", gate=1, mode="closed", current="auto").code == "not_current"
    warnings = do(box, "set_mode", gate=1, mode="closed", current="open")["warnings"]
    assert "does not follow its timetable" in " ".join(warnings)
    assert (
        "by its timetable the gate is now open" in do(box, "set_mode", gate=1, mode="auto")["what"]
    )


@pytest.mark.parametrize("args", [{}, {"days": "", "hours": " "}, {"days": "sat", "hours": "none"}])
def test_missing_hours_do_not_mean_always(args):
    (box,) = Stage().found("a")
    with pytest.raises(UsageError):
        do(box, "set_timetable", gate=1, mode="open", **args)


def test_both_sides_of_a_partition_write_the_same_line():
    _, (a, b) = yard("a", "b")
    a.stage.partition("a")
    leap(a, MONDAY + "18:59:50", 15_000)
    assert reasons(a, "ONE111") == reasons(b, "TWO222") == ["unknown_plate"]
    (ours,), (theirs,) = a.lines("mode_changed"), b.lines("mode_changed")
    assert ours._replace(seq=0) == theirs._replace(seq=0)
    assert ours.at_ms == wall_ms(MONDAY + "19:00")


def test_a_returning_node_reports_no_change_of_hours_that_were_replaced_meanwhile():
    _, (a, b) = yard("a", "b")
    b.stop()
    set_hours(a, "open", "7-20")
    leap(a, MONDAY + "21:00")
    a.stage.holds = (PullReply, Delta)
    switch_on([b], 2_500)
    a.stage.release()
    a.stage.pass_ms(8_000)
    assert [it.at_ms for it in b.lines("mode_changed")] == [wall_ms(MONDAY + "20:00")]


SLOW_CLOCKS = {
    "years behind": (-24 * HOUR_MS * 3_650 - 10 * HOUR_MS, False),
    "saved just before the last event": (-10 * HOUR_MS - 20_000, False),
    "saved after the last event": (-9 * HOUR_MS, True),
}


@pytest.mark.parametrize("names", ["a", "ab"])
@pytest.mark.parametrize("clock", SLOW_CLOCKS)
def test_after_a_power_cut_a_lost_clock_opens_nothing_and_admits_holders(names, clock):
    relay, boxes = yard(*names)
    skew_ms, is_unset = SLOW_CLOCKS[clock]
    relay.reset()
    cut_power(boxes, MONDAY + "22:00", *[skew_ms] * len(boxes), is_unset=is_unset)
    relay.stage.pass_ms(60_000)
    assert (relay.commands, all(map(is_suspended, boxes))) == ([], True)
    assert (rows(boxes[0])[1].mode, rows(boxes[0])[1].mode_source) == ("auto", "clock")
    assert reasons(boxes[0], "HOLDER1", "OTHER99") == ["ok", "unknown_plate"]
    leap(boxes[0], "2027-01-05T08:00")
    for box in boxes:
        box.skew_ms = 0
        if is_unset:
            box.observe(ClockSet())
    relay.stage.pass_ms(8_000)
    assert [(rows(it)[1].mode, is_suspended(it)) for it in boxes] == [("open", False)] * len(boxes)


@pytest.mark.parametrize("clock", SLOW_CLOCKS)
def test_one_machine_with_a_battery_gives_the_time_and_may_then_fail(clock):
    relay, (a, b) = yard("a", "b")
    skew_ms, is_unset = SLOW_CLOCKS[clock]
    relay.reset()
    cut_power((a, b), MONDAY + "22:00", skew_ms, 0, is_unset=is_unset)
    a.stage.pass_ms(30_000)
    assert (relay.commands, is_suspended(a), is_suspended(b)) == ([], False, False)
    b.stop()
    leap(a, "2027-01-05T07:00", 10_000)
    assert (rows(a)[1].mode, is_suspended(a)) == ("open", False)


@pytest.mark.parametrize("hours_of", ["gate", "admission"])
@pytest.mark.parametrize("hours", ["10-14", "20-6"])
def test_without_the_time_hours_that_deny_visitors_admit_only_holders(hours_of, hours):
    _, (box,) = yard("a")
    if hours_of == "gate":
        do(box, "set_admit", admit="all")
        set_hours(box, "closed", hours)
    else:
        do(box, "set_admit", admit="known", hours=hours, zone=BERLIN)
    cut_power([box], MONDAY + "22:00", -11 * HOUR_MS)
    box.stage.pass_ms(5_000)
    assert reasons(box, "HOLDER1", "OTHER99") == ["ok", "unknown_plate"]


@pytest.mark.parametrize(("mode", "visitor"), [("open", "ok"), ("closed", "unknown_plate")])
def test_without_the_time_only_a_mode_without_an_end_applies(mode, visitor):
    _, (box,) = yard("a")
    do(box, "set_admit", admit="all")
    do(box, "set_mode", gate=1, mode=mode, for_s=3_600)
    cut_power([box], MONDAY + "22:00", -11 * HOUR_MS)
    box.stage.pass_ms(5_000)
    assert (rows(box)[1].mode, reasons(box, "HOLDER1", "GUEST55")) == ("auto", ["ok", visitor])
    assert "clock" in do(box, "set_mode", gate=1, mode="open", for_s=60).reason
    do(box, "set_mode", gate=1, mode="open")
    assert reasons(box, "OTHER99") == ["ok"]


def test_the_last_node_follows_its_time_server_instead_of_the_time_that_two_had_lost():
    _, (a, b) = yard("a", "b")
    cut_power((a, b), "2027-01-05T08:00", -9 * HOUR_MS, -9 * HOUR_MS, is_unset=True)
    a.stage.pass_ms(10_000)
    b.kill()
    a.stage.pass_ms(10_000)
    a.skew_ms = 0
    a.observe(ClockSet())
    a.stage.pass_ms(2_000)
    assert (rows(a)[1].mode, is_suspended(a)) == ("open", False)


def test_clocks_that_agree_on_an_old_year_bring_back_no_ended_closure():
    _, boxes = lane("a", "b")
    leap(boxes[0], MONDAY + "12:00")
    do(boxes[0], "set_mode", gate=1, mode="closed", for_s=60)
    leap(boxes[0], MONDAY + "12:05")
    boxes[0].track("ONE111")
    cut_power(boxes, MONDAY + "22:00", *[SLOW_CLOCKS["years behind"][0]] * 2)
    boxes[0].stage.pass_ms(10_000)
    assert reasons(boxes[0], "GUEST55") == ["ok"]


def test_a_new_node_does_not_announce_the_changes_before_its_start():
    _, (a,) = yard("a")
    leap(a, "2027-01-06T12:00")
    switch_on([new := a.stage.box("new", 7)], 8_000)
    assert (len(a.lines("mode_changed")), new.lines("mode_changed")) == (4, [])


def test_a_new_time_zone_says_that_the_hours_keep_theirs():
    (box,) = Stage().found("a")
    set_hours(box, "open", "7-19")
    assert do(box, "set_time_zone", time_zone="Europe/Paris")["warnings"] == []
    assert "keep another" in do(box, "set_time_zone", time_zone="Europe/London")["warnings"][0]


def test_a_loop_beside_a_camera_opens_only_in_the_hours_of_visitors():
    site = Site(both=({"direction": "in"}, {"format": "loop", "direction": "in"}))
    do(site.box, "set_admit", admit="known", hours="19-7", zone=BERLIN)
    for time, reason in (("18:59", "ok"), ("19:00", "unknown_plate")):
        leap(site.box, MONDAY + time)
        assert site.read(YARD, "").reason == reason


def test_the_alarm_is_silent_through_open_and_closed_hours():
    park = CarPark()
    set_hours(park.boxes[A], "open", "7-19")
    set_hours(park.boxes[A], "closed", "22-5")
    for time in ("04:59", "06:59", "18:59", "21:59"):
        pings = park.pings
        leap(park.boxes[A], MONDAY + time, 0)
        park.wait(180)
        assert (park.titles, park.codes, park.pings > pings) == ([], set(), True)


@pytest.mark.parametrize(("mode", "is_weekly"), [("open", False), ("closed", True)])
def test_a_dead_relay_is_reported_in_every_mode(mode, is_weekly):
    park = CarPark()
    if is_weekly:
        set_hours(park.boxes[A], mode, "0-24")
    else:
        park.do("set_mode", gate=1, mode=mode, for_s=3_600)
    park.fail("relay")
    park.wait(400)
    (title,) = park.titles
    assert title.startswith("No car gets through gate 1")


def test_a_suspended_timetable_is_sent():
    park = CarPark()
    set_hours(park.boxes[A], "open", "7-19")
    for box in park.boxes.values():
        box.settings = replace(box.settings, is_clock_set=False)
    park.cut_power(park.boxes[A], park.boxes[B])
    park.wait(400)
    assert "does not trust its clock" in park.text
