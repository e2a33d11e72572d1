import io
from pathlib import Path
from zipfile import ZipFile

import pytest

from parkingd.errors import UsageError
from parkingd.formats.lists.car_list import CarList, EntryRow
from parkingd.formats.lists.choices import NO_CHOICES
from parkingd.formats.lists.column_names import TICKETS
from parkingd.formats.lists.header import HeaderFinder
from parkingd.formats.lists.sheets.numbers import formatted
from parkingd.formats.lists.workbook import Workbook, joined_names
from tests.support.workbooks import Formatted, Formula, open_document, workbook, zipped
from tests.unit.formats.lists.reading import known, local_ms

_DAY_OF_2026_08_01 = 46_235
FINDER = HeaderFinder(TICKETS, NO_CHOICES)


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
        EntryRow(3, "KA-PI 314", 1, local_ms("2026-08-01T12:00")),
        EntryRow(4, "12345", 2, None),
    ]
    assert cars.detected.form == "a spreadsheet, sheet 'S2' of 2"
    assert cars.detected.header == 2
    assert cars.detected.unused == ("Farbe",)


def _lines(book):
    """The rows below the header."""
    (sheet,) = book.sheets
    return [it for it in sheet.lines() if it.cells][1:]


def _cells(book):
    return [it.cells for it in _lines(book)]


def _edited(file, old, new):
    with ZipFile(file) as archive:
        return zipped(
            {it: archive.read(it).decode().replace(old, new) for it in archive.namelist()}
        )


@pytest.mark.slow
@pytest.mark.parametrize("suffix", ["xlsx", "xls", "ods"])
def test_a_file_of_libreoffice_is_read_as_it_is_shown(suffix):
    """LibreOffice 7.4 saved these. Each has a hidden sheet first, and its table begins at B2."""
    with (Path(__file__).parent / "workbooks" / f"residents.{suffix}").open("rb") as file:
        book = Workbook(file, FINDER)
    assert [row[1:] for row in _cells(book)[1:]] == [
        ["AB12CDE", "0012345678", "2020-03-31", "yes"],
        ["FG34HIJ", "077-30211", "2020-03-31", "yes"],
        ["KL56MNO", "1.23456789012345E+23", "#N/A", "#DIV/0!"],
        ["PQ78RST", "1234567", "", "yes"],
        ["UV90WXY", "42"],
        ["BC23DEF"],
        ["GH45JKL MN67PQR"],
        ["1.20E+05"],
        ["AB 01234", "0042"],
    ]
    marks = {it.number: it.marks for it in _lines(book) if it.marks}
    assert marks == {8: ("hidden",), 9: ("struck-through",), 10: ("struck-through",)}
    assert [it.title for it in book.sheets] == ["Residents"]


@pytest.mark.parametrize(
    ("number", "code", "shown"),
    [
        (42, "[Blue]00000_);(00000)", "00042"),
        (42, "[$-409]0000;@", "0042"),
        (1234567, "00 00", "12345 67"),
        (7730211, '000","00000', "077,30211"),
        (1234, '"00"General', "001234"),
        (12345, "000", None),
        (2, '"Gate "0', None),
        (1.5, "0000", None),
        (1234, "#,##0.00", None),
        (46235, "yyyy-mm-dd", None),
        (1e20, "0" * 24, None),
        (1, "\\", None),
    ],
)
def test_a_format_counts_if_it_may_be_part_of_a_plate_or_a_tag(number, code, shown):
    assert formatted(number, code) == shown


@pytest.mark.slow
@pytest.mark.parametrize("save", [workbook, open_document])
class TestMergedCells:
    def test_a_value_applies_to_each_row_that_has_another(self, save):
        rows = [["Plate", "Blocked"], ["A1", "yes"], ["", ""], ["A2", "covered"], ["A3", ""]]
        book = Workbook(save(rows, merged=[(1, 1, 3, 1)]), FINDER)
        assert _cells(book) == [["A1", "yes"], ["A2", "yes"], ["A3"]]

    def test_a_range_may_fill_the_sheet(self, save):
        file = save([["Plate", "Gate"], ["A1", 2], ["A2", ""]], merged=[(1, 1, 1_048_575, 16_383)])
        assert list(CarList(file).rows()) == [
            EntryRow(2, "A1", 2, None),
            EntryRow(3, "A2", 2, None),
        ]

    def test_a_wide_name_applies_to_each_column_that_has_values(self, save):
        rows = [["Plate", "", "Until", ""], ["AB123", "CD456", "2099-01-01", ""]]
        file = save(rows, merged=[(0, 0, 0, 1), (0, 2, 0, 3), (1, 2, 1, 3)])
        assert [it.plate for it in known(file.getvalue()).rows] == ["AB123", "CD456"]

    @pytest.mark.parametrize(
        ("wide", "narrow", "names"),
        [
            ("Plate", ["1", "2"], ("Plate 1", "Plate 2")),
            ("Details", ["Plate", "Bay"], ("Plate", "Details Bay")),
        ],
    )
    def test_a_header_may_have_two_rows(self, save, wide, narrow, names):
        rows = [
            ["Blocked", wide, "", "Valid", ""],
            ["", *narrow, "from", "until"],
            ["no", "AB123", "CD456", "2020-01-01", "2021-01-01"],
        ]
        book = Workbook(save(rows, merged=[(0, 0, 1, 0), (0, 1, 0, 2), (0, 3, 0, 4)]), FINDER)
        header, _ = (it for it in book.sheets[0].lines() if it.cells)
        assert header[:2] == (2, ["Blocked", *names, "Valid from", "Valid until"])

    def test_a_wide_value_is_repeated_only_in_columns_that_have_values(self, save):
        rows = [["Plate", "", "From", "Until"], ["AB123", "", "2020-01-01", ""]]
        book = Workbook(save(rows, merged=[(1, 0, 1, 1), (1, 2, 1, 3)]), FINDER)
        assert _cells(book) == [["AB123", "", "2020-01-01", "2020-01-01"]]

    def test_a_heading_is_not_a_plate(self, save):
        rows = [["Plate", "Blocked"], ["Floor 2", ""], ["AB123", ""]]
        file = known(save(rows, merged=[(1, 0, 1, 1), (2, 0, 2, 1)]).getvalue())
        assert [it.plate for it in file.rows] == ["AB123"]


@pytest.mark.slow
@pytest.mark.parametrize("save", [workbook, open_document])
def test_a_formula_without_a_result_is_not_empty(save):
    rows = [["Plate", "Blocked"], ["A1", Formula()], ["A2", Formula("no")], [Formula()]]
    book = Workbook(save(rows), FINDER)
    assert _cells(book) == [["A1", "#FORMULA!"], ["A2", "no"], ["#FORMULA!"]]


@pytest.mark.slow
def test_the_zero_that_a_library_stores_for_a_formula_is_not_its_result():
    file = workbook([["Plate", "Blocked"], ["A1", Formula(0)]])
    assert _cells(Workbook(file, FINDER)) == [["A1", "0"]]
    file = _edited(file, "</sheets>", '</sheets><calcPr fullCalcOnLoad="1"/>')
    assert _cells(Workbook(file, FINDER)) == [["A1", "#FORMULA!"]]


@pytest.mark.slow
def test_a_file_whose_formats_cannot_be_read_has_a_warning():
    file = _edited(workbook([["Plate"], [Formatted(7, "000")]]), "<styleSheet", "\1<styleSheet")
    book = Workbook(file, FINDER)
    assert (_cells(book), [it.code for it in book.warnings]) == ([["7"]], ["formats_unseen"])


@pytest.mark.slow
def test_a_long_cell_is_read_whole_or_not_at_all():
    book = Workbook(workbook([["Plate"], ["x" * 32_767], ["x" * 32_768]]), FINDER)
    assert _cells(book) == [["x" * 32_767], ["#LENGTH!"]]


@pytest.mark.slow
def test_a_time_in_microseconds_needs_no_sixteenth_digit():
    cars = CarList(workbook([["plate", "gate", "time"], ["A1", 1, 1_785_571_200_000_000]]))
    assert list(cars.rows()) == [EntryRow(2, "A1", 1, 1_785_571_200_000)]


def _stray(column: str, row: int, text: str = "x") -> io.BytesIO:
    cell = f'<row r="{row}"><c r="{column}{row}" t="inlineStr"><is><t>{text}</t></is></c></row>'
    return workbook([["plate", "gate"], ["A1", 1]], more=cell)


@pytest.mark.slow
@pytest.mark.parametrize(("column", "row"), [("XFD", 3), ("B", 50_000)])
def test_a_stray_cell_whose_grid_fits_is_read(column: str, row: int) -> None:
    first, stray = _lines(Workbook(_stray(column, row), FINDER))
    assert first.cells == ["A1", "1"]
    assert stray.number == row


@pytest.mark.slow
@pytest.mark.parametrize(("column", "row"), [("Z", 1_048_576), ("XFD", 2_000)])
def test_a_stray_cell_whose_grid_is_too_large_is_refused(column: str, row: int) -> None:
    with pytest.raises(UsageError, match="within 140 MB and 30 s: it has a stray cell"):
        Workbook(_stray(column, row), FINDER)


@pytest.mark.slow
def test_a_zip_bomb_is_refused() -> None:
    with pytest.raises(UsageError, match="too much data"):
        Workbook(_stray("A", 3, "x" * 70_000_000), FINDER)


def test_the_period_of_a_block_is_not_named_like_that_of_a_ticket():
    names = joined_names(["Blocked", "Ticket"], ["until", "until"], FINDER.field_of)
    assert names == ["Blocked until", "until"]


def test_a_zip_file_that_is_not_a_spreadsheet_is_refused() -> None:
    with pytest.raises(UsageError, match="cannot read the spreadsheet: "):
        Workbook(io.BytesIO(b"PK\x03\x04 and nothing else"), FINDER)


def test_a_broken_installation_is_not_taken_for_a_stray_cell(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "python_calamine.py").write_text("raise ImportError('wrong ELF class')")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    with pytest.raises(UsageError, match="spreadsheet: ImportError: wrong ELF class"):
        Workbook(workbook([["plate"], ["A1"]]), FINDER)


def _with_password(suffix: str) -> io.BytesIO:
    """A file with the mark that its format has for encrypted content."""
    folder = Path(__file__).parent / "workbooks"
    if suffix == "ods":
        end = "</manifest:manifest>"
        entry = "<manifest:file-entry><manifest:encryption-data/></manifest:file-entry>"
        with ZipFile(folder / "residents.ods") as archive:
            files = {it: archive.read(it).decode() for it in ("mimetype", "META-INF/manifest.xml")}
        return zipped({name: text.replace(end, entry + end) for name, text in files.items()})
    content = (folder / "residents.xls").read_bytes()
    if suffix == "xls":  # The record FILEPASS takes the place of INTERFACEHDR.
        return io.BytesIO(content.replace(b"\xe1\0\x02\0\xb0\x04", b"\x2f\0\x02\0\x01\0", 1))
    # An encrypted .xlsx file is a compound file, like an .xls file, with another stream.
    old, new = (
        name.encode("utf-16-le").ljust(64, b"\0") + bytes([2 * len(name) + 2])
        for name in ("Workbook", "EncryptedPackage")
    )
    return io.BytesIO(content.replace(old, new))


@pytest.mark.slow
@pytest.mark.parametrize("suffix", ["xlsx", "xls", "ods"])
def test_a_password_is_named_as_the_cause(suffix: str) -> None:
    with pytest.raises(UsageError, match="has a password; save it without one"):
        Workbook(_with_password(suffix), FINDER)
