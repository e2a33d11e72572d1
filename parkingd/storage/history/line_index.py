"""An index of the journal by plate, type and time, which the commit of a car does not write.

The index is filled in the background, in *blocks* of `BLOCK_LINES` lines with consecutive seqs.
Readers scan the lines that are in no block, such as the newest. So a missing block costs only time.

    line_block   the seqs and times of a block, and the plates of its cars for the search
    line_key     the lines of a block that have a *key*: the hash of a plate, or of a rare type

A trigger deletes a block as soon as one of its lines is replaced, moved or deleted. The index is
therefore never stale, and has no erased or expired plate, whichever version has written the file.

Every function raises sqlite3.Error.
"""

import json
import sqlite3
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from parkingd.core.events.erased import hash_in_key, plate_hash
from parkingd.core.plates.normalization import UNREADABLE, without_region
from parkingd.protocol.api.event_types import AT_GATE, SNAPSHOT_JOINED
from parkingd.protocol.history.past.plate_search import searched_lines
from parkingd.protocol.values.lines import SECOND_PLATES, LineFilter
from parkingd.storage.disk.failures import decoding
from parkingd.storage.disk.statements import Value, insert_rows
from parkingd.storage.history.shared_lines import FIRST_COPY, IS_NEW_INDEXED, OF_SEQS, next_seq

BLOCK_LINES: Final = 2_048
"""Adding a block takes about 8 ms. If halved, a reader has twice the lookups. If doubled, it scans
twice the lines."""

LOOKUPS_MAX: Final = 512
"""The lookups of a key in a block that one step makes: about 2 ms."""

BLOCKS_READ: Final = 32
"""The blocks whose plates one step reads: about 1 ms."""

KEY_BYTES: Final = 3
"""The part of a hash that is a key. One line in 16 million is found needlessly. Keys with the same
first byte share a row, the *bucket*, which halves the size of the index."""

LAST_SEQ: Final = -FIRST_COPY

HAS_SECOND_PLATE: Final = " OR ".join(f"instr(detail, '\"{key}\"')" for key in SECOND_PLATES)


def _drop_block(name: str, event: str, seq: str) -> str:
    return (
        f"CREATE TRIGGER IF NOT EXISTS line_block_{name} AFTER {event} BEGIN DELETE FROM line_block"
        f" WHERE last = (SELECT min(last) FROM line_block WHERE last >= {seq}) AND first <= {seq};"
        " END"
    )


LINE_INDEX_SCHEMA: Final = (
    "CREATE TABLE IF NOT EXISTS line_block (last INTEGER PRIMARY KEY, first INTEGER NOT NULL,"
    " oldest_ms INTEGER NOT NULL, newest_ms INTEGER NOT NULL, snapshots TEXT NOT NULL,"
    " plates BLOB NOT NULL)",
    "CREATE TABLE IF NOT EXISTS line_key (block INTEGER NOT NULL, bucket TEXT NOT NULL,"
    " entries TEXT NOT NULL, PRIMARY KEY (block, bucket)) WITHOUT ROWID",
    "CREATE TRIGGER IF NOT EXISTS line_block_keys AFTER DELETE ON line_block"
    " BEGIN DELETE FROM line_key WHERE block = old.last; END",
    _drop_block("replaced", f"INSERT ON journal WHEN {IS_NEW_INDEXED}", "new.seq"),
    _drop_block("moved", "UPDATE OF at_ms ON journal", "old.seq"),
    _drop_block("expired", "DELETE ON journal", "old.seq"),
)
"""An entry is the rest of a key and the place of a line in its block, such as ``9f3c:12``.
``snapshots`` is a JSON array of seqs. For ``plates``, see `CarPlates`."""

_SECOND_PLATES: Final = ", ".join(f"json_extract(detail, '$.{key}')" for key in SECOND_PLATES)
_KEYED: Final = f"""
SELECT json_group_array(json_array(seq, at_ms, type, plate,
    CASE WHEN {HAS_SECOND_PLATE} THEN json_array({_SECOND_PLATES}) ELSE json_array() END))
FROM journal WHERE seq BETWEEN ? AND ?"""
_CAR_PLATES: Final = f"""
SELECT max(at_ms), json_group_array(seq), CAST(group_concat(car, '\n') AS BLOB) FROM (SELECT at_ms,
    seq, CASE WHEN type IN {AT_GATE} AND plate NOT GLOB '{UNREADABLE}????????'
    AND NOT instr(plate, '\n') THEN plate ELSE '-' END AS car
    FROM journal WHERE seq >= ? AND seq < ? ORDER BY seq LIMIT ?)"""

_IS_OUTSIDE: Final = "(newest_ms < :since OR oldest_ms >= :until)"
_NARROWED: Final = f"FROM line_block WHERE last > :after AND (:keys != '[]' OR {_IS_OUTSIDE})"
_ENTRIES: Final = f"""
SELECT json_group_array(json_array(first, last, json(snapshots),
    (SELECT group_concat(entries, ' ') FROM line_key WHERE {_IS_OUTSIDE} IS NOT 1 AND block = last
    AND bucket IN (SELECT substr(value, 1, 2) FROM json_each(:keys)))))
FROM (SELECT first, last, oldest_ms, newest_ms, snapshots {_NARROWED}
    AND last <= (SELECT ifnull(min(last), :upto) FROM line_block WHERE last >= :upto)
    ORDER BY last LIMIT :blocks)"""


class Wanted(NamedTuple):
    """Describes the lines of a period that have one of these keys, or any if none is given."""

    keys: tuple[str, ...] = ()
    since_ms: int | None = None
    until_ms: int | None = None

    @classmethod
    def by_filter(cls, wanted: LineFilter) -> Wanted:
        """A description that includes every line of this filter."""
        since_ms, until_ms, types, plate = wanted
        if plate is not None:
            return cls((_key(without_region(plate)),), since_ms, until_ms)
        keys = tuple(map(_key, types)) if set(types).isdisjoint(AT_GATE) else ()
        return cls(keys, since_ms, until_ms)

    @classmethod
    def by_erased_keys(cls, keys: Iterable[str]) -> Wanted:
        """The lines that have the plate of one of these erased keys, with or without a region."""
        return cls(tuple(hash_in_key(it)[:KEY_BYTES].hex() for it in keys))


class Candidates(NamedTuple):
    """An SQL condition for the lines that may be wanted, among those up to the seq ``upto``. It
    includes every `SNAPSHOT_JOINED` line, which the readers of the journal may not miss."""

    condition: str
    values: tuple[Value, ...]
    upto: int


class CarPlates(NamedTuple):
    """The plates of some journal lines, for the search."""

    newest_ms: int
    seqs: Sequence[int]
    plates: bytes
    """The `searched_lines`, one for each seq. A line is a dash unless a readable plate was at a
    gate."""


def _key(text: str) -> str:
    return plate_hash(text)[:KEY_BYTES].hex()


def next_candidates(
    connection: sqlite3.Connection, wanted: Wanted, after: int, upto: int, lines_max: int
) -> Candidates | None:
    """The next candidates above the seq ``after``, about ``lines_max`` at most. None if there is no
    further line up to the seq ``upto``."""
    first = next_seq(connection, after)
    if first is None or first > upto:
        return None
    last = min(upto, first + lines_max - 1)
    if wanted != Wanted():
        values = {
            "keys": json.dumps(wanted.keys),
            "since": wanted.since_ms,
            "until": wanted.until_ms,
            "after": first - 1,
            "upto": upto,
            "blocks": max(1, LOOKUPS_MAX // max(1, len(wanted.keys))),
        }
        sql = f"SELECT first {_NARROWED} ORDER BY last LIMIT 1"
        for (indexed,) in connection.execute(sql, values).fetchall():
            if indexed <= first:
                with decoding("the index of the journal"):
                    blocks = json.loads(connection.execute(_ENTRIES, values).fetchone()[0])
                    return _in_blocks(sorted(blocks), wanted, first, upto, lines_max)
            last = min(last, indexed - 1)
    return Candidates("seq BETWEEN ? AND ?", (first, last), last)


def _in_blocks(
    blocks: list[tuple[int, int, list[int], str | None]],
    wanted: Wanted,
    first: int,
    upto: int,
    lines_max: int,
) -> Candidates:
    """The candidates in these blocks, as far as each block follows the one before."""
    rests = {key[2:] for key in wanted.keys}
    seqs: list[int] = []
    reached = first - 1
    for start, last, snapshots, entries in blocks:
        if start > reached + 1 or len(seqs) >= lines_max:
            break
        seqs += snapshots
        seqs += [start + int(it[5:]) for it in (entries or "").split() if it[:4] in rests]
        reached = min(last, upto)
    return Candidates(OF_SEQS, (json.dumps([it for it in seqs if first <= it <= upto]),), reached)


def candidates(
    connection: sqlite3.Connection, wanted: Wanted, after: int = FIRST_COPY, upto: int = LAST_SEQ
) -> Iterator[Candidates]:
    """All `next_candidates`. Transactions may commit between two of them."""
    while found := next_candidates(connection, wanted, after, upto, 2 * BLOCK_LINES):
        yield found
        after = found.upto


def car_plates(connection: sqlite3.Connection) -> Iterator[list[CarPlates]]:
    """The plates of all lines, a few blocks at a time. Transactions may commit in between."""
    after = FIRST_COPY
    while (first := next_seq(connection, after)) is not None:
        found = _plates_in_blocks(connection, first) or [_plates_in_lines(connection, first)]
        yield found
        after = found[-1].seqs[-1]


def _plates_in_blocks(connection: sqlite3.Connection, first: int) -> list[CarPlates]:
    """The plates of the block that has this line, and of those that follow it without a gap."""
    sql = "SELECT first, last, newest_ms, plates FROM line_block WHERE last >= ? ORDER BY last"
    found = []
    for start, last, newest_ms, plates in connection.execute(
        f"{sql} LIMIT {BLOCKS_READ}", (first,)
    ):
        if start > first:
            break
        found.append(CarPlates(newest_ms, range(start, last + 1), plates))
        first = last + 1
    return found


def _plates_in_lines(connection: sqlite3.Connection, first: int) -> CarPlates:
    """The plates from this line on, at most up to the next block."""
    sql = "SELECT first FROM line_block WHERE last >= ? ORDER BY last LIMIT 1"
    (end,) = connection.execute(sql, (first,)).fetchone() or (LAST_SEQ,)
    values = first, end, BLOCK_LINES
    newest_ms, seqs, plates = connection.execute(_CAR_PLATES, values).fetchone()
    return CarPlates(newest_ms, json.loads(seqs), searched_lines(plates))


def add_blocks(connection: sqlite3.Connection, after: int = FIRST_COPY) -> Iterator[None]:
    """Index the lines above this seq, as far as they fill blocks. Yields before each block. A block
    that has begun to expire lacks seqs, and so is not written again after every expired line."""
    while _next_block(connection, after) is not None:
        yield
        if (first := _next_block(connection, after)) is not None:
            after = first + BLOCK_LINES - 1
            sql = "SELECT count(*) FROM journal WHERE seq BETWEEN ? AND ?"
            if connection.execute(sql, (first, after)).fetchone() == (BLOCK_LINES,):
                with decoding("a line of the journal"):
                    _add_block(connection, first, after)


def _next_block(connection: sqlite3.Connection, after: int) -> int | None:
    """The first line above this seq at which there is room for a block."""
    sql = "SELECT json_group_array(json_array(first, last)) FROM line_block WHERE last > ?"
    blocks = json.loads(connection.execute(sql, (after,)).fetchone()[0])
    (end,) = connection.execute("SELECT ifnull(max(seq), 0) + 1 FROM journal").fetchone()
    for first, last in [*sorted(blocks), (end, end)]:
        if first - after > BLOCK_LINES:
            start = next_seq(connection, after)
            if start is not None and first - start >= BLOCK_LINES:
                return start
        after = last
    return None


def _add_block(connection: sqlite3.Connection, first: int, last: int) -> None:
    buckets: dict[str, list[str]] = defaultdict(list)
    lines = json.loads(connection.execute(_KEYED, (first, last)).fetchone()[0])
    for seq, _, type_, plate, second_plates in lines:
        texts = {str(it) for it in (plate, *second_plates) if it is not None}
        texts.update([without_region(it) for it in texts])
        for key in map(_key, texts if type_ in AT_GATE else (*texts, type_)):
            buckets[key[:2]].append(f"{key[2:]}:{seq - first}")
    snapshots = json.dumps([seq for seq, _, type_, *_ in lines if type_ == SNAPSHOT_JOINED])
    newest_ms, _, plates = _plates_in_lines(connection, first)
    oldest_ms = min(at_ms for _, at_ms, *_ in lines)
    insert_rows(connection, "line_block", [(last, first, oldest_ms, newest_ms, snapshots, plates)])
    rows = [(last, bucket, " ".join(sorted(it))) for bucket, it in sorted(buckets.items())]
    if rows:
        insert_rows(connection, "line_key", rows)
