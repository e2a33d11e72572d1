"""What each command names (docs/reference/tickets.md), in the notation of `list_desk`."""

import pytest

from tests.support.list_desk import table
from tests.support.tickets import PLATE

CHANGE = "before command after"


@table(CHANGE, """
    | add | ..
    | add --group a ..9 | a ..9
    a ..9 holder=Ann days=sat | add --reason x | a ..9 holder=Ann reason=x days=sat
    a ..9, b 1..5, c -1..5 | add --permit P | a ..9 permit=P, c -1..5 permit=P, b 1..5
    a ..9, b ..5 | add --group B --permit P | B ..5 permit=P, a ..9
    a ..9, booking h -1..5 | add --permit P | a ..9 permit=P, booking h -1..5
    a ..9, booking h -1..5 | add --group h --permit P | a ..9, booking h -1..5 permit=P
    a ..9, block ..5 | add --permit P | block ..5, a ..9 permit=P
""")  # fmt: skip
def test_add_changes_the_given_fields_of_the_running_tickets(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    a -9..-1 holder=Ann permit=P | add | a holder=Ann permit=P
    a -9..-1 holder=Ann | add ..5 | a ..5 holder=Ann
    a 9..30 holder=Ann | add ..5 | a ..5 holder=Ann, a 9..30 holder=Ann
    a 9..30 | add ..20 | a ..20, a 9..30
    a holder=Ann | add --group b ..2 | b ..2, a holder=Ann
    booking h -1..5 holder=Ann | add ..9 | ..9, booking h -1..5 holder=Ann
    booking h 3..5 holder=Ann | add --group h ..4 | h ..4 holder=Ann, booking h 3..5 holder=Ann
    block a holder=Ann | add ..9 | ..9, block a holder=Ann
""")  # fmt: skip
def test_add_without_a_running_ticket_adds_one_that_applies_at_once(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    a ..9, a 9..20 | add 9.. --permit P | a ..9, a 9..20 permit=P
    a ..9, a 9..20 | add 9..30 | a ..9, a 9..30
    a ..30 holder=Ann | add 5..6 --days sat | a ..30 holder=Ann, a 5..6 holder=Ann days=sat
    a -9..30 | add -5..9 | a -9..30, a -5..9
    a ..9 | add 20.. | a ..9, a 20..
    a ..9, b 9..20 | add 12..14 | a ..9, b 9..20, b 12..14
""")  # fmt: skip
def test_from_names_the_ticket_with_exactly_that_start_or_adds_one(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    a ..9, a -1..20 | add ..5 | a ..5, a -1..5
    a ..9, a -1..20 | add ..12 | a ..9, a -1..12
    a ..9, a -1..20 | add ..30 | a ..9, a -1..30
    a ..9, b ..20 | add ..30 --permit P | a ..9 permit=P, b ..30 permit=P
    a ..9, b ..20 | add ..12 | a ..9, b ..12
    a ..9, b ..20 | add ..5 --group b | b ..5, a ..9
    a ..9, a 9..20 | add ..5 | a ..5, a 9..20
    a ..9, booking a 9..20 | add ..5 | a ..5, booking a 9..20
""")  # fmt: skip
def test_until_shortens_the_tickets_of_one_group_or_extends_the_last(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    a ..9 holder=Ann reason=x permit=P days=sat | add --deny
        | a ..9 holder=Ann reason=x permit=P days=sat, block a holder=Ann
    a ..9, b 9..20 | add --deny ..5 | block a ..5, a ..9, b 9..20
    a ..9, b 9..20 | add --deny 9..12 | a ..9, block b 9..12, b 9..20
    block reason=x | add --deny ..5 | block ..5, block reason=x
    block source=explicit | add --deny | block
    block source=file:/status | add --deny | block, block source=file:/status
""")  # fmt: skip
def test_deny_adds_a_block_with_only_the_holder_and_the_group(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    a ..9, a 20..30 | add --merge --permit P | a ..9 permit=P, a 20..30 permit=P
    a ..-1 | add --merge --permit P | a ..-1 permit=P
    a ..-1, booking h 1..3 | add --merge ..9 | a ..9, booking h 1..3
    a ..3, booking h 5..7 | add --merge --group b | b ..3, booking h 5..7
    a ..9, b ..5 | add --merge --group b --permit P | b ..5 permit=P, a ..9
    a ..9, block ..5 | add --merge --permit P | block ..5, a ..9 permit=P
    a ..9 holder=Ann | add --merge --holder '' --until '' | a
    a ..9, a 20..30 | add --merge --until '' | a ..9, a 20..
    a ..30 | add --merge 9.. --permit P | a ..30, a 9..30 permit=P
    a ..9 holder=Ann | add --merge 9..30 | a ..9 holder=Ann, a 9..30 holder=Ann
    block ..-1 | add --merge ..9 | ..9
""")  # fmt: skip
def test_merge_also_names_the_tickets_that_are_not_running(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    booking h 1..3 | add --merge --holder Ann | booking h 1..3 holder=Ann
    booking h -3..-1 | add --merge --holder Ann | booking h -3..-1 holder=Ann
    booking h 1..3 | add --merge --group b | b 1..3
    booking h 1..3 | add --merge ..2 | booking h 1..2
    booking h 1..3 | add --merge ..9 | h 1..9
    booking h 1..3 | add --merge --group b ..9 | b ..9, booking h 1..3
    booking h 1..3 | add --merge 5..9 | booking h 1..3, 5..9
""")  # fmt: skip
def test_merge_gives_a_guest_no_time_that_it_does_not_mention(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    a ..9, a 9..20, a 20..30, a 40..50 | add --merge ..5 | a ..5, a 40..50
    a ..9, a 9..20, a 20..30 | add --merge ..12 | a ..9, a 9..12
    a ..9, a 9..20 | add --merge ..9 | a ..9, a 9..20
    a ..9, b 9..20 | add --merge ..5 | a ..5, b 9..20
    a ..9, a 9..20 holder=Bob | add --merge ..5 | a ..5, a 9..20 holder=Bob
""")  # fmt: skip
def test_an_earlier_end_with_merge_removes_the_renewals(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    a, block reason=x | add --merge --deny ..5 | block ..5 reason=x, a
    block ..3, block 5..9 | add --merge --deny --reason x | block ..3 reason=x, block 5..9
    block ..3, block 5..9 | add --merge --deny 5..7 | block ..3, block 5..7
    block ..9 | add --merge --deny 3.. | block ..9, block 3..
    block ..-1 reason=x | add --merge --deny | block
    a ..9 days=sat | add --merge --deny | a ..9 days=sat, block a
    booking h -1..3 | add --merge --deny | block h, booking h -1..3
    block source=file:/x | add --merge --deny ..5 | block ..5, block source=file:/x
""")  # fmt: skip
def test_merge_with_deny_changes_the_block_of_a_person_or_adds_one(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    a ..30 | add --keep-rest ..5 --permit P | a ..5 permit=P, a ..30
    a 5..30 | add --keep-rest --merge 5..6 | a 5..6, a 5..30
    block | add --keep-rest --merge --deny ..5 | block ..5, block
""")  # fmt: skip
def test_keep_rest_always_adds_an_entry(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    a ..9 holder=Ann, b 9..20, block 3..5 | add --replace ..30 | ..30, block 3..5
    a ..9, b ..20, booking h 1..3 | add --replace --group c 5..6 | c 5..6
    a, block ..5, block source=file:/x | add --replace --deny 7..9
        | a, block source=file:/x, block 7..9
    a ..9 holder=Ann, b 9..20 | add --merge --replace 5..40 | a 5..40 holder=Ann
    a ..9, a -1..20 | add --replace --group a ..30 | a ..30
    a ..9, a 12..20, b 9..20 | add --merge --replace ..5 | a ..5
    a ..9, b 9..20, c 30..40 | add --merge --replace ..12 --group b | a ..9, b 9..12
    a ..9, b ..20, booking h 3..9 | add --merge --replace ..5 | a ..5, b ..5, booking h 3..5
    block ..9, block -1..20 | add --merge --replace --deny ..5 | block ..5, block -1..5
""")  # fmt: skip
def test_replace_removes_the_other_entries_of_its_kind(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    a, booking h 1..3, block, block source=file:/x, b region=D | remove |
    a ..9, a 9..20, b, block a | remove --group A | b, block a
    .., a | remove --no-group | a
    a, a region=D | remove --group a --region D | a
    a region=D, a region=F | remove --region D | a region=F
    a ..9, a 9..20, block ..5 | remove 9.. | block ..5, a ..9
    a, block -3.. | remove -3.. | a
    a -9..9, b 20..30 | remove -1.. | b 20..30
    a -9..-5, booking h 3..5 | remove -1.. | booking h 3..5
    a -9..-5, booking h -2..3 | remove -1.. | a -9..-5
    block a 3.., block b 3.. | remove 3.. |
    a 3..5, b 3..9 | remove 3.. --group b | a 3..5
    a 3..5, block 3..5 region=D | remove 3.. | block 3..5 region=D
    a 3..5 region=D | remove 3.. |
""")  # fmt: skip
def test_remove_takes_all_entries_or_those_of_a_group_or_a_start(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table(CHANGE, """
    a, block, block 5.. source=file:/x, block region=D | unblock | a
    block region=D, block region=F | unblock --region D | block region=F
    a 5..9, block ..3, block 5..9 | unblock 5.. | block ..3, a 5..9
""")  # fmt: skip
def test_unblock_lifts_all_blocks_of_the_car_or_that_of_a_start(desk, before, command, after):
    assert desk.store(before).after(command) == after


@table("before command reason", """
    a ..9, b ..20 | add ..5 | may mean several
    a 9..20 | add --merge ..5 | would expire before it begins
    a ..9 | add --merge 9.. | would expire before it begins
    block | add --merge --holder Ann | no ticket to change
    block ..5, block ..9 | add --merge --deny --reason x | may mean several blocks
    a, block | remove -1.. | both a ticket and a block
    a 3..5, block 3..5 | remove 3.. | both a ticket and a block
    a, b | remove -1.. | may mean several
    a, booking h -2..3 | remove -1.. | may mean several
    a | remove 5.. | no such entry
    a, block b | remove --group b | no such entry
    | remove | KA314 is not on the list
    a | unblock | KA314 has no block
    a -5..9, block | unblock -5.. | no such entry
    a region=D, a region=F | move M77 | listed with several regions
    a | move KA314 | on the list already
    | move M77 | KA314 is not on the list
    a | move unknown | unknown
""")  # fmt: skip
def test_a_command_that_names_nothing_or_too_much_is_refused(desk, before, command, reason):
    assert reason in desk.store(before).refusal(command)


@table("before refused advice command after", """
    a ..9, b ..20 | add ..5 | its group | add ..5 --group b | b ..5, a ..9
    .., b | remove -1.. | its group | remove -1.. --no-group | b
    a -5.., a -3..9, b | remove -1.. | its exact start | remove -3.. | b, a -5..
    block ..5, block ..9 | add --merge --deny ..7 | --deny --replace | add --deny --replace ..7
        | block ..7
    block ..9, block -2..5 | add --merge --deny ..7 | its exact start | add --merge --deny -2..7
        | block ..9, block -2..7
    block source=file:/x | add --merge --holder Ann | omit --merge and give its end
        | add --holder Ann ..9 | ..9 holder=Ann, block source=file:/x
    block ..9 | add --merge --reason x | a person's block | add --merge --deny --reason x
        | block ..9 reason=x
    a 3..5, block 3..5, block 9.. | remove 3.. | unblock --from | unblock 3.. | a 3..5, block 9..
    a 3..5, block 3..5, a 9.. | remove 3.. | add --group | remove 3.. --group a | block 3..5, a 9..
    a 9..20 | add --merge ..5 | an earlier start | add --merge -1..5 | a -1..5, a 9..20
""")  # fmt: skip
def test_the_advice_of_a_refusal_leads_to_the_meant_entries(
    desk, before, refused, advice, command, after
):
    assert advice in desk.store(before).do(refused)["hint"]
    assert desk.after(command) == after


@table(CHANGE, """
    a, b region=D | move M77 | b region=D
    a, block ..-1 | move M77 |
    a region=D, block | move M77 | block
    a region=D | move KA314 | a
""")  # fmt: skip
def test_move_takes_the_tickets_of_one_spelling(desk, before, command, after):
    assert desk.store(before).after(command) == after


def test_a_plate_with_an_unexpired_entry_takes_no_other_plates_tickets(desk):
    desk.store("a").add(5, 9, plate="M77", access="deny")
    assert "M77 is on the list already" in desk.refusal("move M77")


@pytest.mark.parametrize("plate", ["?", "unknown"])
def test_no_ticket_is_added_for_an_unreadable_plate(desk, plate):
    assert desk.node.http("list_add", plate=plate).code == "invalid_plate"


def test_an_exact_removal_spares_the_other_spelling(desk):
    desk.store("a, block region=D").node.http("list_remove", plate=PLATE, exact=True)
    assert desk.entries() == "block region=D"
