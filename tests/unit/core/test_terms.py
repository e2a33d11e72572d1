"""The days and hours of a known plate, and local time from a stored zone."""

import shutil
from collections.abc import Callable
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

import pytest

from parkingd.core.events.terms import Terms, parse_days, parse_hours, weekly_phase
from parkingd.core.time.zones import local_text, offset_at
from parkingd.errors import UsageError
from parkingd.system.time_zones import stored_zone

BERLIN = "Europe/Berlin CET-1CEST,M3.5.0,M10.5.0/3"


def ms(text: str) -> int:
    return round(datetime.fromisoformat(text).timestamp() * 1_000)


@pytest.mark.parametrize(
    ("parse", "text", "canonical"),
    [
        (parse_days, "Monday - Friday", "mon-fri"),
        (parse_days, "fr-mo", "mon,fri-sun"),
        (parse_days, "weekend; Wed", "wed,sat-sun"),
        (parse_days, "daily", ""),
        (parse_hours, "16.30-19, 6 to 9", "06:00-09:00,16:30-19:00"),
        (parse_days, "Di-Do, Sonntag", "tue-thu,sun"),
        (parse_hours, "22-6", "22:00-06:00"),
        (parse_hours, "18-0", "18:00-24:00"),
        (parse_hours, "0-24", ""),
    ],
)
def test_a_text_has_one_canonical_form(
    parse: Callable[[str], str], text: str, canonical: str
) -> None:
    assert parse(text) == parse(canonical) == canonical


@pytest.mark.parametrize("text", ["t", "1-5", "mon-", "mon-wed-fri", "monkey", "-", ","])
def test_unclear_days_are_refused(text: str) -> None:
    with pytest.raises(ValueError, match="weekdays"):
        parse_days(text)


@pytest.mark.parametrize(
    "text", ["8", "8-8", "8-25", "24-6", "8:60-9", "8am-6pm", ",", "1-2 " * 2 + "3-4 5-6 7-8 9-10"]
)
def test_unclear_hours_are_refused(text: str) -> None:
    with pytest.raises(ValueError, match="hours"):
        parse_hours(text)


@pytest.mark.parametrize(
    ("days", "hours", "time", "applies"),
    [
        ("fri", "22:00-06:00", "2027-01-01T05:00+01:00", False),  # That night began on Thursday.
        ("fri", "22:00-06:00", "2027-01-01T22:00+01:00", True),
        ("fri", "22:00-06:00", "2027-01-02T05:59+01:00", True),
        ("fri", "22:00-06:00", "2027-01-02T06:00+01:00", False),
        ("sat", "22:00-06:00", "2027-03-28T05:59+02:00", True),  # The night is an hour shorter.
        ("sat", "22:00-06:00", "2027-03-28T06:00+02:00", False),
        ("", "02:00-02:30", "2027-10-31T02:15+02:00", True),  # This hour occurs twice.
        ("", "02:00-02:30", "2027-10-31T02:45+02:00", False),
        ("", "02:00-02:30", "2027-10-31T02:15+01:00", True),
        ("mon-fri", "", "2027-01-01T23:30Z", False),  # Saturday in Berlin.
    ],
)
def test_days_and_hours_are_local_time(days: str, hours: str, time: str, applies: bool) -> None:
    terms = Terms(None, days, hours, BERLIN)
    phase = weekly_phase(terms, ms(time))
    assert phase.applies == applies
    assert phase.since_ms <= ms(time) < phase.until_ms
    assert weekly_phase(terms, phase.since_ms) == weekly_phase(terms, phase.until_ms - 1) == phase


@pytest.mark.parametrize(
    "name",
    ["Europe/Dublin", "America/Nuuk", "America/Santiago", "Australia/Lord_Howe", "Asia/Kathmandu"],
)
def test_a_stored_zone_changes_when_the_zone_database_does(name: str) -> None:
    zone, at_ms = stored_zone(name, {}), ms("2027-01-01T00:00Z")
    while at_ms < ms("2040-01-01T00:00Z"):
        offset = offset_at(zone, at_ms)
        for edge_ms in (at_ms, offset.until_ms - 1_000):
            local = datetime.fromtimestamp(edge_ms / 1_000, ZoneInfo(name))
            assert local.utcoffset() == timedelta(milliseconds=offset.ms)
        at_ms = offset.until_ms


def test_the_default_zone_is_that_of_the_machine() -> None:
    assert stored_zone("", {"TZ": "Europe/Berlin"}) == stored_zone(BERLIN, {}) == BERLIN
    assert stored_zone("", {"TZ": "EST5"}) == "EST5"


@pytest.mark.parametrize("name", ["Berlin", "Europe", "zone.tab", "leapseconds", "/etc/localtime"])
def test_an_unknown_zone_is_refused(name: str) -> None:
    with pytest.raises(UsageError, match="does not know the time zone"):
        stored_zone(name, {})


def test_an_old_name_of_a_zone_needs_no_file_of_its_own(tmp_path) -> None:
    shutil.copy("/usr/share/zoneinfo/Asia/Kolkata", tmp_path)
    (tmp_path / "tzdata.zi").write_text("L Kolkata Asia/Calcutta\n")
    assert stored_zone("Asia/Calcutta", {"TZDIR": str(tmp_path)}) == "Asia/Calcutta IST-5:30"


def test_the_text_of_a_local_time_agrees_with_zoneinfo() -> None:
    zone = stored_zone("Europe/Berlin", {})
    for at_s in range(1_798_000_000, 1_865_000_000, 80_021):
        local = datetime.fromtimestamp(at_s, ZoneInfo("Europe/Berlin"))
        assert local_text(zone, at_s * 1_000) == f"{local:%Y-%m-%d %H:%M}"
