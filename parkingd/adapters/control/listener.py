"""The control socket's file and its connections. To a client this is a ROUTER of ZeroMQ.

It is not libzmq's ROUTER, for two reasons. libzmq 4.3.5 aborts the process when a client connects
to an ``ipc://`` socket and no descriptor is left (zeromq/libzmq 1306). And its thread has to be
woken twice for each request.

All sockets stand behind one descriptor, which is readable while any of them has something to do.
Nothing blocks before `Listener.close`. A client is read only when its last requests were taken, so
a flood waits in the kernel. New clients wait there too, while descriptors are scarce.
"""

from __future__ import annotations

import contextlib
import os
import selectors
import socket
import time
from collections import Counter, deque
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from parkingd.adapters.control.connection import NO_SIGNAL
from parkingd.adapters.control.zmtp import GREETING, Conversation, message
from parkingd.adapters.system.descriptors import are_descriptors_scarce
from parkingd.errors import WireError

READ_BYTES: Final = 65_536
"""Bytes of one client in one turn: the largest request, or some 500 small requests."""

UNSENT_BYTES_MAX: Final = 262_144
"""A client gets no further message while so many bytes wait for it here: the answers to a thousand
entries, or three pages of stays."""

ACCEPTED_PER_TURN: Final = 64
BACKLOG: Final = 1_024

HANDSHAKE_S: Final = 2.0
"""A client that connects and says nothing is disconnected after this time."""

FILE_LOOK_S: Final = 1.0
"""How often the listener looks whether its file is still there."""


class Client:
    """One connection."""

    __slots__ = ("is_gone", "said", "socket", "unsent")

    def __init__(self, connection: socket.socket) -> None:
        self.socket = connection
        self.said = Conversation()
        self.unsent = bytearray()
        self.is_gone = False
        """No answer can reach this client any more."""


class Listener:
    """Binds the path at once, in the place of a file that is there. Raises OSError."""

    def __init__(self, path: Path, counters: Counter[str]) -> None:
        """``counters``: gets the reason why a client was disconnected."""
        self._path = path
        self._counters = counters
        self._clients: set[Client] = set()
        self._greeted: deque[tuple[float, Client]] = deque()
        """New clients, each with the time by which its handshake has to be over."""
        self._asking: deque[Client] = deque()
        """Clients with requests that were read and not taken, in the order of their turns."""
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

    def exchange(self) -> bool:
        """Accept, read and write as far as the kernel allows. True: all that had come is read."""
        is_all = True
        for key, events in self._selector.select(0):
            client: Client | None = key.data
            if client is None:
                self._accept()
                continue
            if events & selectors.EVENT_WRITE:
                self._flush(client)
            if events & selectors.EVENT_READ:
                is_all &= not client.said.messages and self._read(client) < READ_BYTES
        return is_all

    def take(self) -> tuple[Client, bytes | None] | None:
        """The next request that was read, from each client in turn: see `Conversation.messages`."""
        if not self._asking:
            return None
        client = self._asking.popleft()
        messages = client.said.messages
        if len(messages) > 1:
            self._asking.append(client)
        return client, messages.popleft()

    def send(self, client: Client, parts: Sequence[bytes]) -> bool:
        """Send one message. False: the client has not read enough of the earlier messages."""
        return self._write(client, message(parts))

    def keep_house(self) -> None:
        """Disconnect clients that never spoke, and try again to accept. Make the file anew when
        somebody has deleted it, as cleaners of temporary folders do."""
        now_s = time.monotonic()
        while self._greeted and self._greeted[0][0] < now_s:
            _, client = self._greeted.popleft()
            if not client.said.is_ready:
                self._disconnect(client)
        if now_s >= self._file_due_s:
            self._file_due_s = now_s + FILE_LOOK_S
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
        """Send what waits, for at most this long. The path is free when this returns."""
        self.is_closed = True
        self._asking.clear()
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
            self._greeted.append((time.monotonic() + HANDSHAKE_S, client))
            self._selector.register(connection, selectors.EVENT_READ, client)
            self._write(client, GREETING)

    def _read(self, client: Client) -> int:
        """Read from a client whose requests were all taken. Returns the number of bytes."""
        try:
            data = client.socket.recv(READ_BYTES)
            if answer := client.said.hear(data):
                self._write(client, answer)
        except BlockingIOError:
            return 0
        except OSError:
            data = b""
        except WireError as error:
            self._counters[error.reason] += 1
            data = b""
        if client.said.messages:
            self._asking.append(client)
        if not data:
            self._disconnect(client)
        return len(data)

    def _write(self, client: Client, data: bytes) -> bool:
        if client.is_gone:
            return True
        if len(client.unsent) >= UNSENT_BYTES_MAX:
            return False
        if client.unsent:
            client.unsent += data
        elif (sent := _give(client, data)) < len(data):
            client.unsent += data[sent:]
            both = selectors.EVENT_READ | selectors.EVENT_WRITE
            self._selector.modify(client.socket, both, client)
        return True

    def _flush(self, client: Client) -> None:
        del client.unsent[: _give(client, client.unsent)]
        if not client.unsent:
            self._selector.modify(client.socket, selectors.EVENT_READ, client)

    def _disconnect(self, client: Client) -> None:
        if client in self._clients:
            self._clients.remove(client)
            self._selector.unregister(client.socket)
            client.socket.close()
            client.unsent.clear()
            client.is_gone = True


def _give(client: Client, data: bytes | bytearray) -> int:
    """Give the kernel as many of these bytes as it takes, and return their number. A client that
    has hung up takes all of them: what it sent before is still read."""
    try:
        return client.socket.send(data, NO_SIGNAL)
    except BlockingIOError:
        return 0
    except OSError:
        client.is_gone = True
        return len(data)


def _bind(path: Path) -> socket.socket:
    """A socket that listens at this path, for this user only."""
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
