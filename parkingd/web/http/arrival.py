"""When an HTTP request arrived, and whether its client still waits: both as the kernel reports.

The kernel accepts connections and data for a process that is paused or busy, so the time of a read
says nothing about the age of a request. Linux reports the age of the newest data of a connection.
That age is sampled before each read, because a read lets the client send more. The arrival time of
a request is the time of its last read, minus the longest time that any part of the request waited
in the kernel. The parts include the TLS handshake and the beginning of a body that did not fit into
the kernel's buffer.

On a system without ``TCP_INFO`` a request arrives when it is read.

Source: tcp(7), and ``struct tcp_info`` in ``linux/tcp.h``.
"""

import socket
import struct
import sys
from typing import Any, Final

from parkingd.control.calls import RequestArrival
from parkingd.system.clock import boot_ms

HALF_CLOSE_MS: Final = 50
"""A client that closes its side this soon after its request has not timed out: it has nothing more
to send, and may still read the response."""

_TCP_INFO: Final = struct.Struct("B51xII")
"""``tcpi_state``, ``tcpi_last_data_recv`` and ``tcpi_last_ack_recv``."""
_ESTABLISHED: Final = 1
_CLOSE_WAIT: Final = 8
_CLOSED: Final = 7


def arrival_now() -> RequestArrival:
    """The arrival of a request that has no connection."""
    return RequestArrival(boot_ms())


class TimedSocket(socket.socket):
    """An accepted connection that measures how long its data waited in the kernel."""

    def __init__(self, accepted: socket.socket) -> None:
        """Takes the descriptor of ``accepted``."""
        super().__init__(accepted.family, accepted.type, accepted.proto, accepted.detach())
        self.setblocking(False)
        self.is_tls = False
        self._arrived_ms = boot_ms()
        self._waited_ms = 0

    def recv(self, *args: Any) -> bytes:
        """Read, and note how long the data has waited."""
        now_ms, waited_ms = self._sample()
        if data := super().recv(*args):
            self._note_read(now_ms, waited_ms)
        return data

    def take_arrival(self) -> RequestArrival:
        """The arrival of the request that has just been read completely. A pipelined request that
        needed no further read has arrived with its predecessor."""
        at_ms, self._waited_ms = self._arrived_ms, 0
        return RequestArrival(at_ms, lambda: self._has_client_left(at_ms))

    def _sample(self) -> tuple[int, int]:
        """The current time, and the age of the newest data."""
        return boot_ms(), self._info()[1]

    def _note_read(self, now_ms: int, waited_ms: int) -> None:
        self._waited_ms = max(self._waited_ms, waited_ms)
        self._arrived_ms = now_ms - self._waited_ms

    def _has_client_left(self, arrived_ms: int) -> bool:
        state, data_age_ms, segment_age_ms = self._info()
        if state == _ESTABLISHED:
            return False
        if state == _CLOSE_WAIT and not self.is_tls:  # The newest segment is the client's FIN.
            return data_age_ms - segment_age_ms >= HALF_CLOSE_MS
        return boot_ms() - arrived_ms >= HALF_CLOSE_MS

    def _info(self) -> tuple[int, int, int]:
        """The TCP state, and the ages in milliseconds of the newest data and the newest segment."""
        if sys.platform != "linux":
            return _ESTABLISHED, 0, 0
        try:
            info = self.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _TCP_INFO.size)
        except OSError:
            return _CLOSED, 0, 0
        return _TCP_INFO.unpack(info)
