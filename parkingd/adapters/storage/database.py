"""The SQLite file of a node: its tables, and the conversion of a `Persist` to rows and back.

One connection, in WAL mode with ``synchronous=FULL``, holding the file exclusively. SQLite
before 3.51.3 may corrupt a WAL when two connections write or checkpoint at the same moment; with
one connection, and a lock that keeps every other process out, every version is safe. No ``mmap``:
an I/O error would be a signal instead of an error.

    run      origin, first, last, events    one row per run of the log
    record   origin, seq, packed            stays and marks
    request  id, packed                     remembered effects
    pending  n, packed                      stays of a younger lot, to be recorded again
    journal  seq, at_ms, type, ...          what happened; `detail` is a JSON object
    *_count  quarter, ...                   cars by quarter of an hour, counted from the journal
    meta     key, value                     the node's small values
    store    key, value                     the store's own: replica, fingerprint, incarnation...

All but the journal are WITHOUT ROWID: there is no second index that could disagree with the first.
Loading reads all rows and so visits every page, which detects structural corruption. The rows of
the journal are read too, though none is kept in memory, because a later write to a corrupt page
would fail.

Only the journal grows with time rather than with the size of the lot. Its index on time finds the
expired lines: they are a prefix of the journal, except for lines that arrived late.

Rows are buffered until a table has a thousand of them or the transaction ends, and are then written
with *one* statement: see `statements`.
"""

from __future__ import annotations

import os
import sqlite3
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import repeat
from pathlib import Path
from typing import Final, NamedTuple, TypeVar, cast

from parkingd.adapters.storage.columns import SIGN, pack_events, signed, unpack_events
from parkingd.adapters.storage.counts_table import (
    META_COUNTED,
    Counts,
    count_lines,
    read_counts,
)
from parkingd.adapters.storage.database_format import OVERWRITES, create_or_migrate, require_level
from parkingd.adapters.storage.journal_table import (
    META_JOURNAL_SEQ,
    LineQuery,
    LineSlice,
    erase_lines,
    expire_lines,
    greatest_seq,
    insert_lines,
    move_lines,
    read_lines,
)
from parkingd.adapters.storage.statements import Value, insert_columns, insert_rows, row_capacity
from parkingd.core.time.ids import ReplicaId
from parkingd.errors import ConfigError
from parkingd.protocol.effects import Occurrence, Persist
from parkingd.protocol.wire.messages import Run

ROWS_WAITING_MAX: Final = 1_024
"""Rows in one statement: preparing it costs 1.4 ms, once. Twice as many rows were no faster."""

RUNS_WAITING_MAX: Final = 64
"""Runs in one statement. A run has up to 48 KiB, so up to 3 MiB wait in memory."""

LOADED_RUN_EVENTS_MAX: Final = 512
"""Neighbouring runs are loaded as one up to this length: a million single-event runs are slow to
load."""

LINES_WAITING_MAX: Final = 256
"""Lines of the journal in one statement: they are as wide as four of the other rows."""

BACKUP_PAGES: Final = 256
"""Pages of 4 KiB copied between two polls of the queue: about 3 ms."""

CACHE_KIB: Final = 512
"""The size of SQLite's page cache. The default of 2,000 KiB costs 15 more bytes a car at 100,000
cars, and was no faster for imports, exits, scattered deletes or loading. Pages that are read again
come from the kernel's cache."""

WAL_BYTES_KEPT: Final = 16 * 1024 * 1024
"""A WAL that a large transaction has grown is truncated to this size."""

LOCK_WAIT_S: Final = 1.0
"""Another program, such as a database browser, may hold the file for a moment while we open it."""

CORRUPTION_CODES: Final = frozenset(
    (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_FORMAT, sqlite3.SQLITE_ERROR)
)
"""Primary result codes that mean that the file is corrupt or is not a parkingd database.
SQLITE_ERROR is a missing table or column. Disk full, busy, I/O error and permission denied are not
included: they are transient or need an operator.
"""

_Item = TypeVar("_Item")


class Contents(NamedTuple):
    """Everything that the node has stored, in the form of `StoredState`."""

    runs: tuple[Run, ...]
    records: tuple[tuple[ReplicaId, int, bytes], ...]
    requests: tuple[tuple[bytes, bytes], ...]
    meta: dict[str, bytes]
    pending: tuple[tuple[int, bytes], ...]
    journal_seq: int
    own: dict[str, str]
    """The store's own values; empty in a database that was never started."""


def is_corruption(error: sqlite3.Error) -> bool:
    """Whether an error while opening or loading means that the file itself is broken."""
    code: int = getattr(error, "sqlite_errorcode", sqlite3.SQLITE_CORRUPT)
    return code & 0xFF in CORRUPTION_CODES


def _inode(status: os.stat_result) -> tuple[int, int]:
    return status.st_dev, status.st_ino


class Database:
    """An open database file. Used by one thread at a time; every method raises sqlite3.Error."""

    def __init__(self, connection: sqlite3.Connection, path: Path, inode: tuple[int, int]) -> None:
        """``inode``: device and number of the file that was opened."""
        self._connection = connection
        self._path = os.fspath(path)
        self._inode = inode
        variables = connection.getlimit(sqlite3.SQLITE_LIMIT_VARIABLE_NUMBER)
        self._rows_max = 1 << (min(4 * ROWS_WAITING_MAX, variables - 1) // 4).bit_length() - 1
        self._lines_max = min(LINES_WAITING_MAX, self._rows_max // 4)
        # The net effect of what has been applied and is not yet in the open transaction.
        self._runs: dict[tuple[int, int], tuple[int, bytes]] = {}
        self._records: dict[ReplicaId, dict[int, bytes | None]] = defaultdict(dict)
        self._requests: dict[bytes, bytes | None] = {}
        self._pending_done: list[int] = []
        self._meta: dict[str, bytes] = {}
        self._lines: list[Occurrence] = []
        self._is_buffered = False
        self.has_erased = False
        """Recent commits have erased data that must not remain in the file: see `scrub`."""
        self.overdue_ms: int | None = None
        """Journal lines from before this wall time remain to be deleted."""

    @classmethod
    def open(cls, path: Path) -> Database:
        """Open a file, creating it with its tables (mode 0600) when it is missing or empty.

        Raises sqlite3.Error (see `is_corruption`), OSError, and ConfigError for a newer format.
        """
        # SQLite would create it readable for all; its WAL takes over this mode too.
        descriptor = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
        try:
            inode = _inode(os.fstat(descriptor))
        finally:
            os.close(descriptor)
        connection = sqlite3.connect(
            path, timeout=LOCK_WAIT_S, isolation_level=None, check_same_thread=False
        )
        try:
            connection.execute("PRAGMA mmap_size = 0")
            connection.execute(f"PRAGMA cache_size = -{CACHE_KIB}")
            connection.execute("PRAGMA locking_mode = EXCLUSIVE")
            connection.execute("PRAGMA journal_mode = WAL")
            connection.execute("PRAGMA synchronous = FULL")
            connection.execute("PRAGMA secure_delete = ON")
            # Only for macOS, whose fsync leaves data in the cache of the drive.
            connection.execute("PRAGMA fullfsync = ON")
            connection.execute(f"PRAGMA journal_size_limit = {WAL_BYTES_KEPT}")
            create_or_migrate(connection, path)
        except (sqlite3.Error, ConfigError):
            connection.close()
            raise
        return cls(connection, path, inode)

    def own(self) -> dict[str, str]:
        """The values that the store keeps for itself."""
        own: dict[str, str] = dict(self._connection.execute("SELECT key, value FROM store"))
        if not all(isinstance(value, str) for value in own.values()):
            raise sqlite3.DatabaseError("a store metadata value is malformed")
        return own

    def replace_own(self, values: dict[str, str]) -> None:
        """Replace all of the store's own values, in a transaction of its own."""
        self.begin()
        self._connection.execute("DELETE FROM store")
        self._upsert("store", list(values.items()))
        self.commit()

    def put_own(self, values: dict[str, str]) -> None:
        """Replace some of the store's own values, in the open transaction."""
        self._upsert("store", list(values.items()))

    def load(self) -> Contents:
        """Read every row, which detects structural corruption anywhere in the file."""
        rows = self._connection.execute
        records = rows("SELECT origin, seq, packed FROM record WHERE origin >= 0").fetchall()
        records.extend(
            (origin + 2 * SIGN, seq, packed)
            for origin, seq, packed in rows("SELECT * FROM record WHERE origin < 0")
        )
        meta = dict(rows("SELECT key, value FROM meta"))
        for own in (META_JOURNAL_SEQ, META_COUNTED):
            meta.pop(own, None)
        return Contents(
            runs=tuple(self._load_runs()),
            records=tuple(records),
            requests=tuple(rows("SELECT id, packed FROM request")),
            meta=meta,
            pending=tuple(rows("SELECT n, packed FROM pending")),
            journal_seq=greatest_seq(self._connection),
            own=self.own(),
        )

    def _load_runs(self) -> Iterator[Run]:
        """The runs of the log, sorted by origin (as an unsigned number) and seq. Small neighbouring
        runs are joined."""
        origin, first = -1, 0
        events: list[bytes] = []
        for condition, shift in (("origin >= 0", 0), ("origin < 0", 2 * SIGN)):
            for row_origin, row_first, row_last, packed in self._connection.execute(
                f"SELECT * FROM run WHERE {condition} ORDER BY origin, first"
            ):
                more = unpack_events(packed)
                if len(more) != row_last - row_first + 1:
                    raise sqlite3.DatabaseError("a run does not match its event count")
                adjoins = row_origin + shift == origin and row_first == first + len(events)
                if not adjoins or len(events) + len(more) > LOADED_RUN_EVENTS_MAX:
                    if events:
                        yield Run(origin, first, tuple(events))
                    origin, first, events = row_origin + shift, row_first, []
                events += more
        if events:
            yield Run(origin, first, tuple(events))

    @property
    def in_transaction(self) -> bool:
        """Whether `begin` was called and neither `commit` nor `roll_back` since."""
        return self._connection.in_transaction

    def begin(self) -> None:
        """Open a transaction."""
        self._connection.execute("BEGIN IMMEDIATE")

    def apply(self, batch: Persist) -> None:
        """Add a batch to the open transaction, in the order of its fields."""
        if batch.wipe:
            self._clear_buffers(keep_meta=True)
            for table in ("run", "record", "request"):
                self._connection.execute(f"DELETE FROM {table}")
        require_level(self._connection, batch.level)
        for run in batch.runs:
            self._runs[signed(run.origin), run.first] = (run.last, pack_events(run.events))
        if batch.floors:
            self._write_runs()
            # Runs do not overlap: a run that ends at or below the floor begins there too, so that
            # the key finds it without looking at the rest of the log.
            self._connection.executemany(
                "DELETE FROM run WHERE origin = ?1 AND first <= ?2 AND last <= ?2",
                [(signed(origin), seq) for origin, seq in batch.floors],
            )
        if batch.rewritten:
            self._rewrite(batch.rewritten)
        for origin, seq, packed in batch.records:
            self._records[origin][seq] = packed
        for origin, seq in batch.dropped:
            self._records[origin][seq] = None
        self._requests.update(batch.requests)
        self._requests.update(zip(batch.expired, repeat(None)))
        self._pending_done += batch.pending_done
        self._meta.update(batch.meta)
        self._apply_lines(batch)
        self._is_buffered = True
        if len(self._runs) >= RUNS_WAITING_MAX:
            self._write_runs()
        if sum(map(len, self._records.values())) >= ROWS_WAITING_MAX:
            self._write_records()
        if len(self._requests) >= ROWS_WAITING_MAX:
            self._write_requests()
        if len(self._lines) >= self._lines_max:
            self._write_lines(len(self._lines) // self._lines_max * self._lines_max)

    def commit(self) -> None:
        """End the open transaction: everything applied is on the disk when this returns."""
        if self._is_buffered:
            self._flush()
        self._connection.execute("COMMIT")

    def _flush(self) -> None:
        if self._runs:
            self._write_runs()
        if self._records:
            self._write_records()
        if self._requests:
            self._write_requests()
        if self._lines:
            self._write_lines(len(self._lines))
        if self._pending_done:
            self._delete("pending WHERE n", [], self._pending_done)
        self._upsert("meta", list(self._meta.items()))
        self._clear_buffers(keep_meta=False)

    def test_write(self) -> None:
        """Write something and wait until it is on the disk, in a transaction of its own."""
        self.begin()
        self._upsert("store", [("tested", str(time.time_ns()))])
        self._connection.execute("COMMIT")

    def require_in_place(self) -> None:
        """Raise sqlite3.OperationalError if the open file is no longer the one at its path: it was
        removed or moved away, and a commit to it is gone when it is closed. Takes 1 to 2 us."""
        try:
            is_in_place = _inode(os.stat(self._path)) == self._inode
        except OSError as error:
            what = f"the database {self._path} is gone ({error.strerror})"
        else:
            if is_in_place:
                return
            what = f"the database {self._path} was replaced by another file"
        todo = "put it back, or save the cars with `parkingd-ctl export` and start the node again"
        raise sqlite3.OperationalError(f"{what}: {todo}")

    def roll_back(self) -> None:
        """Discard everything that was applied since `begin`."""
        self._clear_buffers(keep_meta=False)
        if self._connection.in_transaction:
            self._connection.execute("ROLLBACK")

    def _apply_lines(self, batch: Persist) -> None:
        self._lines += batch.journal
        if batch.journal_moved:
            self._write_lines(len(self._lines))
            move_lines(self._connection, batch.journal_moved)
        if batch.journal_erased:
            self._write_lines(len(self._lines))
            erase_lines(self._connection, batch.journal_erased)
            self.has_erased = True
        if batch.journal_before is not None:
            self.expire_lines(batch.journal_before)

    def expire_lines(self, before_ms: int) -> None:
        """Delete a bounded number of the journal lines from before this wall time, in the open
        transaction. `overdue_ms` is set if such lines remain."""
        self._write_lines(len(self._lines))
        is_more = expire_lines(self._connection, before_ms)
        self.overdue_ms = before_ms if is_more else None

    def read_lines(self, query: LineQuery) -> LineSlice:
        """Lines of the journal that are on the disk."""
        return read_lines(self._connection, query)

    def count_lines(self) -> bool:
        """Count lines of the journal that have not been counted, in a transaction of its own. True
        if there are more."""
        self.begin()
        is_more = count_lines(self._connection)
        self.commit()
        return is_more

    def read_counts(self, since_ms: int) -> Counts:
        """The counts since this wall time."""
        return read_counts(self._connection, since_ms)

    def scrub(self) -> None:
        """Remove every trace of erased data from the file and its WAL.

        SQLite overwrites deleted rows with zeros. A file of an older version may still contain
        deleted rows, so it is vacuumed once.
        """
        self.has_erased = False
        (mark,) = self._connection.execute("PRAGMA application_id").fetchone()
        if mark != OVERWRITES:
            self._connection.execute("VACUUM")
            self._connection.execute(f"PRAGMA application_id = {OVERWRITES}")
        self._connection.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchall()

    def close(self) -> None:
        """Close the file; uncommitted changes are lost. The WAL is checkpointed and removed."""
        self._connection.close()

    def copy_to(self, path: Path, between_steps: Callable[[], None]) -> None:
        """Copy the committed state into a new single file that claims no replica id.

        ``between_steps`` is called every 1 MiB and may apply and commit; the copy includes those
        commits. An exception from it aborts the copy.
        """

        def progress(_status: int, _remaining: int, _total: int) -> None:
            between_steps()

        target = sqlite3.connect(path, isolation_level=None)
        try:
            self._connection.backup(target, pages=BACKUP_PAGES, progress=progress, sleep=0.01)
            target.execute("PRAGMA journal_mode = DELETE")
            # Without it the copy never matches the identity file that it is restored beside.
            target.execute("DELETE FROM store WHERE key = 'fingerprint'")
        finally:
            target.close()

    def _clear_buffers(self, *, keep_meta: bool) -> None:
        for buffer in (self._runs, self._records, self._requests, self._pending_done):
            buffer.clear()
        if not keep_meta:
            self._meta.clear()
            self._lines.clear()
            self._is_buffered = False

    def _rewrite(self, events: Iterable[tuple[ReplicaId, int, bytes]]) -> None:
        """Replace the bytes of events in the log."""
        self._write_runs()
        for origin, seq, event in events:
            key = signed(origin)
            found = self._connection.execute(
                "SELECT first, last, events FROM run WHERE origin = ?1 AND first <= ?2"
                " ORDER BY first DESC LIMIT 1",
                (key, seq),
            ).fetchone()
            if found is not None and seq <= found[1]:
                first, last, packed = found
                run = unpack_events(packed)
                run[seq - first] = event
                self._upsert("run", [(key, first, last, pack_events(tuple(run)))])
        self.has_erased = True

    def _write_runs(self) -> None:
        self._upsert("run", [(*key, *value) for key, value in self._runs.items()])
        self._runs.clear()

    def _write_records(self) -> None:
        for replica, records in self._records.items():
            origin = signed(replica)
            if None in records.values():
                dropped = [seq for seq, packed in records.items() if packed is None]
                self._delete("record WHERE origin = ? AND seq", [origin], dropped)
                for seq in dropped:
                    del records[seq]
            kept = cast("list[bytes]", list(records.values()))
            rows = self._slices(list(records)), self._slices(kept)
            for seqs, packed in zip(*rows, strict=True):
                columns = seqs, map(bytearray, packed)
                insert_columns(self._connection, "record", len(seqs), columns, "?, *", [origin])
        self._records.clear()

    def _write_requests(self) -> None:
        requests = [(bytearray(key), packed) for key, packed in self._requests.items()]
        self._upsert("request", [(key, bytearray(p)) for key, p in requests if p is not None])
        self._delete("request WHERE id", [], [key for key, packed in requests if packed is None])
        self._requests.clear()

    def _write_lines(self, count: int) -> None:
        """Write the first ``count`` buffered journal lines."""
        for part in self._slices(self._lines[:count], self._lines_max):
            insert_lines(self._connection, part)
        del self._lines[:count]

    def _upsert(self, table: str, rows: Sequence[tuple[Value, ...]]) -> None:
        """Insert or replace rows, all of the width of the table."""
        for part in self._slices(rows):
            insert_rows(self._connection, table, part)

    def _delete(self, where: str, fixed: list[Value], keys: Sequence[Value]) -> None:
        """Delete the rows of these keys; ``where`` ends in the column that they are in."""
        for part in self._slices(keys):
            room = row_capacity(len(part))
            values = [*fixed, *part, *repeat(part[-1], room - len(part))]
            self._connection.execute(f"DELETE FROM {where} IN ({','.join('?' * room)})", values)

    def _slices(
        self, items: Sequence[_Item], items_max: int | None = None
    ) -> Sequence[Sequence[_Item]]:
        """Parts that fit one statement each."""
        items_max, count = items_max or self._rows_max, len(items)
        if count <= items_max:
            return (items,) if count else ()
        return [items[start : start + items_max] for start in range(0, count, items_max)]
