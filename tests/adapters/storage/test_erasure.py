"""An erased plate leaves no trace in the bytes of the database."""

from __future__ import annotations

import queue
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from parkingd.adapters.storage import maintenance
from parkingd.adapters.storage.data_dir import DataDir
from parkingd.adapters.storage.database_format import OVERWRITES
from parkingd.adapters.storage.journal_table import LineQuery, LineSlice
from parkingd.adapters.storage.store import SqliteStore
from parkingd.errors import StorageError
from parkingd.protocol.api.commands import Correct, ForgetPlate, LineFilter
from parkingd.protocol.api.outcomes import Change
from parkingd.protocol.effects import StoredState
from tests.polling import until
from tests.unit.scripted import WALL_MS, Box, Stage

PATIENCE_S = 20.0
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


@pytest.mark.parametrize("is_old", [False, True])
def test_nothing_of_the_plate_is_left_in_the_file(tmp_path: Path, box: Box, is_old: bool) -> None:
    store, _, data_dir = open_store(tmp_path)
    for batch in box.batches:
        store.submit(batch)
    assert store.close(PATIENCE_S)
    data_dir.close()
    assert b"KA314" in content(tmp_path)
    if is_old:  # Version 0.1.0 leaves deleted rows in their pages.
        (file,) = tmp_path.rglob("*.db")
        with closing(sqlite3.connect(file, isolation_level=None)) as old:
            old.execute("PRAGMA secure_delete = OFF")
            old.execute("PRAGMA application_id = 0")
            old.execute("DELETE FROM request")
    done = len(box.batches)
    box.ask(ForgetPlate("KA314"), Change)
    box.ask(ForgetPlate("KA315"), Change)
    box.stage.pass_ms(2_000)
    store, _, data_dir = open_store(tmp_path)
    for batch in box.batches[done:]:
        store.submit(batch)
    answers: queue.SimpleQueue[LineSlice | StorageError] = queue.SimpleQueue()
    store.read_journal(ALL, answers.put)
    found = answers.get(timeout=PATIENCE_S)
    until(lambda: b"KA31" not in content(tmp_path))  # While it runs: the WAL too.
    assert isinstance(found, LineSlice)
    assert [line.type for line in found.lines] == [line.type for line in box.journal]
    assert store.close(PATIENCE_S)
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
    assert store.close(PATIENCE_S)
    data_dir.close()
    (file,) = tmp_path.rglob("*.db")
    with closing(sqlite3.connect(file)) as now:
        assert now.execute("PRAGMA application_id").fetchone() == (OVERWRITES,)
