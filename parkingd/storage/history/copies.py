"""Stores the journal lines and counts of other nodes.

A *copy* is another node's journal line. Its *verdict* says what the line adds to the counts, and to
*judge* a line is to compute its verdict (see `verdicts`).

A copy arrives with its sender's verdict. Judging it again would double the work. So a node that
fills its journal keeps that verdict if it had no line in the same quarter-hour, and its own lines
lack the plate. If the verdict is wrong all the same, it differs from the verdict of a node that has
recorded the car. The line is then judged again when the two nodes compare their journals.

Two kinds of copies are always judged:
  - A line that its node has pushed, because it comes with neither a verdict nor counts.
  - A denial, because it may exist only on the node that wrote it.
"""

import sqlite3
from collections.abc import Container, Sequence
from typing import Final
from zlib import crc32

from parkingd.protocol.api.event_types import DENIED, QUARTER_MS
from parkingd.protocol.history.past import merging
from parkingd.protocol.history.past.verdicts import VERDICT, SharedLine
from parkingd.protocol.values.lines import LOCAL, WAS, Occurrence, without_detail, without_plate
from parkingd.protocol.values.past import QuarterCounts, Taken, TakePage
from parkingd.storage.history import journal_table, shared_lines
from parkingd.storage.history.counter import STEP_LINES, CountUpdater, Steps
from parkingd.storage.history.counts_table import QuarterTable, counted_seq, first_kept
from parkingd.storage.history.shared_lines import (
    DENIAL_TYPES,
    DUPLICATE,
    line_of,
    occurrence_of,
    renumbered,
)

YOUNG_LINES_MAX: Final = 20_000
"""A node with more own lines than this judges every copy."""
_PLATE_BUCKETS: Final = 1 << 17


class _OwnPlates:
    """The plates in this node's own journal lines, as a Bloom filter with one hash. The filter is
    kept only up to `YOUNG_LINES_MAX` lines."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._buckets: bytearray | None = None
        self._seq = self._lines = 0

    def update(self) -> None:
        """Add the lines since the last call."""
        sql = (
            "SELECT max(seq), count(*), group_concat(plate, ' ') FROM"
            " (SELECT seq, plate FROM journal WHERE seq > ? ORDER BY seq LIMIT ?)"
        )
        room = YOUNG_LINES_MAX + 1 - self._lines
        last, count, plates = self._connection.execute(sql, (self._seq, room)).fetchone()
        self._seq, self._lines = last or self._seq, self._lines + count
        if self._lines > YOUNG_LINES_MAX:
            self._buckets = None
            return
        self._buckets = self._buckets or bytearray(_PLATE_BUCKETS)
        for plate in (plates or "").split():
            self._buckets[crc32(plate.encode()) % _PLATE_BUCKETS] = 1

    def may_affect(self, line: SharedLine) -> bool:
        """Whether the counting of this copied line and of some line of this node may depend on each
        other. The answer False is certain."""
        if self._buckets is None or line.type in ("corrected", DENIED):
            return True
        return bool(self._buckets[crc32((line.plate or "").encode()) % _PLATE_BUCKETS])


class JournalCopies:
    """The lines that one journal has copied from other nodes. Every method raises sqlite3.Error."""

    def __init__(
        self, connection: sqlite3.Connection, quarters: QuarterTable, counter: CountUpdater
    ) -> None:
        self._connection = connection
        self._quarters = quarters
        self._counter = counter
        self._own_plates = _OwnPlates(connection)

    def take(self, page: TakePage) -> Steps[Taken]:
        """Store the journal lines of another node's page. Then merge the counts of each
        quarter-hour that the page completes."""
        counter = self._counter
        quarters = self._quarters
        taken = 0
        counter.oldest_ms = page.oldest_ms
        counter.erased.add(page.erased)
        counter.new_copies.clear()
        lines = [line for part in page.parts for line in part.lines if _is_shared(line)]
        filled = set(quarters.filled_among(it.at_ms // QUARTER_MS for it in lines))
        filled.update(it.quarter for it in page.parts if it.lines and not it.counts.lines)
        count = STEP_LINES if filled else 2 * STEP_LINES  # Few lines need to be judged.
        for start in range(0, len(lines), count):
            some = lines[start : start + count]
            taken += self._take_lines(some, page.oldest_ms, filled)
            if not counter.new_copies:  # A changed verdict may depend on a line of the next step.
                filled.update(it.at_ms // QUARTER_MS for it in some)
            yield
        parts = [it for it in page.parts if it.next is None and it.counts != QuarterCounts()]
        for quarter, counts, _, _ in parts:
            is_expired = quarter * QUARTER_MS < page.oldest_ms
            old = quarters.get(quarter)
            if old.counts.is_closed or counts.is_closed or is_expired:
                yield from counter.catch_up()  # The other node's counts include the own lines.
                old = quarters.get(quarter)
            if quarter >= first_kept(page.oldest_ms):
                merged = merging.merged_counts(old.counts, counts, is_expired=is_expired)
                quarters.put(quarter, old, old._replace(counts=merged))
                if merged.is_closed and not is_expired:
                    self._reopen_if_complete(quarter)
            yield from counter.yield_if_due(2)
        if parts:
            yield from counter.count_dirty()
        counter.new_copies.clear()
        return Taken(taken)

    def _reopen_if_complete(self, quarter: int) -> None:
        """Reopen a closed quarter-hour, so that it is counted from its journal lines again, if at
        least as many lines are stored as its counts include.

        A quarter-hour is closed when its lines begin to expire. A fast clock, here or at a member,
        closes it too early.
        """
        connection = self._connection
        old = self._quarters.get(quarter)
        stored_lines = shared_lines.count_in_quarter(connection, quarter, counted_seq(connection))
        if stored_lines >= old.counts.lines:
            counts = old.counts._replace(is_closed=False)
            self._quarters.put(quarter, old, old._replace(counts=counts))
            self._quarters.mark_dirty([quarter])

    def _take_lines(
        self, theirs: Sequence[Occurrence], oldest_ms: int, filled: Container[int]
    ) -> int:
        """Insert another node's journal lines that are new here, and merge the others with their
        local versions. Returns the number inserted.

        ``filled``: the quarter-hours that had lines before, or whose lines were pushed. What a new
        line in one of them counts is always computed again.
        """
        connection, erased = self._connection, self._counter.erased
        theirs = list(map(erased.without, theirs))
        lines = list(map(line_of, theirs))
        offered = {merging.identity(it): place for place, it in enumerate(lines)}
        changed: list[SharedLine] = []
        for own in shared_lines.versions_of(connection, lines):
            if (place := offered.pop(merging.identity(own), None)) is not None:
                changed += self._merge(own, lines[place])
        places = [it for it in offered.values() if lines[it].at_ms >= oldest_ms]
        new = [lines[it] for it in places]
        self._own_plates.update()
        if new:
            first = shared_lines.last_copy(connection) + 1
            journal_table.insert_lines(connection, renumbered([theirs[it] for it in places], first))
            new = renumbered(new, first)
            self._counter.new_copies += new
            self._counter.touch([it.at_ms for it in new])
        may_affect = self._own_plates.may_affect
        changed += [it for it in new if it.at_ms // QUARTER_MS in filled or may_affect(it)]
        self._counter.judge(changed)
        return len(new)

    def _merge(self, own: SharedLine, other: SharedLine) -> list[SharedLine]:
        """Merge another node's version of a journal line into the local one, and store the result.

        Returns the lines whose effect on the counts must be computed again:
          - The old and the merged version, if the local line has changed.
          - The local line, if it is unchanged but the two nodes count it differently.
          - Otherwise none.
        """
        counter = self._counter
        loses_plate = own.plate is not None and other.plate is None
        loses_old_plate = other.is_old_plate_erased and not own.is_old_plate_erased
        is_lost = loses_plate or loses_old_plate
        if is_lost:
            counter.judge_finally([own])
            (own,) = shared_lines.select(self._connection, "seq = ?", own.seq)
        merged = merging.merged_line(own, other, counter.is_gone, counter.oldest_ms)
        if merged is own and not is_lost:
            return [] if own.detail.get(VERDICT) == other.detail.get(VERDICT) else [own]
        counter.new_copies.clear()
        line = counter.erased.without(occurrence_of(merged, own.seq))
        if loses_plate:
            line = without_plate(line)
        if loses_old_plate:
            line = without_detail(line, WAS)
        journal_table.insert_lines(self._connection, [line])
        return [own, merged]


def _is_shared(line: Occurrence) -> bool:
    """Whether another node's line is one that this node could have written."""
    if not line.event or line.replica is None or (line.event < 0) != (line.type in DENIAL_TYPES):
        return False
    for name, _ in line.detail:
        if name in (LOCAL, DUPLICATE):
            return False
    return journal_table.is_storable(line)
