"""The journal and the counts of one database.

They form this node's replica of the *shared past*, the combined journal of all nodes: see
`protocol.values.past`.

`History` has no thread and no clock, so the simulator runs it on a database in memory. Its
methods need an open transaction, and raise sqlite3.Error. Long work is returned as `Steps`.

Invariants:
  1. An event has one line in the shared past.
  2. No line that was copied from another node is older than the retention period.
  3. No answer has a plate that was erased. While an erasure is unfinished, other work takes the
     erasure's steps instead of its own. Only `ReadLatest` does not wait: its lines are masked.
"""

import sqlite3
from typing import Final, assert_never

from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.event_types import QUARTER_MS, RECOUNTED
from parkingd.protocol.api.settings import DAY_MS
from parkingd.protocol.context.journal import MORE
from parkingd.protocol.values import past as values
from parkingd.protocol.values.lines import MovedLines, Occurrence
from parkingd.protocol.values.past import Part, PastAnswer, PastQuery, WantedQuarter
from parkingd.storage.disk.columns import signed, unsigned
from parkingd.storage.history import (
    finished_stays,
    group_copy,
    group_lines,
    group_table,
    journal_table,
    line_index,
    shared_lines,
)
from parkingd.storage.history.copies import JournalCopies
from parkingd.storage.history.counter import UNJUDGED_SCHEMA, CountUpdater, Steps
from parkingd.storage.history.counts_table import (
    COUNTS_SCHEMA,
    PeriodCounts,
    Quarter,
    QuarterTable,
    counted_seq,
    first_kept,
    put_counted_seq,
)
from parkingd.storage.history.erasures import ERASURE_SCHEMA, UnfinishedErasures
from parkingd.storage.history.journal_numbers import GAP_SCHEMA
from parkingd.storage.history.journal_start import shared_beginning_ms
from parkingd.storage.history.journal_table import LineQuery, LineSlice
from parkingd.storage.history.office_lines import LatestLines, find_plates
from parkingd.storage.history.past_search import read_past
from parkingd.storage.history.retention import RETENTION_SCHEMA
from parkingd.storage.history.shared_lines import (
    FIRST_COPY,
    IS_SHARED,
    occurrence_of,
    position_of,
)

HISTORY_SCHEMA: Final = (
    *COUNTS_SCHEMA,
    *shared_lines.INDEXES,
    UNJUDGED_SCHEMA,
    ERASURE_SCHEMA,
    GAP_SCHEMA,
    RETENTION_SCHEMA,
    *group_table.GROUP_SCHEMA,
    *line_index.LINE_INDEX_SCHEMA,
    *finished_stays.FINISHED_SCHEMA,
)
"""The SQL statements that prepare a journal for being shared. They are idempotent."""

LATEST_STEPS: Final = 8
"""The maximum number of steps of counting before a `ReadLatest` is answered. The next `ReadLatest`
continues the count."""

UPKEEP_STEPS: Final = 20
"""The steps of indexing in one `upkeep`. A whole journal takes many, and other work goes on between
them."""


def _run_one_step(steps: Steps[None]) -> bool:
    """Run the next step. Returns whether the work has ended."""
    try:
        next(steps)
    except StopIteration:
        return True
    return False


class History:
    """The journal and the counts of one database. Used by one thread at a time."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self.connection = connection
        self._quarters = QuarterTable(connection)
        self._counter = CountUpdater(connection, self._quarters)
        self._copies = JournalCopies(connection, self._quarters, self._counter)
        self.erasures = UnfinishedErasures(connection, self._counter)
        self._latest = LatestLines(connection)
        self._last_latest: tuple[tuple[values.ReadLatest, int], values.Latest] | None = None
        """The last answer, which is valid for its query until the database changes."""
        self._before_latest: Steps[None] | None = None
        self._before_expiry: Steps[None] | None = None
        self._totalling: Steps[None] | None = None
        """The running replay that adds lines to the groups' totals. It continues even if a draft is
        discarded."""
        self._totals_copy = group_copy.TotalsCopy(connection)
        self.overdue_ms: int | None = None
        """Journal lines from before this wall time remain to be deleted."""
        self._is_index_due = True
        self._indexing: Steps[None] | None = None
        self._expired_quarter: int | None = None
        self._lacks_draft = False
        """Whether counts were discarded that `ListChanges` may already have listed."""

    @property
    def must_commit(self) -> bool:
        """Whether the open transaction must be committed. That is not necessary if it only has
        counts, which the next query would compute again."""
        return self._counter.must_commit

    @must_commit.setter
    def must_commit(self, value: bool) -> None:
        self._counter.must_commit = value

    # --- changes of this node ------------------------------------------------------------

    def update(self, batch: Persist) -> None:
        """Correct lines, and begin to erase and expire them, as this batch says. If the batch asks
        for any of these, its new lines must have been inserted."""
        self._counter.census = batch.census
        self._counter.shared_since_ms = batch.shared_since_ms
        if batch.journal_moved or batch.journal_erased:
            self._totalling, self._is_index_due = None, True
        for moved in batch.journal_moved:
            self._move(moved)
        for erased in batch.journal_erased:
            self.erasures.add(erased)
        if (before_ms := batch.journal_before) is not None:
            self.overdue_ms, self._is_index_due = before_ms, True
            quarter, self._expired_quarter = self._expired_quarter, before_ms // QUARTER_MS
            is_due = quarter != self._expired_quarter or self._has_lines_before(before_ms)
            if is_due and not self.erasures.exist():
                self.expire(before_ms)  # Otherwise `upkeep` only counts, in a draft.

    def _has_lines_before(self, before_ms: int) -> bool:
        sql = "SELECT 1 FROM journal WHERE at_ms < ?"
        return self.connection.execute(sql, (before_ms,)).fetchone() is not None

    def on_draft_discarded(self) -> None:
        """Drop the cached results of a draft that was rolled back. A draft is a transaction without
        `must_commit`."""
        self._quarters.roll_back()
        self._before_expiry = self._before_latest = self._last_latest = None
        self._counter.new_copies.clear()
        self._lacks_draft = True

    def roll_back(self) -> None:
        """Drop all cached results, because a transaction was rolled back."""
        self.on_draft_discarded()
        self._latest = LatestLines(self.connection)
        self._counter.census = self._totalling = None
        self.erasures.roll_back()

    def adopt(self) -> None:
        """Schedule a recount of all journal lines in the background, because the file was migrated
        or rebuilt."""
        shared_lines.index_plates(self.connection, 1)
        self._quarters.adopt()
        group_table.adopt(self.connection)
        if not counted_seq(self.connection):  # No line is counted. Counting is faster than judging.
            put_counted_seq(self.connection, journal_table.greatest_seq(self.connection))
            sql = f"SELECT DISTINCT at_ms / {QUARTER_MS} FROM journal"
            self._quarters.mark_dirty(it for (it,) in self.connection.execute(sql))
        self.connection.execute(
            "INSERT OR IGNORE INTO unjudged SELECT seq FROM journal WHERE seq <= ?",
            (counted_seq(self.connection),),
        )

    def _move(self, moved: MovedLines) -> None:
        self.erasures.before_move(moved)
        where, parameters = journal_table.moved_condition(moved)
        sql = f"SELECT DISTINCT at_ms / {QUARTER_MS} FROM journal WHERE {where} AND {IS_SHARED}"
        self._quarters.mark_dirty(it for (it,) in self.connection.execute(sql, parameters))
        journal_table.move_lines(self.connection, moved)
        sql = f"INSERT OR IGNORE INTO unjudged SELECT seq FROM journal WHERE {where}"
        self.connection.execute(sql, parameters)

    def expire(self, before_ms: int) -> None:
        """Do one step of expiry, which first counts all journal lines, also by group, and then
        deletes those from before this wall time. `overdue_ms` is set if another step is needed."""
        self.overdue_ms = before_ms
        if self._totalling:
            self._continue_totalling()
            return
        self._before_expiry = self._before_expiry or self._counter.catch_up()
        if not _run_one_step(self._before_expiry):
            return
        self._before_expiry = None
        if self._counter.has_backlog:
            return
        if group_lines.is_due(self.connection, before_ms):
            self._totalling = group_lines.add_to_totals(self.connection, before_ms)
            return
        self._counter.oldest_ms = before_ms
        group_table.expire(self.connection, first_kept(before_ms))
        self._quarters.expire(before_ms)
        # The lines of a quarter that has changed during the pass wait for the next one.
        dirty = self._quarters.next_dirty()
        until_ms = before_ms if dirty is None else min(before_ms, dirty * QUARTER_MS)
        counted = counted_seq(self.connection)
        quarters, has_more = journal_table.expire_lines(self.connection, until_ms, counted)
        self.must_commit |= bool(quarters)
        for quarter in quarters:
            if quarter >= first_kept(before_ms):
                self._quarters.close(quarter)
        if not has_more and until_ms == before_ms:
            self.overdue_ms = None

    def _continue_totalling(self) -> None:
        if self._totalling and _run_one_step(self._totalling):
            self._totalling, self.must_commit = None, True

    @property
    def has_upkeep(self) -> bool:
        """Whether `upkeep` may have work. That is so after a start, and then once a minute."""
        return self.overdue_ms is not None or self._is_index_due or bool(self._indexing)

    def upkeep(self) -> Steps[None]:
        """Delete the lines from before `overdue_ms`, and index some of the others."""
        return self._after_erasures(self._upkeep())

    def _upkeep(self) -> Steps[None]:
        while self.overdue_ms is not None:
            self.expire(self.overdue_ms)
            yield
        self._indexing = self._indexing or self._index()
        for _ in range(UPKEEP_STEPS):
            steps, self._indexing = self._indexing, None  # An error ends a generator.
            if _run_one_step(steps):
                return
            self._indexing = steps
            yield

    def _index(self) -> Steps[None]:
        self._is_index_due = False
        yield from line_index.add_blocks(self.connection)
        yield from finished_stays.update(self.connection)

    def _after_erasures[T](self, steps: Steps[T]) -> Steps[T]:
        """The same work, with each step delayed until no erasure is unfinished."""
        while True:
            yield from self.erasures.finish_all()
            try:
                next(steps)
            except StopIteration as end:
                result: T = end.value
                return result
            yield

    # --- queries -------------------------------------------------------------------------

    def lines(self, query: LineQuery) -> Steps[LineSlice]:
        """One slice of this node's own journal."""
        yield from self.erasures.finish_all()
        return journal_table.read_lines(self.connection, query)

    def counts(self, since_ms: int) -> Steps[PeriodCounts]:
        """The counts since this wall time, with all lines that were stored before."""
        return self._after_erasures(self._counts(since_ms))

    def _counts(self, since_ms: int) -> Steps[PeriodCounts]:
        yield from self._counter.catch_up()
        expired_ms = group_table.first_quarter(self.connection) * QUARTER_MS
        return self._quarters.read(since_ms)._replace(expired_ms=expired_ms)

    def answer(self, query: PastQuery) -> Steps[PastAnswer]:
        """The answer to this query. It includes all journal lines that were stored before, but two
        kinds of queries do not wait until those lines are counted:

        - `ReadPage` gets the counts as of the last `ListChanges`. Otherwise a long transfer would
          count the newest cars again for each page.
        - The queries of the office page do not wait until an import is counted.
        """
        steps = self._answer(query)
        return steps if isinstance(query, values.ReadLatest) else self._after_erasures(steps)

    def _answer(self, query: PastQuery) -> Steps[PastAnswer]:
        if isinstance(query, values.ListChanges | values.Compare | values.ReadPast):
            yield from self._counter.catch_up()
        match query:
            case values.TakePage():
                taken = yield from self._copies.take(query)
                self.must_commit = True
                return taken
            case values.ListChanges(after=after):
                return values.Changes(*self._quarters.changed_after(after, values.SUMMARIES_MAX))
            case values.Compare():
                return (yield from self._compare(query))
            case values.ReadPage():
                return (yield from self._read_page(query))
            case values.ReadPast():
                found = yield from read_past(self.connection, query)
                return found._replace(begins_ms=shared_beginning_ms(self.connection))
            case values.ReadGroupUsage():
                yield from self._counter.catch_up()
                return (yield from group_lines.read_group_usage(self.connection, query))
            case values.CountLacking() | values.ReadTotals() | values.TakeTotals():
                return (yield from self._answer_about_totals(query))
            case values.FindPlates():
                return (yield from find_plates(self.connection, query))
            case values.ReadLatest():
                return (yield from self._read_latest(query))
            case _:
                assert_never(query)

    def _answer_about_totals(
        self, query: values.CountLacking | values.ReadTotals | values.TakeTotals
    ) -> Steps[PastAnswer]:
        if isinstance(query, values.TakeTotals):
            taken = yield from self._totals_copy.take(query)
            self.must_commit = True
            return taken
        if isinstance(query, values.ReadTotals) and query.after is not None:
            return values.TotalsPage(tuple(group_table.page(self.connection, query.after)))
        lacking = len((yield from group_copy.lacking_quarters(self.connection)))
        if isinstance(query, values.CountLacking):
            return values.Lacking(lacking)
        if lacking >= query.lacking:
            return values.TotalsPage(())
        yield from self._add_to_totals(query.oldest_ms)
        return (yield from group_copy.first_page(self.connection))

    def _add_to_totals(self, before_ms: int) -> Steps[None]:
        """Bring the totals up to date with all stored lines. This first waits for a replay that
        expiry has begun, and starts again if an erasure cancels its own replay."""
        has_ended = False

        def replay() -> Steps[None]:
            nonlocal has_ended
            yield from group_lines.add_to_totals(self.connection, before_ms)
            has_ended = True

        while not has_ended:
            if not self._totalling:
                yield from self._counter.catch_up()
                self._totalling = self._totalling or replay()
            self._continue_totalling()
            yield

    def _read_latest(self, query: values.ReadLatest) -> Steps[values.Latest]:
        for _ in range(LATEST_STEPS):
            if self.erasures.exist():
                break
            steps = self._before_latest or self._counter.catch_up()
            self._before_latest = None
            if _run_one_step(steps):
                break
            self._before_latest = steps
            yield
        self.must_commit |= self._before_latest is not None
        key = query, self.connection.total_changes
        if self._last_latest is None or self._last_latest[0] != key:
            lines, barrier_lines = yield from self._latest.read(query.midnight_ms - DAY_MS)
            rows = self._quarters.read(query.midnight_ms).gates
            counts = [
                values.GateTraffic(quarter, gate, entries, exits)
                for quarter, gate, entries, exits, *_ in rows
            ]
            masked = self.erasures.masked
            self._last_latest = key, values.Latest(masked(lines), masked(barrier_lines), counts)
        return self._last_latest[1]

    def _compare(self, query: values.Compare) -> Steps[values.Wants]:
        wants = []
        for quarter in self._quarters.differing(query.quarters):
            if (quarter + 1) * QUARTER_MS > query.oldest_ms:
                groups = [
                    (unsigned(origin), is_denials, digest)
                    for origin, is_denials, digest in self._quarters.get(quarter).groups
                ]
                wants.append(WantedQuarter(quarter, tuple(groups)))
                yield from self._counter.yield_if_due(1)
            elif quarter >= first_kept(query.oldest_ms):
                wants.append(WantedQuarter(quarter, None))
        return values.Wants(tuple(wants))

    def _read_page(self, query: values.ReadPage) -> Steps[values.Page]:
        if self._lacks_draft:
            yield from self._counter.catch_up()
            self._lacks_draft = False
        parts: list[Part] = []
        room = min(query.lines_max, values.PAGE_LINES_MAX)
        for want in query.wants[: values.PAGE_PARTS_MAX]:
            stored = self._quarters.get(want.quarter)
            if parts and stored.groups and want.groups == () and stored.counts.lines > room:
                break  # A quarter that arrives whole is cheaper to store.
            part = yield from self._read_part(want, stored, room)
            parts.append(part)
            room -= len(part.lines)
            if part.next is not None or room <= 0:
                break
        self.must_commit = True  # The member relies on these counts.
        return values.Page(tuple(parts))

    def _read_part(self, want: WantedQuarter, stored: Quarter, room: int) -> Steps[Part]:
        begins_ms = want.quarter * QUARTER_MS
        known = {(signed(origin), *rest) for origin, *rest in want.groups or ()}
        differing = {it[:2] for it in stored.groups if want.groups is not None and it not in known}
        found: list[Occurrence] = []
        after = max(want.after or (0, FIRST_COPY), (begins_ms, FIRST_COPY))
        while differing:
            lines = shared_lines.select_after(
                self.connection, after, begins_ms + QUARTER_MS, values.PAGE_LINES_MAX
            )
            for line in lines:
                if (line.replica, line.number < 0) in differing:
                    if len(found) == room:
                        return Part(want.quarter, stored.counts, tuple(found), after)
                    found.append(occurrence_of(line, 0, () if line.type == RECOUNTED else (MORE,)))
                after = position_of(line)
            yield from self._counter.yield_if_due(len(lines) // 4)
            if len(lines) < values.PAGE_LINES_MAX:
                break
        yield from self._counter.yield_if_due(1)
        return Part(want.quarter, stored.counts, tuple(found), None)
