"""Integrity checks of a database: at the start, for a backup, and in small steps while it is used.

Every function raises sqlite3.Error; `failures.is_damage` tells whether the file is at fault. No
check writes to the disk. The journal and its counts have no checksum: their checks find rows that
cannot be read, but not a changed letter.
"""

import sqlite3
from collections.abc import Callable, Iterator
from typing import Final

from parkingd.storage.disk.failures import decoding
from parkingd.storage.history.counts_table import IS_ANCHOR, META_COUNTED, counted_seq
from parkingd.storage.history.group_table import IS_TOTAL
from parkingd.storage.history.journal_table import META_JOURNAL_SEQ, used_seq
from parkingd.storage.history.shared_lines import FIRST_COPY
from parkingd.storage.state.checksums import (
    KEYS,
    META_CHECKSUMS,
    STORE_CHECKSUM,
    Checksums,
    Stored,
    crc_of_meta,
    crc_of_owner,
    mismatch,
)

STEP_ROWS: Final = 2_000
"""Rows of the journal or the counts that one step reads: about 2 ms."""

_SCANS: Final = (
    ("journal", "seq", "typeof(at_ms) = 'integer' AND type > '' AND json_valid(detail)"),
    ("journal INDEXED BY journal_time", "at_ms", "true"),
    ("gate_count", "quarter", "typeof(entries + exits + denied + stays + stays_s) = 'integer'"),
    ("lot_count", "quarter", "typeof(more + rise) = 'integer'"),
    ("quarter", "quarter", "typeof(lines + digest) = 'integer' AND json_valid(groups)"),
    ("anchor", "quarter", IS_ANCHOR),
)
"""The b-trees without a checksum: the table, the column that orders it, and a test of each row."""
_TOTALS_SCAN: Final = ("group_total", "quarter", IS_TOTAL)
"""The backups of earlier releases lack this table."""


def check_structure(connection: sqlite3.Connection) -> None:
    """Check every page of the file. `check_in_steps` checks the values of the journal."""
    with decoding("the file"):
        (verdict,) = connection.execute("PRAGMA quick_check(1)").fetchone()
        if verdict != "ok":
            raise sqlite3.DatabaseError(verdict.splitlines()[-1])


def read_own(connection: sqlite3.Connection) -> dict[str, str]:
    """The rows of ``store``."""
    with decoding("the table store"):
        own: dict[str, str] = dict(connection.execute("SELECT key, value FROM store"))
        crc = crc_of_owner(own)
    if not all(isinstance(text, str) for row in own.items() for text in row):
        raise sqlite3.DatabaseError("the table store cannot be decoded")
    if own.get(STORE_CHECKSUM, crc) != crc:
        raise mismatch("store")
    return own


def read_meta(connection: sqlite3.Connection) -> tuple[dict[str, bytes], dict[str, int], bytes]:
    """The node's rows of ``meta``, their checksums, and the row of the stored checksums."""
    with decoding("the table meta"):
        meta: dict[str, bytes] = dict(connection.execute("SELECT key, value FROM meta"))
        packed = bytes(meta.pop(META_CHECKSUMS, b""))
        for key in (META_JOURNAL_SEQ, META_COUNTED):
            meta.pop(key, None)
        if min(used_seq(connection), counted_seq(connection)) < 0:
            raise sqlite3.DatabaseError("the position of the journal is malformed")
        return meta, {key: crc_of_meta(key, value) for key, value in meta.items()}, packed


def stored_checksums(packed: bytes) -> Stored:
    """The checksums in this row."""
    stored = Stored.unpack(packed)
    if stored is None:
        raise mismatch("meta")
    return stored


def check_copy(
    connection: sqlite3.Connection, between_steps: Callable[[], None] = lambda: None
) -> None:
    """Check that a start would load this file, without holding its rows in memory."""
    check_structure(connection)
    checksums = Checksums(connection)
    _, checksums.meta, packed = read_meta(connection)
    checksums.sums = stored_checksums(packed).sums
    for _ in check_in_steps(connection, checksums):
        between_steps()


def check_in_steps(connection: sqlite3.Connection, checksums: Checksums) -> Iterator[None]:
    """Read every table and index, a few milliseconds for each step. Transactions may commit between
    steps."""
    connection.execute("PRAGMA shrink_memory")  # Cached pages would hide damage of the file.
    read_own(connection)
    _, crcs, packed = read_meta(connection)
    stored_checksums(packed).require(checksums.stored)
    if crcs != checksums.meta:
        raise mismatch("meta")
    for table in KEYS:
        yield from checksums.verify(table)
    has_totals = connection.execute("PRAGMA table_info(group_total)").fetchall()
    for table, column, test in (*_SCANS, _TOTALS_SCAN) if has_totals else _SCANS:
        sql = (
            f"SELECT count(*), max({column}), min(ok IS true) FROM (SELECT {column}, {test} AS ok"
            f" FROM {table} WHERE {column} > ? ORDER BY {column} LIMIT {STEP_ROWS})"
        )
        after, count = FIRST_COPY, STEP_ROWS
        while count == STEP_ROWS:
            yield
            with decoding(f"the table {table}"):
                count, last, is_well_formed = connection.execute(sql, (after,)).fetchone()
                if count and (not is_well_formed or last <= after):
                    raise sqlite3.DatabaseError(f"a row of the table {table} is malformed")
            after = last
