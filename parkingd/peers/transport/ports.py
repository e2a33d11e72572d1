"""Binds a ROUTER and, on the next port, a PUB.

A free pair is found by binding, never by checking first, because another process could take a port
between the check and the bind. Two daemons that search the same range at the same time therefore
get different pairs.
"""

import errno
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

import zmq

from parkingd.errors import ConfigError
from parkingd.peers.transport.sockets import Socket, canonical_host

FIRST_PORT: Final = 7744
PAIRS_TRIED_MAX: Final = 500
"""The number of pairs tried from `FIRST_PORT` up: more than one machine has daemons."""
ANY_TRIES_MAX: Final = 50
"""The number of attempts to get an ephemeral port whose successor is also free."""

EVERY_INTERFACE: Final = "*"


@dataclass(frozen=True, slots=True)
class _Taken:
    port: int


def bind_pair(router: Socket, pub: Socket, host: str | None, port: int | None) -> tuple[int, int]:
    """Bind both sockets and return their ports. ``host`` None means all interfaces, IPv6 and IPv4.
    ``port`` None means the first free pair from 7744, and 0 any free pair. Raises ConfigError."""
    interface = EVERY_INTERFACE
    if host is not None:
        address = canonical_host(host)
        if address is None:
            raise ConfigError(
                f"--host {host} is not an IP address", "give an address of this machine"
            )
        interface = f"[{address}]" if ":" in address else address
    if port is None:
        candidates: Iterable[int] = range(FIRST_PORT, FIRST_PORT + 2 * PAIRS_TRIED_MAX, 2)
        message = f"no free pair of ports from {FIRST_PORT} up"
    elif port == 0:
        candidates = (0 for _ in range(ANY_TRIES_MAX))
        message = "the kernel has no free pair of ports"
    elif 0 < port < 65535:
        candidates = (port,)
        message = f"port {port} is in use"
    else:
        raise ConfigError(
            f"port {port} is out of range", "give a port from 1 to 65534; the next port is used too"
        )
    for candidate in candidates:
        match _bind_both(router, pub, interface, candidate):
            case (router_port, pub_port):
                return router_port, pub_port
            case _Taken(taken) if port:
                message = f"port {taken} is in use"
            case _Taken():
                pass
    raise ConfigError(
        message, "stop the process that uses it, or give another --port; --port 0 picks a free pair"
    )


def _bind_both(router: Socket, pub: Socket, interface: str, port: int) -> tuple[int, int] | _Taken:
    router_port = _bind(router, interface, port)
    if router_port is None:
        return _Taken(port)
    pub_port = router_port + 1
    if pub_port < 65536 and _bind(pub, interface, pub_port) is not None:
        return router_port, pub_port
    router.unbind(_last_endpoint(router))
    return _Taken(pub_port)


def _bind(socket: Socket, interface: str, port: int) -> int | None:
    """Bind one socket. Return the port, or None if it is in use."""
    try:
        socket.bind(f"tcp://{interface}:{port or EVERY_INTERFACE}")
    except zmq.ZMQError as error:
        match error.errno:
            case errno.EADDRINUSE:
                return None
            case errno.EADDRNOTAVAIL | errno.EAFNOSUPPORT if interface == EVERY_INTERFACE and (
                socket.getsockopt(zmq.IPV6)
            ):
                socket.setsockopt(zmq.IPV6, 0)  # a kernel without IPv6
                return _bind(socket, interface, port)
            case errno.EADDRNOTAVAIL | errno.ENODEV | errno.EAFNOSUPPORT:
                raise ConfigError(
                    f"this machine has no address {interface}",
                    "give --host one of its addresses, or omit --host",
                ) from error
            case errno.EACCES | errno.EPERM:
                raise ConfigError(
                    f"not allowed to listen on port {port}", "give a --port above 1023"
                ) from error
            case _:
                raise ConfigError(f"cannot listen on port {port}: {error.strerror}") from error
    return int(_last_endpoint(socket).rpartition(":")[2])


def _last_endpoint(socket: Socket) -> str:
    endpoint = socket.getsockopt(zmq.LAST_ENDPOINT)
    assert isinstance(endpoint, bytes)
    return endpoint.rstrip(b"\0").decode()
