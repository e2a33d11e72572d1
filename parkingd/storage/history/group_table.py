"""The tables of the groups' totals (see `past.group_totals`), which last as long as the counts.

    group_total      the totals of each quarter-hour and group in which something has changed
    group_progress   one row: what they include, and the first quarter that has not expired

Every function raises sqlite3.Error, and those that write need an open transaction.
"""

import json
import sqlite3
from collections.abc import Iterator, Sequence
from dataclasses import fields
from itertools import batched
from typing import Final

from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.history.past.group_totals import Progress, QuarterTotals
from parkingd.protocol.values.past import PAGE_TOTALS_MAX, TotalsKey, TotalsRow
from parkingd.storage.disk.failures import decoding
from parkingd.storage.disk.statements import insert_rows
from parkingd.storage.history.counts_table import READ_MS_MAX
from parkingd.storage.history.journal_table import greatest_seq
from parkingd.storage.history.shared_lines import last_copy

_NUMBERS: Final = tuple(it.name for it in fields(QuarterTotals))

TABLE: Final = "group_total"
DEFINITION: Final = (
    "(quarter INTEGER NOT NULL, name TEXT NOT NULL, "
    + "".join(f"{it} INTEGER NOT NULL, " for it in _NUMBERS)
    + "PRIMARY KEY (quarter, name)) WITHOUT ROWID"
)
GROUP_SCHEMA: Final = (
    f"CREATE TABLE IF NOT EXISTS {TABLE} {DEFINITION}",
    "CREATE TABLE IF NOT EXISTS group_progress (one INTEGER PRIMARY KEY, until_ms INTEGER NOT NULL,"
    " own_seq INTEGER NOT NULL, copy_seq INTEGER NOT NULL, first_quarter INTEGER NOT NULL)",
)
GROUP_TABLES: Final = (TABLE, "group_progress")

IS_TOTAL: Final = f"typeof(name) = 'text' AND typeof({' + '.join(_NUMBERS)}) = 'integer'"
"""Whether a row of ``group_total`` is well-formed."""

_ADD: Final = "ON CONFLICT (quarter, name) DO UPDATE SET " + ", ".join(
    f"{it} = {it} + excluded.{it}" for it in _NUMBERS
)
_PAGE: Final = f"""
SELECT json_group_array(json_array(quarter, name, {", ".join(_NUMBERS)})) FROM
(SELECT * FROM {{table}} WHERE (quarter, name) > (?, ?) ORDER BY quarter, name LIMIT ?)
"""
_MORE: Final = """
SELECT json_group_array(json_array(name, more)) FROM
(SELECT name, sum(more) AS more FROM group_total WHERE quarter >= ? AND quarter < ? GROUP BY name)
"""


def progress(connection: sqlite3.Connection) -> Progress:
    """What the totals include."""
    sql = "SELECT until_ms, own_seq, copy_seq FROM group_progress"
    with decoding("the progress of the groups' totals"):
        return Progress(*map(int, connection.execute(sql).fetchone() or ()))


def first_quarter(connection: sqlite3.Connection) -> int:
    """The quarter-hour after the last car whose counts have expired; 0 if none have."""
    sql = "SELECT ifnull(max(first_quarter), 0) FROM group_progress"
    return int(connection.execute(sql).fetchone()[0])


def add(connection: sqlite3.Connection, rows: Sequence[TotalsRow], reached: Progress) -> None:
    """Add these totals to the stored ones, which then have reached this progress."""
    for some in batched(rows, PAGE_TOTALS_MAX, strict=False):
        insert_rows(connection, TABLE, some, upsert=_ADD)
    insert_rows(connection, "group_progress", [(1, *reached, first_quarter(connection))])


def replace(connection: sqlite3.Connection, table: str, reached: Progress) -> None:
    """Replace the totals with those of this table, which have reached this progress."""
    connection.execute(f"DELETE FROM {TABLE}")
    connection.execute(f"INSERT INTO {TABLE} SELECT * FROM {table}")
    add(connection, (), reached)


def page(
    connection: sqlite3.Connection, after: TotalsKey | tuple[int, bytes] | None, table: str = TABLE
) -> list[TotalsRow]:
    """The next totals after this key, in ascending order."""
    values = *(after or (-1, "")), PAGE_TOTALS_MAX
    (rows,) = connection.execute(_PAGE.format(table=table), values).fetchone()
    return sorted(map(tuple, json.loads(rows)))


def pages(
    connection: sqlite3.Connection, first: int, table: str = TABLE
) -> Iterator[list[TotalsRow]]:
    """The totals from this quarter-hour on."""
    rows = page(connection, (first - 1, b""), table)  # A blob is greater than every text.
    while rows:
        yield rows
        rows = page(connection, rows[-1][:2], table)


def pages_for_report(connection: sqlite3.Connection, period: range) -> Iterator[list[TotalsRow]]:
    """The totals of these quarter-hours. Of the later ones, a report needs only the sum of `more`,
    which comes in rows for the quarter after the period."""
    for rows in pages(connection, period.start):
        yield [row for row in rows if row[0] in period]
        if rows[-1][0] >= period.stop:
            break
    following, end = "SELECT min(quarter) FROM group_total WHERE quarter >= ?", period.stop
    while (first := connection.execute(following, (end,)).fetchone()[0]) is not None:
        end = first + READ_MS_MAX // QUARTER_MS
        (sums,) = connection.execute(_MORE, (first, end)).fetchone()
        yield [(period.stop, name, 0, 0, 0, more, 0, 0) for name, more in json.loads(sums)]


def expire(connection: sqlite3.Connection, first: int) -> None:
    """Delete the totals from before this quarter-hour."""
    expired = "FROM group_total WHERE quarter < ?1"
    (last,) = connection.execute(f"SELECT max(quarter) {expired} AND passages", (first,)).fetchone()
    if last is not None:
        sql = "UPDATE group_progress SET first_quarter = max(first_quarter, ?)"
        connection.execute(sql, (last + 1,))
    connection.execute(f"DELETE {expired}", (first,))


def adopt(connection: sqlite3.Connection) -> None:
    """Take over totals that have survived damage. If their progress is lost, they are taken to
    include every line of their time, which must not be added again."""
    (last,) = connection.execute("SELECT max(quarter) FROM group_total").fetchone()
    if last is not None and progress(connection) == Progress():
        seqs = greatest_seq(connection), last_copy(connection)
        add(connection, (), Progress((last + 1) * QUARTER_MS, *seqs))
