"""A pool of outgoing links to the ROUTER sockets of peers, opened on demand.

A link is one DEALER socket with one TCP connection. When the connection fails or breaks, the link
is closed and reported, and the next message opens a new one. So there are no retries to bound, and
a message for one process never reaches another that later listens at the same address. Replies that
have arrived but are unread when the connection ends are lost.

Up to `WAITING_FRAMES_MAX` frames wait for the handshake, each for at most `WAITING_S`. When there
are more than `IDLE_LINKS_MAX` links, the least recently used idle links are closed.
"""

import asyncio
from collections import OrderedDict, deque
from collections.abc import Callable
from typing import Final

import zmq

from parkingd.peers.transport.counters import Counters
from parkingd.peers.transport.curve import KeyPair
from parkingd.peers.transport.drain import Drain
from parkingd.peers.transport.monitor import LINK_EVENTS, LinkEvent, Monitor, PeerConnection
from parkingd.peers.transport.sockets import (
    Context,
    Socket,
    endpoint_of,
    integer_option,
    new_dealer,
)
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import CANDIDATES_MAX
from parkingd.system.descriptors import EXHAUSTED

IDLE_LINKS_MAX: Final = 16
"""The number of links above which idle ones are closed. An idle link holds four descriptors, and
exchanges TCP keepalives. With half the limit, every second exchange among ten members opens a link,
which takes a few milliseconds."""

CLOSED_AT_ONCE_MAX: Final = 4
"""The number of idle links closed per message sent. After a start there is a link to every member,
and closing 200 of them at once would stall the event loop."""

IDLE_S: Final = 5.0
"""A link is idle when it has been unused for this time, which exceeds every request timeout."""

LINKS_MAX: Final = CANDIDATES_MAX
"""The limit on all links, busy or idle. Discovery may propose addresses where no node runs; each of
them occupies a link for at most 3 s."""

WAITING_FRAMES_MAX: Final = 4
WAITING_S: Final = 1.0
"""How long a frame may wait for the handshake. A frame that waited longer would be stale: by then
the node has retried with another member."""


class Dealers:
    """All links, by canonical address, the least recently used first."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        context: Context,
        keys: KeyPair,
        counters: Counters,
        refuse: Callable[[str, str], None],
        on_frame: Callable[[Address, bytes], None],
        on_event: Callable[[Address, LinkEvent], None],
    ) -> None:
        self._loop = loop
        self._context = context
        self._keys = keys
        self._counters = counters
        self._refuse = refuse
        self._on_frame = on_frame
        self._on_event = on_event
        self._links: OrderedDict[Address, _Link] = OrderedDict()

    def send(self, address: Address, frame: bytes) -> bool:
        """Send a frame, or queue it until the link is up. Return False if it was dropped."""
        link = self._links.get(address)
        if link is None:
            self._close_idle(IDLE_LINKS_MAX - 1)
            link = self._open(address) if len(self._links) < LINKS_MAX else None
            if link is None:
                self._counters.dropped["links"] += 1
                return False
            self._links[address] = link
        else:
            self._links.move_to_end(address)
            self._close_idle(IDLE_LINKS_MAX)
        return link.send(frame)

    def disconnect(self, address: Address) -> None:
        """Close the link to this address, if there is one; nothing is reported."""
        link = self._links.pop(address, None)
        if link is not None:
            link.close(linger_ms=0)

    def close(self, linger_ms: int) -> None:
        """Close all links, allowing ``linger_ms`` for queued frames to be sent."""
        while self._links:
            self._links.popitem()[1].close(linger_ms)

    def __len__(self) -> int:
        return len(self._links)

    def _open(self, address: Address) -> _Link | None:
        """Open a link. Return None if no descriptors are left."""

        def deliver(frame: bytes) -> None:
            self._on_frame(address, frame)

        def report(event: LinkEvent) -> None:
            if event is not LinkEvent.UP:
                self.disconnect(address)
            self._on_event(address, event)

        def refuse(reason: str) -> None:
            self._refuse(reason, str(address))

        socket = None
        try:
            socket = new_dealer(self._context, self._keys)
            return _Link(
                self._loop, self._context, socket, address, self._counters, refuse, deliver, report
            )
        except zmq.ZMQError as error:
            if error.errno not in EXHAUSTED:
                raise
            if socket is not None:
                socket.disable_monitor()
                socket.close()
            return None

    def _close_idle(self, limit: int) -> None:
        """Close idle links if there are more than ``limit`` links."""
        for _ in range(min(CLOSED_AT_ONCE_MAX, len(self._links) - limit)):
            address, oldest = next(iter(self._links.items()))
            if self._loop.time() - oldest.last_used_s <= IDLE_S:
                return
            self.disconnect(address)


class _Link:
    """A link: one DEALER socket with one connection."""

    __slots__ = (
        "_connection",
        "_counters",
        "_deliver",
        "_drain",
        "_loop",
        "_monitor",
        "_refuse",
        "_report",
        "_waiting",
        "last_used_s",
    )

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        context: Context,
        socket: Socket,
        address: Address,
        counters: Counters,
        refuse: Callable[[str], None],
        deliver: Callable[[bytes], None],
        report: Callable[[LinkEvent], None],
    ) -> None:
        self.last_used_s = loop.time()
        self._loop = loop
        self._counters = counters
        self._refuse = refuse
        self._deliver = deliver
        self._report = report
        self._connection = PeerConnection()
        self._waiting: deque[tuple[float, bytes]] = deque()
        self._monitor = Monitor(loop, context, socket, LINK_EVENTS, self._on_monitor_event)
        self._drain = Drain(loop, socket, 1, self._on_frames)
        socket.connect(endpoint_of(address))

    def send(self, frame: bytes) -> bool:
        self.last_used_s = self._loop.time()
        if self._connection.up:
            return self._send_now(frame)
        if len(self._waiting) >= WAITING_FRAMES_MAX:
            self._counters.dropped["waiting"] += 1
            return False
        self._waiting.append((self.last_used_s + WAITING_S, frame))
        return True

    def close(self, linger_ms: int) -> None:
        if self._waiting:
            self._counters.dropped["gone"] += len(self._waiting)
            self._waiting.clear()
        self._monitor.close()
        self._drain.close(linger_ms)

    def _send_now(self, frame: bytes) -> bool:
        socket = self._drain.socket
        try:
            socket.send(frame, zmq.NOBLOCK)
        except zmq.Again:
            # libzmq processes the commands of its I/O threads only periodically, so just after the
            # handshake it may not know of the connection. Reading EVENTS makes it process them.
            if not integer_option(socket, zmq.EVENTS) & zmq.POLLOUT:
                self._counters.dropped["full"] += 1
                self._drain.schedule_poll()
                return False
            socket.send(frame, zmq.NOBLOCK)
        self._counters.count_sent(len(frame))
        self._drain.schedule_poll()
        return True

    def _on_monitor_event(self, code: int, value: int, _: Address | None) -> None:
        event = self._connection.event(code, value)
        if event is LinkEvent.UP:
            now = self._loop.time()
            while self._waiting:
                until, frame = self._waiting.popleft()
                if until < now:
                    self._counters.dropped["expired"] += 1
                else:
                    self._send_now(frame)
        if event is not None:
            self._report(event)

    def _on_frames(self, frames: list[zmq.Frame]) -> None:
        if len(frames) > 1:
            self._refuse("multipart")
            return
        self.last_used_s = self._loop.time()
        self._deliver(frames[0].bytes)
