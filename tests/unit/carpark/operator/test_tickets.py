"""Periods, holders and merging writes of the list of known plates."""

from random import Random

import pytest

from parkingd.formats.documents.document_values import rfc3339
from parkingd.protocol.api.commands import (
    ForgetPlate,
    LetIn,
    ListPlates,
    MoveTicket,
    ReadLot,
    SetGroupSpaces,
    UnlistPlate,
)
from parkingd.protocol.api.list_arguments import ListRow, entry_row
from parkingd.protocol.api.outcomes import Change, ErrorCode, Failure, ImportResult, Lot
from parkingd.protocol.replication.rerecording import _listing
from tests.support.ruled_lots import enter, lot_with, seen_by_a_lane
from tests.support.scripted import Stage
from tests.support.tickets import PLATE, add, codes, day, groups_on, items, span

FACTS = {"group": "season", "reason": "bay 12", "permit": "P17", "holder": "Example Ltd"}
SHORTENED = ["access_shortened", "dates_changed"]


@pytest.mark.parametrize(
    ("first", "group", "expected"),
    [
        (20, "a", ["a", "a", "a", None]),
        (10, "a", ["a", "a", "a", None]),
        (30, "a", ["a", None, "a", None]),
        (20, "b", ["a", "b", "b", None]),
    ],
)
def test_a_later_period_leaves_the_present_one_in_effect(first, group, expected):
    a, b = lot_with("a", "b", admit="known")
    add(a, -300, 20, group="a")
    assert "present period stays" in add(a, first, 385, group=group).what
    a.stage.pass_ms(500)
    assert enter(b, PLATE).reason == "ok"
    assert groups_on(b, 1, 25, 384, 385) == expected
    assert [len(it["later"]) for it in items(b)] == [0 if expected[1] == "a" else 1]
    assert add(a, -300, 20, group="a", reason="the same period again").warnings == ()
    assert groups_on(a, 1, 25, 384, 385) == expected


@pytest.mark.parametrize("group", "ab")
def test_importing_two_periods_is_idempotent(group):
    (a,) = lot_with("a")
    periods = span(a, -300, 20) | {"group": "a"}, span(a, 20, 385) | {"group": group}
    command = ListPlates(tuple(entry_row(line, PLATE, it) for line, it in enumerate(periods, 1)))
    first, second = a.ask(command, ImportResult), a.ask(command, ImportResult)
    assert (first.accepted, first.warnings, second.accepted, second.warnings) == (2, (), 0, ())


@pytest.mark.parametrize("merge", [False, True])
def test_a_renewal_extends_the_ticket_and_ends_with_it(merge):
    (a,) = lot_with("a")
    add(a, end=20, **FACTS)
    assert codes(add(a, 20, 385, merge=merge, **FACTS)) == ([] if merge else ["earlier_kept"])
    assert [(it["until"], it["later"]) for it in items(a)] == [(rfc3339(day(a, 385)), [])]
    assert codes(add(a, end=5, merge=merge, **FACTS))[:2] == SHORTENED
    assert groups_on(a, 4, 5, 25) == ["season", None, None]


def test_an_edit_covers_the_renewal_and_the_old_end_only_names_it():
    (a,) = lot_with("a")
    add(a, end=20, group="a")
    add(a, 20, 385, merge=True)
    add(a, group="b", merge=True, period_ms=0)
    assert codes(add(a, end=20, group="b")) == ["later_kept"]
    assert groups_on(a, 1, 25) == ["b", "b"]
    a.ask(UnlistPlate(PLATE, day(a, 20)), Change)
    assert groups_on(a, 1, 25) == ["b", None]


def test_shortening_names_a_different_later_period_in_local_time_and_replace_ends_it():
    (a,) = lot_with("a", timezone="Asia/Tokyo JST-9")
    add(a, end=20, group="a")
    add(a, 20, 385, group="b")
    warning, *_ = add(a, end=5, merge=True).warnings
    assert warning.endswith(f"KA314 ({rfc3339(day(a, 20))[:10]} 09:00)")
    add(a, 10, 12, group="c", replace=True)
    assert groups_on(a, 1, 11, 25) == [None, "c", None]


@pytest.mark.parametrize("group", "ab")
def test_ending_a_ticket_within_a_later_period_keeps_the_time_before(group):
    (a,) = lot_with("a")
    add(a, end=20, group="a")
    add(a, 20, 385, group=group)
    add(a, 400, 500, group="c")
    assert codes(add(a, end=100, merge=True, replace=True)) == SHORTENED
    assert groups_on(a, 1, 99, 100, 450) == ["a", group, None, None]


def test_rows_that_leave_a_plate_expired_get_a_warning():
    (a,) = lot_with("a")
    add(a, end=-5)
    rows = (entry_row(1, PLATE, {"merge": True, "group": "staff"}),)
    assert codes(a.ask(ListPlates(rows), ImportResult)) == ["plates_expired"]


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_a_ticket_moves_to_another_plate_with_all_its_periods(admission):
    a, b = Stage().found("a", "b", admission=admission)
    add(a, end=20, **FACTS)
    add(a, 30, 385, group="b")
    a.track(PLATE)
    (old,) = items(a)
    assert codes(a.ask(MoveTicket("ka-314", "m 77"), Change)) == ["old_car_inside"]
    (new,) = items(b)
    assert new == old | {"plate": "M77", "time": new["time"]}


def test_a_replacing_write_names_what_is_lost():
    (a,) = lot_with("a")
    add(a, end=100, **FACTS)
    assert add(a, end=30).warnings[:1] == (
        "the request takes away 70 days of access, the holder 'Example Ltd', the group 'season',"
        " the reason 'bay 12', the permit 'P17' from KA314",
    )


def test_an_earlier_period_takes_nothing_from_one_that_has_not_begun():
    (a,) = lot_with("a")
    add(a, 30, 385, **FACTS)
    assert add(a, end=20).warnings == ()


@pytest.mark.parametrize(("shift", "periods"), [(-1, 1), (1, 1), (29, 2)])
def test_a_slightly_shifted_future_period_corrects_the_first(shift, periods):
    (a,) = lot_with("a")
    add(a, 30, 60)
    add(a, 30 + shift, 60 + shift)
    assert len(a.node.state.plate_list.entries) == periods


def test_a_merging_write_changes_only_what_it_mentions():
    (a,) = lot_with("a")
    add(a, end=20, **FACTS)
    assert codes(add(a, 30, 385, merge=True)) == ["earlier_kept"]
    assert add(a, reason="bay 13", merge=True).warnings == ()
    add(a, merge=True, clear="until")
    (item,) = items(a)
    for period in (item, *item["later"]):
        assert period.items() >= (FACTS | {"reason": "bay 13"}).items()
    assert groups_on(a, 1, 25, 999) == ["season", None, "season"]


@pytest.mark.parametrize("merge", [False, True])
def test_neither_the_times_of_a_ticket_nor_its_renewal_end_a_block(merge):
    (a,) = lot_with("a")
    add(a, end=20, days="sat", zone="UTC UTC0")
    add(a, 30, 385)
    assert "days of access" in add(a, access="deny", merge=merge).warnings[0]
    assert all(a.node.state.rights_of(PLATE, day(a, it)).is_blocked for it in (1, 2, 25, 40, 999))


def test_a_later_ticket_leaves_a_block_until_its_start_and_warns():
    (a,) = lot_with("a")
    add(a, access="deny")
    assert add(a, 30, 385).warnings[1] == "the request lifts the denial of KA314"
    assert enter(a, PLATE).reason == "plate_denied"


def test_one_period_can_be_edited_and_removed_and_a_retry_removes_no_other():
    (a,) = lot_with("a")
    add(a, group="a")
    add(a, 30, 40, group="b")
    add(a, 50, 60, merge=True, period_ms=day(a, 30))
    add(a, group="c", merge=True, period_ms=0)
    assert groups_on(a, 35, 55, 65) == ["c", "b", None]
    a.ask(UnlistPlate(PLATE, day(a, 50)), Change)
    assert a.ask(UnlistPlate(PLATE, day(a, 50)), Failure).code == ErrorCode.NOT_LISTED
    assert groups_on(a, 55) == ["c"]


def test_a_parked_car_changes_its_group_when_the_next_period_begins():
    (a,) = lot_with("a")
    a.ask(SetGroupSpaces("b", 5, None), Change)
    add(a, group="a")
    add(a, group="b", valid_from_ms=a.now.wall_ms + 3_000)
    enter(a, PLATE)
    assert a.ask(ReadLot(), Lot).groups[0].inside == 0
    a.stage.pass_ms(3_000)
    assert a.ask(ReadLot(), Lot).groups[0].inside == 1


@pytest.mark.parametrize("lost", [0, 1])
def test_a_repair_restores_one_period_without_covering_the_other(lost):
    (a,) = lot_with("a")
    add(a, end=20)
    add(a, 30, 385)
    state = a.node.state
    dot, entry = list(state.plate_list.entries.items())[lost]
    assert _listing(state, entry) is None
    state.plate_list.drop(dot)
    assert _listing(state, entry).covers == ()


@pytest.mark.parametrize("seed", range(4))
def test_no_sequence_of_writes_takes_access_or_lifts_a_block_in_silence(seed):
    (a,) = lot_with("a")
    rng, plates = Random(seed), a.node.state.plate_list

    def rights():
        return {
            (it, e[4])
            for it in range(1, 12)
            if (e := a.node.state.rights_of(PLATE, day(a, it)).in_effect)
        }

    for _ in range(150):
        first, end = sorted(rng.sample(range(-2, 11), 2))
        args = {"access": rng.choice([None, "allow", "deny"]), "group": rng.choice([None, *"ab"])}
        args |= {"merge": rng.random() < 0.5, "period_ms": rng.choice([None, None, day(a, end)])}
        before = rights()
        done = add(a, rng.choice([None, first, first]), rng.choice([None, end]), object, **args)
        said = str(getattr(done, "warnings", ()))
        assert before <= rights() or "access" in said or "lifts" in said
        assert len(plates.entries) == len(plates.periods(PLATE, a.now.wall_ms))


@pytest.mark.parametrize("first", ["OLD0", "OLD9"])
def test_the_entry_that_expired_first_gives_way(first, monkeypatch):
    monkeypatch.setattr("parkingd.carpark.operator.list_writes.LISTED_MAX", 3)
    (a,) = lot_with("a")
    for plate, end in (("OLD1", -1), (first, -9), (PLATE, 20)):
        add(a, end=end, plate=plate)
    assert codes(add(a, 30, 385)) == ["earlier_kept"]
    assert add(a, plate="NEW1").warnings[0].endswith(f"were removed: {first}")
    done = a.ask(ListPlates((ListRow(1, "NEW2"), ListRow(2, "OLD1"))), ImportResult)
    assert [it.line for it in done.failed] == [1]
    assert [it["plate"] for it in items(a)] == [PLATE, "NEW1", "OLD1"]


@pytest.mark.parametrize("skew_ms", [0, 3_600_000])
def test_a_later_period_rewrites_the_present_one_only_if_a_fast_clock_has_stamped_it(skew_ms):
    (a,) = lot_with("a")
    a.skew_ms = skew_ms
    add(a, end=20, group="a")
    a.skew_ms = 0
    a.stage.pass_ms(100)
    (before,) = items(a)
    add(a, 30, 385, group="b")
    assert (items(a)[0]["time"] != before["time"]) == bool(skew_ms)
    assert groups_on(a, 1, 31) == ["a", "b"]


def test_the_list_shows_the_source_of_a_block_in_a_later_period():
    (a,) = lot_with("a")
    add(a, end=20)
    add(a, 30, 40, access="deny")
    (item,) = items(a)
    assert [it.get("block_source") for it in (item, *item["later"])] == [None, "explicit"]


def test_forget_erases_every_period():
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
