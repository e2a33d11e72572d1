"""The ops port on a real socket, backed by an echo handler or by a scripted node."""

import asyncio
import socket
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import count
from types import SimpleNamespace

from parkingd.carpark.api.commands import ReadCounts, ReadJournal
from parkingd.core.time.ids import Now
from parkingd.peers.transport.counters import Counters
from parkingd.protocol.api.effects import Effects
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import Message, Sender
from parkingd.storage.backup.daily_backups import DailyBackups
from parkingd.web.http.messages import Request, Response
from parkingd.web.http.server import HttpServer
from parkingd.web.ops.capacity import Router
from parkingd.web.ops.routes import Routes
from parkingd.web.ops.scrape import DaemonView, MetricsInput
from parkingd.web.ops.service import OpsService
from tests.support.polling import TIMEOUT_S
from tests.support.scripted import Box

ANY_PORT = Address("127.0.0.1", 0)
BIG = b"x" * 24 * 1024 * 1024
"""More than the send and receive buffers of a connection hold together."""


async def answer(request: Request) -> Response:
    """Echo the request target. ``/big`` returns a large body, and ``/later`` is slow."""
    target = request.target
    if target == "/later":
        await asyncio.sleep(0.05)
    return Response(200, BIG if target == "/big" else f"{target}\n".encode())


class Running:
    """A server in a thread of its own."""

    def __init__(self, make: Callable[[Callable[[asyncio.Task[None]], None]], HttpServer]) -> None:
        self.failures: list[BaseException] = []
        self.server = make(self._ended)
        self.port = self.server.port
        self._loop = asyncio.new_event_loop()
        self._loop.set_exception_handler(self._failed)
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def _run(self) -> None:
        asyncio.set_event_loop(self._loop)
        self.server.start(self._loop)
        self._loop.run_forever()
        self._loop.close()

    def _ended(self, task: asyncio.Task[None]) -> None:
        if not task.cancelled() and (error := task.exception()) is not None:
            self.failures.append(error)

    def _failed(self, loop: asyncio.AbstractEventLoop, context: dict[str, object]) -> None:
        error = context.get("exception")
        self.failures.append(
            error if isinstance(error, BaseException) else AssertionError(str(context))
        )

    def stop(self) -> None:
        """Stop the server as the daemon does, and assert that no task failed."""
        if self._loop.is_closed():
            return
        stopping = asyncio.run_coroutine_threadsafe(self.server.stop(), self._loop)
        stopping.result(TIMEOUT_S)
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join(TIMEOUT_S)
        assert not self._thread.is_alive()
        assert self.failures == []

    def connect(self) -> Client:
        return Client(self.port)

    def get(self, target: str, method: str = "GET", *headers: str) -> Reply:
        """One request on a connection of its own."""
        with self.connect() as client:
            client.ask(target, method, *headers)
            return client.reply(is_head=method == "HEAD")


class Reply:
    """A parsed HTTP response."""

    def __init__(self, head: bytes, body: bytes) -> None:
        line, *rows = head.decode("ascii").split("\r\n")
        self.version, status, self.phrase = line.split(" ", 2)
        self.status = int(status)
        self.headers = dict(row.lower().split(": ", 1) for row in rows)
        self.body = body

    @property
    def text(self) -> str:
        return self.body.decode()


class Client:
    """A minimal HTTP client on a raw socket."""

    def __init__(self, port: int, host: str = "127.0.0.1") -> None:
        self.socket = socket.create_connection((host, port), timeout=TIMEOUT_S)
        self._read = bytearray()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def send(self, data: bytes) -> None:
        self.socket.sendall(data)

    def ask(self, target: str, method: str = "GET", *headers: str) -> None:
        """Send a complete request."""
        lines = [f"{method} {target} HTTP/1.1", "Host: gary", *headers, "", ""]
        self.send("\r\n".join(lines).encode())

    def _more(self) -> None:
        data = self.socket.recv(65_536)
        if not data:
            raise EOFError
        self._read += data

    def reply(self, *, is_head: bool = False) -> Reply:
        """The next response. Raises EOFError if the server closes before it is complete."""
        while b"\r\n\r\n" not in self._read:
            self._more()
        head, _, self._read = self._read.partition(b"\r\n\r\n")
        reply = Reply(bytes(head), b"")
        size = (
            0
            if is_head
            else int(reply.headers["content-length"])
            if reply.status not in (100, 204)
            else 0
        )
        while len(self._read) < size:
            self._more()
        reply.body = bytes(self._read[:size])
        del self._read[:size]
        return reply

    def reply_to(self, target: str) -> Reply:
        """Send a GET and return its response."""
        self.ask(target)
        return self.reply()

    def is_closed(self) -> bool:
        """Whether the server closes the connection without sending more data."""
        if self._read:
            return False
        try:
            return self.socket.recv(1) == b""
        except ConnectionResetError:
            return True


@contextmanager
def running() -> Iterator[Running]:
    """A running server with `answer` as its handler."""
    server = Running(lambda ended: HttpServer(ANY_PORT, Router(answer).route, ended))
    try:
        yield server
    finally:
        server.stop()


class OpsOnStage:
    """The ops port of one scripted node, wired up as the daemon does it."""

    def __init__(self, box: Box) -> None:
        self.box = box
        self.ticked_ms: int | None = None
        """The time of the last timer tick; None: now."""
        self.network = Counters()
        self.backups: DailyBackups | None = None
        self._handles = count(1_000_000)
        self._pending = {}
        calls = SimpleNamespace(node=box.name, query=self._query)
        self.service = OpsService(calls, ANY_PORT, daemon=self._view, ended=lambda _: None)
        self._tap()

    def _tap(self) -> None:
        node, service = self.box.node, self.service
        take_effects, receive = node.take_effects, node.receive

        def watched() -> Effects:
            effects = take_effects()
            service.tally.count_effects(effects, self._pending.__contains__)
            service.tally.count_lines(node.own_lines(effects.occurrences))
            for reply in effects.replies:
                if reply.handle in self._pending:
                    self._pending.pop(reply.handle).put_nowait(reply.outcome)
            return effects

        def heard(sender: Sender, message: Message, now: Now) -> None:
            service.tally.count_message(message)
            receive(sender, message, now)

        tick = node.tick

        def ticked(now: Now) -> None:
            tick(now)
            service.tally.count_tick(0, node.members)

        node.tick = ticked  # type: ignore[method-assign]
        node.take_effects = watched  # type: ignore[method-assign]
        node.receive = heard  # type: ignore[method-assign]

    async def _query(self, command, deadline_ms):
        """The node has an empty journal, and no counts."""
        if isinstance(command, ReadJournal):
            return {"items": [], "next": 0, "missed": 0, "last": 0, "journal": "0a"}
        if isinstance(command, ReadCounts):
            return Failure(ErrorCode.STORAGE_FAILED, "none", "")
        handle, now = next(self._handles), self.box.now
        outcomes = self._pending[handle] = asyncio.Queue()
        self.box.node.submit(handle, command, now.mono_ms + deadline_ms, now)
        self.box.take()
        return await outcomes.get()

    def _view(self) -> DaemonView:
        now = self.box.now
        return DaemonView(
            node=self.box.node,
            now=now,
            ticked_ms=now.mono_ms if self.ticked_ms is None else self.ticked_ms,
            is_discovered=True,
            started_s=1_234.0,
            network=self.network,
            control=Counter(requests=3),
            certificate_expiries_s={"api_cert": 2_000_000_000},
            backups=self.backups,
        )

    def __enter__(self) -> OpsOnStage:
        return self

    def __exit__(self, *_: object) -> None:
        asyncio.run(self.service.stop())

    def scrape(self) -> MetricsInput:
        """The input of a scrape."""
        return asyncio.run(self.service.scrape())

    def get(self, target: str) -> Response:
        """The response to a GET, bypassing the socket."""
        return asyncio.run(Routes(self.service).answer(Request("GET", target, {})))
