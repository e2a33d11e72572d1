from __future__ import annotations

import io
from pathlib import Path

import pytest

from parkingd.errors import UsageError
from parkingd.formats.lists.car_list import CarList, Row
from parkingd.formats.lists.choices import NO_CHOICES
from parkingd.formats.lists.records import Record
from parkingd.formats.lists.workbook import Workbook
from tests.support.workbooks import workbook
from tests.unit.formats.lists.reading import local_ms

_DAY_OF_2026_08_01 = 46_235


def test_the_first_sheet_with_a_header_is_read() -> None:
    cars = CarList(
        workbook(
            [["Read me first"]],
            [
                ["North car park"],
                ["Kennzeichen", "Tor", "Einfahrt", "Farbe"],
                ["KA-PI 314", 1, _DAY_OF_2026_08_01 + 0.5, "rot"],
                [12345, 2],
                ["Summe", 2],
            ],
        )
    )
    assert list(cars.rows()) == [
        Row(3, "KA-PI 314", 1, local_ms("2026-08-01T12:00")),
        Row(4, "12345", 2, None),
    ]
    assert cars.detected.form == "a spreadsheet, sheet 'S2' of 2"
    assert cars.detected.header == 2
    assert cars.detected.unused == ("Farbe",)


def _stray(column: str, row: int, text: str = "x") -> io.BytesIO:
    cell = f'<row r="{row}"><c r="{column}{row}" t="inlineStr"><is><t>{text}</t></is></c></row>'
    return workbook([["plate", "gate"], ["A1", 1]], more=cell)


@pytest.mark.slow
@pytest.mark.parametrize(("column", "row"), [("XFD", 3), ("B", 50_000)])
def test_a_stray_cell_whose_grid_fits_is_read(column: str, row: int) -> None:
    first, stray = Workbook(_stray(column, row), NO_CHOICES)
    assert isinstance(first, Record)
    assert list(filter(None, first.cells)) == ["A1", "1"]
    assert stray.line == row


@pytest.mark.slow
@pytest.mark.parametrize(("column", "row"), [("Z", 1_048_576), ("XFD", 2_000)])
def test_a_stray_cell_whose_grid_is_too_large_is_refused(column: str, row: int) -> None:
    with pytest.raises(UsageError, match="within 140 MB and 8 s: it has a stray cell"):
        Workbook(_stray(column, row), NO_CHOICES)


@pytest.mark.slow
def test_a_zip_bomb_is_refused() -> None:
    with pytest.raises(UsageError, match="too much data"):
        Workbook(_stray("A", 3, "x" * 70_000_000), NO_CHOICES)


def test_a_zip_file_that_is_not_a_spreadsheet_is_refused() -> None:
    with pytest.raises(UsageError, match="cannot read the spreadsheet: "):
        Workbook(io.BytesIO(b"PK\x03\x04 and nothing else"), NO_CHOICES)


def test_a_broken_installation_is_not_taken_for_a_stray_cell(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "python_calamine.py").write_text("raise ImportError('wrong ELF class')")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    with pytest.raises(UsageError, match="spreadsheet: ImportError: wrong ELF class"):
        Workbook(workbook([["plate"], ["A1"]]), NO_CHOICES)
