"""Checksums of the replicated state on disk. SQLite checks the structure of a file, not its values.

Each table of `KEYS` has one checksum: the sum of its integer keys and of the CRC-32 of its blobs. A
sum does not depend on order, so a write adds the new rows and subtracts those that it deletes. A
changed byte, a lost row and a stale page all change the sum. Each value of ``meta`` has a CRC-32
of its own. All of them are one small row of ``meta``, on the page that every commit writes anyway.

The checksums count only while the table ``store`` has `STORE_CHECKSUM`. A migrated file may lack
both until its first start.
"""

import json
import sqlite3
import struct
from collections.abc import Iterator, Mapping, Sequence
from operator import itemgetter
from typing import Any, Final, NamedTuple
from zlib import crc32

from parkingd.storage.disk.failures import decoding
from parkingd.storage.disk.statements import Value

type Row = tuple[Any, ...]

META_CHECKSUMS: Final = "checksums"

STORE_CHECKSUM: Final = "checksum"
"""A key in ``store``: the checksum of the node's name and cluster."""

MODULUS: Final = 2**32 - 5
"""The modulus of the sums. It is a prime, so that every bit of a 64-bit key changes the sum."""


class _Table(NamedTuple):
    key: tuple[str, ...]
    columns: tuple[str, ...]
    blobs: tuple[int, ...]
    """The positions of the columns that are blobs; the others are integers."""
    page_rows: int
    """Rows that are read at once: about 3 ms, and at most 3 MiB."""


_TABLES: Final = {
    "run": _Table(("origin", "first"), ("origin", "first", "last", "events"), (3,), 64),
    "record": _Table(("origin", "seq"), ("origin", "seq", "packed"), (2,), 1_025),
    "request": _Table(("id",), ("id", "packed"), (0, 1), 1_025),
    "pending": _Table(("n",), ("n", "packed"), (1,), 1_025),
}

KEYS: Final = {name: table.key for name, table in _TABLES.items()}
"""The tables that have a checksum, and the columns of their primary keys."""


def sum_rows(table: str, rows: Sequence[Row]) -> int:
    """The checksum of these rows."""
    _, columns, blobs, _ = _TABLES[table]
    total = 0
    for place in range(len(columns)):
        values = map(itemgetter(place), rows)
        total += sum(map(crc32, values) if place in blobs else values)
    return total % MODULUS


def crc_of_meta(key: str, value: bytes) -> int:
    """The checksum of one row of ``meta``."""
    return crc32(value, crc32(key.encode()))


def crc_of_owner(own: Mapping[str, str]) -> str:
    """The checksum of the cluster and the name in these values of the table ``store``."""
    return str(crc32(f"{own.get('cluster')}/{own.get('name')}".encode()))


def read_page(
    connection: sqlite3.Connection,
    table: str,
    where: str,
    values: Sequence[Value],
    after: Row | None,
) -> list[Row]:
    """The next rows that match, in key order, after the row ``after``. Raises sqlite3.Error.

    The rows come as one value, because each fetched row releases the GIL (see `statements`).
    """
    key, columns, blobs, page_rows = _TABLES[table]
    order = ", ".join(key)
    if after is not None:
        where = f"({order}) > ({', '.join('?' * len(key))}) AND {where}"
        values = [*after[: len(key)], *values]
    shown = ", ".join(f"hex({name})" if at in blobs else name for at, name in enumerate(columns))
    sql = (
        f"SELECT json_group_array(json_array({shown})) FROM"
        f" (SELECT * FROM {table} WHERE {where} ORDER BY {order} LIMIT {page_rows})"
    )
    with decoding(f"a row of the table {table}"):
        found = list(zip(*json.loads(connection.execute(sql, values).fetchone()[0]), strict=True))
        parsed = (map(bytes.fromhex if at in blobs else int, c) for at, c in enumerate(found))
        rows: list[Row] = list(zip(*parsed, strict=True))
    if rows and after is not None and rows[-1][: len(key)] <= after[: len(key)]:
        raise sqlite3.DatabaseError(f"the table {table} is out of order")
    return rows


class Stored(NamedTuple):
    """The checksums of a database, as they are stored under `META_CHECKSUMS`."""

    sums: dict[str, int]
    meta: list[int]
    """The checksums of the other rows, ascending."""

    def pack(self) -> bytes:
        """The checksums as 32-bit numbers, followed by their own checksum."""
        numbers = struct.pack(f">{len(KEYS) + len(self.meta)}I", *self.sums.values(), *self.meta)
        return numbers + crc32(numbers).to_bytes(4, "big")

    @classmethod
    def unpack(cls, packed: bytes) -> Stored | None:
        """The inverse of `pack`; None if the value is damaged."""
        count, rest = divmod(len(packed) - 4, 4)
        if rest or count < len(KEYS) or crc32(packed[:-4]).to_bytes(4, "big") != packed[-4:]:
            return None
        numbers = struct.unpack_from(f">{count}I", packed)
        return cls(dict(zip(KEYS, numbers, strict=False)), list(numbers[len(KEYS) :]))

    def require(self, found: Stored) -> None:
        """Raise sqlite3.DatabaseError unless the rows that were read have these checksums."""
        wrong = [table for table in KEYS if self.sums[table] != found.sums[table]]
        if wrong or self.meta != found.meta:
            raise mismatch(wrong[0] if wrong else "meta")


def mismatch(table: str) -> sqlite3.DatabaseError:
    """The error for a table whose rows do not have its checksum."""
    return sqlite3.DatabaseError(f"the table {table} does not match its checksum")


class Checksums:
    """The checksums of an open database, including its open transaction."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self.sums = dict.fromkeys(KEYS, 0)
        self.meta: dict[str, int] = {}
        self._committed = dict(self.sums), dict(self.meta)
        self._scanned: tuple[str, Row] | None = None
        """The table that `verify` scans, and the last row that it has read."""
        self._scanned_sum = 0

    @property
    def stored(self) -> Stored:
        """The checksums in the form in which they are stored."""
        return Stored(self.sums, sorted(self.meta.values()))

    @property
    def has_changed(self) -> bool:
        """Whether the open transaction has changed a checksum."""
        return (self.sums, self.meta) != self._committed

    def commit(self) -> None:
        """Keep the present checksums, because the transaction was committed."""
        self._committed = dict(self.sums), dict(self.meta)

    def roll_back(self) -> None:
        """Restore the checksums of the last commit, because the transaction was rolled back."""
        if self.has_changed:
            self.sums, self.meta = dict(self._committed[0]), dict(self._committed[1])
            self._scanned = None

    def add(self, table: str, rows: Sequence[Row], sign: int = 1) -> None:
        """Count rows that were inserted; with the sign -1, rows that are deleted."""
        self.sums[table] = (self.sums[table] + sign * sum_rows(table, rows)) % MODULUS
        if self._scanned is not None and self._scanned[0] == table:
            width = len(KEYS[table])
            last = self._scanned[1][:width]
            self._scanned_sum += sign * sum_rows(table, [r for r in rows if r[:width] <= last])

    def subtract(self, table: str, where: str, values: Sequence[Value]) -> None:
        """Count the rows that are about to be deleted. Raises sqlite3.Error."""
        after = None
        while rows := read_page(self._connection, table, where, values, after):
            self.add(table, rows, -1)
            if len(rows) < _TABLES[table].page_rows:
                return
            after = rows[-1]

    def clear(self, table: str) -> None:
        """Reset the checksum of a table whose rows were all deleted."""
        self.sums[table], self._scanned = 0, None

    def verify(self, table: str) -> Iterator[None]:
        """Compare a table with its checksum, one page of rows for each step. Transactions may
        commit between steps. Raises sqlite3.Error."""
        self._scanned = None
        while True:
            if self._scanned is None:
                self._scanned_sum = 0
            after: Row | None = None if self._scanned is None else self._scanned[1]
            rows = read_page(self._connection, table, "true", (), after)
            self._scanned_sum += sum_rows(table, rows)
            if len(rows) < _TABLES[table].page_rows:
                break
            self._scanned = table, rows[-1]
            yield
        self._scanned = None
        if self._scanned_sum % MODULUS != self.sums[table]:
            raise mismatch(table)
