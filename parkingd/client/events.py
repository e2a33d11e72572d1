"""A daemon's journal as typed events, past and future.

A reader holds a connection only while it waits for a page, so an abandoned reader costs nothing.
"""

import logging
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from itertools import chain
from typing import Final

from parkingd.client.answers import Event
from parkingd.client.connections import CODE_CLOSED, Connections, closed, error_of, invalid_request
from parkingd.client.control.choice import NodeChoice
from parkingd.client.control.client import ControlClient
from parkingd.client.errors import Error
from parkingd.client.operations.event_stream import follow, with_missed
from parkingd.client.operations.journal_pages import JournalPage, JournalPages, Selection
from parkingd.client.records import answer_of
from parkingd.errors import LocalError
from parkingd.formats.documents.document_values import Document
from parkingd.protocol.values.cursors import Cursor

_log: Final = logging.getLogger("parkingd.client")


class Events(Iterator[Event]):
    """An iterator over journal events."""

    def __init__(self, pages: Iterator[list[Event]]) -> None:
        self._pages = pages
        self._page: deque[Event] = deque()

    def __next__(self) -> Event:
        while not self._page:
            self._page.extend(next(self._pages))
        return self._page.popleft()

    def next_page(self) -> list[Event] | None:
        """The next page of events; None at the end."""
        return next(self._pages, None)


class _PoolReader:
    """Adapts the connection pool to the interface that `JournalPages` needs."""

    def __init__(
        self, connections: Connections, timeout_s: float, is_wanted: Callable[[], bool]
    ) -> None:
        self.timeout_s = timeout_s
        self._connections = connections
        self._is_wanted = is_wanted
        self._client: ControlClient | None = None
        self._successor: NodeChoice | None = None
        """The local node to which the reader has moved on. The pool stays with the first one."""

    def connect(self) -> ControlClient:
        """A connection for the next page."""
        if self._client is None:
            if self._successor:
                client = ControlClient.connect(self._successor.daemon.socket, self.timeout_s)
            else:
                client = self._connections.take(self.timeout_s)
            client.is_wanted = self.is_read
            self._client = client
        return self._client

    def release(self) -> None:
        """Return the connection to the pool after a page has arrived."""
        if self._client is not None and not self._successor:
            self._connections.give_back(self._client)
            self._client = None

    def close(self) -> None:
        """Close the connection instead of returning it to the pool."""
        if self._client is not None:
            self._client.close()
            self._client = None

    def move_on(self) -> None:
        """If the node was chosen among several, let the next connection go to the next one."""
        if choice := self._successor or self._connections.choice:
            self._successor = choice.next()

    def note(self, code: str, text: str, hint: str = "") -> None:
        """Write a notice to the program's log."""
        _log.warning("%s: %s; %s", code, text, hint)

    def is_read(self) -> bool:
        """False once the program has closed the client or cancelled the call."""
        return not self._connections.is_closed and self._is_wanted()

    def resume_hint(self, position: Cursor) -> str:
        """A hint on how to resume at this position."""
        return f"to resume: watch(after={position.text if position.journal else position.seq!r})"


def past_events(
    connections: Connections,
    timeout_s: float,
    is_wanted: Callable[[], bool],
    chosen: Selection,
    limit: int | None,
) -> Events:
    """The journal's events, oldest first, or its ``limit`` newest. Raises Refused or NoAnswer."""
    reader = _PoolReader(connections, timeout_s, is_wanted)
    journal = JournalPages(reader, chosen)
    end = _end(reader, journal)
    pages = journal.pages(0, end) if limit is None else journal.newest(limit, end)
    return Events(_events_of(reader, (with_missed(it._replace(holes=())) for it in pages), 0))


def coming_events(
    connections: Connections,
    timeout_s: float,
    is_wanted: Callable[[], bool],
    chosen: Selection,
    after: int | str | None,
    reconnect_s: float,
) -> Events:
    """The events after ``after``, or new events, indefinitely. Raises Refused or NoAnswer."""
    reader = _PoolReader(connections, timeout_s, is_wanted)
    journal = JournalPages(reader, chosen)
    if after is None:
        start = _end(reader, journal).end
    else:
        try:
            start = Cursor("", after) if isinstance(after, int) else Cursor.parse(after, "after")
        except LocalError as error:
            raise invalid_request(error) from None
    return Events(_events_of(reader, follow(journal, start, reconnect_s), after))


def shared_events(pages: Iterator[list[Document]]) -> Events:
    """The events of these pages of the combined journal of all nodes. Raises Refused or
    NoAnswer."""

    def events_of(page: list[Document]) -> list[Event]:
        return [answer_of(Event, each | {"seq": 0}) for each in page]

    return Events(map(events_of, chain([next(pages)], pages)))


def _end(reader: _PoolReader, journal: JournalPages) -> JournalPage:
    try:
        end = journal.end()
        reader.release()
        return end
    except BrokenPipeError:
        raise error_of(closed()) from None
    except Error as error:
        raise error_of(error) from None
    except LocalError as error:
        raise invalid_request(error) from None
    finally:
        reader.close()


def _events_of(
    reader: _PoolReader, pages: Iterable[list[Document]], after: int | str | None
) -> Iterator[list[Event]]:
    """The events of each page, until the pages end or the reader is closed."""
    try:
        for page in pages:
            reader.release()
            # A reader that starts at 0 has missed nothing: older events have merely expired.
            has_expired_start = after == 0 and page and page[0].get("first") == 1
            events = page[1:] if has_expired_start and page[0]["count"] else page
            yield [answer_of(Event, it) for it in events]
    except BrokenPipeError:
        return
    except Error as error:
        if error.code != CODE_CLOSED:
            raise error_of(error) from None
    except LocalError as error:
        raise invalid_request(error) from None
    finally:
        reader.close()
