"""What the store writes, counted as commits in its WAL, and the two page sizes."""

import queue
import sqlite3
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.values.lines import Occurrence
from parkingd.protocol.values.past import (
    Census,
    ListChanges,
    ReadLatest,
    ReadPage,
    TakePage,
    WantedQuarter,
)
from parkingd.storage.disk.data_dir import DataDir
from parkingd.storage.state import database as database_module
from parkingd.storage.state.database import DRAFT_ROWS_MAX, Database
from parkingd.storage.state.pages import readable_rows
from parkingd.storage.state.scrub import scrub_in_steps
from parkingd.storage.state.wal_file import PAGE_SIZES, committed_frames, hides_commits, wal_of
from parkingd.storage.store import SqliteStore
from parkingd.system import pace
from tests.support.polling import TIMEOUT_S
from tests.unit.storage.histories import DAY_MS, MONDAY_MS, NOTHING_ERASED

QUARTER = MONDAY_MS // QUARTER_MS
EXPIRED_MS = MONDAY_MS - DAY_MS


def entry(seq: int) -> Occurrence:
    return Occurrence(seq, MONDAY_MS + seq, "entered", f"P{seq}", 1, "n", 9, seq, None, None)


class Writer:
    """A store whose every call waits for the answer, so that no job is interrupted."""

    def __init__(self, data_dir: DataDir) -> None:
        self._answers: queue.SimpleQueue[object] = queue.SimpleQueue()
        self.store, _ = SqliteStore.open(data_dir, wall_ms=MONDAY_MS, on_fact=self._answers.put)
        self._wal, self._seen = wal_of(data_dir.database), 0
        self.submit(Persist(journal_before=EXPIRED_MS))
        self.new_commits()

    def submit(self, batch: Persist) -> None:
        self.store.submit(batch)
        self._answers.get(timeout=TIMEOUT_S)

    def ask(self, query: object) -> object:
        self.store.query_past(query, self._answers.put)
        return self._answers.get(timeout=TIMEOUT_S)

    def entries(self) -> int:
        self.store.read_counts(0, self._answers.put)
        return sum(gate[2] for gate in self._answers.get(timeout=TIMEOUT_S).gates)

    def new_commits(self) -> int:
        with self._wal.open("rb") as file:
            count = sum(bool(it.database_pages) for it in committed_frames(file))
        new, self._seen = count - self._seen, count
        return new


@pytest.fixture
def writer(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Writer]:
    monkeypatch.setattr(pace, "STEP_S", TIMEOUT_S)
    with closing(DataDir.open(tmp_path / "data", cluster="c", name="n")) as data_dir:
        writer = Writer(data_dir)
        yield writer
        assert writer.store.close(TIMEOUT_S)


def test_queries_between_cars_see_every_car_and_commit_nothing(writer: Writer) -> None:
    after = 0
    for seq in range(1, 6):
        writer.submit(Persist(journal=(entry(seq),)))
        after, quarters = writer.ask(ListChanges(after))
        assert [quarter for quarter, _ in quarters] == [QUARTER]
        assert writer.ask(ListChanges(after)) == (after, ())
        assert writer.ask(ReadLatest(MONDAY_MS)).lines[0].plate == f"P{seq}"
        assert writer.entries() == seq
        assert writer.new_commits() == 1


def test_much_counting_is_committed(writer: Writer) -> None:
    writer.submit(Persist(journal=tuple(map(entry, range(1, DRAFT_ROWS_MAX)))))
    assert writer.entries() == DRAFT_ROWS_MAX - 1
    assert writer.new_commits() == 2


def test_the_expiry_commits_once_in_a_quarter_and_whenever_a_line_has_expired(
    writer: Writer,
) -> None:
    # Lines of events would first be added to the groups' totals, in the background.
    writer.submit(Persist(journal=tuple(entry(it)._replace(event=None) for it in (1, 5))))
    writer.new_commits()
    for before_ms, commits in (
        (EXPIRED_MS + 1, 0),
        (MONDAY_MS, 1),
        (MONDAY_MS + 1, 0),
        (MONDAY_MS + 2, 1),
        (MONDAY_MS + 3, 0),
    ):
        writer.submit(Persist(journal_before=before_ms))
        assert writer.new_commits() == commits, before_ms


def test_a_page_has_the_lines_of_a_discarded_draft(writer: Writer) -> None:
    writer.submit(Persist(journal=(entry(1),)))
    writer.ask(ListChanges(0))
    writer.submit(Persist(meta=(("key", b"value"),)))
    (part,) = writer.ask(ReadPage((WantedQuarter(QUARTER, ()),))).parts
    assert ([line.plate for line in part.lines], part.counts.lines) == (["P1"], 1)


def test_a_copy_and_an_anchor_are_committed_at_once(writer: Writer) -> None:
    writer.submit(Persist(journal=(entry(1),)))
    (part,) = writer.ask(ReadPage((WantedQuarter(QUARTER, ()),))).parts
    writer.ask(ListChanges(0))
    writer.new_commits()
    copy = part._replace(lines=(entry(2)._replace(seq=0),))
    assert writer.ask(TakePage((copy,), 0, NOTHING_ERASED)).lines == 1
    assert writer.new_commits() == 1
    writer.submit(Persist(journal=(entry(3),), census=Census(MONDAY_MS + 9, 50)))
    writer.ask(ListChanges(0))
    assert writer.new_commits() == 2


# --- page sizes ----------------------------------------------------------------------------------

ROWS = {(1, seq, bytes([seq]) * 40 * seq) for seq in range(1, 40)}


@pytest.fixture(params=PAGE_SIZES)
def database(
    request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Database]:
    """A file that was created with each page size, and has `ROWS` in its WAL."""
    with monkeypatch.context() as patch:
        patch.setattr(database_module, "PAGE_SIZES", (request.param,))
        Database.open(tmp_path / "db").close()
    with closing(Database.open(tmp_path / "db")) as database:
        assert database.page_bytes == request.param
        for rows in (sorted(ROWS)[start::4] for start in range(4)):
            database.begin()
            database.apply(Persist(records=tuple(rows)))
            database.commit()
        yield database


def zero(path: Path, count: int) -> None:
    with path.open("r+b") as file:
        file.write(bytes(count))


def test_the_page_size_is_found_without_the_header_of_the_file(database: Database) -> None:
    database.close()
    zero(database.path, 512)
    assert set(readable_rows(database.path)) >= ROWS


def test_the_page_size_is_found_without_the_first_block_of_the_wal(database: Database) -> None:
    assert not hides_commits(database.path)
    zero(wal_of(database.path), 4_096)
    assert hides_commits(database.path)
    assert set(readable_rows(database.path)) & ROWS


def test_a_scrub_and_a_backup_keep_the_rows_and_the_page_size(
    database: Database, tmp_path: Path
) -> None:
    list(scrub_in_steps(database))
    database.copy_to(tmp_path / "copy", lambda: None)
    with closing(sqlite3.connect(tmp_path / "copy")) as copy:
        assert copy.execute("PRAGMA page_size").fetchone() == (database.page_bytes,)
        assert copy.execute("PRAGMA integrity_check").fetchone() == ("ok",)
        assert set(copy.execute("SELECT * FROM record")) == ROWS


def test_counting_during_a_backup_does_not_restart_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with closing(Database.open(tmp_path / "db")) as database:
        monkeypatch.setattr(database_module, "STEP_BYTES", database.page_bytes)
        (pages,) = database.connection.execute("PRAGMA page_count").fetchone()
        seqs = iter(range(1, 3 * pages))

        def count_a_car() -> None:
            seq = next(seqs, None)
            assert seq, "the copy does not end"
            database.begin()
            database.apply(Persist(journal=(entry(seq),)))
            database.commit()
            database.begin_work()
            list(database.history.counts(0))
            database.end_work()

        database.copy_to(tmp_path / "copy", count_a_car)
        count_a_car()
        assert database.connection.in_transaction, "drafts are kept again"
