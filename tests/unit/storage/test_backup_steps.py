"""A backup is synced in small steps, during which the store serves everything else."""

import os
import queue
import random
import threading
from contextlib import closing
from itertools import pairwise
from pathlib import Path

import pytest

from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.facts import Persisted
from parkingd.storage.backup import backup
from parkingd.storage.disk.data_dir import DataDir
from parkingd.storage.disk.paced_writer import PacedWriter
from parkingd.storage.history.counts_table import PeriodCounts
from parkingd.storage.state.database import COPY_CACHE_KIB, Database
from parkingd.storage.store import SqliteStore
from parkingd.system.pace import STEP_BYTES
from tests.support.polling import TIMEOUT_S

ROWS = 3_000


@pytest.fixture
def facts():
    return queue.SimpleQueue()


@pytest.fixture
def store(tmp_path, facts):
    with closing(DataDir.open(tmp_path / "n", cluster="c", name="n")) as data_dir:
        store, _ = SqliteStore.open(data_dir, wall_ms=1, on_fact=facts.put)
        draw = random.Random(1)
        records = tuple((7, seq, draw.randbytes(200)) for seq in range(1, ROWS + 1))
        store.submit(Persist(records=records, token=1))
        assert isinstance(facts.get(timeout=TIMEOUT_S), Persisted)
        yield store
        assert store.close(TIMEOUT_S)


@pytest.mark.parametrize("is_urgent", [False, True])
def test_no_sync_of_a_backup_covers_much_more_than_one_step(
    store, tmp_path, monkeypatch, is_urgent
):
    sizes, results = [0], queue.SimpleQueue()
    monkeypatch.setattr(backup, "_sync", lambda path: sizes.append(path.stat().st_size))
    store.backup(tmp_path / "copy.db", results.put, is_urgent=is_urgent)
    assert results.get(timeout=TIMEOUT_S) is None
    assert sizes[-1] == (tmp_path / "copy.db").stat().st_size > 2 * STEP_BYTES
    assert max(b - a for a, b in pairwise(sizes)) <= STEP_BYTES + 2 * 1024 * COPY_CACHE_KIB


def test_a_sync_that_hangs_delays_no_commit_and_no_query(store, facts, tmp_path, monkeypatch):
    syncs, release, results = queue.SimpleQueue(), threading.Event(), queue.SimpleQueue()
    monkeypatch.setattr(backup, "_sync", lambda path: (syncs.put(path), release.wait(TIMEOUT_S)))
    for name in ("copy.db", "second.db"):
        store.backup(tmp_path / name, results.put)
    syncs.get(timeout=TIMEOUT_S)
    store.submit(Persist(records=((7, ROWS + 1, b"late"),), token=2))
    assert facts.get(timeout=TIMEOUT_S).token == 2
    store.read_counts(0, results.put)
    assert isinstance(results.get(timeout=TIMEOUT_S), PeriodCounts)
    assert not (tmp_path / "second.db.partial").exists()
    release.set()
    assert [results.get(timeout=TIMEOUT_S) for _ in range(2)] == [None, None]
    with closing(Database.open(tmp_path / "copy.db")) as copy:
        assert list(copy.load().records)[-1] == (7, ROWS + 1, b"late")


def test_a_sync_that_fails_ends_the_backup_and_leaves_no_file(store, tmp_path, monkeypatch):
    errors, results = [OSError(5, "Input/output error")], queue.SimpleQueue()

    def sync(_: Path) -> None:
        if errors:
            raise errors.pop()

    monkeypatch.setattr(backup, "_sync", sync)
    store.backup(tmp_path / "copy.db", results.put)
    assert "Input/output error" in str(results.get(timeout=TIMEOUT_S))
    assert not list(tmp_path.glob("copy*"))


def test_a_file_is_synced_after_each_step(tmp_path, monkeypatch):
    sizes = []
    monkeypatch.setattr(os, "fsync", lambda file: sizes.append(os.fstat(file).st_size))
    with (tmp_path / "file").open("wb") as file:
        writer = PacedWriter(file, is_urgent=True)
        for _ in range(5):
            writer.write(bytes(STEP_BYTES // 2))
        writer.sync()
    assert sizes == [STEP_BYTES, 2 * STEP_BYTES, 5 * STEP_BYTES // 2]


def test_a_copy_needs_no_shared_memory_file(tmp_path):
    (tmp_path / "copy.db-shm").mkdir()  # As on a file system without a shared mmap, it is unusable.
    with closing(Database.open(tmp_path / "parkingd.db")) as database:
        database.copy_to(tmp_path / "copy.db", lambda: None)
    assert (tmp_path / "copy.db").read_bytes()[18:20] == b"\1\1"  # A single file, without a WAL.
