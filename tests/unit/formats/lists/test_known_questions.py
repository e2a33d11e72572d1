"""An answer settles one question, and switches no guard off."""

import pytest

from parkingd.core.plates.normalization import REGION_MARK
from parkingd.formats.lists.choices import UnclearList
from tests.unit.formats.lists.reading import denials, known, local_ms, plates, shown


def hint(text, *columns, **options):
    with pytest.raises(UnclearList) as refused:
        known(text, *columns, **options)
    return refused.value.hint


@pytest.mark.parametrize("name", ["Plate {}", "Plate #{}", "KENTEKEN{}", "{}. Kennzeichen"])
def test_numbered_columns_need_no_flag(name):
    text = f"{name.format(1)},{name.format(2)},Blocked\n7ABC123,ZOE,yes"
    assert denials(text) == [True, True]


def test_numbers_may_be_plates_or_tags():
    refusal = hint("Holder,Tarjeta\nFlat 1,10058400")
    assert "--column plate=Tarjeta" in refusal
    assert "--column tag=Tarjeta" in refusal
    assert known("Tarjeta\n10058400").warnings[0].code == "tags_as_plates"


def test_a_repeated_name_is_proposed_by_its_number():
    assert hint("Car,Car\n7XYZ123,8XYZ456").endswith("--column plate=Car --column plate=2")


@pytest.mark.parametrize("cell", ["yes", "x", "#REF!", "2020-01-01", "suspended"])
def test_an_unknown_column_that_may_keep_a_car_out_is_never_silent(cell):
    text = f"Plate,Xyz\n7ABC123,{cell}\n8DEF456,"
    assert cell in shown(text)[1]
    assert [it.code for it in known(text).warnings] == ["unused_columns", "column_in_doubt"]
    assert known(text, "ignore=Xyz").warnings == []


def test_each_column_of_yes_and_no_has_its_own_sense():
    text = "Plate,Revoked,Status paid\nA1,yes,yes\nA2,no,no\nA3,no,yes"
    assert "--column blocked=Revoked" in hint(text)
    assert denials(text, "blocked=Revoked", "access=Status paid") == [True, True, False]
    assert '--word ""=deny' in hint("Plate,Paid\nA1,x\nA2,", "access=Paid")


@pytest.mark.parametrize(
    ("text", "word"),
    [
        ("Plate,Revoked,Access\nA1,no,no", "no=allow"),
        ("Plate,Name,List\nA1,Black,black", "black=allow"),
        ("Plate,Status\nA1,blocked\nFormerly blocked\nA2,", "blocked=allow"),
    ],
)
def test_a_word_does_not_unblock_where_it_was_clear(text, word):
    assert denials(text, words=(word,))[0] is True


def test_a_taught_word_does_not_answer_for_the_title():
    assert "--deny" in hint("Plate,Status\nA1,open", words=("open=allow",), name="blacklist.csv")


def test_a_heading_denies_only_the_rows_below_it():
    assert denials("Plate\nA1\nBlacklist\nA2", words=("blacklist=deny",)) == [None, True]


def test_a_chosen_note_can_still_block():
    text = "Plate,Xyz\nA1,blocked\nA2,stolen in May"
    assert denials(text, "reason=Xyz") == [True, None]
    assert known(text, "reason=Xyz").doubts == {"Xyz": ["stolen in May"]}


def test_a_chosen_holder_blocks_only_by_a_flag():
    text, columns = "Plate,First,Last\nA1,Deny,X\nA2,Y,Sperre", ("holder=First", "holder=Last")
    assert denials(text, *columns) == [None, None]
    assert known(text, *columns).doubts == {"First": ["Deny"], "Last": ["Sperre"]}
    assert denials(text, *columns, words=("Sperre=deny",)) == [None, True]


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


@pytest.mark.parametrize(
    ("rows", "lines"),
    [
        ("AB12CDE,Flat 1,,yes\nFG34HIJ,,,\nKL56MNO,Flat 2,,no\nPQ78RST,,,", ["3"]),
        ("AB12CDE,Flat 1,2020-03-31,\nFG34HIJ,,,", ["3"]),
        ("AB12CDE,Flat 1,,yes\nFG34HIJ,Flat 2,,", []),
        ("AB12CDE,,,yes\nFG34HIJ,,,", []),
    ],
)
def test_merged_cells_that_were_saved_as_text_get_a_warning(rows, lines):
    warnings = known(f"Plate,Holder,Valid until,Blocked\n{rows}").warnings
    assert [it.values["lines"] for it in warnings] == lines


def test_the_first_advice_for_an_error_among_blocks_is_to_correct_it():
    said = hint("Plate,Blocked\nAB12CDE,yes\nFG34HIJ,#DIV/0!")
    assert said.startswith("'#DIV/0!' is a spreadsheet's error or formula: put the value")


def test_an_error_among_words_of_denial_refuses_the_file_under_any_header():
    assert "'#N/A'" in hint("Plate,Xyz\nA1,blocked\nA2,#N/A")


def test_a_column_of_plates_is_proposed_before_one_of_numbers():
    said = hint("Abc,Xyz\n10058400,AB12CDE\n10058411,FG34HIJ")
    assert said.index("plate=Xyz") < said.index("plate=Abc")


def test_the_earlier_of_two_columns_of_dates_is_first_proposed_as_the_start():
    said = hint("Plate,Abc,Xyz\nA1,2027-01-01,2027-12-31")
    assert said.startswith("add --column from=Abc or --column until=Abc")


def test_two_columns_of_weekdays_are_never_a_date_and_its_time():
    assert "leave one out" in hint("Plate,Days,Weekdays\nA1,sat,14:00")
