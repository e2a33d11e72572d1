"""Overlapping entries meet the other features: partitions, moves, erasure, quotas and tags."""

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import ForgetPlate, MoveTicket
from parkingd.carpark.api.outcomes import Change
from parkingd.protocol.values.lines import MOVED_TO
from tests.support.ruled_lots import enter, lot_with
from tests.support.scripted import Stage
from tests.support.tickets import PLATE, Diary, items

TAG = "RFID04A32B1C"
REGIONAL = f"{PLATE}\N{MODIFIER LETTER TRIANGULAR COLON}D"


def ask(diary, verb, **args):
    return diary.box.ask(parse_command(verb, args), Change)


def with_season_guest_and_block(diary, **season):
    diary.add(-9, 7, group="season", **season)
    diary.add(5, 9, group="guests")
    diary.add(2, 4, access="deny")
    assert diary.days() == "sXXsgggg."


def healed(*diaries):
    stage = diaries[0].box.stage
    stage.heal()
    stage.pass_ms(10_000)
    assert len({it.box.node.state.plate_list.checksum for it in diaries}) == 1


CONCURRENT = {
    "a block and a renewal": (
        lambda a: a.add(1, 2, access="deny"),
        lambda b: b.add(None, 10, group="season"),
        "XXXssssss",
    ),
    "a new block and the lifting of the old one": (
        lambda a: a.add(8, 9, access="deny"),
        lambda b: ask(b, "list_unblock", plate=PLATE),
        "ssssgggX.",
    ),
    "a new block and the removal of the plate": (
        lambda a: a.add(8, 9, access="deny"),
        lambda b: b.remove(),
        ".......X.",
    ),
    "a booking and the removal of a ticket": (
        lambda a: a.book(7, 10),
        lambda b: b.remove(group="guests"),
        "sXXssshhh",
    ),
    "the removals of two tickets": (
        lambda a: a.remove(group="season"),
        lambda b: b.remove(group="guests"),
        ".XX......",
    ),
}


@pytest.mark.parametrize(("at_a", "at_b", "days"), CONCURRENT.values(), ids=CONCURRENT)
def test_concurrent_writes_in_a_partition_all_apply(at_a, at_b, days):
    a, b = map(Diary, lot_with("a", "b"))
    with_season_guest_and_block(a)
    a.box.stage.partition("a")
    at_a(a)
    at_b(b)
    healed(a, b)
    assert a.days() == b.days() == days


def test_two_edits_of_one_ticket_leave_two_tickets_which_the_next_edit_joins():
    a, b = map(Diary, lot_with("a", "b"))
    a.add(None, 5, group="season")
    a.box.stage.partition("a")
    a.add(None, 8)
    b.add(None, 3)
    healed(a, b)
    assert (b.days(), len(items(b.box)[0]["later"])) == ("sssssss..", 1)
    assert len(b.add(None, 2).entries) == 1
    assert a.days() == "s........"


def test_equal_concurrent_blocks_count_once_and_are_lifted_together():
    a, b = map(Diary, lot_with("a", "b"))
    a.add(None, None, group="season")
    a.box.stage.partition("a")
    for diary in (a, b):
        diary.add(None, None, access="deny", reason="stolen")
    healed(a, b)
    assert [it["access"] for it in items(a.box)[0]["later"]] == ["allow"]
    ask(a, "list_unblock", plate=PLATE)
    assert b.days() == "sssssssss"


def test_a_move_takes_every_ticket_and_leaves_both_plates_blocked():
    (a,) = map(Diary, lot_with("a"))
    with_season_guest_and_block(a)
    moved = a.box.ask(MoveTicket(PLATE, "MXY907"), Change)
    assert {(it.plate, it.access, it.group) for it in moved.entries} == {
        ("MXY907", "allow", "season"),
        ("MXY907", "allow", "guests"),
        ("MXY907", "deny", "season"),
    }
    assert a.days() == ".XX......"
    assert [a.period_on(it, "MXY907").is_denied for it in (1, 2, 8)] == [False, True, False]
    (line,) = a.box.lines("unlisted")
    assert (line.reason, dict(line.detail)[MOVED_TO]) == ("moved", "MXY907")


def test_a_move_copies_a_block_that_has_no_region():
    (a,) = map(Diary, lot_with("a"))
    a.add(None, None, plate=REGIONAL, group="season")
    a.add(None, None, access="deny")
    a.box.ask(MoveTicket(PLATE, "MXY907"), Change)
    assert enter(a.box, "MXY907").reason == "plate_denied"
    ask(a, "list_unblock", plate="MXY907")
    assert enter(a.box, "MXY907").group == "season"


def test_forget_erases_every_entry_also_at_a_node_that_was_away():
    a, b = map(Diary, lot_with("a", "b"))
    with_season_guest_and_block(a, holder="Example Ltd")
    for start in range(10, 80):
        a.book(start, start + 2)
    a.box.stage.partition("a")
    b.add(None, None, plate=REGIONAL, access="deny")
    a.box.stage.pass_ms(100)
    a.box.ask(ForgetPlate(PLATE), Change)
    healed(a, b)
    assert items(a.box) == items(b.box) == []
    assert not b.box.node.state.plate_list.entries


def test_only_the_deciding_ticket_gives_the_permit_even_if_it_is_in_use():
    (a,) = map(Diary, lot_with("a", admit="known"))
    a.add(None, 9, group="season", permit="P1")
    a.add(None, 3, group="guests", permit="P2")
    a.add(None, None, plate="PARTNER1", permit="P1")
    a.add(None, None, plate="GUEST22", permit="P2")
    assert enter(a.box, "PARTNER1").reason == "ok"
    assert enter(a.box, PLATE).reason == "permit_in_use"
    a.box.exit("PARTNER1")
    assert [enter(a.box, it).reason for it in (PLATE, "GUEST22")] == ["ok", "ok"]
    assert enter(a.box, "PARTNER1").reason == "permit_in_use"


def test_a_car_counts_for_the_limit_of_the_ticket_that_decides_as_time_passes():
    (a,) = map(Diary, lot_with("a", admit="known"))
    for group in ("season", "guests"):
        ask(a, "set_limit", group=group, limit=1)
        a.add(None, None, plate=f"{group}1", group=group)
    a.add(None, 7, group="season")
    a.add(5, 9, group="guests")
    assert enter(a.box, PLATE).group == "season"
    assert [enter(a.box, it).reason for it in ("SEASON1", "GUESTS1")] == ["group_full", "ok"]
    a.box.exit("GUESTS1")
    a.go_to(5)
    assert [enter(a.box, it).reason for it in ("SEASON1", "GUESTS1")] == ["ok", "group_full"]


@pytest.mark.parametrize("other", [{"access": "deny"}, {"group": "guests"}], ids=str)
def test_a_tag_stands_for_its_holders_plate_whichever_entry_decides(other):
    (a,) = map(Diary, lot_with("a"))
    a.add(None, None, **other)
    a.add(None, 5, group="season", holder="Example Ltd")
    a.add(None, None, plate=TAG, holder="Example Ltd")
    assert a.period_on(1).holder == ""
    assert enter(a.box, TAG).reason == "ok"
    a.box.stage.pass_ms(60_000)
    a.box.exit(PLATE)
    assert a.box.node.state.inside == 0


def test_a_block_of_a_tag_leaves_its_ticket_and_the_holders_plate_alone():
    (a,) = map(Diary, lot_with("a", admit="known"))
    for plate in (PLATE, TAG):
        a.add(None, None, plate=plate, group="season", holder="Example Ltd")
    blocked = a.add(None, None, plate=TAG, access="deny", reason="lost")
    assert [it.values["plates"] for it in blocked.warnings] == [PLATE]
    assert [enter(a.box, it).reason for it in (TAG, PLATE)] == ["plate_denied", "ok"]
    ask(a, "list_unblock", plate=TAG)
    assert enter(a.box, TAG).group == "season"


def test_in_the_mode_strong_the_response_has_the_entries_that_the_round_writes():
    a, b = map(Diary, Stage().found("a", "b", admission="strong"))
    with_season_guest_and_block(a)
    blocked = b.add(None, None, access="deny", reason="stolen")
    assert [(it.reason, it.decides) for it in blocked.entries] == [("stolen", True)] + 3 * [
        ("", False)
    ]
    assert enter(a.box, PLATE).reason == "plate_denied"
    lifted = ask(a, "list_unblock", plate=PLATE)
    assert [(it.group, it.decides) for it in lifted.entries] == [
        ("season", True),
        ("guests", False),
    ]
    assert enter(b.box, PLATE).group == "season"


def test_in_the_mode_strong_simultaneous_writes_of_one_plate_all_apply():
    a, b = map(Diary, Stage().found("a", "b", admission="strong"))
    a.add(None, 3, group="season")
    writes = [
        (a, {"until_ms": a.ms(6)}),
        (a, {"holder": "Example Ltd"}),
        (b, {"access": "deny", "valid_from_ms": a.ms(2), "until_ms": a.ms(3)}),
    ]
    for diary, args in writes:
        diary.box.submit(parse_command("list_add", {"plate": PLATE, **args}))
    a.box.stage.pass_ms(5_000)
    assert a.days() == b.days() == "sXsss...."
    assert (a.days(field="holder"), len(items(b.box)[0]["later"])) == ("EXEEE....", 1)
