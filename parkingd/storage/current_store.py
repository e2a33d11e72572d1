"""The store of this process: on disk, or in memory where there is no data directory.

A store reports from its writer thread. This module passes each report to the event loop as a fact.

Even a small commit costs as much CPU time as several entries. Events from other nodes are already
durable there, so no client waits for their local commit: such batches are delayed for some
milliseconds and share a commit. The order of batches is preserved.
"""

import asyncio
import contextlib
import logging
import threading
from collections.abc import Callable
from pathlib import Path
from queue import SimpleQueue
from typing import BinaryIO, Final

from parkingd.errors import LocalError, StorageError
from parkingd.protocol.api.effects import PastJob, Persist, StoredState
from parkingd.protocol.api.facts import Fact, PastDone
from parkingd.protocol.replica.agreed_head import META_AGREED
from parkingd.protocol.replica.meta_rows import META_CONTEXT, META_HYBRID
from parkingd.protocol.values.past import PastAnswer
from parkingd.storage.backup.daily_backups import remove_staged, require_space
from parkingd.storage.disk.data_dir import DATABASE_FILE, DataDir
from parkingd.storage.ephemeral_store import EphemeralStore, nothing_to_copy
from parkingd.storage.state.database import CHECKPOINT_BYTES
from parkingd.storage.store import SqliteStore
from parkingd.system.clock import wall_ms

STORE_CLOSE_S: Final = 3.0

BATCH_DELAY_S: Final = 0.02
"""The delay before events from other nodes are committed. With half, there are twice as many
commits while cars enter elsewhere. With double, a watcher of this node learns of a car later, and
more is lost if the origin loses its disk while the other nodes lose power."""

_PER_EVENT_META: Final = frozenset((META_CONTEXT, META_HYBRID, META_AGREED))
"""The values that change with every event."""

_OUTGOING: Final = f"{DATABASE_FILE}.outgoing"


_log = logging.getLogger("parkingd")


class CurrentStore:
    """Holds the store of this process, and passes its reports to the event loop."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        data_dir: DataDir | None,
        on_fact: Callable[[Fact], None],
        journal_days: int | None = None,
    ) -> None:
        """``on_fact`` is called in the loop. ``journal_days``: the setting, if it is given."""
        self._journal_days = journal_days
        self._loop = loop
        self._data_dir = data_dir
        self._on_fact = on_fact
        self._store: SqliteStore | EphemeralStore
        self._delayed: list[Persist] = []
        """Delayed batches that have not been passed to the store."""
        self._timer: asyncio.TimerHandle | None = None
        """Flushes the delayed batches."""
        self._copying = threading.Lock()
        self._own_seq = 0
        """The seq of this node's last own event, as of the last batch."""

    @property
    def has_delayed_batches(self) -> bool:
        """Whether any batches are delayed: see `flush`."""
        return bool(self._delayed)

    @property
    def store(self) -> SqliteStore | EphemeralStore:
        """The store, after all submitted batches have been passed to it."""
        self.flush()
        return self._store

    def open(self, damage: str | None = None) -> StoredState:
        """Open the store and return what is stored. Raises StorageError or ConfigError: see
        `SqliteStore.open`."""
        if self._data_dir is None:
            self._store, stored = EphemeralStore.open(wall_ms=wall_ms(), on_fact=self._reported)
        else:
            remove_staged(self._data_dir.path / _OUTGOING)
            self._store, stored = SqliteStore.open(
                self._data_dir,
                wall_ms=wall_ms(),
                on_fact=self._reported,
                damage=damage,
                journal_days=self._journal_days,
            )
        for warning in stored.warnings:
            _log.warning("storage", extra={"values": {"warning": warning.text}})
        return stored

    def load[T](self, stored: StoredState, decode: Callable[[StoredState], T]) -> T:
        """Return the result of ``decode`` for the state that `open` has returned. If ``decode``
        raises, the database counts as damaged: it is rebuilt, and decoded once more."""
        try:
            return decode(stored)
        except LocalError, MemoryError:
            raise
        except Exception as error:
            if stored.fresh or not self.close():
                raise
            damage = f"a stored value cannot be decoded: {type(error).__name__}"
        return decode(self.open(damage))

    def submit(self, batch: Persist) -> None:
        """Queue a batch. Its commit is reported as a fact."""
        self._delayed.append(batch)
        is_own = batch.own_seq != self._own_seq
        self._own_seq = batch.own_seq
        if is_own or not _may_be_delayed(batch):
            self.flush()
        elif self._timer is None:
            self._timer = self._loop.call_later(BATCH_DELAY_S, self.flush)

    def run(self, job: PastJob) -> None:
        """Queue a query behind all batches. Its answer is reported as a fact."""

        def on_done(answer: PastAnswer | StorageError) -> None:
            self._reported(
                PastDone(job.number, None if isinstance(answer, StorageError) else answer)
            )

        self.store.query_past(job.query, on_done)

    def copy_to(self, path: Path, *, is_urgent: bool = False) -> None:
        """Make a backup and wait for it. Call this from another thread. Raises StorageError.
        ``is_urgent``: see `system.pace`."""
        results: SimpleQueue[StorageError | None] = SimpleQueue()
        try:
            self._loop.call_soon_threadsafe(
                lambda: self.store.backup(path, results.put, is_urgent=is_urgent)
            )
        except RuntimeError:
            raise StorageError("the daemon stopped before the backup was made") from None
        if (error := results.get()) is not None:
            raise error

    def open_copy(self) -> BinaryIO:
        """Make a backup, and return it as an open file without a name. Call this from another
        thread. Raises StorageError or OSError."""
        if (data_dir := self._data_dir) is None:
            raise nothing_to_copy()
        with self._copying:
            require_space(data_dir.path, data_dir.database.stat().st_size + CHECKPOINT_BYTES)
            path = data_dir.path / _OUTGOING
            try:
                self.copy_to(path, is_urgent=True)
                return path.open("rb")
            finally:
                remove_staged(path)

    def flush(self) -> None:
        """Pass the delayed batches to the store."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        delayed, self._delayed = self._delayed, []
        for batch in delayed:
            self._store.submit(batch)

    def watch(self) -> None:
        """Check whether the disk responds. A change is reported as a fact."""
        self._store.watch()

    def close(self) -> bool:
        """Close the store. Returns whether everything that was submitted is on the disk."""
        return self.store.close(STORE_CLOSE_S)

    def _reported(self, fact: Fact) -> None:
        """Pass a fact to the event loop. Called by the store, from its writer thread."""
        with contextlib.suppress(RuntimeError):  # The loop has ended; so has the node.
            self._loop.call_soon_threadsafe(self._on_fact, fact)


def _may_be_delayed(batch: Persist) -> bool:
    """Whether a batch without own events contains only car events from other nodes."""
    is_special = batch.open_ended or batch.wipe or batch.journal_moved or batch.journal_erased
    return (
        bool(batch.runs) and not is_special and all(key in _PER_EVENT_META for key, _ in batch.meta)
    )
