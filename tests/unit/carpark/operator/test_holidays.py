"""Holidays, and what a response says about the setting that it replaces."""

from datetime import date, timedelta

import pytest

from tests.support.scripted import Stage
from tests.support.timetables import BERLIN, MONDAY, cut_power, do, leap, reasons, set_hours
from tests.support.watching import rows
from tests.unit.carpark.device_status.settings import apply

pytestmark = pytest.mark.slow

WEEK = "mon-fri 7-19; sat 9-14"


def site(*names, **settings):
    """It is noon on Monday, and visitors are welcome."""
    boxes = Stage().found(*names, **settings)
    leap(boxes[0], MONDAY + "12:00")
    do(boxes[0], "set_time_zone", time_zone=BERLIN)
    do(boxes[0], "list_add", plate="HOLDER1", days="mon-fri", zone=BERLIN)
    do(boxes[0], "set_admit", admit="all", hours=WEEK, zone=BERLIN)
    set_hours(boxes[0], "open", WEEK)
    return boxes


def codes(answer):
    return [it["code"] for it in answer.get("remarks", ())]


def holidays(box, text, **args):
    return do(box, "set_holidays", holidays=text, **args)


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_a_hold_for_a_delivery_leaves_the_holiday_as_it_was(admission):
    a, b = site("a", "b", admission=admission)
    holidays(a, "2027-01-05..2027-01-08")
    assert reasons(b, "VISITOR1") == ["ok"]
    leap(a, "2027-01-05T10:00")
    assert reasons(b, "STRANGER2", "HOLDER1") == ["unknown_plate", "ok"]
    do(b, "set_mode", gate=1, mode="open", for_s=3_600)
    assert reasons(b, "LORRY3") == ["ok"]
    leap(a, "2027-01-05T11:01")
    assert reasons(a, "STRANGER2") == ["unknown_plate"]
    assert do(a, "lot")["admit_until"] == "2027-01-09T08:00:00.000Z"
    leap(a, "2027-01-09T09:00")
    assert (rows(b)[1].mode, do(b, "lot")["holidays"]) == ("open", [])
    assert {it["key"]: it["value"] for it in do(b, "settings")["items"]}["holidays"] == "none"


def test_a_holiday_leaves_closed_hours_and_admission_without_hours_unchanged():
    (box,) = site("a")
    set_hours(box, "closed", "13-14")
    do(box, "set_admit", admit="all")
    holidays(box, MONDAY[:10])
    assert (rows(box)[1].mode, reasons(box, "VISITOR1")) == ("auto", ["ok"])
    leap(box, MONDAY + "13:00")
    assert reasons(box, "HOLDER1") == ["gate_closed"]


def test_the_dates_follow_the_zone_of_the_car_park_or_else_that_of_the_hours():
    (box,) = site("a")
    holidays(box, "2027-01-05")
    leap(box, MONDAY + "18:30")
    for zone, mode in (("Asia/Tokyo JST-9", "auto"), ("none", "open")):
        do(box, "set_time_zone", time_zone=zone)
        assert rows(box)[1].mode == mode
    leap(box, "2027-01-05T00:10")
    assert do(box, "lot")["is_holiday"]


def test_a_holiday_survives_a_power_cut_and_a_wrong_clock_offers_no_space():
    (box,) = site("a")
    holidays(box, "2027-01-05")
    cut_power([box], "2027-01-05T10:00", 0)
    box.stage.pass_ms(10_000)
    assert (rows(box)[1].mode, do(box, "lot")["is_holiday"]) == ("auto", True)
    cut_power([box], "2027-01-06T10:00", -3_600_000, is_unset=True)
    box.stage.pass_ms(10_000)
    assert do(box, "lot")["closed_to_visitors"]


@pytest.mark.parametrize(
    "consent", [{"replace": True}, {"current": "2027-01-01..2027-01-06,2027-04-02"}]
)
def test_a_new_list_removes_a_coming_date_only_with_consent(consent):
    (box,) = site("a")
    holidays(box, "2027-01-01..2027-01-06")
    holidays(box, "2027-01-01..2027-01-06,2027-04-02")
    new = "2026-12-24,2027-01-04..2027-01-05,2027-05-01"
    assert holidays(box, new).reason.values == {"dates": "2027-01-06,2027-04-02"}
    assert codes(holidays(box, new, **consent)) == ["holidays_past"]
    assert holidays(box, "none", current="2027-05-01").code == "not_current"
    assert holidays(box, "2026-12-25").reason.code == "holidays_all_past"
    assert holidays(box, "none")["what"] == "holidays: 2027-01-04..2027-01-05,2027-05-01 -> none"


def test_a_retry_after_the_holiday_is_not_refused():
    (box,) = site("a")
    for time in ("2027-01-04T23:50", "2027-01-05T00:10"):
        leap(box, time)
        assert holidays(box, "2027-01-04", key=b"1" * 16)["kind"] == "Change"


def test_the_longest_list_reaches_every_node_and_its_journal():
    a, b = site("a", "b")
    dates = [str(date(2027, 2, 1) + timedelta(7 * it)) for it in range(41)]
    assert holidays(a, ",".join(dates)).reason.code == "too_many_holidays"
    for text in (",".join(dates[:40]), "none"):
        holidays(a, text)
    a.stage.pass_ms(2_000)
    assert dict(b.lines("setting")[-1].detail)["old"] == ",".join(dates[:40])


def test_holidays_without_any_hours_are_said_to_have_no_effect():
    (box,) = Stage().found("a")
    assert codes(holidays(box, "2099-12-24")) == ["holidays_unused"]


def test_holidays_warn_if_visitors_still_come_in_and_the_advice_keeps_them_out():
    (box,) = site("a")
    do(box, "set_admit", admit="all")
    assert codes(holidays(box, MONDAY[:10])) == ["holidays_admit_visitors"]
    assert reasons(box, "VISITOR1") == ["ok"]
    do(box, "set_admit", admit="all", hours="7-19", zone=BERLIN)
    assert reasons(box, "STRANGER2") == ["unknown_plate"]
    do(box, "set_admit", admit="known")
    assert codes(holidays(box, MONDAY[:10])) == []


def test_a_mode_names_the_one_that_it_replaces_and_warns_if_that_would_have_lasted_longer():
    (box,) = site("a")
    do(box, "set_mode", gate=1, mode="auto", until="2027-01-11T00:00:00+01:00")
    hold = do(box, "set_mode", gate=1, mode="open", for_s=3_600)
    assert hold["what"].endswith("it replaces the pause of the timetable until 2027-01-11 00:00")
    assert codes(hold) == ["mode_replaced"]
    closure = do(box, "set_mode", gate=1, mode="closed")
    assert "it replaces the mode open until 2027-01-04 13:00" in closure["what"]
    assert "mode_replaced" not in codes(closure)
    (warning,) = do(box, "set_mode", gate=1, mode="open", for_s=60)["warnings"]
    assert "the mode closed without an end does not return" in warning
    leap(box, MONDAY + "12:05")
    assert "replaces" not in do(box, "set_mode", gate=1, mode="open", for_s=60)["what"]


def test_hours_name_those_that_they_replace_and_how_to_keep_both():
    (box,) = site("a")
    week = "mon-fri 07:00-19:00; sat 09:00-14:00"
    for answer in (
        set_hours(box, "open", "sun 10-12"),
        do(box, "set_admit", admit="all", days="sun", hours="10-12", zone=BERLIN),
    ):
        assert answer.hint.split("'")[1] == f"{week}; sun 10:00-12:00"
    set_hours(box, "open", answer.hint.split("'")[1])
    assert (rows(box)[1].mode, len(rows(box)[1].timetable)) == ("open", 3)
    assert f"replaces all {week}" in do(box, "set_admit", admit="all")["what"]
    assert codes(set_hours(box, "open", "daily 7-19; fri 7-14")) == ["days_overlap"]


@pytest.mark.parametrize(("gate", "warns"), [(1, False), (2, True), (3, True), (4, True)])
def test_closing_a_gate_through_which_cars_leave_says_that_they_still_do(gate, warns):
    (box,) = Stage().found("a")
    ways = "".join(
        f'gates.{n}.direction = "{it}"\n' for n, it in enumerate(("in", "out", "both"), 1)
    )
    apply(box, ways + 'cameras.west = { plate = "p", gate = 4, direction = "out" }')
    for answer in (
        set_hours(box, "closed", "1-2", gate),
        do(box, "set_mode", gate=gate, mode="closed"),
    ):
        assert ("cars_still_leave" in codes(answer)) == warns
    assert codes(set_hours(box, "closed", "none", gate)) == []
