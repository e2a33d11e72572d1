"""What ``--word``, ``--column`` and ``--dates`` change, also if no question has asked for them."""

import pytest

from tests.unit.formats.lists.reading import asked, denials, known, local_ms, plates, refusal

# --- words -------------------------------------------------------------------------------


def test_a_word_that_already_allows_is_not_weakened_by_a_flag_that_says_so() -> None:
    assert denials("Plate,Access\nA1,allow", words=("allow=allow",)) == [False]


def test_a_code_that_is_explained_for_one_column_keeps_its_sense_in_another() -> None:
    text = "Plate,Status,Access\nA1,1,yes\nA2,2,yes"
    assert denials(text, words=("1=deny", "2=allow")) == [True, False]
    assert denials("Plate,Status,Active\nA1,1,1", words=("1=allow",)) == [False]


def test_a_flag_for_empty_cells_does_not_apply_to_the_groups() -> None:
    text = "Plate,Group,Access\nA1,,allow\nA2,staff,"
    assert denials(text, words=("=deny",)) == [False, True]


def test_a_flag_does_not_unblock_what_the_header_says_is_blocked() -> None:
    assert denials("Plate,Blocked\nA1,yes", words=("yes=allow",)) == [True]


def test_a_flag_may_ignore_what_the_header_says_is_blocked() -> None:
    file = known("Plate,Blocked\nA1,yes\nA2,no", words=("yes=ignore",))
    assert [it.plate for it in file.ignored] == ["A1"]


def test_a_word_that_is_explained_for_one_column_allows_in_another_too() -> None:
    text = "Plate,Status,Group\nA1,xyz,\nA2,ok,xyz"
    assert denials(text, words=("xyz=allow",)) == [False, False]


def test_an_ignored_row_has_the_group_of_its_cell() -> None:
    file = known("Plate,Group,Status\nA1,hotel,xyz", words=("xyz=ignore",))
    assert [it.group for it in file.ignored] == ["hotel"]


def test_the_word_of_a_row_without_a_car_needs_no_explanation() -> None:
    assert [it.line for it in known("Plate,Status\nA1,allow\n,xyz").rows] == [2, 3]


def test_a_flag_may_unblock_a_word_in_a_column_that_the_user_has_chosen() -> None:
    text = "Plate,Xyz\nA1,yes\nA2,x"
    assert denials(text, "blocked=Xyz", words=("x=allow",)) == [True, False]


def test_a_flag_can_deny_a_group_that_is_a_number() -> None:
    assert denials("Plate,Group\nA1,7\nA2,staff", words=("7=deny",)) == [True, None]


def test_the_deny_flag_contradicts_a_row_that_only_a_flag_allows() -> None:
    text = "Plate,Status\nA1,xyz\nA2,blocked"
    assert "--deny contradicts" in str(refusal(text, words=("xyz=allow",), is_denied=True))


def test_a_title_is_not_asked_about_if_a_row_is_denied() -> None:
    assert denials("Plate,Blocked\nA1,yes\nA2,", name="blacklist.csv") == [True, None]


# --- columns -----------------------------------------------------------------------------


def test_a_chosen_column_of_plates_replaces_the_detected_one() -> None:
    text = "Plate,Car\nAB12CDE,FG34HIJ"
    assert "'Plate' is not understood" in refusal(text, "plate=Car")
    assert [it.plate for it in plates(text, "plate=Car", "ignore=Plate")] == ["FG34HIJ"]


def test_a_chosen_note_never_lifts_a_block() -> None:
    assert denials("Plate,Xyz\nA1,allow", "reason=Xyz") == [None]


def test_two_chosen_columns_of_dates_are_not_one_limit() -> None:
    (row,) = known("Plate,a,b\nA1,2027-01-31,2027-02-28", "until=a", "until=b").rows
    assert row.reason.code == "not_a_time"


def test_a_chosen_order_of_dates_overrides_the_one_in_the_header() -> None:
    (row,) = plates("Plate,Until (dd/mm/yyyy)\nA1,01/02/2027", dates="month-first")
    assert row.until_ms == local_ms("2027-01-03")


# --- the flags themselves ----------------------------------------------------------------


@pytest.mark.parametrize(
    ("columns", "words", "reason"),
    [
        ((), ("x=allow", "X=deny"), "two meanings"),
        (("group=a", "group=b"), (), "contradicts"),
        (("group=a", "until=A"), (), "contradicts"),
    ],
)
def test_flags_that_contradict_each_other_are_refused(columns, words, reason: str) -> None:
    assert reason in str(refusal("Plate,a,b\nA1,,", *columns, words=words))


def test_a_column_whose_name_is_a_number_is_proposed_by_its_place() -> None:
    assert "--column until=3" in refusal("Plate,Name,1\nA1,Anna,2027-12-31")


@pytest.mark.parametrize(
    ("word", "flag"), [("-xyz", "--word=-xyz=deny"), ("owes $20", "--word 'owes $20'=deny")]
)
def test_a_proposed_word_is_neither_an_option_nor_expanded_by_a_shell(word: str, flag: str) -> None:
    assert flag in refusal(f"Plate,Status\nA1,{word}")


def test_no_proposal_gives_a_chosen_column_or_field_another_meaning() -> None:
    assert "the field ignore" in asked("Plate,Status\nA1,xyz")
    assert "field ignore" not in asked("Plate,Status\nA1,xyz", "access=Status")
    assert "group=Xyz" not in asked("Plate,Abc,Xyz\nA1,staff,qrs", "group=Abc")


@pytest.mark.parametrize("column", ["until=Xyz", "until=3", "ignore=Xyz"])
def test_a_chosen_column_must_be_in_the_file(column: str) -> None:
    assert "no such column" in refusal("Plate,Name\nA1,Ann\n", column)
