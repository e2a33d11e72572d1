"""Reads the shared journal for the report by group, in steps: see `past.group_usage`."""

import sqlite3
from collections.abc import Iterator
from heapq import heappop, heappush
from typing import Final

from parkingd.protocol.history.past.group_usage import LEAD_MS, GroupReplay
from parkingd.protocol.history.past.verdicts import Line, order, replay_ms
from parkingd.protocol.values.past import GroupUsages, ReadGroupUsage
from parkingd.storage.history.counter import Steps
from parkingd.storage.history.journal_start import shared_beginning_ms
from parkingd.storage.history.shared_lines import FIRST_COPY, position_of, select, select_after

PAGE_LINES: Final = 200
"""Reading a page takes a few milliseconds."""


def read_group_usage(connection: sqlite3.Connection, query: ReadGroupUsage) -> Steps[GroupUsages]:
    """Answer the query. The lines must have their verdicts. Raises sqlite3.Error."""
    beginning_ms = shared_beginning_ms(connection)
    since_ms = max(query.since_ms, beginning_ms)
    if since_ms >= query.until_ms:
        return GroupUsages(since_ms, [])
    replay = GroupReplay(since_ms, query.until_ms, query.inside)
    first_ms = max(since_ms - LEAD_MS, beginning_ms)
    waiting: list[tuple[tuple[int, ...], Line]] = []

    def replay_before(at_ms: int) -> Steps[None]:
        while waiting and replay_ms(waiting[0][1]) < at_ms:
            _, line = heappop(waiting)
            replay.add_line(line)
            yield

    for line in _corrections(connection):  # They are replayed at the time of their entries.
        if replay_ms(line) >= first_ms:
            heappush(waiting, (order(line), line))
        yield
    after = first_ms, FIRST_COPY
    (end_ms,) = connection.execute("SELECT ifnull(max(at_ms), 0) + 1 FROM journal").fetchone()
    while page := select_after(connection, after, end_ms, PAGE_LINES):
        after = position_of(page[-1])
        for line in page:
            if line.type != "corrected":
                heappush(waiting, (order(line), line))
        yield
        yield from replay_before(page[-1].at_ms)
    yield from replay_before(end_ms)
    return GroupUsages(since_ms, (yield from replay.result()))


def _corrections(connection: sqlite3.Connection) -> Iterator[Line]:
    sql = "SELECT seq FROM journal INDEXED BY journal_was WHERE type = 'corrected'"
    for (seq,) in connection.execute(sql).fetchall():
        yield from select(connection, "seq = ?", seq)
