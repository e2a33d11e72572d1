"""With ``only_group``, a program changes only its own bookings."""

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import MoveTicket, UnlistPlate
from parkingd.carpark.api.outcomes import Change
from parkingd.core.cars.tickets import Ticket
from parkingd.core.events.terms import BookedPeriod, Terms
from parkingd.errors import UsageError, WireError
from parkingd.formats.documents.document_values import rfc3339
from parkingd.protocol.replication.rerecording import _body_of
from parkingd.protocol.wire import checks
from tests.sim.models.entrances import Entrances
from tests.support.list_desk import table
from tests.support.ruled_lots import lot_with
from tests.support.scripted import Stage
from tests.support.tickets import PLATE, Diary, codes, items


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_a_booking_is_stored_whole_and_its_cancellation_leaves_the_rest_untouched(admission):
    a, b = map(Diary, Stage().found("a", "b", admission=admission))
    a.add(-9, 3, group="season", holder="Example Ltd", permit="P17")
    a.add(5, 6, access="deny")
    before = dict(a.box.node.state.plate_list.entries)
    assert codes(a.book(1, 8)) == ["blocks_stay"]
    assert b.days() == "sshhXhh.."
    (item,) = items(b.box)
    (booking,) = (it for it in item["later"] if it.get("is_booking"))
    assert (booking["holder"], booking["permit"]) == ("", "")
    span = {"valid_from": rfc3339(a.ms(1)), "until": rfc3339(a.ms(8))}
    assert item["bookings"] == [{"group": "hotel", **span, "is_complete": True}]
    assert b.book(1, 8).created == ()
    assert b.cancel(1).warnings == ()
    assert a.box.node.state.plate_list.entries == before
    assert codes(a.cancel(1)) == ["booking_not_found"]


@table("before command after", """
    booking h 1..3 reason=x | add --only-group h 1..5 --holder Ann | booking h 1..5 holder=Ann
    booking h 1..9 | add --only-group h 3..5 | booking h 1..9, booking h 3..5
    H 1..9, a 1..9 | add --only-group h 1..3 | booking h 1..3, a 1..9
    a -3..-1 holder=Ann | add --only-group h -5..3; remove --only-group h -5.. | a -3..-1 holder=Ann
    H -3..6 | remove --only-group h -3.. |
    H -3..6 | remove --only-group h -2.. | H -3..6
    a 1..3, block h 1..4 | remove --only-group h 1.. | a 1..3, block h 1..4
    booking h 1..3 region=D | remove --only-group h 1.. | booking h 1..3 region=D
    booking h 1..3 | add --merge --group b; remove --only-group h 1.. | b 1..3
""")  # fmt: skip
def test_a_request_names_only_the_groups_ticket_with_its_start(desk, before, command, after):
    assert desk.store(before).after(command) == after


def test_a_booking_keeps_its_name_after_its_start_has_passed(desk):
    desk.book(1, 6)
    desk.go_to(4)
    assert desk.book(1, 6).created == ()
    assert codes(desk.cancel(3)) == ["booking_not_found"]
    assert (desk.cancel(1).what, desk.entries()) == ("the booking of KA314 is cancelled", "")


def test_a_booking_moves_and_the_retry_changes_nothing():
    a = Diary(*lot_with("a"))
    a.book(1, 3)
    assert a.book(5, 7, period_ms=a.ms(1)).what == (
        "the booking of KA314 is valid from 2026-09-26 00:00 UTC until the end of 2026-09-27 UTC"
    )
    assert a.book(5, 7, period_ms=a.ms(1)).created == ()
    assert a.days() == "....hh..."
    a.book(5, 6)
    assert a.days() == "....h...."


def test_an_end_in_the_past_ends_only_that_booking():
    a = Diary(*lot_with("a"))
    a.book(-3, 3)
    a.add(5, 7, group="season")
    done = a.book(-3, -1)
    assert (done.what, codes(done)) == ("nothing is booked for KA314", ["entry_expired"])
    assert a.days() == "....ss..."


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
    assert a.days() == b.days() == expected
    a.cancel(first)
    assert a.days() == expected.replace("h", ".")


def test_a_cancellation_that_is_recorded_again_leaves_the_other_entries():
    a = Diary(*lot_with("a"))
    a.add(-9, 3, group="season")
    a.book(4, 6)
    replica, events = a.box.node._shared.replica, []
    mint = replica.mint
    replica.mint = lambda *args: events.append(mint(*args)) or events[-1]
    a.cancel(4)
    assert _body_of(replica.state, events[0]) is None


def test_a_booking_survives_an_import_of_the_export_and_a_new_plate(tmp_path):
    a = Diary(*lot_with("a"))
    a.add(-9, 3, group="season")
    a.book(1, 6)
    desk, file = Entrances(a.box), tmp_path / "list.csv"
    rows = [f"{PLATE},{it['group']},{it['valid_from']},{it['until']},new" for it in _parts(a)]
    file.write_text("\n".join(["plate,group,from,until,note", *rows]))
    desk.ctl("list", "import", file, "--group", "hotel", "--replace")
    a.box.ask(MoveTicket(PLATE, "M77"), Change)
    assert a.box.ask(UnlistPlate("M77", a.ms(1), "hotel"), Change).warnings == ()
    assert [(it["group"], it["reason"]) for it in _parts(a)] == [("season", "new")]


def _parts(diary):
    (item,) = items(diary.box)
    return [item, *item["later"]]


def test_the_command_line_and_http_have_the_argument():
    a = Diary(*lot_with("a"))
    desk, (start, end) = Entrances(a.box), (rfc3339(a.ms(it)) for it in (1, 3))
    desk.ctl("list", "add", PLATE, "--only-group", "hotel", "--from", start, "--until", end)
    assert desk.http("list_remove", plate=PLATE, only_group="spa", period=start)["created"] == []
    desk.http("list_add", plate=PLATE, only_group="spa", valid_from=start)
    assert len(items(a.box)[0]["bookings"]) == 2
    desk.ctl("list", "remove", PLATE, "--only-group", "hotel", "--from", start)
    assert [it["group"] for it in items(a.box)[0]["bookings"]] == ["spa"]


@pytest.mark.parametrize(
    ("verb", "args"),
    [
        ("list_remove", {}),
        ("list_remove", {"period_ms": 1, "only_group": ""}),
        ("list_remove", {"period_ms": 1, "group": "hotel"}),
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
def test_a_mark_that_was_copied_to_another_entry_does_not_count(copy):
    piece = Ticket(until_ms=20, group="hotel", from_ms=10, booking=BookedPeriod("Hotel", 10, 20))
    assert (piece.booked, piece._replace(**copy).booked) == (piece.booking, None)


def test_the_mark_is_an_appended_term():
    terms = Terms(10, booking=BookedPeriod("hotel", 10, None))
    assert terms.packed == (10, "", "", "", "", "", ("hotel", 10, None))
    assert checks.terms(terms.packed) == terms
    with pytest.raises(WireError):
        checks.terms((*terms.packed[:-1], ("hotel", "soon", None)))
