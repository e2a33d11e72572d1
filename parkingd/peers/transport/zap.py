"""Peer authentication: a ZAP handler that accepts only the cluster's own key.

libzmq queries this handler, over ``inproc://zeromq.zap.01`` of the same context, about every client
that knows our public key; other handshakes fail earlier. The handler must exist before the first
bind. It is queried once per connection, so a key cannot be revoked for an open connection. That is
why changing the cookie requires a restart. Source: ZeroMQ RFC 27 (ZAP).
"""

import asyncio
from typing import Final

import zmq
from zmq.utils import z85

from parkingd.peers.transport.curve import KeyPair
from parkingd.peers.transport.drain import Drain
from parkingd.peers.transport.sockets import Context, new_inproc

ZAP_ENDPOINT: Final = "inproc://zeromq.zap.01"
ZAP_VERSION: Final = b"1.0"
REQUEST_FRAMES_MAX: Final = 7
"""The frames of a ZAP request: version, request id, domain, address, routing id, mechanism, and one
credential for CURVE."""


class ZapHandler:
    """Authenticates handshakes in the event loop. While the loop is stalled, no peer connects."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, context: Context, keys: KeyPair, cluster: str
    ) -> None:
        self._key = z85.decode(keys.public_z85)
        self._domain = cluster.encode()
        socket = new_inproc(context, zmq.REP)
        socket.bind(ZAP_ENDPOINT)
        self._drain = Drain(loop, socket, REQUEST_FRAMES_MAX, self._on_frames)

    def close(self) -> None:
        """Close the handler. All later handshakes fail."""
        self._drain.close()

    def _on_frames(self, frames: list[zmq.Frame]) -> None:
        match [frame.bytes for frame in frames]:
            case [_, request, self._domain, _, _, b"CURVE", self._key]:
                verdict = [b"200", b"OK", b"", b""]
            case [_, request, *_]:
                verdict = [b"400", b"not this cluster", b"", b""]
            case _:
                raise AssertionError("libzmq sent a ZAP request without a request id")
        self._drain.socket.send_multipart([ZAP_VERSION, request, *verdict], zmq.NOBLOCK)
        self._drain.schedule_poll()
