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
    **listed: list[Ticket],
) -> ImportPlan:
    entries = [
        {"plate": plate, **entry_item(first), "later": list(map(entry_item, later))}
        for plate, (first, *later) in listed.items()
    ]
    return ImportPlan(known(text, *columns), entries, NOW_MS, replaced)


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
    assert (plan.dropped, type(plan.left_out[0])) == ({}, BadRow)
    assert plan.warnings[0].startswith("nothing is removed")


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
