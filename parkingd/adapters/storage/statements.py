"""Multi-row inserts: many rows in one SQLite statement.

The reason is the GIL: ``executemany`` releases and reacquires it for every row, and beside a busy
event loop each acquisition waits up to 5 ms. On two cores, 100,000 records beside a busy thread
took 30 s with ``executemany`` and 0.5 s with these statements (0.2 s without that thread).

A statement has room for a power of two of rows, so that a dozen prepared statements per table serve
all sizes. Its ``LIMIT`` leaves the unused rows out. Blobs are best bound as `bytearray`: sqlite3
looks up an adapter for every value that is not an int, float, str or bytearray, and the lookup
takes five times as long as the insert.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import TypeAlias

Value: TypeAlias = int | str | bytes | bytearray | None


def row_capacity(count: int) -> int:
    """The row capacity of the smallest statement for ``count`` rows."""
    return 1 << (count - 1).bit_length()


def insert_columns(
    connection: sqlite3.Connection,
    table: str,
    count: int,
    columns: Sequence[Iterable[Value]],
    shape: str = "*",
    constants: Sequence[Value] = (),
    on_conflict: str = "REPLACE",
) -> None:
    """Insert ``count`` rows. Raises sqlite3.Error.

    The ``constants``, which are equal in all rows, are bound once. ``shape`` then lists the values
    of a row: ``?`` for each of those, and ``column1``, ``column2`` and so on for the ``columns``.
    """
    width, room, first = len(columns), row_capacity(count), len(constants)
    values: list[Value] = [*constants, *[0] * (width * room), count]
    for index, column in enumerate(columns, first):
        values[index : first + width * count : width] = column
    connection.execute(_columns_sql(table, shape, width, room, on_conflict), values)


@lru_cache(maxsize=128)
def _columns_sql(table: str, shape: str, width: int, room: int, on_conflict: str) -> str:
    rows = _rows(width, room)
    return f"INSERT OR {on_conflict} INTO {table} SELECT {shape} FROM ({rows}) LIMIT ?"


def insert_rows(
    connection: sqlite3.Connection,
    table: str,
    rows: Sequence[tuple[Value, ...]],
    on_conflict: str = "REPLACE",
) -> None:
    """Insert rows, all of the width of the table. Raises sqlite3.Error."""
    if len(rows) > 2:
        columns = list(zip(*rows, strict=True))
        insert_columns(connection, table, len(rows), columns, on_conflict=on_conflict)
    else:  # The commit of a single car.
        connection.execute(_rows_sql(table, len(rows[0]), len(rows), on_conflict), sum(rows, ()))


@lru_cache(maxsize=16)
def _rows_sql(table: str, width: int, count: int, on_conflict: str) -> str:
    return f"INSERT OR {on_conflict} INTO {table} {_rows(width, count)}"


def _rows(width: int, count: int) -> str:
    return "VALUES " + ",".join([f"({','.join('?' * width)})"] * count)
