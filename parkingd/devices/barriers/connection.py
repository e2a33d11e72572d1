"""Sends a command to a device, either in time or not at all.

The kernel retransmits a request for minutes, even after its sender has closed the socket or has
been killed, and a barrier would then open for nobody. So every command has a new connection with
two options: ``SO_LINGER`` 0 discards unsent data when the socket is closed, and
``TCP_USER_TIMEOUT`` discards it while the sender is frozen. The request is written with one call,
after the TLS handshake and directly after a last check of its deadline. Nothing here repeats a
request.

A name server that is slow or down delays no command: see `system.host_names`.
"""

import contextlib
import io
import os
import socket
import ssl
import struct
from collections.abc import Buffer, Iterator
from typing import Final

from parkingd.core.lot.devices import RESPONSE_MS, STILL_SEALED, Endpoint
from parkingd.devices.barriers.failure import DeviceError, check_deadline
from parkingd.devices.barriers.tls import fingerprint_of, secured
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.system.clock import boot_ms
from parkingd.system.host_names import UNRESOLVED, HostName

DELIVERY_MS: Final = 1_000
"""The kernel drops a request that the device has not acknowledged after this time."""

CONNECT_MS: Final = 500
"""The time for the TCP connection if a TLS handshake follows. After this time, a new attempt is
faster than the kernel's retransmission."""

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
        self._name = HostName(device.host, device.port)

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
        self._name.look_up()

    def _connect(self, not_after_ms: int) -> socket.socket:
        candidates = self._name.targets(_seconds_until(not_after_ms))
        problem = UNRESOLVED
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

    def readinto(self, buffer: Buffer) -> int:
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
