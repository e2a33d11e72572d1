"""Multi-row inserts: many rows in one SQLite statement.

The reason is the GIL: ``executemany`` releases and reacquires it for every row, and beside a busy
event loop each acquisition waits up to 5 ms. On two cores, 100,000 records beside a busy thread
took 30 s with ``executemany`` and 0.5 s with these statements (0.2 s without that thread).

A statement has room for a power of two of rows, so that a dozen prepared statements per table serve
all sizes. Its ``LIMIT`` leaves the unused rows out. Blobs are best bound as `bytearray`: sqlite3
looks up an adapter for every value that is not an int, float, str or bytearray, and the lookup
takes five times as long as the insert.
"""

import sqlite3
from collections.abc import Sequence
from functools import lru_cache
from itertools import chain

type Value = int | str | bytes | bytearray | None


def row_capacity(count: int) -> int:
    """The row capacity of the smallest statement for ``count`` rows."""
    return 1 << (count - 1).bit_length()


def insert_rows(
    connection: sqlite3.Connection,
    table: str,
    rows: Sequence[tuple[Value, ...]],
    on_conflict: str = "REPLACE",
    upsert: str = "",
) -> None:
    """Insert rows, all of the width of the table. Raises sqlite3.Error."""
    count, width = len(rows), len(rows[0])
    room = row_capacity(count)
    padding = [0] * (width * (room - count))
    values = [*chain.from_iterable(rows), *padding, count]
    connection.execute(_insert_sql(table, width, room, on_conflict, upsert), values)


@lru_cache(maxsize=128)
def _insert_sql(table: str, width: int, room: int, on_conflict: str, upsert: str) -> str:
    rows = ",".join([f"({','.join('?' * width)})"] * room)
    # Recent versions of SQLite plan with the value of a bare ``LIMIT ?``, and so would compile the
    # statement again for each execution. That takes twice as long as the insert.
    used_rows = f"SELECT * FROM (VALUES {rows}) LIMIT ? + 0"
    return f"INSERT OR {on_conflict} INTO {table} {used_rows} {upsert}"
