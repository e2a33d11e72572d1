"""Many rows in one statement of SQLite.

The reason is the interpreter's lock: ``executemany`` gives it away and asks for it back at every
row, and beside a busy event loop each request waits up to 5 ms. Measured on two cores, 100,000
records beside a thread that never rests: 30 s by ``executemany``, 0.5 s so (0.2 s without that
thread).

A statement has room for a power of two of rows, so that a dozen prepared statements per table serve
all sizes. Its ``LIMIT`` leaves the unused rows out. Many blobs are best handed over as `bytearray`:
the module sqlite3 asks every value of another type than int, float, str and bytearray for what it
wants to be stored as, and that takes five times as long as to store it.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import TypeAlias

Value: TypeAlias = int | str | bytes | bytearray | None


def room_for(count: int) -> int:
    """The rows of the statement that takes so many."""
    return 1 << (count - 1).bit_length()


def insert_columns(
    connection: sqlite3.Connection,
    table: str,
    count: int,
    columns: Sequence[Iterable[Value]],
    shape: str = "*",
    alike: Sequence[Value] = (),
) -> None:
    """Insert or replace ``count`` rows. Raises sqlite3.Error.

    Values that are ``alike`` in all rows are handed over once. ``shape`` then lists the values of a
    row: ``?`` for each of those, and ``column1``, ``column2`` and so on for the ``columns``.
    """
    width, room, first = len(columns), room_for(count), len(alike)
    values: list[Value] = [*alike, *[0] * (width * room), count]
    for place, column in enumerate(columns, first):
        values[place : first + width * count : width] = column
    connection.execute(_columns_sql(table, shape, width, room), values)


@lru_cache(maxsize=128)
def _columns_sql(table: str, shape: str, width: int, room: int) -> str:
    return f"INSERT OR REPLACE INTO {table} SELECT {shape} FROM ({_rows(width, room)}) LIMIT ?"


def insert_rows(
    connection: sqlite3.Connection, table: str, rows: Sequence[tuple[Value, ...]]
) -> None:
    """Insert or replace rows, all of the width of the table. Raises sqlite3.Error."""
    if len(rows) > 2:
        insert_columns(connection, table, len(rows), list(zip(*rows, strict=True)))
    else:  # One car comes in.
        connection.execute(_rows_sql(table, len(rows[0]), len(rows)), sum(rows, ()))


@lru_cache(maxsize=16)
def _rows_sql(table: str, width: int, count: int) -> str:
    return f"INSERT OR REPLACE INTO {table} {_rows(width, count)}"


def _rows(width: int, count: int) -> str:
    return "VALUES " + ",".join([f"({','.join('?' * width)})"] * count)
