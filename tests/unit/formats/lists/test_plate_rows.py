"""What the rows of a file do to one plate (docs/reference/lists.md), in `list_desk`'s notation."""

import pytest

from tests.support.list_desk import remarks, table

CHANGE = "before command after"


@table(CHANGE, """
    a ..9 holder=Ann, a 20..30 | import note/x | a ..9 holder=Ann reason=x, a 20..30 reason=x
    a ..9 holder=Ann reason=x | import note/ | a ..9 holder=Ann
    a ..-1 | import note/x | a ..-1 reason=x
    a ..9, a 9..20 | import until/@5 | a ..5
    a ..9, b 9..20 | import until/@30 | a ..30, b 9..20
    a ..9 holder=Ann | import from,until/@9,@20 | a ..9 holder=Ann, a 9..20 holder=Ann
    a ..30 | import from,permit_id/@9,P | a ..30, a 9..30 permit=P
    a 3..9 | import until/@9/@20 | a 3..9, a 3..20
    block a | import until/@9 | ..9, block a
""")  # fmt: skip
def test_a_row_is_a_merging_add_of_its_cells(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    a ..9, a 9..20 | import until/@9 | a ..9, a 9..20
    a ..9 | import until/@20/@20 | a ..20
    a ..9 | import from,until/,@5/@9,@20 | a ..5, a 9..20
    a ..9, a 9..20 | import until,note/@5,x/@30,y | a ..5 reason=x, a 9..30 reason=y
    a ..9 | import from,until/@-9,@-5/@-5,@20 --group a | a -5..20
    a -5..9 | import from,until/@-9,@-5/@9,@20 --group a | a -5..9, a 9..20
    a -5..9 | import from,until/@-5,@-1/@9,@20 --group a | a 9..20
    a ..9 | import from,until/,@-5/@9,@20 --group a | a ..9, a 9..20
    a ..9 | import until/@-5/@-1 | a ..-1
    a 9..20 | import from,until/@-9,@-1 --group a | a 9..20
""")  # fmt: skip
def test_rows_name_one_ticket_each_and_a_repetition_changes_nothing(desk, before, command, after):
    assert desk.store(before).after(command) == after


@pytest.mark.parametrize("step", [1, -1], ids=["forwards", "backwards"])
@table("before header rows after", """
    | from,until | ,@5/@9,@20 | ..5, 9..20
    a ..9, a 9..20 | until | @5/@30 | a ..5, a 9..30
    a -2..3, a 9.. | from,until | @-2,@6/,@4 | a ..4, a -2..6, a 9..
    a -9..3, a -5..4 | from,until,group | @-5,@6,a/@-7,@5,a | a -7..5, a -5..6
    a -9..3, a -5..4 | from,until,group | @-9,@6,a/@-7,@5,a | a -9..6, a -7..5
""")  # fmt: skip
def test_the_order_of_a_plates_rows_does_not_matter(desk, before, header, rows, after, step):
    lines = "/".join([header, *rows.split("/")[::step]])
    assert desk.store(before).after(f"import {lines}") == after


@table(CHANGE, """
    a -30..2 | import from,until/@-1,@30 --group a | a -1..30
    a -30..9, a -9..20 | import from,until/@-1,@5 --group a | a -9..20, a -1..5
    a 3..9 | import from,until/@-1,@2 --group a | a -1..2, a 3..9
    a ..30 | import from,until/@5,@9 --group a | a ..30, a 5..9
    a -30..2 | import from,until,group/@-1,@30,b | a -30..2, b -1..30
    -30..60 | import from,until/@-1,@5 | -30..60, -1..5
""")  # fmt: skip
def test_within_a_group_all_past_starts_name_the_same_ticket(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    booking h 2..4 | import note/x --group h | booking h 2..4 reason=x
    booking h -3..-1 | import note/x --group h | booking h -3..-1 reason=x
    a ..-1 reason=x, booking a 1..3 | import note/x --group a
        | a ..-1 reason=x, booking a 1..3 reason=x
    booking h 2..4 reason=x | import until/@9 | ..9, booking h 2..4 reason=x
    booking h 2..4 reason=x | import permit_id/P --group a | a permit=P, booking h 2..4 reason=x
    booking h 2..4 | import from,until,group/@2,@4,h | booking h 2..4
    a ..3, booking h 5..7 | import until/@7 | a ..7, booking h 5..7
""")  # fmt: skip
def test_only_a_row_of_its_group_names_a_booking(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    a ..30 holder=Ann | import until/@2 --group b | b ..2, a ..30 holder=Ann
    a ..30 holder=Ann | import group/b | b ..30 holder=Ann
    a ..30 | import group,until/b,@30 | b ..30
    a ..30 | import group,until/b,@40 --group c | b ..40
    a ..-1 | import group,until/b,@-5 | b ..-5
    a ..30 | import group,until/A,@5 | A ..5
    a ..30 | import group,note/,x | ..30 reason=x
""")  # fmt: skip
def test_a_row_regroups_a_ticket_unless_it_is_in_the_files_group(desk, before, command, after):
    assert desk.store(before).after(command) == after


def test_a_row_that_would_take_over_a_ticket_adds_one_with_the_advised_flag(desk):
    assert "--group" in desk.store("a ..30").refusal("import group,until/b,@5")
    assert desk.after("import group,until/b,@5 --group b") == "b ..5, a ..30"


@table("before command reason", """
    a ..30 | import group,until/b,@5 | would shorten a ticket of another group
    a ..30 | import from,until,group/,@5,b/@40,@50,b | would shorten a ticket of another group
    a ..30, b ..20 | import until/@5 | may mean several
    a 9..20 | import until/@5 | would expire before it begins
    a 9..20 | import until/@-1 | would expire before it begins
""")  # fmt: skip
def test_the_rows_of_a_plate_fail_if_one_may_cut_the_wrong_ticket(desk, before, command, reason):
    assert reason in desk.store(before).refusal(command)


@table(CHANGE, """
    a ..9 | import until,access/@5,deny | block a ..5 source=file:/access, a ..9
    a ..9 | import until,days,status/@5,sat,Blocked | a ..9, block a source=file:/status
    a ..9 | import until,access/@5,stolen | a ..9, block a source=file:/access
    | import until,Paid/@5,no --column access=Paid --group B | block B source=file:b/paid
    | import until,status/@5,late --word late=deny | block source=file:/status
    | import holder,permit_id,note,status/Ann,P,x,stolen
        | block holder=Ann reason=x permit=P source=file:/status
    a ..9 | import until,days/@5,sat --deny | block a ..5 days=sat, a ..9
    block ..5 reason=x | import until/@5 --deny | block ..5 reason=x
    block source=file:/status | import status/stolen --deny | block, block source=file:/status
    block | import status/stolen | block, block source=file:/status
    a ..9, a 9..20 | import from,status/,stolen --group a
        | a ..9, block a source=file:a/status, a 9..20
    | import until,status/@5,stolen/@9,allow | ..9, block source=file:/status
""")  # fmt: skip
def test_a_blocked_row_adds_a_block_and_leaves_the_tickets_alone(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    a ..9 | import until,access/@5,deny; import until,access/@9,allow | a ..9
    a | import until,access/@5,deny; import until,access/@3,deny
        | block a ..3 source=file:/access, a
    a | import status/stolen; import STATUS,note/,x | a reason=x
    a | import hold/yes --column blocked=hold; import hold/no --column blocked=hold | a
    | import holder,permit_id,status/Ann,P,stolen; import status/allow | holder=Ann permit=P
    a | import holder,status/Ann,stolen; import status/allow | a
    .. | import note,status/x,stolen; import status/stolen | .., block reason=x source=file:/status
    | import note,status/x,stolen; import status/allow | ..
    a, block | import status/allow | a, block
    a | import status/stolen; add --deny; import status/allow | a, block a
    a | import status/stolen; import access/allow | a, block a source=file:/status
    a | import status/stolen; import note/x | a reason=x, block a source=file:/status
    a | import status/stolen --group a; import status/allow | a, block a source=file:a/status
""")  # fmt: skip
def test_a_file_replaces_and_lifts_only_its_own_blocks(desk, before, command, after):
    assert desk.store(before).after(command) == after


def test_two_long_names_of_columns_are_two_owners(desk):
    first, second = (f"{'x' * 50}{it}" for it in "ab")
    desk.do(f"import {first}/yes --column blocked={first}")
    assert "block" in desk.after(f"import {second}/no --column blocked={second}")
    assert desk.after(f"import {first}/no --column blocked={first}") == ".."


@table(CHANGE, """
    block a holder=Ann source=word | import status/paid --word paid=allow | a holder=Ann
    block a source=word | import status/allow --group A | A
    block a source=word | import status,group/allow,a --group b | a
    block a source=word | import status/allow --group b | b, block a source=word
    block a source=word | import status/ --word late=deny | a
    block a source=word | import note/x | block a source=word, reason=x
    block a source=word | import status/late --word late=deny | block a source=file:/status
    block source=explicit | import status/allow | .., block source=explicit
    block source= | import status/paid --word paid=allow --word late=deny | .., block source=
    block a ..9 reason=x source=explicit | import until,note,status/@9,x,stolen
        | block a reason=x source=file:/status
    block source= | import status/late --word late=deny | block source=file:/status
    block source=explicit | import status/late --word late=deny
        | block source=explicit, block source=file:/status
    block reason=x source= | import status/stolen
        | block reason=x source=, block source=file:/status
    block a source= | import status/stolen --group b
        | block a source=, block b source=file:b/status
    block source=file:/hold | import status/stolen
        | block source=file:/hold, block source=file:/status
""")  # fmt: skip
def test_an_older_block_goes_to_the_file_that_may_have_set_it(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    a ..9, a 20..30, b 20..30, block 3..5 | import from,until/,@9 --group a --replace
        | a ..9, block 3..5, b 20..30
    a ..9, a 20..30 | import until/@9 --group a --replace | a ..9, a 20..30
    booking a 3..5 | import from,until/@7,@9 --group a --replace | a 7..9
    a 3..5 holder=Ann | import from,until/@7,@9 --group a --replace | a 7..9 holder=Ann
    a 4..6 | import from,until/,@0 --group a --replace | a ..0
""")  # fmt: skip
def test_replace_removes_unnamed_tickets_only_if_the_file_has_starts(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table("before rows after", """
    a ..9, booking a 9..20, b ..5, block a | | b ..5, block a
    a, a region=D, block region=F | | block region=F
    a | KA314,,gone |
    a | KA314,,stolen | a, block a source=file:a/status
""")  # fmt: skip
def test_replace_removes_only_the_groups_tickets_of_a_missing_plate(desk, before, rows, after):
    text = f"plate,from,status\nM77,,allow\n{rows}"
    status, _ = desk.store(before).load(text, group="a", replace=True, words=("gone=ignore",))
    assert (status, desk.entries()) == (0, after)


@table("before command codes", """
    block | import status/allow | blocks_stay
    block | import region/D | blocks_stay
    block 9.. | import until/@5 |
    block | import status/stolen |
    | import region,status/D,allow/,stolen | blocks_stay
    block source=file:/status | import status/allow | denial_lifted_by_file
    block source=file:/status | import region,status/D,allow/,allow | denial_lifted_by_file
    block source=file:/access | import until,access/@5,deny | denial_lifted_by_file
    a ..9 | import until/@5 | dates_changed
""")  # fmt: skip
def test_an_import_names_the_blocks_that_stay_and_go(desk, before, command, codes):
    assert remarks(desk.store(before).do(command)) == codes.split()
