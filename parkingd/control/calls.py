"""The call into the node for everything inside the daemon: HTTP API, cameras, office, MQTT and ops.

A call enters the control server where a request from the socket does, but uses no socket. So
checks, deadlines and documents are the same for all clients, and no lane depends on a socket file.

A call ends with its last page, at its timeout, when its client has left, or when its task is
cancelled. In the last three cases the node learns that the request was abandoned. A failed call
raises `Error`.
"""

import asyncio
import os
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from queue import Empty, SimpleQueue
from typing import Any, Final, NamedTuple

from parkingd.carpark.api.commands import ACTOR, JOURNAL_WAIT_S_MAX, VERBS, Command, Direct
from parkingd.client.control.client import (
    GRACE_S,
    WATCH_S,
    checked_frame,
    daemon_s,
    daemon_stopped,
    document_of,
    error_in,
    items_of,
    timed_out,
)
from parkingd.client.errors import Error, usage_error
from parkingd.client.operations.asking import TakeItems
from parkingd.client.operations.conventions import LONGER_TIMEOUTS_S
from parkingd.control.server import Caller, ControlServer
from parkingd.core.time.ids import REQUEST_ID_BYTES
from parkingd.errors import UsageError
from parkingd.formats.control.control_wire import ControlRequest, ReplyPage
from parkingd.formats.documents.document_values import Document
from parkingd.protocol.api.outcome import Outcome
from parkingd.system.clock import boot_ms

ANSWER_S: Final = 5.0
"""The timeout of a call, in addition to the long-poll time of `journal`."""

CLIENT_WATCH_S: Final = 0.05
"""The interval at which a pending call checks that its client still waits."""


class RequestArrival(NamedTuple):
    """When a request arrived, for a client whose deadline is unknown."""

    at_ms: int
    """When the request arrived, by `clock.boot_ms`."""
    has_client_left: Callable[[], bool] = lambda: False
    """Whether the client has given up by now."""


@dataclass(frozen=True, slots=True)
class NodeCalls:
    """Calls the node of this daemon."""

    server: ControlServer
    by: str = ""
    """The author of changes."""

    @property
    def node(self) -> str:
        """The name of the node."""
        return self.server.node

    def acting_as(self, name: str) -> NodeCalls:
        """A copy whose changes are attributed to the token or account with this name."""
        return replace(self, by=name)

    async def call(
        self,
        verb: str,
        args: dict[str, Any],
        arrival: RequestArrival | None = None,
        timeout_s: float | None = None,
    ) -> Document:
        """Send a request to the node, and return its complete reply. A write without a request id
        gets a random one. Without ``arrival``, the timeout is also the client's deadline. Without
        ``timeout_s``, the verb's default applies."""
        pages: asyncio.Queue[ReplyPage | Error] = asyncio.Queue()
        call = _Call(self.server, pages.put_nowait, arrival)
        items: list[Document] = []
        try:
            call.start(verb, self._completed(verb, args), timeout_s)
            while isinstance(page := await pages.get(), ReplyPage):
                items += items_of(page)
                if page.last:
                    return document_of(page, items)
            raise page
        finally:
            call.abandon()

    async def pages(self, request: ControlRequest, arrival: RequestArrival) -> list[ReplyPage]:
        """Send a request that has its own id and times, and return the pages of its reply."""
        arrived: asyncio.Queue[ReplyPage | Error] = asyncio.Queue()
        call = _Call(self.server, arrived.put_nowait, arrival)
        pages: list[ReplyPage] = []
        request = request._replace(args=self._completed(request.verb, request.args))
        try:
            call.submit(request, request.deadline_ms / 1_000 + GRACE_S)
            while isinstance(page := await arrived.get(), ReplyPage):
                pages.append(page)
                if page.last:
                    return pages
            raise page
        finally:
            call.abandon()

    def call_from_thread(
        self,
        verb: str,
        args: dict[str, Any],
        arrival: RequestArrival | None = None,
        timeout_s: float | None = None,
        take_items: TakeItems | None = None,
    ) -> Document:
        """Send a request from another thread, and block until its reply is complete. That thread
        converts the rows, so a long list does not occupy the event loop. ``take_items``: see
        `ControlClient.call`."""
        pages: SimpleQueue[ReplyPage | Error] = SimpleQueue()
        call = _Call(self.server, pages.put, arrival)
        items: list[Document] = []
        args = self._completed(verb, args)
        with suppress(RuntimeError):  # The loop has closed, after the server.
            self.server.loop.call_soon_threadsafe(call.start, verb, args, timeout_s)
        while not self.server.is_closed:
            with suppress(Empty):
                page = pages.get(timeout=WATCH_S)
                if isinstance(page, Error):
                    raise page
                if take_items is None:
                    items += items_of(page)
                else:
                    take_items(items_of(page))
                if page.last:
                    return document_of(page, items)
        raise daemon_stopped(self.node)

    async def query(self, command: Command | Direct, deadline_ms: int) -> Outcome:
        """Run a read of one page for the daemon itself, and return its outcome. The request is
        neither counted nor limited, and the caller must bound the wait."""
        results: asyncio.Queue[Outcome] = asyncio.Queue()
        caller = Caller(lambda _: None, take_outcome=results.put_nowait)
        self.server.submit_own(caller, command, boot_ms() + deadline_ms)
        return await results.get()

    def _completed(self, verb: str, args: dict[Any, Any]) -> dict[Any, Any]:
        if "request" not in args and VERBS[verb].takes_key:
            args = {**args, "request": os.urandom(REQUEST_ID_BYTES)}
        return {**args, ACTOR: self.by} if self.by and VERBS[verb].has_author else args


class _Call:
    """One request. Its methods run on the event loop. ``put`` gets its pages, or an Error."""

    def __init__(
        self,
        server: ControlServer,
        put: Callable[[ReplyPage | Error], None],
        arrival: RequestArrival | None,
    ) -> None:
        self._server = server
        self._put = put
        self._arrival = arrival
        self._caller: Caller | None = None
        """The client as the server knows it; None unless the request is pending."""
        self._timer: asyncio.TimerHandle | None = None

    def start(self, verb: str, args: dict[Any, Any], timeout_s: float | None) -> None:
        """Submit the request, with the times that `ControlClient.call` would give it."""
        arrival = self._arrival
        timeout_s = timeout_s or LONGER_TIMEOUTS_S.get(verb, ANSWER_S)
        if isinstance(wait_s := args.get("wait"), int):
            timeout_s += max(0, min(wait_s, JOURNAL_WAIT_S_MAX))
        if verb == "wait":
            timeout_s += GRACE_S
        now_ms = boot_ms()
        deadline_ms = int(daemon_s(timeout_s) * 1_000)
        first_ms, has_left = arrival or RequestArrival(now_ms)
        if arrival is None:
            until_ms = now_ms + deadline_ms
        elif has_left():
            until_ms = now_ms
        else:
            until_ms = None
        self.submit(ControlRequest(0, verb, args, deadline_ms, until_ms, first_ms), timeout_s)

    def submit(self, request: ControlRequest, timeout_s: float) -> None:
        """Submit the request as it is."""
        server = self._server
        if server.is_closed:
            self._put(daemon_stopped(server.node))
            return
        try:
            frame = checked_frame(request)
        except UsageError as error:
            self._put(usage_error(error))
            return
        self._caller = Caller(self._take, (self._arrival or RequestArrival(0)).has_client_left)
        server.submit(self._caller, frame)
        if self._caller is not None:
            self._watch(server.loop.time() + timeout_s)

    def abandon(self) -> None:
        """Stop waiting, if the request is pending."""
        if caller := self._end():
            self._server.abandon(caller)

    def _take(self, page: ReplyPage) -> None:
        if self._caller is not None:
            self._put(error_in(page) if page.kind == "Error" else page)
        if page.last:
            self._end()

    def _watch(self, until_s: float) -> None:
        loop = self._server.loop
        due_s = min(until_s, loop.time() + CLIENT_WATCH_S) if self._arrival else until_s
        self._timer = loop.call_at(due_s, self._check, until_s)

    def _check(self, until_s: float) -> None:
        has_left = self._arrival is not None and self._arrival.has_client_left()
        if has_left or self._server.loop.time() >= until_s:
            self._put(timed_out(self._server.node))
            self.abandon()
        else:
            self._watch(until_s)

    def _end(self) -> Caller | None:
        if self._timer is not None:
            self._timer.cancel()
        caller, self._caller = self._caller, None
        return caller
