"""While a member has version 0.8.0, the list stores timelines. This file goes with
`previous_release`."""

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import ForgetMember, MoveTicket, ReadList
from parkingd.carpark.api.outcomes import Change, ImportResult
from parkingd.core.cars.key_entries import is_independent
from parkingd.core.events.kinds import Setting
from parkingd.core.lot.levels import LEVEL_MIN, level_key
from parkingd.formats.documents.documents import to_wire
from parkingd.protocol.api.outcome import Failure
from tests.support.ruled_lots import lot_with
from tests.support.tickets import PLATE, Diary, codes, items

REGIONAL = f"{PLATE}\N{MODIFIER LETTER TRIANGULAR COLON}D"
WEEKDAYS = {"days": "mon-fri", "zone": "UTC UTC0"}


@pytest.fixture
def a():
    """A node whose only other member is absent with version 0.8.0."""
    box, old = lot_with("a", "old")
    old.kill()
    box.stage.pass_ms(30_000)
    box.node._shared.replica.mint(Setting(level_key(old.replica), LEVEL_MIN, None), box.now.wall_ms)
    return Diary(box)


def stored(diary):
    return list(diary.box.node.state.plate_list.entries.values())


def forget_old_member(diary):
    diary.box.ask(ForgetMember("old"), Change)


def test_a_block_takes_its_time_from_the_ticket(a):
    a.add(None, 8, group="season")
    a.add(3, 5, access="deny")
    assert (a.days(), [it.terms.block_source for it in stored(a)]) == (
        "ssXXsss..",
        ["", "explicit", ""],
    )
    assert a.add(3, 5, access="deny").created == ()
    forget_old_member(a)
    a.add(None, None, access="deny", reason="stolen")
    assert [is_independent(it) for it in stored(a)] == [False, False, False, True]


@pytest.mark.parametrize(
    ("listed", "written"),
    [
        ({"group": "season"}, {"group": "guests"}),
        ({"access": "deny"}, {}),
        ({"access": "deny", "plate": REGIONAL}, {}),
        ({"group": "season"}, {"access": "deny", **WEEKDAYS}),
        ({"access": "deny", **WEEKDAYS}, {"access": "deny", **WEEKDAYS, "days": "sat"}),
    ],
)
def test_another_overlap_is_refused_until_the_member_is_forgotten(a, listed, written):
    a.add(None, 8, **listed)
    before = stored(a)
    refusal = a.add(2, 4, Failure, **written)
    assert (refusal.code, refusal.reason.code) == ("old_member", "upgrade_first")
    assert refusal.reason.values == {"names": "old"}
    assert "members forget old" in refusal.reason
    assert stored(a) == before
    forget_old_member(a)
    assert len(a.add(2, 4, **written).entries) == 2


def test_entries_that_do_not_overlap_are_accepted(a):
    a.add(None, 3, group="season")
    a.add(3, 5, group="guests", hours="1-24", zone="UTC UTC0")
    a.add(6, 7, access="deny")
    a.box.ask(MoveTicket(PLATE, "MXY907"), Change)
    a.box.ask(MoveTicket("MXY907", "HDRT2265"), Change)
    assert [a.period_on(it, "HDRT2265").group for it in (1, 4)] == ["season", "guests"]
    assert not any(map(is_independent, stored(a)))


@pytest.mark.parametrize(
    "other",
    [
        {"group": "season"},
        {"access": "deny"},
        {"group": "staff", "hours": "1-24", "zone": "UTC UTC0"},
    ],
    ids=str,
)
def test_a_booking_is_clipped_and_never_refused_and_completed_after_the_upgrade(a, other):
    a.add(3, 5, **other)
    before = stored(a)
    assert "upgrade_first" in codes(a.book(1, 8))
    assert (a.days()[:2], a.days()[4:], stored(a)[:1]) == ("hh", "hhh..", before)
    assert a.book(1, 8).created == ()
    assert "nothing is booked" in a.book(3, 4).what
    assert [it["is_complete"] for it in items(a.box)[0]["bookings"]] == [False]
    forget_old_member(a)
    a.book(1, 8)
    assert [it["is_complete"] for it in items(a.box)[0]["bookings"]] == [True]
    a.cancel(1)
    assert stored(a) == before


def test_the_later_booking_of_a_group_has_the_shared_time_until_it_is_cancelled(a):
    a.book(3, 5, holder="later")
    a.book(1, 8, holder="earlier")
    a.book(7, 10, "spa", holder="spa")
    assert a.days(field="holder") == "eelleeess"
    a.cancel(3)
    assert a.days(field="holder") == "eeeeeeess"


def test_a_cancelled_booking_returns_only_the_time_that_its_group_has_asked_for(a):
    a.book(3, 8, holder="later")
    a.book(1, 5, holder="earlier")
    a.book(6, 10, "spa", holder="spa")
    a.cancel(3)
    assert a.days(field="holder") == "eeee...ss"


def test_a_booking_regains_no_time_from_an_edit_or_from_a_removed_ticket(a):
    a.add(7, 9, group="hotel", holder="ticket")
    a.book(1, 10, holder="booking")
    a.remove(7)
    assert a.days(field="holder") == "bbbbbb..b"
    a.add(None, 3, period_ms=a.ms(1))
    assert a.days(field="holder") == "bb......b"


def test_a_block_that_applies_at_all_hours_may_overlap_other_blocks(a):
    a.add(None, None, access="deny", reason="weekly", hours="1-2", zone="UTC UTC0")
    a.add(2, 6, access="deny", reason="long")
    a.add(3, 4, access="deny", reason="short")
    a.add(5, 8, access="deny", reason="later")
    assert a.days() == ".XXXXXX.."


def test_a_new_ticket_clips_a_booking(a):
    assert a.book(1, 8).warnings == ()
    a.add(3, 5, group="season")
    assert a.days() == "hhsshhh.."


def test_an_expired_ticket_outlasts_a_booking(a):
    a.add(-9, -2, group="season", holder="Example Ltd")
    a.book(-5, 3)
    assert a.days() == "hh......."
    assert [it.holder for it in a.cancel(-5).entries] == ["Example Ltd"]


def test_a_plate_gets_no_seventeenth_ticket_but_a_block(a):
    for start in range(16):
        a.book(10 * start, 10 * start + 5)
    assert a.book(200, 201, answer=Failure).reason.code == "upgrade_first"
    a.add(2, 3, access="deny")
    assert a.days() == "hXhh....."


def test_a_block_keeps_the_file_that_owns_it(a):
    row = [1, PLATE, True, None, "", "", None, "", "", "", "", "", [], "file:flats/status", "add"]
    a.box.ask(parse_command("list_rows", {"rows": [row]}), ImportResult)
    assert not any(map(is_independent, stored(a)))
    assert items(a.box)[0]["block_source"] == "file:flats/status"
    assert [it.terms.block_source for it in stored(a)] == ["word"], "0.8.0 knows that source"


def test_a_removal_spares_overlapping_entries_from_before_an_old_member_joined():
    box, old = lot_with("a", "old")
    a = Diary(box)
    a.add(None, 8, group="season")
    a.add(2, 4, group="guests")
    a.add(None, None, access="deny")
    old.kill()
    box.stage.pass_ms(30_000)
    box.node._shared.replica.mint(Setting(level_key(old.replica), LEVEL_MIN, None), box.now.wall_ms)
    assert a.add(None, 9, Failure, group="season").code == "old_member"
    lifted = box.ask(parse_command("list_unblock", {"plate": PLATE}), Change)
    assert [it.group for it in lifted.entries] == ["season", "guests"]


def rows_for_an_old_client(diary):
    """The entries of each row as access, start and end, without the columns of this version."""
    handle = diary.box.submit(ReadList(""))
    diary.box.stage.pass_ms(50)
    (page,) = diary.box.replies[handle]
    body = to_wire(page)[1]
    starts = {it[0]: it[1] for it in body.get("terms", ())}
    later = {it[0]: it[1:] for it in body.get("periods", ())}
    rows = [
        [
            (row[1] == "deny", starts.get(index), row[2]),
            *((it[0], it[4], it[1]) for it in later.get(index, ())),
        ]
        for index, row in enumerate(body["rows"])
    ]
    return [
        [(denied, *(it and diary.number(it) for it in dates)) for denied, *dates in row]
        for row in rows
    ]


def test_an_old_client_gets_the_dates_on_which_each_entry_decides():
    (a,) = map(Diary, lot_with("a"))
    a.add(None, 8, group="season")
    a.add(2, 3, group="guests")
    a.book(7, 9)
    a.add(None, 2, access="deny")
    assert rows_for_an_old_client(a) == [[(True, None, 2), (False, 2, 8), (False, 8, 9)]]


def test_an_old_client_gets_a_row_for_each_entry_if_hours_overlap():
    (a,) = map(Diary, lot_with("a"))
    a.add(None, 8, group="season")
    a.add(2, 20, access="deny", **WEEKDAYS)
    assert rows_for_an_old_client(a) == [[(False, None, 8)], [(True, 2, 20)]]
    assert len(items(a.box)) == 1


def test_an_old_client_gets_one_row_if_the_entries_with_hours_overlap_nothing():
    (a,) = map(Diary, lot_with("a"))
    a.add(None, 8, group="season", **WEEKDAYS)
    a.add(8, 20)
    assert rows_for_an_old_client(a) == [[(False, None, 8), (False, 8, 20)]]
