"""The batch of one entry or one exit, written row by row.

Most commits of a lane have one car. To gather their few rows, as `database` does for many, runs
twice as much Python code as to write them at once.
"""

from __future__ import annotations

import sqlite3
from typing import Final

from parkingd.adapters.storage.columns import pack_events, signed
from parkingd.adapters.storage.journal_table import insert_lines
from parkingd.adapters.storage.statements import insert_rows
from parkingd.protocol.effects import Persist

ROWS_MAX: Final = 4
"""A usual exit changes no more records and requests than this. Beside a busy event loop each
further statement would wait for the interpreter's lock."""


def is_of_one_car(batch: Persist) -> bool:
    """Whether a batch has one run, few rows, and nothing else but its small values."""
    rows = len(batch.records) + len(batch.dropped) + len(batch.requests)
    return (
        len(batch.runs) == len(batch.journal) == 1
        and rows <= ROWS_MAX
        and bool(batch.meta)
        and not (batch.wipe or batch.floors or batch.rewritten or batch.expired)
        and not (batch.journal_moved or batch.journal_erased or batch.pending_done)
        and batch.journal_before is None
    )


def write_one_car(connection: sqlite3.Connection, batch: Persist) -> None:
    """Write such a batch in the open transaction, in the order of its fields. Raises
    sqlite3.Error."""
    execute = connection.execute
    (run,) = batch.runs
    row = signed(run.origin), run.first, run.last, pack_events(run.events)
    execute("INSERT OR REPLACE INTO run VALUES (?, ?, ?, ?)", row)
    for origin, seq, packed in batch.records:
        execute("INSERT OR REPLACE INTO record VALUES (?, ?, ?)", (signed(origin), seq, packed))
    for origin, seq in batch.dropped:
        execute("DELETE FROM record WHERE origin = ? AND seq = ?", (signed(origin), seq))
    for request in batch.requests:
        execute("INSERT OR REPLACE INTO request VALUES (?, ?)", request)
    insert_lines(connection, batch.journal)
    insert_rows(connection, "meta", batch.meta)
