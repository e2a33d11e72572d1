"""The tables of the quarters of an hour: counts, digests and anchors. They contain no plates, and
are kept a year longer than the lines of the journal.

The hours and days of all time zones are made of such quarters, also on the days when clocks change.

    gate_count, lot_count   the counts
    quarter                 when it changed, whether it must be counted again, its digests
    anchor                  see `protocol.values.anchors`

Every function raises sqlite3.Error, and those that write need an open transaction.
"""

import json
import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from parkingd.protocol.api.event_types import DENIED, ENTRIES, EXITS, QUARTER_MS
from parkingd.protocol.history.past.counting import digest_of
from parkingd.protocol.values import anchors
from parkingd.protocol.values.past import Anchor, QuarterCounts, Summary
from parkingd.storage.disk.failures import decoding
from parkingd.storage.disk.statements import insert_rows

KEPT_LONGER_MS: Final = 400 * 24 * 3_600 * 1_000
"""Counts outlive the lines of the journal by this, so that a month can be compared with that of the
year before."""

READ_MS_MAX: Final = 7 * 24 * 3_600 * 1_000
"""The longest period in one reply: about 100 KiB for ten busy gates."""

META_COUNTED: Final = "journal_counted"
"""A key in ``meta``: the last own line that was counted, and since when the node has counted."""

COUNTS_SCHEMA: Final = (
    "CREATE TABLE IF NOT EXISTS gate_count (quarter INTEGER NOT NULL, gate INTEGER NOT NULL,"
    " entries INTEGER NOT NULL, exits INTEGER NOT NULL, denied INTEGER NOT NULL,"
    " stays INTEGER NOT NULL, stays_s INTEGER NOT NULL, PRIMARY KEY (quarter, gate))"
    " WITHOUT ROWID",
    "CREATE TABLE IF NOT EXISTS lot_count (quarter INTEGER PRIMARY KEY, more INTEGER NOT NULL,"
    " rise INTEGER NOT NULL)",
    "CREATE TABLE IF NOT EXISTS quarter (quarter INTEGER PRIMARY KEY,"
    " changed INTEGER NOT NULL DEFAULT 0, dirty INTEGER NOT NULL DEFAULT 0,"
    " lines INTEGER NOT NULL DEFAULT 0, is_closed INTEGER NOT NULL DEFAULT 0,"
    " digest INTEGER NOT NULL DEFAULT 0, groups TEXT NOT NULL DEFAULT '[]')",
    "CREATE TABLE IF NOT EXISTS anchor (quarter INTEGER PRIMARY KEY, value TEXT NOT NULL)",
)
"""The statements that create the tables of the counts, if they are missing."""

COUNT_TABLES: Final = ("gate_count", "lot_count", "quarter", "anchor")

IS_ANCHOR: Final = "json_valid(value) AND value GLOB '[[]*,*,*]' AND NOT value GLOB '?*[^0-9, -]*?'"
"""Whether a row of ``anchor`` is an array of at least three integers."""

_QUARTER: Final = """
SELECT changed, dirty, digest, groups, lines, ifnull(more, 0), ifnull(rise, 0),
    (SELECT json_group_array(json_array(gate, entries, exits, denied, stays, stays_s))
        FROM gate_count WHERE quarter = ?1),
    is_closed, (SELECT value FROM anchor WHERE quarter = ?1)
FROM quarter LEFT JOIN lot_count USING (quarter) WHERE quarter = ?1"""

_CARS: Final = (
    "(SELECT ifnull(sum(entries + exits + denied), 0) FROM gate_count"
    " WHERE gate_count.quarter = quarter.quarter)"
)
_HAS_CHANGE: Final = "(quarter IN (SELECT quarter FROM lot_count WHERE more OR rise))"
_LINES: Final = (
    f"FROM journal WHERE at_ms >= quarter * {QUARTER_MS} AND at_ms < (quarter + 1) * {QUARTER_MS}"
)
_CAR_LINES: Final = (
    f"(SELECT count(*) {_LINES} AND +seq <= ? AND type IN {(*ENTRIES, *EXITS, DENIED)})"
)

_SPAN: Final = """
SELECT (SELECT min(quarter) FROM quarter WHERE quarter >= ?), (SELECT max(quarter) FROM quarter)"""

_READ: Final = tuple(
    f"SELECT json_group_array(json_array({columns})) FROM"
    f" (SELECT * FROM {table} WHERE quarter >= ? AND quarter < ? ORDER BY quarter)"
    for table, columns in (
        ("gate_count", "quarter, gate, entries, exits, denied, stays, stays_s"),
        ("lot_count", "quarter, more, rise"),
    )
)


class Quarter(NamedTuple):
    """Everything that is stored about one quarter-hour."""

    changed: int = 0
    """The change number at which its digest last changed; 0 if it has no digest."""
    dirty: int = 0
    """The change number at which its lines last changed, if that was after they were counted."""
    digest: int = 0
    groups: Sequence[tuple[int, bool, int]] = ()
    counts: QuarterCounts = QuarterCounts()


class PeriodCounts(NamedTuple):
    """The traffic counts of one period, by quarter-hour: see `documents.quarters`."""

    known_ms: int | None
    """The time from which the nodes have counted; None if they have not begun. Imports may have
    reported earlier cars."""
    next_ms: int | None
    """The start of the next page of counts; None on the last page."""
    gates: list[list[int]]
    lot: list[list[int]]
    expired_ms: int = 0
    """The counts of cars before this time have expired."""


class QuarterTable:
    """The counts and digests of all quarter-hours in one database. Each change gets a number that
    is greater than all before."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._number: int | None = None
        self._changed: int | None = None
        """An upper bound of all values of ``changed``, so that an idle round reads nothing."""
        self._dirty_since: int | None = 0
        """No dirty quarter is earlier than this one; None if there is no dirty quarter."""

    def roll_back(self) -> None:
        """Forget which quarter-hours are known to be counted, because a transaction was rolled
        back."""
        self._dirty_since = 0

    def _next_number(self) -> int:
        if self._number is None:
            sql = "SELECT max(max(changed, dirty)) FROM quarter"
            self._number = self._connection.execute(sql).fetchone()[0] or 0
        self._number += 1
        return self._number

    def get(self, quarter: int) -> Quarter:
        """What is stored about this quarter-hour; an empty `Quarter` if nothing is."""
        with decoding("the counts"):
            row = self._connection.execute(_QUARTER, (quarter,)).fetchone()
            if row is None:
                return Quarter()
            changed, dirty, digest, groups, lines, more, rise, gates, is_closed, anchor = row
            gates = tuple(sorted(map(tuple, json.loads(gates))))
            anchor = anchor and tuple(json.loads(anchor))
            counts = QuarterCounts(lines, more, rise, gates, bool(is_closed), anchor)
            return Quarter(changed, dirty, digest, list(map(tuple, json.loads(groups))), counts)

    def put(self, quarter: int, old: Quarter, new: Quarter) -> None:
        """Replace what is stored about this quarter-hour. It gets a new change number if its digest
        or its flag ``is_closed`` changes."""
        connection, counts = self._connection, new.counts
        if counts.gates != old.counts.gates:
            connection.execute("DELETE FROM gate_count WHERE quarter = ?", (quarter,))
            for gate in counts.gates:
                insert_rows(connection, "gate_count", [(quarter, *gate)])
        if (counts.more, counts.rise) != (old.counts.more, old.counts.rise):
            insert_rows(connection, "lot_count", [(quarter, counts.more, counts.rise)])
        if counts.anchor != old.counts.anchor:
            insert_rows(connection, "anchor", [(quarter, json.dumps(counts.anchor))])
        groups = json.dumps(new.groups, separators=(",", ":"))
        totals = (counts.lines, counts.more, counts.rise, counts.gates)
        digest = digest_of(f"{groups} {totals} {counts.anchor}")
        changed = old.changed
        if (digest, counts.is_closed) != (old.digest, old.counts.is_closed):
            changed = self._changed = self._next_number()
        if (changed, new.dirty) != (old.changed, old.dirty):
            row = quarter, changed, new.dirty, counts.lines, counts.is_closed, digest, groups
            insert_rows(connection, "quarter", [row])

    def mark_dirty(self, quarters: Iterable[int]) -> None:
        """Mark these quarter-hours for a recount, because their journal lines have changed."""
        if marked := sorted(set(quarters)):
            self._connection.execute(
                "INSERT INTO quarter (quarter, dirty) SELECT value, ? FROM json_each(?) WHERE true"
                " ON CONFLICT (quarter) DO UPDATE SET dirty = excluded.dirty",
                (self._next_number(), json.dumps(marked)),
            )
            since = self._dirty_since
            self._dirty_since = marked[0] if since is None else min(since, marked[0])

    def next_dirty(self, since: int = 0) -> int | None:
        """The first quarter-hour, from ``since`` on, that needs a recount."""
        if self._dirty_since is None:
            return None
        sql = "SELECT min(quarter) FROM quarter WHERE quarter >= ? AND dirty"
        first = max(since, self._dirty_since)
        found: int | None = self._connection.execute(sql, (first,)).fetchone()[0]
        if since <= self._dirty_since:
            self._dirty_since = found
        return found

    def closed_among(self, quarters: Iterable[int]) -> list[int]:
        """Select the quarter-hours that are closed: their journal lines have begun to expire."""
        return self._among(quarters, "is_closed")

    def filled_among(self, quarters: Iterable[int]) -> list[int]:
        """Select the quarter-hours that have journal lines, either counted or waiting for a
        recount."""
        return self._among(quarters, "(lines OR dirty)")

    def _among(self, quarters: Iterable[int], condition: str) -> list[int]:
        if not (asked := set(quarters)):
            return []
        return self._json(
            "SELECT json_group_array(quarter) FROM quarter"
            f" WHERE {condition} AND quarter IN (SELECT value FROM json_each(?))",
            json.dumps(list(asked)),
        )

    def close(self, quarter: int) -> None:
        """Mark a quarter-hour whose journal lines have begun to expire. Its remaining lines are no
        longer offered to other nodes."""
        old = self.get(quarter)
        closed = old._replace(groups=(), counts=old.counts._replace(is_closed=True))
        if old.counts.lines:
            self.put(quarter, old, closed)

    def changed_after(self, after: int, count: int) -> tuple[int, tuple[Summary, ...]]:
        """The first ``count`` quarter-hours that changed after the change number ``after``. Returns
        the last of their change numbers, and their summaries."""
        if self._changed is not None and after >= self._changed:
            return after, ()
        sql = (
            "SELECT json_group_array(json_array(changed, quarter, digest)) FROM"
            " (SELECT * FROM quarter WHERE changed > ? ORDER BY changed LIMIT ?)"
        )
        rows = sorted(json.loads(self._connection.execute(sql, (after, count)).fetchone()[0]))
        if not rows:
            return after, ()
        last_number, _, _ = rows[-1]
        if len(rows) < count:
            self._changed = last_number
        return last_number, tuple([(quarter, digest) for _, quarter, digest in rows])

    def differing(self, summaries: Sequence[Summary]) -> list[int]:
        """The quarter-hours whose local digest differs from the digest in these summaries."""
        return self._json(
            "SELECT json_group_array(json_extract(value, '$[0]')) FROM json_each(?)"
            " LEFT JOIN quarter ON quarter = json_extract(value, '$[0]')"
            " WHERE digest IS NOT json_extract(value, '$[1]')",
            json.dumps(summaries),
        )

    def _json(self, sql: str, value: str) -> list[int]:
        return sorted(json.loads(self._connection.execute(sql, (value,)).fetchone()[0]))

    def changes_in_sum(self, quarter: int) -> list[int | None]:
        """The net change in occupancy of each epoch (32 days) that an anchor of this quarter-hour
        adds up: see `values.anchors`. An epoch without counts gives None. The last epoch includes
        all later quarter-hours."""
        sql = "SELECT sum(more) FROM lot_count WHERE quarter >= ? AND quarter < ?"
        starts = range(anchors.sum_start(quarter), quarter + 1, anchors.EPOCH_QUARTERS)
        spans = pairwise([*starts, 2**62])
        return [self._connection.execute(sql, it).fetchone()[0] for it in spans]

    def anchors(self, first: int, last: int) -> list[tuple[int, Anchor]]:
        """The anchors (corrections of the occupancy) of the quarter-hours from ``first`` to
        ``last``, preceded by the last anchor before them."""
        sql = (
            "SELECT json_group_array(json_array(quarter, json(value))) FROM anchor WHERE quarter"
            " BETWEEN ifnull((SELECT max(quarter) FROM anchor WHERE quarter < ?1), ?1) AND ?2"
        )
        with decoding("an anchor"):
            rows = json.loads(self._connection.execute(sql, (first, last)).fetchone()[0])
            return sorted((it, (at, offset, *rest)) for it, (at, offset, *rest) in rows)

    def expire(self, lines_before_ms: int) -> None:
        """Delete expired counts. Journal lines from before this wall time have expired."""
        first = first_kept(lines_before_ms)
        for table in COUNT_TABLES:
            self._connection.execute(f"DELETE FROM {table} WHERE quarter < ?", (first,))
        since_ms = counted_since_ms(self._connection)
        if since_ms is not None and since_ms < lines_before_ms:
            progress = counted_seq(self._connection), max(since_ms, first * QUARTER_MS)
            if progress != _progress(self._connection):
                _put_progress(self._connection, *progress)

    def adopt(self) -> None:
        """Take over the counts of a migrated file, or those that have survived damage. A
        quarter-hour that has lost journal lines is closed, so that it keeps its counts. Every
        quarter-hour has a random digest until it is next written."""
        execute = self._connection.execute
        execute(f"DELETE FROM anchor WHERE NOT ({IS_ANCHOR})")
        execute(
            "INSERT OR IGNORE INTO quarter (quarter) SELECT quarter FROM gate_count"
            " UNION SELECT quarter FROM lot_count UNION SELECT quarter FROM anchor"
        )
        execute(
            f"UPDATE quarter SET changed = quarter + 1, dirty = 0, groups = '[]',"
            f" digest = abs(random() / 2), lines = max(lines, {_CARS}, {_HAS_CHANGE}),"
            f" is_closed = is_closed OR {_CARS} > {_CAR_LINES}"
            f" OR {_HAS_CHANGE} AND NOT EXISTS (SELECT 1 {_LINES})",
            (counted_seq(self._connection),),
        )
        self._number = self._changed = None

    def read(self, since_ms: int) -> PeriodCounts:
        """The counts since this time, for at most `READ_MS_MAX`, corrected by the anchors."""
        execute = self._connection.execute
        begins, newest = execute(_SPAN, (since_ms // QUARTER_MS,)).fetchone()
        if begins is None:
            return PeriodCounts(self._known_ms(), None, [], [])
        ends = begins + READ_MS_MAX // QUARTER_MS
        gates, lot = (json.loads(execute(sql, (begins, ends)).fetchone()[0]) for sql in _READ)
        changes = {quarter: (more, rise) for quarter, more, rise in lot if more or rise}
        anchor_of = dict(self.anchors(begins, ends - 1))
        for quarter, correction in anchors.corrections(anchor_of.items()).items():
            more, rise = changes.get(quarter, (0, 0))
            rise += anchors.before_peak(anchor_of[quarter], correction)
            changes[quarter] = more + correction, max(0, rise, more + correction)
        lot = [[quarter, *change] for quarter, change in sorted(changes.items())]
        return PeriodCounts(
            self._known_ms(), ends * QUARTER_MS if ends <= newest else None, gates, lot
        )

    def _known_ms(self) -> int | None:
        """The start of the first quarter-hour in which a node ran. Journal lines of cars alone do
        not prove that a node ran, because they may come from an import."""
        sql = f"SELECT quarter FROM quarter WHERE lines > {_CARS} ORDER BY quarter LIMIT 1"
        quarters = [quarter for (quarter,) in self._connection.execute(sql)]
        if (since_ms := counted_since_ms(self._connection)) is not None:
            quarters.append(since_ms // QUARTER_MS)
        return min(quarters) * QUARTER_MS if quarters else None


def first_kept(lines_before_ms: int) -> int:
    """The oldest quarter-hour whose counts are kept, if journal lines from before this time have
    expired."""
    return (lines_before_ms - KEPT_LONGER_MS) // QUARTER_MS


def first_counted_ms(connection: sqlite3.Connection) -> int:
    """The start of the first quarter-hour that has counts; 0 if none has."""
    sql = "SELECT quarter FROM quarter WHERE lines ORDER BY quarter LIMIT 1"
    return sum(quarter * QUARTER_MS for (quarter,) in connection.execute(sql))


def closed_passages(connection: sqlite3.Connection, period: range) -> Iterator[tuple[int, int]]:
    """Select those of these quarter-hours that lack journal lines, the newest first, each with the
    sum of its entries and exits."""
    sql = (
        "SELECT json_group_array(json_array(quarter, cars)) FROM (SELECT quarter,"
        " sum(entries + exits) AS cars FROM gate_count JOIN quarter USING (quarter) WHERE is_closed"
        " AND quarter >= ? AND quarter < ? GROUP BY quarter ORDER BY quarter DESC LIMIT ?)"
    )
    end, count = period.stop, READ_MS_MAX // QUARTER_MS
    while rows := json.loads(connection.execute(sql, (period.start, end, count)).fetchone()[0]):
        yield from sorted(rows, reverse=True)
        end, _ = min(rows)


def dirty_between(connection: sqlite3.Connection, first: int, last: int) -> list[int]:
    """The quarter-hours in this range whose counts are out of date, the newest first."""
    sql = "SELECT quarter FROM quarter WHERE quarter BETWEEN ? AND ? AND dirty ORDER BY 1 DESC"
    return [quarter for (quarter,) in connection.execute(sql, (first, last))]


def gates_between(connection: sqlite3.Connection, first: int, last: int) -> list[int]:
    """The gates that have counts in this range of quarter-hours."""
    sql = "SELECT DISTINCT gate FROM gate_count WHERE quarter BETWEEN ? AND ? AND gate > 0"
    return [gate for (gate,) in connection.execute(sql, (first, last))]


def last_with_cars(connection: sqlite3.Connection, gate: int, first: int, last: int) -> int | None:
    """The last quarter-hour in this range in which this gate has counts, if there is one."""
    sql = "SELECT max(quarter) FROM gate_count WHERE quarter BETWEEN ? AND ? AND gate = ?"
    quarter: int | None = connection.execute(sql, (first, last, gate)).fetchone()[0]
    return quarter


def counted_seq(connection: sqlite3.Connection) -> int:
    """The number of this node's last journal line that was counted; 0 if none was."""
    return _progress(connection)[0]


def put_counted_seq(connection: sqlite3.Connection, seq: int) -> None:
    """Store the number of this node's last journal line that was counted."""
    _put_progress(connection, seq, _progress(connection)[1])


def restore_progress(connection: sqlite3.Connection, value: bytes | None) -> None:
    """Set `META_COUNTED`, the progress of counting, in a rebuilt database.

    If the value was lost, all journal lines are treated as counted. Otherwise a quarter-hour whose
    lines have begun to expire would add its remaining lines to its counts a second time.
    """
    try:
        _put_progress(connection, *_progress_of(value or b""))
    except ValueError:
        (seq,) = connection.execute("SELECT max(seq) FROM journal WHERE seq > 0").fetchone()
        _put_progress(connection, seq or 0, None)


def _progress(connection: sqlite3.Connection) -> tuple[int, int | None]:
    with decoding("the position of the counts"):
        sql = "SELECT value FROM meta WHERE key = ?"
        found = connection.execute(sql, (META_COUNTED,)).fetchone()
        return (0, None) if found is None else _progress_of(found[0])


def _progress_of(value: bytes) -> tuple[int, int | None]:
    """Decode the value of `META_COUNTED`. Raises ValueError."""
    match json.loads(value):
        case [int(seq), int() | None as since_ms]:
            return seq, since_ms
        case _:
            raise ValueError(META_COUNTED)


def _put_progress(connection: sqlite3.Connection, seq: int, since_ms: int | None) -> None:
    """Store how far, and since when, the node has counted. ``since_ms`` is None while the first
    line is in the journal, where its time may change."""
    insert_rows(connection, "meta", [(META_COUNTED, json.dumps((seq, since_ms)).encode())])


def counted_since_ms(connection: sqlite3.Connection) -> int | None:
    """The time from which this node has counted; None if it has not begun."""
    since_ms = _progress(connection)[1]
    if since_ms is not None:
        return since_ms
    sql = "SELECT at_ms FROM journal WHERE seq > 0 ORDER BY seq LIMIT 1"
    found = connection.execute(sql).fetchone()
    return None if found is None else int(found[0])
