"""The rows of an import: one unusual row among many, and their batches."""

import io
from unittest.mock import patch

import pytest

from parkingd.formats.lists import json_objects, separated, sheet_tables, text_source
from parkingd.formats.lists.car_list import CarList, EntryRow, ListOptions
from parkingd.formats.lists.car_rows import RowReader
from parkingd.formats.lists.import_rows import (
    BATCH_BYTES_MAX,
    ROW_BYTES,
    in_batches,
)
from parkingd.formats.lists.records import BLOCK_ROWS, BadRow
from parkingd.protocol.values.limits import IMPORT_ROWS_MAX

pytestmark = pytest.mark.slow

NOON = "2026-08-01T12:00:00Z"
NOON_MS = 1_785_585_600_000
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
    cars = CarList(io.BytesIO(text.encode()), lambda: {"Nord": 4}, ListOptions())
    return cars.detected, list(cars.rows()), cars.warnings()


def table(header, odd):
    lines = [f"CAR{number},{1 + number % 4},{NOON}" for number in range(130)]
    for place, line in odd:
        lines.insert(place, line)
    return header + "\n".join(lines)


@pytest.mark.parametrize("line", ODD_LINES)
def test_an_unusual_row_changes_no_other_row(line):
    _, rows, _ = read(table("plate,gate,time\n", [(90, line)]) + "\n")
    usual = [it[1:] for it in rows if it[1].startswith("CAR")]
    assert usual == [(f"CAR{number}", 1 + number % 4, NOON_MS) for number in range(130)]


def assert_read_alike(header, usual, odd):
    """Reading whole blocks by column gives the same rows as reading them line by line."""
    lines = [usual.format(number) for number in range(3 * BLOCK_ROWS)]
    lines.insert(BLOCK_ROWS + 90, odd)
    text = header + "\n".join(lines)
    by_block = read(text)
    with (
        patch.object(separated, "_columns", return_value=[]),
        patch.object(json_objects, "_are_alike", return_value=False),
        patch.object(sheet_tables, "_are_usual", return_value=False),
        patch.object(RowReader, "_entries", return_value=None),
    ):
        assert by_block == read(text)


@pytest.mark.parametrize("line", ODD_LINES)
def test_an_unusual_row_is_read_alike_by_block_and_by_line(line):
    assert_read_alike("plate,gate,time\n", f"CAR{{}},1,{NOON}", line)


@pytest.mark.parametrize(
    ("header", "usual", "odd_lines"),
    [
        ("plate;gate\n", "K-A {};1", ("SUM;1", "TÖL 1;1", "Ж1;1", "A1;1;x", "A1", ";")),
        ("PLATE 1;gate\n", "K-A {};1", ("PLATE 1;gate", "Old ones;")),
        ('"plate","gate"\n', '"A {}","1"', ('"A  1","1"', '"A\t1",1', '"A\n1",1', '"A1', "A1,1")),
        ("plate,gate,date,time\n", "A{},1,1.8.2026,8:00", ("A1,1,,8:00", "A1,1,1.8.2026,NULL")),
        ("plate,gate,direction\n", "A{},1,in", ("A1,1,out", "A1,1,", "A1,1,xyz")),
        ("plate,gate,country\n", "A{},1,", ("A1,1,D", "A1,1,Netherlands")),
        ("plate,gate,time,exit time\n", "A{},1,2026-08-01,", ("A1,1,2026-08-01,2026-08-02",)),
        (
            "",
            '{{"plate": "A{}", "gate": 1}}',
            ('{"gate": 1, "plate": "B"}', '{"plate": " B", "gate": 1.0}', "{}", "7", "// B", "",
             '{"plate": "B", "gate": true}', '{"plate": "B", "gate": 1, "a": {"id": 1}}',
             '{"plate": "B", "gate": 1} {}', '{"plate": "B\\n1", "gate": 1}'),
        ),
    ],
)  # fmt: skip
def test_every_form_is_read_alike_by_block_and_by_line(header, usual, odd_lines):
    for line in (usual.format(7), *odd_lines):
        assert_read_alike(header, usual, line)


@pytest.mark.parametrize(
    ("cell", "plate"),
    [
        ("ka-pi 314", "ka-pi 314"), (" B2 ", "B2"), ("KÖ1", "KÖ1"), ("1234.0", "1234"),
        ('"C 3"', "C 3"), ("1.2E+7", None), ("", None), ("X" * 17, None), ("X" * 65, None),
        ("\x1b[31mA1", None), ("<b>A1</b>", None), ("A&nbsp;1", None), ("-", None),
    ],
)  # fmt: skip
def test_the_plate_of_a_row_with_an_iso_time_is_checked(cell, plate):
    _, rows, _ = read(table("plate,gate,time\n", [(90, f"{cell},1,{NOON}")]))
    assert [row.line for row in rows if isinstance(row, BadRow)] == ([] if plate else [92])
    assert plate is None or rows[90] == EntryRow(92, plate, 1, NOON_MS)


def survey(source):
    """The list after its first pass. A later request for gate names fails the test, because
    import would discard the replies to the rows in flight while it waits for the names."""
    is_sending = False

    def named_gates():
        assert not is_sending
        return {"Nord": 4}

    cars = CarList(source, named_gates)
    is_sending = True
    return cars


@pytest.mark.parametrize(
    ("cell", "gate"), [("1" * 10, None), ("Süd", None), ("Nord", 4), ("0", None), ("1.0", 1)]
)
def test_one_unusual_gate_among_6000_rows_needs_no_request_while_rows_are_sent(cell, gate):
    lines = [f"CAR{number},{cell if number == 5_000 else 1},{NOON}" for number in range(6_000)]
    rows = list(survey(io.BytesIO("\n".join(["plate,gate,time", *lines]).encode())).rows())
    gates = [row.gate if isinstance(row, EntryRow) else None for row in rows]
    assert gates == [1] * 5_000 + [gate] + [1] * 999


def test_a_gate_name_appended_after_the_first_pass_fails_its_row_without_a_request(tmp_path):
    path = tmp_path / "cars.csv"
    path.write_text("plate,gate\nA1,1\n")
    with path.open("rb") as source:
        cars = survey(source)
        with path.open("a") as growing:
            growing.write("B2,Nord\nC3,2\n")
        assert [type(row) for row in cars.rows()] == [EntryRow, BadRow, EntryRow]


@pytest.mark.parametrize("last", ["", "\nB2,1"])
@pytest.mark.parametrize("more", [0, 1, 2 * text_source.LINE_LENGTH_MAX])
def test_only_a_line_above_the_limit_is_too_long(more, last):
    line = "A1,1,".ljust(text_source.LINE_LENGTH_MAX + more, "x")
    _, (_, row, *others), _ = read(f"plate,gate,note\nC3,1\n{line}{last}")
    assert (row.line, isinstance(row, BadRow)) == (3, more > 0)
    assert [other.line for other in others] == [4] * bool(last)


@pytest.mark.parametrize("plate", ["A1", "X" * 64, "Ä" * 64])
def test_a_batch_fills_a_request_up_to_its_limit(plate):
    rows = [(line, plate) for line in range(1_234)]
    *full, _ = batches = list(in_batches(rows))
    assert [row for batch in batches for row in batch] == rows
    fitting = BATCH_BYTES_MAX // (ROW_BYTES + len(plate.encode()))
    assert set(map(len, full)) == {min(IMPORT_ROWS_MAX, fitting)}
