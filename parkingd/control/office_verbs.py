"""Serves `office` and `search`, which need both the node's memory and the store's journal.

While the disk stalls, both verbs answer without the journal, so that the page keeps its buttons.
"""

import asyncio
import contextlib
from collections.abc import Callable
from functools import partial
from typing import Final

from parkingd.carpark.api.commands import SearchPlates
from parkingd.carpark.api.document_shapes import Office, SearchResult
from parkingd.carpark.operator.queries.office import OfficeQueries
from parkingd.control.pictures import Pictures
from parkingd.control.steps import run_in_steps
from parkingd.core.plates.normalization import normalise_plate, without_region
from parkingd.errors import StorageError
from parkingd.formats.documents import office
from parkingd.formats.documents.document_values import midnight_ms
from parkingd.protocol.api.outcome import Outcome
from parkingd.protocol.api.settings import DAY_MS
from parkingd.protocol.values import past as values
from parkingd.storage.current_store import CurrentStore
from parkingd.storage.history.journal import ReplySink
from parkingd.storage.past_reader import past_item
from parkingd.system.clock import read_now, wall_ms
from parkingd.system.request_errors import fail_request

PATIENCE_MS: Final = 250
"""How often a query of the journal that is still pending checks whether the disk has stalled."""

_STALLED: Final = StorageError("the disk has stalled")


class OfficeVerbs:
    """Serves the verbs `office` and `search`. Replies to each request exactly once. Without a
    journal it shows what the node knows."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        sink: ReplySink,
        store: CurrentStore,
        oldest_ms: Callable[[], int],
        queries: OfficeQueries,
        site: Callable[[], office.Site],
        pictures: Pictures | None = None,
    ) -> None:
        self._loop = loop
        self._sink = sink
        self._store = store
        self._oldest_ms = oldest_ms
        self.queries = queries
        self._site = site
        self._pictures = pictures or Pictures()
        self._is_overdue = False
        """Whether a query has timed out, and the store has answered nothing since."""

    def overview(self, handle: int) -> None:
        """Serve the verb ``office``."""

        def on_answer(answer: values.PastAnswer | StorageError) -> None:
            self._reply(handle, "Office", partial(self._office, answer))

        self._query(values.ReadLatest(midnight_ms(wall_ms())), on_answer)

    def _office(self, answer: values.PastAnswer | StorageError) -> Office:
        past = None
        now = read_now()
        has_pictures = self._pictures.is_on()
        if isinstance(answer, values.Latest):
            past = office.office_past(answer, past_item, self._oldest_ms(), wall_ms() - DAY_MS)
            past = office.with_record(past, self.queries, self._pictures.id_for, now)
        view = self.queries.view(now)
        return office.office_of(self._site(), view, past, has_pictures=has_pictures)

    def search(self, handle: int, asked: SearchPlates) -> None:
        """Serve the verb ``search``."""
        key = without_region(normalise_plate(asked.text) or "")
        query = values.FindPlates(key, asked.limit, self._oldest_ms())

        def on_answer(answer: values.PastAnswer | StorageError) -> None:
            answer_of = partial(self._search_result, query, answer)
            run_in_steps(
                self.queries.search_texts(asked.text),
                lambda named: self._reply(handle, "SearchResult", partial(answer_of, named or {})),
            )

        if key:
            self._query(query, on_answer)
        else:
            on_answer(values.PastSlice((), None))

    def _search_result(
        self,
        query: values.FindPlates,
        answer: values.PastAnswer | StorageError,
        named: dict[str, str],
    ) -> SearchResult:
        lines = answer.lines if isinstance(answer, values.PastSlice) else ()
        last = {it.plate: past_item(it) for it in lines}
        seen_ms = {it.plate: it.at_ms for it in lines if it.plate}
        plates = self.queries.search(query.text, seen_ms, named)
        items = [
            office.search_item(self.queries, plate, match, last.get(plate), read_now())
            for plate, match in plates[: query.limit]
        ]
        has_journal = not isinstance(answer, StorageError)
        return SearchResult(tuple(items), more=len(plates) > query.limit, has_journal=has_journal)

    def _query(
        self, query: values.PastQuery, then: Callable[[values.PastAnswer | StorageError], None]
    ) -> None:
        """Call ``then`` once: with the answer, or with an error if the disk stalls."""
        if self._is_overdue and self.queries.is_disk_stalling:
            then(_STALLED)
            return

        timer: asyncio.TimerHandle

        def check() -> None:
            nonlocal timer
            if self.queries.is_disk_stalling:
                finish(_STALLED)
            else:
                timer = self._loop.call_later(PATIENCE_MS / 1_000, check)

        def finish(answer: values.PastAnswer | StorageError) -> None:
            self._is_overdue = answer is _STALLED
            if not timer.cancelled():
                timer.cancel()
                then(answer)

        def on_done(answer: values.PastAnswer | StorageError) -> None:
            with contextlib.suppress(RuntimeError):  # The event loop has closed.
                self._loop.call_soon_threadsafe(finish, answer)

        timer = self._loop.call_later(PATIENCE_MS / 1_000, check)
        self._store.store.query_past(query, on_done)

    def _reply(self, handle: int, kind: str, answer_of: Callable[[], Outcome]) -> None:
        try:
            answer = answer_of()
        except Exception as error:  # noqa: BLE001 - see `request_errors`
            answer = fail_request(kind, error)
        self._sink.reply(handle, answer)
