"""Asks running nodes of any release for their hello message, without joining their cluster.

An ordinary hello would make the receiver store the sender as a member. So the probe sends two
frames that every release answers without changing its state:

1. A frame with another cluster name. The refusal reveals the receiver's replica id.
2. A hello that carries the receiver's own replica id. The receiver answers with its hello. It keeps
   its id in this conflict, because the probe names the later incarnation.
"""

import asyncio
import contextlib
from typing import Final

from parkingd import __version__
from parkingd.core.lot.levels import LEVEL
from parkingd.errors import WireError
from parkingd.peers.transport.curve import KeyPair
from parkingd.peers.transport.monitor import LinkState
from parkingd.peers.transport.sockets import canonical_address
from parkingd.peers.transport.transport import Transport
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import CANDIDATES_MAX
from parkingd.protocol.wire.codec import Decoded, decode_untrusted, encode
from parkingd.protocol.wire.messages import Hello, Route
from parkingd.system.clock import read_now

PROBE_CLUSTER: Final = "/version"
"""The cluster name in the first frame. No real name contains a slash."""

CONNECT_S: Final = 1.0
"""The longest wait for a machine that is switched off."""
REPLY_S: Final = 2.0
"""The longest wait for each reply of a node that has accepted the connection."""


class VersionProbe:
    """Collects the hellos of the nodes at the given addresses, and of the live members that those
    nodes know. It opens no port."""

    def __init__(self, keys: KeyPair, cluster: str, name: str) -> None:
        """``cluster`` is the cluster name on the wire, and ``name`` is that of this node."""
        self.hellos: dict[Address, tuple[str, Hello]] = {}
        """The name and the hello of each node that has answered."""
        self.is_answered = asyncio.Event()
        self._cluster = cluster
        self._name = name
        self._inboxes: dict[Address | Route | None, asyncio.Queue[bytes | LinkState]] = {}
        self._tasks: list[asyncio.Task[None]] = []
        self._transport = Transport(
            asyncio.get_running_loop(),
            keys=keys,
            cluster=cluster,
            on_message=lambda link, frame: self._inboxes[link].put_nowait(frame),
            on_link=lambda link, state: self._inboxes[link].put_nowait(state),
            on_refused=lambda *_: None,
        )

    def ask(self, address: Address) -> None:
        """Start to request the hello of this address, unless that was done before."""
        link = canonical_address(address)
        if link is not None and link not in self._inboxes and len(self._inboxes) < CANDIDATES_MAX:
            self._inboxes[link] = asyncio.Queue()
            self._tasks.append(asyncio.create_task(self._exchange(link)))

    async def wait(self) -> None:
        """Wait until every address has answered or failed."""
        while self._tasks:
            await self._tasks.pop()

    def close(self) -> None:
        """Close all connections."""
        for task in self._tasks:
            task.cancel()
        self._transport.close()

    async def _exchange(self, link: Address) -> None:
        hello = Hello(
            answer=False,
            lot=None,
            port=1,
            pub_port=2,
            wall_ms=read_now().wall_ms,
            context=(),
            ephemeral=True,
            version=__version__,
            founded=False,
            peers=(),
            level=LEVEL,
        )
        with contextlib.suppress(TimeoutError, ConnectionError, WireError):
            frame = encode(hello, cluster=PROBE_CLUSTER, name=self._name, replica=1, incarnation=0)
            node = await self._request(link, frame, CONNECT_S)
            frame = encode(
                hello,
                cluster=self._cluster,
                # `parkingd install` also asks the daemon that it is about to replace.
                name=self._name if self._name != node.name else "version-probe",
                replica=node.replica,
                incarnation=node.incarnation + 1,
            )
            answer = (await self._request(link, frame, REPLY_S)).message
            if isinstance(answer, Hello):
                self.hellos[link] = node.name, answer
                self.is_answered.set()
                for peer in answer.peers:
                    self.ask(peer)

    async def _request(self, link: Address, frame: bytes, wait_s: float) -> Decoded:
        self._transport.send(link, frame)
        inbox = self._inboxes[link]
        reply = await asyncio.wait_for(inbox.get(), wait_s)
        while reply is LinkState.CONNECTED:
            reply = await asyncio.wait_for(inbox.get(), REPLY_S)
        if isinstance(reply, LinkState):
            raise ConnectionError(reply.value)
        return decode_untrusted(reply, cluster=self._cluster)
