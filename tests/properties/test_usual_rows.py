"""Rows of a list that are read many at a time: the same as row by row, wherever a block ends."""

from __future__ import annotations

import io
from unittest.mock import patch

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from parkingd.adapters.import_rows import (
    BATCH_BYTES_MAX,
    ROW_BYTES,
    entry_rows,
    in_batches,
    sent_row,
)
from parkingd.cli.lists import car_list, text_source
from parkingd.cli.lists.car_list import CarList, Choices
from parkingd.cli.lists.records import BadRow
from parkingd.cli.lists.separated import SeparatedText
from parkingd.cli.lists.usual_rows import UsualCells, UsualRows
from parkingd.protocol.limits import IMPORT_ROWS_MAX

NOON = "2026-08-01T12:00:00Z"
PLATES = (
    "ka-pi 314", " B2 ", "KÖ1", "1234.0", "1.2E+7", "", "X" * 17, "X" * 65, '"C 3"', '"D\n4"',
    '"E5', "\x1b[31mA1", "<b>A1</b>", "A&nbsp;1", "A?1", "-",
)  # fmt: skip
GATES = (" 2", "0", "", "Nord", "1.0", "1" * 10, "\N{ARABIC-INDIC DIGIT THREE}")
TIMES = (
    "2026-08-01 12:00", "2026-08-01T12:00:00.0005+02:00", "2026-8-1", "2026-13-01", "2026-",
    "1969-12-31T00:00Z", "9999-12-31T23:59-05:00", "2999-01-01", "13/08/2026", "20260801", "", "7",
)  # fmt: skip
ODD_LINES = (
    *(f"{plate},1,{NOON}" for plate in PLATES),
    *(f"A1,{gate},{NOON}" for gate in GATES),
    *(f"A1,1,{time}" for time in TIMES),
    *("", " , ,", "```", "Total", "A1,1", f"A1,1,{NOON},more", "A\0,1"),
)


def read(text):
    cars = CarList(io.BytesIO(text.encode()), lambda: {"Nord": 4}, Choices())
    return cars.understood, list(cars.rows()), cars.warnings()


def table(header, odd):
    lines = [f"CAR{number},{1 + number % 4},{NOON}" for number in range(130)]
    for place, line in odd:
        lines.insert(place, line)
    return header + "\n".join(lines)


def assert_read_alike(text, block_length=text_source.BLOCK_LENGTH):
    with (
        patch.object(text_source, "BLOCK_LENGTH", block_length),
        patch.object(car_list, "PART_ROWS", 40),
    ):
        together = read(text)
    with (
        patch.object(UsualCells, "of", return_value=None),
        patch.object(SeparatedText, "_plain", return_value=None),
    ):
        assert together == read(text)


@pytest.mark.parametrize("line", ODD_LINES)
def test_a_row_among_usual_rows_is_read_as_it_is_alone(line):
    assert_read_alike(table("plate,gate,time\n", [(90, line)]))


@settings(max_examples=60, deadline=None)
@given(
    st.sampled_from(("", "plate,gate,time\n", "Cars\n\nplate,gate,time (UTC)\n")),
    st.lists(st.tuples(st.integers(1, 130), st.sampled_from(ODD_LINES)), max_size=4),
    st.integers(1, 900),
)
@example("plate,gate,time (UTC)\n", [(90, "A1,1,2026-08-01 12:00")], 7)
def test_a_list_is_read_alike_wherever_its_blocks_end(header, odd, block_length):
    assert_read_alike(table(header, odd), block_length)


@pytest.mark.parametrize("gate", GATES)
def test_the_names_of_gates_are_never_asked_for_while_rows_are_sent(gate):
    asked = []
    text = table("plate,gate,time\n", [(90, f"A1,{gate},{NOON}")])
    with patch.object(car_list, "PART_ROWS", 40):
        cars = CarList(io.BytesIO(text.encode()), lambda: asked.append(gate) or {})
        asked.clear()
        assert len(list(cars.rows())) == 131
    assert not asked


def test_few_usual_rows_are_read_alone_beside_an_unusual_row():
    text = table("plate,gate,time\n", [(90, "Total")])
    parts = list(CarList(io.BytesIO(text.encode())).rows_together())
    alone = [part for part in parts if not isinstance(part, UsualRows)]
    assert 0 < len(alone) < car_list.FEW_ROWS


@pytest.mark.parametrize("last", ["", "\nB2,1"])
@pytest.mark.parametrize("more", [0, 1, 2 * text_source.LINE_LENGTH_MAX])
def test_only_a_line_above_the_limit_is_too_long(more, last):
    line = "A1,1,".ljust(text_source.LINE_LENGTH_MAX + more, "x")
    _, (_, row, *others), _ = read(f"plate,gate,note\nC3,1\n{line}{last}")
    assert (row.line, isinstance(row, BadRow)) == (3, more > 0)
    assert [other.line for other in others] == [4] * bool(last)


@pytest.mark.parametrize("plate", ["A1", "a1", "A 1", "Ä1", "?", "", "A'1", "X" * 17])
def test_many_entries_have_the_request_ids_that_each_has_alone(plate):
    columns = (1, 2), ("B2", plate), (3, 4), (5, 6)
    assert list(entry_rows(*columns)) == [
        sent_row(*row, None) for row in zip(*columns, strict=True)
    ]


@pytest.mark.parametrize("plate", ["A1", "X" * 64, "Ä" * 64])
def test_a_batch_has_as_many_rows_as_a_request_can_have(plate):
    rows = [(line, plate) for line in range(1_234)]
    *full, _ = batches = list(in_batches(rows))
    assert [row for batch in batches for row in batch] == rows
    fitting = BATCH_BYTES_MAX // (ROW_BYTES + len(plate.encode()))
    assert set(map(len, full)) == {min(IMPORT_ROWS_MAX, fitting)}
