"""The control socket's client: blocking, small, and quick to say that no daemon is there.

The client reads from the lock of the daemon whether it lives, before it sends anything and while it
waits for an answer. So neither a missing nor a dying daemon costs the whole time-out. A daemon that
was restarted between two such looks is noticed by the end of the connection: it does not know what
its predecessor was asked. Requests may overlap: call `send` several times, then `receive` until
every answer has its last page.

What goes wrong is a value, `Trouble`, with the same codes as the daemon's own failures: for a
program there is no difference between an answer that says no and no answer.

Invariants: no asyncio, no dataclasses and no libzmq (a one-shot command has 80 ms, and needs most
of them to load Python and modules); every wait ends; a question to one process of a daemon is never
answered by another.
"""

from __future__ import annotations

import gc
import os
import socket
import sys
import time
from collections.abc import Callable, Container, Iterator
from contextlib import contextmanager
from pathlib import Path
from stat import S_ISSOCK
from typing import Any, Final, NamedTuple

from parkingd.adapters.control.connection import Connection
from parkingd.adapters.control.control_wire import (
    DEADLINE_MS_MAX,
    REQUEST_BYTES_MAX,
    Reply,
    decode_reply,
    encode_request,
    new_packer,
)
from parkingd.adapters.documents.document_values import (
    SPARSE_COLUMNS,
    Document,
    envelope,
    page_items,
)
from parkingd.adapters.system.clock import boot_ms
from parkingd.adapters.system.rundir import SOCKET_SUFFIX, lock_holder, lock_path
from parkingd.errors import UsageError, WireError

GRACE_S: Final = 0.5
"""The daemon answers ``timed_out`` at the deadline; that answer may take this long to arrive."""

WATCH_S: Final = 0.25
"""While waiting, look this often whether the daemon still lives."""

START_POLL_S: Final = 0.01
START_WAIT_S_MAX: Final = 2.0
"""A daemon takes its lock a moment before it binds its socket."""

RECEIVE_FRAMES_MAX: Final = 16
"""`is_usable` reads at most about so many pages ahead; more wait in the daemon."""

PATH_BYTES_MAX: Final = 107 if sys.platform == "linux" else 103
"""The longest path to which the system connects a socket."""

CODE_NO_DAEMON: Final = "no_daemon"
CODE_DAEMON_STOPPED: Final = "daemon_stopped"
CODE_NOT_PERMITTED: Final = "not_permitted"
CODE_TIMED_OUT: Final = "timed_out"
CODE_PROTOCOL_VERSION: Final = "protocol_version"


class Trouble(NamedTuple):
    """Why there is no answer, or what the daemon said instead of one."""

    code: str
    reason: str
    hint: str = ""
    node: str | None = None
    """The node that said so; None: no daemon has answered."""


class ControlClient:
    """A connection to one daemon. Make it with `connect`."""

    def __init__(self, path: Path, node: str, timeout_s: float) -> None:
        """Make the client without a look whether a daemon is there: `connect` looks."""
        self.node = node
        self._path = path
        self._timeout_s = timeout_s
        self._has_lock = lock_path(path).exists()
        self._next_id = 1
        self._pack = new_packer()
        self.is_wanted: Callable[[], bool] = lambda: True
        """Asked while an answer is awaited. False, as another thread may decide, ends the waiting
        within `WATCH_S`."""
        self._connection = Connection(path)

    @classmethod
    def connect(cls, path: Path, timeout_s: float) -> ControlClient | Trouble:
        """A client for the daemon behind this socket path, or why there is none."""
        name = path.name.removesuffix(SOCKET_SUFFIX)
        if len(os.fsencode(path)) > PATH_BYTES_MAX:
            raise UsageError(f"{path} is too long for a socket path")
        trouble = _find(path, name, time.monotonic() + min(timeout_s, START_WAIT_S_MAX))
        return trouble if trouble is not None else cls(path, name, timeout_s)

    def close(self) -> None:
        """End the connection. What was not sent is lost."""
        self._connection.close()

    def is_usable(self) -> bool:
        """False when the daemon that this connection was made to has ended."""
        for _ in range(RECEIVE_FRAMES_MAX):  # The end of a connection comes after its answers.
            if not self._connection.exchange(0):
                break
        return not self._connection.has_ended

    def send(
        self,
        verb: str,
        args: dict[Any, Any],
        timeout_s: float | None = None,
        first_ms: int | None = None,
    ) -> int:
        """Ask the daemon; the id that the answer will carry. ``first_ms``: when the same was asked
        for the first time, by `clock.boot_ms`; None: it was never asked before.

        Raises UsageError for a request that no frame can carry: text that is not Unicode, a number
        of more than 64 bits, more than 64 KiB.
        """
        timeout_s = self._timeout_s if timeout_s is None else timeout_s
        deadline_ms = min(max(int(timeout_s * 1_000), 1), DEADLINE_MS_MAX)
        id_ = self._next_id
        self._next_id += 1
        try:
            now_ms = boot_ms()
            first_ms = now_ms if first_ms is None else first_ms
            request = (id_, verb, args, deadline_ms, now_ms + deadline_ms, first_ms)
            frame = encode_request(request, self._pack)
        except UnicodeEncodeError as error:
            raise UsageError(
                "an argument is not valid text", "type it again, in the encoding of this terminal"
            ) from error
        except OverflowError as error:
            raise UsageError("a number is too large", "give a smaller one") from error
        if len(frame) > REQUEST_BYTES_MAX:
            raise UsageError(
                f"this request has {len(frame)} bytes, {REQUEST_BYTES_MAX} are possible",
                "give shorter arguments",
            )
        self._connection.send(frame)
        return id_

    def receive(self, until_s: float) -> Reply | Trouble:
        """The next page of any answer. ``until_s`` is a time of `time.monotonic`.

        After `CODE_DAEMON_STOPPED` no answer comes any more, even if the daemon is back: connect
        again.
        """
        return _said(self._next_reply(until_s))

    def _next_reply(self, until_s: float) -> Reply | Trouble:
        """The next page, which may say that something went wrong; Trouble if none has come."""
        connection = self._connection
        frame = connection.take()
        while frame is None:
            left_s = until_s - time.monotonic()
            connection.exchange(min(left_s, WATCH_S))
            if (frame := connection.take()) is not None:
                break
            if self._has_nobody():
                return Trouble(CODE_DAEMON_STOPPED, f"{self.node} stopped while it was asked")
            if left_s <= 0 or not self.is_wanted():
                return Trouble(CODE_TIMED_OUT, f"{self.node} did not answer in time")
        try:
            reply = decode_reply(frame)
        except WireError:
            return Trouble(
                CODE_PROTOCOL_VERSION,
                f"{self.node} sent an answer that this version cannot read",
                "use the parkingd-ctl of the daemon's version",
            )
        self.node = reply.node
        return reply

    def _has_nobody(self) -> bool:
        """True when no answer can come any more. The lock tells it only before the two sides have
        met: the last answer of a daemon may still be on its way when its lock is free."""
        if self._connection.has_met:
            return self._connection.has_ended
        return self._has_lock and lock_holder(self._path) is None

    def page(self, id_: int, until_s: float) -> Reply | Trouble:
        """The next page of the answer to this request."""
        return self.page_of((id_,), until_s)

    def page_of(self, ids: Container[int], until_s: float) -> Reply | Trouble:
        """The next page of the answer to any of these requests. What the daemon says to others,
        errors included, is dropped: their caller has given up."""
        while True:
            reply = self._next_reply(until_s)
            if isinstance(reply, Trouble) or reply.id in ids:
                return _said(reply)

    def call(
        self,
        verb: str,
        args: dict[Any, Any],
        timeout_s: float | None = None,
        first_ms: int | None = None,
    ) -> Document | Trouble:
        """The whole answer: pages are joined and rows made into items, each page while the
        daemon makes the next. ``first_ms`` is as for `send`."""
        timeout_s = self._timeout_s if timeout_s is None else timeout_s
        until_s = time.monotonic() + timeout_s + GRACE_S
        id_ = self.send(verb, args, timeout_s, first_ms)
        with _no_collection():
            items: list[Document] = []
            while True:
                page = self.page(id_, until_s)
                if isinstance(page, Trouble):
                    return page
                items += items_of(page)
                if page.last:
                    return document_of(page, items)


@contextmanager
def _no_collection() -> Iterator[None]:
    """The answer brings hundreds of thousands of new lists and no cycle: to look for one doubles
    the time."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


def items_of(page: Reply) -> list[Document]:
    """The items of a page that brings rows; none for an answer without rows."""
    return page_items(page.kind, page.body)


def document_of(page: Reply, items: list[Document]) -> Document:
    """The whole answer, from its last page and the items of all its pages."""
    body = dict(page.body)
    for column in SPARSE_COLUMNS:
        body.pop(column, None)
    if body.pop("rows", None) is not None:
        body["items"] = items
    return envelope(page.kind, page.node, page.at_ms, body)


def _said(reply: Reply | Trouble) -> Reply | Trouble:
    """The same, but Trouble where the daemon answered with an error."""
    return trouble_of(reply) if isinstance(reply, Reply) and reply.kind == "Error" else reply


def trouble_of(reply: Reply) -> Trouble:
    """What the daemon said instead of an answer."""
    code, reason, hint = (str(reply.body.get(key, "")) for key in ("code", "reason", "hint"))
    return Trouble(code, reason, hint, reply.node)


def _find(path: Path, name: str, until_s: float) -> Trouble | None:
    """None when a daemon lives there and this user may use its socket."""
    not_permitted = Trouble(
        CODE_NOT_PERMITTED,
        f"the control socket {path} belongs to another user",
        "run this as the daemon's user",
    )
    while True:
        try:
            lives = lock_holder(path) is not None
            bound = _socket_file(path)
            if bound and not os.access(path, os.R_OK | os.W_OK):
                if _socket_file(path) == bound:
                    return not_permitted
                bound = None  # The file has just been removed, as it is when a daemon stops.
        except PermissionError:
            return not_permitted
        if lives and bound:
            return None
        if not lives:
            if bound and not lock_path(path).exists() and _listens(path):
                return None
            return Trouble(CODE_NO_DAEMON, f"no daemon named {name} is running here")
        if time.monotonic() >= until_s:
            return Trouble(CODE_NO_DAEMON, f"{name} is starting and has no control socket yet")
        time.sleep(START_POLL_S)


def _socket_file(path: Path) -> tuple[int, int, int] | None:
    """Which file this socket is; None if there is none."""
    try:
        found = path.stat()
    except (FileNotFoundError, NotADirectoryError):
        return None
    return (found.st_dev, found.st_ino, found.st_ctime_ns) if S_ISSOCK(found.st_mode) else None


def _listens(path: Path) -> bool:
    """Whether a process accepts connections on a socket that has no lock file beside it."""
    with socket.socket(socket.AF_UNIX) as probe:
        try:
            probe.connect(str(path))
        except OSError:
            return False
    return True
