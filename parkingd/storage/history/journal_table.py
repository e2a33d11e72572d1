"""The journal table: inserts, queries, time corrections, the scan for erased plates, and expiry.

``detail`` is a JSON object, so that the table can be read with any SQLite tool.
"""

import json
import sqlite3
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from functools import lru_cache
from types import NoneType
from typing import Final

from parkingd.core.events.erased import erased_among
from parkingd.core.plates.normalization import may_be_same_car, without_region
from parkingd.protocol.api.event_types import DENIED, QUARTER_MS, SNAPSHOT_JOINED
from parkingd.protocol.history.past.merging import LAST_MOVES, LAST_MS, MOVES, NAMED_LATER
from parkingd.protocol.history.past.verdicts import VERDICT, placeholder_name
from parkingd.protocol.values.cursors import ALL_UNSEEN, Unseen
from parkingd.protocol.values.lines import (
    MOVED,
    SECOND_PLATES,
    USED_BY,
    Detail,
    LineFilter,
    MovedLines,
    Occurrence,
)
from parkingd.storage.disk.columns import SIGN, signed
from parkingd.storage.disk.failures import decoding
from parkingd.storage.disk.statements import Value, insert_rows
from parkingd.storage.history.journal_start import own_beginning_ms
from parkingd.storage.history.line_index import HAS_SECOND_PLATE, LAST_SEQ, Wanted, next_candidates
from parkingd.storage.history.shared_lines import DUPLICATE, OF_SEQS, UNINDEXED_SUFFIX

LINES_READ_MAX: Final = 10_000
"""Lines scanned in one slice: 10 ms, after which commits can proceed."""

LINES_HASHED_MAX: Final = 4_000
"""Lines that one step of an erasure scans."""

LINES_EXPIRED_MAX: Final = 500
"""Lines deleted in one step: 5 ms."""

INTERNAL_DETAILS: Final = (VERDICT, MOVES, LAST_MS, LAST_MOVES, NAMED_LATER, DUPLICATE)
"""The detail keys that only the store uses."""

META_JOURNAL_SEQ: Final = "journal_seq"
"""A key in ``meta``: the greatest line number when lines were last deleted or skipped, so that no
number is used twice."""

STORE_JOURNAL: Final = "journal"
"""A key in ``store``: the journal's name."""

JOURNAL_SCHEMA: Final = (
    "CREATE TABLE journal (seq INTEGER PRIMARY KEY, at_ms INTEGER NOT NULL, type TEXT NOT NULL,"
    " plate TEXT, gate INTEGER, member TEXT, replica INTEGER, event INTEGER, reason TEXT,"
    " request BLOB, detail TEXT NOT NULL)",
    "CREATE INDEX journal_time ON journal (at_ms)",
)

_IS_SECOND_PLATE: Final = " OR ".join(
    f"instr(detail, ?) AND type != '{DENIED}'" if key == USED_BY else "instr(detail, ?)"
    for key in SECOND_PLATES
)
"""The condition of `LineFilter.plate`, with one parameter for each of `SECOND_PLATES`."""
_IS_NON_ASCII: Final = "length(plate) < length(CAST(plate AS BLOB))"
"""Only a plate with a non-ASCII letter can have several keys."""

_OPTIONAL_TYPES: Final = (str, int, str, int, int, str, bytes)
"""The types of the columns between ``type`` and ``detail``."""
TIME_MS_MAX: Final = 253_402_300_800_000
"""The year 10000, which cannot be displayed."""

type LineRow = tuple[Value, ...]

_encode: Final = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode


@dataclass(frozen=True, slots=True)
class LineQuery:
    """Asks for the lines above ``after`` and up to ``upto``, ascending, up to a limit."""

    after: int
    upto: int
    limit: int
    filter: LineFilter
    unseen: Unseen = ALL_UNSEEN


@dataclass(frozen=True, slots=True)
class LineSlice:
    """The lines that were found. ``upto``: the last number that was scanned. ``oldest``: the oldest
    line that is kept; None if none is."""

    lines: tuple[Occurrence, ...]
    upto: int
    oldest: int | None
    begins_ms: int | None = None
    """The wall time at which the journal begins. Only the first slice of a period has it."""
    snapshot: int | None = None
    """The last `SNAPSHOT_JOINED` line among the scanned lines that the reader has not seen,
    whatever the filter."""


def _row(line: Occurrence, suffix: str) -> LineRow:
    seq, at_ms, type_, plate, gate, member, replica, event, reason, request, detail = line
    replica = replica and signed(replica)
    id_ = request and bytearray(request)
    text = _detail_text(detail) + suffix
    return seq, at_ms, type_, plate, gate, member, replica, event, reason, id_, text


@lru_cache(maxsize=256)
def _detail_text(detail: Detail) -> str:
    """The details as a JSON object. It is put together by hand, because the encoder is slow for
    anything but a string."""
    items = [
        f"{_encode(key)}:{it if type(it) is int else _encode(it)}"
        for key, it in dict(detail).items()
    ]
    return f"{{{','.join(items)}}}"


def insert_lines(
    connection: sqlite3.Connection, lines: Sequence[Occurrence], *, is_indexed: bool = True
) -> None:
    """Insert lines with one statement, in the open transaction. ``is_indexed``: see
    `UNINDEXED_SUFFIX`. Raises sqlite3.Error."""
    suffix = "" if is_indexed else UNINDEXED_SUFFIX
    insert_rows(connection, "journal", [_row(line, suffix) for line in lines])


def read_lines(connection: sqlite3.Connection, query: LineQuery) -> LineSlice:
    """Read one slice of the journal, about `LINES_READ_MAX` lines at most. Raises sqlite3.Error."""
    (oldest,) = connection.execute("SELECT min(seq) FROM journal WHERE seq > 0").fetchone()
    is_first = query.after == 0 and query.filter.has_period
    begins_ms = own_beginning_ms(connection) if is_first else None
    if oldest is None or oldest > query.upto:
        return LineSlice((), query.upto, oldest, begins_ms)
    wanted = Wanted.by_filter(query.filter)
    scanned = next_candidates(connection, wanted, query.after, query.upto, LINES_READ_MAX)
    if scanned is None:
        return LineSlice((), query.upto, oldest, begins_ms)
    where, parameters = filter_conditions(connection, query.filter)
    conditions = " AND ".join([*where, _unseen_condition(query.unseen), scanned.condition])
    sql = f"SELECT * FROM journal WHERE {conditions} ORDER BY seq LIMIT ?"
    with decoding("a line of the journal"):
        rows = connection.execute(sql, [*parameters, *scanned.values, query.limit])
        lines = tuple(map(_published, map(_line, rows)))
    upto = lines[-1].seq if len(lines) == query.limit else scanned.upto
    sql = f"SELECT max(seq) FROM journal WHERE seq <= ? AND {scanned.condition}"
    values = upto, *scanned.values, SNAPSHOT_JOINED, query.unseen.since_ms
    (snapshot,) = connection.execute(f"{sql} AND type = ? AND +at_ms >= ?", values).fetchone()
    return LineSlice(lines, upto, oldest, begins_ms, snapshot)


def _unseen_condition(unseen: Unseen) -> str:
    """The SQL condition that selects the same lines as `Unseen.has`."""
    cases = "".join(
        f" WHEN {signed(it):d} THEN event > {seq:d}" for it, seq in unseen.vector.items()
    )
    by_dot = f"CASE replica{cases} END" if cases else "NULL"
    return f"ifnull({by_dot}, +at_ms >= {unseen.since_ms:d})"


def filter_conditions(
    connection: sqlite3.Connection, wanted: LineFilter
) -> tuple[list[str], list[Value]]:
    """The SQL conditions of this filter, and their parameters."""
    where: list[str] = []
    parameters: list[Value] = []
    if wanted.since_ms is not None:
        where.append("+at_ms >= ?")  # The plus keeps SQLite from using the index on time.
        parameters.append(wanted.since_ms)
    if wanted.until_ms is not None:
        where.append("+at_ms < ?")
        parameters.append(wanted.until_ms)
    if wanted.types:
        where.append(f"type IN ({','.join('?' * len(wanted.types))})")
        parameters += wanted.types
    if wanted.plate is not None:
        connection.create_function("may_be_same_car", 2, may_be_same_car, deterministic=True)
        is_other_key = f"{_IS_NON_ASCII} AND may_be_same_car(plate, ?)"
        is_second = f"instr(detail, ?) AND ({_IS_SECOND_PLATE})"  # One search rules out most lines.
        details = [_detail_text(((key, wanted.plate),))[1:-1] for key in SECOND_PLATES]
        where.append(f"(plate = ? OR {is_second} OR {is_other_key})")
        parameters += (wanted.plate, _encode(wanted.plate), *details, wanted.plate)
    return where, parameters


def _published(line: Occurrence) -> Occurrence:
    """The journal line as readers first saw it: without a member name that was filled in later, and
    without `INTERNAL_DETAILS`."""
    detail = tuple([it for it in line.detail if it[0] not in INTERNAL_DETAILS])
    if detail == line.detail:
        return line
    if line.replica is not None and NAMED_LATER in dict(line.detail):
        line = line._replace(member=placeholder_name(line.replica))
    return line._replace(detail=detail)


def _line(row: tuple[object, ...]) -> Occurrence:
    """Convert a row to a journal line. Raises sqlite3.DatabaseError for a malformed row."""
    if not is_line(row):
        raise sqlite3.DatabaseError("a line of the journal is malformed")
    line = Occurrence._make((*row[:-1], _detail_of(row[-1])))
    if line.replica is not None and line.replica < 0:
        line = line._replace(replica=line.replica + 2 * SIGN)
    return line


def is_storable(line: Occurrence) -> bool:
    """Whether the row of this line would pass `is_line`. The fields of the line must have their
    declared types."""
    return 0 <= line.at_ms < TIME_MS_MAX and line.type.isidentifier()


def is_line(row: tuple[object, ...]) -> bool:
    """Whether this is a well-formed row of the journal."""
    match row:
        case (int(), int(at_ms), str(type_), *optional, str(detail)):
            return (
                0 <= at_ms < TIME_MS_MAX
                and type_.isidentifier()
                and _has_optional_types(tuple(map(type, optional)))
                and _detail_of(detail) is not None
            )
        case _:
            return False


@lru_cache(maxsize=256)
def _has_optional_types(types: tuple[type, ...]) -> bool:
    return len(types) == len(_OPTIONAL_TYPES) and all(
        each in (wanted, NoneType) for each, wanted in zip(types, _OPTIONAL_TYPES, strict=True)
    )


@lru_cache(maxsize=256)
def _detail_of(text: str) -> Detail | None:
    """Parse the JSON of the column ``detail``; None if it is malformed."""
    try:
        found = json.loads(text).items()
    except ValueError, AttributeError:
        return None
    return tuple((name, tuple(each) if isinstance(each, list) else each) for name, each in found)


def moved_condition(moved: MovedLines) -> tuple[str, tuple[Value, ...]]:
    """The SQL condition for the lines whose time is corrected, and its parameters. It matches the
    same lines as `MovedLines.has`."""
    is_by_clock = (
        "+at_ms >= ? OR type = 'redated' OR +event IN (SELECT value FROM json_each(?))"
        f""" OR instr(detail, '"{MOVED}":')"""
    )
    return (
        f"seq BETWEEN ? AND ? AND (event IS NULL OR replica = ? AND ({is_by_clock}))",
        (moved.first, moved.last, signed(moved.replica), moved.since_ms, json.dumps(moved.delayed)),
    )


def move_lines(connection: sqlite3.Connection, moved: MovedLines) -> None:
    """Correct the times of lines, in the open transaction. Raises sqlite3.Error."""
    lines, parameters = moved_condition(moved)
    at_ms = f"max(0, ifnull(json_extract(detail, '$.{LAST_MS}'), at_ms) + ?1)"
    moves = f"json_extract(detail, '$.{LAST_MOVES}'), json_extract(detail, '$.{MOVES}'), 0"
    connection.execute(
        f"UPDATE journal SET at_ms = {at_ms},"
        f" detail = json_set(json_remove(detail, '$.{LAST_MS}', '$.{LAST_MOVES}'),"
        f" '$.{MOVED}', ifnull(json_extract(detail, '$.{MOVED}'), 0) + {at_ms} - at_ms,"
        f" '$.{MOVES}', coalesce({moves}) + 1) WHERE {lines}",
        (moved.by_ms, *parameters),
    )


def scan_for_plates(
    connection: sqlite3.Connection, keys: Collection[str], after: int, *, has_index: bool = True
) -> tuple[int, list[Occurrence]] | None:
    """Scan the next lines after this number, own or copied. Returns the last number, and the lines
    that may have the plates of these erased keys; None if there is no further line. Raises
    sqlite3.Error."""
    wanted = Wanted.by_erased_keys(keys) if has_index else Wanted()
    scanned = next_candidates(connection, wanted, after, LAST_SEQ, LINES_HASHED_MAX)
    if scanned is None:
        return None
    lines = f"FROM journal WHERE {scanned.condition}"
    with decoding("a line of the journal"):
        sql = f"SELECT sum({HAS_SECOND_PLATE}), group_concat(plate, ' ') {lines}"
        seconds, text = connection.execute(sql, scanned.values).fetchone()
        stored = set((text or "").split())
        plates = set(erased_among(stored, keys))
        if not (text or "").isascii():
            bare = erased_among(set(map(without_region, stored)), keys)
            plates.update(it for it in stored if bare and without_region(it) in bare)
        sql = (
            f"SELECT * {lines} AND ({HAS_SECOND_PLATE} OR plate IN ({','.join('?' * len(plates))}))"
        )
        values = [*scanned.values, *plates]
        found = list(map(_line, connection.execute(sql, values))) if plates or seconds else []
    return scanned.upto, found


def lines_at(connection: sqlite3.Connection, seqs: Sequence[int]) -> list[Occurrence]:
    """The lines with these numbers, with all their details. Raises sqlite3.Error."""
    sql = f"SELECT * FROM journal WHERE {OF_SEQS}"
    with decoding("a line of the journal"):
        return list(map(_line, connection.execute(sql, (json.dumps(seqs),))))


def expire_lines(
    connection: sqlite3.Connection, before_ms: int, upto: int
) -> tuple[list[int], bool]:
    """Delete the oldest expired lines up to this number, in the open transaction. Returns their
    quarter-hours, and whether more may remain. Raises sqlite3.Error."""
    expired = "FROM journal WHERE at_ms < ? AND +seq <= ? ORDER BY at_ms LIMIT ?"
    parameters = before_ms, upto, LINES_EXPIRED_MAX
    sql = f"SELECT DISTINCT at_ms / {QUARTER_MS} FROM (SELECT at_ms {expired})"
    quarters = [quarter for (quarter,) in connection.execute(sql, parameters)]
    if not quarters:
        return [], False
    put_used_seq(connection, greatest_seq(connection))
    sql = f"DELETE FROM journal WHERE seq IN (SELECT seq {expired})"
    return quarters, connection.execute(sql, parameters).rowcount == LINES_EXPIRED_MAX


def put_used_seq(connection: sqlite3.Connection, seq: int) -> None:
    """Store the greatest line number used so far, in the open transaction."""
    value = seq.to_bytes(8, "big")
    connection.execute("INSERT OR REPLACE INTO meta VALUES (?, ?)", (META_JOURNAL_SEQ, value))


def used_seq(connection: sqlite3.Connection) -> int:
    """The greatest line number at the last deletion; 0 if there was none."""
    sql = "SELECT value FROM meta WHERE key = ?"
    with decoding("the position of the journal"):
        found = connection.execute(sql, (META_JOURNAL_SEQ,)).fetchone()
        return 0 if found is None else int.from_bytes(found[0], "big")


def greatest_seq(connection: sqlite3.Connection) -> int:
    """The greatest number ever used."""
    (kept,) = connection.execute("SELECT max(seq) FROM journal").fetchone()
    return max(kept or 0, used_seq(connection))
