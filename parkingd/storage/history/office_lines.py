"""Reads the journal for the office: the latest lines of each gate, and the search for plates.

Both raise sqlite3.Error.
"""

import json
import sqlite3
from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import cache
from heapq import nlargest
from itertools import zip_longest
from operator import attrgetter, itemgetter
from typing import Any, Final

from parkingd.protocol.api.event_types import AT_BARRIER, AT_GATE, QUARTER_MS
from parkingd.protocol.history.past.plate_search import MATCHES, SIMILAR, PlateSearch
from parkingd.protocol.values.limits import GATES_MAX
from parkingd.protocol.values.lines import Occurrence
from parkingd.protocol.values.past import FindPlates, PastSlice
from parkingd.storage.disk.failures import decoding
from parkingd.storage.disk.statements import Value
from parkingd.storage.history.counter import Steps
from parkingd.storage.history.counts_table import (
    counted_seq,
    dirty_between,
    gates_between,
    last_with_cars,
)
from parkingd.storage.history.journal_table import TIME_MS_MAX
from parkingd.storage.history.line_index import CarPlates, car_plates
from parkingd.storage.history.past_search import shown
from parkingd.storage.history.shared_lines import (
    FIRST_COPY,
    IS_REPEAT,
    IS_SHARED,
    OF_SEQS,
    last_copy,
    select,
    select_any,
)

BLOCK_LINES: Final = 4_096
"""Lines that one step scans: 1 to 5 ms."""

FETCHED_MIN: Final = 100
"""A search collects this many candidates for one query."""

KEPT: Final = 16
"""The number of lines that are remembered in each list. Some may still turn out to be repeats."""

_CORRECTIONS: Final = GATES_MAX + 1
_HAS_AUTHOR: Final = """instr(detail, '"by":')"""
_IS_SHOWN: Final = f"{IS_SHARED} AND NOT {IS_REPEAT}"
_LIST: Final = f"""CASE WHEN type IN {AT_BARRIER} THEN -gate WHEN NOT ({_IS_SHOWN}) THEN NULL
    WHEN type IN {AT_GATE} THEN nullif(gate, 0)
    WHEN type = 'corrected' THEN {_CORRECTIONS} + gate
    WHEN {_HAS_AUTHOR} AND NOT instr(type, '_withdrawn') THEN 0 END"""
"""The SQL expression for the list to which a line belongs: N for the cars of gate N, -N for the
lines about its barrier, `_CORRECTIONS` + N for the corrections of its cars, and 0 for the changes
by people. A person's correction is in two lists."""
_OF_PERIOD: Final = "FROM journal WHERE at_ms >= ? AND at_ms < ?"
_CARS: Final = f"{OF_SEQS} AND plate IS NOT NULL AND at_ms >= ? AND {_IS_SHOWN}"


class LatestLines:
    """Finds the latest journal lines. It caches seqs and no plates, so erasure and expiry need not
    update the cache.

    The first read scans only the recent lines, and the quarter-hours in which the counts show the
    last cars of quiet gates. Each later read scans the lines that were added.
    """

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._scanned: list[int] | None = None
        """The seqs up to which this node's own lines, and the copies, need no further scan."""
        self._lists: defaultdict[int, list[tuple[int, int]]] = defaultdict(list)

    def read(self, since_ms: int) -> Steps[tuple[tuple[Occurrence, ...], tuple[Occurrence, ...]]]:
        """The latest shared lines, and the latest lines about barriers, each newest first. Of the
        lines before ``since_ms``, only the last cars of each gate and the lines near them are
        certain to be found."""
        connection = self._connection
        if self._scanned is None:
            self._scanned = yield from self._scan_counted(since_ms)
        ranges = _seq_ranges(connection)
        for (first, last), scanned in zip(ranges, self._scanned, strict=True):
            for block in _blocks(connection, max(first, scanned + 1), last):
                self._scan("seq BETWEEN ? AND ?", *block)
                yield
        self._scanned = [last for _, last in ranges]
        seqs = json.dumps([seq for kept in self._lists.values() for _, seq in kept])
        at_barrier = select_any(connection, f"{OF_SEQS} AND type IN {AT_BARRIER}", seqs)
        return _lines(connection, seqs), tuple(map(shown, reversed(at_barrier)))

    def _scan_counted(self, since_ms: int) -> Steps[list[int]]:
        """Find the latest lines among those that have been counted. Returns the last seqs of the
        counted lines."""
        connection = self._connection
        seqs = [counted_seq(connection), last_copy(connection)]
        (oldest_ms,) = connection.execute("SELECT ifnull(min(at_ms), 0) FROM journal").fetchone()
        first, last = oldest_ms // QUARTER_MS, since_ms // QUARTER_MS
        dirty = dirty_between(connection, first, last)
        yield from self._scan_period(since_ms, TIME_MS_MAX)
        for quarter in dirty:
            yield from self._scan_quarter(quarter)
        for gate in gates_between(connection, first, last):
            found = last_with_cars(connection, gate, first, last)
            while found is not None and self._has_room(gate, before_ms=(found + 1) * QUARTER_MS):
                yield from self._scan_quarter(found)
                found = last_with_cars(connection, gate, first, found - 1)
            yield
        return seqs

    def _has_room(self, gate: int, before_ms: int) -> bool:
        """Whether a car from before this wall time may be among the latest of this gate."""
        kept = self._lists[gate]
        return len(kept) < KEPT or kept[0][0] < before_ms

    def _scan_quarter(self, quarter: int) -> Steps[None]:
        """Scan a quarter-hour, and the next one for the barrier's lines about its last cars."""
        return self._scan_period(quarter * QUARTER_MS, (quarter + 2) * QUARTER_MS)

    def _scan_period(self, since_ms: int, until_ms: int) -> Steps[None]:
        """Scan the lines of this period in blocks, the newest first."""
        sql = f"SELECT at_ms {_OF_PERIOD} ORDER BY at_ms DESC LIMIT 1 OFFSET {BLOCK_LINES}"
        while until_ms > since_ms:
            bound = self._connection.execute(sql, (since_ms, until_ms)).fetchone()
            first_ms = since_ms if bound is None else bound[0]
            self._scan(f"seq IN (SELECT seq {_OF_PERIOD})", first_ms, until_ms)
            until_ms = first_ms
            yield

    def _scan(self, block: str, *values: Value) -> None:
        """Add the journal lines that meet this SQL condition to the lists of latest lines. The
        query skips a car's line if its gate already has enough later lines."""
        lists = self._lists
        full = (f"WHEN {key} THEN {it[0][0]}" for key, it in lists.items() if len(it) == KEPT)
        where = f"""{block} AND (at_ms >= CASE gate WHEN 0 THEN 0 {" ".join(full)} ELSE 0 END
            OR type NOT IN {AT_GATE} AND {_HAS_AUTHOR}) AND {_LIST} IS NOT NULL"""
        columns = f"{_LIST}, at_ms, seq, {_HAS_AUTHOR}"
        for key, at_ms, seq, has_author in _select_rows(self._connection, columns, where, *values):
            lists[key].append((at_ms, seq))
            if key >= _CORRECTIONS and has_author:
                lists[0].append((at_ms, seq))
        for kept in lists.values():
            kept[:] = sorted(set(kept))[-KEPT:]


def find_plates(connection: sqlite3.Connection, query: FindPlates) -> Steps[PastSlice]:
    """Find the latest line of each plate that matches a search, the best matches first."""
    search = PlateSearch(query.text)
    blocks: list[CarPlates] = []
    with_text: list[CarPlates] = []
    for some in car_plates(connection):
        blocks += some
        with_text += (it for it in some if search.may_be_in(it.plates))
        yield
    seqs: list[int] = []
    for match in MATCHES:
        if room := query.limit + 1 - len(seqs):
            searched = blocks if match == SIMILAR else with_text
            searched.sort(key=attrgetter("newest_ms"), reverse=True)
            seqs += yield from _latest_matches(connection, searched, search, match, query, room)
    return PastSlice(_lines(connection, json.dumps(seqs)), None)


def _latest_matches(
    connection: sqlite3.Connection,
    blocks: Sequence[CarPlates],
    search: PlateSearch,
    match: str,
    query: FindPlates,
    count: int,
) -> Steps[list[int]]:
    """The seqs of the latest lines of the ``count`` most recent plates that match in this way.
    ``blocks`` has the newest first, so the search ends at one that cannot improve the result."""
    match_of = cache(search.match)
    latest: dict[str, tuple[int, int]] = {}
    seqs: list[int] = []
    for block, older in zip_longest(blocks, blocks[1:]):
        seqs += [block.seqs[it] for it in search.places(block.plates, match)]
        if older is None or len(seqs) >= FETCHED_MIN:
            values = json.dumps(seqs), query.since_ms
            for plate, at_ms, seq in _select_rows(connection, "plate, at_ms, seq", _CARS, *values):
                if match_of(plate) == match:
                    latest[plate] = max(latest.get(plate, (0, 0)), (at_ms, seq))
            latest, seqs = dict(nlargest(count, latest.items(), key=itemgetter(1))), []
            if older and sum(at_ms > older.newest_ms for at_ms, _ in latest.values()) == count:
                break
        yield
    return [seq for _, seq in latest.values()]


def _seq_ranges(connection: sqlite3.Connection) -> list[tuple[int, int]]:
    """The first and last seq of this node's own journal lines, and of the lines copied from other
    nodes."""
    ranges = []
    for where, before in (("seq > 0", 0), ("seq < 0", FIRST_COPY)):
        ends = (f"(SELECT {end}(seq) FROM journal WHERE {where})" for end in ("min", "max"))
        first, last = connection.execute(f"SELECT {', '.join(ends)}").fetchone()
        ranges.append((first or before + 1, last or before))
    return ranges


def _blocks(connection: sqlite3.Connection, first: int, last: int) -> Iterator[tuple[int, int]]:
    """These seqs in ranges of `BLOCK_LINES`, the last first. Gaps are skipped."""
    sql = "SELECT max(seq) FROM journal WHERE seq BETWEEN ? AND ?"
    while end := connection.execute(sql, (first, last)).fetchone()[0]:
        last = end - BLOCK_LINES
        yield max(first, last + 1), end


def _select_rows(
    connection: sqlite3.Connection, columns: str, where: str, *values: Value
) -> list[Any]:
    sql = f"SELECT json_group_array(json_array({columns})) FROM journal NOT INDEXED WHERE {where}"
    with decoding("a line of the journal"):
        return list(json.loads(connection.execute(sql, values).fetchone()[0]))


def _lines(connection: sqlite3.Connection, seqs: str) -> tuple[Occurrence, ...]:
    return tuple(map(shown, select(connection, f"{OF_SEQS} AND NOT {IS_REPEAT}", seqs)[::-1]))
