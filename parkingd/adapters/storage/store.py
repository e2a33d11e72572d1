"""The store of a node: one writer thread with group commit, first in, first out.

The node's batches (`Persist`) are queued by the event loop and written by the thread that owns the
only connection. While one commit waits for the disk further batches queue up, and the thread
commits them together: one fsync covers up to `GROUP_MAX` batches. A batch that is ``open_ended``
keeps its transaction open until the first later batch that is not; complete batches before it are
committed first and never wait for it.

The queue order is part of the correctness of replication (an own event must not be durable before
the remote events that it covers), so batches are never reordered: a failed commit is rolled back in
SQLite, its batches stay at the head of the queue, and the same batches are retried every second
until they are committed or the store is closed. A commit into a file that was removed counts as
failed; a retry is safe because batches are idempotent.

`SqliteStore.watch`, which the event loop calls, detects a disk that hangs and reports it as a
failed commit. The disk counts as recovered only after a commit within `QUICK_S`. Otherwise a disk
that stalls for some seconds on every write would make the node release and reclaim its gates each
time.
"""

from __future__ import annotations

import os
import sqlite3
import threading
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import Final, TypeAlias, assert_never

from parkingd.adapters.request_errors import fail_request
from parkingd.adapters.storage.counts_table import Counts
from parkingd.adapters.storage.data_dir import (
    DataDir,
    fsync_directory,
    new_journal_name,
    new_replica_id,
)
from parkingd.adapters.storage.database import Database
from parkingd.adapters.storage.journal_table import LineQuery, LineSlice
from parkingd.adapters.storage.pace import HANG_S, DiskLatency
from parkingd.adapters.storage.succession import open_latest, renew
from parkingd.errors import StorageError
from parkingd.protocol.effects import Persist, StoredState
from parkingd.protocol.facts import (
    Fact,
    Persisted,
    StorageFailed,
    StorageRecovered,
    StorageSlow,
)
from parkingd.protocol.node_context import STALL_MS

GROUP_MAX: Final = 64
"""Batches in one commit. During an import that is some 3 MiB, and 50 ms on a slow disk. With more,
each batch only waits longer."""

RETRY_S: Final = 1.0
"""The delay between retries of a failed commit."""

QUICK_S: Final = 1.0
"""A disk that hung has recovered when a commit takes no longer than this."""

_PROGRAMMING_ERRORS: Final = (
    sqlite3.ProgrammingError,
    sqlite3.InterfaceError,
    sqlite3.IntegrityError,
    sqlite3.DataError,
    sqlite3.NotSupportedError,
)
"""Programming errors, as opposed to disk errors: the operation must not be retried."""

OnFact: TypeAlias = Callable[[Fact], None]
OnBackup: TypeAlias = Callable[[StorageError | None], None]
OnCounts: TypeAlias = Callable[[Counts | StorageError], None]
OnLines: TypeAlias = Callable[[LineSlice | StorageError], None]


@dataclass(frozen=True, slots=True)
class _Backup:
    path: Path
    on_done: OnBackup


@dataclass(frozen=True, slots=True)
class _Read:
    query: LineQuery
    on_done: OnLines


@dataclass(frozen=True, slots=True)
class _Count:
    since_ms: int
    on_done: OnCounts


@dataclass(frozen=True, slots=True)
class _Expire:
    """Delete more journal lines from before this wall time: one commit did not delete them all."""

    before_ms: int


class _Scrub:
    """Plates were erased: remove every trace of them from the file."""


_Job: TypeAlias = _Backup | _Read | _Count | _Expire | _Scrub
"""Work that the writer thread does between two commits."""


class SqliteStore:
    """The store of a node with a data directory. Made by `open`."""

    def __init__(self, database: Database, data_dir: DataDir, on_fact: OnFact) -> None:
        self._database = database
        self._data_dir = data_dir
        self._on_fact = on_fact
        self._queue: SimpleQueue[Persist | _Job | None] = SimpleQueue()
        self._closing = threading.Event()
        self._submitted = 0
        # Only the writer thread uses the following fields; others may read `_committed`.
        self._committed = 0
        self._taken: list[Persist] = []
        self._applied = 0
        self._jobs: deque[_Job] = deque()
        self._ended = False
        # Both threads use the following fields, and hold the lock while they report.
        self._reporting = threading.Lock()
        self._failing = False
        self._latency = DiskLatency()
        self._reported_slow_ms = 0
        self._thread = threading.Thread(target=self._write, name="store", daemon=True)

    @classmethod
    def open(
        cls, data_dir: DataDir, *, wall_ms: int, on_fact: OnFact
    ) -> tuple[SqliteStore, StoredState]:
        """Load what is stored and commit a new incarnation.

        ``on_fact`` is called from the writer thread, not before this returns: `Persisted` with
        the newest token after each commit, `StorageFailed` once when commits begin to fail,
        `StorageRecovered` when one succeeds again. `watch` calls it as well.

        Raises StorageError when the disk cannot be used, ConfigError when the database is of a
        newer format or belongs to another node.
        """
        database, state = open_latest(data_dir, wall_ms=wall_ms)
        store = cls(database, data_dir, on_fact)
        store._thread.start()
        return store, state

    @property
    def queued(self) -> int:
        """Batches submitted and not yet committed."""
        return self._submitted - self._committed

    def submit(self, batch: Persist) -> None:
        """Queue a batch. Never waits; call it from one thread only."""
        self._submitted += 1
        self._queue.put(batch)

    def watch(self) -> None:
        """Report a disk that hangs, and any change of its latency class.

        Never waits for the disk; call it a few times a second from the thread of `submit`.
        """
        now_s = time.monotonic()
        with self._reporting:
            self._latency.poll(now_s)
            if self._latency.waited_s >= HANG_S and not self._failing:
                self._failing = True
                self._on_fact(StorageFailed(f"the disk has not answered for {HANG_S:.0f} s"))
            slow_ms = self._latency.slow_ms(now_s)
            if _latency_class(slow_ms) != _latency_class(self._reported_slow_ms):
                self._reported_slow_ms = slow_ms
                self._on_fact(StorageSlow(slow_ms))

    def backup(self, path: Path, on_done: OnBackup) -> None:
        """Copy the database, with all that was submitted before, to a new file of mode 0600.

        Commits go on meanwhile. ``on_done`` is called from the writer thread, with None or the
        error. A database that is restored from the copy takes a new replica id.
        """
        self._queue.put(_Backup(path, on_done))

    def read_journal(self, query: LineQuery, on_done: OnLines) -> None:
        """Read lines of the journal, with those that were submitted before.

        ``on_done`` is called from the writer thread, with the lines or the error; not at all after
        `close`.
        """
        self._queue.put(_Read(query, on_done))

    def read_counts(self, since_ms: int, on_done: OnCounts) -> None:
        """Read how many cars came and went since this wall time, as `read_journal`."""
        self._queue.put(_Count(since_ms, on_done))

    def close(self, timeout_s: float) -> bool:
        """Commit the queued batches, unless commits fail, and close the file.

        True: everything submitted is on the disk. False: something is not, or the disk did not
        answer within ``timeout_s``. The method is idempotent.
        """
        self._closing.set()
        self._queue.put(None)
        self._thread.join(timeout_s)
        return not self._thread.is_alive() and self.queued == 0

    def _write(self) -> None:
        """The writer thread."""
        try:
            while not self._ended:
                self._take(wait=not self._jobs or self._database.in_transaction)
                self._commit_taken()
                if self._jobs and not self._database.in_transaction:
                    self._run_job(self._jobs.popleft())
                    # A backup that filled the disk has ended: retry the commits that failed.
                    self._commit_taken()
                if self._failing and not (self._ended or self._database.in_transaction):
                    self._test_disk()
            self._database.roll_back()
        finally:
            self._database.close()
            for job in self._jobs:
                if isinstance(job, _Backup):
                    job.on_done(StorageError("the daemon stopped before the backup was made"))

    def _take(self, *, wait: bool) -> None:
        """Dequeue up to `GROUP_MAX` batches and jobs."""
        for _ in range(GROUP_MAX):
            if not wait and self._queue.empty():
                return
            try:
                item = self._queue.get(wait, RETRY_S if self._failing else None)
            except Empty:
                return
            wait = False
            match item:
                case Persist():
                    self._taken.append(item)
                case None:
                    self._ended = True
                    return
                case _:
                    self._jobs.append(item)

    def _commit_taken(self) -> None:
        """Commit the dequeued batches, and retry until that succeeds or the store is closed.

        Backups and reads that are requested meanwhile run between two retries.
        """
        while not self._try_commit():
            if self._closing.wait(RETRY_S):
                self._ended = True
                return
            self._take(wait=False)
            while self._jobs:
                self._run_job(self._jobs.popleft())

    def _try_commit(self) -> bool:
        """Apply the dequeued batches and commit them, except for an open-ended tail. False on a
        disk error."""
        self._latency.begin()
        try:
            while self._applied < len(self._taken):
                batch = self._taken[self._applied]
                if batch.open_ended and self._is_complete():
                    self._commit()
                    continue
                if not self._database.in_transaction:
                    self._database.begin()
                if batch.replica is not None:
                    renew(self._database, self._data_dir, batch.replica)
                self._database.apply(batch)
                self._applied += 1
            if self._is_complete():
                self._commit()
        except _PROGRAMMING_ERRORS:
            raise
        except (sqlite3.Error, StorageError) as error:
            self._applied = 0
            self._database.roll_back()
            with self._reporting:
                if not self._failing:
                    self._failing = True
                    self._on_fact(StorageFailed(str(error)))
            return False
        finally:
            self._latency.end()
        return True

    def _is_complete(self) -> bool:
        """Whether the applied batches may be committed."""
        return self._applied > 0 and not self._taken[self._applied - 1].open_ended

    def _commit(self) -> None:
        self._database.commit()
        self._database.require_in_place()  # Afterwards: the file may have gone at any moment.
        newest = self._taken[self._applied - 1]
        del self._taken[: self._applied]
        self._committed += self._applied
        self._applied = 0
        self._report_commit()
        self._schedule_cleanup()
        # Last: the event loop wakes up now, and needs the GIL.
        self._on_fact(Persisted(newest.token, newest.own_seq))

    def _report_commit(self) -> None:
        took_s = self._latency.end()
        self._latency.committed(took_s)
        with self._reporting:
            if self._failing and took_s <= QUICK_S:
                self._failing = False
                self._on_fact(StorageRecovered())
        self._latency.begin()

    def _test_disk(self) -> None:
        """After a hang, test whether the disk commits in time again."""
        self._latency.begin()
        try:
            self._database.test_write()
            self._database.require_in_place()
        except _PROGRAMMING_ERRORS:
            raise
        except sqlite3.Error:
            self._database.roll_back()
        else:
            self._report_commit()
        finally:
            self._latency.end()

    def _schedule_cleanup(self) -> None:
        overdue_ms, self._database.overdue_ms = self._database.overdue_ms, None
        if overdue_ms is not None:
            self._jobs.append(_Expire(overdue_ms))
        if self._database.has_erased and not any(isinstance(job, _Scrub) for job in self._jobs):
            self._jobs.append(_Scrub())

    def _run_job(self, job: _Job) -> None:
        self._latency.begin()
        match job:
            case _Backup():
                self._back_up(job)
            case _Read(query=query, on_done=on_done):
                on_done(self._read(query))
            case _Count():
                self._count(job)
            case _Expire(before_ms=before_ms):
                self._expire(before_ms)
            case _Scrub():
                self._scrub()
            case _:
                assert_never(job)
        self._latency.end()

    def _read(self, query: LineQuery) -> LineSlice | StorageError:
        try:
            return self._database.read_lines(query)
        except Exception as error:  # noqa: BLE001 - see `request_errors`
            return _failed_query("read the journal", error)

    def _count(self, job: _Count) -> None:
        """Reply with the counts once all lines are counted; until then, requeue the job."""
        found: Counts | StorageError
        try:
            if self._database.count_lines():
                self._jobs.append(job)
                return
            found = self._database.read_counts(job.since_ms)
        except Exception as error:  # noqa: BLE001 - see `request_errors`
            self._database.roll_back()
            found = _failed_query("count the cars", error)
        job.on_done(found)

    def _expire(self, before_ms: int) -> None:
        """Delete expired journal lines. After a disk error, the next batch with an expiry time
        causes a retry."""
        try:
            self._database.begin()
            self._database.expire_lines(before_ms)
            self._database.commit()
        except _PROGRAMMING_ERRORS:
            raise
        except sqlite3.Error:
            self._database.roll_back()
        else:
            self._schedule_cleanup()

    def _scrub(self) -> None:
        """After a disk error, the next erasure causes a retry."""
        try:
            self._database.scrub()
        except _PROGRAMMING_ERRORS:
            raise
        except sqlite3.Error:
            self._database.roll_back()

    def _back_up(self, backup: _Backup) -> None:
        try:
            _copy(self._database, backup.path, self._between_steps)
        except StorageError as error:
            backup.on_done(error)
        else:
            backup.on_done(None)

    def _between_steps(self) -> None:
        """Commit queued batches during a backup. A disk error or a stop aborts the backup."""
        self._take(wait=False)
        if not self._try_commit():
            raise StorageError(
                "the disk of this node is failing or full: no backup was made",
                hint="free some space there, or ask another node",
            )
        if self._ended:
            raise StorageError("the daemon stopped before the backup was made")
        self._latency.begin()


def _failed_query(what: str, error: Exception) -> StorageError:
    """The error for a client whose query of the database has raised this exception."""
    if isinstance(error, sqlite3.Error) and not isinstance(error, _PROGRAMMING_ERRORS):
        return StorageError(f"cannot {what}: {error}")
    failure = fail_request("database", error)
    return StorageError(failure.reason, failure.hint)


class EphemeralStore:
    """The store of a node that keeps nothing: every batch is done as soon as it is submitted."""

    def __init__(self, on_fact: OnFact) -> None:
        self._on_fact = on_fact
        self.queued = 0

    @classmethod
    def open(
        cls,
        *,
        wall_ms: int,
        on_fact: OnFact,
    ) -> tuple[EphemeralStore, StoredState]:
        """A new replica each time; ``on_fact`` is called within `submit`."""
        state = StoredState(
            replica=new_replica_id(wall_ms),
            incarnation=wall_ms,
            fresh=True,
            journal=new_journal_name(),
        )
        return cls(on_fact), state

    def submit(self, batch: Persist) -> None:
        """Report the batch as kept, unless it is the open part of a transaction."""
        if not batch.open_ended:
            self._on_fact(Persisted(batch.token, batch.own_seq))

    def watch(self) -> None:
        """There is no disk."""

    def backup(self, path: Path, on_done: OnBackup) -> None:
        """There is nothing to copy."""
        on_done(StorageError("an ephemeral node keeps nothing on disk", hint="drop --ephemeral"))

    def read_journal(self, query: LineQuery, on_done: OnLines) -> None:
        """The journal is in memory only, so there are no lines to read here. ``on_done`` is called
        before this method returns."""
        on_done(LineSlice((), query.upto, None))

    def read_counts(self, since_ms: int, on_done: OnCounts) -> None:
        """This store keeps no counts; the caller counts the lines in memory."""
        on_done(StorageError("an ephemeral node keeps no counts", hint="drop --ephemeral"))

    def close(self, timeout_s: float) -> bool:
        """True, because this store never promised to keep anything."""
        return True


def _latency_class(commit_ms: int) -> int:
    """0: quick, 1: slow, 2: a reader should not wait for it."""
    return 0 if commit_ms == 0 else 1 if commit_ms < STALL_MS else 2


def _copy(database: Database, path: Path, between_steps: Callable[[], None]) -> None:
    """Write a backup under a temporary name, and rename it when it is complete."""
    partial = path.with_name(path.name + ".partial")
    try:
        if path.exists():
            raise StorageError(f"{path} exists", hint="give the name of a new file")
        partial.unlink(missing_ok=True)  # A daemon that was killed during a backup has left it.
        os.close(os.open(partial, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600))
        try:
            database.copy_to(partial, between_steps)
            os.rename(partial, path)
            fsync_directory(path.parent)
        finally:
            partial.unlink(missing_ok=True)
    except (sqlite3.Error, OSError) as error:
        why = error.strerror if isinstance(error, OSError) else error
        raise StorageError(
            f"cannot write the backup {path}: {why}",
            hint="give a file in a folder that the daemon can write to",
        ) from error
