"""A small HTTP/1.1 server on the daemon's event loop, with limits on size, time and clients.

h11 does the parsing and framing; this module does the I/O. One task accepts connections. Each
connection has its own task, which reads a request, calls `answer` and writes the response, for as
long as the client keeps the connection alive. Pipelined requests are served in order, yielding to
other tasks in between.

Beyond `CLIENTS_MAX` connections, the least recently active one is evicted. A client that sends its
request promptly is served within milliseconds, so idle or slow clients cannot starve a probe, and
no client has to wait for their timeouts.

Request bodies, and methods other than GET and HEAD, are accepted only if ``body_limit`` is given.

Invariants: no client input raises an exception here or causes unbounded memory growth; a client
that is slow to send or to read is disconnected. When descriptors run out, accepting is retried. An
unexpected exception fails only that request (status 500) and its connection; only a failure of the
listener stops the server.

Source: RFC 9112.
"""

from __future__ import annotations

import asyncio
import errno
import os
import re
import socket
import ssl
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from contextlib import aclosing
from dataclasses import dataclass, field, replace
from email.utils import formatdate
from functools import partial
from http import HTTPStatus
from typing import Final

import h11

from parkingd.adapters.ops.arrival import Arrival, TimedSocket, arrival_now
from parkingd.adapters.request_errors import fail_request
from parkingd.errors import ConfigError
from parkingd.protocol.api.outcomes import Failure
from parkingd.protocol.wire.messages import Address

CLIENTS_MAX: Final = 16
"""Concurrent connections: a few probes, two Prometheus servers and a browser."""

BACKLOG: Final = 128
"""The length of the kernel's accept queue. If it is full, a client retries only after a second."""

HEAD_BYTES_MAX: Final = 8 * 1024
"""The buffer limit for an incomplete request head. A probe sends 200 bytes; a browser sends 1 KiB,
or more with the cookies of other services on the same host."""

READ_BYTES: Final = 4 * 1024
HEAD_S: Final = 2.0
"""The timeout for a request head from its first byte, and for a connection's first request."""

BODY_S: Final = 5.0
"""The timeout for a request body, counted from the end of the head."""

IDLE_S: Final = 90.0
"""The keep-alive timeout. Prometheus scrapes once a minute."""

WRITE_S: Final = 5.0
"""The timeout for writing a response."""

LINGER_S: Final = 1.0
LINGER_BYTES_MAX: Final = 64 * 1024
"""Limits of the lingering close, which discards input after the last response. Closing with unread
input would reset the connection, and the client could lose the response."""

_QUOTED: Final = re.compile(r""":? (bytearray\()?b['"].*""", re.DOTALL)
"""Matches the repr of the offending bytes at the end of an h11 error message."""

ACCEPT_PAUSE_S: Final = 0.5
"""The delay before accepting again, for example after descriptors ran out."""

NO_LISTENER: Final = (errno.EBADF, errno.EINVAL, errno.ENOTSOCK)
"""Errors that mean the listener is unusable. Any other accept error is transient: an aborted
connection, or a shortage of descriptors or memory."""

ANY_IPV6: Final = "::"
METHODS: Final = ("GET", "HEAD")
CLOSE: Final = ("Connection", "close")
TEXT: Final = "text/plain; charset=utf-8"


@dataclass(frozen=True, slots=True)
class Response:
    """An HTTP response."""

    status: int
    body: bytes
    content_type: str = TEXT
    headers: tuple[tuple[str, str], ...] = ()
    stream: AsyncGenerator[bytes, None] | None = None
    """Chunks that are streamed after the body, without a limit on the duration."""


@dataclass(frozen=True, slots=True)
class Request:
    """An HTTP request."""

    method: str
    target: str
    """Path and query as they were sent."""
    headers: Mapping[str, str]
    """The headers, keyed by lower-case name."""
    body: bytes = b""
    has_body: bool = False
    """Whether the request has a body, even if this server accepts none."""
    arrival: Arrival = field(default_factory=arrival_now, compare=False)


@dataclass(frozen=True, slots=True)
class BodyLimit:
    """The size limit and the timeout for a request body."""

    bytes_max: int
    seconds: float = BODY_S
    is_kept: bool = True
    """Whether the handler gets the body. Otherwise the body is read and discarded, so that the
    client receives a response instead of a connection reset."""


Answer = Callable[[Request], Awaitable[Response]]
"""A request handler. For HEAD, the server omits the body of the response."""


class HttpServer:
    """Binds its address on construction. Raises ConfigError if that fails."""

    def __init__(
        self,
        address: Address,
        answer: Answer,
        ended: Callable[[asyncio.Task[None]], None],
        *,
        flag: str = "--ops",
        clients_max: int = CLIENTS_MAX,
        body_limit: Callable[[Request], BodyLimit] | None = None,
        tls: ssl.SSLContext | None = None,
        failed: Callable[[Failure], Response] = lambda failure: _refusal(500, failure.reason),
    ) -> None:
        """``ended`` is called when the accept task ends. ``failed`` builds the response to a
        request that raised an exception. ``flag``: the option that enabled this server, for error
        messages. ``body_limit``: returns the body limits for a request head; None: bodies are
        rejected, and only GET and HEAD are served."""
        self._listener = listen(address, flag)
        self._clients_max = clients_max
        self._body_limit = body_limit
        self._tls = tls
        self._flag = flag
        self._failed = failed
        self._answer = answer
        self._ended = ended
        self._clients: dict[asyncio.Task[None], float] = {}
        """Connection task -> the loop time of its client's last activity."""
        self._accepting: asyncio.Task[None] | None = None

    @property
    def port(self) -> int:
        """The port on which the server listens."""
        return int(self._listener.getsockname()[1])

    @property
    def clients(self) -> int:
        """The number of open connections."""
        return len(self._clients)

    def start(self, loop: asyncio.AbstractEventLoop) -> None:
        """Start accepting connections."""
        self._accepting = loop.create_task(self._accept(loop), name="ops")
        self._accepting.add_done_callback(self._ended)

    async def stop(self) -> None:
        """Stop accepting, close all connections and release the port."""
        tasks = set(self._clients)
        if self._accepting is not None:
            tasks.add(self._accepting)
        for task in tasks:
            task.cancel()
        if tasks:
            await asyncio.wait(tasks)
        self._listener.close()

    # --- connections ---------------------------------------------------------------------

    async def _accept(self, loop: asyncio.AbstractEventLoop) -> None:
        while True:
            try:
                accepted, _ = await loop.sock_accept(self._listener)
            except OSError as error:
                if error.errno in NO_LISTENER:
                    raise
                await asyncio.sleep(ACCEPT_PAUSE_S)
                continue
            connection = TimedSocket(accepted, is_tls=self._tls is not None)
            if len(self._clients) >= self._clients_max:
                idlest = min(self._clients, key=self._clients.__getitem__)
                del self._clients[idlest]
                idlest.cancel()
            client = loop.create_task(self._serve(connection), name="ops client")
            self._clients[client] = loop.time()
            client.add_done_callback(partial(self._client_ended, connection))
            await asyncio.sleep(0)

    def _client_ended(self, connection: socket.socket, client: asyncio.Task[None]) -> None:
        connection.close()
        self._clients.pop(client, None)
        if not client.cancelled() and isinstance(error := client.exception(), Exception):
            fail_request(self._flag, error)  # A part of the response may have been sent.

    def _note_activity(self) -> None:
        """Record activity by the client of the current task, which defers its eviction."""
        client = asyncio.current_task()
        if client in self._clients:
            self._clients[client] = asyncio.get_running_loop().time()

    async def _serve(self, connection: TimedSocket) -> None:
        try:
            reader, writer = await _opened(connection, self._tls)
        except (OSError, TimeoutError):
            return  # The client closed the connection at once, or the TLS handshake failed.
        writer.transport.set_write_buffer_limits(high=0)  # So `drain` waits for an empty buffer.
        try:
            await self._serve_requests(connection, reader, writer)
            await _linger(reader, writer)
        except (OSError, TimeoutError):
            return  # The client disconnected or timed out.
        finally:
            writer.transport.abort()

    async def _serve_requests(
        self, connection: TimedSocket, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        """Serve requests until either side closes. Raises OSError or TimeoutError."""
        wire = h11.Connection(h11.SERVER, max_incomplete_event_size=HEAD_BYTES_MAX)
        wait_s = HEAD_S
        while True:
            request = None
            try:
                if (request := await _next_request(wire, reader, wait_s)) is None:
                    return
                if request.has_body and self._body_limit is not None:
                    request = await _with_body(
                        wire, request, reader, writer, self._body_limit(request)
                    )
                self._note_activity()
                response = await self._respond(replace(request, arrival=connection.take_arrival()))
            except h11.RemoteProtocolError as error:
                response = _refusal(error.error_status_hint, _QUOTED.sub("", str(error)))
            except Exception as error:
                if writer.is_closing():
                    raise OSError("the client has closed the connection") from error
                response = self._failed(fail_request(self._flag, error))
            is_head = request is not None and request.method == "HEAD"
            await _write(wire, writer, response, is_head=is_head)
            if response.stream is not None and not is_head:
                await self._stream(wire, writer, response.stream)
            self._note_activity()
            if wire.our_state is not h11.DONE or wire.their_state is not h11.DONE:
                return
            wire.start_next_cycle()
            wait_s = HEAD_S if wire.trailing_data[0] else IDLE_S
            await asyncio.sleep(0)

    async def _stream(
        self,
        wire: h11.Connection,
        writer: asyncio.StreamWriter,
        pieces: AsyncGenerator[bytes, None],
    ) -> None:
        async with aclosing(pieces):
            async for piece in pieces:
                await _send(wire, writer, h11.Data(data=piece))
                self._note_activity()
        await _send(wire, writer, h11.EndOfMessage())

    async def _respond(self, request: Request) -> Response:
        if self._body_limit is not None:
            return await self._answer(request)
        if request.method not in METHODS:
            allow = (("Allow", ", ".join(METHODS)), CLOSE)
            return _refusal(HTTPStatus.METHOD_NOT_ALLOWED, "only GET and HEAD", allow)
        if request.has_body:
            return _refusal(HTTPStatus.BAD_REQUEST, "request bodies are not accepted", (CLOSE,))
        return await self._answer(request)


async def _opened(
    connection: socket.socket, tls: ssl.SSLContext | None
) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """The streams of an accepted connection, after the TLS handshake if TLS is enabled."""
    if tls is None:
        return await asyncio.open_connection(sock=connection, limit=READ_BYTES)
    loop = asyncio.get_running_loop()
    reader = asyncio.StreamReader(READ_BYTES, loop)
    protocol = asyncio.StreamReaderProtocol(reader, loop=loop)
    transport, _ = await loop.connect_accepted_socket(
        lambda: protocol, connection, ssl=tls, ssl_handshake_timeout=HEAD_S
    )
    return reader, asyncio.StreamWriter(transport, protocol, reader, loop)


async def _next_request(
    wire: h11.Connection, reader: asyncio.StreamReader, wait_s: float
) -> Request | None:
    """The next request head; None if the client closed the connection or stayed idle.

    Raises RemoteProtocolError if the head is malformed or times out.
    """
    has_begun = bool(wire.trailing_data[0])
    try:
        async with asyncio.timeout(wait_s) as limit:
            while (event := wire.next_event()) is h11.NEED_DATA:
                data = await reader.read(READ_BYTES)
                if data and not has_begun:
                    has_begun = True
                    limit.reschedule(asyncio.get_running_loop().time() + HEAD_S)
                wire.receive_data(data)
    except TimeoutError:
        if not has_begun:
            return None
        late = f"the request did not arrive within {HEAD_S:g} s"
        raise h11.RemoteProtocolError(late, HTTPStatus.REQUEST_TIMEOUT) from None
    if not isinstance(event, h11.Request):
        return None
    headers: dict[str, str] = {}
    for name, value in event.headers:
        key, text = name.decode("ascii"), value.decode("latin-1")
        headers[key] = f"{headers[key]}, {text}" if key in headers else text
    has_body = headers.get("content-length", "0").strip("0") != "" or "transfer-encoding" in headers
    if not has_body:
        wire.next_event()  # The end of the message.
    return Request(
        event.method.decode("ascii"), event.target.decode("ascii"), headers, has_body=has_body
    )


async def _with_body(
    wire: h11.Connection,
    request: Request,
    reader: asyncio.StreamReader,
    writer: asyncio.StreamWriter,
    body_limit: BodyLimit,
) -> Request:
    """The request with its body. Raises RemoteProtocolError if the body is too large or slow."""
    if wire.they_are_waiting_for_100_continue:
        writer.write(wire.send(h11.InformationalResponse(status_code=100, headers=[])) or b"")
    body, size = bytearray(), 0
    try:
        async with asyncio.timeout(body_limit.seconds):
            while not isinstance(event := wire.next_event(), h11.EndOfMessage):
                if event is h11.NEED_DATA:
                    wire.receive_data(await reader.read(READ_BYTES))
                elif isinstance(event, h11.Data):
                    size += len(event.data)
                    if body_limit.is_kept:
                        body += event.data
                if size > body_limit.bytes_max:
                    large = f"the body exceeds {body_limit.bytes_max} bytes"
                    raise h11.RemoteProtocolError(large, HTTPStatus.REQUEST_ENTITY_TOO_LARGE)
    except TimeoutError:
        late = f"the body did not arrive within {body_limit.seconds:g} s"
        raise h11.RemoteProtocolError(late, HTTPStatus.REQUEST_TIMEOUT) from None
    return replace(request, body=bytes(body))


def _refusal(status: int, what: str, headers: tuple[tuple[str, str], ...] = (CLOSE,)) -> Response:
    text = f"{status} {HTTPStatus(status).phrase}: {what}\n"
    return Response(status, text.encode("utf-8", "backslashreplace"), headers=headers)


async def _write(
    wire: h11.Connection, writer: asyncio.StreamWriter, response: Response, *, is_head: bool
) -> None:
    headers = [
        ("Date", formatdate(usegmt=True)),
        ("Content-Type", response.content_type),
        ("Cache-Control", "no-store"),
        ("X-Content-Type-Options", "nosniff"),
        *response.headers,
    ]
    if response.stream is None:
        headers.append(("Content-Length", str(len(response.body))))
    reason = HTTPStatus(response.status).phrase
    head = h11.Response(status_code=response.status, headers=headers, reason=reason)
    events = [head, *([] if is_head else [h11.Data(data=response.body)])]
    if response.stream is None or is_head:
        events.append(h11.EndOfMessage())
    await _send(wire, writer, *events)


async def _send(wire: h11.Connection, writer: asyncio.StreamWriter, *events: h11.Event) -> None:
    """Write these events and wait until the write buffer has drained."""
    writer.write(b"".join(wire.send(event) or b"" for event in events))
    async with asyncio.timeout(WRITE_S):
        await writer.drain()


async def _linger(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Lingering close: send EOF, then discard whatever the client still sends."""
    if not writer.can_write_eof():
        writer.close()  # TLS has no half-close; this sends close_notify.
        async with asyncio.timeout(LINGER_S):
            await writer.wait_closed()
        return
    writer.write_eof()
    left = LINGER_BYTES_MAX
    async with asyncio.timeout(LINGER_S):
        while left > 0 and (data := await reader.read(READ_BYTES)):
            left -= len(data)


def listen(address: Address, flag: str = "--ops") -> socket.socket:
    """A non-blocking listening socket. Raises ConfigError if the address cannot be bound."""
    is_ipv6 = ":" in address.host
    try:
        listener = socket.create_server(
            (address.host, address.port),
            family=socket.AF_INET6 if is_ipv6 else socket.AF_INET,
            backlog=BACKLOG,
            dualstack_ipv6=address.host == ANY_IPV6 and socket.has_dualstack_ipv6(),
        )
    except OSError as error:
        if error.errno == errno.EADDRINUSE:
            raise ConfigError(
                f"port {address.port} of {flag} is in use",
                "give another one, or end the program that uses it",
            ) from error
        raise ConfigError(
            f"cannot listen on {address} ({flag}): {os.strerror(error.errno or 0)}",
            "give an address of this machine and a port that may be used",
        ) from error
    listener.setblocking(False)
    return listener
