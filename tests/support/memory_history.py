"""The product's `History` on a database in memory, without the store's thread."""

import sqlite3
from collections.abc import Callable
from typing import Self

from parkingd.protocol.api.effects import Persist
from parkingd.protocol.values.past import PastAnswer, PastQuery
from parkingd.storage.history import journal_table
from parkingd.storage.history.counter import Steps
from parkingd.storage.history.counts_table import (
    PeriodCounts,
)
from parkingd.storage.history.history import HISTORY_SCHEMA, History


def run_steps[T](steps: Steps[T]) -> T:
    """Run all steps at once."""
    try:
        while True:
            next(steps)
    except StopIteration as end:
        result: T = end.value
        return result


class MemoryDatabase(sqlite3.Connection):
    """A database without a file. It has nothing to save, so its owner need not close it."""

    def __init__(self) -> None:
        super().__init__(":memory:", isolation_level=None, check_same_thread=False)

    def __del__(self) -> None:
        self.close()


class MemoryHistory(History):
    """Does all work at once."""

    @classmethod
    def empty(cls) -> Self:
        """An empty history without a file."""
        connection = MemoryDatabase()
        meta = "CREATE TABLE meta (key TEXT PRIMARY KEY, value BLOB)"
        for statement in (meta, *journal_table.JOURNAL_SCHEMA, *HISTORY_SCHEMA):
            connection.execute(statement)
        return cls(connection)

    def apply(self, batch: Persist) -> None:
        """Apply a batch's changes of the journal at once, including all erasure and expiry."""
        self.begin(batch)
        self.finish()

    def begin(self, batch: Persist) -> None:
        """Do only what the commit of this batch does."""
        for line in batch.journal:
            journal_table.insert_lines(self.connection, [line], is_indexed=False)
        self.update(batch)

    def finish(self) -> None:
        """Finish the erasures, the expiry and the indexes."""
        run_steps(self.upkeep())
        while self.has_upkeep:
            run_steps(self.upkeep())

    def run(self, query: PastQuery) -> PastAnswer:
        """Answer a query at once, without pauses between the steps."""
        return run_steps(self.answer(query))

    def run_counts(self, since_ms: int) -> PeriodCounts:
        """Read the counts at once, without pauses between the steps."""
        return run_steps(self.counts(since_ms))


def instructions_of(history: History, work: Callable[[], object]) -> int:
    """How many instructions SQLite runs for this work: a measure of time that needs no clock."""
    count = 0

    def add_one() -> None:
        nonlocal count
        count += 1

    history.connection.set_progress_handler(add_one, 1)
    work()
    history.connection.set_progress_handler(None, 1)
    return count
