"""Reads the combined journal of all nodes for people, in the order of the corrected times."""

import json
import sqlite3
from typing import Final

from parkingd.core.lot.registers import GUARD_REASON
from parkingd.protocol.api.event_types import RECOUNTED
from parkingd.protocol.context.journal import MORE
from parkingd.protocol.history.past.verdicts import JUDGED_TYPES, SharedLine, stored_verdict
from parkingd.protocol.values.lines import AHEAD, GROUP, MOVED, LineFilter, Occurrence
from parkingd.protocol.values.past import PastSlice, ReadPast
from parkingd.storage.disk.columns import signed, unsigned
from parkingd.storage.history import journal_table
from parkingd.storage.history.counter import Steps
from parkingd.storage.history.line_index import Wanted, candidates
from parkingd.storage.history.shared_lines import IS_REPEAT, NUMBER, OF_SEQS, occurrence_of, select

SCANNED_MAX: Final = 4_000
FOUND_MAX: Final = 500
"""The most lines that one step scans, and the most that it returns. Each takes about 4 ms."""

_HIDDEN: Final = (MOVED, AHEAD, *journal_table.INTERNAL_DETAILS)

_IS_GUARD: Final = f"""(reason IS '{GUARD_REASON}' AND type = 'setting'
    AND json_extract(detail, '$.by') IS NULL)"""
"""The SQL condition for the line of a guard write, which changes no setting. Version 0.5.0 has
stored such lines, and every node copies them."""

_LET_IN_GATE: Final = """CASE WHEN type = 'action' AND json_extract(detail, '$.verb') = 'let_in'
    THEN CAST(substr(json_extract(detail, '$.name'), length('gate ')) AS INTEGER) END"""
_MANUAL_GATE: Final = f"""CASE type WHEN 'gate_pulsed' THEN gate
    WHEN 'setting' THEN CASE WHEN json_extract(detail, '$.key') GLOB 'gate[1-9]*'
        THEN CAST(ltrim(json_extract(detail, '$.key'), 'gate') AS INTEGER) END
    WHEN 'entered' THEN (SELECT journal.gate FROM journal AS later INDEXED BY journal_dot
        WHERE replica = journal.replica AND event = journal.event + 1
        AND {_LET_IN_GATE} = journal.gate
        AND json_extract(detail, '$.by') IS json_extract(journal.detail, '$.author'))
    ELSE {_LET_IN_GATE} END"""
"""The gate at which a person has caused this line, or NULL. `let-in` leaves two consecutive events:
the entry, and an action with the reason."""
_MANUAL_TYPES: Final = ("gate_pulsed", "setting", "action")
_BEFORE_ACTIONS: Final = f"""
SELECT json_group_array(seq) FROM journal INDEXED BY journal_dot WHERE event IS NOT NULL AND
(replica, event) IN (SELECT replica, event - 1 FROM journal WHERE {OF_SEQS} AND type = 'action')"""
"""A line with a `_MANUAL_GATE` has one of these types, or this query finds it from their seqs."""


def read_past(connection: sqlite3.Connection, query: ReadPast) -> Steps[PastSlice]:
    """Read the journal by time until the limit is reached. Raises sqlite3.Error."""
    is_back = query.is_newest_first
    beyond, direction = ("<", "DESC") if is_back else (">", "ASC")
    conditions, parameters = journal_table.filter_conditions(connection, query.filter)
    conditions.append(f"NOT {IS_REPEAT} AND NOT {_IS_GUARD}")
    if query.only_copies:
        conditions.append("+seq < 0")
    if query.gate is not None:
        conditions.append(f"{_MANUAL_GATE} = ?" if query.manual else "gate = ?")
        parameters.append(query.gate)
    elif query.manual:
        conditions.append(f"{_MANUAL_GATE} IS NOT NULL")
    seqs = yield from _indexed_seqs(connection, query)
    if seqs is not None:
        conditions.append(OF_SEQS)
        parameters.append(json.dumps(seqs))
    time = "at_ms" if seqs is None else "+at_ms"  # The plus keeps SQLite from the index on time.
    key = time, "replica", NUMBER
    conditions += [f"({', '.join(key)}) {beyond} (?, ?, ?)", f"{time} BETWEEN ? AND ?"]
    where = " AND ".join(conditions)
    order = ", ".join(f"{it} {direction}" for it in key)
    since_ms = query.filter.since_ms or 0
    until_ms = query.filter.until_ms
    until_ms = journal_table.TIME_MS_MAX if until_ms is None else until_ms
    start_ms, end_ms = (until_ms, since_ms) if is_back else (since_ms - 1, until_ms)
    at_ms, origin, number = query.after or (start_ms, 0, 0)
    after = at_ms, signed(origin), number
    found: list[SharedLine] = []
    while True:
        count = min(FOUND_MAX, query.limit + 1 - len(found))
        bound_ms = _scan_bound_ms(connection, at_ms, end_ms) if seqs is None else end_ms
        span = sorted((at_ms, bound_ms))
        rest = f"ORDER BY {order} LIMIT {count}"
        lines = select(connection, where, *parameters, *after, *span, rest=rest)
        found += sorted(lines, key=_key, reverse=is_back)
        if found:
            after = _key(found[-1])
        if len(found) > query.limit:
            at_ms, origin, number = _key(found[query.limit - 1])
            return PastSlice(tuple(map(shown, found[:-1])), (at_ms, unsigned(origin), number))
        if len(lines) < count and bound_ms == end_ms:
            return PastSlice(tuple(map(shown, found)), None)
        at_ms = after[0] if len(lines) == count else bound_ms
        yield


def _scan_bound_ms(connection: sqlite3.Connection, at_ms: int, end_ms: int) -> int:
    """The time that is `SCANNED_MAX` lines from ``at_ms`` towards ``end_ms``, or else that end."""
    direction = "DESC" if end_ms < at_ms else "ASC"
    bound = connection.execute(
        f"SELECT at_ms FROM journal WHERE at_ms > ? AND at_ms < ? ORDER BY at_ms {direction}"
        f" LIMIT 1 OFFSET {SCANNED_MAX}",
        sorted((at_ms, end_ms)),
    ).fetchone()
    return end_ms if bound is None else int(bound[0])


def _indexed_seqs(connection: sqlite3.Connection, query: ReadPast) -> Steps[list[int] | None]:
    """The seqs of all lines that the query may select. None if the `line_index` cannot find them,
    or if they are so many that a scan by time soon meets enough of them."""
    lines = LineFilter(types=_MANUAL_TYPES) if query.manual else query.filter
    wanted = Wanted.by_filter(lines)
    if not wanted.keys:
        return None
    conditions, parameters = journal_table.filter_conditions(connection, lines)
    seqs: list[int] = []
    for some in candidates(connection, wanted):
        where = " AND ".join([*conditions, some.condition])
        sql = f"SELECT json_group_array(seq) FROM journal WHERE {where}"
        seqs += json.loads(connection.execute(sql, [*parameters, *some.values]).fetchone()[0])
        if len(seqs) > SCANNED_MAX:
            return None
        yield
    if query.manual:
        seqs += json.loads(connection.execute(_BEFORE_ACTIONS, (json.dumps(seqs),)).fetchone()[0])
    return seqs


def _key(line: SharedLine) -> tuple[int, int, int]:
    return line.at_ms, line.replica, line.number


def shown(line: SharedLine) -> Occurrence:
    """The line without the details that differ between nodes."""
    if line.plate is None and line.type in JUDGED_TYPES:
        # An event that arrived after an erasure still has its request id, and may lack its group.
        return occurrence_of(line._replace(request=""), 0, (*_HIDDEN, MORE, GROUP))
    if line.type == RECOUNTED and (verdict := stored_verdict(line)) is not None:
        return occurrence_of(line._replace(detail=line.detail | {MORE: verdict.more}), 0, _HIDDEN)
    return occurrence_of(line, 0, (*_HIDDEN, MORE))
