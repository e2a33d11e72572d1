"""Sends one request to a device, either in time or not at all.

The kernel retransmits a request for minutes, even after its sender has closed the socket or has
been killed, and a barrier would then open for nobody. So every request has a new connection with
two options: ``SO_LINGER`` 0 discards unsent data when the socket is closed, and
``TCP_USER_TIMEOUT`` discards it while the sender is frozen. The request is written with one call,
directly after a last check of its deadline. Nothing here repeats a request.

Host names are resolved on another thread, and the last result is used meanwhile. A name server that
is slow or down therefore delays no command.
"""

from __future__ import annotations

import contextlib
import io
import os
import socket
import struct
import threading
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from parkingd.devices.barriers.failure import DeviceError, check_deadline
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.protocol.wire.messages import Address
from parkingd.system.clock import boot_ms

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

DELIVERY_MS: Final = 1_000
"""The kernel drops a request that the device has not acknowledged after this time."""

RESPONSE_MS: Final = 1_500
"""The time for the whole response. A server may take 1 s to reject a password."""

LOOKUP_INTERVAL_MS: Final = 10_000
"""The age at which a request makes a host name resolve again."""

_RESET_ON_CLOSE: Final = struct.pack("ii", 1, 0)


class Connector:
    """Makes the connections to one device."""

    def __init__(self, host: str, port: int) -> None:
        self.address = Address(host, port)
        self._found: list[tuple[socket.AddressFamily, tuple[object, ...]]] = []
        self._lookup: threading.Thread | None = None
        self._lookup_due_ms = 0
        self._lock = threading.Lock()
        self._is_numeric = self._resolve(socket.AI_NUMERICHOST)

    @contextlib.contextmanager
    def request(self, data: bytes, not_after_ms: int) -> Iterator[io.BufferedReader]:
        """Send ``data`` on a new connection, and yield the stream of the response.

        ``not_after_ms`` is the `boot_ms` after which nothing is sent. Raises DeviceError.
        """
        with self._connect(not_after_ms) as connection:
            try:
                check_deadline(not_after_ms)
                connection.sendall(data)
                yield io.BufferedReader(_Response(connection, boot_ms() + RESPONSE_MS))
            except OSError as error:
                raise DeviceError(BarrierFault.NO_ANSWER, _reason(error)) from None

    def _connect(self, not_after_ms: int) -> socket.socket:
        check_deadline(not_after_ms)
        candidates = self._candidates(not_after_ms)
        problem = "the host name does not resolve"
        for tried, (family, target) in enumerate(candidates):
            try:
                with contextlib.ExitStack() as on_failure:
                    connection = on_failure.enter_context(socket.socket(family))
                    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_ON_CLOSE)
                    if hasattr(socket, "TCP_USER_TIMEOUT"):  # Only Linux has it.
                        connection.setsockopt(
                            socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, DELIVERY_MS
                        )
                    connection.settimeout(_seconds_until(not_after_ms) / (len(candidates) - tried))
                    connection.connect(target)
                    on_failure.pop_all()
                    return connection
            except OSError as error:
                problem = _reason(error)
        raise DeviceError(BarrierFault.UNREACHABLE, f"{self.address}: {problem}")

    def _candidates(self, until_ms: int) -> list[tuple[socket.AddressFamily, tuple[object, ...]]]:
        """The last known addresses of the host. Waits only if the name has never resolved."""
        if self._is_numeric:
            return self._found
        with self._lock:
            lookup = self._lookup
            is_due = not self._found or boot_ms() >= self._lookup_due_ms
            if lookup is None or (is_due and not lookup.is_alive()):
                self._lookup_due_ms = boot_ms() + LOOKUP_INTERVAL_MS
                lookup = threading.Thread(target=self._resolve, name="device-lookup", daemon=True)
                self._lookup = lookup
                lookup.start()
        if not self._found:
            lookup.join(_seconds_until(until_ms))
        return self._found

    def _resolve(self, flags: int = 0) -> bool:
        host, port = self.address.host, self.address.port
        try:
            found = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=flags)
        except (OSError, ValueError):
            return False
        self._found = [(family, target) for family, _, _, _, target in found]
        return True


class _Response(io.RawIOBase):
    """A stream with one deadline for all reads, so that a slow device cannot hold its thread."""

    def __init__(self, connection: socket.socket, until_ms: int) -> None:
        self._connection = connection
        self._until_ms = until_ms

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: WriteableBuffer) -> int:
        if boot_ms() > self._until_ms:
            raise TimeoutError
        self._connection.settimeout(_seconds_until(self._until_ms))
        return self._connection.recv_into(buffer)


def _seconds_until(until_ms: int) -> float:
    return max(1, until_ms - boot_ms()) / 1000


def _reason(error: OSError) -> str:
    return os.strerror(error.errno).lower() if error.errno else "timed out"
