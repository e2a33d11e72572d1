"""Keeps the data that is derived from the journal up to date, in short steps.

That data is the *verdict* of each journal line (what it counts: see `verdicts`), and the counts,
digests and anchors of each quarter-hour (see `counts_table`). The commit of an entry or exit does
not update them. A pass does, once a minute and before the combined journal is read:
  1. It *judges* lines, that is, computes their verdicts: this node's lines above `counted_seq`, and
     the lines in the table ``unjudged``. Their quarter-hours become dirty.
  2. It counts each dirty quarter-hour again from all its lines. That is impossible for a *closed*
     quarter-hour, whose lines have begun to expire. There it only adds this node's new lines.

Every step leaves the database consistent, so commits, a crash or a second pass may come between any
two steps.
"""

import sqlite3
from collections import defaultdict
from collections.abc import Generator, Iterable, Sequence
from typing import Final

from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.history.past import verdicts
from parkingd.protocol.history.past.counting import Tally
from parkingd.protocol.history.past.merging import ErasureUnion, merged_anchor
from parkingd.protocol.history.past.verdicts import (
    NO_BASIS,
    TWIN_MS,
    LineVerdict,
    SharedLine,
    Twins,
)
from parkingd.protocol.values import anchors
from parkingd.protocol.values.lines import MOVED
from parkingd.protocol.values.past import Census, QuarterCounts
from parkingd.storage.history import line_index, shared_lines
from parkingd.storage.history.counts_table import QuarterTable, counted_seq, put_counted_seq
from parkingd.storage.history.shared_lines import PERIOD_MS, position_of, select

type Steps[_T] = Generator[None, None, _T]
"""Work that pauses every few milliseconds. Each step needs an open transaction."""

STEP_LINES: Final = 64
"""Lines judged in one step: about 4 ms."""
COUNT_FACTOR: Final = 4
"""How many lines can be counted in the time that it takes to judge one."""
BACKLOG_STEPS: Final = 20
"""The maximum number of steps that one pass spends on the table ``unjudged``. After an upgrade that
table has all lines, whose quarters keep their earlier counts meanwhile."""

UNJUDGED_SCHEMA: Final = "CREATE TABLE IF NOT EXISTS unjudged (seq INTEGER PRIMARY KEY)"


class CountUpdater:
    """The derived data of one journal. Every method raises sqlite3.Error."""

    def __init__(self, connection: sqlite3.Connection, quarters: QuarterTable) -> None:
        self._connection = connection
        self._quarters = quarters
        self.oldest_ms = 0
        """Lines from before this wall time have expired."""
        self.shared_since_ms = 0
        """The wall time before which nodes no longer copy journal lines, so that those may have
        gaps."""
        self.erased = ErasureUnion()
        self.census: Census | None = None
        """The time and the number of cars inside, as the last batch gave them."""
        self.new_copies: list[SharedLine] = []
        """The copies that were just stored. A quarter that has no other line is counted from this
        list, without a read. A change of a stored line must clear the list."""
        self.must_commit = False
        """Whether the open transaction has work that the next query would not repeat."""
        self._is_anchor_due = True
        self._anchored_inside = 0
        self._oldest_new: int | None = None
        """The oldest quarter in which an own line was counted since the last anchor."""
        self._work = 0

    def is_gone(self, plate: str, at_ms: int) -> bool:
        """Whether the line of this plate and time has expired or was erased: see
        `verdicts.IsGone`."""
        if at_ms <= NO_BASIS or at_ms < self.oldest_ms or self.erased.erases(plate, at_ms):
            return True
        # A slow clock has not reached the erasure, but the line may have arrived without its plate.
        return self.erased.erases(plate, 0) and shared_lines.lacks_plate(self._connection, at_ms)

    @property
    def has_backlog(self) -> bool:
        """Whether journal lines wait in the table ``unjudged`` for their effect on the counts to be
        computed."""
        return self._connection.execute("SELECT 1 FROM unjudged").fetchone() is not None

    def yield_if_due(self, lines: int) -> Steps[None]:
        """Add this many journal lines to the work of the current step, and yield if the step has
        become long."""
        self._work += lines
        if self._work >= STEP_LINES:
            self._work = 0
            yield

    def catch_up(self) -> Steps[None]:
        """Count and index the new journal lines. Afterwards the counts include every line that was
        stored before the call."""
        self._work = 0
        first = counted_seq(self._connection)
        (last,) = self._connection.execute("SELECT max(seq) FROM journal").fetchone()
        while (counted := counted_seq(self._connection)) < (last or 0):
            yield from self.yield_if_due(self._judge_new(counted, last))
        yield from line_index.add_blocks(self._connection, max(0, first - line_index.BLOCK_LINES))
        for _ in range(BACKLOG_STEPS):
            if not self.has_backlog:
                break
            yield from self.yield_if_due(self._judge_backlog())
        yield from self.count_dirty()
        self._anchor()

    def _judge_new(self, counted: int, last: int) -> int:
        connection = self._connection
        first = shared_lines.next_seq(connection, counted) or last
        upto = max(counted, min(last, first + STEP_LINES - 1))
        shared_lines.index_plates(connection, first, upto)
        shared_lines.hide_duplicates(connection, first, upto)
        lines = select(connection, "seq BETWEEN ? AND ?", first, upto)
        self.judge(lines, upto)
        for quarter in self._quarters.closed_among(it.at_ms // QUARTER_MS for it in lines):
            old = self._quarters.get(quarter)
            tally = Tally(old.counts)
            where = f"seq BETWEEN ? AND ? AND at_ms / {QUARTER_MS} = ?"
            tally.add(select(connection, where, first, upto, quarter))
            self._quarters.put(quarter, old, old._replace(counts=tally.counts))
        if lines:
            oldest = lines[0].at_ms // QUARTER_MS
            self._oldest_new = oldest if self._oldest_new is None else min(oldest, self._oldest_new)
        put_counted_seq(connection, upto)
        return upto - first + 1

    def _judge_backlog(self) -> int:
        first = f"(SELECT seq FROM unjudged ORDER BY seq LIMIT {STEP_LINES})"
        lines = select(self._connection, f"seq IN {first}")
        moved = [
            it._replace(at_ms=it.at_ms - it.duration_ms(MOVED))
            for it in lines
            if MOVED in it.detail
        ]
        count = self._connection.execute(f"DELETE FROM unjudged WHERE seq IN {first}").rowcount
        self.judge(lines + moved, counted_seq(self._connection))
        return count

    def judge(self, lines: Sequence[SharedLine], upto: int | None = None) -> None:
        """Recompute the verdicts (what each journal line counts) that depend on these lines, which
        were added or removed. ``upto``: see `shared_lines.neighbours`."""
        periods: dict[int, dict[str, list[int]]] = defaultdict(dict)
        for line in sorted(lines, key=verdicts.replay_ms):
            at_ms = verdicts.replay_ms(line)
            spans = periods[at_ms // PERIOD_MS]
            for plate in verdicts.plates_of(line):
                spans.setdefault(plate, [at_ms] * 2)[1] = at_ms
        for period, spans in sorted(periods.items()):
            changes: list[tuple[SharedLine, LineVerdict | None]] = []
            neighbours = shared_lines.neighbours(self._connection, period, spans, upto)
            for plate, plate_lines in neighbours.items():
                changes += verdicts.judge(
                    plate, plate_lines, spans[plate][0], self.is_gone, self.shared_since_ms
                )
            self._put(changes)
        self._put_twins(shared_lines.denials_of_requests(self._connection, lines))
        self.touch(it.at_ms for it in lines)

    def judge_finally(self, lines: Sequence[SharedLine], indexed: int = 0) -> None:
        """Compute now what these journal lines count. That needs their plates, which are about to
        be erased. ``indexed``: the lines up to this seq are known to be in the index on plates."""
        if lines:
            self.new_copies.clear()
            indexed = max(indexed, counted_seq(self._connection))
            shared_lines.index_plates(self._connection, indexed + 1)
        self.judge(lines)
        seqs = str([it.seq for it in lines])
        self._put_twins(select(self._connection, shared_lines.OF_SEQS, seqs))

    def _put_twins(self, lines: Sequence[SharedLine]) -> None:
        self._put([(it, Twins.VERDICT) for it in Twins().among(lines)])

    def touch(self, times_ms: Iterable[int]) -> None:
        """Mark the quarter-hours of these times for a recount, because their journal lines have
        changed. The next quarter-hour is marked too if it may have a second line for the same
        request."""
        times = set(times_ms)
        quarters = {max(0, it) for it in {at_ms // QUARTER_MS for at_ms in times}}
        following = {(at_ms + TWIN_MS) // QUARTER_MS for at_ms in times}
        self._quarters.mark_dirty([*quarters, *self._quarters.filled_among(following - quarters)])

    def _put(self, changes: Sequence[tuple[SharedLine, LineVerdict | None]]) -> None:
        if changes:
            self.new_copies.clear()
            shared_lines.put_verdicts(self._connection, changes)
            self._quarters.mark_dirty(line.at_ms // QUARTER_MS for line, _ in changes)

    def count_dirty(self) -> Steps[None]:
        """Count the changed quarter-hours again. This node's new journal lines are left to
        `catch_up`."""
        quarter = self._quarters.next_dirty()
        while quarter is not None:
            self._is_anchor_due = True
            if (yield from self._count(quarter)):
                quarter = self._quarters.next_dirty(quarter + 1)

    def _count(self, quarter: int) -> Steps[bool]:
        """Count one quarter-hour from its journal lines. Returns False if it must be counted again,
        because some lines have turned out to repeat a request."""
        dirty = self._quarters.get(quarter).dirty
        counted = counted_seq(self._connection)
        begins_ms = quarter * QUARTER_MS
        count = COUNT_FACTOR * STEP_LINES
        after = begins_ms - TWIN_MS, shared_lines.FIRST_COPY
        tally = Tally(QuarterCounts())
        twins = Twins()
        has_twins = False
        known = self._known_lines(begins_ms)
        until_ms = begins_ms if known else begins_ms + QUARTER_MS
        while True:
            lines = shared_lines.select_after(self._connection, after, until_ms, count)
            is_last = len(lines) < count
            if is_last:
                lines += known
            repeats = [it for it in twins.among(lines) if it.at_ms >= begins_ms]
            self._put([(it, Twins.VERDICT) for it in repeats])
            has_twins |= bool(repeats)
            tally.add([it for it in lines if it.at_ms >= begins_ms and it.seq <= counted])
            if is_last:
                break
            after = position_of(lines[-1])
            yield
        old = self._quarters.get(quarter)
        if old.dirty and not has_twins:  # Another pass may have counted it meanwhile.
            counts = tally.counts._replace(anchor=old.counts.anchor)
            new = old._replace(
                dirty=0 if old.dirty == dirty else old.dirty,
                groups=tally.groups,
                counts=old.counts if old.counts.is_closed else counts,
            )
            self._quarters.put(quarter, old, new)
        yield from self.yield_if_due(len(lines) // COUNT_FACTOR + COUNT_FACTOR)
        return not has_twins

    def _known_lines(self, begins_ms: int) -> list[SharedLine]:
        """The journal lines of the quarter-hour with this start, if all are cached in `new_copies`;
        otherwise an empty list."""
        ends_ms = begins_ms + QUARTER_MS
        lines = [it for it in self.new_copies if begins_ms <= it.at_ms < ends_ms]
        if lines and len(lines) == shared_lines.count_between(self._connection, begins_ms, ends_ms):
            return sorted(lines, key=position_of)
        return []

    def _anchor(self) -> None:
        """Compare the counts with the number of cars inside, and store the difference as an anchor
        (see `values.anchors`). Does nothing until the counts include every journal line of the last
        batch."""
        if self.census is None:
            return
        at_ms, inside, peak = self.census
        self._is_anchor_due |= peak is not None and inside != self._anchored_inside
        if not self._is_anchor_due or self.has_backlog:
            return
        (last,) = self._connection.execute("SELECT max(seq) FROM journal").fetchone()
        if counted_seq(self._connection) < (last or 0) or self._quarters.next_dirty() is not None:
            return
        self._anchored_inside = inside
        quarter = at_ms // QUARTER_MS
        # An import of older cars changes the record, but not the sum.
        is_baseline = self._oldest_new is not None and self._oldest_new < anchors.sum_start(quarter)
        self._is_anchor_due, self._oldest_new = False, None
        changes = self._quarters.changes_in_sum(quarter)
        if not inside and all(it is None for it in changes):
            return  # An empty node may yet join a lot that has another offset.
        offsets = anchors.offsets_of(inside, [it or 0 for it in changes])
        counts = self._quarters.get(quarter).counts
        excess = () if peak is None else (peak - inside - (counts.rise - counts.more),)
        self._put_anchor(quarter, at_ms, offsets, excess, is_baseline=is_baseline)
        # An anchor that a fast clock has put into the future would undo the correction.
        later_anchors = self._quarters.anchors(quarter + 1, anchors.horizon(quarter))
        if later_anchors:
            last, _ = later_anchors[-1]
            if last > quarter:
                offsets = offsets[anchors.epochs_between(quarter, last) :]
                self._put_anchor(last, at_ms, offsets, (), is_baseline=is_baseline)

    def _put_anchor(
        self,
        quarter: int,
        at_ms: int,
        offsets: tuple[int, ...],
        excess: tuple[int, ...],
        *,
        is_baseline: bool,
    ) -> None:
        """Store these occupancy offsets as the anchor of this quarter-hour. See `values.anchors`.

        Nothing is stored if the latest anchor up to this quarter-hour is of the same epoch and has
        the same values. ``excess``: see `AnchorFields.peak_excess`.
        """
        for latest, anchor in self._quarters.anchors(quarter + 1, quarter):
            stored_offsets = anchors.offsets_in(anchor)[: len(offsets)]
            has_excess = not excess or latest < quarter or anchor[-1:] == excess
            if (
                stored_offsets == offsets
                and has_excess
                and not anchors.epochs_between(latest, quarter)
            ):
                return
            at_ms = max(at_ms, anchor[0] + 1)
        old = self._quarters.get(quarter)
        new_anchor = (at_ms, offsets[0], int(is_baseline), *offsets[1:], *excess)
        counts = old.counts._replace(anchor=merged_anchor(old.counts.anchor, new_anchor))
        self._quarters.put(quarter, old, old._replace(counts=counts))
        self.must_commit = True
