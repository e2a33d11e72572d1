"""What a file does to the list of known plates."""

import os

import pytest

from parkingd.cli.text.list_changes import change_lines
from parkingd.core.cars.tickets import EXPLICIT, Ticket
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.core.time.zones import zone_name
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import period_item
from parkingd.formats.lists import known_plan, known_removals
from parkingd.formats.lists.known_plan import ImportPlan
from parkingd.formats.lists.records import BadRow, SkippedRow
from parkingd.system.time_zones import stored_zone
from tests.unit.formats.lists.reading import NOW_MS, known, local_ms

END_MS, NEXT_END_MS = local_ms("2027-01-01"), local_ms("2028-01-01")
LOCAL_ZONE = zone_name(stored_zone("", os.environ))
SEASON = Ticket(False, END_MS, "season", "bay 12", None, "sat", "", "Japan", "P17", "Flat 12")
RENEWAL = SEASON._replace(from_ms=END_MS, until_ms=NEXT_END_MS, reason="bay 13")
BLOCK = Ticket(True, group="season")
PAYMENTS = ("paid=allow", "overdue=deny")
NONE = ([], [])
"""No early and no late removal."""


def planned(
    text: str,
    replaced: str | None = None,
    *columns: str,
    words: tuple[str, ...] = (),
    **listed: list[Ticket],
) -> ImportPlan:
    entries = [
        {"plate": plate, **period_item(first), "later": list(map(period_item, later))}
        for plate, (first, *later) in listed.items()
    ]
    return ImportPlan(known(text, *columns, words=words), entries, NOW_MS, replaced)


@pytest.mark.parametrize(
    ("text", "after"),
    [
        ("A1", [SEASON]),
        ("plate,until\nA1,2027-12-31", [SEASON._replace(until_ms=NEXT_END_MS)]),
        ("plate,days\nA1,sun", [SEASON._replace(days="sun", zone=LOCAL_ZONE)]),
        ("plate,from,until,note\nA1,2027-01-01,2027-12-31,bay 13", [SEASON, RENEWAL]),
        (
            "plate,from,until,note\nA1,2027-01-01,2027-12-31,bay 13\nA1,,2025-12-31,old",
            [SEASON, RENEWAL],
        ),
    ],
)
def test_a_file_changes_only_what_it_mentions_and_only_once(text: str, after: list[Ticket]) -> None:
    assert planned(text, A1=[SEASON]).writes[0].after == after
    assert planned(text, A1=after).summary() == {"changes": [], "unchanged": 1}


def test_this_years_file_leaves_a_renewal_alone() -> None:
    (renewed,) = planned("plate,from,until\nA1,2027-01-01,2027-12-31", A1=[SEASON]).writes
    assert planned("plate,until\nA1,2026-12-31", A1=list(renewed.after)).summary()["changes"] == []


def test_an_empty_cell_clears_and_the_loss_is_named_first() -> None:
    text = "plate,note\n" + "".join(f"B{it},\n" for it in range(30)) + "A1,\n"
    first, *_, last = change_lines(planned(text, A1=[SEASON]).summary())
    assert first == "changed A1: reason bay 12 -> none"
    assert last == "30 added, 1 changed, 0 removed, 0 unchanged"


def test_an_entry_that_stays_expired_is_named() -> None:
    plan = planned("A1", A1=[Ticket(until_ms=NOW_MS)])
    assert plan.warnings == ["already expired: A1 (line 1)"]


def test_a_denial_wins_over_another_row_of_the_plate() -> None:
    text = "plate,access,until\nQZ 1,deny,\nqz-1,allow,\nQZ2,,2037-01-01\nQZ2,,2020-01-01\nA3\nA-3"
    plan = planned(text)
    assert [it.lines for it in plan.writes] == [[2], [4], [7]]
    assert BadRow(3, "QZ1 is also in line 2 with other facts; that line denies it") in plan.left_out
    assert SkippedRow(6, "A3 is also in line 7") in plan.left_out


def test_only_an_explicit_row_lifts_a_denial_and_it_is_named() -> None:
    text = "plate,region,status\nA1,,active\nA2,D,\nA3,,allow\nA4,,deny\nA5,,\n"
    later = [SEASON, BLOCK._replace(from_ms=END_MS)]
    plan = planned(text, A1=[BLOCK], A2=[BLOCK], A3=[BLOCK], A4=[BLOCK], A5=later)
    assert [it.reason[:15] for it in plan.left_out] == [f"A{n} stays denied" for n in (1, 2, 5)]
    assert plan.warnings == ["the file lifts the denial of A3 (line 4)"]


def test_several_periods_with_a_region_do_not_pass_a_denial() -> None:
    plan = planned("plate,region,from,until\nA1,D,,2026-12-31\nA1,D,2027-02-01,", A1=[BLOCK])
    assert plan.writes == []


def test_replacing_removes_only_the_tickets_of_the_group() -> None:
    listed = {
        "A1": [SEASON, RENEWAL],
        "A2": [SEASON, RENEWAL],
        "A3": [BLOCK],
        "A4": [Ticket(group="staff"), RENEWAL],
        "A5": [SEASON],
        f"A5{REGION_MARK}D": [BLOCK],
    }
    plan = planned("plate,group,from\nA1,season,", "Season", **listed)
    assert plan.removals == (
        [],
        [("A2", None, False), ("A4", END_MS, False), ("A1", END_MS, False)],
    )
    kept, *others = plan.warnings
    assert kept == "kept, because listed with and without a region: A5"
    assert [it.code for it in others] == ["also_removed", "dates_changed", "holder_has_others"]


def test_an_unreadable_row_prevents_every_removal() -> None:
    plan = planned("plate,group\nA1,season\nA2 (new),season", "season", A2=[SEASON])
    assert (plan.removals, len(plan.writes)) == (NONE, 1)


@pytest.mark.parametrize("text", ["", "plate\n", "plate,group\nA1,staff"])
def test_a_file_without_the_group_does_not_empty_it(text: str) -> None:
    with pytest.raises(UsageError, match="allows no plate of the group"):
        planned(text, "season", A2=[SEASON])


def test_expired_entries_give_way_and_further_rows_fail(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(known_plan, "LISTED_MAX", 3)
    plan = planned("B1\nB2\nB3\nA1", A1=[SEASON], A2=[Ticket(until_ms=NOW_MS)])
    assert ([it.line for it in plan.left_out], list(plan.dropped)) == ([3], ["A2"])


def flats(*, has_holders: bool = True) -> dict[str, list[Ticket]]:
    return {
        f"QZ10{n}": [Ticket(group="g", holder=f"Flat {n}" if has_holders else "")] for n in range(4)
    }


@pytest.mark.parametrize("cell", ["", "-", "n/a", "no car"])
def test_a_row_without_a_car_is_skipped_and_stops_no_removal(cell: str) -> None:
    plan = planned(f"group,holder,plate\ng,Flat 0,QZ100\ng,Flat 1,{cell}", "g", **flats())
    assert plan.left_out == [SkippedRow(3, "the row has no car")]
    assert list(plan.dropped) == ["QZ101", "QZ102", "QZ103"]


@pytest.mark.parametrize("has_holders", [True, False])
def test_most_guests_may_come_by_train(has_holders: bool) -> None:
    text = "group,holder,plate\n" + "".join(f"g,Room {n},\n" for n in range(40)) + "g,Room 41,QZ900"
    assert len(planned(text, "g", **flats(has_holders=has_holders)).dropped) == 4


@pytest.mark.parametrize("has_holders", [True, False])
@pytest.mark.parametrize(
    "rows",
    [
        "g,Flat 1",
        "g,Flat 1,#N/A,",
        "g,Flat 1,TBD,",
        "g,Flat 1,,QZ101",
        "g,Flat 1,,\ng,Flat 2,,\ng,Flat 3,,",
    ],
)
def test_a_file_that_has_lost_cars_removes_nobody(rows: str, has_holders: bool) -> None:
    text = f"group,holder,plate,note\ng,Flat 0,QZ100,\n{rows}"
    plan = planned(text, "g", **flats(has_holders=has_holders))
    assert (plan.removals, type(plan.left_out[0])) == (NONE, BadRow)
    assert plan.warnings[0].startswith("nothing is removed")


def test_an_empty_or_wrong_column_removes_nobody() -> None:
    empty = planned("group,plate\ng,", "g", **flats())
    assert (empty.removals, empty.left_out) == (NONE, [BadRow(2, "the plate is missing")])
    with pytest.raises(UsageError) as refused:
        planned("group,licence,car\ng,L700,QZ100\ng,L701,QZ101\ng,L702,QZ102", "g", **flats())
    assert "--column plate=car" in refused.value.hint


def test_a_taught_word_lifts_no_block_and_stops_no_removal() -> None:
    file = known("plate,group,status\nA1,season,confirmed", words=("confirmed=allow",))
    entries = [{"plate": "A1", **period_item(BLOCK)}, {"plate": "A2", **period_item(SEASON)}]
    plan = ImportPlan(file, [it | {"later": []} for it in entries], NOW_MS, "season")
    assert (plan.writes, list(plan.dropped), type(plan.left_out[0])) == ([], ["A2"], SkippedRow)


def test_replacing_moves_a_booking_that_has_not_begun() -> None:
    plan = planned(
        "plate,group,from,until\nA1,season,2029-01-01,2029-01-03", "season", A1=[RENEWAL]
    )
    (booking,) = plan.writes[0].after
    assert (booking.start, booking.holder) == (local_ms("2029-01-01"), "Flat 12")
    assert plan.removals == ([], [("A1", END_MS, False)])


def test_allowing_a_plate_with_a_region_names_the_denial_that_it_passes() -> None:
    plan = planned("plate,region,access\nA1,D,allow", A1=[BLOCK])
    assert plan.warnings == [f"the file lifts the denial of A1{REGION_MARK}D (line 2)"]


def test_a_chosen_column_of_blocks_lifts_no_block_for_a_row_that_is_denied_elsewhere() -> None:
    plan = planned("plate,xyz,status\nA1,no,blocked", None, "blocked=xyz", A1=[BLOCK])
    assert plan.writes[0].after == [BLOCK._replace(block_source=EXPLICIT)]


def test_an_expired_denial_does_not_keep_a_row_out() -> None:
    plan = planned("plate,until\nA1,2027-12-31", A1=[BLOCK._replace(until_ms=NOW_MS)])
    assert plan.left_out == []


def test_a_later_row_does_not_end_the_denial_of_another_row_without_saying_so() -> None:
    plan = planned("plate,access,from\nA1,deny,\nA1,,2027-01-01")
    assert [it.after for it in plan.writes] == [[Ticket(True, block_source=EXPLICIT)]]


@pytest.mark.parametrize(
    ("block", "until", "word", "lines"),
    [
        ("stolen", "", "paid", [2]),
        ("stolen", "", "allow", [2, 3]),
        ("overdue", "", "paid", [2, 3]),
        ("stolen", "2026-12-31", "paid", [2, 3]),
    ],
)
def test_a_flags_word_does_not_cut_the_explicit_block_of_another_row_short(
    block: str, until: str, word: str, lines: list[int]
) -> None:
    text = f"plate,status,from,until\nA1,{block},,{until}\nA1,{word},2027-01-01,"
    assert [it.lines for it in planned(text, words=PAYMENTS).writes] == [lines]


def test_a_flags_word_applies_beside_a_row_that_allows_another_spelling() -> None:
    plan = planned("plate,region,status\nA1,D,paid\nA1,,allow", words=("paid=allow",))
    assert (len(plan.writes), plan.warnings) == (2, [])


@pytest.mark.parametrize(
    ("cell", "columns", "words"), [("paid", (), PAYMENTS), ("no", ("blocked=status",), ())]
)
def test_a_flags_word_lifts_a_block_without_a_source_if_a_flag_could_have_set_it(
    cell: str, columns: tuple[str, ...], words: tuple[str, ...]
) -> None:
    plan = planned(f"plate,status\nA1,{cell}", None, *columns, words=words, A1=[BLOCK])
    assert plan.writes[0].after == [Ticket(group="season")]


def test_a_row_with_only_an_end_makes_no_ticket_of_a_block_that_has_just_expired() -> None:
    before = [BLOCK._replace(until_ms=NOW_MS), RENEWAL]
    assert planned("plate,access,until\nA1,allow,2027-12-31", A1=before).writes[0].after == [
        RENEWAL
    ]


def test_the_order_of_a_plates_rows_does_not_matter() -> None:
    first, second = "A1,2026-09-01,2026-09-30", "A1,2027-01-01,2027-12-31"
    for rows in ((first, second), (second, first)):
        (write,) = planned("\n".join(("plate,from,until", *rows))).writes
        assert [it.start for it in write.after] == [local_ms("2026-09-01"), END_MS]
        assert write.lines == [2 + rows.index(it) for it in (first, second)]


def test_a_file_with_the_effective_periods_changes_nothing() -> None:
    before = [Ticket(until_ms=NEXT_END_MS), Ticket(group="staff", from_ms=END_MS)]
    text = "plate,group,from,until\nA1,,,2026-12-31\nA1,staff,2027-01-01,"
    assert planned(text, A1=before).summary() == {"changes": [], "unchanged": 1}


def test_new_days_keep_the_zone_of_hours_that_the_file_does_not_mention() -> None:
    before = SEASON._replace(hours="08:00-12:00")
    (after,) = planned("plate,days\nA1,sun", A1=[before]).writes[0].after
    assert after == before._replace(days="sun")


def test_new_hours_are_in_local_time() -> None:
    before = SEASON._replace(hours="08:00-12:00")
    (after,) = planned("plate,hours\nA1,9-17", A1=[before]).writes[0].after
    assert after == before._replace(hours="09:00-17:00", zone=LOCAL_ZONE)


def test_the_entry_that_expired_first_gives_way(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(known_plan, "LISTED_MAX", 40)
    listed = {f"A{n}": [Ticket(until_ms=NOW_MS - n)] for n in range(40)}
    assert list(planned("B1\nB2", **listed).dropped) == ["A39", "A38"]


def test_a_removed_plate_makes_room_for_a_new_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(known_plan, "LISTED_MAX", 1)
    plan = planned("plate,group\nB1,season", "season", A1=[SEASON])
    assert ([it.plate for it in plan.writes], plan.left_out) == (["B1"], [])


def test_a_block_that_does_not_fit_stops_no_removal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(known_plan, "LISTED_MAX", 1)
    plan = planned("plate,group,access\nB1,season,allow\nB2,,deny", "season", A1=[SEASON])
    assert (list(plan.dropped), [it.line for it in plan.left_out]) == (["A1"], [3])


def test_periods_that_stay_do_not_count_twice_towards_an_early_removal(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(known_removals, "ALL_PERIODS_MAX", 3)
    plan = planned("plate,group,note\nA1,season,bay 2", "season", A1=[SEASON], A2=[SEASON])
    assert plan.removals == ([], [("A2", None, False)])


def test_a_repeated_period_takes_no_room(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(known_plan, "ALL_PERIODS_MAX", 2)
    text = "plate,from,until\nA1,,2026-12-31\nB1,,2026-12-31\nB1,2027-02-01,"
    assert planned(text, A1=[SEASON]).left_out == []


def test_holders_whose_tickets_have_expired_have_lost_no_cars() -> None:
    listed = {plate: [it._replace(until_ms=NOW_MS)] for plate, (it,) in flats().items()}
    text = "group,holder,plate\ng,Flat 0,QZ100\ng,Flat 1,\ng,Flat 2,\ng,Flat 3,"
    assert len(planned(text, "g", **listed).dropped) == 3


@pytest.mark.parametrize(
    "rows", ["g,QZ900,QZ100\ng,QZ901,QZ101\ng,QZ902,QZ102", "g,QZ900,\ng,,QZ101"]
)
def test_old_plates_in_an_ignored_column_stop_no_removal(rows: str) -> None:
    assert len(planned(f"group,plate,old\n{rows}", "g", "ignore=old", **flats()).dropped) == 4


def test_one_holder_who_gives_up_a_car_stops_no_removal() -> None:
    listed = {"QZ100": flats()["QZ100"]}
    plan = planned("group,holder,plate\ng,Flat 0,\ng,Flat 9,QZ900", "g", **listed)
    assert list(plan.dropped) == ["QZ100"]
