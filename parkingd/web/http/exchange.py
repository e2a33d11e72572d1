"""One request and its response on a channel. h11 does the parsing and framing.

The timeouts are generous, for slow devices. They do not protect other clients: `pools` does.

Source: RFC 9112.
"""

import asyncio
import re
from collections.abc import AsyncGenerator
from contextlib import aclosing
from email.utils import formatdate
from http import HTTPStatus
from typing import Final

import h11

from parkingd.web.http import channel
from parkingd.web.http.messages import CLOSE, BadRequest, Headers, Request, Response

HEAD_BYTES_MAX: Final = 16 * 1024
"""The buffer limit for an incomplete request head. A probe sends 200 bytes; a browser sends 1 KiB,
or more with the cookies of other services on the same host."""

HEAD_READ_BYTES: Final = 4 * 1024
BODY_READ_BYTES: Final = 32 * 1024

HEAD_S: Final = 20.0
"""The timeout for a request head from its first byte, and for a connection's first byte."""

BODY_BYTES_PER_S_MIN: Final = 10
"""The minimum speed of an upload. A body may take `channel.PAUSE_S`, and one second more for this
many bytes."""

_STATUS_LINE_START: Final = b"HTTP/1.1 "
_ABSOLUTE: Final = re.compile(r"\Ahttps?://[^/?]*/?", re.IGNORECASE)
_QUOTED: Final = re.compile(r""":? (bytearray\()?b['"].*""", re.DOTALL)
"""Matches the repr of the offending bytes at the end of an h11 error message."""


class Exchange:
    """Reads one request and sends its response. Reading raises BadRequest, and all methods raise
    OSError."""

    def __init__(self, connection: channel.Channel, received: bytes, headers: Headers = ()) -> None:
        """``received``: what the client sent after its previous request. ``headers`` are added to
        the response."""
        self._channel = connection
        self._headers = headers
        self._wire = h11.Connection(h11.SERVER, max_incomplete_event_size=HEAD_BYTES_MAX)
        self._received = received
        self._is_head = False
        self._must_close = False
        self._sent_ahead = 0
        self._padding: bytes | None = None
        """The bytes that may be sent to test whether the client is still there
        (`Response.padding`); None until the head of the response has been sent."""
        self._writing = asyncio.Lock()

    @property
    def is_body_pending(self) -> bool:
        """Whether a part of the request's body has not been read."""
        return self._wire.their_state is h11.SEND_BODY

    @property
    def is_reusable(self) -> bool:
        """Whether the response is complete and allows a further request."""
        return self._wire.our_state is h11.DONE

    @property
    def rest(self) -> bytes:
        """What the client has sent after this request."""
        return self._wire.trailing_data[0]

    # --- the request ---------------------------------------------------------------------

    async def read_head(self, wait_s: float, host: str = "") -> Request | None:
        """The request without its body; None if the client closes or sends nothing in time."""
        data, self._received = self._received, b""
        try:
            async with asyncio.timeout(wait_s):
                # Some clients send an empty line after a body (RFC 9112, 2.2).
                while not (data := data.lstrip(b"\r\n")):
                    if not (data := await self._channel.read(HEAD_READ_BYTES)):
                        return None
                    if data.isspace():
                        await asyncio.sleep(0)
        except TimeoutError:
            return None
        self._wire.receive_data(data)
        try:
            async with asyncio.timeout(HEAD_S):
                while not isinstance(event := self._next_event(), h11.Request):
                    self._wire.receive_data(await self._channel.read(HEAD_READ_BYTES))
        except TimeoutError:
            late = f"the request did not arrive within {HEAD_S:g} s"
            raise BadRequest(HTTPStatus.REQUEST_TIMEOUT, late) from None
        return self._request(event, host)

    def _request(self, head: h11.Request, host: str) -> Request:
        self._is_head = head.method == b"HEAD"
        if not head.http_version.startswith(b"1."):
            raise BadRequest(HTTPStatus.HTTP_VERSION_NOT_SUPPORTED, "only HTTP/1.0 and HTTP/1.1")
        headers: dict[str, str] = {}
        for name, value in head.headers:
            key, text = name.decode("ascii"), value.decode("latin-1")
            headers[key] = f"{headers[key]}, {text}" if key in headers else text
        if headers.get("expect", "").lower() not in ("", "100-continue"):
            raise BadRequest(HTTPStatus.EXPECTATION_FAILED, "only 100-continue can be expected")
        if len(headers.get("content-length", "")) > 20:
            raise BadRequest(HTTPStatus.BAD_REQUEST, "bad Content-Length")
        # A proxy may have framed such a request by the other header (RFC 9112, 6.1).
        self._must_close = "content-length" in headers and "transfer-encoding" in headers
        target = _ABSOLUTE.sub("/", head.target.decode("ascii"))
        method, is_private = head.method.decode("ascii"), self._channel.is_private
        request = Request(
            method,
            target,
            headers,
            host=host,
            is_private=is_private,
            local_host=self._channel.local_host,
        )
        if request.body_length == 0:
            self._next_event()  # The end of the message.
        return request

    async def read_body(self) -> AsyncGenerator[bytes]:
        """The pieces of the body. A client that waits for permission to send it gets that now."""
        if self._wire.they_are_waiting_for_100_continue:
            go_on = h11.InformationalResponse(status_code=100, headers=[], reason="Continue")
            await self._send(go_on)
        loop = asyncio.get_running_loop()
        until_s = loop.time() + channel.PAUSE_S
        while self.is_body_pending:
            if isinstance(event := self._next_event(), h11.Data):
                until_s += len(event.data) / BODY_BYTES_PER_S_MIN
                yield bytes(event.data)
            elif event is h11.NEED_DATA:
                try:
                    async with asyncio.timeout_at(min(until_s, loop.time() + channel.PAUSE_S)):
                        self._wire.receive_data(await self._channel.read(BODY_READ_BYTES))
                except TimeoutError:
                    late = "the body did not arrive in time"
                    raise BadRequest(HTTPStatus.REQUEST_TIMEOUT, late) from None

    def _next_event(self) -> object:
        try:
            return self._wire.next_event()
        except h11.RemoteProtocolError as error:
            raise BadRequest(error.error_status_hint, _QUOTED.sub("", str(error))) from None

    # --- the response --------------------------------------------------------------------

    async def respond(self, response: Response) -> None:
        """Send the response, with its stream. For HEAD, only its head is sent."""
        headers = [("Date", formatdate(usegmt=True)), ("Cache-Control", "no-store")]
        if response.status != HTTPStatus.NO_CONTENT:
            headers.append(("Content-Type", response.content_type))
            headers.append(("X-Content-Type-Options", "nosniff"))
            length = len(response.body) if response.stream is None else response.length
            if length is not None:
                headers.append(("Content-Length", str(length)))
        headers += (*self._headers, *response.headers)
        is_withheld = self._wire.they_are_waiting_for_100_continue
        if (self._must_close or is_withheld) and CLOSE not in headers:
            headers.append(CLOSE)
        reason = HTTPStatus(response.status).phrase
        head = h11.Response(status_code=response.status, headers=headers, reason=reason)
        body = [h11.Data(data=response.body)] if response.body and not self._is_head else []
        self._padding = b"" if self._is_head else response.padding
        if response.stream is None or self._is_head:
            await self._send(head, *body, h11.EndOfMessage())
            return
        await self._send(head, *body)
        async with aclosing(response.stream()) as pieces:
            async for piece in pieces:
                await self._send(h11.Data(data=piece))
                await asyncio.sleep(0)
        await self._send(h11.EndOfMessage())

    async def wait_for_end_of_input(self) -> None:
        """Return when the client has closed its side, or has sent many further requests."""
        while len(self.rest) <= HEAD_BYTES_MAX:
            if not (data := await self._channel.read(HEAD_READ_BYTES)):
                return
            self._wire.receive_data(data)

    async def wait_until_gone(self) -> None:
        """Return, or raise OSError, when the client can no longer receive the response.

        A client that has closed and one that has only finished sending look alike. So the server
        sends a few bytes: only a closed client's system answers them with a TCP reset. These bytes
        are the start of the status line, which all responses have in common, or the padding of a
        stream.
        """
        if self._padding is None:
            async with self._writing:
                self._sent_ahead = len(_STATUS_LINE_START)
                await self._channel.write(_STATUS_LINE_START)
        elif self._padding and self._wire.our_state is h11.SEND_BODY:
            await self._send(h11.Data(data=self._padding))
        await self._channel.wait_for_reset()

    async def _send(self, *events: h11.Event) -> None:
        data = b"".join(self._wire.send(event) or b"" for event in events)
        async with self._writing:
            ahead, self._sent_ahead = self._sent_ahead, 0
            await self._channel.write(data[ahead:])
