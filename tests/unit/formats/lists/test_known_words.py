"""A car gets a ticket only if every word and every mark of its row is understood."""

import pytest

from parkingd.formats.lists.known_terms import PlateRow
from parkingd.formats.lists.questions import WORDS_ASKED_MAX
from parkingd.formats.lists.records import BadRow
from tests.support.workbooks import workbook
from tests.unit.formats.lists.reading import asked, denials, known, plates, refusal


def fates(data, *columns, **options):
    """A letter for each row: T for a ticket, B for a block, ? for a failure, - if it is skipped."""
    letters = {PlateRow: "T", BadRow: "?"}
    rows = known(data, *columns, **options).rows
    return "".join("B" if it[2:3] == (True,) else letters.get(type(it), "-") for it in rows)


@pytest.mark.parametrize(
    ("name", "usual", "odd"),
    [
        ("Status", "active", "resting"),
        ("Status", "paid", ""),
        ("Status", "paid", "paid?"),
        ("Blocked", "no", "no (?)"),
        ("Access", "x", ""),
        ("Access", "yes", "None"),
        ("Active", "1", "N/A"),
        ("Blocked", "no", "perhaps"),
        ("Einfahrt", "erlaubt", "nicht erlaubt"),
        ("Standing", "ok", "arrears"),
        ("Type", "Resident", "Abandoned"),
        ("Type", "North wing", "No parking"),
        ("Customer class", "Staff", "Xyz"),
        ("Permit", "P 17", "Staff"),
        ("Permit", "A-17", "2020-12-31"),
        ("Country", "D", "Germany"),
        ("Notes", "checked", "valid to 31/12/2020"),
        ("Notes", "bay 12-14", "ends 1 March"),
        ("Notes", "second key", "Season 2024"),
        ("Visit notes", "calls ahead", "contract cancelled"),
        ("Name", "Black", "Bob (moved out)"),
        ("Bay", "12", "no"),
    ],
)
def test_an_unknown_word_fails_only_its_row_until_it_is_explained(name, usual, odd):
    text = f"Plate,{name}\nA1,{usual}\nA2,{odd}\nA3,{usual}\n"
    file = known(text)
    assert fates(text) == "T?T"
    assert file.rows[1].reason.startswith("A2: ")
    assert [(it.column, lines) for it, lines in file.questions.lines.items()] == [(name, [3])]
    for meaning, expected in (("allow", "TTT"), ("deny", "TBT"), ("ignore", "T-T")):
        assert fates(text, words=(f"{odd}={meaning}",)) == expected
    assert fates(text, f"ignore={name}") == "TTT"


@pytest.mark.parametrize(
    ("cells", "expected"),
    [
        ("blocked,", "BT"),
        ("suspended,", "?T"),
        ("blocked,xyz,", "B?T"),
        ("blocked,active,", "BT?"),
        (",", "TT"),
        ("blocked,xyz,active,-", "B?T?"),
    ],
)
def test_an_empty_status_lets_a_car_in_only_if_no_word_does(cells, expected):
    rows = (f"A{number},{it}\n" for number, it in enumerate(cells.split(",")))
    assert fates("Plate,Status\n" + "".join(rows)) == expected


@pytest.mark.parametrize(
    ("text", "columns"),
    [
        ("Status\nA1,xyz\nA2,", ()),
        ("Active\nA1,", ()),
        ("Xyz\nA1,", ("access=Xyz",)),
        ("Access\nA1,None", ()),
    ],
)
def test_a_file_whose_rows_are_all_questioned_is_refused(text, columns):
    assert "=deny" in refusal(f"Plate,{text}", *columns)


def test_a_blocked_row_needs_no_other_word_but_its_region():
    assert fates("Plate,Blocked,Type,Notes\nA1,yes,Xyz,since 2020\nA2,no,,") == "BT"
    assert fates("Plate,Blocked,Country\nA1,yes,Germany\nA2,no,") == "?T"


@pytest.mark.parametrize("odd", ["xyz,", "active,soon"])
def test_no_other_row_of_a_failed_plate_is_imported(odd):
    assert fates(f"Plate,Status,Until\nAB 123,active,\nAB123,{odd}\nCD456,active,\n") == "??T"


def test_the_groups_of_the_car_park_are_understood_unless_they_are_limits():
    text = "Plate,Group\nA1,Bakery\nA2,Suspended\nA3,Staff\n"
    assert fates(text) == "??T"
    assert fates(text, groups=["bakery", "Suspended"]) == fates(text, "group=Group") == "T?T"
    assert asked(text).count("--column group=Group") == 1


@pytest.mark.parametrize(("name", "cell"), [("Permit", "Staff"), ("Country", "Germany")])
def test_a_word_that_a_flag_allows_is_neither_a_permit_nor_a_region(name, cell):
    (row,) = plates(f"Plate,{name}\nA1,{cell}", words=(f"{cell}=allow",))
    assert (row.plate, row.terms.permit) == ("A1", "")


def test_a_list_that_replaces_a_group_is_not_a_group_itself():
    flags = {"defaults": PlateRow(0, "", None, None, "staff", None), "replaces": True}
    rows = plates("Plate,List\nA1,whitelist\nA2,blacklist", **flags)
    assert [(it.group, it.is_denied) for it in rows] == [("staff", False), ("staff", True)]


def test_a_chosen_note_takes_any_text_but_can_still_block():
    assert denials("Plate,Xyz\nA1,blocked\nA2,stolen in 2020", "reason=Xyz") == [True, None]


def test_a_chosen_holder_blocks_only_by_a_flag():
    text, columns = "Plate,First,Last\nA1,Deny,X\nA2,Y,Sperre", ("holder=Last", "holder=First")
    assert [it.terms.holder for it in plates(text, *columns)] == ["X Deny", "Sperre Y"]
    assert denials(text, *columns, words=("Sperre=deny",)) == [None, True]


@pytest.mark.parametrize(
    "text",
    [
        "Plate,Name,Status\nA1,Ann,blocked\nA2,blocked,ok",
        "Plate,Status\nA1,blocked\nBlocked cars\nA2,ok",
    ],
)
def test_a_word_does_not_unblock_where_it_was_clear(text):
    assert fates(text, words=("blocked=allow",)) == "BT"


def test_a_code_that_is_explained_for_one_column_stays_a_block_in_another():
    text = "Plate,Status,Held\nA1,1,0\nA2,ok,1"
    assert fates(text, "blocked=Held") == "?B"
    assert fates(text, "blocked=Held", words=("1=allow",)) == "TB"


def test_a_further_column_of_notes_is_proposed_beside_a_chosen_one():
    said = asked("Plate,Xyz,Notes\nA1,a,since 2020\nA2,b,", "reason=Xyz")
    assert "--column reason=Notes" in said


def test_tags_are_proposed_only_for_cells_that_may_be_tags():
    assert "tag=Auto" in refusal("Name,Auto\nAnn,0007730211\nBob,0007730212")
    assert "tag=Auto" not in refusal("Name,Auto\nAnn,KA-PI 314\nBob,M-XY 907")


def test_two_known_names_make_a_header_even_beside_a_number():
    assert fates("Plate,Name,17\nA1,Ann,") == "T"


def test_a_plate_is_no_remark_because_it_contains_a_limit():
    assert fates("Plate\nSTOLEN1\nAB123 stolen\nCD456") == "T?T"


@pytest.mark.parametrize(
    ("name", "cell", "code"),
    [
        ("Hours", "9-5", "hours_pass_midnight"),
        ("Expires", "15/11/2563", "end_far_ahead"),
        ("Blocked", "#DIV/0!", "cell_error"),
    ],
)
def test_an_improbable_or_lost_value_fails_its_row(name, cell, code):
    good, bad = known(f"Plate,{name}\nA1,\nA2,{cell}\n").rows
    assert (type(good), bad.reason.code) == (PlateRow, code)


def test_the_questions_about_one_column_are_limited():
    rows = "".join(f"A{n},xyz{n}\n" for n in range(WORDS_ASKED_MAX + 5))
    file = known(f"Plate,Status\n{rows}B1,ok\n")
    assert len(file.questions.lines) == WORDS_ASKED_MAX
    assert sum(isinstance(it, BadRow) for it in file.rows) == WORDS_ASKED_MAX + 5


# --- marks -------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("text", "word"),
    [
        ("Name,Plate\nAnn,A1\n\nOld ones,\nBob,A2\n", "Old ones"),
        ("Name,Plate\nAnn,A1\nFormer residents,\nBob,A2\n", "former"),
        ("Plate,Name\nA1,Ann\nGONE AWAY\nA2,Bob\n", "GONE AWAY"),
        ("Plate\nA1\nBlacklist\nA2\n", "blacklist"),
        ("Plate\nA1\n# moved away\nA2\n", "moved away"),
        ("Plate,Blocked\nA1,no\nOld ones\nPlate,Blocked\nA2,no\n", "Old ones"),
        ("Plate,Holder,Until\nA1,Flat 1,2020-03-31\nA2,,\n", "only-a-car"),
    ],
)
def test_a_mark_applies_to_the_rows_below_it(text, word):
    assert fates(text) == "T?"
    for meaning, expected in (("allow", "TT"), ("deny", "TB"), ("ignore", "T-")):
        assert f"{word}={meaning}" in asked(text).replace('"', "")
        assert fates(text, words=(f"{word}={meaning}",)) == expected


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ("A1|Staff|A2|Floor 2|A3", "TTT"),
        ("A1|Blacklist|A2|Whitelist|A3", "T?T"),
        ("A1|Former residents|A2|Floor 2|A3", "T??"),
    ],
)
def test_a_usual_heading_needs_an_answer_only_below_an_unusual_one(lines, expected):
    assert fates("Plate\n" + lines.replace("|", "\n")) == expected


def test_a_person_without_a_car_is_no_heading():
    assert fates("Name,Plate\nAnn,A1\nBob Sample,\nCy,A2\n") == "T-T"


@pytest.mark.parametrize(
    ("rows", "expected"),
    [
        ("AB12CDE,Flat 1,,yes\nFG34HIJ,,,\nKL56MNO,Flat 2,,no\nPQ78RST,,,", "B?TT"),
        ("AB12CDE,Flat 1,,yes\nFG34HIJ,Flat 2,,", "BT"),
        ("AB12CDE,,,yes\nFG34HIJ,,,", "BT"),
    ],
)
def test_a_bare_row_is_questioned_only_below_a_fuller_one_with_a_limit(rows, expected):
    assert fates(f"Plate,Holder,Valid until,Blocked\n{rows}") == expected


@pytest.mark.slow
def test_a_further_sheet_is_read_when_its_name_is_explained():
    data = workbook([["Plate"], ["AB123"], ["CD456"]], [["Read me"]], [["CD456"], ["EF789"]])
    file = known(data.getvalue())
    assert [it.plate for it in file.rows if isinstance(it, PlateRow)] == ["AB123"]
    assert "(sheet 'S3')" in file.rows[0].reason
    assert sorted(fates(data.getvalue(), words=("S3=deny",))) == list("BBTT")
    assert fates(data.getvalue(), words=("S3=ignore",)) == "TT"


def test_a_flag_for_cells_does_not_block_every_row_through_a_title():
    text, name = "Plate,Status\nA1,active", "active and suspended.csv"
    assert f'--word "{name}"=allow' in refusal(text, words=("suspended=deny",), name=name)
    assert denials(text, words=("suspended=deny", f"{name}=allow"), name=name) == [None]
    assert denials("Plate\nA1", words=("suspended=deny",), name="suspended.csv") == [True]


def test_opposite_headings_have_answers_of_their_own():
    text = "Plate\nA1\nNot blocked\nA2\nBlocked cars\nA3"
    assert fates(text, words=("blocked=deny",)) == "T?B"
    assert fates(text, words=("blocked=deny", "Not blocked=allow")) == "TTB"


def test_a_note_that_blocks_one_car_does_not_answer_for_the_title():
    assert fates("Plate,Notes\nA1,stolen\nA2,drove off\n", name="blacklist.csv") == "B?"


def test_a_taught_word_does_not_answer_for_the_title():
    assert "--deny" in refusal("Plate,Status\nA1,open", words=("open=allow",), name="blacklist.csv")
    assert denials("Plate,Status\nA1,allow", name="blacklist.csv") == [False]


@pytest.mark.parametrize("last", ["A2,Bob", "A2", "AB1", "Bo"])
def test_a_short_last_row_fails_only_without_a_line_end(last):
    text = f"Plate,Holder,Until\nA1,Ann,\n{last}"
    assert known(text).rows[1].reason.code == "row_cut_off"
    assert "?" not in fates(f"{text}\n")
