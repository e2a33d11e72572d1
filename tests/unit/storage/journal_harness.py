"""A journal reader with a short ring, over a real store."""

import asyncio
import itertools
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import Any

import pytest

from parkingd.carpark.api.commands import ReadJournal
from parkingd.carpark.api.document_shapes import EventList
from parkingd.formats.documents.documents import to_fields
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.facts import Fact
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.values.cursors import Published
from parkingd.protocol.values.lines import LineFilter, Occurrence
from parkingd.storage.disk.data_dir import DataDir
from parkingd.storage.ephemeral_store import EphemeralStore
from parkingd.storage.history import journal, journal_table
from parkingd.storage.history.journal import JournalReader
from parkingd.storage.store import SqliteStore
from tests.support.polling import TIMEOUT_S, until_async

WALL_MS = 1_760_000_000_000
"""So early that a new journal begins at 1."""
RING = 16


def line(seq: int, **rest: Any) -> Occurrence:
    kind = "exited" if seq % 3 == 0 else "entered"
    return Occurrence(seq, WALL_MS + seq, **{"type": kind, "plate": f"CAR{seq % 5}", **rest})


class Harness:
    """A journal reader over a store, and the replies that it has sent."""

    def __init__(self, store: SqliteStore | EphemeralStore, last_seq: int = 0) -> None:
        self.store = store
        self.answers: dict[int, dict[str, Any] | Failure] = {}
        self.handles = itertools.count(1)
        self.token = 0
        loop = asyncio.get_running_loop()
        self.reader = JournalReader(loop, lambda: self.store, self, self.published, "0a", last_seq)

    def published(self) -> Published:
        return Published(self.reader.last_seq, {}, (), WALL_MS)

    def reply(self, handle: int, outcome: EventList | Failure) -> None:
        assert handle not in self.answers
        self.answers[handle] = outcome if isinstance(outcome, Failure) else to_fields(outcome)

    def append(self, *lines: Occurrence) -> None:
        """Commit lines and then publish them to the reader, as the daemon does."""
        self.token += 1
        self.store.submit(Persist(journal=lines, token=self.token))
        self.reader.publish(lines)

    def ask(self, after: int | None, *, limit: int = 1_000, wait_s: int = 0, **asked: Any) -> int:
        handle = next(self.handles)
        self.reader.serve(handle, ReadJournal(after, limit, wait_s, LineFilter(**asked)))
        return handle

    async def answer(self, handle: int) -> dict[str, Any]:
        await until_async(lambda: handle in self.answers)
        found = self.answers[handle]
        assert isinstance(found, dict), found
        return found

    async def read(self, after: int | None, **asked: Any) -> tuple[list[int], int, int]:
        """The numbers, ``next`` and ``missed``."""
        found = await self.answer(self.ask(after, **asked))
        return [item["seq"] for item in found["items"]], found["next"], found["missed"]


@pytest.fixture(autouse=True)
def small_ring(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(journal, "RING_LINES", RING)
    monkeypatch.setattr(journal_table, "LINES_READ_MAX", 7)


def on_disk(path: Path, act: Callable[[Harness], Coroutine[None, None, None]]) -> None:
    facts: list[Fact] = []
    data_dir = DataDir.open(path, cluster="c", name="n")
    store, state = SqliteStore.open(data_dir, wall_ms=WALL_MS, on_fact=facts.append)

    async def whole() -> None:
        await act(Harness(store, state.journal_seq))

    try:
        asyncio.run(whole())
    finally:
        store.close(TIMEOUT_S)
        data_dir.close()
