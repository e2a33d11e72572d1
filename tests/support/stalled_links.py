"""Connections that end while libzmq has stopped reading them, which can abort the process.

``python -m tests.support.stalled_links SCENARIO KIND [OPTION=VALUE]...`` plays one scenario with a
socket of the product, whose options the arguments override. It prints ``survived`` at its end.
Nothing signals that libzmq's I/O thread has seen a reset, so the scenarios have to sleep.
"""

import os
import resource
import select
import socket
import struct
import sys
import time
from collections.abc import Callable

import zmq

from parkingd.peers.transport import sockets
from parkingd.peers.transport.sockets import Socket
from tests.support.stations import CLUSTER, KEYS

SETTLE_S = 0.2
HEARTBEAT_S_MAX = 1.2
"""Longer than the interval of the ZMTP heartbeats of version 0.3.0."""

contexts = []
"""A context that is collected would wait for its lingering socket."""


def new_socket(kind: str, options: dict[str, int]) -> Socket:
    """A socket with a context of its own, and without a ZAP handler."""
    contexts.append(context := sockets.new_context())
    if kind in ("router", "pub"):
        made = getattr(sockets, f"new_{kind}")(context, KEYS, CLUSTER)
        made.setsockopt(zmq.ZAP_ENFORCE_DOMAIN, 0)
    else:
        made = getattr(sockets, f"new_{kind}")(context, KEYS)
    for name, value in options.items():
        made.setsockopt(getattr(zmq, name), value)
    return made


class Link:
    """A ROUTER and a DEALER, connected by a proxy that forwards only on request."""

    def __init__(self, kind: str, options: dict[str, int]) -> None:
        self.own = new_socket(kind, options)
        peer_options = {"HEARTBEAT_IVL": 5, "HEARTBEAT_TIMEOUT": 60_000, "SNDHWM": 0}
        self.peer = new_socket("dealer" if kind == "router" else "router", peer_options)
        router, dealer = (self.own, self.peer) if kind == "router" else (self.peer, self.own)
        port = router.bind_to_random_port("tcp://127.0.0.1")
        with socket.create_server(("127.0.0.1", 0)) as listener:
            dealer.connect(f"tcp://127.0.0.1:{listener.getsockname()[1]}")
            ends = listener.accept()[0], socket.create_connection(("127.0.0.1", port))
        self._peer_end, self._own_end = ends if kind == "router" else ends[::-1]
        self._forward_until(lambda: dealer.poll(0, zmq.POLLOUT))
        dealer.send(b"hello")
        self._forward_until(lambda: router.poll(0))
        self._router, self._route = router, router.recv_multipart()[0]

    def send(self, sender: Socket, frame: bytes) -> None:
        sender.send_multipart([self._route, frame] if sender is self._router else [frame])

    def deliver_and_reset(self) -> None:
        """Deliver all that the peer has sent in one write, and reset the connection."""
        time.sleep(SETTLE_S)
        self._own_end.sendall(self._peer_end.recv(1 << 20))
        time.sleep(SETTLE_S)
        self._own_end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self._own_end.close()

    def _forward_until(self, condition: Callable[[], int]) -> None:
        other = {self._own_end: self._peer_end, self._peer_end: self._own_end}
        while not condition():
            for end in select.select(list(other), [], [], 0.01)[0]:
                other[end].sendall(end.recv(1 << 16))


def reset_after_a_burst(kind: str, options: dict[str, int]) -> None:
    """A peer that sends ZMTP heartbeats, as version 0.3.0 does, sends frames that are read late."""
    link = Link(kind, options)
    for _ in range(60):
        for _ in range(10):
            link.send(link.peer, b"x")
        time.sleep(0.01)
    link.deliver_and_reset()
    time.sleep(HEARTBEAT_S_MAX)
    while link.own.poll(SETTLE_S * 1000):
        link.own.recv_multipart()


def reset_while_closing(kind: str, options: dict[str, int]) -> None:
    """A frame arrives at a closed socket that still has frames to send."""
    link = Link(kind, options | {"SNDBUF": 4_096, "TCP_MAXRT": 0})
    for _ in range(100):
        link.send(link.own, bytes(200_000))
    link.own.close(linger=60_000)
    link.send(link.peer, b"x")
    link.deliver_and_reset()
    time.sleep(HEARTBEAT_S_MAX)


def lagging_subscriber(kind: str, options: dict[str, int]) -> None:
    """A SUB reads far less than is published."""
    pub, sub = new_socket("pub", {"SNDHWM": 0}), new_socket(kind, options)
    sub.connect(f"tcp://127.0.0.1:{pub.bind_to_random_port('tcp://127.0.0.1')}")
    assert not sub.poll(0)
    for _ in range(6):
        for _ in range(200):
            pub.send(bytes(2000))
        time.sleep(0.45)
        for _ in range(12):
            if sub.poll(0):
                sub.recv()


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    scenario, kind, *settings = sys.argv[1:]
    globals()[scenario](kind, {k: int(v) for k, v in (it.split("=") for it in settings)})
    print("survived", flush=True)
    os._exit(0)
