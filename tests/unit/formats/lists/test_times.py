import time
from collections.abc import Iterator
from datetime import datetime

import pytest

from parkingd.formats.lists.moments import NaiveTimes, is_placeholder, next_clock_ms, wall_ms
from parkingd.formats.lists.time_column import TimeColumn


@pytest.fixture(autouse=True)
def _berlin(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
    time.tzset()
    yield
    monkeypatch.undo()
    time.tzset()


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("2026-08-01T08:00:00Z", "2026-08-01T08:00Z"),
        ("2026-08-01 08:00:00", "2026-08-01T06:00Z"),
        ("2026-01-01 08:00", "2026-01-01T07:00Z"),
        ("2026-08-01 08:00:00 +0200", "2026-08-01T06:00Z"),
        ("2026-08-01 08:00:00 UTC", "2026-08-01T08:00Z"),
        ("2026/08/01 08:00", "2026-08-01T06:00Z"),
        ("2026. 8. 1. 오후 8:00", "2026-08-01T18:00Z"),
        ("2026年8月1日 8時05分", "2026-08-01T06:05Z"),
        ("01.08.2026 08:00 Uhr", "2026-08-01T06:00Z"),
        ("1.8.26 8:00", "2026-08-01T06:00Z"),
        ("13/08/2026 08:00", "2026-08-13T06:00Z"),
        ("08/13/2026 12:30 AM", "2026-08-12T22:30Z"),
        ("08/13/2026 08:00:00 p.m.", "2026-08-13T18:00Z"),
        ("1785571200", "2026-08-01T08:00Z"),
        ("1785571200000", "2026-08-01T08:00Z"),
        ("20260801080000", "2026-08-01T06:00Z"),
        ("Sat, 01 Aug 2026 08:00:00 GMT", "2026-08-01T08:00Z"),
        ("Aug 1, 2026 8:00 AM", "2026-08-01T06:00Z"),
        ("1 de agosto de 2026 08h00", "2026-08-01T06:00Z"),
        ("01-Dez-2026 08:00", "2026-12-01T07:00Z"),
    ],
)
def test_a_time_is_read_as_it_was_written(text: str, expected: str) -> None:
    expected_ms = datetime.fromisoformat(expected).timestamp() * 1_000
    assert wall_ms(text, None) == TimeColumn(None, False).wall_ms(text) == expected_ms


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("01/02/2026 08:00", "--dates"),
        ("01/02/26 08:00", "two-digit year"),
        ("08:00", "has no date"),
        ("yesterday", "is not a time"),
        ("46235.33", "a spreadsheet's serial number"),
        ("31.02.2026", "is not a time"),
        ("01.08.2026 25:00", "is not a time"),
        ("01.08.2026 08:00 in the morning", "is not a time"),
        ("1969-12-31T23:59:59Z", "is before 1970"),
    ],
)
def test_an_ambiguous_or_invalid_time_is_rejected(text: str, cause: str) -> None:
    assert cause in str(wall_ms(text, None))


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("05.04.2026 01:29:07", "2026-04-04T14:29:07Z"),
        ("04.10.2026 02:45", "2026-10-03T15:45Z"),
        ("01/Aug/2026:08:15", "2026-07-31T21:45Z"),
        ("01.08.2026 08.59+02:30", "2026-08-01T06:29Z"),
    ],
)
def test_minutes_are_right_in_an_hour_in_which_the_clocks_change_and_beside_other_colons(
    monkeypatch, text, expected
):
    monkeypatch.setenv("TZ", "LHST-10:30LHDT-11,M10.1.0,M4.1.0")
    time.tzset()
    expected_ms = datetime.fromisoformat(expected).timestamp() * 1_000
    assert wall_ms(text, None) == TimeColumn(None, False).wall_ms(text) == expected_ms


def test_the_short_year_70_is_the_zero_of_unix_time_and_any_other_is_in_this_century() -> None:
    assert is_placeholder(wall_ms("01.01.70", None))
    assert wall_ms("01.01.71", None) == wall_ms("2071-01-01", None)


def test_a_time_of_day_without_seconds_is_not_moved_to_the_next_day() -> None:
    after_ms = wall_ms("2026-08-01T08:00:30Z", None)
    assert next_clock_ms("08:00", after_ms, NaiveTimes.UTC) == (after_ms, False)
