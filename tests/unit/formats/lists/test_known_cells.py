"""A list is read as its author meant it, or the row is reported."""

import json

import pytest

from parkingd.core.plates.normalization import normalise_plate
from parkingd.errors import UsageError
from parkingd.formats.lists.known_cells import PIECES_MAX, plates_in, tags_in
from parkingd.formats.lists.known_terms import PlateRow
from tests.support.workbooks import workbook
from tests.unit.formats.lists.reading import known, refusal


def keys(file):
    """The key of each row; None for a row that is reported."""
    return [normalise_plate(it.plate) if isinstance(it, PlateRow) else None for it in file.rows]


def codes(file):
    return [it.code for it in file.warnings]


def with_cell(cell):
    return known(f'Holder,Plate\nFlat 2,"{cell}"\n')


@pytest.mark.parametrize("between", [*"\n\t /,;|&+-.\\", " and ", " OR ", " - ", ", ", "\r\n"])
@pytest.mark.parametrize(
    "plates",
    [("ABC123", "DEF456"), ("KA-PI 314", "M-XY 907"), ("AB12 CDE", "FG34 HIJ", "KL56 MNO")],
)
def test_several_plates_in_a_cell_are_the_cars_of_one_holder(plates, between):
    file = with_cell(between.join(plates))
    assert (keys(file), codes(file)) == (list(map(normalise_plate, plates)), ["cells_split"])
    assert {it.terms.holder for it in file.rows} == {"Flat 2"}


@pytest.mark.parametrize(
    "cell",
    [
        *("ABC123/4", "ABC123, ZOE", "123456/654321", "1234567 7654321", "AB1\nCD2", "ABC123 TBD"),
        *("ABC123 MYCAR", "ABC123 / TBD", "TBD", "t.b.a.", "new car", "folgt"),
        *(
            "ABC123, Flat 12",
            "ABC123 Flat 12",
            "ABC123/Golf 7",
            "Residents 2027",
            "TOYOTA ABC 1234",
        ),
        *("1234BCD Y 5678FGH", "1234BCD ex 5678FGH", "WA 12345 I KR 67890", "1234bcd y 5678fgh"),
        *("XB3122 Y HZS643", "EN Y 929 en HPV 8147"),
        pytest.param("A1" * 15_000 + " B", id="long"),
    ],
)
def test_a_doubtful_cell_is_reported(cell):
    assert keys(with_cell(cell)) == [None]


@pytest.mark.parametrize(
    "cell",
    [
        *("KA 12 AB 3456", "MH12 AB1234", "DL 10 CAB 1234", "AB-123-CD", "KA - PI 314", "12/AB/34"),
        *("品川500 さ1234", "59-X1 123.45", "A123BC 777", "131-D-123456", "RFID 84B8C801 AB12CD"),
        *("OR 02 AB 1234", "DL 10C AB 1234", "DL-12C-A-5678", "DL10C AB1234", "PUTRAJAYA 1234"),
        *("A123BC 77 RUS", "MAR-12", "Abc-12", "b m 1234", "12345 a 6"),
    ],
)
def test_a_long_plate_stays_one(cell):
    assert keys(with_cell(cell)) == [normalise_plate(cell)]


@pytest.mark.parametrize("word", ["y", "i", "и", "u."])
@pytest.mark.parametrize("plates", [("1234BCD", "5678FGH"), ("WA 12345", "KR 6789A", "AB123CD")])
def test_a_small_letter_between_plates_belongs_to_neither(plates, word):
    assert keys(with_cell(f" {word} ".join(plates))) == list(map(normalise_plate, plates))


@pytest.mark.parametrize("cars_in", [plates_in, tags_in])
@pytest.mark.parametrize(
    "cell",
    [
        *("1.23E+23", "1,23457E+11", "1E+23", "1.2e+16", "1234567890123450.0", "12-Dec", "Feb-27"),
        *("2027-03-12", "3/12/2027", "#N/A", "#BEZUG!", "#NAME?", "#¡VALOR!", "Err:502", "#####"),
    ],
)
def test_a_value_that_a_spreadsheet_has_destroyed_is_reported(cars_in, cell):
    with pytest.raises(ValueError, match="spreadsheet"):
        cars_in(cell)


@pytest.mark.parametrize("cell", ["077,30211", "077, 30211", "77/30211", "12,345,678"])
def test_a_number_in_groups_is_not_taken_for_several_tags(cell):
    with pytest.raises(ValueError, match="one tag or several"):
        tags_in(cell)


@pytest.mark.parametrize("cell", ["077; 30211", "101, 102", "1539001,1539002"])
def test_two_numbers_are_two_tags(cell):
    assert len(tags_in(cell)) == 2


@pytest.mark.parametrize("text", ["Plate,Plate 2\n{},{}\n", "Plate\n{} / {}\n"])
def test_a_second_car_may_have_the_longest_usual_plate(text):
    file = known(text.format("DL 10C AB 1234", "DL 12C XY 5678"))
    assert keys(file) == ["DL10CAB1234", "DL12CXY5678"]


def test_a_spreadsheet_and_json_keep_their_line_breaks():
    cells = ["AB123\n4CDE5", "AB1\nCD2"]
    for data in (
        workbook([["Plate"], *([it] for it in cells)]).getvalue(),
        json.dumps([{"plate": it} for it in cells]),
    ):
        assert keys(known(data)) == ["AB123", "4CDE5", None]


def test_a_word_among_plates_is_listed_with_a_warning():
    file = known("plate\nABC123\nDEF456\nZOOM\n")
    assert (keys(file)[2], codes(file)) == ("ZOOM", ["plates_without_digits"])


@pytest.mark.parametrize(
    "name",
    [
        *("License Plate No.", "Licence Plate No", "Plates", "Reg Number", "Rego", "Car No."),
        *("Reg Num", "Plate Num", "Vehicle #", "Kennzeichen-Nr.", "Plate Numbers"),
    ],
)
def test_filler_words_do_not_matter_but_a_rival_column_is_questioned(name):
    assert keys(known(f"Holder,{name}\nFlat 1,ABC123\n")) == ["ABC123"]
    assert f"{name!r} is not understood" in refusal(f"{name},Plate\nABC123,77\n")


@pytest.mark.parametrize("name", ["Second car", "2nd car", "Car 2", "Other vehicle", "Plate #2"])
@pytest.mark.parametrize("columns", [(), ("plate=Plate",)])
def test_a_further_column_of_cars_has_plates(name, columns):
    text = f"Plate,{name}\nABC123,DEF456\nMNO345,n/a\n"
    assert keys(known(text, *columns)) == ["ABC123", "DEF456", "MNO345"]


def test_tags_beside_plates_are_read_only_by_choice():
    text = "Plate,UID\nABC123,84 B8 C8 01\n"
    assert (keys(known(text)), known(text).unused) == (["ABC123"], ["UID"])
    assert keys(known(text, "tag=UID")) == ["ABC123", "RFID84B8C801"]


@pytest.mark.parametrize("name", ["UID", "Tag", "RFID", "Card number"])
@pytest.mark.parametrize("more", ["", ",Holder", ";Holder"])
def test_a_column_of_tags_lists_tags(name, more):
    cells = (name, "84 B8 C8 01", "RFID-1539001", "0x0a/0b", "lost")
    file = known("".join(f"{it}{more}\n" for it in cells))
    assert keys(file) == ["RFID84B8C801", "RFID1539001", "RFID0A", "RFID0B", None]
    assert file.columns["tag"] == name


def test_tags_that_are_chosen_as_plates_stay_plates():
    file = known("UID,Holder\n84 B8 C8 01,Flat 1\n", "plate=UID")
    assert (keys(file), codes(file)) == (["84B8C801"], [])


def test_an_american_tag_is_no_radio_tag():
    with pytest.raises(UsageError) as raised:
        known("Tag,Holder\nXYZ123,Flat 1\n")
    assert "plate=Tag" in raised.value.hint


@pytest.mark.parametrize("limit", ["known_list.ROWS_MAX", "known_list.LISTED_MAX"])
def test_a_file_that_cannot_fit_is_refused_as_a_whole(limit, monkeypatch):
    monkeypatch.setattr(f"parkingd.formats.lists.{limit}", 2)
    assert len(known("plate\nA1\nA2\n").rows) == 2
    with pytest.raises(UsageError, match="more than 2"):
        known("plate\nA1\nA2\nA3\n")


def test_a_cell_that_can_be_divided_in_two_ways_is_reported():
    assert keys(with_cell("1234 AB12 345 1234 A1")) == [None]


def test_a_cell_with_too_many_pieces_is_reported_and_not_divided():
    cars = [f"AB{number}CDE" for number in range(10, 11 + PIECES_MAX)]
    assert keys(with_cell(" ".join(cars[:-1]))) == cars[:-1]
    assert keys(with_cell(" ".join(cars))) == [None]
