"""`list_rows` with ``change`` drops and adds whole entries, as the office and imports do."""

import pytest

from parkingd.carpark.operator.list_rows import ENTRY_CHANGED
from parkingd.core.cars.tickets import Ticket
from parkingd.core.events.kinds import ACCESS_ALLOWED, Listing
from parkingd.core.events.terms import Terms
from parkingd.formats.documents.document_values import entry_item
from tests.support.list_desk import remarks, table
from tests.support.tickets import PLATE


def exchange(desk, dropped, added):
    rows = [
        {"plate": PLATE, **entry_item(it), "change": change}
        for change, entries in (("drop", dropped), ("add", added))
        for it in desk.parsed(entries)
    ]
    return desk.node.http("list_rows", rows=rows)


@table("before dropped added after", """
    a ..9, a ..5, block | a ..9 | a ..20 | a ..5, a ..20, block
    a holder=Ann | | a ..5 | a ..5, a holder=Ann
    a days=sat, block | a days=sat | | block
    block, block source=file:/x | block source=file:/x | | block
    | | block source=file:/x | block source=file:/x
    block source=explicit | block | block ..5 | block ..5
    block source=file:/x | block source=file:/x | block ..5 source= | block ..5
    a 1..3 | a ..-1 | a ..9 | a ..9, a 1..3
    booking h 1..5 | h 1..5 | booking h 2..4 reason=x | booking h 2..4 reason=x
    booking h 1..5 | h 1..5 | h 2..4 | h 2..4
    booking h 1..5 | h 1..5 | booking h 1..6 | h 1..6
    booking h 1..5 | h 1..5 | booking b 1..5 | b 1..5
    booking h 1..9 | h 1..9 | h 5..7, booking h 1..3 | booking h 1..3, h 5..7
    a 2..9, booking h 1..5 | a 2..9, h 1..5 | booking h 2..4, a 3..9 | booking h 2..4, a 3..9
    booking h 1..5 | | h 1..5 | booking h 1..5
""")  # fmt: skip
def test_rows_exchange_exactly_their_entries_and_only_once(desk, before, dropped, added, after):
    assert exchange(desk.store(before), dropped, added)["failed"] == []
    again = exchange(desk, dropped, added)
    assert (again["accepted"], again["failed"], desk.entries()) == (0, [], after)


@pytest.mark.parametrize("added", ["a ..20", ""])
def test_the_rows_of_a_plate_fail_if_their_entry_was_changed_meanwhile(desk, added):
    done = exchange(desk.store("a ..9 holder=Ann"), "a ..9", added)
    assert {it["reason"] for it in done["failed"]} == {ENTRY_CHANGED}
    assert (done["accepted"], done["skipped"], desk.entries()) == (0, 0, "a ..9 holder=Ann")


def test_a_plain_row_with_the_end_of_a_future_ticket_applies_at_once(desk):
    row = {"plate": PLATE, "group": "a", "until": desk.dated("@30")}
    desk.store("a 20..30").node.http("list_rows", rows=[row])
    assert desk.entries() == "a ..30, a 20..30"


@table("before added cancelled after", """
    booking h 1..5 | booking h 2..4 | 1.. |
    booking h 1..9, booking h 4..9 | booking h 5..8, booking h 2..7 | 4.. | booking h 2..7
    booking b 3..9, booking h 1..9 | booking h 4..8 | 1.. |
""")  # fmt: skip
def test_a_changed_booking_keeps_the_start_that_names_it(desk, before, added, cancelled, after):
    exchange(desk.store(before), before, added)
    assert desk.after(f"remove --only-group h {cancelled}") == after


def test_a_changed_ticket_keeps_the_terms_of_a_later_version(desk):
    state, terms = desk.box.node.state, Terms(block_source="person", unknown=(7,))
    desk.box.node._shared.replica.mint(Listing(PLATE, ACCESS_ALLOWED, terms=terms), 0)
    exchange(desk, "..", "block, a")
    found = {it._replace(block_source="") for it in state.plate_list.tickets(PLATE, 0)}
    assert found == {Ticket(True), Ticket(group="a", unknown=(7,))}


@table("before dropped added codes", """
    | | a ..-1 | plates_expired
    a ..-1, block | block | |
    a ..-1 | | block |
    a days=sat | a days=sat | |
    | | a days=sat | schedule_zone
    | | a 1..2 days=sat | schedule_zone days_outside_period
    | | a ..-1 days=sat | schedule_zone plates_expired
    a 1..2 days=sat | | b |
    block | | a | blocks_stay
    a ..9 | a ..9 | a ..5 | access_shortened dates_changed
""")  # fmt: skip
def test_rows_warn_only_of_the_entries_that_they_add(desk, before, dropped, added, codes):
    assert remarks(exchange(desk.store(before), dropped, added)) == codes.split()


@pytest.mark.parametrize(
    ("dropped", "reason"),
    [("block", "block lifted"), ("a", "entry removed"), ("a, block", "entry removed")],
)
def test_the_journal_says_what_the_rows_have_dropped(desk, dropped, reason):
    exchange(desk.store("a, b, block"), dropped, "")
    assert [it.reason for it in desk.box.lines("unlisted")] == [reason]


@pytest.mark.parametrize(
    ("before", "fields", "after"),
    [
        ("a ..9 holder=Ann, a 20..30", {}, "b ..9 holder=Ann, a 20..30"),
        ("a ..9 holder=Ann, a 20..30", {"merge": True}, "b ..9 holder=Ann, b 20..30"),
        ("a ..9 holder=Ann", {"access": "deny"}, "a ..9 holder=Ann, block b holder=Ann"),
        ("b ..-1 holder=Ann", {}, "b holder=Ann"),
        ("b ..-1 holder=Ann", {"merge": True}, "b ..-1 holder=Ann"),
    ],
)
def test_a_row_without_change_keeps_the_fields_that_it_omits(desk, before, fields, after):
    desk.store(before).node.http("list_rows", rows=[{"plate": PLATE, "group": "b", **fields}])
    assert desk.entries() == after


@pytest.mark.parametrize(("count", "codes"), [(5, []), (6, ["permit_shared"])])
def test_rows_warn_if_many_plates_share_a_permit_and_take_no_placeholder(desk, count, codes):
    rows = [{"plate": f"A{it}", "permit": "Staff"} for it in range(count)]
    done = desk.node.http("list_rows", rows=[*rows, {"plate": "unknown"}])
    assert (remarks(done), done["accepted"]) == (codes, count)
