"""Which entry of a plate decides, what the responses say about it, and the limits of the list."""

import pytest

from parkingd.carpark.api.commands import (
    ForgetPlate,
    LetIn,
    ListPlates,
    MoveTicket,
    ReadLot,
    SetGroupSpaces,
)
from parkingd.carpark.api.list_arguments import ListRow, entry_row
from parkingd.carpark.api.outcomes import Change, ImportResult, Lot
from parkingd.errors import UsageError
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.replication.rerecording import _listing
from parkingd.protocol.values.limits import ENTRIES_MAX
from tests.support.list_desk import remarks, table
from tests.support.ruled_lots import enter, lot_with, seen_by_a_lane
from tests.support.scripted import Stage
from tests.support.tickets import PLATE, add, codes, items, span

FACTS = {"group": "season", "reason": "bay 12", "permit": "P17", "holder": "Example Ltd"}


@table("entries days", """
    a ..3, b 3..5, a 7.. | aabb..aaa
    a ..8, b 2..4 | aaaaaaa..
    a ..4, b 2..8 | abbbbbb..
    a ..8, b 3..8 | aabbbbb..
    b, a | aaaaaaaaa
    a 3..5, booking h 1..9 | hhaahhhh.
    a days=mon-fri, b ..9 days=fri,sat | aaaab.aaa
    a days=mon-fri, booking h 4..7 | aaaahhaaa
    a, block 3..5 | aaXXaaaaa
    a, block days=sat | aaaaXaaaa
    a, block ..3 region=D | XXaaaaaaa
    a region=D, block ..3 | XXaaaaaaa
    a, b ..3 region=D | aaaaaaaaa
    booking h 1..5, b ..3 region=D | bbhh.....
""")  # fmt: skip
def test_any_block_denies_and_otherwise_one_ticket_decides(desk, entries, days):
    """Day 1 is a Tuesday."""
    assert desk.store(entries).days() == days


def test_a_returning_car_with_an_expired_ticket_gets_in_after_a_plain_add(desk):
    desk.store("a -9..-1").node.ctl("set", "admit", "known")
    assert enter(desk.box, PLATE).decision == "denied"
    desk.do("add")
    assert (enter(desk.box, PLATE).decision, desk.days()) == ("admitted", "aaaaaaaaa")


@table("entries later", """
    a ..2 holder=Ann, a 2..3, a 3..9 | a 3..9
    a ..1, a 1..2, booking h 2..3, booking h 5..7 | a 1..2, booking h 5..7
    a ..2, block ..3, block 5.. | a ..2, block 5..
    booking h 1..2, booking h 2..3 | booking h 2..3
""")  # fmt: skip
def test_of_its_expired_entries_a_plate_keeps_only_the_last_ticket(desk, entries, later):
    desk.store(entries).go_to(4)
    assert desk.entries() == later


@table("entries state day following", """
    | unlisted | |
    a | valid | |
    a ..3, b 3..5 | valid | 5 | expired
    a 2..5 | not_begun | 2 | valid
    a ..-1 | expired | |
    a, block ..3 | blocked | 3 | valid
    a, block 30.. region=D | valid | 30 | blocked
    a days=sat | outside_hours | 5 | valid
    a days=mon-fri | valid | 5 | outside_hours
    a days=mon-fri, b days=sat,sun | valid | |
    a ..90 days=mon-fri, b ..90 days=sat,sun | valid | 90 | expired
    a days=sat, block days=sat | outside_hours | 5 | blocked
""")  # fmt: skip
def test_the_outlook_is_a_cars_state_and_its_next_change(desk, entries, state, day, following):
    desk.store(entries).node.http("list_add", plate="M77")
    found = desk.node.http("list", plate="ka-314")
    until = desk.dated(f"@{day}") if day else None
    assert found["outlook"] == {"state": state, "until": until, "next_state": following or None}
    assert [it["plate"] for it in found["items"]] == [it for it in desk.listed() if it != "M77"]


@table("before command what deciding", """
    a ..9 | add --group b ..20 | KA314 is known, of the group b, until the end of 2026-10-10 UTC
        | allow b
    a | add --deny 2.. | KA314 is denied, of the group a, from 2026-09-23 00:00 UTC without an end
        | allow a
    block | add --permit P
        | KA314 is known, with the permit P (one car at a time); a block denies the car now | deny
    block region=D | add --deny --reason x | KA314 is denied | deny
    | add --days sat --zone UTC | KA314 is known, sat (UTC) |
    a ..9 | add -9..-5 | nothing was changed | allow a
    a | add --group a | KA314 is known, of the group a | allow a
    a, block | unblock | removed 1 block (without an end) | allow a
    a, b -3.. | remove -3.. | removed 1 ticket (of the group b) | allow a
    a, b, block | remove | removed 2 tickets and 1 block; KA314 is not on the list any more |
    a, block | move M77 | M77 has the entries of KA314, which stays blocked | deny
""")  # fmt: skip
def test_a_response_has_all_entries_and_marks_the_one_that_decides(
    desk, before, command, what, deciding
):
    done = desk.store(before).do(command)
    marked = [f"{it['access']} {it['group']}".strip() for it in done["entries"] if it["decides"]]
    assert (done["what"], ", ".join(marked)) == (what, deciding)
    plate = "M77" if command.startswith("move") else PLATE
    listed = desk.node.http("list", plate=plate)["items"]
    assert len(done["entries"]) == sum(1 + len(it["later"]) for it in listed)


def test_the_terminal_shows_the_entries_of_a_response_as_a_table(desk):
    _, out, _ = desk.store("staff").node.run(*desk.words("add --deny"), "--output=table")
    header, block, ticket = (it.split() for it in out.split("\n\n")[-1].splitlines())
    assert (header[0], header[-1], "entries" in out) == ("PLATE", "DECIDES", False)
    assert (block[1], block[-1], ticket[1], "now" in ticket) == ("deny", "now", "allow", False)


@table("before command codes", """
    a ..9 | add 9..20 |
    a 30..90 holder=Ann | add ..9 --group b |
    a ..9, a -1..20 | add ..5 --from @-1 | access_shortened dates_changed
    a ..9, b ..20 | add ..5 --group a |
    a ..9 | add ..-1 | entry_expired access_shortened dates_changed
    a | add --days sat | details_replaced
    a holder=Ann | add --merge --holder '' | details_replaced
    a holder=Ann | add --holder Bob |
    a | add --deny |
    block 5..9 | add ..6 | blocks_stay
    block 5..9 | add ..5 |
    block | add --region D | blocks_stay
    a days=mon-fri | add 5..6 | days_outside_period
    a days=mon-fri | add 5..6 --days sat |
    a | move M77 |
""")  # fmt: skip
def test_a_write_warns_of_what_it_takes_away_or_leaves_without_effect(desk, before, command, codes):
    assert remarks(desk.store(before).do(command)) == codes.split()


@table("before command reasons", """
    a, block | remove | None
    a, b | remove --group a | entry removed
    a, block | unblock | block lifted
    block | unblock | None
    a, block 3.. | remove 3.. | block lifted
    a, booking h 1..3 | remove --only-group h 1.. | booking cancelled
    a, block | move M77 | moved
    a | add ..5 |
""")  # fmt: skip
def test_the_journal_gives_a_reason_if_the_plate_keeps_entries(desk, before, command, reasons):
    desk.store(before).do(command)
    assert ", ".join(str(it.reason) for it in desk.box.lines("unlisted")) == reasons


@pytest.mark.parametrize(("kind", "flag", "other"), [("a", "", "--deny"), ("block", "--deny", "")])
def test_a_plate_has_250_entries_of_each_kind_and_all_can_be_removed(desk, kind, flag, other):
    peer = desk.box.stage.box("b", 2).start(knows=["a"])
    desk.store(", ".join(f"{kind} {it}..{it + 1}" for it in range(1, ENTRIES_MAX)))
    assert desk.do(f"add {flag} 300..301; add {flag} 400..401")["code"] == ErrorCode.LIST_FULL
    assert len(desk.do(f"add {flag} --merge 300..302; add {other}")["entries"]) == 251
    desk.box.stage.pass_ms(8_000)
    assert len(peer.node.state.plate_list.entries) == 251
    desk.do("remove")
    desk.box.stage.pass_ms(1_000)
    assert items(desk.box) == items(peer) == []


@pytest.mark.parametrize("group", "ab")
def test_importing_two_tickets_is_idempotent(group):
    (a,) = lot_with("a")
    tickets = span(a, -300, 20) | {"group": "a"}, span(a, 20, 385) | {"group": group}
    command = ListPlates(tuple(entry_row(line, PLATE, it) for line, it in enumerate(tickets, 1)))
    first, second = a.ask(command, ImportResult), a.ask(command, ImportResult)
    assert (first.accepted, first.warnings, second.accepted, second.warnings) == (2, (), 0, ())


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_a_ticket_moves_to_another_plate_with_all_its_fields(admission):
    a, b = Stage().found("a", "b", admission=admission)
    add(a, end=20, **FACTS)
    add(a, 30, 385, group="b")
    a.track(PLATE)
    (old,) = items(a)
    assert codes(a.ask(MoveTicket("ka-314", "m 77"), Change)) == ["old_car_inside"]
    (new,) = items(b)
    assert new == old | {"plate": "M77", "time": new["time"]}


def test_a_move_names_the_details_of_the_expired_entry_that_it_replaces(desk):
    desk.store("a").add(None, -1, plate="M77", holder="Example Ltd")
    assert remarks(desk.do("move M77")) == ["details_replaced"]


def test_a_replacing_write_names_what_is_lost(desk):
    add(desk.box, end=100, **FACTS)
    assert add(desk.box, end=30, replace=True).warnings == (
        "the request takes away 70 days of access, the holder 'Example Ltd', the group 'season',"
        " the reason 'bay 12', the permit 'P17' from KA314",
        "KA314 is now valid until the end of 2026-10-20 UTC;"
        " it was valid until the end of 2026-12-29 UTC",
    )


def test_period_names_the_entry_to_edit_and_a_retry_changes_no_other(desk):
    desk.store("a, b 30..40 holder=Ann, block 70.. source=file:/x")
    desk.add(50, 60, period_ms=desk.ms(30))
    assert desk.add(50, 60, Failure, period_ms=desk.ms(30)).code == ErrorCode.NOT_LISTED
    desk.add(None, None, group="c", period_ms=0)
    desk.add(None, 80, period_ms=desk.ms(70))
    assert desk.entries() == "c, b 50..60 holder=Ann, block 70..80 source=file:/x"


def test_access_or_a_group_tells_apart_the_entries_with_one_start(desk):
    desk.store("a, b, block")
    for unclear in ({}, {"access": "allow"}):
        assert desk.add(None, 9, Failure, period_ms=0, **unclear).code == ErrorCode.USAGE
    desk.add(None, 5, period_ms=0, access="deny")
    desk.add(None, 9, period_ms=0, group="b")
    assert desk.entries() == "block ..5, b ..9, a"


def test_a_parked_car_changes_its_group_when_the_next_ticket_begins():
    (a,) = lot_with("a")
    a.ask(SetGroupSpaces("b", 5, None), Change)
    add(a, group="a")
    add(a, group="b", valid_from_ms=a.now.wall_ms + 3_000)
    enter(a, PLATE)
    assert a.ask(ReadLot(), Lot).groups[0].inside == 0
    a.stage.pass_ms(3_000)
    assert a.ask(ReadLot(), Lot).groups[0].inside == 1


@pytest.mark.parametrize("lost", [0, 1])
def test_a_repair_restores_one_entry_without_covering_the_other(lost):
    (a,) = lot_with("a")
    add(a, end=20)
    add(a, 30, 385)
    state = a.node.state
    dot, entry = list(state.plate_list.entries.items())[lost]
    assert _listing(state, entry) is None
    state.plate_list.drop(dot)
    assert _listing(state, entry).covers == ()


@pytest.mark.parametrize("first", ["OLD0", "OLD9"])
def test_the_entry_that_expired_first_gives_way(first, monkeypatch):
    monkeypatch.setattr("parkingd.carpark.operator.list_writes.LISTED_MAX", 3)
    (a,) = lot_with("a")
    for plate, end in (("OLD1", -1), (first, -9), (PLATE, 20)):
        add(a, end=end, plate=plate)
    assert add(a, 30, 385).warnings == ()
    assert add(a, plate="NEW1").warnings[0].endswith(f"were removed: {first}")
    done = a.ask(ListPlates((ListRow(1, "NEW2"), ListRow(2, "OLD1"))), ImportResult)
    assert [it.line for it in done.failed] == [1]
    assert [it["plate"] for it in items(a)] == [PLATE, "NEW1", "OLD1"]


def test_forget_erases_every_entry():
    a, b = lot_with("a", "b")
    add(a, end=20, **FACTS)
    add(a, 30, 385, **FACTS)
    done = a.ask(ForgetPlate(PLATE, 2), Change)
    assert "found: its entry in the list of known plates, 2 lines of the journal;" in done.what
    assert (codes(done), codes(b.ask(ForgetPlate(PLATE, 0), Change))) == ([], ["nothing_found"])
    a.stage.pass_ms(1_000)
    assert items(a) == items(b) == []


def test_a_lane_sees_neither_holder_nor_note_and_passing_the_block_warns():
    (a,) = lot_with("a")
    add(a, access="deny", **FACTS)
    denial = enter(a, PLATE)
    assert denial.hint == "bay 12"
    assert not any(FACTS[it] in seen_by_a_lane(denial) for it in ("reason", "holder"))
    warnings = a.ask(LetIn(PLATE, 1, None), Change).warnings
    assert warnings == ("KA314 is denied in the list of known plates",)


def test_rereads_of_a_denied_car_are_one_denial():
    (a,) = lot_with("a", admit="known", reread=10)
    for pause_ms in (4_000, 4_000, 4_000, 11_000, 1_000):
        assert enter(a, PLATE).reason == "unknown_plate"
        a.stage.pass_ms(pause_ms)
    assert len(a.lines("denied")) == 2


def test_keep_rest_excludes_replace(desk):
    with pytest.raises(UsageError, match="keep_rest"):
        desk.add(None, 9, keep_rest=True, replace=True)
