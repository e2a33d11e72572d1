"""The counterpart of `ControlConnection` for a node on another machine: see
`formats.control.control_http`.

HTTP answers one request at a time, so further requests wait here, in their order. Whatever else
responds, such as the port's own refusal or a proxy, becomes an error reply.
"""

import json
import time
from collections import deque
from collections.abc import Callable
from http import HTTPStatus
from typing import Any, Final, NamedTuple
from urllib.parse import quote

import h11
import msgpack  # type: ignore[import-untyped]

from parkingd.client.control.codes import CODE_DAEMON_STOPPED, CODE_NO_DAEMON, CODE_NOT_PERMITTED
from parkingd.client.control.remote.link import HttpLink
from parkingd.errors import WireError
from parkingd.formats.control.control_http import CONTENT_TYPE, PATH_PREFIX, take_frames
from parkingd.formats.control.control_wire import (
    REQUEST_BYTES_MAX,
    ControlRequest,
    ReplyPage,
    decode_request_untrusted,
    encode_reply,
)

CHECK_S: Final = 0.05
"""The interval at which a waiting connection looks at the result of the probes."""

_REFUSED: Final = (HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN)


class RemoteNode(NamedTuple):
    """The interface through which a connection reaches its node, and the list of nodes to which
    that belongs."""

    name: str
    dial: Callable[[float], HttpLink]
    is_frozen: Callable[[float], bool]
    """Whether the node counts as lost, for a request that has heard nothing since this monotonic
    time."""
    is_current: Callable[[], bool]
    pass_over: Callable[[], None]


class _PendingRequest(NamedTuple):
    request: ControlRequest
    frame: bytes


class HttpConnection:
    """One connection to one node. If it is lost during a request, the node is passed over."""

    def __init__(self, node: RemoteNode, token: str, timeout_s: float) -> None:
        """Connect. Raises OSError."""
        self.name = node.name
        self._node = node
        self._headers = (("Authorization", f"Bearer {token}"), ("Content-Type", CONTENT_TYPE))
        self._link: HttpLink | None = node.dial(timeout_s)
        """The HTTP connection; None after the server has announced that it closes it."""
        self._unsent: deque[_PendingRequest] = deque()
        self._sent: ControlRequest | None = None
        self._head: h11.Response | None = None
        self._body = bytearray()
        self._frames: deque[bytes] = deque()
        self._is_answered = False
        self._heard_s = 0.0
        self.has_ended = False

    @property
    def has_unsent(self) -> bool:
        """Whether a request waits for its turn."""
        return bool(self._unsent)

    @property
    def is_current(self) -> bool:
        """Whether new requests still go to this node."""
        return self._node.is_current()

    def is_lost(self) -> bool:
        """True if no reply can arrive any more."""
        return self.has_ended

    def pass_over(self) -> None:
        """Let new connections go to the next node."""
        self._node.pass_over()

    def send(self, frame: bytes, _wait_s: float, may_write: Callable[[], bool], /) -> None:
        """Send one request, or queue it. If the connection has ended, the request is dropped."""
        request = decode_request_untrusted(frame)
        if self.has_ended or not isinstance(request, ControlRequest):
            return
        self._unsent.append(_PendingRequest(request, frame))
        try:
            self._send_next(may_write)
        except OSError:
            self._fail()

    def withdraw(self, frame: bytes) -> None:
        """Discard this request if it has not been sent."""
        self._unsent = deque(it for it in self._unsent if it.frame != frame)

    def take(self) -> bytes | None:
        """The next reply that `exchange` has read; None if there is none."""
        return self._frames.popleft() if self._frames else None

    def exchange(self, wait_s: float, may_write: Callable[[], bool] = lambda: True) -> bool:
        """Read once, blocking for at most ``wait_s``, and send the next request if its turn has
        come. Returns whether a part of a response has arrived."""
        if self.has_ended:
            return False
        try:
            events = self._link.receive(min(wait_s, CHECK_S)) if self._link else []
            for event in events:
                self._on_event(event)
            if self._sent is not None and self._node.is_frozen(self._heard_s):
                raise TimeoutError
            self._send_next(may_write)
        except OSError, WireError:
            self._fail()
            return False
        return bool(events)

    def close(self) -> None:
        """Close the connection and discard unsent requests."""
        self.has_ended = True
        self._unsent.clear()
        self._close_link()

    def _close_link(self) -> None:
        if self._link is not None:
            self._link.close()
            self._link = None

    def _fail(self) -> None:
        if self._sent is not None:  # A healthy node closes idle connections too.
            self.pass_over()
        self.close()

    def _send_next(self, may_write: Callable[[], bool]) -> None:
        if self._sent is not None or not self._unsent or not may_write():
            return
        request, frame = self._unsent.popleft()
        self._sent, timeout_s = request, request.deadline_ms / 1_000
        self._link = self._link or self._node.dial(timeout_s)
        path = PATH_PREFIX + quote(request.verb, safe="")
        self._link.send("POST", path, timeout_s, self._headers, frame)
        self._heard_s = time.monotonic()

    def _on_event(self, event: h11.Event) -> None:
        self._heard_s = time.monotonic()
        if self._sent is None:
            raise WireError("unasked")
        if isinstance(event, h11.Response):
            self._head = event
        elif isinstance(event, h11.Data) and self._has_frames():
            self._body += event.data
            frames = take_frames(self._body)
            self._frames += frames
            self._is_answered |= bool(frames)
        elif isinstance(event, h11.Data):
            self._body += event.data[: REQUEST_BYTES_MAX - len(self._body)]
        elif isinstance(event, h11.EndOfMessage):
            self._end_response(self._sent)

    def _has_frames(self) -> bool:
        return bool(self._head and (b"content-type", CONTENT_TYPE.encode()) in self._head.headers)

    def _end_response(self, request: ControlRequest) -> None:
        assert self._head is not None
        assert self._link is not None
        if not self._has_frames():
            node, error = _failure(self._node.name, self._head.status_code, bytes(self._body))
            if error["code"] in (CODE_NO_DAEMON, CODE_DAEMON_STOPPED):
                self.pass_over()
            reply = ReplyPage(request.id, True, "Error", node, 0, error)
            self._frames.append(encode_reply(reply, msgpack.packb))
        elif self._body or not self._is_answered:
            raise WireError("truncated")
        self._sent, self._head, self._body, self._is_answered = None, None, bytearray(), False
        if not self._link.is_idle:
            self._close_link()


def _failure(address: str, status: int, body: bytes) -> tuple[str, dict[str, Any]]:
    """Build the error reply for a response without frames. Returns its node and its body; the node
    is empty if no node of this version has responded."""
    try:
        document = json.loads(body)
    except ValueError, RecursionError:
        document = None
    match document:
        case {"kind": "Error", "code": "unknown_path"}:
            reason = f"the node at {address} is older than 0.9.0, and serves no remote client"
            hint = "upgrade that node, or run this on its machine"
            return "", {"code": CODE_NO_DAEMON, "reason": reason, "hint": hint}
        case {"kind": "Error", "code": "unauthorized", "node": str(node)}:
            hint = "give a token that `parkingd-ctl tokens` lists"
            reason = f"{node} does not accept this token"
            return node, {"code": CODE_NOT_PERMITTED, "reason": reason, "hint": hint}
        case {"kind": "Error", "code": str(code), "node": str(node)}:
            return node, document | {"code": CODE_NOT_PERMITTED if status in _REFUSED else code}
        case _:
            pass
    if status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        code = CODE_DAEMON_STOPPED  # A proxy may have passed the request on.
    else:
        code = CODE_NOT_PERMITTED if status in _REFUSED else CODE_NO_DAEMON
    reason = f"{address} responds with the HTTP status {status}, and not as a node does"
    return "", {"code": code, "reason": reason, "hint": "check the address, and any proxy"}
