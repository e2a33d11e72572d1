"""All peer-to-peer traffic of a node, on one asyncio loop.

    ROUTER  receives requests and routes their replies       bound on the port
    PUB     broadcasts to all subscribers                    bound on the next port
    SUB     receives the broadcasts of all peers             `subscriptions`
    DEALER  sends requests; one socket per peer              `dealers`

The transport never blocks, queues for an absent peer, retries without bound or inspects a message.
Delivery is at most once: a message may be lost at any step, and the protocol tolerates that. A
message is one frame. Both ends of every connection are authenticated by the cluster's cookie.

While the transport is isolated, it drops every frame in both directions, dials no ROUTER and
reports nothing about links: behind a real partition, a node would not learn that a peer has died.
Its ports stay open, because a refused connection would tell the peers that this process has ended.
The subscriptions of both sides stay connected, so the first heartbeat after the isolation arrives.

An exception in a callback is a bug. It reaches the loop's exception handler, which must end the
program, because the socket may never be read again.
"""

import asyncio
from collections.abc import Callable
from typing import Final

import zmq

from parkingd.peers.transport.counters import Counters
from parkingd.peers.transport.curve import KeyPair
from parkingd.peers.transport.dealers import Dealers
from parkingd.peers.transport.drain import Drain
from parkingd.peers.transport.isolation import IsolationTimer
from parkingd.peers.transport.monitor import (
    LISTENER_EVENTS,
    LinkEvent,
    LinkState,
    Monitor,
    refusal_reason,
)
from parkingd.peers.transport.ports import bind_pair
from parkingd.peers.transport.probe import ProbeResult, probe_address
from parkingd.peers.transport.sockets import (
    CLOSE_LINGER_MS,
    canonical_address,
    canonical_host,
    new_context,
    new_pub,
    new_router,
)
from parkingd.peers.transport.subscriptions import Subscriptions
from parkingd.peers.transport.zap import ZapHandler
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import CHUNK_FRAME_BYTES_MAX
from parkingd.protocol.wire.messages import Route
from parkingd.system.descriptors import raise_descriptor_limit

REPROBE_DELAYS_S: Final = (0.02, 0.05, 0.1)
"""The delays between probes of a peer whose connection has just ended but whose port is open."""

PROBES_MAX: Final = 256
"""The maximum number of concurrent probes. There is at most one per address."""

AUTOMATIC_ROUTE: Final = 0
"""The first byte of a routing id made by the ROUTER. Peers that set their own are refused."""


class Transport:
    """The sockets of one node: open from construction until `close`, listening after `bind`.

    ``on_message`` receives an Address for a reply on a DEALER, a Route for a request on the ROUTER,
    and None for a broadcast. ``on_link`` reports on the addresses given to `send`, `probe` and
    `subscribe`, in canonical form (`sockets.canonical_address`). ``on_refused`` receives the reason
    for each refusal and the peer, or None: libzmq does not report whose handshake failed.
    Unauthenticated peers can trigger it at will, so a callback that logs must limit its rate.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        *,
        keys: KeyPair,
        cluster: str,
        on_message: Callable[[Address | Route | None, bytes], None],
        on_link: Callable[[Address, LinkState], None],
        on_refused: Callable[[str, str | None], None],
    ) -> None:
        self.counters = Counters()
        self._loop = loop
        self._on_message = on_message
        self._on_link = on_link
        self._on_refused = on_refused
        self._closed = False
        self._bound = False
        self._isolation = IsolationTimer(loop)
        self._probes: dict[Address, LinkEvent] = {}
        self._probing: set[asyncio.Task[None]] = set()
        raise_descriptor_limit()
        context = self._context = new_context()
        self._zap_handler = ZapHandler(loop, context, keys, cluster)
        self._dealers = Dealers(
            loop, context, keys, self.counters, self._refuse, self._deliver, self._dealer_event
        )
        self._subscriptions = Subscriptions(
            loop,
            context,
            keys,
            self._refuse,
            self._on_broadcast,
            self._subscription_lost,
        )
        router, pub = new_router(context, keys, cluster), new_pub(context, keys, cluster)
        self._monitors = [
            Monitor(loop, context, socket, LISTENER_EVENTS, self._on_handshake_failed)
            for socket in (router, pub)
        ]
        self._router = Drain(loop, router, 2, self._on_request)
        self._pub = pub

    def bind(self, host: str | None, port: int | None) -> tuple[int, int]:
        """Listen, and return the ROUTER and PUB ports. Call it once. See `ports.bind_pair`."""
        assert not self._bound
        ports = bind_pair(self._router.socket, self._pub, host, port)
        self._bound = True
        self._router.schedule_poll()
        return ports

    def send(self, address: Address, frame: bytes) -> bool:
        """Send a frame to the ROUTER at this IP address. False means that the frame was dropped;
        True, that it arrives at most once."""
        assert len(frame) <= CHUNK_FRAME_BYTES_MAX
        canonical = canonical_address(address)
        if self._closed or canonical is None:
            self.counters.dropped["address" if canonical is None else "gone"] += 1
            return False
        if self._drops_frame():
            return False
        return self._dealers.send(canonical, frame)

    def reply(self, route: Route, frame: bytes) -> bool:
        """Send a reply along the route of a request. False means that the frame was dropped; True,
        that it arrives at most once."""
        assert len(frame) <= CHUNK_FRAME_BYTES_MAX
        if self._closed:
            self.counters.dropped["gone"] += 1
            return False
        if self._drops_frame():
            return False
        failure = self._try_reply(route.id, frame)
        self._router.schedule_poll()
        if failure is not None:
            self.counters.dropped["full" if failure == zmq.EAGAIN else "gone"] += 1
            return False
        self.counters.count_sent(len(frame))
        return True

    def publish(self, frame: bytes) -> bool:
        """Send a frame to every subscriber whose queue has room. Return False if this node is not
        listening, or is isolated."""
        assert len(frame) <= CHUNK_FRAME_BYTES_MAX
        if self._closed or not self._bound:
            self.counters.dropped["gone"] += 1
            return False
        if self._drops_frame():
            return False
        self._pub.send(frame, zmq.NOBLOCK)
        self.counters.count_sent(len(frame))
        return True

    def subscribe(self, host: str, pub_port: int) -> bool:
        """Subscribe to the PUB at this IP address until `disconnect`. Idempotent. Return False if
        the address is invalid or the transport is closed."""
        canonical = canonical_address(Address(host, pub_port))
        if self._closed or canonical is None:
            return False
        self._subscriptions.add(canonical)
        return True

    def disconnect(self, address: Address, pub_port: int | None) -> None:
        """Close the link to this ROUTER and, with ``pub_port``, the subscription to that PUB."""
        canonical = canonical_address(address)
        if self._closed or canonical is None:
            return
        self._dealers.disconnect(canonical)
        pub = None if pub_port is None else canonical_address(Address(address.host, pub_port))
        if pub is not None:
            self._subscriptions.discard(pub)

    def probe(self, address: Address, *, is_stranger: bool = False) -> None:
        """Try one TCP connection. ``on_link`` receives REFUSED within a second if no process
        listens there, and nothing otherwise. For a stranger it receives every result, as after a
        failed handshake. Only one probe per address runs at a time."""
        canonical = canonical_address(address)
        if canonical is not None:
            self._probe(canonical, LinkEvent.HUNG_UP if is_stranger else LinkEvent.DOWN)

    @property
    def isolated_s(self) -> float | None:
        """The time until the isolation ends; None if the transport is not isolated."""
        return self._isolation.remaining_s

    def isolate(self, duration_s: float, on_expiry: Callable[[], None]) -> None:
        """Drop all frames for this time from now, also those that wait for a connection. A further
        call replaces the time and ``on_expiry``, which is called when the time is up."""
        self._isolation.start(duration_s, on_expiry)
        self._dealers.close(linger_ms=0)

    def end_isolation(self) -> None:
        """End the isolation early, without a call of its ``on_expiry``. Idempotent."""
        self._isolation.cancel()

    def close(self) -> None:
        """Close all sockets, blocking for at most `CLOSE_LINGER_MS` while queued frames are sent.
        No callback is called afterwards. Idempotent."""
        if self._closed:
            return
        self._closed = True
        self._isolation.cancel()
        for task in self._probing:
            task.cancel()
        for monitor in self._monitors:
            monitor.close()
        self._subscriptions.close()
        self._dealers.close(CLOSE_LINGER_MS)
        self._router.close(CLOSE_LINGER_MS)
        self._pub.close(CLOSE_LINGER_MS)
        self._zap_handler.close()
        self._context.term()

    def _try_reply(self, route: bytes, frame: bytes) -> int | None:
        """Return the errno of a failed send, or None. Only the routing frame can fail."""
        router = self._router.socket
        try:
            router.send(route, zmq.NOBLOCK | zmq.SNDMORE)
        except zmq.ZMQError as error:
            if error.errno in (zmq.EAGAIN, zmq.EHOSTUNREACH):
                return error.errno
            raise
        router.send(frame, zmq.NOBLOCK)
        return None

    def _on_request(self, frames: list[zmq.Frame]) -> None:
        host = canonical_host(str(frames[-1].get("Peer-Address")))
        if len(frames) != 2:
            self._refuse("multipart", host)
            return
        route = frames[0].bytes
        if route[0] != AUTOMATIC_ROUTE:
            self._refuse("routing_id", host)
            return
        assert host is not None, "libzmq names every peer"
        self._deliver(Route(route, host), frames[1].bytes)

    def _on_broadcast(self, frame: bytes) -> None:
        self._deliver(None, frame)

    def _deliver(self, link: Address | Route | None, frame: bytes) -> None:
        if not self._drops_frame():
            self.counters.count_received(len(frame))
            self._on_message(link, frame)

    def _drops_frame(self) -> bool:
        """Whether the isolation drops the present frame, which is then counted."""
        if self._isolation.is_running:
            self.counters.dropped["isolated"] += 1
        return self._isolation.is_running

    def _report(self, address: Address, state: LinkState) -> None:
        if not (self._closed or self._isolation.is_running):
            self._on_link(address, state)

    def _on_handshake_failed(self, code: int, value: int, _: Address | None) -> None:
        self._refuse(refusal_reason(code, value))

    def _refuse(self, reason: str, peer: str | None = None) -> None:
        self.counters.refused[reason] += 1
        self._on_refused(reason, peer)

    def _subscription_lost(self, pub: Address) -> None:
        self._dealer_event(Address(pub.host, pub.port - 1), LinkEvent.DOWN)

    def _dealer_event(self, address: Address, event: LinkEvent) -> None:
        match event:
            case LinkEvent.UP:
                self._report(address, LinkState.CONNECTED)
            case LinkEvent.DOWN:
                self._probe(address, event)
                self._report(address, LinkState.DISCONNECTED)
            case LinkEvent.CONNECT_FAILED | LinkEvent.HUNG_UP:
                self._probe(address, event)
            case LinkEvent.SILENT:
                self._report(address, LinkState.TIMEOUT)
            case LinkEvent.MALFORMED:
                self._report(address, LinkState.PROTOCOL_VERSION)
            case LinkEvent.UNAUTHORISED:
                self._report(address, LinkState.OTHER_COOKIE)

    def _probe(self, address: Address, cause: LinkEvent) -> None:
        if self._closed or self._isolation.is_running:
            return
        if address in self._probes:
            if cause is not LinkEvent.DOWN:
                self._probes[address] = cause
            return
        if len(self._probes) >= PROBES_MAX:
            self.counters.dropped["probe"] += 1
            return
        self._probes[address] = cause
        task = self._loop.create_task(self._run_probe(address))
        self._probing.add(task)
        task.add_done_callback(self._probe_done)

    def _probe_done(self, task: asyncio.Task[None]) -> None:
        self._probing.discard(task)
        if not task.cancelled():
            task.result()

    async def _run_probe(self, address: Address) -> None:
        result = await probe_address(self._loop, address)
        for pause_s in REPROBE_DELAYS_S:
            # A killed process closes its sockets one by one: its listener may be the last.
            if result is ProbeResult.REFUSED or self._probes[address] is not LinkEvent.DOWN:
                break
            await asyncio.sleep(pause_s)
            result = await probe_address(self._loop, address)
        state = _diagnose(self._probes.pop(address), result)
        if state is not None:
            self._report(address, state)


def _diagnose(cause: LinkEvent, result: ProbeResult) -> LinkState | None:
    """The state of a failed link, given the result of probing its address."""
    if result is ProbeResult.REFUSED:
        return LinkState.REFUSED
    if cause is LinkEvent.DOWN:
        return None
    if result is ProbeResult.UNREACHABLE:
        return LinkState.TIMEOUT
    if cause is LinkEvent.CONNECT_FAILED:
        return LinkState.DISCONNECTED  # No process listened, and now one does: try again.
    return LinkState.OTHER_COOKIE if result is ProbeResult.CURVE else LinkState.PROTOCOL_VERSION
