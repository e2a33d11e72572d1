"""A small HTTP/1.1 server on the daemon's event loop.

Each connection has its own task, which serves its requests in order.
The owner of the server sees the head of a request first, and either answers at once or names an
`HttpRoute`. Only a request with a route gets a place in a pool (see `pools`), is asked for its
body, and has its body kept.

Invariants: no client input raises an exception here or causes unbounded memory growth; one turn of
the event loop processes one piece of one large body. When descriptors run out, accepting is
retried. An unexpected exception fails only that request (status 500) and its connection; only a
failure of the listener stops the server.
"""

import asyncio
import errno
import math
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import aclosing, nullcontext, suppress
from dataclasses import dataclass, replace
from functools import partial
from http import HTTPStatus
from typing import Final

from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.values.addresses import Address
from parkingd.system.descriptors import are_descriptors_scarce
from parkingd.system.request_errors import fail_request
from parkingd.web.http import exchange
from parkingd.web.http.channel import Channel, Tls
from parkingd.web.http.codings import Decoder
from parkingd.web.http.exchange import BODY_READ_BYTES, Exchange
from parkingd.web.http.listener import listen
from parkingd.web.http.messages import (
    CLOSE,
    TRY_AGAIN,
    BadRequest,
    Headers,
    Request,
    Response,
    refusal,
)
from parkingd.web.http.pools import LARGE_MAX, Busy, Client, ConnectionPool
from parkingd.web.http.rejections import Rejection, RejectionCause, bad_request, failed_handshake

UNIDENTIFIED_MAX: Final = 256
"""The maximum number of connections that have not sent a request yet, or whose last request had no
route."""

UNROUTED_PER_S: Final = 500
"""The rate limit for responses to requests without a route, such as those without a token."""

IDLE_S: Final = 90.0
"""The keep-alive timeout. Prometheus scrapes once a minute."""

SLOW_UPLOAD_S: Final = 2.0
"""Once the server has waited this long for an upload, the upload gives way to a new request in a
full pool. The time in which the upload waits for the server does not count."""

HALF_CLOSED_S: Final = 0.2
"""After the client's FIN, the response gets this long before the server checks whether the client
is still there."""

LINGER_S: Final = 5.0
DISCARDED_BYTES_MAX: Final = 128 * 1024 * 1024
"""The limits for discarding the rest of a refused request: the longest pause, and the most bytes.
Closing with unread input would reset the connection, and the client could lose the response."""

ACCEPT_PAUSE_S: Final = 0.5
"""The delay before accepting again, for example after descriptors ran out."""

ACCEPTED_PER_TURN: Final = 16

NO_LISTENER: Final = (errno.EBADF, errno.EINVAL, errno.ENOTSOCK)
"""Errors that mean the listener is unusable. Any other accept error is transient: an aborted
connection, or a shortage of descriptors or memory."""


@dataclass(frozen=True, slots=True)
class HttpRoute:
    """How to serve a request whose head was accepted."""

    pool: ConnectionPool
    answer: Callable[[Request], Awaitable[Response]]
    body_bytes_max: int = 0
    take_body: Callable[[bytes], None] | None = None
    """Receives the body in pieces. None: the body is collected in `Request.body`."""
    may_wait: bool = False
    """Whether the request changes nothing and may last long. It is then cancelled as soon as its
    client has gone."""
    is_large: bool = False
    """Whether the body or the response may take megabytes of memory."""
    too_large: Callable[[str], Response] | None = None
    """Builds the response to a body above the limit, from the reason. None: a line of text."""


def _as_text(failure: Failure) -> Response:
    if failure.code == ErrorCode.OVERLOADED:
        return refusal(HTTPStatus.SERVICE_UNAVAILABLE, failure.reason, TRY_AGAIN)
    return refusal(HTTPStatus.INTERNAL_SERVER_ERROR, failure.reason)


class HttpServer:
    """The HTTP server of one port. It binds its address on construction. Raises ConfigError if that
    fails."""

    def __init__(
        self,
        address: Address,
        route: Callable[[Request], HttpRoute | Response],
        ended: Callable[[asyncio.Task[None]], None],
        *,
        flag: str = "--ops",
        tls: Tls = None,
        headers: Headers = (),
        failed: Callable[[Failure], Response] = _as_text,
        rejected: Callable[[Rejection], None] = lambda _: None,
    ) -> None:
        """``route`` gets the head of each request. ``ended`` is called when the accept task ends.
        ``flag``: the option that enabled this server, for error messages. ``failed`` builds the
        response to a request that raised an exception or found its pool full. ``rejected`` learns
        of what the server rejects by itself. ``headers`` are added to every response."""
        self._listener = listen(address, flag)
        self.tls = tls
        """The TLS context of new connections."""
        self._flag = flag
        self._headers = headers
        self._failed = failed
        self._rejected = rejected
        self._route = route
        self._ended = ended
        self._unidentified = ConnectionPool(
            "unidentified clients", UNIDENTIFIED_MAX, UNROUTED_PER_S
        )
        self._uploading = asyncio.Lock()
        self._tasks: set[asyncio.Task[None]] = set()
        self._accepting: asyncio.Task[None] | None = None

    @property
    def port(self) -> int:
        """The port on which the server listens."""
        return int(self._listener.getsockname()[1])

    @property
    def clients(self) -> int:
        """The number of open connections."""
        return len(self._tasks)

    def start(self, loop: asyncio.AbstractEventLoop) -> None:
        """Start accepting connections."""
        self._accepting = loop.create_task(self._listen(loop), name="http")
        self._accepting.add_done_callback(self._ended)

    async def stop(self) -> None:
        """Stop accepting, close all connections and release the port."""
        tasks = set(self._tasks)
        if self._accepting is not None:
            tasks.add(self._accepting)
        for task in tasks:
            task.cancel()
        if tasks:
            await asyncio.wait(tasks)
        self._listener.close()

    # --- connections ---------------------------------------------------------------------

    async def _listen(self, loop: asyncio.AbstractEventLoop) -> None:
        """Have `_accept` called for new connections, and pause after an error. With
        ``loop.sock_accept``, each camera's message would wait for two more turns of the loop."""
        while True:
            failure: asyncio.Future[OSError] = loop.create_future()
            loop.add_reader(self._listener, self._accept, failure)
            try:
                error = await failure
            finally:
                loop.remove_reader(self._listener)
            if error.errno in NO_LISTENER:
                raise error
            await asyncio.sleep(ACCEPT_PAUSE_S)

    def _accept(self, failure: asyncio.Future[OSError]) -> None:
        for _ in range(ACCEPTED_PER_TURN):
            if failure.done():  # The listener has failed, or the server is stopping.
                return
            try:
                accepted, (host, *_) = self._listener.accept()
            except BlockingIOError:
                return
            except OSError as error:
                failure.set_result(error)
            else:
                self._begin(Client(Channel(accepted, self.tls), host))

    def _begin(self, client: Client) -> None:
        # The connections of the last two turns may not have been read yet.
        is_crowded = len(self._unidentified.clients) > 2 * ACCEPTED_PER_TURN
        if is_crowded and are_descriptors_scarce():
            self._unidentified.close_one()
        self._unidentified.force(client)
        client.task = asyncio.create_task(self._serve(client), name="http client")
        client.task.add_done_callback(partial(self._client_ended, client))
        self._tasks.add(client.task)

    def _client_ended(self, client: Client, task: asyncio.Task[None]) -> None:
        client.channel.socket.close()
        client.move(None)
        del client.task  # A cancelled task refers to its frames, and so to its buffers.
        self._tasks.discard(task)
        if not task.cancelled() and isinstance(error := task.exception(), Exception):
            fail_request(self._flag, error)  # A part of the response may have been sent.

    async def _serve(self, client: Client) -> None:
        with suppress(OSError):  # The client disconnected, timed out, or failed the handshake.
            await self._open(client)
            current = Exchange(client.channel, b"", self._headers)
            wait_s = exchange.HEAD_S
            while await self._serve_request(client, current, wait_s):
                client.is_idle = True
                client.is_large = False
                current = Exchange(client.channel, current.rest, self._headers)
                wait_s = IDLE_S
                await asyncio.sleep(0)
            self._unidentified.force(client)
            await self._linger(client.channel)

    async def _open(self, client: Client) -> None:
        try:
            async with asyncio.timeout(exchange.HEAD_S):
                await client.channel.open()
        except OSError as error:
            if rejection := failed_handshake(client.host, client.channel.opening, error):
                self._rejected(rejection)
            raise

    async def _linger(self, channel: Channel) -> None:
        """Lingering close: send EOF, then discard whatever the client still sends."""
        await channel.end_writing()
        left = DISCARDED_BYTES_MAX
        while left > 0:
            async with asyncio.timeout(LINGER_S):
                if not (size := await channel.discard(BODY_READ_BYTES)):
                    return
            left -= size
            await self._take_turn()

    async def _take_turn(self) -> None:
        """Yield to the event loop, and wait until every other large upload has processed one
        piece."""
        async with self._uploading:
            await asyncio.sleep(0)

    # --- requests ------------------------------------------------------------------------

    async def _serve_request(self, client: Client, current: Exchange, wait_s: float) -> bool:
        """Serve one request. True if the connection can carry another."""
        request = None
        try:
            if (request := await current.read_head(wait_s, client.host)) is None:
                return False
            client.is_new = client.is_idle = False
            route = self._admit(client, request)
            if isinstance(route, Response):
                return await self._refuse(client, current, request, route)
            await route.pool.pacer.wait()
            body = await self._read_body(client, current, request, route)
        except BadRequest as error:
            opening = client.channel.opening if client.is_new and self.tls is None else b""
            self._rejected(bad_request(client.host, opening, request, error))
            await current.respond(error.response)
            return False
        request = replace(request, body=body, arrival=client.channel.socket.take_arrival())
        if not route.may_wait:
            await self._answer(current, route, request)
            return current.is_reusable
        watching = asyncio.create_task(_close_when_gone(client, current))
        try:
            await self._answer(current, route, request)
        finally:
            client.is_idle = True
            watching.cancel()
            await asyncio.wait([watching])  # It must have left the socket before anyone else reads.
        client.expendable_from_s = math.inf
        return current.is_reusable

    def _admit(self, client: Client, request: Request) -> HttpRoute | Response:
        """Route the request, and count its connection against the limit of the route's class of
        clients (`ConnectionPool`). Returns a response instead if the request is refused or answered
        at once."""
        try:
            route = self._route(request)
        except Exception as error:  # noqa: BLE001 - see `request_errors`
            return self._failed(fail_request(self._flag, error))
        if isinstance(route, Response):
            return route
        if (request.body_length or 0) > route.body_bytes_max:
            large = _too_large(route)
            self._rejected(bad_request(client.host, b"", request, large))
            return large.response
        pool = route.pool
        if route.is_large and pool.large_count >= LARGE_MAX:
            return self._overloaded(f"this port is serving {LARGE_MAX} long lists")
        if not pool.admit(client, self._unidentified):
            reason = f"this port is serving {pool.connections_max} {pool.name}"
            self._rejected(Rejection(client.host, RejectionCause.OVERLOADED, request, reason))
            return self._overloaded(reason)
        client.is_large = route.is_large
        return route

    def _overloaded(self, reason: str) -> Response:
        return self._failed(Failure(ErrorCode.OVERLOADED, reason, "try again in a moment"))

    async def _refuse(
        self, client: Client, current: Exchange, request: Request, response: Response
    ) -> bool:
        """Answer without reading the body, then skip it. A camera that was asked for its password
        repeats its message on the same connection."""
        self._unidentified.force(client)
        await self._unidentified.pacer.wait()
        length = request.body_length
        if (length is None or length > DISCARDED_BYTES_MAX) and CLOSE not in response.headers:
            response = replace(response, headers=(*response.headers, CLOSE))
        await current.respond(response)
        if not current.is_reusable:
            return False
        try:
            async for _ in current.read_body():
                await self._take_turn()
        except BadRequest:
            return False
        client.channel.socket.take_arrival()
        return True

    async def _read_body(
        self, client: Client, current: Exchange, request: Request, route: HttpRoute
    ) -> bytes:
        """Read and decode the body. The result is empty if `HttpRoute.take_body` receives the
        pieces. Raises BadRequest."""
        if not current.is_body_pending:
            return b""
        body, size = bytearray(), 0
        take = route.take_body or body.extend
        decoder = Decoder(request.headers.get("content-encoding", ""))
        clock = asyncio.get_running_loop().time
        client.expendable_from_s = clock() + SLOW_UPLOAD_S
        try:
            async with aclosing(_decoded(current, decoder)) as pieces:
                async for piece in pieces:
                    left_s = client.expendable_from_s - clock()
                    client.expendable_from_s = math.inf  # The wait for the server does not count.
                    if size and route.take_body is not None:
                        await self._take_turn()
                    elif size:
                        await asyncio.sleep(0)
                    size += len(piece) or 1  # Input that decodes to nothing must end, too.
                    if size > route.body_bytes_max:
                        raise _too_large(route)
                    take(piece)
                    client.expendable_from_s = clock() + left_s
        finally:
            client.expendable_from_s = math.inf
        return bytes(body)

    async def _answer(self, current: Exchange, route: HttpRoute, request: Request) -> None:
        try:
            async with route.pool.large_turns if route.is_large else nullcontext():
                await current.respond(await self._response(route, request))
        except Busy as error:
            await current.respond(self._overloaded(str(error)))

    async def _response(self, route: HttpRoute, request: Request) -> Response:
        try:
            return await route.answer(request)
        except Busy:
            raise
        except Exception as error:  # noqa: BLE001 - see `request_errors`
            return self._failed(fail_request(self._flag, error))


async def _decoded(current: Exchange, decoder: Decoder) -> AsyncGenerator[bytes]:
    """The pieces of the decoded body: at least one for each piece that was received."""
    async with aclosing(current.read_body()) as received:
        async for data in received:
            pieces = decoder.pieces(data)
            yield next(pieces, b"")
            for piece in pieces:
                yield piece
    decoder.finish()


async def _close_when_gone(client: Client, current: Exchange) -> None:
    with suppress(OSError):
        await current.wait_for_end_of_input()
        client.expendable_from_s = -math.inf
        await asyncio.sleep(HALF_CLOSED_S)
        await current.wait_until_gone()
    client.close()


def _too_large(route: HttpRoute) -> BadRequest:
    reason = f"the body exceeds {route.body_bytes_max} bytes"
    error = BadRequest(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, reason)
    if route.too_large is not None:
        error.response = route.too_large(reason)
    return error
