"""Writes and reads histories, and copies one into another as two nodes do."""

from parkingd.protocol.api.effects import Persist
from parkingd.protocol.values.lines import ErasedLines, LineFilter, Occurrence
from parkingd.protocol.values.past import Compare, ListChanges, ReadPage, ReadPast, TakePage
from parkingd.storage.history.counts_table import PeriodCounts
from parkingd.storage.history.journal_table import greatest_seq
from tests.support.memory_history import MemoryHistory

DAY_MS = 24 * 3_600_000
MONDAY_MS = 1_790_000_000_000 // DAY_MS * DAY_MS
NOTHING_ERASED = ErasedLines(0, ())


def line(
    at_ms: int, kind: str, plate: str | None, origin: int = 1, id_: int = 0, **detail: object
) -> Occurrence:
    """A line without a seq. Its time is also its number, and by default its request id."""
    number, request = None if kind.startswith("deni") else at_ms + 1, id_ or at_ms + 1_000
    fields = "n", origin, number, None, request.to_bytes(16, "big"), tuple(detail.items())
    return Occurrence(0, MONDAY_MS + at_ms, kind, plate, 1, *fields)


def write(history: MemoryHistory, *lines: Occurrence, **fields: object) -> MemoryHistory:
    first = greatest_seq(history.connection) + 1
    numbered = tuple(it._replace(seq=seq) for seq, it in enumerate(lines, first))
    history.apply(Persist(journal=numbered, **fields))
    return history


def history_of(*lines: Occurrence) -> MemoryHistory:
    return write(MemoryHistory.empty(), *lines)


def pull(
    history: MemoryHistory,
    other: MemoryHistory,
    oldest_ms: int = 0,
    erased: ErasedLines = NOTHING_ERASED,
    lines_max: int = 500,
    pages_max: int = 1_000,
) -> int:
    """Copy what ``history`` lacks. Returns the number of pages."""
    after = pages = 0
    while (changes := other.run(ListChanges(after))).quarters:
        after = changes.upto
        wants = history.run(Compare(changes.quarters, oldest_ms)).wants
        while wants and pages < pages_max:
            parts = other.run(ReadPage(wants, lines_max)).parts
            history.run(TakePage(parts, oldest_ms, erased))
            last, wants, pages = wants[len(parts) - 1], wants[len(parts) :], pages + 1
            if parts[-1].next is not None:
                wants = (last._replace(after=parts[-1].next), *wants)
    return pages


def past_of(history: MemoryHistory, **conditions: object) -> tuple[Occurrence, ...]:
    """The shared lines, oldest first."""
    return history.run(ReadPast(LineFilter(**conditions), 10_000, is_newest_first=False)).lines


def all_counts(history: MemoryHistory, since_ms: int = 0) -> PeriodCounts:
    """All counts, page by page."""
    gates, lot = [], []
    while True:
        page = history.run_counts(since_ms)
        gates += page.gates
        lot += page.lot
        if page.next_ms is None:
            return page._replace(gates=gates, lot=lot)
        since_ms = page.next_ms
