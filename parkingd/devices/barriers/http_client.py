"""The HTTP client of one device. It follows no redirect and uses no proxy.

A device that needs a password rejects a request with a challenge. The client keeps the last one,
which the periodic read of the device refreshes, so a command usually needs one round trip. If the
challenge is missing or has expired, the rejected request is sent again under the same deadline. No
other request is sent twice: only the status 401 proves that the device has not executed it.
"""

from __future__ import annotations

import http.client
import io
import socket
from dataclasses import dataclass
from http import HTTPStatus
from typing import Final, NamedTuple, cast

from parkingd.devices.barriers.authentication import Challenge, strongest_challenge
from parkingd.devices.barriers.connection import Connector
from parkingd.devices.barriers.failure import DeviceError
from parkingd.protocol.api.device_refusals import BarrierFault

BODY_BYTES_MAX: Final = 16 * 1024
"""The part of a response that is read. Devices confirm a command in less than 1 KiB."""


class HttpRequest(NamedTuple):
    """A request to a device."""

    method: str
    target: str
    xml: str = ""
    """The body."""


class HttpClient:
    """Sends requests to one device, with a user and password if the device asks for them."""

    def __init__(self, connector: Connector, user: str, password: str) -> None:
        self._connector = connector
        self._user = user
        self._password = password
        self._challenge: Challenge | None = None

    def send(self, request: HttpRequest, not_after_ms: int) -> str:
        """Return the body of a successful response. Raises DeviceError."""
        status, headers, body = self._exchange(request, not_after_ms)
        if status == HTTPStatus.UNAUTHORIZED and self._password:
            offered = headers.get_all("WWW-Authenticate")
            if offered:
                self._challenge = strongest_challenge(offered)
                status, _, body = self._exchange(request, not_after_ms)
        if status in (HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN):
            self._challenge = None  # Cameras lock an account after a few wrong passwords.
            detail = f"HTTP status {status}" if self._password else "no password is set"
            raise DeviceError(BarrierFault.UNAUTHORIZED, detail)
        if status not in (HTTPStatus.OK, HTTPStatus.NO_CONTENT):
            raise DeviceError(BarrierFault.REJECTED, f"HTTP status {status}")
        return body

    def _exchange(
        self, request: HttpRequest, not_after_ms: int
    ) -> tuple[int, http.client.HTTPMessage, str]:
        with (
            self._connector.request(self._encode(request), not_after_ms) as stream,
            http.client.HTTPResponse(cast(socket.socket, _Readable(stream))) as response,
        ):
            try:
                response.begin()
                is_needed = response.status == HTTPStatus.OK
                body = response.read(BODY_BYTES_MAX) if is_needed else b""
            except (http.client.HTTPException, ValueError):
                raise DeviceError(BarrierFault.NO_ANSWER, "no valid HTTP response") from None
        return response.status, response.headers, body.decode(errors="replace")

    def _encode(self, request: HttpRequest) -> bytes:
        method, target, body = request.method, request.target, request.xml.encode()
        headers = {"Host": str(self._connector.address).removesuffix(":80"), "Connection": "close"}
        challenge = self._challenge
        if challenge is not None:
            headers["Authorization"] = challenge.answer(self._user, self._password, method, target)
        if body:
            headers["Content-Type"] = "application/xml"
        if method != "GET":
            headers["Content-Length"] = str(len(body))
        lines = (f"{method} {target} HTTP/1.1", *map(": ".join, headers.items()), "", "")
        return "\r\n".join(lines).encode("latin-1") + body


@dataclass(frozen=True, slots=True)
class _Readable:
    """The part of a socket that `http.client.HTTPResponse` uses."""

    stream: io.BufferedReader

    def makefile(self, _mode: str) -> io.BufferedReader:
        """The stream of the response."""
        return self.stream
