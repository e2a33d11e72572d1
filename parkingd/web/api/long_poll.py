"""Waits for journal events on behalf of all long polls and event streams.

A waiting client has no pending request at the journal, so a client that disconnects leaves nothing
behind. One shared request waits for the next event of any kind. Then each client reads the journal
with its own filter, without waiting.
"""

import asyncio
from contextlib import suppress
from functools import partial

from parkingd.carpark.api.commands import JOURNAL_WAIT_S_MAX
from parkingd.client.answers import EventList
from parkingd.client.errors import Error
from parkingd.client.records import answer_of
from parkingd.control.calls import NodeCalls
from parkingd.formats.documents.document_values import Document, ms_of, rfc3339
from parkingd.protocol.api.outcome import ErrorCode
from parkingd.web.http.pools import Busy, Pacer, TimedSemaphore


class LongPolls:
    """The long polls of one API port."""

    def __init__(self, calls: NodeCalls, pacer: Pacer) -> None:
        self._read = partial(calls.call, "journal")
        self._pacer = pacer
        self._turns = TimedSemaphore("streams and long polls", 4, wait_s=20)
        self._shared: asyncio.Future[None] | None = None
        self._shared_after = 0

    async def poll(self, args: dict[str, object]) -> Document:
        """The reply that the control socket gives to `journal` with these arguments."""
        wait_s = args.get("wait")
        if not isinstance(wait_s, int) or not 0 < wait_s <= JOURNAL_WAIT_S_MAX:
            return await self._page(args)  # The daemon refuses a time that is out of range.
        loop = asyncio.get_running_loop()
        until_s, missed = loop.time() + wait_s, 0
        notes: Document = {}
        while True:
            document = await self._page(args | {"wait": 0})
            page = answer_of(EventList, document | {"items": document["items"][:1]})  # One is news.
            notes["missed"] = missed = missed + page.missed
            if page.known_since:
                notes["known_since"] = rfc3339(ms_of(page.known_since))
            has_news = page.items or page.holes or page.next != page.last
            if has_news or loop.time() >= until_s:
                return document | notes
            args = args | {"after": None, "cursor": page.cursor}
            with suppress(TimeoutError):
                async with asyncio.timeout_at(until_s):
                    await self._wait_beyond(page.next)

    async def _page(self, args: dict[str, object]) -> Document:
        await self._pacer.wait()
        try:
            async with self._turns:
                return await self._read(args)
        except Busy as error:
            raise Error(ErrorCode.OVERLOADED, str(error), "try again in a moment") from None

    async def _wait_beyond(self, seq: int) -> None:
        """Wait until the journal has an event after ``seq``. May return early, so the caller must
        check again."""
        if self._shared is None or self._shared.done():
            self._shared = asyncio.create_task(self._await_event(seq))
            self._shared_after = seq
        if seq >= self._shared_after:
            await asyncio.shield(self._shared)

    async def _await_event(self, after: int) -> None:
        with suppress(Error):  # Each client learns of it from its own next request.
            await self._read({"after": after, "limit": 1, "wait": JOURNAL_WAIT_S_MAX})
