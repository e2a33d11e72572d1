"""Sends a command to a device, either in time or not at all.

The kernel retransmits a request for minutes, even after its sender has closed the socket or has
been killed, and a barrier would then open for nobody. So every command has a new connection with
two options: ``SO_LINGER`` 0 discards unsent data when the socket is closed, and
``TCP_USER_TIMEOUT`` discards it while the sender is frozen. The request is written with one call,
after the TLS handshake and directly after a last check of its deadline. Nothing here repeats a
request.

Host names are resolved on another thread, and the last result is used meanwhile. A name server that
is slow or down therefore delays no command. After a failure, the name is resolved again at once.
"""

from __future__ import annotations

import contextlib
import io
import os
import socket
import ssl
import struct
import threading
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from parkingd.core.lot.devices import RESPONSE_MS, STILL_SEALED, Endpoint
from parkingd.devices.barriers.failure import DeviceError, check_deadline
from parkingd.devices.barriers.tls import fingerprint_of, secured
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.system.clock import boot_ms

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

DELIVERY_MS: Final = 1_000
"""The kernel drops a request that the device has not acknowledged after this time."""

CONNECT_MS: Final = 500
"""The time for the TCP connection if a TLS handshake follows. After this time, a new attempt is
faster than the kernel's retransmission."""

LOOKUP_INTERVAL_MS: Final = 10_000
"""How old a resolved address may be before the next request starts a new lookup."""

_RESET_ON_CLOSE: Final = struct.pack("ii", 1, 0)


def discard_on_close(peer: socket.socket) -> None:
    """Make the kernel discard the unsent data of this socket when it is closed."""
    peer.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_ON_CLOSE)


def limit_delivery(peer: socket.socket, limit_ms: int) -> None:
    """Make the kernel end the connection if data stays unacknowledged for this time. The value 0
    removes the limit."""
    if hasattr(socket, "TCP_USER_TIMEOUT"):  # Only Linux has it.
        peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, limit_ms)


class Connector:
    """Makes the connections to one device."""

    def __init__(self, device: Endpoint) -> None:
        self.device = device
        self._addresses: list[tuple[socket.AddressFamily, tuple[object, ...]]] = []
        self._lookup: threading.Thread | None = None
        self._lookup_due_ms = 0
        self._lock = threading.Lock()
        self._is_numeric = self._resolve(socket.AI_NUMERICHOST)

    @contextlib.contextmanager
    def connect(self, not_after_ms: int) -> Iterator[Connection]:
        """Yield a new connection to the device, whose certificate is trusted if it has TLS.

        ``not_after_ms`` is the `boot_ms` after which nothing is sent. Raises DeviceError.
        """
        device = self.device
        if device.password is None:
            raise DeviceError(BarrierFault.UNAUTHORIZED, STILL_SEALED)
        check_deadline(not_after_ms)
        tcp_ms = min(not_after_ms, max(not_after_ms - device.handshake_ms, boot_ms() + CONNECT_MS))
        try:
            with contextlib.ExitStack() as cleanup:
                peer = cleanup.enter_context(self._connect(tcp_ms))
                if device.tls:
                    peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    peer.settimeout(_seconds_until(not_after_ms))
                    peer = cleanup.enter_context(secured(peer, device))
                if device.fingerprint and fingerprint_of(peer) != device.fingerprint:
                    raise DeviceError(BarrierFault.UNTRUSTED, "it is not the pinned one")
                limit_delivery(peer, DELIVERY_MS)
                yield Connection(peer, not_after_ms, boot_ms() + device.handshake_ms)
        except OSError as error:
            raise DeviceError(BarrierFault.NO_ANSWER, _reason(error)) from None

    def start_afresh(self) -> None:
        """Resolve the host name again, in the background."""
        if not self._is_numeric:
            self._look_up()

    def _connect(self, not_after_ms: int) -> socket.socket:
        candidates = self._candidates(not_after_ms)
        problem = "the host name does not resolve"
        for tried, (family, target) in enumerate(candidates):
            try:
                with contextlib.ExitStack() as on_failure:
                    connection = on_failure.enter_context(socket.socket(family))
                    discard_on_close(connection)
                    connection.settimeout(_seconds_until(not_after_ms) / (len(candidates) - tried))
                    connection.connect(target)
                    on_failure.pop_all()
                    return connection
            except OSError as error:
                problem = _reason(error)
        raise DeviceError(BarrierFault.UNREACHABLE, f"{self.device.address}: {problem}")

    def _candidates(self, until_ms: int) -> list[tuple[socket.AddressFamily, tuple[object, ...]]]:
        """The last known addresses of the host. Waits only if the name has never resolved."""
        if self._is_numeric:
            return self._addresses
        if not self._addresses:
            self._look_up().join(_seconds_until(until_ms))
        elif boot_ms() >= self._lookup_due_ms:
            self._look_up()
        return self._addresses

    def _look_up(self) -> threading.Thread:
        """Start a lookup, unless one is running. Returns its thread."""
        with self._lock:
            if self._lookup is None or not self._lookup.is_alive():
                self._lookup_due_ms = boot_ms() + LOOKUP_INTERVAL_MS
                self._lookup = threading.Thread(
                    target=self._resolve, name="device-lookup", daemon=True
                )
                self._lookup.start()
            return self._lookup

    def _resolve(self, flags: int = 0) -> bool:
        host, port = self.device.host, self.device.port
        try:
            found = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=flags)
        except (OSError, ValueError):
            return False
        self._addresses = [(family, target) for family, _, _, _, target in found]
        return True


class Connection:
    """A connection that sends nothing after its deadline. Its methods may raise OSError, in
    addition to DeviceError."""

    def __init__(self, peer: socket.socket, not_after_ms: int, busy_ms: int) -> None:
        """``busy_ms``: until when the handshakes of other nodes may delay a response."""
        self.peer = peer
        self._not_after_ms = not_after_ms
        self.until_ms = min(busy_ms, not_after_ms)
        """The deadline of the response."""

    def send(self, data: bytes) -> None:
        """Write a request. Raises DeviceError."""
        check_deadline(self._not_after_ms)
        self.peer.sendall(data)
        self.until_ms = max(self.until_ms, boot_ms() + RESPONSE_MS)

    def makefile(self, _mode: str = "rb") -> io.BufferedReader:
        """A stream of the responses. This is all that `http.client.HTTPResponse` needs."""
        return io.BufferedReader(_Response(self))


class _Response(io.RawIOBase):
    """A stream with one deadline for all reads, so that a slow device cannot hold its thread."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: WriteableBuffer) -> int:
        peer, until_ms = self._connection.peer, self._connection.until_ms
        if boot_ms() > until_ms:
            raise TimeoutError
        peer.settimeout(_seconds_until(until_ms))
        return peer.recv_into(buffer)


def _seconds_until(until_ms: int) -> float:
    return max(1, until_ms - boot_ms()) / 1000


def _reason(error: OSError) -> str:
    if isinstance(error, ssl.SSLError):
        return "the TLS connection has failed"
    return os.strerror(error.errno).lower() if error.errno else "timed out"
