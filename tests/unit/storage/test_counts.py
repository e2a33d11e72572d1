"""The quarter-hour counts: they match the journal, and outlive its lines."""

import queue
import random
import sqlite3
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import closing
from pathlib import Path

import pytest

from parkingd.errors import StorageError
from parkingd.formats.documents.quarters import quarters_of
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.values.lines import MovedLines, Occurrence
from parkingd.protocol.values.past import Changes, ListChanges
from parkingd.storage import store as store_module
from parkingd.storage.disk.data_dir import DataDir
from parkingd.storage.ephemeral_store import EphemeralStore
from parkingd.storage.history import counter, counts_table
from parkingd.storage.history.counts_table import KEPT_LONGER_MS, READ_MS_MAX, PeriodCounts
from parkingd.storage.history.journal import line_document
from parkingd.storage.state.database import Database
from parkingd.storage.store import SqliteStore
from parkingd.system import pace
from tests.support.memory_history import run_steps
from tests.support.polling import TIMEOUT_S

DAY_MS = 24 * 3_600_000
MONDAY_MS = 1_790_000_000_000 // DAY_MS * DAY_MS


@pytest.fixture
def database(tmp_path: Path) -> Iterator[Database]:
    with closing(Database.open(tmp_path / "db")) as database:
        yield database


def commit(database: Database, batch: Persist) -> None:
    database.begin()
    database.apply(batch)
    database.commit()
    database.begin()
    run_steps(database.history.upkeep())
    database.commit()


def read(database: Database, since_ms: int = 0) -> PeriodCounts:
    """Read all counts, page by page."""
    gates, lot = [], []
    while True:
        page = run_steps(database.history.counts(since_ms))
        gates += page.gates
        lot += page.lot
        if page.next_ms is None:
            return page._replace(gates=gates, lot=lot)
        since_ms = page.next_ms


def expected(lines: Iterable[Occurrence]) -> tuple[list[list[int]], list[list[int]]]:
    """The counts that a client would compute from the journal lines."""
    quarters = quarters_of(map(line_document, lines))
    sums: dict[tuple[int, int], Counter[int]] = {}
    for quarter, gate, *counts in quarters.gates:
        sums.setdefault((quarter, gate), Counter()).update(dict(enumerate(counts)))
    gates = [[*key, *(sums[key][place] for place in range(5))] for key in sorted(sums)]
    return gates, [list(count) for count in quarters.lot if any(count[1:])]


def line(seq: int, at_ms: int, type_: str, gate: int | None = 1, **detail: int) -> Occurrence:
    event, id_ = None if type_ in ("denied", "warning") else seq, seq.to_bytes(16)
    return Occurrence(
        seq, at_ms, type_, f"P{seq}", gate, "n", 9, event, None, id_, tuple(detail.items())
    )


def traffic(count: int, seed: int = 1) -> list[Occurrence]:
    """One day of lines in time order, with every type that is counted."""
    rng = random.Random(seed)
    times = sorted(rng.randrange(DAY_MS) for _ in range(count))
    lines = []
    for seq, at_ms in enumerate(times, 1):
        kind, detail = rng.choice(
            [
                ("entered", {}),
                ("admitted", {}),
                ("exited", {"stay_s": rng.randrange(9_999)}),
                ("exited", {}),
                ("unmatched_exit", {}),
                ("removed", {"closed": 1}),
                ("recounted", {"more": rng.choice([-1, 1])}),
                ("denied", {}),
                ("warning", {}),
            ]
        )
        gate = None if kind in ("removed", "recounted", "warning") else rng.randrange(1, 4)
        lines.append(line(seq, MONDAY_MS + at_ms, kind, gate, **detail))
    return lines


@pytest.mark.slow
def test_the_counts_match_the_journal_however_the_lines_were_written(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(counter, "STEP_LINES", 3)
    lines = traffic(1_500)
    for start in range(0, len(lines), 300):
        commit(database, Persist(journal=tuple(lines[start : start + 300])))
        read(database)
    found = read(database)
    assert (found.gates, [each for each in found.lot if any(each[1:])]) == expected(lines)
    assert read(database) == found, "nothing is counted twice"


@pytest.mark.slow
def test_expired_lines_are_counted_and_their_counts_are_kept_a_year_longer(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(counter, "STEP_LINES", 3)
    lines = traffic(500)
    later = line(501, MONDAY_MS + 2 * DAY_MS, "entered")
    commit(database, Persist(journal=(*lines, later)))
    noon_ms = MONDAY_MS + DAY_MS // 2
    for before_ms in (noon_ms, MONDAY_MS + DAY_MS):
        commit(database, Persist(journal_before=before_ms))
        assert read(database).gates == expected([*lines, later])[0]
    commit(database, Persist(journal_before=noon_ms + KEPT_LONGER_MS))
    half = [each for each in (*lines, later) if each.at_ms >= noon_ms]
    assert read(database).gates == expected(half)[0]
    assert read(database).known_ms == noon_ms


def test_lines_with_a_corrected_time_move_to_another_quarter(database: Database) -> None:
    wrong = [line(1, 5, "entered"), line(2, 6, "exited", stay_s=7), line(3, 7, "entered")]
    commit(database, Persist(journal=tuple(wrong)))
    assert read(database).gates == [[0, 1, 2, 1, 0, 1, 7]]
    commit(database, Persist(journal=(line(4, 8, "entered"),)))
    moved = MovedLines(1, 4, 9, MONDAY_MS)
    commit(database, Persist(journal_moved=(moved,)))
    found = read(database)
    quarter = MONDAY_MS // QUARTER_MS
    assert [each for each in found.gates if any(each[2:])] == [[quarter, 1, 3, 1, 0, 1, 7]]
    assert [each for each in found.lot if any(each[1:])] == [[quarter, 2, 2]]


def test_a_long_period_is_paged_without_gaps_or_overlaps(database: Database) -> None:
    times = [0, *(MONDAY_MS + day * DAY_MS for day in range(0, 40, 3)), MONDAY_MS + 300 * DAY_MS]
    lines = [line(seq, at_ms, "entered") for seq, at_ms in enumerate(times, 1)]
    commit(database, Persist(journal=tuple(lines)))
    assert read(database).gates == expected(lines)[0]
    assert read(database, MONDAY_MS + 1).gates == expected(lines[1:])[0]
    assert run_steps(database.history.counts(MONDAY_MS)).next_ms == MONDAY_MS + READ_MS_MAX
    assert run_steps(database.history.counts(MONDAY_MS + 301 * DAY_MS)) == PeriodCounts(
        0, None, [], []
    )


def test_an_old_imported_car_does_not_move_the_start_of_the_counts(database: Database) -> None:
    lines = (line(1, MONDAY_MS + 7, "lot_founded"), line(2, 5, "entered"))
    commit(database, Persist(journal=lines))
    commit(database, Persist(journal_before=MONDAY_MS))
    assert read(database).known_ms == MONDAY_MS


@pytest.mark.slow
def test_a_database_without_counts_is_backfilled_from_its_journal(tmp_path: Path) -> None:
    """Version 0.1.0 has made the database, or has written to it again."""
    lines = traffic(300)
    with closing(Database.open(tmp_path / "db")) as database:
        commit(database, Persist(journal=tuple(lines)))
    with closing(sqlite3.connect(tmp_path / "db")) as older:
        for table in counts_table.COUNT_TABLES:
            older.execute(f"DROP TABLE {table}")
    with closing(Database.open(tmp_path / "db")) as database:
        assert database.load().meta == {}
        assert read(database).gates == expected(lines)[0]
        database.copy_to(tmp_path / "backup", lambda: None)
    with closing(Database.open(tmp_path / "backup")) as copy:
        assert copy.load().meta == {}
        commit(copy, Persist(journal_before=MONDAY_MS + 9 * DAY_MS))
        assert read(copy).gates == expected(lines)[0]


def test_a_read_includes_all_lines_that_were_written_before_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Counting takes several commits, and new cars are written in between."""
    monkeypatch.setattr(counter, "STEP_LINES", 10)
    data_dir = DataDir.open(tmp_path / "n", cluster="c", name="n")
    store, _ = SqliteStore.open(data_dir, wall_ms=MONDAY_MS, on_fact=lambda fact: None)
    answers: queue.SimpleQueue[PeriodCounts | StorageError] = queue.SimpleQueue()
    lines = traffic(200)
    store.submit(Persist(journal=tuple(lines[:150]), token=1))
    store.read_counts(0, answers.put)
    store.submit(Persist(journal=tuple(lines[150:]), token=2))
    first = answers.get(timeout=TIMEOUT_S)
    assert isinstance(first, PeriodCounts)
    assert sum(count[2] for count in first.gates) >= len(
        [each for each in lines[:150] if each.type in ("entered", "admitted")]
    )
    store.read_counts(0, answers.put)
    second = answers.get(timeout=TIMEOUT_S)
    assert isinstance(second, PeriodCounts)
    assert second.gates == expected(lines)[0]
    assert store.close(TIMEOUT_S)
    data_dir.close()


def test_a_rest_defers_background_work_but_not_a_client(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pace.Pace, "wait_s", 3_600)
    data_dir = DataDir.open(tmp_path / "n", cluster="c", name="n")
    store, _ = SqliteStore.open(data_dir, wall_ms=MONDAY_MS, on_fact=lambda fact: None)
    answers: queue.SimpleQueue[object] = queue.SimpleQueue()
    store.submit(Persist(journal=tuple(traffic(20)), token=1))
    store.query_past(ListChanges(0), answers.put)
    store.read_counts(0, answers.put)
    assert isinstance(answers.get(timeout=TIMEOUT_S), PeriodCounts)
    assert answers.empty()
    monkeypatch.undo()
    store.submit(Persist(token=2))
    assert isinstance(answers.get(timeout=TIMEOUT_S), Changes)
    assert store.close(TIMEOUT_S)
    data_dir.close()


def test_long_background_jobs_run_one_after_the_other(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(store_module, "LONG_JOB_S", 0)
    monkeypatch.setattr(pace, "REST_FACTOR", 0)
    monkeypatch.setattr(pace, "STEP_S", 0)
    steps, answers = [], queue.SimpleQueue()

    def answer(_, query):
        if query.after == 1:
            store.query_past(ListChanges(2), answers.put)
        for _ in range(3):
            yield steps.append(query.after)
        return query.after

    monkeypatch.setattr(store_module.History, "answer", answer)
    data_dir = DataDir.open(tmp_path / "n", cluster="c", name="n")
    store, _ = SqliteStore.open(data_dir, wall_ms=MONDAY_MS, on_fact=lambda fact: None)
    store.query_past(ListChanges(1), answers.put)
    assert [answers.get(timeout=TIMEOUT_S) for _ in range(2)] == [1, 2]
    assert steps == [1, 1, 1, 2, 2, 2]
    assert store.close(TIMEOUT_S)
    data_dir.close()


def test_an_ephemeral_node_reports_that_it_keeps_no_counts() -> None:
    store, _ = EphemeralStore.open(wall_ms=MONDAY_MS, on_fact=lambda fact: None)
    answers: list[PeriodCounts | StorageError] = []
    store.read_counts(0, answers.append)
    assert isinstance(answers[0], StorageError)
