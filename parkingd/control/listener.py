"""The control socket's file and its connections. To a client it is a ZeroMQ ROUTER.

It does not use libzmq, for two reasons. libzmq 4.3.5 aborts the process when a client connects to
an ``ipc://`` socket and no descriptor is left (zeromq/libzmq 1306). And its I/O thread must be
woken twice per request.

All sockets are multiplexed behind one descriptor, which is readable while any of them is ready.
Only `Listener.close` blocks. For backpressure, a client is read only after its earlier requests
were taken, so a flood queues in the kernel. So do new clients while descriptors are scarce.
"""

import contextlib
import os
import selectors
import socket
import time
from collections import Counter, deque
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from parkingd.client.control.connection import NO_SIGNAL
from parkingd.errors import WireError
from parkingd.formats.control.zmtp import GREETING, ZmtpSession, message
from parkingd.system.descriptors import are_descriptors_scarce

READ_BYTES: Final = 65_536
"""Bytes read from one client per turn: the largest request, or about 500 small ones."""

UNSENT_BYTES_MAX: Final = 262_144
"""The limit of a client's send buffer: the replies to a thousand entries, or three pages of stays.
No further message is accepted while the buffer is this full."""

ACCEPTED_PER_TURN: Final = 64
BACKLOG: Final = 1_024

HANDSHAKE_S: Final = 2.0
"""A client that has not completed the handshake within this time is disconnected."""

FILE_CHECK_S: Final = 1.0
"""How often the listener checks that its socket file still exists."""


class Client:
    """One connection."""

    __slots__ = ("is_gone", "parser", "socket", "unsent")

    def __init__(self, connection: socket.socket) -> None:
        self.socket = connection
        self.parser = ZmtpSession()
        self.unsent = bytearray()
        self.is_gone = False
        """The client can no longer receive replies."""

    def has_closed(self) -> bool:
        """Whether the client has closed its socket, even if some of its requests are unread."""
        if self.is_gone:
            return True
        try:
            self.socket.send(b"", NO_SIGNAL)
        except OSError as error:
            return not isinstance(error, BlockingIOError)
        return False


class Listener:
    """The listening control socket and its clients. It binds the path on construction, replacing
    any existing file. Raises OSError."""

    def __init__(self, path: Path, counters: Counter[str]) -> None:
        """``counters``: counts disconnections by reason."""
        self._path = path
        self._counters = counters
        self._clients: set[Client] = set()
        self._handshaking: deque[tuple[float, Client]] = deque()
        """New clients, each with its handshake deadline."""
        self._with_requests: deque[Client] = deque()
        """Clients with buffered requests, in round-robin order."""
        self.disconnected: list[Client] = []
        """The clients that have disconnected since the owner last cleared this list."""
        self._is_accepting = False
        self._file_due_s = 0.0
        self.is_closed = False
        self._selector = selectors.DefaultSelector()
        try:
            self._socket = _bind(path)
        except OSError:
            self._selector.close()
            raise
        self._set_accepting(True)

    def fileno(self) -> int:
        """The descriptor that is readable while `exchange` has something to do."""
        return self._selector.fileno()

    def exchange(self) -> None:
        """Accept, read and write without blocking."""
        for key, events in self._selector.select(0):
            client: Client | None = key.data
            if client is None:
                self._accept()
                continue
            if events & selectors.EVENT_WRITE:
                self._flush(client)
            if events & selectors.EVENT_READ and not client.parser.messages:
                self._read(client)

    def take(self) -> tuple[Client, bytes | None] | None:
        """The next buffered request, round-robin over clients: see `ZmtpSession.messages`."""
        if not self._with_requests:
            return None
        client = self._with_requests.popleft()
        messages = client.parser.messages
        if len(messages) > 1:
            self._with_requests.append(client)
        return client, messages.popleft()

    def send(self, client: Client, parts: Sequence[bytes]) -> bool:
        """Send one message. False if the client's send buffer is full."""
        return self._write(client, message(parts))

    def maintain(self) -> None:
        """Disconnect clients whose handshake timed out, and resume accepting. Recreate the socket
        file if it was deleted, for example by a cleaner of temporary directories."""
        now_s = time.monotonic()
        while self._handshaking and self._handshaking[0][0] < now_s:
            _, client = self._handshaking.popleft()
            if not client.parser.is_ready:
                self._disconnect(client)
        if now_s >= self._file_due_s:
            self._file_due_s = now_s + FILE_CHECK_S
            with contextlib.suppress(OSError):
                self._bind_again()
        self._set_accepting(True)

    def _bind_again(self) -> None:
        if not self._path.exists():
            successor = _bind(self._path)
            self._set_accepting(False)
            self._socket.close()
            self._socket = successor
            self._counters["bound_again"] += 1

    def close(self, linger_s: float) -> None:
        """Flush the send buffers for at most ``linger_s``, then close and remove the socket."""
        self.is_closed = True
        self._with_requests.clear()
        self._selector.close()
        self._socket.close()
        until_s = time.monotonic() + linger_s
        for client in self._clients:
            with client.socket, contextlib.suppress(OSError):
                if client.unsent:
                    client.socket.settimeout(max(0, until_s - time.monotonic()))
                    client.socket.sendall(client.unsent, NO_SIGNAL)
            client.is_gone = True
        self._path.unlink(missing_ok=True)

    def _set_accepting(self, is_wanted: bool) -> None:
        if is_wanted and not self._is_accepting:
            self._selector.register(self._socket, selectors.EVENT_READ)
        elif self._is_accepting and not is_wanted:
            self._selector.unregister(self._socket)
        self._is_accepting = is_wanted

    def _accept(self) -> None:
        for _ in range(ACCEPTED_PER_TURN):
            if are_descriptors_scarce():
                self._set_accepting(False)
                return
            try:
                connection, _ = self._socket.accept()
            except OSError as error:
                self._set_accepting(isinstance(error, BlockingIOError))
                return
            connection.setblocking(False)
            client = Client(connection)
            self._clients.add(client)
            self._handshaking.append((time.monotonic() + HANDSHAKE_S, client))
            self._selector.register(connection, selectors.EVENT_READ, client)
            self._write(client, GREETING)

    def _read(self, client: Client) -> None:
        """Read from a client whose requests were all taken."""
        try:
            data = client.socket.recv(READ_BYTES)
            if answer := client.parser.feed(data):
                self._write(client, answer)
        except BlockingIOError:
            return
        except OSError:
            data = b""
        except WireError as error:
            self._counters[error.reason] += 1
            data = b""
        if client.parser.messages:
            self._with_requests.append(client)
        if not data:
            self._disconnect(client)

    def _write(self, client: Client, data: bytes) -> bool:
        if client.is_gone:
            return True
        if len(client.unsent) >= UNSENT_BYTES_MAX:
            return False
        if client.unsent:
            client.unsent += data
        elif (sent := _send_some(client, data)) < len(data):
            client.unsent += data[sent:]
            both = selectors.EVENT_READ | selectors.EVENT_WRITE
            self._selector.modify(client.socket, both, client)
        return True

    def _flush(self, client: Client) -> None:
        del client.unsent[: _send_some(client, client.unsent)]
        if not client.unsent:
            self._selector.modify(client.socket, selectors.EVENT_READ, client)

    def _disconnect(self, client: Client) -> None:
        if client in self._clients:
            self._clients.remove(client)
            self._selector.unregister(client.socket)
            client.socket.close()
            client.unsent.clear()
            client.is_gone = True
            self.disconnected.append(client)


def _send_some(client: Client, data: bytes | bytearray) -> int:
    """Write as many bytes as the kernel accepts, and return their number. If the client has closed,
    all bytes count as written, and its earlier requests are still read."""
    try:
        return client.socket.send(data, NO_SIGNAL)
    except BlockingIOError:
        return 0
    except OSError:
        client.is_gone = True
        return len(data)


def _bind(path: Path) -> socket.socket:
    """A listening socket at this path, accessible to this user only."""
    listening = socket.socket(socket.AF_UNIX)
    umask = os.umask(0o177)
    try:
        path.unlink(missing_ok=True)
        listening.bind(str(path))
        path.chmod(0o600)
        listening.listen(BACKLOG)
    except OSError:
        listening.close()
        raise
    finally:
        os.umask(umask)
    listening.setblocking(False)
    return listening
