"""The 24-hour view of the dashboard: the occupancy curve and the traffic of each gate."""

import time
from collections.abc import Sequence
from dataclasses import replace

import pytest

from parkingd.carpark.api.document_shapes import Counts
from parkingd.cli.top.day import day_lines
from parkingd.cli.top.demo import demo_model
from parkingd.cli.top.ink import ASCII, UNICODE
from parkingd.cli.top.model import Model
from parkingd.cli.top.reading import MINUTE_MS, Traffic, read, read_traffic
from parkingd.cli.top.ui import Ui
from parkingd.client.answers import Gate, LotCounts
from parkingd.formats.documents.document_values import rfc3339
from parkingd.formats.documents.last_day import LastDay

MINUTES = 24 * 60
CURVE = 30
"""A width too narrow to show the gates beside the curve."""
NOON_MS = int(time.mktime((2026, 8, 1, 12, 0, 0, 0, 0, -1))) * 1_000


def model(grown: Sequence[int | None], inside: int, spaces: int = 100) -> Model:
    lot = read(LotCounts, {"spaces": spaces, "inside": inside})
    return replace(demo_model(), lot=lot, traffic=Traffic(NOON_MS, tuple(grown), ()), gates=())


def curve(made: Model, height: int, ui: Ui | None = None) -> list[str]:
    return [each.plain.rstrip() for each in day_lines(made, ui or Ui(), CURVE + 4, height)]


def test_the_curve_rises_with_the_cars_and_touches_the_line_of_a_full_lot() -> None:
    half = MINUTES // 2
    lines = curve(model([50] * half + [0] * half, 100), 9)
    assert lines[0] == "100 " + "▔" * 15 + "█" * 15
    assert lines[3] == " " * 19 + "█" * 15
    assert lines[4] == " 50 " + "█" * 30
    assert lines[7] == "  0 " + "█" * 30


def test_overbooking_is_drawn_above_the_capacity_line() -> None:
    made = model([60] * (MINUTES - 48) + [0] * 48, 110)
    lines = day_lines(made, Ui(), CURVE + 4, 9)
    assert lines[1].plain.startswith("100 ▔")
    assert lines[0].plain.rstrip() == " " * 33 + "▆"
    over = [span.style for span in lines[0].spans]
    under = [span.style for span in lines[1].spans]
    assert over[-1] not in under


def test_one_car_is_visible_and_zero_cars_are_not() -> None:
    lines = curve(model([1] * (MINUTES - 48) + [0] * 48, 1, spaces=1_000), 9)
    assert lines[7] == "   0 " + " " * 28 + "▁"


def test_the_start_of_the_known_data_is_labelled() -> None:
    lines = curve(model([None] * (MINUTES - 60) + [0] * 60, 50), 9)
    assert any("known since 11:00" in each for each in lines)
    assert not any("known" in each for each in curve(model([0] * MINUTES, 50), 9))


def test_hour_labels_align_with_their_columns() -> None:
    times = curve(model([0] * MINUTES, 50), 9)[-1]
    assert times[4:].split() == ["12:00", "18:00", "00:00", "06:00"]
    assert times.index("00:00") == 4 + CURVE // 2


def test_a_terminal_without_unicode_gets_a_curve_of_ascii() -> None:
    lines = curve(model([40] * 720 + [0] * 720, 80), 9, Ui(glyphs=ASCII))
    assert "".join(lines).isascii()
    assert lines[7].count("#") == 30
    assert UNICODE.limit not in lines[0]
    assert "-" in lines[0]


def test_a_missing_curve_is_explained() -> None:
    unknown = replace(model([0] * MINUTES, 5), traffic=None)
    assert curve(unknown, 9) == ["loading the history"]


def counted(*cars: tuple[int, str, int]) -> Traffic:
    """Each as (minutes ago, type, gate)."""
    day = LastDay(MINUTE_MS)
    day.begin({"items": []}, NOON_MS)
    items = [
        {"type": kind, "gate": gate, "time": rfc3339(NOON_MS - ago * MINUTE_MS)}
        for ago, kind, gate in cars
    ]
    assert day.take({"items": items, "next": 9, "last": 9})
    return read_traffic(day, NOON_MS)


def test_each_gate_shows_its_traffic_of_the_last_hour_and_day() -> None:
    traffic = counted(
        (5, "entered", 1),
        (59, "admitted", 1),
        (60, "entered", 1),
        (1_439, "exited", 1),
        (1_440, "exited", 1),
        (3, "unmatched_exit", 7),
    )
    assert traffic.gates == ((1, 2, 0, 3, 1), (7, 0, 1, 0, 1))
    assert traffic.levels(10)[-7:] == [9, 10, 10, 10, 10, 10, 10]
    first, second = (
        Gate(gate=number, owner="joe", epoch=1, state="served", claims=()) for number in (1, 2)
    )
    gates = (replace(first, name="Nord"), second)
    made = replace(model([0] * MINUTES, 5), traffic=traffic, gates=gates)
    rows = [each.plain[-36:].split() for each in day_lines(made, Ui(), 100, 11)]
    assert rows[2:6] == [
        ["1", "Nord", "2", "0", "3", "1"],
        ["2", "0", "0", "0", "0"],
        ["7", "0", "1", "0", "1"],
        ["all", "2", "1", "3", "2"],
    ]


def test_the_shared_counts_decide_each_quarter_and_the_journal_its_minutes() -> None:
    day = LastDay(MINUTE_MS)
    own = [(10, 1), (20, 1), (20, 1), (30, 2)]  # Minutes ago, and gate.
    items = [
        {"type": "entered", "gate": gate, "time": rfc3339(NOON_MS - ago * MINUTE_MS)}
        for ago, gate in own
    ]
    day.take({"items": items, "next": 9, "last": 9})
    last = NOON_MS // (15 * MINUTE_MS) - 1
    gates = [[last, 1, 4, 0, 0, 0, 0], [last - 1, 1, 1, 0, 0, 0, 0], [last - 8, 2, 2, 0, 0, 0, 0]]
    lot = [[last, 4, 4], [last - 1, 1, 1], [last - 8, 2, 2]]
    for _ in range(2):
        day.take_counts(Counts(NOON_MS, None, gates, lot), NOON_MS)
    traffic = read_traffic(day, NOON_MS)
    assert traffic.gates == ((1, 5, 0, 5, 0), (2, 0, 0, 2, 0))
    levels = traffic.levels(7)[::-1]
    assert [levels[ago] for ago in (10, 11, 16, 31, 135, 136)] == [7, 6, 3, 2, 2, None]


def test_the_peak_is_that_of_the_report_although_no_minute_ended_with_it() -> None:
    day, quarter_ms = LastDay(MINUTE_MS), 15 * MINUTE_MS
    last = NOON_MS // quarter_ms - 1
    lot = [[last - 8, 2, 2], [last - 4, 1, 6], [last - 2, 0, 5], [last, -1, 0]]
    day.take_counts(Counts(NOON_MS, None, [], lot), NOON_MS)
    assert read_traffic(day, NOON_MS).peak(2) == 8


def test_the_total_includes_gates_that_do_not_fit() -> None:
    traffic = counted(*((1, "entered", gate) for gate in range(1, 41)))
    made = replace(model([0] * MINUTES, 5), traffic=traffic)
    lines = day_lines(made, Ui(), 100, 9)
    assert len(lines) == 9
    assert lines[-1].plain[-36:].split() == ["all", "40", "40", "0", "40", "0"]


@pytest.mark.slow
@pytest.mark.parametrize("inside", [0, 1, 99, 100, 101, 250, 5_000])
@pytest.mark.parametrize("height", [7, 12, 40])
def test_the_day_never_exceeds_its_height(inside: int, height: int) -> None:
    made = model([None] * 100 + [0] * (MINUTES - 100), inside)
    assert len(day_lines(made, Ui(), 120, height)) <= height
