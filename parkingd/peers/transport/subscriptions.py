"""One SUB socket that subscribes to every peer.

A subscription lasts until the node cancels it; libzmq reconnects it after 100 ms to 1 s. After a
failed handshake this module takes over: it drops the endpoint and reconnects every `RETRY_S`,
whatever listens there. Depending on the failure, libzmq would either never retry or retry ten times
a second.

The PUB port is the one after the ROUTER's, so events are reported under the ROUTER's address.
"""

import asyncio
import errno
from collections.abc import Callable
from typing import Final

import zmq

from parkingd.peers.transport.curve import KeyPair
from parkingd.peers.transport.drain import Drain
from parkingd.peers.transport.monitor import CONNECTION_EVENTS, LinkEvent, Monitor, PeerConnection
from parkingd.peers.transport.sockets import Context, canonical_host, endpoint_of, new_sub
from parkingd.protocol.values.addresses import Address

RETRY_S: Final = 1.0
"""The retry interval after a failed handshake: the peer may restart with the right cookie."""


class Subscriptions:
    """The subscriptions, by canonical address of the PUB."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        context: Context,
        keys: KeyPair,
        refuse: Callable[[str, str | None], None],
        on_frame: Callable[[bytes], None],
        on_lost: Callable[[Address], None],
    ) -> None:
        """``on_lost`` receives the PUB address of a peer whose established connection has ended."""
        self._loop = loop
        self._refuse = refuse
        self._on_frame = on_frame
        self._on_lost = on_lost
        self._connections: dict[Address, PeerConnection] = {}
        self._retries: dict[Address, asyncio.TimerHandle] = {}
        socket = new_sub(context, keys)
        self._monitor = Monitor(loop, context, socket, CONNECTION_EVENTS, self._on_monitor_event)
        self._drain = Drain(loop, socket, 1, self._on_frames)

    def add(self, address: Address) -> None:
        """Subscribe to this PUB. Idempotent."""
        if address not in self._connections:
            self._connections[address] = PeerConnection()
            self._connect(address)

    def discard(self, address: Address) -> None:
        """Unsubscribe from this PUB. Idempotent."""
        if self._connections.pop(address, None) is None:
            return
        retry = self._retries.pop(address, None)
        if retry is None:
            self._disconnect(address)
        else:
            retry.cancel()

    def close(self) -> None:
        """Close the socket, which ends all subscriptions."""
        for retry in self._retries.values():
            retry.cancel()
        self._retries.clear()
        self._connections.clear()
        self._monitor.close()
        self._drain.close()

    def __len__(self) -> int:
        return len(self._connections)

    def _connect(self, address: Address) -> None:
        self._drain.socket.connect(endpoint_of(address))
        self._drain.schedule_poll()

    def _disconnect(self, address: Address) -> None:
        try:
            self._drain.socket.disconnect(endpoint_of(address))
        except zmq.ZMQError as error:
            # After a protocol error in the handshake, libzmq has already dropped the endpoint.
            if error.errno != errno.ENOENT:
                raise
        self._drain.schedule_poll()

    def _retry(self, address: Address) -> None:
        del self._retries[address]
        self._connections[address] = PeerConnection()
        self._connect(address)

    def _on_monitor_event(self, code: int, value: int, address: Address | None) -> None:
        if address is None or address in self._retries:
            return
        connection = self._connections.get(address)
        if connection is None:
            return
        match connection.event(code, value):
            case None | LinkEvent.UP | LinkEvent.CONNECT_FAILED:
                pass
            case LinkEvent.DOWN:
                self._on_lost(address)
            case (
                LinkEvent.SILENT | LinkEvent.HUNG_UP | LinkEvent.MALFORMED | LinkEvent.UNAUTHORISED
            ):
                self._disconnect(address)
                self._retries[address] = self._loop.call_later(RETRY_S, self._retry, address)

    def _on_frames(self, frames: list[zmq.Frame]) -> None:
        if len(frames) > 1:
            self._refuse("multipart", canonical_host(str(frames[-1].get("Peer-Address"))))
            return
        self._on_frame(frames[0].bytes)
