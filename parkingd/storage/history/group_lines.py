"""The report by group, from the stored totals, the finished stays, and a replay of the rest.

Lines are added to the totals shortly before they expire. Every function raises sqlite3.Error, and
the lines must have their verdicts.
"""

import json
import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from heapq import heappop, heappush
from itertools import batched, chain
from typing import Final

from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.api.settings import DAY_MS
from parkingd.protocol.history.past.group_totals import Progress, Totals
from parkingd.protocol.history.past.group_usage import LEAD_MS, GroupReplay
from parkingd.protocol.history.past.verdicts import SharedLine, order, replay_ms
from parkingd.protocol.values.past import GroupUsages, ReadGroupUsage
from parkingd.storage.history import finished_stays, group_table
from parkingd.storage.history.counter import Steps
from parkingd.storage.history.counts_table import closed_passages, counted_seq, first_counted_ms
from parkingd.storage.history.journal_table import LINES_EXPIRED_MAX, TIME_MS_MAX
from parkingd.storage.history.shared_lines import (
    FIRST_COPY,
    IS_SHARED,
    OF_SEQS,
    last_copy,
    position_of,
    select,
    select_after,
)

PAGE_LINES: Final = 200
"""Reading a page takes a few milliseconds."""

_HAS_UNSEEN: Final = f"""
SELECT 1 FROM (SELECT * FROM journal WHERE at_ms < ? ORDER BY at_ms LIMIT {LINES_EXPIRED_MAX})
WHERE (seq > ? OR seq < 0 AND seq > ?) AND {IS_SHARED}"""
_HAS_LINES: Final = f"SELECT 1 FROM journal WHERE at_ms >= ? AND at_ms < ? AND {IS_SHARED}"


def read_group_usage(connection: sqlite3.Connection, query: ReadGroupUsage) -> Steps[GroupUsages]:
    """Answer the query."""
    while True:
        stored = group_table.progress(connection)
        found = yield from _read(connection, query, stored)
        if stored == group_table.progress(connection):
            return found


def _read(
    connection: sqlite3.Connection, query: ReadGroupUsage, stored: Progress
) -> Steps[GroupUsages]:
    since_ms, until_ms, inside = query
    period = range(since_ms // QUARTER_MS, _rounded_up(until_ms) // QUARTER_MS)
    since_ms = period.start * QUARTER_MS if since_ms < stored.until_ms else since_ms
    until_ms = period.stop * QUARTER_MS if until_ms < stored.until_ms else until_ms
    totals = Totals(range(max(since_ms, stored.until_ms), until_ms))
    first_ms = since_ms - LEAD_MS
    finished = yield from finished_stays.read(connection, first_ms, totals.exact)
    for name, times in finished.stays.items():
        totals.add_times(name, times)
        yield
    replay = GroupReplay(since_ms, until_ms, inside, stored, totals)
    unsorted = chain.from_iterable(_pages_of(connection, finished.unsorted))
    pages = _pages_of(connection, finished.replayed)
    yield from _replay(connection, replay, first_ms, pages, unsorted)
    for rows in group_table.pages_for_report(connection, period):
        for row in rows:
            totals.of(row[1]).add_row(row)
        yield
    groups = []
    for group in totals.groups():
        usage = yield from group.usage(period)
        groups += [usage] if usage.peak else []
    missing_ms = yield from _missing_until_ms(connection, totals, period)
    return GroupUsages(since_ms, until_ms, first_counted_ms(connection), missing_ms, groups)


def _missing_until_ms(connection: sqlite3.Connection, totals: Totals, period: range) -> Steps[int]:
    """The end of the last of these quarter-hours whose cars are not all in the totals; 0 if there
    is none."""
    stored_ms = group_table.progress(connection).until_ms
    for quarter, counted in closed_passages(connection, period):
        passages = counted - totals.passages(quarter)
        if passages > 0 and quarter * QUARTER_MS >= stored_ms:
            passages -= finished_stays.passages(connection, quarter)
        if passages > 0:
            return (quarter + 1) * QUARTER_MS
        yield
    first = group_table.first_quarter(connection)
    return first * QUARTER_MS if period.start < first else 0


def is_due(connection: sqlite3.Connection, before_ms: int) -> bool:
    """Whether lines must be added to the totals before the next step of expiry, which deletes lines
    from before this wall time."""
    until_ms, *seqs = group_table.progress(connection)
    lead_ms = min(LEAD_MS, _third_ms(connection, before_ms))
    return bool(
        connection.execute(_HAS_LINES, (until_ms, before_ms + lead_ms)).fetchone()
        or connection.execute(_HAS_UNSEEN, (before_ms, *seqs)).fetchone()
    )


def add_to_totals(connection: sqlite3.Connection, before_ms: int) -> Steps[None]:
    """Add the lines that expire at this wall time to the totals, with those of the next day and of
    its lead. Only the last step writes, unless the totals were replaced meanwhile."""
    stored = group_table.progress(connection)
    third_ms = _third_ms(connection, before_ms)
    until_ms = _rounded_up(before_ms + min(LEAD_MS, third_ms) + min(DAY_MS, third_ms))
    seqs = counted_seq(connection), last_copy(connection)
    reached = Progress(max(until_ms, stored.until_ms), *seqs)
    totals = Totals(range(reached.until_ms, reached.until_ms))
    replay = GroupReplay(0, reached.until_ms, {}, stored, totals)
    yield from _replay(connection, replay, 0, _all_pages(connection), upto=reached)
    rows = []
    for group in totals.groups():
        rows += group.rows()
        yield
    if stored == group_table.progress(connection):
        group_table.add(connection, rows, reached)
        finished_stays.on_totals_added(connection, reached)


def _third_ms(connection: sqlite3.Connection, before_ms: int) -> int:
    """A third of the journal's retention period. The totals stay that far behind the end of the
    journal, so that most of their stays have ended."""
    return max(0, _end_ms(connection) - before_ms) // 3


def _end_ms(connection: sqlite3.Connection) -> int:
    return int(connection.execute("SELECT ifnull(max(at_ms), 0) + 1 FROM journal").fetchone()[0])


def _rounded_up(at_ms: int) -> int:
    return at_ms + -at_ms % QUARTER_MS


def _all_pages(connection: sqlite3.Connection) -> Iterator[list[SharedLine]]:
    after, end_ms = (0, FIRST_COPY), _end_ms(connection)
    while page := select_after(connection, after, end_ms, PAGE_LINES):
        after = position_of(page[-1])
        yield page


def _pages_of(connection: sqlite3.Connection, seqs: Sequence[int]) -> Iterator[list[SharedLine]]:
    for some in batched(seqs, PAGE_LINES, strict=False):
        yield select(connection, OF_SEQS, json.dumps(some))


def _replay(
    connection: sqlite3.Connection,
    replay: GroupReplay,
    first_ms: int,
    pages: Iterable[list[SharedLine]],
    unsorted: Iterable[SharedLine] = (),
    upto: Progress | None = None,
) -> Steps[None]:
    """Replay these lines, whose pages ascend by time, and the corrections from ``first_ms`` on.
    Lines that were stored after ``upto`` are left out."""
    waiting: list[tuple[tuple[int, ...], SharedLine]] = []

    def replay_before(at_ms: int) -> Steps[None]:
        while waiting and waiting[0][0][0] < at_ms:
            _, line = heappop(waiting)
            if upto is None or upto.has_seen(line):
                replay.add_line(line)
            if len(waiting) % PAGE_LINES == 0:
                yield

    def add(line: SharedLine) -> None:
        if line.type != "corrected":
            heappush(waiting, (order(line), line))

    for line in _corrections(connection):  # They are replayed at the time of their entries.
        if replay_ms(line) >= first_ms:
            heappush(waiting, (order(line), line))
        yield
    for line in unsorted:
        add(line)
        yield
    for page in pages:
        for line in page:
            add(line)
        yield
        yield from replay_before(page[-1].at_ms if page else 0)
    yield from replay_before(TIME_MS_MAX)
    yield from replay.finish()


def _corrections(connection: sqlite3.Connection) -> Iterator[SharedLine]:
    sql = "SELECT seq FROM journal INDEXED BY journal_was WHERE type = 'corrected'"
    for (seq,) in connection.execute(sql).fetchall():
        yield from select(connection, "seq = ?", seq)
