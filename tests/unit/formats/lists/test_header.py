"""Which row is the header."""

import io

import pytest

from parkingd.errors import UsageError
from parkingd.formats.lists.car_list import CarList, ListOptions
from parkingd.formats.lists.choices import CARS, Choices
from parkingd.formats.lists.header import find_header
from parkingd.formats.lists.opening import open_records
from tests.unit.formats.lists.reading import denials, known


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
        ("Kennzeichen\nAuto,Gesperrt\n7ABC123,ja", 2),
        ("PERMITS 2026\nAuto,Zu\n7ABC123,ja", 2),
        ('Auto,"Valid\nuntil"\n7ABC123,2027-01-01', 2),
        ("Bil\tUntil\n7ABC123, 8DEF456\t\n1ABC123, 2DEF456\t\n3ABC123\t2027-01-01\nA1, B2\t", 1),
        ("Residents\nAuto\n7ABC123", 2),
        ("7ABC123,Reg,blocked\n8DEF456,Guest,", 0),
        ("7ABC123,Tenant,Permit\nZOE,Tenant,Permit\n8DEF456,Guest,", 0),
        ("ZOE,2027-01-01\n7ABC123,2027-01-02", 0),
        ("Flat 1,ZOE\nFlat 2,7ABC123", 0),
        ("Flat 1,,no\nFlat 2,7ABC123,no", 0),
        ("Flat 1,no car,yes\nFlat 2,7ABC123,no", 0),
        ("REG 1,Example Ltd\n7ABC123,Sample Ltd", 0),
        ("HELLO1\n7ABC123", 0),
        ("ZOE\nMAX\n7ABC123", 0),
    ],
)
def test_the_header_is_found(text, line):
    records, _ = open_records(io.BytesIO(text.encode()), None)
    assert records.header == line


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


def test_a_chosen_name_does_not_move_a_header_that_has_known_names():
    rows = [(1, ["Residents", "Car"]), (2, ["Plate", "Car"]), (3, ["AB12CDE", "FG34HIJ"])]
    assert find_header(rows, {"car"}).line == 2


def test_a_narrower_row_with_a_code_above_known_names_is_a_title():
    rows = [(1, ["QZ4711"]), (2, ["Car", "Valid until"]), (3, ["AB12CDE", "2027-12-31"])]
    assert find_header(rows).line == 2


def test_a_holder_with_a_short_name_for_the_plates_makes_no_header():
    rows = [(1, ["AB12CDE", "Anna"]), (2, ["ZOE", "Reg"]), (3, ["FG34HIJ", "Bob"])]
    assert find_header(rows) is None
