"""One HTTP connection to a node's address, with TLS if the address asks for it. h11 does the
parsing and framing."""

import re
import socket
import ssl
import time
from collections.abc import Iterable
from pathlib import Path
from typing import Final, NamedTuple
from urllib.parse import urlsplit

import h11

from parkingd.errors import UsageError
from parkingd.formats.control.control_http import AUTHORITY_PREFIX
from parkingd.system.tls import client_context

READ_BYTES: Final = 65_536

UNACKNOWLEDGED_MS_MAX: Final = 3_000
"""A connection ends if the other machine acknowledges nothing for this long. A router may have
forgotten the connection while the node still answers new ones."""

_PORTS: Final = {"https": 443, "http": 80}
_PLAIN_URL: Final = re.compile(r"https?://[\w.:\[\]%~/-]+", re.ASCII)


class ApiAddress(NamedTuple):
    """Where a node's HTTP API is."""

    is_tls: bool
    host: str
    port: int
    name: str
    """The host and the port as they were given."""
    prefix: str
    """The path under which a proxy serves the node."""


def parse_address(url: str) -> ApiAddress:
    """Raises UsageError, which does not repeat the text, because it may contain a token."""
    try:
        parts = urlsplit(url)
        if _PLAIN_URL.fullmatch(url) and (host := parts.hostname) and host.encode("idna"):
            port = parts.port or _PORTS[parts.scheme]
            prefix = parts.path.rstrip("/")
            return ApiAddress(parts.scheme == "https", host, port, parts.netloc, prefix)
    except ValueError:
        pass
    raise UsageError(
        "the address of a node is not valid",
        "use the form https://10.0.0.1:9746, with commas between addresses and without a token",
    )


def tls_context(ca_file: str | None) -> ssl.SSLContext:
    """A context that trusts only this file, or else the system's authorities. Raises UsageError."""
    try:
        context = client_context(ca_file=Path(ca_file) if ca_file else None)
    except OSError as error:
        why = "it has no certificate" if isinstance(error, ssl.SSLError) else error.strerror
        hint = "give the file that a node's office serves as /ca.crt"
        raise UsageError(f"cannot use the CA {ca_file}: {why}", hint) from None
    subjects = [str(it["subject"]) for it in context.get_ca_certs()] if ca_file else []
    if subjects and all(f"('commonName', '{AUTHORITY_PREFIX}" in it for it in subjects):
        # That authority signs only the nodes of one car park, and cannot certify a host name.
        context.check_hostname = False
    return context


class HttpLink:
    """Carries one request at a time. The constructor connects. Everything raises OSError."""

    def __init__(self, address: ApiAddress, tls: ssl.SSLContext | None, timeout_s: float) -> None:
        self._address = address
        self._wire = h11.Connection(h11.CLIENT)
        until_s = time.monotonic() + timeout_s
        self._socket = socket.create_connection((address.host, address.port), timeout_s)
        try:
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if option := getattr(socket, "TCP_USER_TIMEOUT", None):
                self._socket.setsockopt(socket.IPPROTO_TCP, option, UNACKNOWLEDGED_MS_MAX)
            if address.is_tls:
                assert tls is not None
                self._socket.settimeout(max(until_s - time.monotonic(), 0.001))
                self._socket = tls.wrap_socket(self._socket, server_hostname=address.host)
        except OSError:
            self.close()
            raise

    @property
    def is_idle(self) -> bool:
        """Whether the last response is complete, and has allowed a further request."""
        return self._wire.our_state is h11.IDLE

    def send(
        self,
        method: str,
        path: str,
        timeout_s: float,
        headers: Iterable[tuple[str, str]] = (),
        body: bytes = b"",
    ) -> None:
        """Send a request."""
        all_headers = [("Host", self._address.name), ("Content-Length", str(len(body))), *headers]
        head = h11.Request(method=method, target=self._address.prefix + path, headers=all_headers)
        events = (head, h11.Data(data=body), h11.EndOfMessage())
        self._socket.settimeout(max(timeout_s, 0.001))
        self._socket.sendall(b"".join(self._wire.send(it) or b"" for it in events))

    def receive(self, wait_s: float) -> list[h11.Event]:
        """The parts of the response that one read completes, within ``wait_s``."""
        self._socket.settimeout(max(wait_s, 0))
        try:
            self._wire.receive_data(self._socket.recv(READ_BYTES))
        except TimeoutError, BlockingIOError, ssl.SSLWantReadError:
            return []
        events: list[h11.Event] = []
        try:
            while isinstance(event := self._wire.next_event(), h11.Event):
                if isinstance(event, h11.ConnectionClosed):
                    raise ConnectionResetError
                events.append(event)
                if isinstance(event, h11.EndOfMessage):
                    if self._wire.our_state is self._wire.their_state is h11.DONE:
                        self._wire.start_next_cycle()
                    break
        except h11.RemoteProtocolError as error:
            raise ConnectionResetError from error
        return events

    def close(self) -> None:
        """Close the connection. The node then treats a pending request as abandoned."""
        self._socket.close()
