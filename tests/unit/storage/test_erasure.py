"""An erased plate leaves no trace in the bytes of the database."""

import os
import queue
import random
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from parkingd.carpark.api.commands import Correct, ForgetPlate
from parkingd.carpark.api.outcomes import Change
from parkingd.core.events.erased import erased_key
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.errors import StorageError
from parkingd.protocol.api.effects import Persist, StoredState
from parkingd.protocol.values.lines import ErasedLines, LineFilter, Occurrence
from parkingd.protocol.wire.messages import Run
from parkingd.storage import maintenance
from parkingd.storage import store as store_module
from parkingd.storage.damage.rebuild import rebuild_at_start
from parkingd.storage.disk.data_dir import DataDir
from parkingd.storage.history import journal_table
from parkingd.storage.history.journal_table import LineQuery, LineSlice
from parkingd.storage.state.checksums import STORE_CHECKSUM
from parkingd.storage.state.database import Database
from parkingd.storage.state.database_format import OVERWRITES
from parkingd.storage.state.scrub import scrub_in_steps
from parkingd.storage.store import SqliteStore
from parkingd.system import pace
from tests.support.polling import TIMEOUT_S, until
from tests.support.scripted import WALL_MS, Box, Stage

ALL = LineQuery(0, 10**6, 1_000, LineFilter())


def open_store(path: Path) -> tuple[SqliteStore, StoredState, DataDir]:
    data_dir = DataDir.open(path, cluster="c", name="n")
    store, state = SqliteStore.open(data_dir, wall_ms=WALL_MS, on_fact=lambda _: None)
    return store, state, data_dir


def content(path: Path) -> bytes:
    return b"".join(each.read_bytes() for each in path.rglob("*.db*"))


@pytest.fixture(autouse=True)
def quick_scrub(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(maintenance, "SCRUB_DELAY_S", 0.05)


@pytest.fixture
def box() -> Box:
    """A node that has recorded many events of one car while a member was down."""
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(2_000)
    b.stop()
    for number in range(40):
        a.track("KA314")
        a.exit("KA314", bytes([number]) * 16)
        a.track(f"HD{number}")
        stage.pass_ms(200)
    a.track("KA315")
    a.ask(Correct("KA315", "KA314", b"c" * 16), Change)
    a.exit("KA314")
    return a


@pytest.mark.slow
@pytest.mark.parametrize("is_old", [False, True])
def test_nothing_of_the_plate_is_left_in_the_file(tmp_path: Path, box: Box, is_old: bool) -> None:
    store, _, data_dir = open_store(tmp_path)
    for batch in box.batches:
        store.submit(batch)
    assert store.close(TIMEOUT_S)
    data_dir.close()
    assert b"KA314" in content(tmp_path)
    if is_old:  # Version 0.1.0 leaves deleted rows in their pages.
        (file,) = tmp_path.rglob("*.db")
        with closing(sqlite3.connect(file, isolation_level=None)) as old:
            old.execute("PRAGMA secure_delete = OFF")
            old.execute("PRAGMA application_id = 0")
            old.execute("DELETE FROM store WHERE key = ?", (STORE_CHECKSUM,))
            old.execute("DELETE FROM request")
    done = len(box.batches)
    box.ask(ForgetPlate("KA314"), Change)
    box.ask(ForgetPlate("KA315"), Change)
    box.stage.pass_ms(2_000)
    store, _, data_dir = open_store(tmp_path)
    assert not list(tmp_path.rglob("*.corrupt*"))
    for batch in box.batches[done:]:
        store.submit(batch)
    answers: queue.SimpleQueue[LineSlice | StorageError] = queue.SimpleQueue()
    store.read_journal(ALL, answers.put)
    found = answers.get(timeout=TIMEOUT_S)
    until(lambda: b"KA31" not in content(tmp_path))  # While it runs: the WAL too.
    assert isinstance(found, LineSlice)
    assert [line.type for line in found.lines] == [line.type for line in box.journal]
    assert store.close(TIMEOUT_S)
    data_dir.close()
    store, state, data_dir = open_store(tmp_path)
    image = box.disk.snapshot()
    assert {(origin, seq): packed for origin, seq, packed in state.records} == image.records
    events = {
        (run.origin, run.first + place): packed
        for run in state.runs
        for place, packed in enumerate(run.events)
    }
    assert events == {
        (run.origin, run.first + place): packed
        for runs in image.runs.values()
        for run in runs
        for place, packed in enumerate(run.events)
    }
    assert store.close(TIMEOUT_S)
    data_dir.close()
    (file,) = tmp_path.rglob("*.db")
    with closing(sqlite3.connect(file)) as now:
        assert now.execute("PRAGMA application_id").fetchone() == (OVERWRITES,)


def stored(path: Path, *batches: Persist) -> StoredState:
    """Commit these batches, and return what the next start loads."""
    for some in (batches, ()):
        store, state, data_dir = open_store(path)
        for batch in some:
            store.submit(batch)
        assert store.close(TIMEOUT_S)
        data_dir.close()
    return state


def test_a_scrub_removes_the_copies_that_page_splits_leave(tmp_path: Path) -> None:
    """Which bytes SQLite leaves depends on its version, so the test plants them."""
    ids = [random.Random(number).randbytes(16) for number in range(3_000)]
    with closing(Database.open(tmp_path / "parkingd.db")) as database:
        database.begin()
        database.put_rows("request", [(id_, b"HD1" * 10) for id_ in ids])
        database.commit()
        database.checkpoint()
        file = os.pread(database.descriptor, 10**7, 0)
        page = file.index(ids[0]) // 4_096 * 4_096
        os.pwrite(database.descriptor, b"KA314", file.index(bytes(20), page) + 10)
        for _ in scrub_in_steps(database):
            pass
        assert b"KA314" not in content(tmp_path)
        assert len(database.connection.execute("SELECT * FROM request").fetchall()) == len(ids)
        assert database.connection.execute("PRAGMA integrity_check").fetchall() == [("ok",)]


def test_a_scrub_removes_trimmed_events_from_a_run_that_continues(tmp_path: Path) -> None:
    state = stored(
        tmp_path,
        Persist(runs=(Run(7, 1, (b"KA314", b"HD1", b"HD2")),), floors=((7, 1),), token=1),
        Persist(floors=((7, 1),), needs_scrub=True, token=2),
    )
    assert state.runs == (Run(7, 2, (b"HD1", b"HD2")),)
    assert b"KA314" not in content(tmp_path)


def test_an_erasure_covers_all_regions_and_the_files_that_were_set_aside(tmp_path: Path) -> None:
    for name in ("parkingd.db.corrupt-2", "parkingd.db.corrupt-2-wal", "parkingd.db.corrupt-1"):
        (tmp_path / name).write_bytes(b"KA314")
    plates = (f"KA314{REGION_MARK}F", f"HD1{REGION_MARK}F")
    lines = tuple(Occurrence(seq, 5, "listed", plate) for seq, plate in enumerate(plates, 1))
    stored(tmp_path, Persist(journal=lines, needs_scrub=True, token=1))
    assert len(list(tmp_path.glob("parkingd.db.*"))) == 3, "no plate was erased yet"
    until_ms = ((erased_key("KA314"), 9),)
    stored(tmp_path, Persist(journal_erased=(ErasedLines(2, until_ms, until_ms),), token=1))
    assert b"KA314" not in content(tmp_path)
    assert b"HD1" in content(tmp_path)


LINES = tuple(Occurrence(seq, 5, "listed", "KA314") for seq in range(1, 41))
ERASURE = Persist(journal_erased=(ErasedLines(40, ((erased_key("KA314"), 9),)),), token=2)


@pytest.mark.parametrize("is_damaged", [False, True])
def test_a_start_finishes_an_erasure_for_which_the_stop_had_no_time(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, is_damaged: bool
) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(store_module, "FINISH_SHARE", 0)
        patch.setattr(journal_table, "scan_for_plates", lambda *_: (0, []))
        stored(tmp_path, Persist(journal=LINES, token=1), ERASURE)
    assert b"KA314" in content(tmp_path)
    if is_damaged:
        rebuild_at_start(tmp_path / "parkingd.db", "a test")
    store, _, data_dir = open_store(tmp_path)
    until(lambda: not list(tmp_path.glob("*.corrupt*")))
    until(lambda: b"KA314" not in content(tmp_path))
    assert store.close(TIMEOUT_S)
    data_dir.close()


def test_a_backup_waits_for_an_erasure(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pace, "STEP_S", 0)
    store, _, data_dir = open_store(tmp_path / "data")
    store.submit(Persist(journal=LINES, token=1))
    store.submit(ERASURE)
    results: queue.SimpleQueue[StorageError | None] = queue.SimpleQueue()
    store.backup(tmp_path / "copy", results.put)
    assert results.get(timeout=TIMEOUT_S) is None
    with closing(sqlite3.connect(tmp_path / "copy")) as copy:
        assert copy.execute("SELECT count(*), count(plate) FROM journal").fetchone() == (40, 0)
    assert store.close(TIMEOUT_S)
    data_dir.close()


def test_an_erasure_reports_a_disk_error_and_goes_on_after_the_next_commit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: object) -> None:
        error = sqlite3.OperationalError("database or disk is full")
        error.sqlite_errorcode = sqlite3.SQLITE_FULL
        raise error

    store, _, data_dir = open_store(tmp_path)
    results: queue.SimpleQueue[StorageError | None] = queue.SimpleQueue()
    with monkeypatch.context() as patch:
        patch.setattr(journal_table, "lines_at", fail)
        store.submit(Persist(journal=LINES, token=1))
        store.submit(ERASURE)
        store.finish_erasures(results.put)
        assert "disk is full" in str(results.get(timeout=TIMEOUT_S))
    store.submit(Persist(token=3))
    until(lambda: b"KA314" not in content(tmp_path))
    assert store.close(TIMEOUT_S)
    data_dir.close()


def test_a_stop_finishes_an_erasure_that_was_resting(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pace.Pace, "wait_s", TIMEOUT_S)
    store, _, data_dir = open_store(tmp_path)
    store.submit(Persist(journal=LINES, token=1))
    store.submit(ERASURE)
    assert store.close(TIMEOUT_S)
    data_dir.close()
    assert b"KA314" not in content(tmp_path)
