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

Damage, whether a commit, a read, a backup or the periodic check finds it, is reported to the node.
Nothing commits until the node has answered with its whole state. A new database then replaces the
damaged one (see `rebuild`).

`SqliteStore.watch`, which the event loop calls, detects a disk that hangs and reports it as a
failed commit. The disk counts as recovered only after a commit within `QUICK_S`. Otherwise a disk
that stalls for some seconds on every write would make the node release and reclaim its gates each
time.
"""

import sqlite3
import threading
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import Any, Final, assert_never

from parkingd.errors import StorageError
from parkingd.protocol.api.effects import Persist, StoredState
from parkingd.protocol.api.facts import (
    Fact,
    Persisted,
    StorageDamaged,
    StorageFailed,
    StorageRebuilt,
    StorageRecovered,
    StorageSlow,
)
from parkingd.protocol.replica.durability import STALL_MS
from parkingd.protocol.values.past import (
    FindPlates,
    PastAnswer,
    PastQuery,
    ReadGroupUsage,
    ReadLatest,
    ReadPast,
    TakePage,
)
from parkingd.storage.backup.backup import BackupJob, Backups, OnBackup, damaged
from parkingd.storage.damage.rebuild import build_from_memory
from parkingd.storage.damage.replica_ids import open_latest, renew, unusable
from parkingd.storage.disk.data_dir import DataDir
from parkingd.storage.disk.failures import PROGRAMMING_ERRORS, is_damage
from parkingd.storage.disk.files import replace_damaged
from parkingd.storage.disk.latency import HANG_S, DiskLatency
from parkingd.storage.history.counter import Steps
from parkingd.storage.history.counts_table import PeriodCounts
from parkingd.storage.history.history import History
from parkingd.storage.history.journal_table import LineQuery, LineSlice
from parkingd.storage.history.retention import settle_days
from parkingd.storage.maintenance import Maintenance
from parkingd.storage.state.database import Database
from parkingd.system.pace import Pace
from parkingd.system.request_errors import fail_request

GROUP_MAX: Final = 64
"""Batches in one commit. During an import that is some 3 MiB, and 50 ms on a slow disk. With more,
each batch only waits longer."""

RETRY_S: Final = 1.0
"""The delay between retries of a failed commit."""

QUICK_S: Final = 1.0
"""A disk that hung has recovered when a commit takes no longer than this."""

LONG_JOB_S: Final = 0.25
"""A job counts as long once it has used this much processor time. A page of copied lines takes
less."""

FINISH_SHARE: Final = 0.8
"""The fraction of the timeout of `close` that erasures and scrubs may use."""

_ERASE: Final = "erase the plate from the journal"


type OnFact = Callable[[Fact], None]
type OnCounts = Callable[[PeriodCounts | StorageError], None]
type OnPast = Callable[[PastAnswer | StorageError], None]
type OnErased = Callable[[StorageError | None], None]
type OnLines = Callable[[LineSlice | StorageError], None]


@dataclass(slots=True)
class _Work[T]:
    """Work on the history, which may take many transactions."""

    what: str
    start: Callable[[History], Steps[T]]
    on_done: Callable[[T | StorageError], None]
    is_background: bool = False
    """Whether no client waits for the work."""
    adds_copies: bool = False
    begun: tuple[History, Steps[T]] | None = None
    cpu_s: float = 0.0
    """The processor time that it has taken in the background."""


@dataclass(frozen=True, slots=True)
class _Damage:
    """Reports that the copy for a backup has shown this database to be damaged."""

    database: Database
    reason: str


type _Job = BackupJob | _Work[Any] | _Damage
"""Work that the writer thread does between two commits."""


class SqliteStore:
    """The store of a node with a data directory. Made by `open`."""

    def __init__(self, database: Database, data_dir: DataDir, on_fact: OnFact) -> None:
        self.pending = database.pending
        """The packed stays of an unfinished merge: see `migrations.unfinished_merge`."""
        self.journal_days: int | None = None
        """For how many days journal lines are kept: see `history.retention`."""
        self._database = database
        self._data_dir = data_dir
        self._on_fact = on_fact
        self._queue: SimpleQueue[Persist | _Job | None] = SimpleQueue()
        self._closing = threading.Event()
        self._finish_until_s = 0.0
        """After `close`, erasures and scrubs go on until this time."""
        self._submitted = 0
        # Only the writer thread uses the following fields; others may read `_committed`.
        self._committed = 0
        self._taken: list[Persist] = []
        self._applied = 0
        self._jobs: deque[_Job] = deque()
        self._ended = False
        self._is_in_upkeep = False
        self._is_erasing = False
        self._is_backing_up = False
        self._pace = Pace()
        self._maintenance = Maintenance(on_fact)
        self._backups = Backups(lambda source, reason: self._queue.put(_Damage(source, reason)))
        self._damage: str | None = None
        """What is wrong with the database, until it is replaced."""
        # Both threads use the following fields, and hold the lock while they report.
        self._reporting = threading.Lock()
        self._failing = False
        self._latency = DiskLatency()
        self._reported_slow_ms = 0
        self._thread = threading.Thread(target=self._write, name="store", daemon=True)

    @classmethod
    def open(
        cls,
        data_dir: DataDir,
        *,
        wall_ms: int,
        on_fact: OnFact,
        damage: str | None = None,
        journal_days: int | None = None,
    ) -> tuple[SqliteStore, StoredState]:
        """Load what is stored and commit a new incarnation: see `replica_ids.open_latest`.

        ``on_fact`` is called from the writer thread, not before this returns: `Persisted` with
        the newest token after each commit, `StorageFailed` once when commits begin to fail,
        `StorageRecovered` when one succeeds again. `watch` calls it as well.

        Raises StorageError when the disk cannot be used, ConfigError when the database is of a
        newer format or belongs to another node.
        """
        database, state = open_latest(data_dir, wall_ms=wall_ms, damage=damage)
        store = cls(database, data_dir, on_fact)
        try:
            database.begin()
            store.journal_days = settle_days(database.connection, journal_days)
            database.commit()
        except sqlite3.Error as error:
            database.close()
            raise unusable(database.path, error) from error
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
            slow_ms = self._latency.slow_ms()
            if _latency_class(slow_ms) != _latency_class(self._reported_slow_ms):
                self._reported_slow_ms = slow_ms
                self._on_fact(StorageSlow(slow_ms))

    def backup(self, path: Path, on_done: OnBackup, *, is_urgent: bool = True) -> None:
        """Copy the database, with all that was submitted before, to a new file of mode 0600.

        The copy begins when no erasure is unfinished, and commits go on meanwhile. ``on_done`` is
        called from another thread, with None or the error. A database that is restored from the
        copy takes a new replica id.
        ``is_urgent``: see `system.pace`.
        """
        self._queue.put(BackupJob(path, on_done, is_urgent))

    def read_journal(self, query: LineQuery, on_done: OnLines) -> None:
        """Read lines of the journal, with those that were submitted before.

        ``on_done`` is called from the writer thread, with the lines or the error; not at all after
        `close`.
        """
        self._queue.put(_Work("read the journal", lambda it: it.lines(query), on_done))

    def read_counts(self, since_ms: int, on_done: OnCounts) -> None:
        """Read how many cars came and went since this wall time. ``on_done`` is called as for
        `read_journal`."""
        self._queue.put(_Work("count the cars", lambda it: it.counts(since_ms), on_done))

    def query_past(self, query: PastQuery, on_done: OnPast) -> None:
        """Answer a query about the combined journal of all nodes. ``on_done`` is called as for
        `read_journal`."""
        is_take = isinstance(query, TakePage)
        what = "store copies" if is_take else "read the past"
        is_background = not isinstance(query, ReadPast | FindPlates | ReadLatest | ReadGroupUsage)
        self._queue.put(_Work(what, lambda it: it.answer(query), on_done, is_background, is_take))

    def finish_erasures(self, on_done: OnErased) -> None:
        """Finish the erasures of the submitted batches without pauses. ``on_done`` is called as for
        `read_journal`, with None when no line has their plates."""
        self._queue.put(_Work(_ERASE, _finish_erasures, on_done))

    def clear_pending(self) -> None:
        """Delete the `pending` stays from the file. After a failure, the next start finds them."""

        def clear(_: History) -> Steps[None]:
            self._database.clear_pending()
            yield

        self._queue.put(_Work("delete the pending stays", clear, lambda _: None))

    def close(self, timeout_s: float) -> bool:
        """Commit the queued batches, unless commits fail, and close the file. An erasure gets
        `FINISH_SHARE` of the time, and the next start does what remains of it.

        Returns whether everything submitted is on the disk. The result is also False if the disk
        did not answer within ``timeout_s``. The method is idempotent.
        """
        self._finish_until_s = time.monotonic() + FINISH_SHARE * timeout_s
        self._closing.set()
        self._queue.put(None)
        self._thread.join(timeout_s)
        return not self._thread.is_alive() and self.queued == 0

    def _write(self) -> None:
        """The writer thread."""
        try:
            self._schedule_erasures()
            while not self._ended:
                self._take(self._wait_s())
                self._commit_taken()
                if self._run_due_job():
                    # A backup that filled the disk has ended: retry the commits that failed.
                    self._commit_taken()
                if self._ended or self._is_mid_write:
                    continue
                if self._failing:
                    self._test_disk()
                else:
                    self._maintain()
            self._database.roll_back()
            if self._damage is None:
                self._finish_before_close()
        finally:
            self._backups.wait()
            self._database.close()
            for job in self._jobs:
                if isinstance(job, BackupJob):
                    job.on_done(StorageError("the daemon stopped before the backup was made"))

    def _finish_before_close(self) -> None:
        """Finish the erasures and then the scrub, as far as the time allows."""

        def has_time() -> bool:
            return time.monotonic() < self._finish_until_s

        ended: list[StorageError | None] = []
        job = _Work(_ERASE, _finish_erasures, ended.append)
        while not ended and has_time():
            self._work(job)
        self._schedule_erasures()
        self._maintenance.finish(self._database, has_time)

    def _take(self, wait_s: float = 0.0) -> None:
        """Dequeue up to `GROUP_MAX` batches and jobs. Waits at most ``wait_s`` for the first."""
        for _ in range(GROUP_MAX):
            if not wait_s and self._queue.empty():
                return
            try:
                item = self._queue.get(timeout=wait_s)
            except Empty:
                return
            wait_s = 0.0
            match item:
                case Persist():
                    self._taken.append(item)
                case None:
                    self._ended = True
                    return
                case _:
                    self._jobs.append(item)

    @property
    def _is_mid_write(self) -> bool:
        """Whether jobs must wait for the rest of a transaction, or for the node's whole state."""
        return self._database.in_transaction or self._damage is not None

    def _pause_s(self, job: _Job) -> float:
        """How long this job must still wait."""
        if isinstance(job, BackupJob) and (self._is_backing_up or self._is_erasing):
            return RETRY_S
        return self._pace.wait_s if isinstance(job, _Work) and job.is_background else 0.0

    def _run_due_job(self) -> bool:
        """Run the first job that may run now. Returns whether there was one."""
        if not self._is_mid_write:
            for place, job in enumerate(self._jobs):
                if not self._pause_s(job):
                    del self._jobs[place]
                    self._run_job(job)
                    return True
        return False

    def _wait_s(self) -> float:
        """How long the thread may wait for the queue."""
        may_maintain = not (self._failing or self._is_mid_write)
        return self._until_job_s(self._maintenance_wait_s if may_maintain else RETRY_S)

    def _until_job_s(self, wait_s: float) -> float:
        """The time until the next job may run, or ``wait_s`` if that is shorter."""
        return wait_s if self._is_mid_write else min([wait_s, *map(self._pause_s, self._jobs)])

    @property
    def _maintenance_wait_s(self) -> float:
        return max(self._maintenance.wait_s, self._pace.wait_s)

    def _may_step_go_on(self) -> bool:
        """Whether a step of work has time left, and no batch or job waits for its end."""
        return self._queue.empty() and self._pace.has_time

    def _maintain(self) -> None:
        if self._maintenance_wait_s == 0:
            self._latency.begin()
            self._pace.begin_step()
            try:
                self._database.discard_draft()
                self._maintenance.step(self._database)
                while self._maintenance.wait_s == 0 and self._may_step_go_on():
                    self._maintenance.step(self._database)
            except sqlite3.Error as error:
                self._on_error(error)
            self._pace.end_step()
            self._latency.end()

    def _commit_taken(self) -> None:
        """Commit the dequeued batches, and retry until that succeeds or the store is closed.

        Backups and reads that are requested meanwhile run between two retries.
        """
        while not self._try_commit():
            if self._closing.wait(RETRY_S):
                self._ended = True
                return
            self._take()
            while self._jobs:
                self._run_job(self._jobs.popleft())

    def _try_commit(self) -> bool:
        """Apply the dequeued batches and commit them, except for an open-ended tail. False on a
        disk error."""
        if self._damage is not None and not self._try_rebuild():
            return False
        if self._damage is not None:
            return True  # The batches wait for the node's whole state.
        self._latency.begin()
        try:
            while self._applied < len(self._taken):
                batch = self._taken[self._applied]
                if batch.open_ended and self._is_complete():
                    self._commit()
                    continue
                if not self._database.in_transaction:
                    self._database.begin()
                self._apply(self._database, batch)
                self._applied += 1
            if self._is_complete():
                self._commit()
        except PROGRAMMING_ERRORS:
            raise
        except (sqlite3.Error, StorageError) as error:
            if self._on_error(error):
                return True
            self._report_failure(error)
            return False
        finally:
            self._latency.end()
        return True

    def _apply(self, database: Database, batch: Persist) -> None:
        if batch.replica is not None:
            renew(database, self._data_dir, batch.replica)
        database.apply(batch)

    def _report_failure(self, error: Exception) -> None:
        with self._reporting:
            if not self._failing:
                self._failing = True
                self._on_fact(StorageFailed(str(error)))

    def _on_error(self, error: Exception) -> bool:
        """Roll back after an error of the database. True if it is damage, which is reported."""
        self._applied = 0
        self._database.roll_back()
        if is_damage(error):
            self._report_damage(str(error))
        return is_damage(error)

    def _report_damage(self, reason: str) -> None:
        if self._damage is None:
            self._damage = reason
            self._on_fact(StorageDamaged(reason))

    def _try_rebuild(self) -> bool:
        """Replace the damaged database if the node's whole state has arrived. False on a disk
        error. Raises StorageError if the new file cannot be put in place: a new start does that."""
        count = next((at for at, each in enumerate(self._taken, 1) if each.is_whole_state), 0)
        if not count:
            return True

        def write(database: Database) -> None:
            for batch in self._taken[:count]:
                self._apply(database, batch)

        path = self._database.path
        self._latency.begin()
        try:
            replacement, aside = build_from_memory(self._database, write)
        except PROGRAMMING_ERRORS:
            raise
        except (sqlite3.Error, OSError, StorageError) as error:
            self._report_failure(StorageError(f"the damaged database cannot be rebuilt: {error}"))
            return False
        finally:
            self._latency.end()
        try:
            self._database.close()
            replace_damaged(path, aside)
            self._database = Database.open(path)
            self._database.resume(replacement)
        except (sqlite3.Error, OSError) as error:
            raise unusable(path, error) from error
        self._on_fact(StorageRebuilt(self._damage or "", str(aside)))
        self._damage, self._applied = None, count
        self._maintenance.restart()
        self._report_persisted()
        return True

    def _is_complete(self) -> bool:
        """Whether the applied batches may be committed."""
        return self._applied > 0 and not self._taken[self._applied - 1].open_ended

    def _commit(self) -> None:
        self._database.commit()
        self._database.require_in_place()  # Afterwards: the file may have gone at any moment.
        if self._database.changed_rows:
            self._report_commit()
        self._report_persisted()

    def _report_persisted(self) -> None:
        """Report that the applied batches are on the disk, and schedule the work that follows from
        them."""
        if any(batch.needs_scrub for batch in self._taken[: self._applied]):
            self._maintenance.request_scrub(is_new_erasure=False)
        newest = self._taken[self._applied - 1]
        self._maintenance.on_commit(may_lack_cars=newest.may_lack_cars)
        del self._taken[: self._applied]
        self._committed += self._applied
        self._applied = 0
        self._schedule_erasures()
        self._schedule_upkeep()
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
        except PROGRAMMING_ERRORS:
            raise
        except (sqlite3.Error, StorageError) as error:
            self._on_error(error)
        else:
            self._report_commit()
        finally:
            self._latency.end()

    def _schedule_erasures(self) -> None:
        """Finish the erasures in the background, and scrub the file after each pass. After a disk
        error, the next commit causes a retry."""
        erasures = self._database.history.erasures

        def on_done(error: StorageError | None) -> None:
            self._is_erasing = False
            if error is None:
                self._schedule_erasures()

        if erasures.have_left_traces:
            erasures.have_left_traces = False
            self._maintenance.request_scrub(is_new_erasure=True)
        if erasures.may_exist and not self._is_erasing:
            self._is_erasing = True
            self._jobs.append(_Work(_ERASE, _finish_erasures, on_done, is_background=True))

    def _schedule_upkeep(self) -> None:
        """Delete the expired lines that the last commit has left, and index the others. After a
        disk error, the next commit causes a retry."""

        def on_done(error: StorageError | None) -> None:
            self._is_in_upkeep = False
            if error is None:
                self._schedule_upkeep()

        if not self._is_in_upkeep and self._database.history.has_upkeep:
            self._is_in_upkeep = True
            what = "delete expired lines and index the journal"
            self._jobs.append(_Work(what, History.upkeep, on_done, is_background=True))

    def _run_job(self, job: _Job) -> None:
        self._latency.begin()
        match job:
            case BackupJob():
                self._back_up(job)
            case _Work():
                self._work(job)
            case _Damage(database=database, reason=reason):
                if database is self._database:
                    self._report_damage(reason)
            case _:
                assert_never(job)
        self._latency.end()

    def _work[T](self, job: _Work[T]) -> None:
        """Run steps of this job in one transaction, and requeue it if it has more."""
        if self._taken and job.adds_copies:  # A copy must not overtake the own line of its event.
            job.on_done(StorageError(f"cannot {job.what}: the disk of this node is failing"))
            return
        database = self._database
        began_cpu_s = time.thread_time()
        self._pace.begin_step()
        results: list[T | StorageError] = []
        try:
            if job.begun is None or job.begun[0] is not database.history:
                job.begun = database.history, job.start(database.history)
            _, steps = job.begun
            database.begin_work()
            try:
                next(steps)
                while self._may_step_go_on():
                    next(steps)
            except StopIteration as end:
                results.append(end.value)
                database.end_work()
            else:
                database.commit()  # The next step relies on these.
        except Exception as error:  # noqa: BLE001 - see `request_errors`
            self._on_error(error)
            results = [_failed_query(job.what, error)]
        self._pace.end_step(is_urgent=not job.is_background)
        if results:
            job.on_done(results[0])
        elif job.cpu_s >= LONG_JOB_S:  # Long jobs that took turns would each count the same lines.
            self._jobs.appendleft(job)
        else:
            self._jobs.append(job)
        if job.is_background:
            job.cpu_s += time.thread_time() - began_cpu_s

    def _back_up(self, job: BackupJob) -> None:
        if self._damage is not None:
            job.on_done(damaged(self._damage))
            return
        self._is_backing_up = True
        self._backups.make(self._database, job, self._serve_during_backup)
        self._is_backing_up = False

    def _serve_during_backup(self, wait_s: float) -> None:
        """Commit the queued batches and run a due job. Waits at most ``wait_s`` for either. Raises
        StorageError after a disk error or a stop, which aborts the backup."""
        self._latency.end()
        self._take(self._until_job_s(wait_s))
        if not self._try_commit():
            raise StorageError(
                "the disk of this node is failing or full: no backup was made",
                hint="free some space there, or ask another node",
            )
        self._run_due_job()
        if self._damage is not None:
            raise damaged(self._damage)
        if self._ended:
            raise StorageError("the daemon stopped before the backup was made")
        self._latency.begin()


def _finish_erasures(history: History) -> Steps[None]:
    return history.erasures.finish()


def _failed_query(what: str, error: Exception) -> StorageError:
    """The error for a client whose query of the database has raised this exception."""
    if is_damage(error):
        hint = "the node rebuilds its database now; try again in a moment"
        return StorageError(f"cannot {what}: the database is damaged ({error})", hint)
    if isinstance(error, sqlite3.Error) and not isinstance(error, PROGRAMMING_ERRORS):
        return StorageError(f"cannot {what}: {error}")
    failure = fail_request("database", error)
    return StorageError(failure.reason, failure.hint)


def _latency_class(commit_ms: int) -> int:
    """Classify a commit time: 0 is quick, 1 is slow, and 2 is so slow that a reader should not wait
    for the commit."""
    if commit_ms == 0:
        return 0
    return 1 if commit_ms < STALL_MS else 2
