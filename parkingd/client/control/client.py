"""A small blocking client for the control socket that fails fast when no daemon is running.

The client checks the daemon's lock file before it sends anything and while it waits, so neither a
missing nor a dying daemon costs the full timeout. A restart between two checks shows as a closed
connection; the new process does not know the old one's requests. Requests can be pipelined: call
`send` several times, then `receive` until every reply has its last page.

Every failure raises `Error`, with the same codes as the daemon's own failures, so a caller handles
an error reply and a missing reply alike.

Invariants: no asyncio, no dataclasses and no libzmq (a one-shot command has 80 ms, and needs most
of them to load Python and modules); `call` returns within its timeout, and what it has not sent by
then is never sent; a request to one daemon process is never answered by another.
"""

import os
import socket
import sys
import time
from collections.abc import Callable, Container
from pathlib import Path
from stat import S_ISSOCK
from typing import TYPE_CHECKING, Any, ClassVar, Final

from parkingd.client.control.codes import (
    CODE_DAEMON_STOPPED,
    CODE_NO_DAEMON,
    CODE_NOT_PERMITTED,
    CODE_PROTOCOL_VERSION,
    CODE_TIMED_OUT,
)
from parkingd.client.control.connection import ControlConnection
from parkingd.client.errors import Error
from parkingd.core.remarks import Coded
from parkingd.errors import UsageError, WireError
from parkingd.formats.control.control_wire import (
    DEADLINE_MS_MAX,
    REQUEST_BYTES_MAX,
    ControlRequest,
    ReplyPage,
    decode_reply,
    encode_request,
)
from parkingd.formats.documents.document_values import (
    SPARSE_COLUMNS,
    Document,
    envelope,
    page_items,
)
from parkingd.system.clock import boot_ms
from parkingd.system.rundir import SOCKET_SUFFIX, lock_holder, lock_path

if TYPE_CHECKING:  # A local command must not load ssl.
    from parkingd.client.control.remote.http_connection import HttpConnection
    from parkingd.client.control.remote.nodes import RemoteNodes

type Endpoint = Path | RemoteNodes
"""Where a client connects: to a control socket, or to one of the nodes on other machines."""

GRACE_S: Final = 0.25
"""The time that is allowed for a reply to arrive, if the daemon sends it at the request's
deadline."""

WATCH_S: Final = 0.25
"""The interval at which a waiting client checks that the daemon is alive."""

START_POLL_S: Final = 0.01
START_WAIT_S_MAX: Final = 2.0
"""How often and how long a client looks for the socket of a starting daemon. A daemon takes its
lock a moment before it binds its socket."""

RECEIVE_FRAMES_MAX: Final = 16
"""The most socket reads that `is_usable` performs; further pages wait in the daemon."""

PATH_BYTES_MAX: Final = 107 if sys.platform == "linux" else 103
"""The operating system's limit on the length of a Unix socket path."""


_REQUEST_ID_UNKNOWN: Final = {
    f"{it}: unknown argument 'request'" for it in ("list_add", "token_add")
}
"""The refusals with which a daemon of the previous release rejects the request id of these writes.
They are then sent without it."""


class ControlClient:
    """A connection to one daemon. Create it with `connect`."""

    on_zone: ClassVar[Callable[[str], None] | None] = None
    """Receives the car park's time zone from each reply to any client of this process."""

    def __init__(
        self,
        endpoint: Endpoint,
        node: str,
        timeout_s: float,
        connection: ControlConnection | HttpConnection,
    ) -> None:
        self.node = node
        self.endpoint = endpoint
        self._timeout_s = timeout_s
        self._next_id = 1
        self._last_frame = b""
        self.is_wanted: Callable[[], bool] = lambda: True
        """Polled while waiting for a reply. Returning False cancels the wait within `WATCH_S`,
        which lets another thread cancel a request."""
        self._connection = connection

    @classmethod
    def connect(cls, endpoint: Endpoint, timeout_s: float) -> ControlClient:
        """A client for the daemon at this endpoint. Raises Error if none is reachable."""
        if not isinstance(endpoint, Path):
            connection = endpoint.connect(timeout_s)
            return cls(endpoint, connection.name, timeout_s, connection)
        name = endpoint.name.removesuffix(SOCKET_SUFFIX)
        if len(os.fsencode(endpoint)) > PATH_BYTES_MAX:
            raise UsageError(f"{endpoint} is too long for a socket path")
        _require_daemon(endpoint, name, time.monotonic() + min(timeout_s, START_WAIT_S_MAX))
        return cls(endpoint, name, timeout_s, ControlConnection(endpoint))

    @property
    def is_current(self) -> bool:
        """Whether this node is still the one in use. It is not once any connection of the endpoint
        has passed over it."""
        return self._connection.is_current

    def pass_over(self) -> None:
        """Let new connections go to the endpoint's next node, if it has several. A connection that
        is lost during a request does so by itself."""
        self._connection.pass_over()

    def close(self) -> None:
        """Close the connection and discard unsent requests."""
        self._connection.close()

    def is_usable(self) -> bool:
        """Whether the connection can carry another request. It cannot once it has closed, as when
        the daemon exits, or once its node was passed over."""
        for _ in range(RECEIVE_FRAMES_MAX):  # EOF is seen only after the pending replies.
            if not self._connection.exchange(0):
                break
        return self.is_current and not self._connection.has_ended

    def send(
        self,
        verb: str,
        args: dict[Any, Any],
        timeout_s: float | None = None,
        first_ms: int | None = None,
    ) -> int:
        """Send a request and return the id that its reply will carry. ``first_ms``: for a retry,
        the `clock.boot_ms` time of the first attempt. Raises UsageError: see `checked_frame`."""
        timeout_s = self._timeout_s if timeout_s is None else timeout_s
        deadline_ms = min(max(int(timeout_s * 1_000), 1), DEADLINE_MS_MAX)
        id_ = self._next_id
        self._next_id += 1
        now_ms = boot_ms()
        first_ms = now_ms if first_ms is None else first_ms
        request = ControlRequest(id_, verb, args, deadline_ms, now_ms + deadline_ms, first_ms)
        frame = checked_frame(request)
        self._last_frame = frame
        self._connection.send(frame, timeout_s, self.is_wanted)
        return id_

    def receive(self, until_s: float) -> ReplyPage:
        """The next page of any reply. ``until_s`` is a `time.monotonic` deadline.

        After `CODE_DAEMON_STOPPED` the client must reconnect, even if the daemon has restarted.
        """
        return successful(self._next_reply(until_s))

    def _next_reply(self, until_s: float) -> ReplyPage:
        """The next page, which may be an error reply. Raises Error if none arrives."""
        connection = self._connection
        frame = connection.take()
        while frame is None:
            left_s = until_s - time.monotonic()
            connection.exchange(min(left_s, WATCH_S), self.is_wanted)
            if (frame := connection.take()) is not None:
                break
            if connection.is_lost():
                raise daemon_stopped(self.node)
            if left_s <= 0 or not self.is_wanted():
                raise timed_out(self.node)
        try:
            reply = decode_reply(frame)
        except WireError:
            raise Error(
                CODE_PROTOCOL_VERSION,
                f"{self.node} sent an answer that this version cannot read",
                "use the parkingd-ctl of the daemon's version",
            ) from None
        self.node = reply.node or self.node
        if ControlClient.on_zone and reply.at_ms:  # The error of an HTTP port names no zone.
            ControlClient.on_zone(reply.zone)
        return reply

    def page(self, id_: int, until_s: float) -> ReplyPage:
        """The next page of the reply to this request."""
        return self.page_of((id_,), until_s)

    def page_if_any(self, id_: int, until_s: float) -> ReplyPage | None:
        """The next page of the reply to this request; None if nothing has arrived by ``until_s``.
        This lets a caller wait in slices."""
        try:
            return self.page(id_, until_s)
        except Error as error:
            if error.code != CODE_TIMED_OUT or error.node is not None:
                raise
            return None

    def page_of(self, ids: Container[int], until_s: float) -> ReplyPage:
        """The next page of the reply to any of these requests. Replies to other requests, errors
        included, are discarded: their callers have given up."""
        while True:
            reply = self._next_reply(until_s)
            if reply.id in ids:
                return successful(reply)

    def call(
        self,
        verb: str,
        args: dict[Any, Any],
        timeout_s: float | None = None,
        first_ms: int | None = None,
        take_items: Callable[[list[Document]], None] | None = None,
    ) -> Document:
        """Send a request and return the complete reply. The rows of each page are converted to
        items while the daemon produces the next page. ``first_ms``: see `send`. ``take_items``
        receives the items of each page, which the reply then lacks.

        The timeout covers all pages. Only `wait` may take `GRACE_S` longer, because the timeout is
        the time that its conditions get.
        """
        timeout_s = self._timeout_s if timeout_s is None else timeout_s
        is_wait = verb == "wait"
        until_s = time.monotonic() + timeout_s + (GRACE_S if is_wait else 0)
        id_ = self.send(verb, args, timeout_s if is_wait else daemon_s(timeout_s), first_ms)
        try:
            items: list[Document] = []
            while True:
                page = self.page(id_, until_s)
                if take_items is None:
                    items += items_of(page)
                else:
                    take_items(items_of(page))
                if page.last:
                    return document_of(page, items)
                if time.monotonic() >= until_s or not self.is_wanted():
                    raise timed_out(self.node)
        except Error as error:
            if error.reason not in _REQUEST_ID_UNKNOWN:
                raise
            args = {name: value for name, value in args.items() if name != "request"}
            return self.call(verb, args, until_s - time.monotonic(), first_ms, take_items)
        finally:
            if self._connection.has_unsent:
                self._connection.withdraw(self._last_frame)


def checked_frame(request: ControlRequest) -> bytes:
    """The encoded request. Raises UsageError for invalid Unicode, an integer of more than 64 bits,
    or a size above 64 KiB."""
    try:
        frame = encode_request(request)
    except UnicodeEncodeError as error:
        raise UsageError(
            "an argument is not valid text", "type it again, in the encoding of this terminal"
        ) from error
    except OverflowError as error:
        raise UsageError("a number is too large", "give a smaller one") from error
    if len(frame) > REQUEST_BYTES_MAX:
        raise UsageError(
            f"this request has {len(frame)} bytes; the limit is {REQUEST_BYTES_MAX}",
            "give shorter arguments",
        )
    return frame


def daemon_s(timeout_s: float) -> float:
    """The part of a timeout that the daemon may use. The rest is for its reply to arrive."""
    return timeout_s - min(GRACE_S, timeout_s / 4)


def daemon_stopped(node: str) -> Error:
    """The error for a request whose daemon has ended."""
    return Error(CODE_DAEMON_STOPPED, f"{node} stopped during the request")


def timed_out(node: str) -> Error:
    """The error for a request to this node that got no complete reply in time."""
    return Error(CODE_TIMED_OUT, f"{node} did not answer in time")


def items_of(page: ReplyPage) -> list[Document]:
    """The rows of a page as items; empty for a reply without rows."""
    return page_items(page.kind, page.body)


def document_of(page: ReplyPage, items: list[Document]) -> Document:
    """The complete reply, built from its last page and the items of all its pages."""
    body = dict(page.body)
    for column in SPARSE_COLUMNS:
        body.pop(column, None)
    if body.pop("rows", None) is not None:
        body["items"] = items
    return envelope(page.kind, page.node, page.at_ms, body)


def successful(reply: ReplyPage) -> ReplyPage:
    """Return the reply, or raise Error if it is an error reply."""
    if reply.kind == "Error":
        raise error_in(reply)
    return reply


def error_in(reply: ReplyPage) -> Error:
    """The error that the daemon reports in this reply."""
    code, reason, hint = (str(reply.body.get(key, "")) for key in ("code", "reason", "hint"))
    if remark := reply.body.get("remark"):
        reason = Coded(reason, remark["code"], **remark["values"])
    return Error(code, reason, hint, reply.node or None)


def _require_daemon(path: Path, name: str, until_s: float) -> None:
    """Check that a daemon is running at this path, and that this user may use its socket. Raises
    Error otherwise."""
    not_permitted = Error(
        CODE_NOT_PERMITTED,
        f"the control socket {path} belongs to another user",
        "run this as the daemon's user",
    )
    while True:
        try:
            is_running = lock_holder(path) is not None
            bound = _socket_file(path)
            if bound and not os.access(path, os.R_OK | os.W_OK):
                if _socket_file(path) == bound:
                    raise not_permitted
                bound = None  # The file has just been removed, as it is when a daemon stops.
        except PermissionError:
            raise not_permitted from None
        if is_running and bound:
            return
        if not is_running:
            if bound and not lock_path(path).exists() and _listens(path):
                return
            raise Error(CODE_NO_DAEMON, f"no daemon named {name} is running here")
        if time.monotonic() >= until_s:
            raise Error(CODE_NO_DAEMON, f"{name} is starting and has no control socket yet")
        time.sleep(START_POLL_S)


def _socket_file(path: Path) -> tuple[int, int, int] | None:
    """The identity of the socket file (device, inode, ctime); None if there is no socket."""
    try:
        found = path.stat()
    except FileNotFoundError, NotADirectoryError:
        return None
    return (found.st_dev, found.st_ino, found.st_ctime_ns) if S_ISSOCK(found.st_mode) else None


def _listens(path: Path) -> bool:
    """Whether a process accepts connections on a socket that has no lock file beside it."""
    with socket.socket(socket.AF_UNIX) as probe:
        probe.setblocking(False)
        try:
            probe.connect(str(path))
        except BlockingIOError:  # Its backlog is full.
            return True
        except OSError:
            return False
    return True
