"""The table shows how each column was read, and with which values cars may come in."""

import json
from collections import Counter

import pytest
from hypothesis import given
from hypothesis import strategies as st

from parkingd.cli.text.column_table import table_lines
from parkingd.formats.lists.choices import RefusedList
from tests.unit.formats.lists.reading import known, shown


def line_of(cells, name="Xyz", *columns, **options):
    """The line of a second column with these cells."""
    rows = (f"ABC{100 + n};{it}" for n, it in enumerate(cells))
    return shown("\n".join((f"Plate;{name}", *rows)), *columns, **options)[1]


def words(count):
    return [f"W{chr(97 + n // 26)}{chr(97 + n % 26)}q" for n in range(count)]


def test_each_column_has_its_meaning_and_one_sentence_explains_the_flag():
    text = "Plate,Type,Colour\nA1,Suspended,red\nA2,Resident,red\nA3,Resident,"
    *table, sentence = table_lines(known(text).table)
    assert table == [
        "the columns, with their values in the 3 rows whose cars may come in:",
        "  Plate, as plate: 'A1', 'A2', 'A3'",
        "  Type, as group: Resident 2, Suspended 1",
        "  Colour, not used: red 2, (empty) 1",
    ]
    assert "--column FIELD=COLUMN" in sentence


def test_only_rows_whose_cars_may_come_in_are_counted():
    rows = ["A1,ok,", "A2,ok,", "A3,blocked,", "A4,late,", "A5,gone,", "A6,ok,soon", ",ok,"]
    text = "\n".join(("Plate,Status,Until", *rows))
    assert shown(text, words=("late=deny", "gone=ignore")) == [
        "Plate, as plate: 'A1', 'A2'",
        "Status, as access: ok 2",
        "Until, as until: (empty) 2",
    ]


@pytest.mark.parametrize(
    "options", [{"is_denied": True}, {"name": "blacklist.csv", "words": ("blacklist=deny",)}]
)
def test_a_file_that_lets_no_car_in_shows_only_the_meanings(options):
    assert table_lines(known("Plate,Xyz\nA1,red", **options).table)[:-1] == [
        "the columns; no row lets a car in:",
        "  Plate, as plate",
        "  Xyz, not used",
    ]


def test_a_file_without_rows_has_no_table():
    assert table_lines(known("").table) == []


def test_cells_that_say_nothing_are_shown_as_typed():
    line = line_of(["Full", "Full", "None", "N/A", "-", ""], "Access", words=("Full=allow",))
    assert line == "Access, as access: Full 2, None 1, N/A 1, - 1, (empty) 1"


@pytest.mark.parametrize("cell", ["None", "N/A", "-", ""])
def test_such_a_cell_can_be_made_to_block(cell):
    line = line_of(["Full", "Full", cell], "Access", words=("Full=allow", f"{cell}=deny"))
    assert line == "Access, as access: Full 2"


def test_a_value_cannot_pass_for_a_count_or_for_two_values_or_move_the_cursor():
    line = line_of(["Lot 1", "Lot 1", "a, b", "(empty)", "\x1b[Ared"], "X\x1bz")
    assert line == r"X\x1bz, not used: 'Lot 1' 2, 'a, b' 1, '(empty)' 1, \x1b[Ared 1"


def test_the_middle_of_many_values_is_cut():
    usual = [it for n, it in enumerate(words(20)) for _ in range(21 - n)]
    line = line_of([*usual, "Suspended", *[""] * 15], "Type")
    assert line.startswith("Type, as group: Waaq 21, (empty) 15, Wajq 12, Wakq 11, ")
    assert line.endswith(", Watq 2, Suspended 1 and 8 more")


def test_a_value_in_five_rows_is_not_cut_for_rarer_ones():
    line = line_of([*["Resident"] * 30, *["Staff"] * 6, *["Suspended"] * 5, *words(12)])
    assert line.startswith("Xyz, not used: Resident 30, Suspended 5, Waaq 1")


def test_equally_rare_values_are_shown_all_or_not_at_all():
    assert line_of(["Resident"] * 30 + words(30)).endswith(", Wbcq 1, Wbdq 1")
    assert line_of(words(30) * 2 + ["Suspended"]) == (
        "Xyz, not used: Waaq 2, Suspended 1 and 29 more"
    )
    assert line_of(["Resident"] * 40 + words(31)) == (
        "Xyz, not used: Resident 40, Waaq, Wabq, Wacq, Wadq and 27 more"
    )


@given(st.lists(st.integers(1, 9), min_size=1, max_size=28))
def test_no_cut_value_is_as_rare_as_a_shown_one_except_the_most_frequent(counts):
    cells = Counter(dict(zip(words(len(counts)), counts, strict=True)), Resident=40)
    rows = (f"ABC{100 + n},{it}" for n, it in enumerate(cells.elements()))
    line = known("\n".join(("Plate,Type", *rows))).table.columns[1]
    first, *rare = line.values
    cut = cells - Counter({it.value: it.count for it in line.values})
    assert (first.value, len(cut)) == ("Resident", line.omitted)
    assert len(rare) >= min(12, len(counts))
    assert all(count > rare[0].count for count in cut.values())


def test_values_that_hardly_repeat_get_examples_and_those_with_a_year_come_first():
    line = line_of([*words(20), "valid until 31/12/2020", *[""] * 30], "Notes")
    assert line == (
        "Notes, as reason: (empty) 30, 'valid until 31/12/2020', Waaq, Wabq, Wacq, Wadq and 16 more"
    )
    assert line_of([*words(6), ""]).endswith("Wadq, Waeq, (empty) 1 and 1 more")


@pytest.mark.parametrize(
    ("cells", "omitted"),
    [([*words(12), "Waaq"], ""), ([*words(13), "Waaq"], "8"), ([*words(13), *["Waaq"] * 11], "")],
)
def test_values_hardly_repeat_if_they_are_many_and_most_cells_are_unique(cells, omitted):
    assert line_of(cells).partition(" and ")[2].removesuffix(" more") == omitted


def test_a_long_value_is_cut_but_keeps_its_year():
    line = line_of(["a" * 50, "b" * 51, "c" * 60 + " until 2020 or so"])
    assert line == f"Xyz, not used: ...{'c' * 39} until 2020..., {'a' * 50}, {'b' * 50}..."


def test_a_word_of_denial_in_a_chosen_text_is_among_the_examples():
    line = line_of([*words(40), "Sperre"], "Xyz", "holder=Xyz")
    assert line.endswith("Waeq, Sperre and 35 more")


def test_a_column_that_is_declared_unused_takes_no_line():
    assert shown("Plate,Xyz,Type\nA1,red,Staff", "ignore=Xyz", "ignore=3") == [
        "Plate, as plate: 'A1'"
    ]


def test_a_column_without_a_name_of_its_own_has_its_number():
    assert shown("7ABC123,red", "plate=1")[1] == "column 2, not used: red"
    assert shown("Plate,Xyz,Xyz\nA1,red,big")[2] == "column 3 (Xyz), not used: big"


def test_tables_share_a_line_and_a_missing_column_counts_as_empty():
    text = "Plate,Type\nABC101,Staff\nType,Plate,Name\nStaff,ABC102,Example Ltd"
    assert shown(text)[1:] == ["Type, as group: Staff 2", "Name, not used: Example Ltd, (empty) 1"]
    cars = [{"plate": "A1", "access": "allow"}, {"plate": "A2"}, {"plate": "A3"}]
    assert shown(json.dumps(cars))[1] == "access, as access: (empty) 2, allow 1"


@pytest.mark.parametrize("header", ["Plate,,Name", "Plate,Xyz,Name"])
def test_a_column_that_is_empty_in_one_table_has_one_line(header):
    text = f"Plate,Xyz\nABC101,allowed\nABC102,allowed\n{header}\nABC103"
    (line,) = (it for it in shown(text) if it.startswith("Xyz"))
    assert line == "Xyz, as access: allowed 2, (empty) 1"


def test_a_column_that_is_empty_in_all_rows_has_its_line():
    assert line_of(["", ""]) == "Xyz, not used: (empty) 2"


@pytest.mark.parametrize("start", ["Auto,Until", "Plate,Until"])
def test_a_refusal_has_the_table(start):
    with pytest.raises(RefusedList) as refused:
        known(f"{start},On hold\n7ABC123,1/2/2027,no\n8DEF456,1/2/2027,yes")
    assert "  On hold, not used: no, yes" in table_lines(refused.value.table)
