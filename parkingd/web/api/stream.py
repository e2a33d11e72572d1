"""Streams the journal as server-sent events.

The stream long-polls the journal, each time from the end of the previous page, and writes each
event as one block. A block's id is the journal id and the event's sequence number. A reconnecting
client sends its last id (``Last-Event-ID``), so it misses nothing and the node keeps no state for
it.

An id of another journal comes from another node or a lost disk. A client with such an id gets the
event ``begun_anew``, and then only new events. Old events are not replayed, because the client
might act on the same admission twice.

While there are no events, a block with an id and no data serves as a keepalive. It also advances
the client's position past the events that its filter excludes.

Source: HTML Standard, section "Server-sent events".
"""

import json
import re
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import suppress
from typing import Any, Final

from parkingd.client.errors import Error
from parkingd.client.operations.event_stream import with_missed
from parkingd.client.operations.journal_pages import JournalPage, page_of
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import API, Document
from parkingd.formats.documents.time_corrections import wall_ms_of
from parkingd.protocol.values.cursors import Cursor
from parkingd.web.api.openapi import EVENT_ID_PATTERN

BEGUN_ANEW: Final = "begun_anew"
"""The type of the event for a client whose last id belongs to another journal."""

CONTENT_TYPE: Final = "text/event-stream"

WAIT_S: Final = 10
"""The long-poll time, and so the interval of keepalives. Proxies close a stream after 60 s."""

PAGE_LINES: Final = 100
"""The number of events in a page. A page stays in memory until its client has read it."""

UNBUFFERED: Final = ("X-Accel-Buffering", "no")
"""Without this header, nginx holds events back until its buffer is full."""

COMMENT: Final = b":\n"

RETRY: Final = b"retry: 1000\n\n"
"""Sets the client's reconnection delay, in milliseconds."""

Ask = Callable[[dict[str, object]], Awaitable[Document]]
"""Sends a `journal` request."""


class EventStream:
    """The events that one client follows."""

    def __init__(self, ask: Ask, args: dict[str, object], last_id: str | None) -> None:
        """``args``: the filters and the start position ``after`` (absent: only new events).
        ``last_id``: the client's Last-Event-ID. Raises UsageError."""
        self._ask = ask
        self._args = args
        self._journal = ""
        self._text = b""
        """The blocks of the latest page, which take far less memory than its events."""
        if last_id:
            if re.fullmatch(EVENT_ID_PATTERN, last_id) is None:
                raise UsageError("Last-Event-ID is not a valid event id", "leave it out")
            self._journal, _, after = last_id.partition("-")
            args["after"] = int(after)

    async def open(self) -> None:
        """Fetch the first page. Raises Error."""
        self._take(await self._page(0))

    async def blocks(self) -> AsyncGenerator[bytes]:
        """The body of the stream. Ends at the first error from the node."""
        yield RETRY
        with suppress(Error):
            while True:
                yield self._text
                self._take(await self._page(WAIT_S))

    def _take(self, page: JournalPage) -> None:
        if not page.start.seq:  # From 0 nothing is missed: older events have expired.
            page = page._replace(missed=0)
        events, after = with_missed(page), page.end.seq
        if self._journal not in ("", page.journal) or page.last < page.start.seq:
            events, after = [reset := _reset_event(page)], page.last
            self._args["since_ms"] = wall_ms_of(reset)  # This node may still be catching up.
        if isinstance(since_ms := self._args.get("since_ms"), int):  # The clock may be set back.
            self._args["since_ms"] = min(since_ms, wall_ms_of({"time": page.at}))
        blocks = [_block(page.journal, each) for each in events]
        self._text = "".join((*blocks, f"id: {page.journal}-{after}\n\n")).encode()
        self._journal, self._args["after"] = page.journal, after

    async def _page(self, wait_s: int) -> JournalPage:
        found = await self._ask(self._args | {"wait": wait_s, "limit": PAGE_LINES})
        after = self._args.get("after")
        return page_of(found, Cursor("", after) if isinstance(after, int) else None)


def _reset_event(page: JournalPage) -> Document:
    """The event ``begun_anew``, for a client whose last id belongs to another journal. Its ``seq``
    is the end of the journal, where the stream continues."""
    reset = {"type": BEGUN_ANEW, "seq": page.last, "time": page.at, "journal": page.journal}
    return {"api": API, "kind": "Event", "node": page.node, "at": page.at} | reset


def _block(journal: str, event: dict[str, Any]) -> str:
    return f"id: {journal}-{event['seq']}\ndata: {json.dumps(event, sort_keys=True)}\n\n"
