"""The journal as server-sent events, for programs that follow what happens.

How it works. The stream asks the journal again and again, each time from where the last answer
ended, and writes each event as one block. The id of a block names the journal and the number of the
event. A client that comes back says the last id that it has seen (``Last-Event-ID``), so it misses
nothing, and the node remembers nothing of it.

While nothing happens, a block with an id and no data keeps the connection alive. It also spares the
next connection the events that this client does not want.

Source: HTML Standard, section "Server-sent events".
"""

from __future__ import annotations

import json
import re
from collections.abc import AsyncGenerator, Awaitable, Callable
from typing import Any, Final

from parkingd.adapters.api.openapi import EVENT_ID_PATTERN
from parkingd.adapters.client import Trouble
from parkingd.adapters.ctl_client.journal_pages import Page, missed_event
from parkingd.adapters.documents.document_values import Document
from parkingd.errors import UsageError

CONTENT_TYPE: Final = "text/event-stream"

WAIT_S: Final = 10
"""A client that has gone is noticed when something is written to it."""

RETRY: Final = b"retry: 1000\n\n"
"""A client comes back after so many milliseconds."""

Ask = Callable[[dict[str, object]], Awaitable[Document | Trouble]]
"""Asks the verb `journal`."""


class EventStream:
    """The events that one client follows."""

    def __init__(self, ask: Ask, args: dict[str, object], last_id: str | None) -> None:
        """``args``: which events, and after which number; None: from now on. ``last_id``: what the
        client has seen. Raises UsageError."""
        self._ask = ask
        self._args = args
        self._journal = ""
        self._first: Page | None = None
        if last_id is not None:
            if re.fullmatch(EVENT_ID_PATTERN, last_id) is None:
                raise UsageError("Last-Event-ID is no id of this stream", "leave it out")
            self._journal, _, after = last_id.partition("-")
            args["after"] = int(after)

    async def open(self) -> Trouble | None:
        """Ask for what there is already, or say why that cannot be told."""
        page = await self._page(0)
        if isinstance(page, Page) and (
            self._journal not in ("", page.journal) or page.last < page.after
        ):
            self._args["after"] = 0  # The journal was begun anew.
            page = await self._page(0)
        if isinstance(page, Trouble):
            return page
        self._first = page
        return None

    async def blocks(self) -> AsyncGenerator[bytes, None]:
        """What the client reads, for as long as the node answers."""
        page: Page | Trouble | None = self._first
        yield RETRY
        while isinstance(page, Page):
            # Before the first event there is nothing to miss: it is only too old.
            events = [missed_event(page)] if page.missed and page.after else []
            blocks = [_block(page.journal, each) for each in (*events, *page.events)]
            blocks.append(f"id: {page.journal}-{page.next_after}\n\n")
            yield "".join(blocks).encode()
            self._args["after"] = page.next_after
            page = await self._page(WAIT_S)

    async def _page(self, wait_s: int) -> Page | Trouble:
        found = await self._ask(self._args | {"wait": wait_s})
        if isinstance(found, Trouble):
            return found
        shared = {"kind": "Event", **{name: found[name] for name in ("api", "node", "at")}}
        after = self._args.get("after")
        return Page(
            [shared | event for event in found["items"]],
            after if isinstance(after, int) else found["next"],
            found["next"],
            found["missed"],
            found["last"],
            found["journal"],
            found["node"],
            found["at"],
        )


def _block(journal: str, event: dict[str, Any]) -> str:
    return f"id: {journal}-{event['seq']}\ndata: {json.dumps(event, sort_keys=True)}\n\n"
