"""Copies the groups' totals of a member, for a node that has counts without totals.

Totals do not say which stays they include, so two tables cannot be merged. A node therefore
replaces its whole table. It has copied the member's lines before, and the member has just added
them to its totals, so the node treats all its lines as seen.

The pages wait in a temporary table, and are used only if they have the digest of the first page.
Everything here raises sqlite3.Error, and needs an open transaction.
"""

import json
import sqlite3
from typing import Final

from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.history.past.counting import digest_of
from parkingd.protocol.history.past.group_totals import Progress
from parkingd.protocol.values.past import TakeTotals, TotalsPage, TotalsTaken
from parkingd.storage.disk.statements import insert_rows
from parkingd.storage.history import finished_stays, group_table
from parkingd.storage.history.counter import Steps
from parkingd.storage.history.counts_table import READ_MS_MAX
from parkingd.storage.history.group_table import TABLE
from parkingd.storage.history.journal_table import greatest_seq
from parkingd.storage.history.shared_lines import last_copy

_COPY: Final = "group_copy"
_CREATE_COPY: Final = f"CREATE TEMP TABLE IF NOT EXISTS {_COPY} {group_table.DEFINITION}"
_STEP_QUARTERS: Final = READ_MS_MAX // QUARTER_MS
_NEXT_COUNTED: Final = "SELECT min(quarter) FROM gate_count WHERE quarter >= ?"


def lacking_quarters(
    connection: sqlite3.Connection, table: str = TABLE, until_ms: int = 0
) -> Steps[set[int]]:
    """The quarter-hours whose counts have more entries and exits than these totals, among those
    that have lost lines or lie before ``until_ms``."""
    sql = f"""
    SELECT json_group_array(quarter) FROM
    (SELECT quarter FROM gate_count JOIN quarter USING (quarter)
    WHERE quarter >= ? AND quarter < ? AND (is_closed OR quarter < ?) GROUP BY quarter
    HAVING sum(entries + exits) >
        (SELECT total(passages) FROM {table} WHERE {table}.quarter = gate_count.quarter))"""
    lacking, end = set[int](), 0
    while (first := connection.execute(_NEXT_COUNTED, (end,)).fetchone()[0]) is not None:
        end = first + _STEP_QUARTERS
        (found,) = connection.execute(sql, (first, end, until_ms // QUARTER_MS)).fetchone()
        lacking.update(json.loads(found))
        yield
    return lacking


def first_page(connection: sqlite3.Connection) -> Steps[TotalsPage]:
    """The first rows of this node's totals, with what describes the whole table."""
    until_ms = group_table.progress(connection).until_ms
    digest = yield from _digest(connection, TABLE)
    return TotalsPage(tuple(group_table.page(connection, None)), until_ms, digest)


def _digest(connection: sqlite3.Connection, table: str) -> Steps[int]:
    digest = 0
    for rows in group_table.pages(connection, 0, table):
        digest = digest_of(f"{digest} {rows}")
        yield
    return digest


class TotalsCopy:
    """Another node's totals, while their pages arrive."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._progress = Progress()
        self._digest: int | None = None

    def take(self, query: TakeTotals) -> Steps[TotalsTaken]:
        """Store a page. After the last one, replace this node's totals if the copy lacks only a
        part of what they lack."""
        steps = self._take(query)
        while True:  # Between any two steps, the scrub of an erasure may drop temporary tables.
            self._connection.execute(_CREATE_COPY)
            try:
                next(steps)
            except StopIteration as end:
                taken: TotalsTaken = end.value
                return taken
            yield

    def _take(self, query: TakeTotals) -> Steps[TotalsTaken]:
        connection, page = self._connection, query.page
        if query.is_first:
            connection.execute(f"DELETE FROM {_COPY}")
            seqs = greatest_seq(connection), last_copy(connection)
            self._progress, self._digest = Progress(page.until_ms, *seqs), page.digest
        if page.rows:
            insert_rows(connection, _COPY, page.rows)
            return TotalsTaken(is_torn=False)
        is_whole = self._digest == (yield from _digest(connection, _COPY))
        theirs = yield from lacking_quarters(connection, _COPY, self._progress.until_ms)
        own = yield from lacking_quarters(connection)
        is_whole &= bool(connection.execute(f"SELECT 1 FROM {_COPY}").fetchone())
        if is_whole and theirs < own:
            group_table.replace(connection, _COPY, self._progress)
            finished_stays.discard(connection)
        connection.execute(f"DELETE FROM {_COPY}")
        return TotalsTaken(is_torn=not is_whole)
