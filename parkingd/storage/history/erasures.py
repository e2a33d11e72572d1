"""Erases plates from the journal in steps, so that no commit waits for a scan of all lines.

The commit that brings an erasure only adds it to the table ``erasure``. A *pass* takes all erasures
in that table, looks up their plates (see `line_index`), rewrites the lines, and deletes those rows.
So a pass that a crash has interrupted is repeated, and erasures that arrive during a pass share the
next one.

Every method raises sqlite3.Error, and each step needs an open transaction.
"""

import sqlite3
from collections import defaultdict
from collections.abc import Sequence
from typing import Final

from parkingd.core.events.erased import is_erased
from parkingd.protocol.history.past.verdicts import replay_ms
from parkingd.protocol.values.lines import ErasedLines, MovedLines, Occurrence
from parkingd.storage.disk.failures import decoding
from parkingd.storage.history import journal_table
from parkingd.storage.history.counter import CountUpdater, Steps
from parkingd.storage.history.counts_table import counted_seq
from parkingd.storage.history.shared_lines import (
    DENIAL_TYPES,
    FIRST_COPY,
    index_plates,
    line_of,
    next_seq,
)

ERASURE_SCHEMA: Final = (
    "CREATE TABLE IF NOT EXISTS erasure (number INTEGER PRIMARY KEY, key TEXT NOT NULL,"
    " upto INTEGER NOT NULL, until_ms INTEGER NOT NULL, all_regions_ms INTEGER NOT NULL)"
)
"""One row for each erased key of an `ErasedLines`. ``all_regions_ms`` is -1 if it has none."""

LINES_INDEXED_MAX: Final = 1_000
"""Lines that one step adds to the index on plates."""

LINES_REWRITTEN_MAX: Final = 4
"""Lines that one step rewrites. Each may delete a block of the `line_index`, which has 50 KiB."""


class UnfinishedErasures:
    """The erasures whose plates may still be in the lines of one journal."""

    def __init__(self, connection: sqlite3.Connection, counter: CountUpdater) -> None:
        self._connection = connection
        self._counter = counter
        self._pass: Steps[None] | None = None
        self.may_exist = True
        """False if the table is known to be empty."""
        self.have_left_traces = False
        """Set when a pass ends. The store clears it when it has scheduled a scrub."""

    def add(self, erased: ErasedLines) -> None:
        """Store an erasure for the next pass."""
        all_regions = dict(erased.all_regions)
        rows = [(key, erased.upto, at_ms, all_regions.get(key, -1)) for key, at_ms in erased.until]
        self._connection.executemany("INSERT INTO erasure VALUES (NULL, ?, ?, ?, ?)", rows)
        self.may_exist = True

    def roll_back(self) -> None:
        """Abandon the pass, because a transaction was rolled back."""
        self._pass, self.may_exist = None, True

    def exist(self) -> bool:
        """Whether an erasure is unfinished."""
        self.may_exist = self.may_exist and self._number("max") is not None
        return self.may_exist

    def finish(self) -> Steps[None]:
        """Finish the erasures that are stored now. Several callers share the steps of a pass."""
        last = self._number("max") or 0
        while self.exist() and (self._number("min") or 0) <= last:
            self._pass = self._pass or self._run_pass()
            next(self._pass, None)
            yield

    def finish_all(self) -> Steps[None]:
        """Finish the erasures, including those that are stored meanwhile."""
        while self.exist():
            yield from self.finish()

    def before_move(self, moved: MovedLines) -> None:
        """Finish the erasures at once if this correction could move one of their lines beyond their
        time. That needs a `forget` in the last seconds under a slow clock."""
        if moved.by_ms > 0 and any(it.upto >= moved.first for it in self._stored()):
            for _ in self.finish():
                pass

    def masked(self, lines: Sequence[Occurrence]) -> tuple[Occurrence, ...]:
        """These lines as they will be when the erasures are finished."""
        erasures = self._stored() if self.exist() else []
        return tuple(_without(erasures, it) for it in lines)

    def _number(self, function: str) -> int | None:
        sql = f"SELECT {function}(number) FROM erasure"
        number: int | None = self._connection.execute(sql).fetchone()[0]
        return number

    def _stored(self) -> list[ErasedLines]:
        """The erasures in the table. A damaged key matches no plate, and is left out."""
        until: dict[int, dict[str, int]] = defaultdict(dict)
        all_regions: dict[int, dict[str, int]] = defaultdict(dict)
        with decoding("an erasure"):
            for _, key, upto, *times_ms in self._connection.execute("SELECT * FROM erasure"):
                if is_erased(key):
                    for cut_offs, at_ms in zip((until, all_regions), times_ms, strict=True):
                        cut_offs[upto][key] = max(at_ms, cut_offs[upto].get(key, -1))
        return [
            ErasedLines(upto, tuple(until[upto].items()), tuple(all_regions[upto].items()))
            for upto in until
        ]

    def _run_pass(self) -> Steps[None]:
        last, erasures = self._number("max"), self._stored()
        for erased in erasures:
            self._counter.erased.add(erased)
        if seqs := (yield from self._find(erasures)):
            yield from self._rewrite(erasures, seqs)
        self._connection.execute("DELETE FROM erasure WHERE number <= ?", (last,))
        self._counter.must_commit = self.have_left_traces = True
        self._pass = None

    def _find(self, erasures: list[ErasedLines]) -> Steps[list[int]]:
        """The seqs of the lines that have these plates, in the order of their replay."""
        keys = {key for it in erasures for key, _ in it.until}
        found: list[tuple[int, int]] = []
        after = FIRST_COPY
        while page := journal_table.scan_for_plates(self._connection, keys, after):
            after, lines = page
            erased = (it for it in lines if _without(erasures, it) is not it)
            found += ((replay_ms(line_of(it)), it.seq) for it in erased)
            if all(after >= it.upto for it in erasures):
                break
            yield
        return [seq for _, seq in sorted(found)]

    def _rewrite(self, erasures: list[ErasedLines], seqs: list[int]) -> Steps[None]:
        """Judge these lines for the last time, and remove their plates. The oldest go first, as in
        expiry: a gap in the lines of a plate would change the verdicts after it."""
        connection, counter = self._connection, self._counter
        indexed = counted_seq(connection)
        while first := next_seq(connection, indexed):
            if journal_table.greatest_seq(connection) - first < LINES_INDEXED_MAX:
                break
            indexed = first + LINES_INDEXED_MAX - 1
            index_plates(connection, first, indexed)
            counter.must_commit = True
            yield
        for start in range(0, len(seqs), LINES_REWRITTEN_MAX):
            some = seqs[start : start + LINES_REWRITTEN_MAX]
            lines = journal_table.lines_at(connection, some)
            shared = [it for it in lines if it.event is not None or it.type in DENIAL_TYPES]
            counter.judge_finally(list(map(line_of, shared)), indexed)
            judged = journal_table.lines_at(connection, some)
            journal_table.insert_lines(connection, [_without(erasures, it) for it in judged])
            counter.must_commit = True
            yield


def _without(erasures: Sequence[ErasedLines], line: Occurrence) -> Occurrence:
    for erased in erasures:
        line = erased.without(line)
    return line
