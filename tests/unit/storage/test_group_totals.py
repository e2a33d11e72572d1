"""The totals of the groups outlive the journal's lines, and a report knows what they lack."""

import random
from collections.abc import Callable, Sequence
from contextlib import closing
from pathlib import Path

import pytest

from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.api.settings import DAY_MS
from parkingd.protocol.values.lines import Detail, Occurrence
from parkingd.protocol.values.past import (
    CarInside,
    CountLacking,
    GroupUsages,
    ReadGroupUsage,
    ReadTotals,
    TakeTotals,
)
from parkingd.storage.damage.rebuild import rebuild_at_start
from parkingd.storage.history import finished_stays, group_table
from parkingd.storage.history.counts_table import KEPT_LONGER_MS
from parkingd.storage.history.history import History
from parkingd.storage.state.database import Database
from tests.support.memory_history import MemoryHistory, run_steps

HOUR_MS = 3_600_000
START = 1_790_000_000_000 // DAY_MS * DAY_MS

type Passage = tuple[int, str, str, Detail]


@pytest.fixture(autouse=True, params=["replayed", "finished"])
def stays_are(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    if request.param == "finished":
        monkeypatch.setattr(finished_stays, "PAGE_LINES", 1)
        monkeypatch.setattr(finished_stays, "LINES_LEFT", 0)


def stay(plate: str, group: str, came_ms: int, left_ms: int | None) -> list[Passage]:
    detail: Detail = (("group", group),) if group else ()
    passages = [(came_ms, "entered", plate, detail)]
    if left_ms is not None:
        length = ("stay_s", (left_ms - came_ms) // 1_000)
        passages.append((left_ms, "exited", plate, (*detail, length)))
    return passages


def lines_of(passages: Sequence[Passage], after: int = 0) -> tuple[Occurrence, ...]:
    return tuple(
        Occurrence(seq, at_ms, kind, plate, 1, "a", 7, seq, detail=detail)
        for seq, (at_ms, kind, plate, detail) in enumerate(sorted(passages), after + 1)
    )


def history_of(passages: Sequence[Passage], before_ms: int | None = None) -> MemoryHistory:
    history = MemoryHistory.empty()
    history.apply(Persist(1, journal=lines_of(passages), journal_before=before_ms))
    return history


def report(history: History, since_ms: int, until_ms: int, **inside: CarInside) -> GroupUsages:
    found = run_steps(history.answer(ReadGroupUsage(since_ms, until_ms, inside)))
    assert isinstance(found, GroupUsages)
    return found


def plates_in(history: History) -> list[str]:
    return [it for (it,) in history.connection.execute("SELECT plate FROM journal")]


@pytest.mark.parametrize("days", [1, 9])
def test_a_report_is_the_same_after_its_lines_have_expired(
    days: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(group_table, "PAGE_TOTALS_MAX", 7)
    rng, passages = random.Random(days), []
    for number in range(200):
        unit_ms = rng.choice((1_000, QUARTER_MS))
        came_ms = START + rng.randrange(0, 14 * DAY_MS, unit_ms)
        limit_ms = rng.choice((HOUR_MS, DAY_MS, DAY_MS, 12 * DAY_MS))
        left_ms = came_ms + rng.randrange(unit_ms, limit_ms, unit_ms) if number % 9 else None
        passages += stay(f"P{number:03}" * 2, rng.choice(("", "acme", "staff")), came_ms, left_ms)
    whole, short, waiting = history_of(passages), MemoryHistory.empty(), list(lines_of(passages))
    for now_ms in range(START, START + 27 * DAY_MS, 5 * HOUR_MS):
        due = tuple(it for it in waiting if it.at_ms <= now_ms)
        del waiting[: len(due)]
        short.apply(Persist(1, journal=due, journal_before=now_ms - days * DAY_MS))
    assert len(plates_in(short)) < 20
    times = range(START, START + 27 * DAY_MS, QUARTER_MS)
    for period in [(times[0], times[-1]), *(sorted(rng.sample(times, 2)) for _ in range(30))]:
        assert report(short, *period) == report(whole, *period)


def test_a_stay_longer_than_the_journal_counts_while_it_lasts_and_after_its_exit() -> None:
    came_ms = START + 1_000
    entry, exit_ = lines_of(stay("AAA111", "acme", came_ms, came_ms + 50 * DAY_MS))
    history, month = MemoryHistory.empty(), (START, START + 30 * DAY_MS)
    history.apply(Persist(1, journal=(entry,), journal_before=START + 10 * DAY_MS))
    parked_ms = 30 * DAY_MS - 1_000
    assert report(history, *month).groups == [("acme", 1, 0, 1, 0, 0, 1)]
    found = report(history, *month, AAA111=CarInside(came_ms, "acme"))
    assert found.groups == [("acme", 1, parked_ms, 1, 1, parked_ms, 0)]
    for batch in (Persist(2, journal=(exit_,)), Persist(3, journal_before=START + 60 * DAY_MS)):
        history.apply(batch)
        assert report(history, *month).groups == [("acme", 1, parked_ms, 1, 0, 0, 0)]
    assert plates_in(history) == []


def test_a_misread_exit_keeps_its_hours_although_the_entry_expires_first() -> None:
    exit_ = (START + 40 * HOUR_MS, "unmatched_exit", "AAA11", ())
    passages = [*stay("AAA111", "acme", START, None), exit_]
    history = history_of([*passages, *stay("XXX999", "", START + 29 * DAY_MS, None)])
    for hours in range(-48, 72, 6):
        history.apply(Persist(1, journal_before=START + hours * HOUR_MS))
    found = report(history, START, START + 3 * DAY_MS)
    assert found.groups == [("acme", 1, 40 * HOUR_MS, 1, 0, 0, 0)]


def test_an_import_of_expired_stays_is_added() -> None:
    before_ms = START + 9 * DAY_MS
    history = history_of(stay("AAA111", "acme", START, START + HOUR_MS), before_ms)
    imported = lines_of(stay("CCC333", "Acme", START + DAY_MS, START + DAY_MS + HOUR_MS), 2)
    history.apply(Persist(2, journal=imported, journal_before=before_ms))
    found = report(history, START, before_ms)
    assert (found.groups, found.missing_ms) == ([("Acme", 2, 2 * HOUR_MS, 1, 0, 0, 0)], 0)
    assert plates_in(history) == []


def test_a_period_within_the_totals_grows_to_whole_quarters_and_says_so() -> None:
    history = history_of(stay("AAA111", "acme", START, START + HOUR_MS), START + DAY_MS)
    found = report(history, START + 1, START + QUARTER_MS + 1)
    assert found[:2] == (START, START + 2 * QUARTER_MS)
    assert found.groups[0].parked_ms == 2 * QUARTER_MS


def test_cars_that_only_the_counts_have_are_reported_as_missing() -> None:
    history = history_of(stay("AAA111", "acme", START, START + HOUR_MS), START + DAY_MS)
    history.connection.execute("DELETE FROM group_total")  # As after an upgrade.
    end_ms = START + HOUR_MS + QUARTER_MS
    assert report(history, 0, START + DAY_MS).missing_ms == end_ms
    assert report(history, end_ms, START + DAY_MS).missing_ms == 0
    assert report(history, 0, START).missing_ms == 0


def test_the_totals_expire_with_the_counts() -> None:
    history = history_of(stay("AAA111", "acme", START, START + HOUR_MS), START + KEPT_LONGER_MS)
    found = report(history, 0, START + DAY_MS)
    assert (found.groups[0].entries, found.missing_ms) == (1, 0)
    history.apply(Persist(2, journal_before=START + KEPT_LONGER_MS + DAY_MS))
    found = report(history, 0, START + DAY_MS)
    assert (found.groups, found.missing_ms) == ([], START + HOUR_MS + QUARTER_MS)
    assert history.run_counts(0).expired_ms == found.missing_ms


@pytest.mark.parametrize("loses_progress", [False, True])
def test_a_rebuilt_database_keeps_the_totals(tmp_path: Path, loses_progress: bool) -> None:
    passages = stay("AAA111", "acme", START, START + HOUR_MS)
    passages += stay("CCC333", "acme", START + 2 * DAY_MS, START + 2 * DAY_MS + HOUR_MS)
    passages += stay("XXX999", "", START + 30 * DAY_MS, None)
    with closing(Database.open(tmp_path / "db")) as database:
        database.begin()
        database.apply(Persist(1, journal=lines_of(passages), journal_before=START + DAY_MS))
        run_steps(database.history.upkeep())
        database.connection.execute("DELETE FROM group_progress WHERE ?", (loses_progress,))
        database.commit()
    rebuild_at_start(tmp_path / "db", "a test")
    with closing(Database.open(tmp_path / "db")) as database:
        found = report(database.history, START, START + 9 * DAY_MS)
    assert (found.groups, found.missing_ms) == ([("acme", 2, 2 * HOUR_MS, 1, 0, 0, 0)], 0)


def copy_totals(
    source: MemoryHistory, target: MemoryHistory, meanwhile: Callable[[], object] = lambda: None
) -> bool:
    """Copy as a round does. Returns whether the copy was torn."""
    query = ReadTotals(target.run(CountLacking()).quarters, START + 9 * DAY_MS)
    while (page := source.run(query)).rows:
        target.run(TakeTotals(page, is_first=query.after is None))
        query = query._replace(after=page.rows[-1][:2])
        meanwhile()
    return query.after is not None and target.run(TakeTotals(page, is_first=False)).is_torn


def with_totals_only_of(passages: Sequence[Passage], days: range) -> MemoryHistory:
    history = history_of(passages, START + 9 * DAY_MS)
    quarters = [(START + it * DAY_MS) // QUARTER_MS for it in (days.start, days.stop)]
    history.connection.execute(
        "DELETE FROM group_total WHERE quarter < ? OR quarter >= ?", quarters
    )
    return history


DAILY = [
    passage
    for day in range(30)
    for came_ms in [START + day * DAY_MS + HOUR_MS]
    for passage in stay(f"D{day:02}" * 2, "acme", came_ms, came_ms + HOUR_MS)
]
MONTH = START, START + 31 * DAY_MS


@pytest.mark.parametrize("source_days", [-60, 9, 20])
def test_copied_totals_count_each_stay_once_whatever_the_members_retention_is(
    source_days: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(group_table, "PAGE_TOTALS_MAX", 7)
    entry, exit_ = stay("AAA111", "staff", START, START + 30 * DAY_MS)
    source = history_of([*DAILY, entry], START + source_days * DAY_MS)
    target = with_totals_only_of([*DAILY, entry], range(0))
    for history in (source, target):  # Neither node's totals have seen this exit.
        history.apply(Persist(2, journal=lines_of([exit_], 100)))
    assert report(target, *MONTH).missing_ms
    assert not copy_totals(source, target)
    whole = report(history_of([*DAILY, entry, exit_]), *MONTH)
    assert report(target, *MONTH) == report(source, *MONTH) == whole
    target.apply(Persist(3, journal_before=START + 40 * DAY_MS))
    assert report(target, *MONTH) == whole


@pytest.mark.parametrize("theirs", [range(3), range(3, 30)])
def test_a_node_keeps_totals_that_the_member_lacks(theirs: range) -> None:
    source, target = with_totals_only_of(DAILY, theirs), with_totals_only_of(DAILY, range(3))
    before = list(group_table.pages(target.connection, 0))
    assert not copy_totals(source, target)
    assert list(group_table.pages(target.connection, 0)) == before


@pytest.mark.parametrize("is_scrubbed", [False, True])
def test_a_copy_that_is_disturbed_between_its_pages_is_dropped(
    is_scrubbed: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(group_table, "PAGE_TOTALS_MAX", 7)
    source, target = with_totals_only_of(DAILY, range(30)), with_totals_only_of(DAILY, range(0))

    def disturb() -> None:
        if is_scrubbed:
            for place in ("FILE", "MEMORY"):
                target.connection.execute(f"PRAGMA temp_store = {place}")
        else:
            source.connection.execute("UPDATE group_total SET extra_ms = extra_ms + 1")

    assert copy_totals(source, target, disturb)
    assert list(group_table.pages(target.connection, 0)) == []
    assert not copy_totals(source, target)
    assert report(target, *MONTH) == report(source, *MONTH)
