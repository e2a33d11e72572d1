"""What a file does to the list of known plates."""

import os

import pytest

from parkingd.cli.text.list_changes import change_lines
from parkingd.core.cars.tickets import Ticket
from parkingd.core.remarks import code_of
from parkingd.core.time.zones import zone_name
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import entry_item
from parkingd.formats.lists import known_plan
from parkingd.formats.lists.known_plan import ImportPlan
from parkingd.formats.lists.records import BadRow, SkippedRow
from parkingd.system.time_zones import stored_zone
from tests.unit.formats.lists.reading import NOW_MS, known, local_ms

END_MS, NEXT_END_MS = local_ms("2027-01-01"), local_ms("2028-01-01")
LOCAL_ZONE = zone_name(stored_zone("", os.environ))
SEASON = Ticket(False, END_MS, "season", "bay 12", None, "sat", "", "Japan", "P17", "Flat 12")
RENEWAL = SEASON._replace(from_ms=END_MS, until_ms=NEXT_END_MS, reason="bay 13")


def planned(
    text: str,
    replaced: str | None = None,
    *columns: str,
    max_removals: int | None = None,
    **listed: list[Ticket],
) -> ImportPlan:
    entries = [
        {"plate": plate, **entry_item(first), "later": list(map(entry_item, later))}
        for plate, (first, *later) in listed.items()
    ]
    file = known(text, *columns, groups=["g"])
    return ImportPlan(file, entries, NOW_MS, replaced, max_removals)


@pytest.mark.parametrize(
    ("text", "after"),
    [
        ("A1", [SEASON]),
        ("plate,until\nA1,2027-12-31", [SEASON._replace(until_ms=NEXT_END_MS)]),
        ("plate,days\nA1,sun", [SEASON._replace(days="sun", zone=LOCAL_ZONE)]),
        ("plate,zone\nA1,Europe/Oslo", [SEASON._replace(zone="Europe/Oslo")]),
        (
            "plate,days,hours,time zone\nA1,,8-9,Japan",
            [SEASON._replace(days="", hours="08:00-09:00")],
        ),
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


def test_an_empty_cell_clears_and_the_loss_is_named_first() -> None:
    text = "plate,note\n" + "".join(f"B{it},\n" for it in range(30)) + "A1,\n"
    first, *_, last = change_lines(planned(text, A1=[SEASON]).summary())
    assert first == "changed A1: reason bay 12 -> none"
    assert last == "30 added, 1 changed, 0 removed, 0 unchanged"


def test_an_entry_that_stays_expired_is_named() -> None:
    plan = planned("A1", A1=[Ticket(until_ms=NOW_MS)])
    assert plan.warnings == ["already expired: A1 (line 1)"]


@pytest.mark.parametrize(
    ("count", "note", "codes"),
    [(250, "", []), (251, "", ["too_many_periods"]), (250, "x" * 200, ["too_many_changes"])],
    ids=["fits", "too many", "too long"],
)
def test_a_plates_rows_fail_beyond_a_limit(count: int, note: str, codes: list[str]) -> None:
    rows = "".join(f"A1,{2030 + it}-01-01,{note}\n" for it in range(count))
    plan = planned(f"plate,from,note\n{rows}")
    assert [code_of(it.reason) for it in plan.left_out] == codes * count


def test_an_unreadable_row_prevents_every_removal() -> None:
    plan = planned("plate,group\nA1,season\nA2 (new),season", "season", A2=[SEASON])
    assert (plan.dropped, len(plan.writes)) == ({}, 1)


@pytest.mark.parametrize("text", ["", "plate\n", "plate,group\nA1,staff"])
def test_a_file_without_the_group_does_not_empty_it(text: str) -> None:
    with pytest.raises(UsageError, match="allows no plate of the group"):
        planned(text, "season", A2=[SEASON])


def test_expired_entries_give_way_and_further_rows_fail(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(known_plan, "LISTED_MAX", 3)
    plan = planned("B1\nB2\nB3\nA1", A1=[SEASON], A2=[Ticket(until_ms=NOW_MS)])
    assert ([it.line for it in plan.left_out], list(plan.dropped)) == ([3], ["A2"])


def flats(count: int = 4, **fields) -> dict[str, list[Ticket]]:
    return {f"QZ{100 + n}": [Ticket(group="g", **fields)] for n in range(count)}


@pytest.mark.parametrize("cell", ["", "-", "n/a", "no car"])
def test_a_row_without_a_car_is_skipped_and_stops_no_removal(cell: str) -> None:
    plan = planned(f"group,holder,plate\ng,Flat 0,QZ100\ng,Flat 1,{cell}", "g", **flats())
    assert plan.left_out == [SkippedRow(3, "the row has no car")]
    assert list(plan.dropped) == ["QZ101", "QZ102", "QZ103"]


def test_most_guests_may_come_by_train() -> None:
    text = "group,holder,plate\n" + "".join(f"g,Room {n},\n" for n in range(40)) + "g,Room 41,QZ900"
    assert len(planned(text, "g", **flats()).dropped) == 4


@pytest.mark.parametrize("row", ["g,Flat 1", "g,Flat 1,#N/A,", "g,Flat 1,TBD,", "x,Flat 1,QZ101,"])
def test_a_row_that_is_cut_off_or_not_understood_removes_nobody(row: str) -> None:
    plan = planned(f"group,holder,plate,note\ng,Flat 0,QZ100,\n{row}", "g", **flats())
    assert (plan.dropped, type(plan.left_out[0])) == ({}, BadRow)
    assert plan.warnings[0].startswith("nothing is removed")


@pytest.mark.parametrize(
    ("listed", "kept", "new", "max_removals", "held"),
    [
        (15, 10, 0, None, 0),
        (14, 9, 0, None, 5),
        (5, 1, 0, None, 0),
        (6, 1, 0, None, 5),
        (30, 5, 15, None, 0),
        (30, 5, 14, None, 25),
        (40, 3, 0, 37, 0),
        (40, 3, 0, 36, 37),
        (40, 39, 0, 0, 1),
    ],
)
def test_a_group_shrinks_much_only_on_request(listed, kept, new, max_removals, held) -> None:
    cars = [*flats(kept), *(f"XY{100 + n}" for n in range(new))]
    text = "plate,group,note\n" + "".join(f"{it},g,new\n" for it in cars)
    plan = planned(text, "g", max_removals=max_removals, **flats(listed))
    assert (plan.held_removals, len(plan.dropped)) == (held, 0 if held else listed - kept)
    assert [it.after[0].reason for it in plan.writes] == ["new"] * len(cars)


def test_only_the_unexpired_tickets_of_the_group_count_for_its_shrinkage() -> None:
    text = "plate,group\nQZ100,g\n"
    assert len(planned(text, "g", **flats(40, until_ms=NOW_MS)).dropped) == 39
    others = {f"XY{n}": [Ticket(group="staff")] for n in range(100)}
    assert planned(text, "g", **flats(10), **others).held_removals == 9


def test_the_tickets_that_no_row_of_their_plate_names_count_as_removals() -> None:
    years = [local_ms(f"{2030 + n}-01-01") for n in range(8)]
    tickets = [Ticket(group="g", from_ms=it, until_ms=it + 86_400_000) for it in years]
    plan = planned("plate,group,from,until\nA1,g,2030-01-01,2030-01-01\n", "g", A1=tickets)
    assert (plan.held_removals, plan.writes[0].after) == (7, tickets)


def test_rows_that_end_their_own_tickets_hold_no_removal_back() -> None:
    text = "plate,group,until\n" + "".join(f"{it},g,2026-01-01\n" for it in flats(10))
    assert planned(text, "g", **flats(10)).held_removals == 0


def test_an_empty_or_wrong_column_removes_nobody() -> None:
    empty = planned("group,plate\ng,", "g", **flats())
    assert (empty.dropped, empty.left_out) == ({}, [BadRow(2, "the plate is missing")])
    with pytest.raises(UsageError) as refused:
        planned("group,licence,car\ng,L700,QZ100\ng,L701,QZ101\ng,L702,QZ102", "g", **flats())
    assert "--column plate=car" in refused.value.hint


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


def test_entries_that_stay_do_not_count_twice_towards_an_early_removal(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(known_plan, "ALL_ENTRIES_MAX", 3)
    plan = planned("plate,group,note\nA1,season,bay 2", "season", A1=[SEASON], A2=[SEASON])
    assert (plan.early_removals, [it.plate for it in plan.last_removals]) == ([], ["A2"])


def test_a_repeated_ticket_takes_no_room(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(known_plan, "ALL_ENTRIES_MAX", 2)
    text = "plate,from,until\nA1,,2026-12-31\nB1,,2026-12-31\nB1,2027-02-01,"
    assert planned(text, A1=[SEASON]).left_out == []
