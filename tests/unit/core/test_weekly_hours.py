"""The texts and the registers of weekly hours with several rows, and of holidays."""

from datetime import date, timedelta
from random import Random

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.core.events.terms import Terms
from parkingd.core.lot.holidays import DATES_MAX, Holidays
from parkingd.core.lot.timetables import Calendar, SiteTime, Timetable
from parkingd.core.lot.weekly_hours import Weekly, hours_in, parse_rows, rows_text, stored_hours
from parkingd.errors import UsageError
from parkingd.protocol.values.limits import TEXT_LENGTH_MAX
from tests.sim.models.timetable_reference import wall_ms
from tests.support.timetables import BERLIN

LONGEST_ZONE = "Pacific/Chatham <+1245>-12:45<+1345>,M9.5.0/2:45,M4.1.0/3:45"
DAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")


def rows_of(**args):
    return parse_command("set_timetable", {"gate": 1, "mode": "open", **args}).rows


@pytest.mark.parametrize(
    "text",
    [
        "mon-fri 7-19; sat 9-14",
        "Mo-Fr: 07:00 - 19:00, Sa 9.00\N{EN DASH}14.00;",
        "monday to friday 7 to 19 saturday 9 to 14",
        "weekdays 7-19\nsat 9-14\nsat 9-14",
    ],
)
def test_rows_are_read_as_people_write_them(text):
    assert rows_text(rows_of(hours=text)) == "mon-fri 07:00-19:00; sat 09:00-14:00"


@pytest.mark.parametrize("hours", ["7-12; 13-19", "7 to 12, 13 TO 19"])
def test_hours_without_days_stay_the_ranges_of_one_row(hours):
    assert rows_of(days="sat", hours=hours) == (Terms(days="sat", hours="07:00-12:00,13:00-19:00"),)


@pytest.mark.parametrize(
    "args",
    [
        {"hours": "mon-fri 7-19; sun"},
        {"hours": "mon-fri 7-19; 9-14"},
        {"hours": "mon-fri 7-19; sun none"},
        {"hours": "7-19 mon-fri"},
        {"hours": "mon-fri 7-19; holidays 9-14"},
        {"hours": "sat 9-14", "days": "mon-fri"},
        {"hours": "; ".join(f"mon {it}-{it + 1}" for it in range(8))},
        {"hours": "; ".join(f"{it} 1-2,3-4,5-6" for it in DAYS[:5])},
    ],
)
def test_rows_with_an_unclear_meaning_or_beyond_the_limits_are_refused(args):
    with pytest.raises(UsageError):
        rows_of(**args)


def test_the_most_rows_fit_into_a_register_and_return_unchanged():
    rows = parse_rows("; ".join(f"{it} 0:05-12:30,23:59-23:58" for it in DAYS))
    weekly = tuple(Weekly("closed", it._replace(zone=LONGEST_ZONE)) for it in rows)
    assert len(stored_hours(weekly)) <= TEXT_LENGTH_MAX
    assert hours_in(stored_hours(weekly)) == weekly


def test_the_stored_forms_do_not_change():
    rows = [Weekly("open", it._replace(zone=BERLIN)) for it in parse_rows("mo-fr 7-19; sa 9-14")]
    assert stored_hours(rows) == f"open|1f1a4474,2021c348|{BERLIN}"
    assert stored_hours(rows[:1]) == f"open|mon-fri|07:00-19:00|{BERLIN}"
    assert Holidays.parse("2028-04-14,2027-12-24..2028-01-02").stored == "52b8-52c1,5328"


@pytest.mark.parametrize("packed", ["", "1f", "001a4474", "ff1a4474", "1f1a41a4", "1fffffff", "x"])
def test_an_invalid_packed_row_voids_all_rows(packed):
    assert hours_in(f"open|2021c348,{packed}|{BERLIN}") == ()


@pytest.mark.parametrize(
    "text",
    [
        "",
        "24.12.2027",
        "12-24",
        "2027-02-29",
        "2027-13-01",
        "2027-12-24..",
        "2028-01-02..2027-12-24",
    ],
)
def test_what_is_not_a_date_or_a_range_is_refused(text):
    with pytest.raises(UsageError):
        parse_command("set_holidays", {"holidays": text})


def test_holidays_behave_as_sets_of_dates():
    rng, start = Random(1), date(2028, 2, 20)

    def holidays(days):
        return Holidays.parse(", ".join(str(start + timedelta(it)) for it in days) or "none")

    for _ in range(200):
        one, other = (set(rng.sample(range(14), rng.randrange(14))) for _ in range(2))
        assert holidays(one).without(holidays(other)) == holidays(one - other)
        assert Holidays.parse(holidays(one).text) == Holidays.of(holidays(one).stored)
    most = holidays(range(0, 2 * DATES_MAX, 2))
    assert (most.date_count, len(most.stored) <= TEXT_LENGTH_MAX) == (DATES_MAX, True)


@pytest.mark.parametrize(
    ("zone", "day"),
    [
        (BERLIN, "2027-10-31"),
        ("America/Havana CST5CDT,M3.2.0/0,M11.1.0/1", "2028-03-12"),
        (LONGEST_ZONE, "2027-12-24"),
    ],
)
def test_a_gate_that_is_always_open_finds_a_distant_holiday_from_midnight_to_midnight(zone, day):
    always = (Weekly("open", Terms(zone="UTC UTC0")),)
    timetable = Timetable(weekly=always, calendar=Calendar(Holidays.parse(day), zone))
    dates = day, str(date.fromisoformat(day) + timedelta(1))
    changes = timetable.changes(wall_ms("2027-01-01"), wall_ms("2030-01-01"))
    assert [it.at_ms for it in changes] == [wall_ms(it, zone.split()[0]) for it in dates]
    assert timetable.mode(SiteTime(wall_ms("2029-01-01"))) == ("open", "timetable", None)
