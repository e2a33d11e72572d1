"""A client's connection to the control socket. To the daemon it is a ZeroMQ DEALER.

It does not use libzmq: loading that library takes a quarter of the run time of a one-shot command,
and its I/O thread must be woken twice per request.

There is no background thread, so I/O happens only during a call. `ControlConnection.send` therefore
blocks briefly if the daemon is not reading. If the daemon stalls for longer, a later call sends the
request, unless it was withdrawn.

A connection that closes before the handshake completes is reopened, because a daemon that was
paused drops the clients that were connecting. Nothing is lost: requests are sent only after the
handshake.
"""

import socket
import time
from collections.abc import Callable
from pathlib import Path
from typing import Final

from parkingd.errors import WireError
from parkingd.formats.control.zmtp import CLIENT_HELLO, ZmtpSession, message
from parkingd.system.polling import wait_for_io
from parkingd.system.rundir import lock_holder, lock_path

READ_BYTES: Final = 65_536
"""Bytes per read. At twice this size, the allocator would make a system call for each buffer."""

RECONNECT_S: Final = 0.05
"""The delay between connection attempts."""

SEND_WAIT_S: Final = 0.25
"""How long `ControlConnection.send` blocks before it considers the daemon stalled."""

NO_SIGNAL: Final = int(getattr(socket, "MSG_NOSIGNAL", 0))
"""With this flag, a write to a closed connection fails instead of raising SIGPIPE."""


def _always() -> bool:
    return True


class ControlConnection:
    """One connection to a control socket. It starts connecting on construction. Raises OSError if
    no socket can be created."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._has_lock = lock_path(path).exists()
        self._parser = ZmtpSession(is_client=True)
        self._socket: socket.socket | None = None
        self._unsent = bytearray()
        self._is_stalled = False
        """The daemon did not read `_unsent` within `SEND_WAIT_S`."""
        self._connect_s = 0.0
        """The monotonic time of the next attempt to connect."""
        self.has_ended = False
        """The connection closed after the handshake. `take` may still return buffered replies."""
        self._connect()

    @property
    def is_established(self) -> bool:
        """Whether the handshake has completed."""
        return self._parser.is_ready

    @property
    def has_unsent(self) -> bool:
        """Whether a request has not reached the daemon's socket yet."""
        return bool(self._unsent)

    @property
    def is_current(self) -> bool:
        """Whether new requests still go to this daemon. They always do, because a socket leads to
        only one."""
        return True

    def is_lost(self) -> bool:
        """True if no reply can arrive any more. The lock is consulted only before the handshake:
        afterwards, a daemon's last reply may still be in transit when its lock is released."""
        if self.is_established:
            return self.has_ended
        return self._has_lock and lock_holder(self._path) is None

    def pass_over(self) -> None:
        """Do nothing, because there is no next daemon."""

    def send(
        self, frame: bytes, wait_s: float = SEND_WAIT_S, may_write: Callable[[], bool] = _always
    ) -> None:
        """Send one request, blocking for at most ``wait_s``. If the connection has closed, the
        request is dropped. ``may_write``: see `exchange`."""
        if self.has_ended:
            return
        self._unsent += message((frame,))
        if may_write():
            self._write()
        if self._unsent and not self._is_stalled:
            until_s = time.monotonic() + min(wait_s, SEND_WAIT_S)
            while self._unsent and may_write() and (left_s := until_s - time.monotonic()) > 0:
                self.exchange(left_s, may_write)
            self._is_stalled = bool(self._unsent)

    def withdraw(self, frame: bytes) -> None:
        """Discard this request if none of its bytes has been written."""
        data = message((frame,))
        if (start := self._unsent.rfind(data)) >= 0:
            del self._unsent[start : start + len(data)]

    def take(self) -> bytes | None:
        """The next reply that `exchange` has read; None if there is none."""
        messages = self._parser.messages
        return messages.popleft() if messages else None

    def exchange(self, wait_s: float, may_write: Callable[[], bool] = _always) -> bool:
        """Connect, write and read, each at most once, blocking for at most ``wait_s``. Returns
        whether any bytes were received. ``may_write`` is checked right before a write."""
        if self.has_ended:
            return False
        if self._socket is None:
            self._reconnect(wait_s)
            return False
        is_writing = bool(self._unsent) and self.is_established
        if not wait_for_io(self._socket.fileno(), wait_s, is_writing=is_writing):
            return False
        has_read = self._read(self._socket)
        if self._unsent and may_write():
            self._write()
        return has_read

    def close(self) -> None:
        """Close the connection and discard unsent requests."""
        self.has_ended = True
        self._unsent.clear()
        self._close_socket()

    def _connect(self) -> None:
        self._connect_s = time.monotonic() + RECONNECT_S
        made = socket.socket(socket.AF_UNIX)
        try:
            made.setblocking(False)
            made.connect(str(self._path))
            made.send(CLIENT_HELLO, NO_SIGNAL)
        except OSError:
            made.close()
            return
        self._socket, self._parser = made, ZmtpSession(is_client=True)

    def _reconnect(self, wait_s: float) -> None:
        pause_s = self._connect_s - time.monotonic()
        time.sleep(max(0, min(pause_s, wait_s)))
        if pause_s <= max(0, wait_s):
            try:
                self._connect()
            except OSError:
                return  # A descriptor may be free at the next attempt.

    def _read(self, connected: socket.socket) -> bool:
        try:
            data = connected.recv(READ_BYTES)
            self._unsent += self._parser.feed(data)
        except BlockingIOError:
            return False
        except OSError, WireError:
            data = b""
        if not data and self.is_established:
            self.close()
        elif not data:
            self._close_socket()
        return bool(data)

    def _write(self) -> None:
        if self._socket is None or not self._parser.is_ready:
            return
        try:
            del self._unsent[: self._socket.send(self._unsent, NO_SIGNAL)]
        except BlockingIOError:
            return
        except OSError:
            self._unsent.clear()  # The daemon has closed; its last replies can still be read.
        self._is_stalled = False

    def _close_socket(self) -> None:
        if self._socket is not None:
            self._socket.close()
            self._socket = None
