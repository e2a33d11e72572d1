"""The questions about columns, and their answers."""

import re

import pytest

from parkingd.core.plates.normalization import REGION_MARK
from tests.unit.formats.lists.reading import asked, denials, known, local_ms, plates, refusal


@pytest.mark.parametrize("name", ["Plate {}", "Plate #{}", "KENTEKEN{}", "{}. Kennzeichen"])
def test_numbered_columns_need_no_flag(name):
    text = f"{name.format(1)},{name.format(2)},Blocked\n7ABC123,ZOE,yes"
    assert denials(text) == [True, True]


@pytest.mark.parametrize("text", ["Holder,Tarjeta\nFlat 1,10058400", "Tarjeta\n10058400"])
def test_numbers_may_be_plates_or_tags(text):
    assert re.search(r"--column plate=(\w+) or --column tag=\1", refusal(text))


@pytest.mark.parametrize("cell", ["yes", "x", "#REF!", "2020-01-01", "suspended", "7", "XYZ789"])
def test_an_unknown_column_refuses_the_file_and_is_not_proposed_as_unused(cell):
    text = f"Plate,Xyz\n7ABC123,{cell}\n8DEF456,"
    assert repr(cell) in refusal(text)
    assert "--column ignore" not in refusal(text)
    assert denials(text, "ignore=Xyz") == [None, None]


def test_columns_without_a_sign_of_a_limit_get_one_ready_line():
    rows = "".join(f"A{n},{n + 20},Firm {chr(65 + n)}\n" for n in range(20))
    ready = refusal(f"Plate,Abc,X y\n{rows}").splitlines()[-1]
    assert ready == 'if these columns limit no car, add --column ignore=Abc --column ignore="X y"'


def test_the_question_shows_the_rarest_values():
    rows = "".join(f"A{n},kind {n % 8}\n" for n in range(40))
    assert "it has 'odd' (1), 'kind" in refusal(f"Plate,Xyz\n{rows}B1,odd\n")


def test_an_empty_unknown_column_refuses_only_a_job_that_replaces():
    text = "Plate,Xyz,\nA1,,\nA2,N/A,"
    assert denials(text) == [None, None]
    assert "--column blocked=Xyz" in refusal(text, replaces=True)
    assert denials("AB123,\nCD456,\n") == [None, None]
    assert "--column blocked=2" in refusal("AB123,\nCD456,\n", replaces=True)


def test_one_refusal_has_every_question_in_a_line_of_its_own():
    text = "Auto,Valid to,Card expiry,Status,Account status,On hold\n7ABC123,1/2/2027,x,odd,late,no"
    wanted = ("plate=Auto", '"Card expiry"', '"On hold"', "odd=deny", "late=deny", "--dates")
    _, *lines = refusal(text).splitlines()
    assert [it in line for it, line in zip(wanted, lines, strict=True)] == [True] * len(wanted)


def test_a_further_column_of_plates_is_proposed_with_the_first():
    assert "--column plate=Plate --column plate=Xyz" in refusal("Plate,Xyz\nAB12XYZ,FG34HIJ")


@pytest.mark.parametrize(
    "name",
    [
        *("Owner Phone Number", "Vehicle Type", "Plate Color", "Created At", "Date of Birth", "#"),
        *("Roll No", "Phone 2", "Wohnung", "Teléfono", "车主姓名", "Newsletter", "owner.name"),
    ],
)
def test_a_harmless_column_needs_no_answer(name):
    file = known(f"Plate,{name}\nA1,2020-01-01")
    assert (file.unused, file.rows[0].group) == ([name], None)


@pytest.mark.parametrize(
    "name",
    [
        *("Car", "Vehicle ID", "Company car", "Guest Registration", "Trailer No", "Plate (old)"),
        *("Date", "Issue date", "Inactive", "Membership", "Name (blocked)", "status_id", "Balance"),
    ],
)
def test_a_name_that_may_mean_plates_or_a_limit_is_not_harmless(name):
    assert f"{name!r} is not understood" in refusal(f"Plate,{name}\nA1,7")


@pytest.mark.parametrize("cells", [("yes", "no"), ("x", ""), ("1", "0"), ("\N{CHECK MARK}", "")])
def test_a_harmless_column_of_yes_and_no_is_unknown(cells):
    assert "access=Resident" in refusal("Plate,Resident\nA1,{}\nA2,{}".format(*cells))


def test_numbers_and_unrelated_answers_are_harmless():
    assert denials("Plate,Floor,Breakfast\nA1,0,no\nA2,1,yes") == [None, None]


def test_each_column_of_yes_and_no_has_its_own_sense():
    text = "Plate,Revoked,Paid\nA1,yes,yes\nA2,no,no\nA3,no,yes"
    assert "--column blocked=Revoked if yes blocks it" in refusal(text)
    assert denials(text, "blocked=Revoked", "access=Paid") == [True, True, False]


@pytest.mark.parametrize("name", ["reason", "Grund", "Motivo", "причина"])
def test_a_reason_without_a_column_of_access_may_belong_to_a_block(name):
    text = f"plate,{name}\nA1,damaged the gate"
    assert "add --deny if it does, or --column reason=" in refusal(text)
    assert denials(text, is_denied=True) == [True]
    assert denials(text, f"reason={name}") == [None]


@pytest.mark.parametrize("text", ["plate,Remarks\nA1,checked", "plate,list,reason\nA1,whitelist,a"])
def test_other_notes_and_stated_access_need_no_answer(text):
    assert asked(text) == ""


def test_a_cell_beyond_the_header_fails_its_row_until_its_column_has_a_field():
    text = "Plate,Name\nA1,Ann\nA2,Bob,blocked\n"
    assert known(text).rows[1].reason == "A2: the header has no name for the cell in column 3"
    assert denials(text, "access=3") == [None, True]
    assert denials("Plate,Name\nA1,Ann\n", "ignore=3") == [None]


def test_dates_that_contradict_the_chosen_order_are_named():
    file = known("Plate,Until\nA1,01/02/2027\nA2,13/02/2027", dates="month-first")
    assert [it.code for it in file.warnings] == ["date_order_differs"]


@pytest.mark.parametrize(
    ("header", "second"),
    [
        ("Plate,Country,Plate 2,Country 2", "F"),
        ("Plate 1,Country 1,Plate 2,Country 2", "F"),
        ("Plate,Country,Plate,Country", "F"),
        ("Plate,Country,Plate 2,Nationality", "D"),
    ],
)
def test_each_plate_has_its_own_country(header, second):
    found = plates(f"{header}\n7ABC123,D,8DEF456,F")
    assert [it.plate.partition(REGION_MARK)[2] for it in found] == ["D", second]


@pytest.mark.parametrize(
    ("header", "flags"),
    [("Expiry Date,Expiry Time", ()), ("End date,End time", ()), ("a,b", ("until=b", "until=a"))],
)
def test_a_date_and_its_time_are_one_limit(header, flags):
    found = plates(f"Plate,{header}\nA1,2027-01-31,11:00\nA2,2027-01-31,\nA3,never,11:00", *flags)
    ends = [local_ms("2027-01-31T11:00"), local_ms("2027-02-01"), None]
    assert [it.until_ms for it in found] == ends


def test_two_columns_of_weekdays_are_never_a_date_and_its_time():
    assert "'Weekdays' is not understood" in refusal("Plate,Days,Weekdays\nA1,sat,14:00")
