"""Replaces a damaged database with a new one.

The history (journal, counts and unfinished erasures) may exist on this node only, so its readable
rows are copied. The replicated state comes from memory while the node runs, and from the readable
rows at the start (see `salvage`). The new file is complete and closed before the
damaged one is set aside, so a crash at any point leaves one of the two in place.

Both functions raise sqlite3.Error and OSError.
"""

import contextlib
import sqlite3
from collections import defaultdict
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final

from parkingd.protocol.wire.codec import decodes_as_record
from parkingd.protocol.wire.messages import Run
from parkingd.storage.damage.salvage import Readable, salvage
from parkingd.storage.disk.columns import unpack_run, unsigned
from parkingd.storage.disk.files import (
    make_room_for_damaged,
    next_path,
    remove_database,
    replace_damaged,
)
from parkingd.storage.history.counts_table import COUNT_TABLES, META_COUNTED, restore_progress
from parkingd.storage.history.group_table import GROUP_TABLES
from parkingd.storage.history.journal_table import (
    META_JOURNAL_SEQ,
    STORE_JOURNAL,
    is_line,
    put_used_seq,
)
from parkingd.storage.state.checksums import (
    KEYS,
    META_CHECKSUMS,
    STORE_CHECKSUM,
    Row,
    Stored,
    crc_of_meta,
    sum_rows,
)
from parkingd.storage.state.database import Database
from parkingd.storage.state.pages import readable_rows

_TABLES_BY_TYPES: Final[dict[tuple[type, ...], str]] = {
    (int, int, int, bytes): "run",
    (int, int, bytes): "record",
    (bytes, bytes): "request",
    (int, bytes): "pending",
    (str, bytes): "meta",
    (str, str): "store",
    (int,) * 7: "gate_count",
    (int,) * 3: "lot_count",
    (int,) * 6 + (str,): "quarter",
    (int, str): "anchor",
    (int, str, int, int, int): "erasure",
    (int, str) + (int,) * 6: "group_total",
    (int,) * 5: "group_progress",
    (int, int, str): "journal_gap",
    (str, int): "retention",
    (int, int): "journal_time",
}

_IN_MEMORY: Final = frozenset(("run", "record", "request", "journal_time"))
"""The tables from which a running node needs nothing."""
_HISTORY_TABLES: Final = frozenset(
    ("journal", "journal_gap", "retention", "erasure", *COUNT_TABLES, *GROUP_TABLES)
)

STORE_DAMAGE: Final = "damage"
STORE_ASIDE: Final = "damaged_file"
"""Keys in ``store`` of a rebuilt database until its first start: what was found, and where the
damaged file is."""

_PROVENANCE: Final[tuple[str, ...]] = ("replica", "fingerprint", "incarnation")
"""The keys in ``store`` that tell a node's own database from a backup or a copy."""

ROWS_WAITING_MAX: Final = 256
"""Rows of the history that are copied with one statement."""


def rebuild_at_start(path: Path, damage: str) -> None:
    """Replace this closed database with one that holds what can be read from it. Its next start
    takes a new replica id, because events of the old id may be lost."""
    aside = make_room_for_damaged(path)
    with _replacement(path) as database:
        rows = _copy_history(path, database, with_state=True)
        batch = salvage(_readable_state(rows))
        if batch is not None:
            database.apply(batch)
        database.commit()
        readable = dict[str, str](rows["store"])
        own = {key: it for key, it in readable.items() if key in _PROVENANCE}
        own |= {STORE_DAMAGE: damage, STORE_ASIDE: aside.name}
        journal = readable.get(STORE_JOURNAL, "")
        if journal.isalnum():
            own[STORE_JOURNAL] = journal
        database.replace_own(own)
    replace_damaged(path, aside)


def build_from_memory(
    damaged: Database, write: Callable[[Database], None]
) -> tuple[Database, Path]:
    """Build the replacement of this open database, for `files.replace_damaged`. Returns it, closed,
    and the name for the damaged one. ``write`` applies the node's batches to its transaction."""
    aside = make_room_for_damaged(damaged.path)
    with _replacement(damaged.path) as database:
        _copy_history(damaged.path, database, with_state=False)
        database.put_own(damaged.own)
        write(database)
        database.commit()
    return database, aside


@contextlib.contextmanager
def _replacement(path: Path) -> Iterator[Database]:
    """A new database with an open transaction. It is closed afterwards, or removed on an error."""
    successor = next_path(path)
    remove_database(successor)
    try:
        with contextlib.closing(Database.open(successor)) as database:
            database.begin()
            yield database
            database.checkpoint()  # Closing would hide an error, and leave the rows in the WAL.
    except BaseException:
        remove_database(successor)
        raise


def _copy_history(path: Path, database: Database, *, with_state: bool) -> dict[str, list[Row]]:
    """Copy the history and the pending stays, and return the other rows by table."""
    rows: dict[str, list[Row]] = defaultdict(list)
    last_seq = 0
    skipped = frozenset() if with_state else _IN_MEMORY
    for row in readable_rows(path, lambda row: _table_by_types(row) not in skipped):
        table = "journal" if is_line(row) else _table_by_types(row)
        if table == "journal_time":  # The index has the numbers of lines that are lost.
            last_seq = max(last_seq, row[1])
        elif table is not None:
            rows[table].append(row)
            if table in _HISTORY_TABLES and len(rows[table]) == ROWS_WAITING_MAX:
                database.put_rows(table, rows.pop(table))
    for table in _HISTORY_TABLES:
        database.put_rows(table, rows.pop(table, []))
    pending = {row[0]: row for row in rows["pending"] if decodes_as_record(row[1])}
    database.put_rows("pending", list(pending.values()))
    meta = dict[str, bytes](rows["meta"])
    last_seq = max(last_seq, int.from_bytes(meta.get(META_JOURNAL_SEQ, b"")[:8], "big"))
    put_used_seq(database.connection, last_seq if last_seq < 1 << 48 else 0)
    restore_progress(database.connection, meta.get(META_COUNTED))
    database.history.adopt()
    return rows


def _table_by_types(row: Row) -> str | None:
    return _TABLES_BY_TYPES.get(tuple(map(type, row)))


def _readable_state(rows: dict[str, list[Row]]) -> Readable:
    """The rows of the replicated state, and what the checksums say about them."""
    meta = dict[str, bytes](rows["meta"])
    stored = Stored.unpack(meta.pop(META_CHECKSUMS, b""))
    own = dict[str, str](rows["store"])
    if "fingerprint" in own and STORE_CHECKSUM not in own:
        stored = None  # The file has yet to be migrated, and its last writer kept no checksums.
    for key in (META_JOURNAL_SEQ, META_COUNTED):
        meta.pop(key, None)
    intact: set[str] = set()
    if stored is not None:
        intact = {table for table in KEYS if sum_rows(table, rows[table]) == stored.sums[table]}
        meta = {key: value for key, value in meta.items() if crc_of_meta(key, value) in stored.meta}
    runs = []
    for origin, first, last, packed in rows["run"]:
        with contextlib.suppress(sqlite3.DatabaseError):
            runs.append(Run(unsigned(origin), first, tuple(unpack_run(first, last, packed))))
    return Readable(
        runs=runs,
        records=[(unsigned(origin), seq, packed) for origin, seq, packed in rows["record"]],
        requests=dict(rows["request"]),
        meta=meta,
        is_log_intact=None if stored is None else "run" in intact,
        is_state_intact=stored is not None and "record" in intact and len(meta) == len(stored.meta),
    )
