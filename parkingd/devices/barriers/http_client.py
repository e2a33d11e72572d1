"""The HTTP client of one device. It follows no redirect and uses no proxy.

A device that needs a password rejects a request with a challenge. The client keeps the last one,
which the periodic read of the device refreshes, so a command usually needs one round trip. If the
challenge is missing or has expired, the rejected request is sent again under the same deadline. No
other request is sent twice: only the status 401 proves that the device has not executed it.
"""

import http.client
import re
import socket
from contextlib import suppress
from dataclasses import replace
from http import HTTPStatus
from typing import Final, cast

from parkingd.core.lot.devices import HANDSHAKE_MS, HttpRequest, Relay
from parkingd.core.lot.relay_tables import HTTP_PORT, HTTPS_PORT
from parkingd.devices.barriers.authentication import Challenge, strongest_challenge
from parkingd.devices.barriers.connection import Connection, Connector
from parkingd.devices.barriers.failure import DeviceError
from parkingd.devices.barriers.tls import fingerprint_of
from parkingd.protocol.api.device_refusals import BarrierFault, certificate_offer
from parkingd.protocol.wire.reports import Certificate

BODY_BYTES_MAX: Final = 16 * 1024
"""The part of a response that is read. Devices confirm a command in less than 1 KiB."""

_TO_HTTPS: Final = re.compile(r"https://[^/?]*?(?::(?P<port>[0-9]{1,5}))?(?:[/?]|$)", re.IGNORECASE)


class HttpClient:
    """Sends requests to one device, with a user and password if the device asks for them."""

    def __init__(self, relay: Relay) -> None:
        self._relay = relay
        self._connector = Connector(relay)
        self._challenge: Challenge | None = None
        self._https_port = relay.port if relay.tls or relay.port == HTTPS_PORT else None
        """The port at which the device is known to have TLS."""

    def send(self, request: HttpRequest, not_after_ms: int, wanted: int = 0) -> str:
        """Return the body of a response with the status ``wanted``, by default any of success.
        Raises DeviceError."""
        response, body = self._authenticated(request, not_after_ms)
        status, relay = response.status, self._relay
        if status == HTTPStatus.UNAUTHORIZED:
            detail = f"HTTP status {status}" if relay.password else "no password is set"
            raise DeviceError(BarrierFault.UNAUTHORIZED, detail)
        is_success = 200 <= status < 300
        is_redirect = 300 <= status < 400
        https_url = _TO_HTTPS.match(response.headers.get("Location", ""))
        if https_url and is_redirect and not relay.tls:
            self._https_port = int(https_url["port"] or HTTPS_PORT)
            raise DeviceError(BarrierFault.NEEDS_TLS)
        if is_success and not relay.tls:
            self._https_port = None
        is_confirmed = status == wanted if wanted else is_success
        if not is_confirmed:
            raise DeviceError(BarrierFault.REJECTED, f"HTTP status {status}")
        return body

    def start_afresh(self) -> None:
        """Forget the challenge, and resolve the host name again."""
        self._challenge = None
        self._connector.start_afresh()

    def reach(self, not_after_ms: int) -> None:
        """Connect, and send no request. Raises DeviceError."""
        with self._connector.connect(not_after_ms):
            if self._https_port and not self._relay.tls:
                raise DeviceError(BarrierFault.NEEDS_TLS)

    def with_fingerprint(self, error: DeviceError, not_after_ms: int) -> DeviceError:
        """The error of a failed query, with the fingerprint of the device's certificate added if
        trusting that fingerprint would fix the error. This makes only a TLS handshake, and only
        with the configured host."""
        relay, port = self._relay, self._https_port
        if port is None or (relay.tls and error.fault is not BarrierFault.UNTRUSTED):
            return error
        unchecked = Connector(replace(relay, port=port, tls=True, verify=False, fingerprint=""))
        until_ms = not_after_ms - relay.handshake_ms + HANDSHAKE_MS
        with suppress(DeviceError), unchecked.connect(until_ms) as connection:
            certificate = Certificate(port, fingerprint_of(connection.peer))
            if relay.tls:
                return DeviceError(error.fault, certificate_offer(certificate, str(error)))
            return DeviceError(BarrierFault.NEEDS_TLS, certificate_offer(certificate))
        return error

    def _authenticated(
        self, request: HttpRequest, not_after_ms: int
    ) -> tuple[http.client.HTTPResponse, str]:
        """Send a request, and repeat it with the login if the device demands one. Over TLS, the
        same connection is used again, which saves a handshake."""
        relay = self._relay
        with self._connector.connect(not_after_ms) as connection:
            response, body = self._exchange(connection, request)
            offered = response.headers.get_all("WWW-Authenticate")
            has_login = relay.password and (relay.user or relay.http is None)
            if not (response.status == HTTPStatus.UNAUTHORIZED and has_login and offered):
                return response, body
            self._challenge = strongest_challenge(offered)
            if relay.tls and not (response.will_close or response.length):
                return self._exchange(connection, request)
        with self._connector.connect(not_after_ms) as connection:
            return self._exchange(connection, request)

    def _exchange(
        self, connection: Connection, request: HttpRequest
    ) -> tuple[http.client.HTTPResponse, str]:
        connection.send(self._encode(request))
        with http.client.HTTPResponse(cast(socket.socket, connection)) as response:
            try:
                response.begin()
                is_reusable = self._relay.tls and not response.will_close
                is_needed = response.status < HTTPStatus.BAD_REQUEST or is_reusable
                body = response.read(BODY_BYTES_MAX) if is_needed else b""
            except http.client.HTTPException, ValueError:
                raise DeviceError(BarrierFault.NO_ANSWER, "no valid HTTP response") from None
        return response, body.decode(errors="replace")

    def _encode(self, request: HttpRequest) -> bytes:
        relay, challenge = self._relay, self._challenge
        method = request.method
        target = request.target
        body = request.body.encode()
        default_port = HTTPS_PORT if relay.tls else HTTP_PORT
        headers = [("Host", relay.address.removesuffix(f":{default_port}"))]
        if not relay.tls:
            headers.append(("Connection", "close"))
        if challenge is not None:
            answer = challenge.answer(relay.user, relay.password or "", method, target)
            headers.append(("Authorization", answer))
        headers += ((name, value.encode().decode("latin-1")) for name, value in request.headers)
        if body or method != "GET":
            headers.append(("Content-Length", str(len(body))))
        unique = {name.lower(): f"{name}: {value}" for name, value in headers}
        lines = (f"{method} {target} HTTP/1.1", *unique.values(), "", "")
        return "\r\n".join(lines).encode("latin-1") + body
