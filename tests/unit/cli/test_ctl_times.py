import time
from collections.abc import Iterator

import pytest

from parkingd.cli.text.times import local_time, parse_end, parse_event_time, parse_next, parse_time
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import WALL_MS_MAX
from parkingd.formats.lists.moments import end_ms
from tests.sim.models.timetable_reference import wall_ms

NOON_MS = 1_785_585_600_000
"""2026-08-01T12:00:00Z, a Saturday in summer."""
HOUR_MS = 3_600_000


@pytest.fixture(autouse=True)
def _in_berlin(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
    time.tzset()
    yield
    monkeypatch.undo()
    time.tzset()


@pytest.mark.parametrize(
    ("text", "hours_ago"),
    [
        ("2h", 2),
        ("90 M", 1.5),
        ("3d", 72),
        ("5400s", 1.5),
        ("today", 14),
        ("Yesterday", 38),
        ("2026-08-01", 14),
        ("2026-08-01T13:00", 1),
        ("2026-08-01 13:00:00", 1),
        ("2026-08-01T10:00:00.000Z", 2),
        ("2026-08-01t10:00z", 2),
        ("2026-08-01T10:00-02:00", 0),
        ("2026-01-31", 24 * 182 + 13),
    ],
)
def test_a_time_without_a_zone_is_local(text: str, hours_ago: float) -> None:
    assert parse_time("--since", text, NOON_MS) == NOON_MS - hours_ago * HOUR_MS


@pytest.mark.parametrize(
    "text", ["", "2", "2w", "-2h", "tomorrow", "12:00", "2026-13-01", "9" * 40, "1e3"]
)
def test_an_invalid_time_lists_the_accepted_forms(text: str) -> None:
    with pytest.raises(UsageError, match="--until: ") as refusal:
        parse_time("--until", text, NOON_MS)
    assert "2h, 3d, today" in refusal.value.hint


def test_a_huge_age_is_clamped_to_the_epoch() -> None:
    assert parse_time("--since", "999999999d", NOON_MS) == 0


@pytest.mark.parametrize("zone", ["UTC0", "EAST-14", "WEST12"])
def test_both_ends_of_the_calendar_have_an_answer_in_every_zone(
    monkeypatch: pytest.MonkeyPatch, zone: str
) -> None:
    monkeypatch.setenv("TZ", zone)
    time.tzset()
    for early in ("0001-01-01", "0001-01-01T00:00+14:00", "1900-01-01", "1969-12-30"):
        assert parse_time("--since", early, NOON_MS) == parse_end("--until", early, NOON_MS) == 0
        assert end_ms(early, None) == "is before 1970"
        with pytest.raises(UsageError, match="is before 1970"):
            parse_event_time("--time", early, NOON_MS)
    assert 0 < parse_end("--until", "1970-01-01", NOON_MS) == end_ms("01.01.70", None)
    assert 2**31 * 1_000 < parse_end("--until", "2038-01-19", NOON_MS) == end_ms("19.1.2038", None)
    assert parse_end("--until", "9999-12-31", NOON_MS) == end_ms("31.12.9999", None) == WALL_MS_MAX
    for late in ("9999-12-31 23:59:59", "9999-12-31T23:59:59-12:00"):
        assert 0 <= WALL_MS_MAX - parse_time("--until", late, NOON_MS) < 24 * HOUR_MS
        assert end_ms(late, None) == parse_end("--until", late, NOON_MS)


def test_displayed_local_times_can_be_parsed_again() -> None:
    assert local_time("2026-08-01T12:00:00.000Z") == "2026-08-01T14:00:00.000"
    assert local_time("2026-12-17T23:30:07.991Z") == "2026-12-18T00:30:07.991"
    assert parse_time("--since", local_time("2026-08-01T12:00:00.000Z"), 0) == NOON_MS
    for other in ("", "-", "ABC123", "2026-99-01T12:00:00.000Z"):
        assert local_time(other) == other


@pytest.mark.parametrize(
    ("now", "text", "end"),
    [
        ("2027-01-04T12:00", "23:00", "2027-01-04T23:00"),
        ("2027-01-04T23:00", "23:00", "2027-01-05T23:00"),
        ("2027-01-04T23:30", "24:00", "2027-01-05T00:00"),
        ("2027-01-04T12:00", "2027-01-06", "2027-01-07T00:00"),
        ("2027-03-27T22:00", "6:00", "2027-03-28T06:00+02"),
        ("2027-03-27T22:00", "02:30", "2027-03-28T03:30+02"),
        ("2027-10-31T02:45+02", "02:30", "2027-10-31T02:30+01"),
    ],
)
def test_a_time_of_day_is_its_next_occurrence(now: str, text: str, end: str) -> None:
    assert parse_next("--until", text, wall_ms(now)) == wall_ms(end)
