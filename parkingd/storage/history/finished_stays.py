"""Keeps the times of the ordinary stays, so that the report by group need not replay their lines.

A stay is *finished* if an entry and an exit follow each other among the lines of their plate, and
neither has anything unusual. The replay of any other line does not depend on these two. So their
times, plus a replay of the other lines, give the same report as a replay of all lines.

    finished_times      the times of each window and group (see `stay_times`)
    replayed_line       the sorted lines that belong to no finished stay
    finished_progress   one row: how far the lines are sorted into these two tables

The tables have no plates. They are derived from the journal, and are computed anew whenever a
finished stay may have changed: a trigger notices a new verdict or time, whichever version writes
it, and `update` notices a late line within a stay.

Every function raises sqlite3.Error, and needs an open transaction.
"""

import json
import sqlite3
from array import array
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.history.past.group_totals import Progress
from parkingd.protocol.history.past.group_usage import ERASED_MATCH_MS, is_ordinary_stay
from parkingd.protocol.history.past.stay_times import WINDOW_MS, StayTimes, Window
from parkingd.protocol.history.past.verdicts import (
    JUDGED_TYPES,
    VERDICT,
    SharedLine,
    order,
    plates_of,
    replay_ms,
)
from parkingd.protocol.values.lines import GROUP
from parkingd.storage.disk.failures import decoding
from parkingd.storage.disk.statements import insert_rows
from parkingd.storage.history import group_table, shared_lines
from parkingd.storage.history.counter import Steps
from parkingd.storage.history.counts_table import counted_seq
from parkingd.storage.history.shared_lines import (
    FIRST_COPY,
    IS_NEW_INDEXED,
    OF_SEQS,
    PERIOD_MS,
    PERIODS_REACHED,
    last_copy,
    next_seq,
    select,
)

PAGE_LINES: Final = 512
"""The lines that one step sorts: about 10 ms."""

LINES_LEFT: Final = 512
"""The newest lines are not sorted yet, because their cars may still back out."""

SEQS_READ_MAX: Final = 10_000
WINDOWS_READ_MAX: Final = 16
"""The most that one step reads."""

STAY_MS_MAX: Final = PERIODS_REACHED * PERIOD_MS


def _is_reached(row: str, column: str) -> str:
    last = f"CASE WHEN {row}.seq > 0 THEN own_{column} ELSE copy_{column} END"
    return f"{row}.type IN {JUDGED_TYPES} AND {row}.seq <= (SELECT {last} FROM finished_progress)"


def _is_finished(row: str) -> str:
    return (
        f"{_is_reached(row, 'seq')} AND NOT EXISTS"
        f" (SELECT 1 FROM replayed_line WHERE at_ms = {row}.at_ms AND seq = {row}.seq)"
    )


_ON_CHANGE: Final = f"""WHEN {IS_NEW_INDEXED} BEGIN
DELETE FROM finished_progress WHERE instr(new.detail, '"{VERDICT}"') AND {_is_finished("new")}
    OR {_is_reached("new", "checked")}
    AND NOT EXISTS (SELECT 1 FROM journal WHERE seq = new.seq AND at_ms = new.at_ms); END"""

FINISHED_SCHEMA: Final = (
    "CREATE TABLE IF NOT EXISTS finished_times (number INTEGER NOT NULL, name TEXT NOT NULL,"
    " arrivals BLOB NOT NULL, departures BLOB NOT NULL, UNIQUE (number, name))",
    "CREATE TABLE IF NOT EXISTS replayed_line (at_ms INTEGER NOT NULL, seq INTEGER NOT NULL,"
    " PRIMARY KEY (at_ms, seq)) WITHOUT ROWID",
    "CREATE TABLE IF NOT EXISTS finished_progress (one INTEGER PRIMARY KEY,"
    " until_ms INTEGER NOT NULL, own_seq INTEGER NOT NULL, copy_seq INTEGER NOT NULL,"
    " own_checked INTEGER NOT NULL, copy_checked INTEGER NOT NULL)",
    f"CREATE TRIGGER IF NOT EXISTS finished_replaced BEFORE INSERT ON journal {_ON_CHANGE}",
    f"CREATE TRIGGER IF NOT EXISTS finished_changed BEFORE UPDATE ON journal {_ON_CHANGE}",
)

_IS_WITHIN_STAY: Final = shared_lines.of_next_line(
    f"type = 'exited' OR {shared_lines.AT} = since", _is_finished("journal")
)


class _Reached(NamedTuple):
    """The row of ``finished_progress``."""

    until_ms: int
    """The end of the last finished stay."""
    own_seq: int
    copy_seq: int
    """The last lines that are sorted."""
    own_checked: int
    copy_checked: int
    """No line up to these seqs lies within a finished stay."""


class Finished(NamedTuple):
    """What a report needs: the finished stays by group, and the lines that it must replay."""

    stays: dict[str, StayTimes]
    replayed: Sequence[int]
    """The seqs of the sorted lines, ascending by time."""
    unsorted: Sequence[int]


def update(connection: sqlite3.Connection) -> Steps[None]:
    """Sort the counted lines. Commits, or a second update, may come between any two steps."""
    while page := _next_page(connection):
        if not _check_page(connection):
            _sort(connection, page)
        yield


def discard(connection: sqlite3.Connection) -> None:
    """Let the next `update` begin anew."""
    connection.execute("DELETE FROM finished_progress")


def on_totals_added(connection: sqlite3.Connection, reached: Progress) -> None:
    """Discard the finished stays if one that the totals have not seen may begin within them."""
    begins_ms = f"at_ms - 1000 * ifnull(json_extract(detail, '$.stay_s'), 0) - {ERASED_MATCH_MS}"
    sql = f"SELECT 1 FROM journal WHERE seq > ? AND seq < ? AND {begins_ms} < ?"
    for after, end in ((reached.own_seq, -FIRST_COPY), (reached.copy_seq, 0)):
        values = after, end, reached.until_ms
        if connection.execute(f"{sql} AND {_is_finished('journal')}", values).fetchone():
            discard(connection)


def passages(connection: sqlite3.Connection, quarter: int) -> int:
    """The entries and exits of finished stays among the lines of this quarter-hour."""
    sql = f"SELECT count(*) FROM journal WHERE at_ms BETWEEN ? AND ? AND {_is_finished('journal')}"
    period = quarter * QUARTER_MS, (quarter + 1) * QUARTER_MS - 1
    return int(connection.execute(sql, period).fetchone()[0])


def read(connection: sqlite3.Connection, since_ms: int, period: range) -> Steps[Finished]:
    """The finished stays of these wall times, and the other counted lines from ``since_ms`` on."""
    while True:
        yield from update(connection)
        if _check_page(connection):
            continue
        reached = _reached(connection)
        sql = f"""SELECT json_group_array(seq) FROM journal WHERE seq > ? AND seq <= ?
            AND +at_ms >= ? AND type IN {JUDGED_TYPES}"""
        unsorted = []
        for seqs in (
            (reached.own_seq, reached.own_checked),
            (reached.copy_seq, reached.copy_checked),
        ):
            unsorted += json.loads(connection.execute(sql, (*seqs, since_ms)).fetchone()[0])
        replayed = yield from _replayed_seqs(connection, since_ms)
        stays = yield from _stays(connection, period.start // WINDOW_MS, period.stop // WINDOW_MS)
        if _reached(connection)[:3] == reached[:3]:
            return Finished(stays, replayed, unsorted)


def _replayed_seqs(connection: sqlite3.Connection, since_ms: int) -> Steps[Sequence[int]]:
    sql = f"""SELECT json_group_array(json_array(at_ms, seq)) FROM (SELECT * FROM replayed_line
        WHERE (at_ms, seq) > (?, ?) ORDER BY at_ms, seq LIMIT {SEQS_READ_MAX})"""
    seqs, after = array("q"), (since_ms, FIRST_COPY)
    while rows := sorted(json.loads(connection.execute(sql, after).fetchone()[0])):
        seqs.extend([seq for _, seq in rows])
        after = rows[-1]
        yield
    return seqs


def _stays(connection: sqlite3.Connection, first: int, last: int) -> Steps[dict[str, StayTimes]]:
    """The times in the windows from ``first`` to ``last``, and the cars inside after them."""
    stays: dict[str, StayTimes] = defaultdict(StayTimes)
    times = "SELECT * FROM finished_times WHERE number >= ? AND number < ? AND number <= ?"
    later = """SELECT name, sum(length(departures) - length(arrivals)) FROM finished_times
        WHERE number >= ? AND number < ? AND number > ? GROUP BY name"""
    following = "SELECT min(number) FROM finished_times WHERE number >= ?"
    while (start := connection.execute(following, (first,)).fetchone()[0]) is not None:
        first = start + WINDOWS_READ_MAX
        with decoding("the finished stays"):
            for number, name, *arrays in connection.execute(times, (start, first, last)):
                stays[name].windows[number] = Window.of(*arrays)
            for name, size in connection.execute(later, (start, first, last)):
                stays[name].inside_after += size // Window.of().arrivals.itemsize
        yield
    return stays


def _reached(connection: sqlite3.Connection) -> _Reached:
    """The progress. If it was discarded, this empties the tables."""
    if row := connection.execute("SELECT * FROM finished_progress").fetchone():
        with decoding("the progress of the finished stays"):
            return _Reached(*map(int, row[1:]))
    for table in ("finished_times", "replayed_line"):
        if connection.execute(f"SELECT 1 FROM {table}").fetchone():
            connection.execute(f"DELETE FROM {table}")
    return _Reached(0, 0, FIRST_COPY, counted_seq(connection), last_copy(connection))


def _put(connection: sqlite3.Connection, reached: _Reached) -> None:
    insert_rows(connection, "finished_progress", [(1, *reached)])


def _check_page(connection: sqlite3.Connection) -> bool:
    """Check that no new line lies within a finished stay. Returns whether there were new lines."""
    reached = _reached(connection)
    ends = {"own_checked": counted_seq(connection), "copy_checked": last_copy(connection)}
    for field, end in ends.items():
        after = getattr(reached, field)
        if after < end:
            upto = min(end, (next_seq(connection, after) or end) + PAGE_LINES)
            where = f"seq > ? AND seq <= ? AND {shared_lines.AT} <= ?"
            late = select(connection, where, after, upto, reached.until_ms)
            asked = json.dumps([(plate, replay_ms(it)) for it in late for plate in plates_of(it)])
            if late and connection.execute(_IS_WITHIN_STAY, (asked,)).fetchone():
                discard(connection)
            else:
                _put(connection, reached._replace(**{field: upto}))
            return True
    return False


def _next_page(connection: sqlite3.Connection) -> range | None:
    """The seqs of the next lines to sort, if there are enough."""
    reached = _reached(connection)
    ranges = (reached.copy_seq, last_copy(connection)), (reached.own_seq, counted_seq(connection))
    for after, end in ranges:
        first = next_seq(connection, after)
        if first is not None and first + PAGE_LINES + LINES_LEFT <= end + 1:
            return range(first, first + PAGE_LINES)
    return None


def _sort(connection: sqlite3.Connection, page: range) -> None:
    reached = _reached(connection)._replace(**{"own_seq" if page[0] > 0 else "copy_seq": page[-1]})
    totals, taken = group_table.progress(connection), Progress(*reached[:3])
    stays: dict[str, StayTimes] = defaultdict(StayTimes)
    finished: list[SharedLine] = []
    for entry, exit_ in _ordinary_stays(connection, page):
        # The replay has to add the part of a new stay that lies within the totals.
        is_new = not (totals.has_seen(entry) and totals.has_seen(exit_))
        if taken.has_seen(entry) and not (is_new and entry.at_ms < totals.until_ms):
            stays[str(entry.detail.get(GROUP) or "")].add_stay(entry.at_ms, exit_.at_ms)
            finished += entry, exit_
    connection.execute(
        "REPLACE INTO replayed_line SELECT at_ms, seq FROM journal"
        f" WHERE seq BETWEEN ? AND ? AND type IN {JUDGED_TYPES} AND NOT {OF_SEQS}",
        (page[0], page[-1], seqs := json.dumps([it.seq for it in finished])),
    )
    lines = f"SELECT at_ms, seq FROM journal WHERE {OF_SEQS}"
    connection.execute(f"DELETE FROM replayed_line WHERE (at_ms, seq) IN ({lines})", (seqs,))
    for name, times in stays.items():
        for number, window in times.windows.items():
            _add_window(connection, number, name, window)
    connection.execute("DELETE FROM replayed_line WHERE at_ms < (SELECT min(at_ms) FROM journal)")
    connection.execute(
        "DELETE FROM finished_times WHERE number < ?", (totals.until_ms // WINDOW_MS,)
    )
    _put(
        connection, reached._replace(until_ms=max([taken.until_ms, *(it.at_ms for it in finished)]))
    )


def _ordinary_stays(
    connection: sqlite3.Connection, page: range
) -> Iterator[tuple[SharedLine, SharedLine]]:
    """The entry and the exit of each ordinary stay whose exit has one of these seqs."""
    spans: dict[str, tuple[int, int]] = {}
    where = "seq BETWEEN ? AND ? AND type = 'exited' AND plate IS NOT NULL"
    for it in select(connection, where, page[0], page[-1]):
        first_ms, _ = spans.get(str(it.plate), (it.at_ms, 0))
        spans[str(it.plate)] = min(first_ms, max(0, it.at_ms - _longest_ms(it))), it.at_ms
    for lines in shared_lines.lines_in_spans(connection, spans).values():
        times_ms = list(map(replay_ms, lines))
        for entry, exit_ in pairwise(sorted(lines, key=order)):
            if (
                exit_.seq in page
                and is_ordinary_stay(entry, exit_)
                and exit_.at_ms - entry.at_ms <= _longest_ms(exit_)
                and times_ms.count(entry.at_ms) == times_ms.count(exit_.at_ms) == 1
            ):
                yield entry, exit_


def _longest_ms(exit_: SharedLine) -> int:
    """The longest stay that can finish with this exit."""
    return min(STAY_MS_MAX, max(0, exit_.integer("stay_s")) * 1_000 + ERASED_MATCH_MS)


def _add_window(connection: sqlite3.Connection, number: int, name: str, window: Window) -> None:
    sql = "SELECT arrivals, departures FROM finished_times WHERE number = ? AND name = ?"
    with decoding("the finished stays"):
        window.extend(Window.of(*connection.execute(sql, (number, name)).fetchone() or ()))
    arrays = (array(it.typecode, sorted(it)).tobytes() for it in window)
    connection.execute("REPLACE INTO finished_times VALUES (?, ?, ?, ?)", (number, name, *arrays))
