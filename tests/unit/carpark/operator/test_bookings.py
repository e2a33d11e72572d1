"""With ``only_group``, a program changes only its own bookings."""

from itertools import permutations

import pytest

from parkingd.core.cars.tickets import Ticket
from parkingd.core.events.terms import Booking, Terms
from parkingd.errors import UsageError, WireError
from parkingd.formats.documents.document_values import rfc3339
from parkingd.protocol.api.command_parsing import parse_command
from parkingd.protocol.api.commands import ForgetPlate, MoveTicket, UnlistPlate
from parkingd.protocol.api.outcomes import Change, ErrorCode, Failure
from parkingd.protocol.replication.rerecording import _body_of
from parkingd.protocol.values.limits import PERIODS_MAX
from parkingd.protocol.wire import checks
from tests.sim.models.entrances import Entrances
from tests.support.ruled_lots import enter, lot_with
from tests.support.scripted import Stage
from tests.support.tickets import PLATE, Diary, add, codes, items

REGIONAL = f"{PLATE}\N{MODIFIER LETTER TRIANGULAR COLON}D"


def left_out(diary, change):
    values = (it.values for it in change.warnings if it.code == "booking_left_out")
    return [(it["cause"], *map(diary.number, (it["from_ms"], it["until_ms"]))) for it in values]


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_a_booking_fills_only_the_free_time_and_names_the_rest(admission):
    a, b = map(Diary, Stage().found("a", "b", admission=admission))
    a.add(-9, 3, group="season", holder="Example Ltd", permit="P17")
    a.add(5, 6, access="deny")
    before = dict(a.box.node.state.plate_list.entries)
    assert left_out(a, a.book(1, 8)) == [("other_group", 1, 3), ("block", 5, 6)]
    assert b.days() == "sshhXhh.."
    (item,) = items(b.box)
    assert {(it["holder"], it["permit"]) for it in item["later"]} == {("", "")}
    span = {"valid_from": rfc3339(a.ms(1)), "until": rfc3339(a.ms(8))}
    assert item["bookings"] == [{"group": "hotel", **span, "is_complete": False}]
    assert b.book(1, 8).created == ()
    assert b.cancel(1).warnings == ()
    assert a.box.node.state.plate_list.entries == before
    assert codes(a.cancel(1)) == ["booking_not_found"]


@pytest.mark.parametrize(
    ("fields", "cause"),
    [
        ({}, "other_group"),
        ({"group": "staff", "days": "sat", "zone": "UTC UTC0"}, "other_group"),
        ({"group": "hotel", "access": "deny"}, "block"),
        ({"plate": REGIONAL, "access": "deny"}, "block"),
        ({"plate": REGIONAL, "group": "season"}, "other_group"),
    ],
)
def test_a_booking_within_another_entry_changes_nothing(fields, cause):
    a = Diary(*lot_with("a"))
    a.add(-9, 300, **fields)
    change = a.book(1, 3)
    assert (change.created, left_out(a, change)) == ((), [(cause, 1, 3)])
    assert change.what == "nothing is booked for KA314"
    assert (a.cancel(1).created, a.cancel(-9).created) == ((), ())


def test_a_booking_keeps_its_name_after_its_first_piece_has_expired():
    a = Diary(*lot_with("a"))
    a.add(2, 3, group="season")
    a.book(1, 6)
    a.book(6, 8)
    a.go_to(4)
    assert a.book(1, 6).created == ()
    assert codes(a.cancel(3)) == ["booking_not_found"]
    a.cancel(1)
    assert a.days(4) == "..hh.."


def test_a_block_after_the_booking_outlasts_its_retry_and_its_cancellation():
    a = Diary(*lot_with("a"))
    a.book(-1, 6)
    a.add(None, None, access="deny", merge=True)
    assert (a.book(-1, 6).created, a.cancel(-1).created) == ((), ())
    assert enter(a.box, PLATE).reason == "plate_denied"


def test_a_later_block_with_a_region_goes_before_the_booking():
    a = Diary(*lot_with("a"))
    a.book(-1, 6)
    a.add(None, None, access="deny", plate=REGIONAL)
    assert enter(a.box, PLATE).reason == "plate_denied"


@pytest.mark.parametrize("order", [*permutations([(1, 9, "a"), (3, 7, "b"), (4, 5, "c")])])
def test_the_later_start_has_the_shared_time_and_a_cancellation_returns_it(order):
    a = Diary(*lot_with("a"))
    for first, end, note in order:
        a.book(first, end, reason=note)
    assert a.days(field="reason") == "aabcbbaa."
    assert not any(a.book(first, end, reason=note).created for first, end, note in order)
    a.cancel(3)
    assert a.days(field="reason") == "aaacaaaa."
    a.cancel(1)
    assert a.days(field="reason") == "...c....."


def test_a_booking_moves_and_the_retry_changes_nothing():
    a = Diary(*lot_with("a"))
    a.book(1, 3)
    assert a.book(5, 7, period_ms=a.ms(1)).warnings == ()
    assert a.book(5, 7, period_ms=a.ms(1)).created == ()
    assert a.days() == "....hh..."
    a.book(5, 6)
    assert a.days() == "....h...."


def test_an_end_in_the_past_ends_only_that_booking():
    a = Diary(*lot_with("a"))
    a.book(-3, 3)
    a.add(5, 7, group="season")
    assert codes(a.book(-3, -1)) == ["entry_expired"]
    assert a.days() == "....ss..."


def test_an_expired_ticket_returns_after_the_cancellation():
    a = Diary(*lot_with("a"))
    a.add(-3, -1, group="season", holder="Example Ltd")
    a.book(-5, 3)
    assert a.days() == "hh......."
    a.cancel(-5)
    assert [it["holder"] for it in items(a.box)] == ["Example Ltd"]


def test_an_ordinary_period_of_the_group_is_named_by_its_stored_start():
    a = Diary(*lot_with("a"))
    a.add(-3, 6, group="HOTEL")
    a.book(2, 3)
    assert a.days() == "HhHHH...."
    assert codes(a.cancel(-2)) == ["booking_not_found"]
    a.cancel(-3)
    assert a.days() == ".h......."


@pytest.mark.parametrize(
    ("edit", "rest"),
    [({"reason": "room 4"}, "........."), ({"group": "vip"}, "vvv......")],
)
def test_an_edited_booking_is_cancelled_unless_it_has_left_the_group(edit, rest):
    a = Diary(*lot_with("a"))
    a.book(1, 4)
    a.add(None, None, merge=True, period_ms=a.ms(1), **edit)
    a.cancel(1)
    assert a.days() == rest


@pytest.mark.parametrize("is_booked_last", [False, True])
@pytest.mark.parametrize("first", [-1, 2])
@pytest.mark.parametrize(
    ("end", "fields", "expected"),
    [
        (None, {"access": "deny"}, "XXXXXXXXX"),
        (4, {"access": "deny"}, "XXXhh...."),
        (300, {"group": "season"}, "sssssssss"),
    ],
)
def test_a_booking_yields_to_an_entry_from_across_a_partition(
    end, fields, expected, first, is_booked_last
):
    a, b = map(Diary, lot_with("a", "b"))
    stage = a.box.stage
    stage.partition("a")
    writes = [lambda: a.book(first, 6), lambda: b.add(None, end, **fields)]
    for write in reversed(writes) if is_booked_last else writes:
        write()
        stage.pass_ms(100)
    stage.heal()
    stage.pass_ms(5_000)
    assert a.days()[:3] == b.days()[:3] == expected[:3]
    a.book(first, 6)
    assert a.days() == expected
    a.cancel(first)
    assert a.days() == expected.replace("h", ".")


def test_a_booking_and_its_cancellation_do_not_restore_a_ticket_that_was_blocked_meanwhile():
    a, b = map(Diary, lot_with("a", "b"))
    stage = a.box.stage
    a.add(4, 300, group="season")
    stage.pass_ms(500)
    stage.partition("a")
    b.add(None, None, access="deny")
    stage.pass_ms(100)
    a.book(-1, 2)
    a.book(2, 3)
    a.cancel(2)
    stage.heal()
    stage.pass_ms(5_000)
    assert a.days() == b.days() == "XXXXXXXXX"


def test_a_cancellation_that_is_recorded_again_leaves_the_other_periods():
    a = Diary(*lot_with("a"))
    a.add(-9, 3, group="season")
    a.book(4, 6)
    replica, events = a.box.node._shared.replica, []
    mint = replica.mint
    replica.mint = lambda *args: events.append(mint(*args)) or events[-1]
    a.cancel(4)
    assert _body_of(replica.state, events[0]) is None


def test_too_many_pieces_are_refused_but_a_retry_and_a_cancellation_are_not():
    a = Diary(*lot_with("a"))
    for first in range(1, PERIODS_MAX + 1):
        a.book(first, first + 1)
    refusal = add(a.box, 30, 31, Failure, only_group="hotel")
    assert refusal.code == ErrorCode.LIST_FULL
    assert (a.book(1, 2).created, a.cancel(2).warnings) == ((), ())


def test_a_booking_survives_an_import_of_the_export_and_a_new_plate(tmp_path):
    a = Diary(*lot_with("a"))
    a.add(-9, 3, group="season")
    a.book(1, 6)
    desk, file = Entrances(a.box), tmp_path / "list.csv"
    rows = [f"{PLATE},{it['group']},{it['valid_from']},{it['until']},new" for it in _parts(a)]
    file.write_text("\n".join(["plate,group,from,until,reason", *rows]))
    desk.ctl("list", "import", file, "--group", "hotel", "--replace")
    a.box.ask(MoveTicket(PLATE, "M77"), Change)
    assert a.box.ask(UnlistPlate("M77", a.ms(1), "hotel"), Change).warnings == ()
    assert [(it["group"], it["reason"]) for it in _parts(a)] == [("season", "new")]


def _parts(diary):
    (item,) = items(diary.box)
    return [item, *item["later"]]


def test_forget_erases_a_booking():
    a = Diary(*lot_with("a"))
    a.book(1, 6)
    a.box.ask(ForgetPlate(PLATE, 1), Change)
    assert items(a.box) == []


def test_the_command_line_and_http_have_the_argument():
    a = Diary(*lot_with("a"))
    desk, (start, end) = Entrances(a.box), (rfc3339(a.ms(it)) for it in (1, 3))
    desk.ctl("list", "add", PLATE, "--only-group", "hotel", "--from", start, "--until", end)
    assert desk.http("list_remove", plate=PLATE, only_group="spa", period=start)["created"] == []
    desk.http("list_add", plate=PLATE, only_group="spa", valid_from=start)
    assert a.days() == "hhsssssss"
    desk.ctl("list", "remove", PLATE, "--only-group", "hotel", "--from", start)
    assert a.days() == "..sssssss"


@pytest.mark.parametrize(
    ("verb", "args"),
    [
        ("list_remove", {}),
        ("list_remove", {"period_ms": 1, "only_group": ""}),
        ("list_add", {}),
        ("list_add", {"valid_from_ms": 1, "only_group": " "}),
        ("list_add", {"valid_from_ms": 1, "access": "deny"}),
        ("list_add", {"valid_from_ms": 1, "group": "season"}),
        ("list_add", {"valid_from_ms": 1, "merge": True}),
        ("list_add", {"valid_from_ms": 1, "replace": True}),
    ],
)
def test_a_request_that_names_no_booking_or_could_change_more_is_refused(verb, args):
    with pytest.raises(UsageError, match="only_group"):
        parse_command(verb, {"plate": PLATE, "only_group": "hotel", **args})


@pytest.mark.parametrize(
    "copy", [{"is_denied": True}, {"group": "season"}, {"from_ms": 9}, {"until_ms": None}]
)
def test_a_mark_that_was_copied_to_another_period_does_not_count(copy):
    piece = Ticket(until_ms=20, group="hotel", from_ms=10, booking=Booking("Hotel", 10, 20))
    assert (piece.booked, piece._replace(**copy).booked) == (piece.booking, None)


def test_the_mark_is_an_appended_term():
    terms = Terms(10, booking=Booking("hotel", 10, None))
    assert terms.packed == (10, "", "", "", "", "", ("hotel", 10, None))
    assert checks.terms(terms.packed) == terms
    with pytest.raises(WireError):
        checks.terms((*terms.packed[:-1], ("hotel", "soon", None)))


@pytest.mark.parametrize("has_ticket", [False, True])
@pytest.mark.parametrize(("end", "expected"), [(9, "ssssssss."), (4, "sss.hh...")])
@pytest.mark.parametrize("is_file", [False, True])
def test_a_ticket_takes_no_start_from_a_booking(has_ticket, end, expected, is_file, tmp_path):
    a, file = Diary(*lot_with("a")), tmp_path / "list.csv"
    if has_ticket:
        a.add(None, 3, group="season")
    a.book(5, 7)
    if is_file:
        file.write_text(f"plate,until\n{PLATE},{rfc3339(a.ms(end))}")
        Entrances(a.box).ctl("list", "import", file, "--group", "season", "--replace")
    else:
        a.add(None, end, group="season", merge=True)
    assert a.days() == expected
    a.cancel(5)
    assert a.days() == expected.replace("h", ".")


def test_a_new_end_without_a_group_renews_the_ticket_and_not_the_booking():
    a = Diary(*lot_with("a"))
    a.add(None, 3, group="season")
    a.book(5, 7)
    a.add(None, 9, merge=True)
    a.cancel(5)
    assert a.days() == "ssssssss."


@pytest.mark.parametrize(("has_ticket", "expected"), [(False, "....vv..."), (True, "vv..hh...")])
def test_a_new_group_alone_gives_no_more_time(has_ticket, expected):
    a = Diary(*lot_with("a"))
    if has_ticket:
        a.add(None, 3, group="season")
    a.book(5, 7)
    a.add(None, None, group="vip", merge=True)
    assert a.days() == expected
