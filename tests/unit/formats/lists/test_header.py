"""Which row is the header."""

import io

import pytest

from parkingd.errors import UsageError
from parkingd.formats.lists.car_list import CarList, ListOptions
from parkingd.formats.lists.choices import CARS, NO_CHOICES, Choices
from parkingd.formats.lists.column_names import TICKETS
from parkingd.formats.lists.known_terms import PlateRow
from parkingd.formats.lists.list_file import ListFile
from parkingd.formats.lists.records import BLOCK_ROWS, BadRow
from tests.support.workbooks import workbook
from tests.unit.formats.lists.reading import denials, known, local_ms, plates, refusal


@pytest.mark.parametrize(
    ("text", "line"),
    [
        ("Unit,Plate 1,Plate 2\n101,7ABC123,8DEF456", 1),
        ("CAR1,CAR2\n7ABC123,8DEF456", 1),
        ("col1,col2\n7ABC123,yes", 1),
        ("PLATE 1,ZU\n7ABC123,yes", 1),
        ("Auto,2026,2027\n7ABC123,120,130", 1),
        ("KFZ;Flat\n7ABC123;Flat 1", 1),
        ("Wer,Auto\nFlat 1,\nFlat 2,ZOE\nFlat 3,7ABC123", 1),
        ("Owner,Car\nExample Ltd,ZOE", 1),
        ("Garage 2, as of 3 March\nWer;Auto\nFlat 1;7ABC123", 2),
        ("Printed,2026-01-01\nAuto,Zu\n7ABC123,2027-01-01", 2),
        ("PERMITS 2026\nAuto,Zu\n7ABC123,ja", 2),
        ('Auto,"Valid\nuntil"\n7ABC123,2027-01-01', 1),
        ("Bil\tUntil\n7ABC123, 8DEF456\t\n1ABC123, 2DEF456\t\n3ABC123\t2027-01-01\nA1, B2\t", 1),
        ("7ABC123,Reg,blocked\n8DEF456,Guest,", 0),
        ("7ABC123,Tenant,Permit\nZOE,Tenant,Permit\n8DEF456,Guest,", 0),
        ("ZOE,2027-01-01\n7ABC123,2027-01-02", 0),
        ("Flat 1,ZOE\nFlat 2,7ABC123", 0),
        ("Flat 1,,no\nFlat 2,7ABC123,no", 0),
        ("Flat 1,no car,yes\nFlat 2,7ABC123,no", 0),
        ("Residents\nAuto\n7ABC123", 0),
        ("A1,1\nREG,2", 0),
        ("AB12CDE,Anna\nZOE,Reg\nFG34HIJ,Bob", 0),
        ("Residents,Car\nPlate,Car\nAB12CDE,FG34HIJ", 2),
        ("QZ4711\nCar,Valid until\nAB12CDE,2027-12-31", 2),
        ("HELLO1\n7ABC123", 0),
        ("ZOE\nMAX\n7ABC123", 0),
    ],
)
def test_the_header_is_found(text, line):
    file = ListFile(io.BytesIO(text.encode()), "-", None, NO_CHOICES, TICKETS)
    assert {table.header for table, _ in file.blocks()} == {line}


@pytest.mark.parametrize("flag", ["plate=2", "plate=Car"])
def test_a_flag_loses_no_block_and_no_exit(flag):
    assert denials("Name,Car,Phone 1,Blocked\nFlat 1,7ABC123,201,yes", flag) == [True]
    log = b"Phone 1,Car,Exit time\n201,7ABC123,2026-01-01 08:00\n"
    options = ListOptions(gate=1, choices=Choices.parse([flag], (), CARS))
    assert CarList(io.BytesIO(log), dict, options).detected.columns["exit time"] == "Exit time"


def test_a_flag_makes_no_header_of_a_row():
    with pytest.raises(UsageError, match="no such column"):
        known("7ABC123,blocked\n8DEF456,", "plate=7ABC123")


def test_a_name_that_looks_like_a_plate_can_be_chosen():
    assert denials("LP1\n7ABC123", "plate=LP1") == [None]


def test_a_vanity_plate_at_a_named_gate_is_a_car():
    cars = CarList(io.BytesIO(b"ZOE,North\n7ABC123,South\n"), lambda: {"North": 1, "South": 2})
    assert [row[:3] for row in cars.rows()] == [(1, "ZOE", 1), (2, "7ABC123", 2)]


@pytest.mark.parametrize("is_sheet", [False, True])
@pytest.mark.parametrize("count", [1, 40])
@pytest.mark.parametrize("heading", [[], [["Contractors"]]])
def test_a_second_header_has_its_own_columns(is_sheet, count, heading):
    first = [["Example Ltd", f"ABC{100 + n}"] for n in range(count)]
    second = [["Plate", "Name", "Valid until"], ["XYZ100", "Sample Ltd", "2020-12-31"]]
    rows = [["Name", "Plate"], *first, [], *heading, *second]
    file = known(workbook(rows).getvalue() if is_sheet else "\n".join(map(",".join, rows)))
    expected = [*((it[1], None) for it in first), ("XYZ100", local_ms("2021-01-01"))]
    assert [(it.plate, it.until_ms) for it in file.rows] == expected
    assert [it.values["count"] for it in file.warnings] == [1 + len(heading)]


@pytest.mark.parametrize("name", ["Plate", "PLATE"])
@pytest.mark.parametrize("columns", [(), ("ignore=Rst",)])
def test_every_table_is_read_whichever_has_a_chosen_name(name, columns):
    text = f"{name},Xyz\nABC101,\n{name},Rst,Name\nABC102,\n{name},Uvw,Name\nABC103,\n"
    assert [it.plate for it in plates(text, *columns)] == ["ABC101", "ABC102", "ABC103"]


def test_a_shorter_second_header_loses_no_block():
    text = "Plate,Blocked\nABC101,no\nKennzeichen\nABC102,yes"
    assert denials(text) == [False, True]
    assert known(text).columns == {"plate": "Plate, Kennzeichen", "blocked": "Blocked"}


@pytest.mark.parametrize(
    ("top", "columns"),
    [
        ("Wer,Auto\nFlat 1,ABC101", ("plate=Auto", "holder=Wer")),
        ("Residents\nFlat 1,ABC101", ("plate=2", "holder=1")),
    ],
)
def test_cars_above_a_known_header_cause_a_question(top, columns):
    text = f"{top}\nName,Plate\nFlat 3,ABC103"
    assert f"--column {columns[0]}" in refusal(text)
    assert [it.plate for it in plates(text, *columns)] == ["ABC101", "ABC103"]


@pytest.mark.parametrize("count", [1, 29, 40])
def test_a_row_with_a_car_is_no_header(count):
    rows = [f"Firm {chr(65 + n % 26)},License plate,XYZ{100 + n}" for n in range(count)]
    assert len(plates("\n".join(("Name,Type,Credential", *rows)), "plate=3")) == count


@pytest.mark.parametrize("count", [1, 40])
@pytest.mark.parametrize("row", [",Other Ltd,active,card", "-,Other Ltd,,RFID", "n/a,A Ltd,,Badge"])
def test_a_holder_who_has_a_card_and_no_plate_is_no_header(row, count):
    above = [f"ABC{100 + n},Example Ltd,active,cash" for n in range(count)]
    text = "\n".join(("Plate,Name,Status,Via", *above, row, "XYZ100,Sample Ltd,blocked,cash"))
    rows = [it for it in known(text, "ignore=Via").rows if isinstance(it, PlateRow)]
    assert (len(rows), rows[-1].plate, rows[-1].is_denied) == (count + 1, "XYZ100", True)


@pytest.mark.parametrize("header", ["\n,Card,Xyz", ",Card,Name", ",Plate,Xyz", "Xyz,Card"])
def test_a_second_table_may_begin_in_another_column(header):
    found = plates(f"Plate,Name\nABC101,Example Ltd\n{header}\n,12345678,")
    assert [it.plate.removeprefix("RFID") for it in found] == ["ABC101", "12345678"]


def test_the_last_row_of_a_narrower_table_is_not_cut_off():
    assert len(plates("Plate;Name;Phone\nAB123;Bob;1\nPlate;Name\nCD456;Al")) == 2


def test_a_vanity_plate_is_no_second_header():
    assert len(plates("Plate,Name\nABC101,Example Ltd\nREG,Sample Ltd\nABC102,Other Ltd")) == 3


def test_titles_totals_and_comments_are_named_in_a_warning():
    file = known("Parking list\nName,Plate\nAnn,ABC101\n# ask Bob\nTotal,1")
    assert [it.plate for it in file.rows] == ["ABC101"]
    assert file.warnings == [
        "not read as a plate: line 1 ('Parking list'), line 4 ('# ask Bob'), line 5 ('Total 1');"
        " 3 in all"
    ]


@pytest.mark.parametrize("form", ["AB{}", "ÖD-A {}", "ab{}", "100{}", "\u4eacA{}", "AB.{}.C"])
@pytest.mark.parametrize(
    ("odd", "first", "next_ones"),
    [
        ("ZOE,Ann", PlateRow, PlateRow),
        ("Total 12,", None, PlateRow),
        ("\u5408\u8ba1 12,", None, PlateRow),
        ("# moved 2026,", None, PlateRow),
        ("Plate,Name", None, PlateRow),
        ("plate1,name", None, PlateRow),
        ("Former residents,", None, BadRow),
        ("Former 2026,", None, BadRow),
        (",Former residents", None, BadRow),
    ],
)
def test_a_line_means_the_same_far_down_in_a_long_file(form, odd, first, next_ones):
    for place in (3, BLOCK_ROWS + 7):
        lines = [f"{form.format(1_000 + it)},Ann" for it in range(2 * BLOCK_ROWS + 9)]
        lines.insert(place, odd)
        rows = known("Plate,Name\n" + "\n".join(lines) + "\n").rows
        kinds = {it.line - 2: type(it) for it in rows}
        assert [kinds.get(place + it) for it in (-1, 0, 1)] == [PlateRow, first, next_ones]
