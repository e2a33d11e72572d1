"""All socket options. They are set before the first bind or connect.

Invariants and their reasons:

- No message is queued for an absent peer. A DEALER is IMMEDIATE and never reconnects: it lives for
  one connection (`dealers`), so a stale message cannot reach the next process at that address.
- No socket sends ZMTP heartbeats, and no inbound queue has a limit. libzmq stops reading a
  connection whose inbound queue is full, or whose socket is closing. If that connection then
  breaks, libzmq aborts the *process* at the next heartbeat that it sends or answers (libzmq issue
  4364), or when a SUB has reconnected (issue 3937). Both rules are needed: a closing socket stops
  reading whatever its limit, and libzmq answers the heartbeats of any peer that sends them.
- So only the senders bound the inbound queues. These hold what members send while the event loop is
  stalled, at worst a few MB per second; the loop consumes all of it and keeps no queue.
- A link to a frozen process stays open. The failure detector, not the transport, notices that.
- A partition is detected by the sender (TCP_MAXRT: data unacknowledged for 3 s) and by the receiver
  (TCP keepalive after 2 s of silence, which costs nothing while node heartbeats arrive every 250
  ms). Otherwise a SUB whose peer gave up would wait forever, and after a partition shorter than the
  retransmission timeout, traffic would resume only seconds after it has healed.

All of this was measured with libzmq 4.3.5.
"""

import functools
import ipaddress
from typing import Final

import zmq

from parkingd.peers.transport.curve import KeyPair
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import CHUNK_FRAME_BYTES_MAX

type Socket = "zmq.Socket[bytes]"
type Context = "zmq.Context[Socket]"

FRAME_BYTES_SLACK: Final = 1024
"""The margin that is added to libzmq's limit on the size of a frame. CURVE adds 33 bytes to a
frame, and the limit counts the encrypted form."""

SOCKETS_MAX: Final = 4_096
"""The maximum number of sockets in a context. libzmq's default of 1,023 is reached by 340 DEALERs:
each has two sockets for its monitor."""

CONNECT_TIMEOUT_MS: Final = 1_000
HANDSHAKE_TIMEOUT_MS: Final = 2_000
"""The time for a whole handshake. The ZAP handler replies from the event loop, which may be
busy for a while."""

RECONNECT_MS: Final = 100
"""The first delay before a reconnection. libzmq doubles this delay up to `RECONNECT_MS_MAX`,
without jitter."""
RECONNECT_MS_MAX: Final = 1_000
RECONNECT_NEVER: Final = 24 * 3_600_000
"""A reconnection delay that never elapses, because the link is closed long before. With -1, its own
value for "never", libzmq lists the network adapters when a connection ends, and aborts the process
if no descriptor is left."""

UNACKNOWLEDGED_MS_MAX: Final = 3_000
KEEPALIVE_IDLE_S: Final = 2
KEEPALIVE_INTERVAL_S: Final = 1
KEEPALIVE_COUNT: Final = 2

PUB_QUEUE_MAX: Final = 2_000
"""Frames queued per subscriber. PUB drops further frames, and anti-entropy repairs the gap."""
LINK_QUEUE_MAX: Final = 200
"""Outgoing frames queued per peer on ROUTER and DEALER. Further sends fail."""

HOSTS_CACHED_MAX: Final = 1_024
"""The size of the cache of `canonical_host`, which is called for every message."""

CLOSE_LINGER_MS: Final = 200
"""The time that a clean close waits for queued frames: enough for a LAN, and hardly noticeable."""


def new_context() -> Context:
    """A new context. Each transport needs its own, because a context has one ZAP handler."""
    context: Context = zmq.Context()
    context.set(zmq.MAX_SOCKETS, SOCKETS_MAX)
    return context


def new_router(context: Context, keys: KeyPair, cluster: str) -> Socket:
    """A ROUTER, which receives requests and sends each reply along the route of its request."""
    socket = _new_socket(context, zmq.ROUTER)
    _set_curve_server(socket, keys, cluster)
    socket.setsockopt(zmq.ROUTER_MANDATORY, 1)
    socket.setsockopt(zmq.SNDHWM, LINK_QUEUE_MAX)
    return socket


def new_pub(context: Context, keys: KeyPair, cluster: str) -> Socket:
    """A PUB, which sends each message to every subscriber at most once."""
    socket = _new_socket(context, zmq.PUB)
    _set_curve_server(socket, keys, cluster)
    socket.setsockopt(zmq.SNDHWM, PUB_QUEUE_MAX)
    return socket


def new_sub(context: Context, keys: KeyPair) -> Socket:
    """A SUB for all peers. It is the only socket that reconnects automatically."""
    socket = _new_socket(context, zmq.SUB)
    _set_curve_client(socket, keys)
    socket.setsockopt(zmq.RECONNECT_IVL, RECONNECT_MS)
    socket.setsockopt(zmq.RECONNECT_IVL_MAX, RECONNECT_MS_MAX)
    socket.setsockopt(zmq.SUBSCRIBE, b"")
    return socket


def new_dealer(context: Context, keys: KeyPair) -> Socket:
    """A DEALER, for one connection to one peer."""
    socket = _new_socket(context, zmq.DEALER)
    _set_curve_client(socket, keys)
    socket.setsockopt(zmq.IMMEDIATE, 1)
    socket.setsockopt(zmq.RECONNECT_IVL, RECONNECT_NEVER)
    socket.setsockopt(zmq.SNDHWM, LINK_QUEUE_MAX)
    return socket


def new_inproc(context: Context, kind: int) -> Socket:
    """A socket between the event loop and libzmq's threads. Its queue is unbounded, because a full
    queue would block the I/O thread, and with it all connections and every call that waits."""
    socket = context.socket(kind)
    socket.setsockopt(zmq.LINGER, 0)
    socket.setsockopt(zmq.RCVHWM, 0)
    socket.setsockopt(zmq.SNDHWM, 0)
    return socket


@functools.lru_cache(maxsize=HOSTS_CACHED_MAX)
def canonical_host(host: str) -> str | None:
    """The canonical form of an IP address (IPv4-mapped IPv6 becomes IPv4); None for other text."""
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return None
    if isinstance(address, ipaddress.IPv6Address) and address.ipv4_mapped is not None:
        return str(address.ipv4_mapped)
    return str(address)


def integer_option(socket: Socket, option: int) -> int:
    """Read an integer socket option."""
    value = socket.getsockopt(option)
    assert isinstance(value, int)
    return value


def canonical_address(address: Address) -> Address | None:
    """The canonical form of an IP address and port; None if either is invalid. Host names are not
    resolved: connecting to a peer by name and by IP address would duplicate every message."""
    host = canonical_host(address.host)
    if host is None or not 0 < address.port < 65536:
        return None
    return address if host == address.host else Address(host, address.port)


def endpoint_of(address: Address) -> str:
    """The address in libzmq's endpoint syntax."""
    return f"tcp://{address}"


def _new_socket(context: Context, kind: int) -> Socket:
    socket = context.socket(kind)
    for option, value in (
        (zmq.LINGER, 0),
        (zmq.IPV6, 1),
        (zmq.RCVHWM, 0),  # Never set a limit, or HEARTBEAT_IVL: see the module header.
        (zmq.MAXMSGSIZE, CHUNK_FRAME_BYTES_MAX + FRAME_BYTES_SLACK),
        (zmq.HANDSHAKE_IVL, HANDSHAKE_TIMEOUT_MS),
        (zmq.CONNECT_TIMEOUT, CONNECT_TIMEOUT_MS),
        (zmq.TCP_MAXRT, UNACKNOWLEDGED_MS_MAX),
        (zmq.TCP_KEEPALIVE, 1),
        (zmq.TCP_KEEPALIVE_IDLE, KEEPALIVE_IDLE_S),
        (zmq.TCP_KEEPALIVE_INTVL, KEEPALIVE_INTERVAL_S),
        (zmq.TCP_KEEPALIVE_CNT, KEEPALIVE_COUNT),
    ):
        socket.setsockopt(option, value)
    return socket


def _set_curve_server(socket: Socket, keys: KeyPair, cluster: str) -> None:
    socket.setsockopt(zmq.CURVE_SERVER, 1)
    socket.setsockopt(zmq.CURVE_SECRETKEY, keys.secret_z85)
    socket.setsockopt(zmq.ZAP_DOMAIN, cluster.encode())
    # Without this option libzmq accepts every client while there is no ZAP handler.
    socket.setsockopt(zmq.ZAP_ENFORCE_DOMAIN, 1)


def _set_curve_client(socket: Socket, keys: KeyPair) -> None:
    socket.setsockopt(zmq.CURVE_PUBLICKEY, keys.public_z85)
    socket.setsockopt(zmq.CURVE_SECRETKEY, keys.secret_z85)
    socket.setsockopt(zmq.CURVE_SERVERKEY, keys.public_z85)
