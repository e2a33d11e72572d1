"""A fake peer that sends arbitrary frames, with the right cookie or a wrong one.

It binds a ROUTER and a PUB socket as a daemon does, accepts connections, and replies to hellos with
the frame that the test supplies.
"""

import time
from collections.abc import Callable
from contextlib import ExitStack
from types import TracebackType

import msgpack  # type: ignore[import-untyped]
import zmq

from parkingd.cli.demo.ports import free_port
from parkingd.core.lot.levels import LEVEL
from parkingd.peers.secrets.keys import derive_keys
from parkingd.peers.transport.curve import KeyPair
from parkingd.protocol.wire.codec import Decoded, decode_untrusted, encode
from parkingd.protocol.wire.messages import Hello, Message
from tests.support.polling import TIMEOUT_S
from tests.support.zmq_context import context_without_linger

NAME = "mallory"
REPLICA = 0x6B03_DE85_0000_0001


class Impostor:
    """Sockets with the keys of one cookie and cluster."""

    def __init__(self, cookie: str, cluster: str = "default") -> None:
        self.cluster = cluster
        self.incarnation = int(time.time() * 1_000)
        self._keys: KeyPair = derive_keys(cookie, cluster)
        self._exit_stack = ExitStack()
        self._context = self._exit_stack.enter_context(context_without_linger())
        self.router, self.pub, self.port = self._bound_pair()

    def __enter__(self) -> Impostor:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._exit_stack.close()

    def _bound_pair(self) -> tuple[zmq.Socket[bytes], zmq.Socket[bytes], int]:
        port = free_port(2)
        router, pub = self._server(zmq.ROUTER), self._server(zmq.PUB)
        router.bind(f"tcp://127.0.0.1:{port}")
        pub.bind(f"tcp://127.0.0.1:{port + 1}")
        return router, pub, port

    def _server(self, kind: int) -> zmq.Socket[bytes]:
        socket = self._context.socket(kind)
        socket.setsockopt(zmq.CURVE_SERVER, 1)
        socket.setsockopt(zmq.CURVE_SECRETKEY, self._keys.secret_z85)
        return socket

    def connected(self, kind: int, port: int) -> zmq.Socket[bytes]:
        """A client socket connected to a daemon's port."""
        socket = self._context.socket(kind)
        socket.setsockopt(zmq.CURVE_PUBLICKEY, self._keys.public_z85)
        socket.setsockopt(zmq.CURVE_SECRETKEY, self._keys.secret_z85)
        socket.setsockopt(zmq.CURVE_SERVERKEY, self._keys.public_z85)
        if kind == zmq.SUB:
            socket.setsockopt(zmq.SUBSCRIBE, b"")
        socket.connect(f"tcp://127.0.0.1:{port}")
        return socket

    def frame(self, message: Message) -> bytes:
        """Encode a message from this peer."""
        return encode(
            message,
            cluster=self.cluster,
            name=NAME,
            replica=REPLICA,
            incarnation=self.incarnation,
        )

    def foreign_frame(self, wire: int = 2) -> bytes:
        """A frame of another wire version, whose content after the version number is opaque."""
        frame: bytes = msgpack.packb([wire, 1, self.cluster, NAME, {"new": "form"}])
        return frame

    def hello(self, lot: bytes | None, *, answer: bool) -> bytes:
        """A valid hello from this peer."""
        wall_ms = int(time.time() * 1_000)
        return self.frame(
            Hello(
                answer,
                lot,
                self.port,
                self.port + 1,
                wall_ms,
                (),
                True,
                "handmade",
                True,
                (),
                LEVEL,
            )
        )

    def decode(self, frame: bytes) -> Decoded:
        """Decode a frame of the daemon. Raises WireError if it is malformed."""
        return decode_untrusted(frame, cluster=self.cluster)

    def serve_until(
        self, condition: Callable[[], object], answer: bytes, timeout_s: float = TIMEOUT_S
    ) -> None:
        """Reply to every request with this frame until the condition holds."""
        deadline_s = time.monotonic() + timeout_s
        while not condition():
            assert time.monotonic() < deadline_s, "the condition never held"
            while self.router.poll(20):
                route, *_ = self.router.recv_multipart()
                self.router.send_multipart([route, answer])
