"""Interprets the connection events of libzmq's socket monitors.

The events of an outgoing connection arrive in a fixed order. Their meaning was determined by
experiment with libzmq 4.3.5, for every kind of peer:

    CLOSED                                   the connection was refused or timed out
    CONNECT_RETRIED alone                    there was no descriptor for the connection
    CONNECTED, HANDSHAKE_SUCCEEDED           a node of this cluster
    CONNECTED, HANDSHAKE_FAILED_AUTH         knows our public key, but its ZAP handler refuses us
    CONNECTED, HANDSHAKE_FAILED_PROTOCOL     ZeroMQ, but without CURVE
    CONNECTED, FAILED_NO_DETAIL with EAGAIN  accepted, then silent
    CONNECTED, FAILED_NO_DETAIL otherwise    hung up: another cookie, or not ZeroMQ, or just dead
    CONNECTED, DISCONNECTED                  something else listens there
    ... SUCCEEDED ..., DISCONNECTED          an established connection has ended

CONNECTED alone proves nothing: the kernel accepts connections for a stopped process. After
FAILED_PROTOCOL and FAILED_AUTH libzmq never reconnects; after FAILED_NO_DETAIL it reconnects
forever without backoff. So `dealers` and `subscriptions` control the retries instead of libzmq.
"""

import asyncio
import errno
import itertools
import struct
from collections.abc import Callable
from enum import Enum, auto
from typing import Final

import zmq

from parkingd.peers.transport.drain import Drain
from parkingd.peers.transport.sockets import Context, Socket, canonical_address, new_inproc
from parkingd.protocol.api.facts import LinkFailure
from parkingd.protocol.values.addresses import Address

CONNECTION_EVENTS: Final = int(
    zmq.EVENT_CONNECTED
    | zmq.EVENT_CLOSED
    | zmq.EVENT_DISCONNECTED
    | zmq.EVENT_HANDSHAKE_SUCCEEDED
    | zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL
    | zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL
    | zmq.EVENT_HANDSHAKE_FAILED_AUTH
)
LINK_EVENTS: Final = CONNECTION_EVENTS | int(zmq.EVENT_CONNECT_RETRIED)
LISTENER_EVENTS: Final = int(
    zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL
    | zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL
    | zmq.EVENT_HANDSHAKE_FAILED_AUTH
)
"""The events that are monitored on a listening socket. ACCEPT_FAILED is excluded: when descriptors
run out, libzmq reports it faster than the loop can read."""
PROTOCOL_ERROR_CRYPTOGRAPHIC: Final = 0x11000001
"""ZMQ_PROTOCOL_ERROR_ZMTP_CRYPTOGRAPHIC: the keys do not match."""
PROTOCOL_ERROR_MECHANISM: Final = 0x11000002
"""ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH: not CURVE."""

_EVENT: Final = struct.Struct("=HI")
_numbers = itertools.count()


class LinkState(Enum):
    """The state of a link to a peer's ROUTER."""

    CONNECTED = "connected"
    """The handshake succeeded, so the peer has this cluster's cookie."""
    DISCONNECTED = "disconnected"
    """The link is gone, for a reason that is not known yet."""
    REFUSED = "refused"
    """The connection was refused. This is the only direct evidence of a dead process."""
    TIMEOUT = "timeout"
    """The connection timed out, or the host is unreachable."""
    OTHER_COOKIE = "other_cookie"
    PROTOCOL_VERSION = "protocol_version"
    """The listening process does not speak this protocol."""

    @property
    def failure(self) -> LinkFailure | None:
        """The corresponding failure for the node; None if this state is not a definite failure."""
        match self:
            case LinkState.CONNECTED | LinkState.DISCONNECTED:
                return None
            case _:
                return LinkFailure(self.value)


class LinkEvent(Enum):
    """A state transition of an outgoing connection."""

    UP = auto()
    DOWN = auto()
    CONNECT_FAILED = auto()
    SILENT = auto()
    HUNG_UP = auto()
    MALFORMED = auto()
    UNAUTHORISED = auto()


class PeerConnection:
    """The state machine of one endpoint, across all of libzmq's reconnections."""

    __slots__ = ("_connected", "_handshake_ended", "up")

    def __init__(self) -> None:
        self.up = False
        self._connected = False
        self._handshake_ended = False

    def event(self, code: int, value: int) -> LinkEvent | None:
        """Process a monitor event, and return the transition that it completes, if any."""
        if code == zmq.EVENT_CONNECTED:
            self.up, self._connected, self._handshake_ended = False, True, False
            return None
        if code in (zmq.EVENT_CLOSED, zmq.EVENT_CONNECT_RETRIED):
            return None if self._connected else LinkEvent.CONNECT_FAILED
        if code == zmq.EVENT_DISCONNECTED:
            if not self._connected:
                return None  # The end of a connection that was abandoned earlier.
            was_up, handshake_ended = self.up, self._handshake_ended
            self.up, self._connected, self._handshake_ended = False, False, False
            if was_up:
                return LinkEvent.DOWN
            return None if handshake_ended else LinkEvent.MALFORMED
        transition = _classify_handshake(code, value)
        self._handshake_ended = True
        self.up = transition is LinkEvent.UP
        return transition


def refusal_reason(code: int, value: int) -> str:
    """The counter label for a client that a listening socket has refused.

    ``auth``: wrong cookie. ``plain``: not encrypted. ``silent``: handshake timeout. ``handshake``:
    protocol violation. ``unfinished``: disconnected, as port scans and probes do.
    """
    match _classify_handshake(code, value):
        case LinkEvent.UNAUTHORISED:
            return "auth"
        case LinkEvent.SILENT:
            return "silent"
        case LinkEvent.HUNG_UP:
            return "unfinished"
        case _:
            return "plain" if value == PROTOCOL_ERROR_MECHANISM else "handshake"


def _classify_handshake(code: int, value: int) -> LinkEvent:
    if code == zmq.EVENT_HANDSHAKE_SUCCEEDED:
        return LinkEvent.UP
    if code == zmq.EVENT_HANDSHAKE_FAILED_AUTH:
        return LinkEvent.UNAUTHORISED
    if code == zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL:
        keys_differ = value == PROTOCOL_ERROR_CRYPTOGRAPHIC
        return LinkEvent.UNAUTHORISED if keys_differ else LinkEvent.MALFORMED
    assert code == zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL, f"an event not asked for: {code}"
    return LinkEvent.SILENT if value == errno.EAGAIN else LinkEvent.HUNG_UP


class Monitor:
    """Receives the events of one socket. Create it before the socket binds or connects, and close
    it before the socket: the I/O thread must never find the monitor full or half closed."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        context: Context,
        watched: Socket,
        events: int,
        on_event: Callable[[int, int, Address | None], None],
    ) -> None:
        """``on_event`` receives the code, the value and the address of each event."""
        self._watched = watched
        self._on_event = on_event
        endpoint = f"inproc://monitor-{next(_numbers)}"
        watched.monitor(endpoint, events)
        pair = new_inproc(context, zmq.PAIR)
        pair.connect(endpoint)
        self._drain = Drain(loop, pair, 2, self._on_frames)

    def close(self) -> None:
        """Stop the delivery of events, including those that are already queued."""
        if not self._drain.closed:
            self._watched.disable_monitor()
            self._drain.close()
            self._on_event = lambda *_: None  # Ends the reference cycle with the owner.

    def _on_frames(self, frames: list[zmq.Frame]) -> None:
        event, endpoint = (frame.bytes for frame in frames)
        code, value = _EVENT.unpack(event)
        self._on_event(code, value, _address_of(endpoint.decode()))


def _address_of(endpoint: str) -> Address | None:
    host, colon, port = endpoint.removeprefix("tcp://").rpartition(":")
    if not colon or not port.isdecimal():
        return None
    return canonical_address(Address(host.strip("[]"), int(port)))
