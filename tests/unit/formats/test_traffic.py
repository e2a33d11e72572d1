"""The counts of `report`, by hour and by day."""

import os
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from itertools import accumulate
from typing import Any
from zoneinfo import ZoneInfo

import pytest

from parkingd.cli.text.render import as_table
from parkingd.formats.documents.quarters import quarters_of
from parkingd.formats.documents.traffic import DAY, HOUR, counted, total_row


@pytest.fixture(autouse=True)
def zone(request: pytest.FixtureRequest) -> Iterator[None]:
    """In Berlin the clocks change on 29 March and on 25 October 2026."""
    before = os.environ.get("TZ")
    os.environ["TZ"] = getattr(request, "param", "CET-1CEST,M3.5.0,M10.5.0/3")
    time.tzset()
    yield
    if before is None:
        del os.environ["TZ"]
    else:
        os.environ["TZ"] = before
    time.tzset()


def at(text: str, kind: str, **more: Any) -> dict[str, Any]:
    return {"time": f"2026-{text}Z", "type": kind, "gate": 1} | more


def moment(text: str) -> datetime:
    """In UTC."""
    return datetime.fromisoformat(f"2026-{text}").replace(tzinfo=UTC).astimezone()


def test_each_hour_has_its_traffic_and_peak_occupancy() -> None:
    events = [
        at("06-01T08:10", "entered"),
        at("06-01T08:20", "admitted", gate=2),
        at("06-01T08:30", "exited", stay_s=600),
        at("06-01T10:05", "denied"),
        at("06-01T10:06", "unmatched_exit"),
        at("06-01T10:07", "exited", stay_s=1_200),
        at("06-01T10:08", "removed", gate=None, closed=2),
    ]
    periods = counted(
        quarters_of(events),
        HOUR,
        inside=1,
        since=moment("06-01T08:00"),
        until=moment("06-01T11:30"),
    )
    rows = [tuple(period.row().values()) for period in periods]
    assert rows == [
        ("2026-06-01T10:00+02:00", 2, 1, 0, 5, 600),
        ("2026-06-01T11:00+02:00", 0, 0, 0, 4, None),
        ("2026-06-01T12:00+02:00", 0, 2, 1, 4, 1_200),
        ("2026-06-01T13:00+02:00", 0, 0, 0, 1, None),
    ]


def test_events_after_the_end_affect_only_the_occupancy() -> None:
    events = [at("06-01T08:10", "entered"), at("06-01T12:10", "entered")]
    (period,) = counted(
        quarters_of(events),
        HOUR,
        inside=7,
        since=moment("06-01T08:00"),
        until=moment("06-01T09:00"),
    )
    assert (period.entries, period.peak) == (1, 6)


@pytest.mark.parametrize(
    ("by", "since", "until", "count"),
    [
        (HOUR, "03-28T23:00", "03-29T22:00", 23),
        (HOUR, "10-24T22:00", "10-25T23:00", 25),
        (DAY, "03-27T23:00", "03-30T22:00", 3),
        (DAY, "10-23T22:00", "10-26T23:00", 3),
        (DAY, "12-30T23:00", "12-31T12:00", 1),
    ],
)
def test_days_on_which_the_clocks_change_have_each_hour_once(
    by: str, since: str, until: str, count: int
) -> None:
    periods = counted(quarters_of([]), by, inside=3, since=moment(since), until=moment(until))
    assert len(periods) == len({period.begins.isoformat() for period in periods}) == count
    assert {period.peak for period in periods} == {3}


def test_a_report_by_gate_has_only_gates_with_traffic() -> None:
    events = [at("06-01T08:10", "entered"), at("06-01T08:20", "denied", gate=3)]
    periods = counted(
        quarters_of(events),
        HOUR,
        inside=1,
        since=moment("06-01T08:00"),
        until=moment("06-01T10:00"),
        each_gate=True,
    )
    assert [(p.gate, p.entries, p.denied) for p in periods] == [(1, 1, 0), (3, 0, 1)]
    assert "peak" not in periods[0].row()


@pytest.mark.parametrize(
    ("zone", "begins"),
    [
        ("IST-5:30", ["2026-04-04T19:30+00:00", "2026-04-04T20:30+00:00"]),
        ("<+0545>-5:45", ["2026-04-04T19:15+00:00", "2026-04-04T20:15+00:00"]),
        # The clocks go back by half an hour, from 2:00 to 1:30, at 15:00 in UTC.
        ("<+1030>-10:30<+11>-11,M10.1.0,M4.1.0", ["2026-04-04T20:30+00:00"]),
    ],
    indirect=["zone"],
)
def test_hours_follow_the_local_time_zone(zone: None, begins: list[str]) -> None:
    cars = [at(f"04-04T{minute // 60:02}:{minute % 60:02}", "entered") for minute in range(1_440)]
    periods = counted(
        quarters_of(cars),
        HOUR,
        inside=1_440,
        since=moment("04-04T00:00"),
        until=moment("04-05T00:00"),
    )
    assert sum(period.entries for period in periods) == 1_440
    assert len({period.begins for period in periods}) == len(periods)
    full = [period for period in periods if period.entries == 60]
    assert len(full) >= 22
    assert {period.begins.astimezone(UTC).isoformat(timespec="minutes") for period in full} >= {
        *begins
    }
    assert [period.peak for period in periods] == list(
        accumulate(period.entries for period in periods)
    )


def test_a_table_has_weekdays_durations_and_totals() -> None:
    events = [
        *(at("10-25T00:10", "entered") for _ in range(3)),
        at("10-25T00:20", "exited", stay_s=40),
        *(at("10-25T01:20", "exited", stay_s=3_900) for _ in range(2)),
    ]
    since, until = moment("10-25T00:00"), moment("10-25T02:30")
    periods = counted(quarters_of(events), HOUR, inside=0, since=since, until=until)
    rows = [period.row() for period in periods]
    report = {"kind": "Report", "by": HOUR, "items": rows, "total": total_row(periods)}
    assert list(as_table(report, colour=False)) == [
        "HOUR                        ENTRIES  EXITS  DENIED  PEAK   MEAN STAY",
        "Sun 2026-10-25 02:00 +0200        3      1       0     3        40 s",
        "Sun 2026-10-25 02:00 +0100        0      2       0     2  1 h 05 min",
        "Sun 2026-10-25 03:00              0      0       0     0           -",
        "total                             3      3       0     3      44 min",
    ]


def test_a_month_begins_at_local_midnight_across_a_change_of_the_clocks() -> None:
    times = ("2026-02-28T22:59", "2026-02-28T23:00", "2026-03-31T21:59", "2026-03-31T22:00")
    events = [{"time": f"{it}:00.000Z", "type": "entered", "gate": 1} for it in times]
    span = {"since": datetime(2026, 1, 31, tzinfo=UTC), "until": datetime(2026, 4, 9, tzinfo=UTC)}
    months = counted(quarters_of(events), "month", inside=4, **span, zone=ZoneInfo("Europe/Berlin"))
    assert [(it.row()["begins"], it.entries, it.peak) for it in months] == [
        ("2026-01-01T00:00+01:00", 0, 0),
        ("2026-02-01T00:00+01:00", 1, 1),
        ("2026-03-01T00:00+01:00", 2, 3),
        ("2026-04-01T00:00+02:00", 1, 4),
    ]


def test_a_clock_change_by_half_an_hour_moves_no_car_to_the_next_hour() -> None:
    """On Lord Howe Island, 02:00 becomes 02:30 at 15:30 UTC."""
    quarters = quarters_of([at("10-03T15:20", "entered"), at("10-03T15:35", "denied")])
    bounds = {"since": moment("10-03T14:30"), "until": moment("10-03T16:00")}
    periods = counted(quarters, HOUR, inside=1, zone=ZoneInfo("Australia/Lord_Howe"), **bounds)
    assert [(it.begins.hour, it.entries, it.denied) for it in periods] == [(1, 1, 0), (2, 0, 1)]
