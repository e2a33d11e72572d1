"""Serves reads of the shared past (the combined journal of all nodes) from the store.

No request waits for new lines, and nothing is kept in memory.
"""

import asyncio
import contextlib
import threading
from collections.abc import Callable, Sequence
from functools import partial
from typing import Final, cast

from parkingd.carpark.api import document_shapes as shapes
from parkingd.carpark.api.arguments import past_cursor
from parkingd.carpark.api.commands import LINES_MAX, ReadCounts
from parkingd.errors import StorageError
from parkingd.protocol.api.outcome import ErrorCode, Failure, Outcome
from parkingd.protocol.values.lines import LineFilter, Occurrence
from parkingd.protocol.values.past import PastAnswer, PastSlice, ReadGroupUsage, ReadPast
from parkingd.storage.current_store import CurrentStore
from parkingd.storage.history.counts_table import PeriodCounts
from parkingd.storage.history.journal import ReplySink, line_document
from parkingd.system.request_errors import fail_request

REPLAYS_MAX: Final = 3
"""The maximum number of concurrent replays. A replay may take seconds, and continues when its
client has gone."""


class PastReader:
    """Serves the verbs that read the combined journal of all nodes. Replies to each request exactly
    once, when the store's thread has read the disk."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        store: CurrentStore,
        oldest_ms: Callable[[], int],
        is_copying: Callable[[], bool],
    ) -> None:
        """``oldest_ms`` returns the time before which journal lines are not shown. A node deletes
        expired lines only once its clock is confirmed, so without this limit nodes would show
        different lines. ``is_copying`` says whether lines of other nodes are still awaited."""
        self.is_copying = is_copying
        self._oldest_ms = oldest_ms
        self._loop = loop
        self._store = store
        self._replays = threading.Semaphore(REPLAYS_MAX)

    def counts(self, handle: int, asked: ReadCounts, sink: ReplySink) -> None:
        """Serve the verb ``counts``."""
        on_done = self._replier(handle, sink, "Counts", _counts)
        self._store.store.read_counts(asked.since_ms, on_done)

    def lines(self, handle: int, asked: ReadPast, sink: ReplySink) -> None:
        """Serve the verb ``past``."""
        oldest_ms = self._oldest_ms()
        since_ms = max(asked.filter.since_ms or 0, oldest_ms)
        query = asked._replace(filter=asked.filter._replace(since_ms=since_ms))
        answer_of = partial(_page, asked.filter, oldest_ms, is_copying=self.is_copying())
        self._store.store.query_past(query, self._replier(handle, sink, "PastList", answer_of))

    def group_usage(
        self,
        handle: int,
        query: ReadGroupUsage,
        sink: ReplySink,
        answer_of: Callable[[PastAnswer], Outcome],
    ) -> None:
        """Replay the journal for the verb ``group_report``."""
        if not self._replays.acquire(blocking=False):
            reason = f"this node is already computing {REPLAYS_MAX} reports by group"
            sink.reply(handle, Failure(ErrorCode.OVERLOADED, reason, "try again in a moment"))
            return
        reply = self._replier(handle, sink, "GroupReport", answer_of)

        def on_done(found: PastAnswer | StorageError) -> None:
            self._replays.release()
            reply(found)

        self._store.store.query_past(query, on_done)

    def lines_about(
        self, plate: str, timeout_s: float, then: Callable[[Sequence[Occurrence] | None], None]
    ) -> None:
        """Read the lines about this plate, up to `LINES_MAX`. ``then`` is called once: with None
        if the disk fails or is too slow."""

        def finish(found: PastAnswer | StorageError | None) -> None:
            if not timer.cancelled():
                timer.cancel()
                then(found.lines if isinstance(found, PastSlice) else None)

        def on_done(found: PastAnswer | StorageError) -> None:
            with contextlib.suppress(RuntimeError):  # The event loop has closed.
                self._loop.call_soon_threadsafe(finish, found)

        timer = self._loop.call_later(timeout_s, finish, None)
        self._store.store.query_past(ReadPast(LineFilter(plate=plate), LINES_MAX), on_done)

    def after_erasures(self, then: Callable[[Failure | None], None]) -> None:
        """Call ``then`` when the plates of all submitted erasures have left the journal, or with a
        failure if the disk fails."""

        def on_done(error: StorageError | None) -> None:
            failure = None if error is None else _failure(error)
            with contextlib.suppress(RuntimeError):  # The event loop has closed.
                self._loop.call_soon_threadsafe(then, failure)

        self._store.store.finish_erasures(on_done)

    def _replier[T](
        self, handle: int, sink: ReplySink, kind: str, answer_of: Callable[[T], Outcome]
    ) -> Callable[[T | StorageError], None]:
        def reply(found: T | StorageError) -> None:
            if isinstance(found, StorageError):
                sink.reply(handle, _failure(found))
                return
            try:
                answer = answer_of(found)
            except Exception as error:  # noqa: BLE001 - see `request_errors`
                answer = fail_request(kind, error)
            sink.reply(handle, answer)

        def on_done(found: T | StorageError) -> None:
            with contextlib.suppress(RuntimeError):  # The event loop has closed.
                self._loop.call_soon_threadsafe(reply, found)

        return on_done


def _failure(error: StorageError) -> Failure:
    return Failure(ErrorCode.STORAGE_FAILED, str(error), error.hint)


def _counts(found: PeriodCounts) -> shapes.Counts:
    return shapes.Counts(found.known_ms, found.next_ms, found.gates, found.lot, found.expired_ms)


def _page(
    wanted: LineFilter, oldest_ms: int, found: PastAnswer, *, is_copying: bool
) -> shapes.PastList:
    assert isinstance(found, PastSlice)
    begins_ms = max(oldest_ms, found.begins_ms)
    return shapes.PastList(
        items=tuple(map(past_item, found.lines)),
        next=found.next and past_cursor(found.next),
        known_since=begins_ms if wanted.begins_before(begins_ms) else None,
        is_copying=is_copying,
    )


def past_item(line: Occurrence) -> shapes.PastEvent:
    """A shared line as an event. It has no ``seq``. A denial has no ``dot``, because its number is
    not that of an event."""
    event = line_document(line if (line.event or 0) > 0 else line._replace(event=None))
    del cast("dict[str, object]", event)["seq"]
    return event
