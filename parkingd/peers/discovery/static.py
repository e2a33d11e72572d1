"""Discovery from a static list of seed nodes: ``--peer host:port``.

Every peer is resolved at the start and then every 5 s, and each resulting address is proposed. One
lookup per peer runs at a time, and the source waits for it with a timeout.

Invariants: a failed or empty response withdraws nothing. An address is withdrawn only after a
minute of successful responses without it, so a name that rotates through subsets of its addresses
does not make them flap. An unresolvable name raises no exception: it is reported as a `LookUp`, for
`discover`, and logged when its state changes.

Source: docs/internals/membership.md#discovery.
"""

import asyncio
import logging
import socket
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final

from parkingd.peers.discovery.addresses import dialable, is_ip_address, system_lookup
from parkingd.peers.discovery.look_up import look_up_in_thread
from parkingd.protocol.api.facts import Candidate, Finding, LookUp
from parkingd.protocol.values.addresses import Address

INTERVAL_S: Final = 5.0
"""The interval between lookups. Half the interval would double the queries; twice would notice a
changed address later."""
FIRST_ROUND_S: Final = 2.0
WITHDRAW_AFTER: Final = 12
"""Consecutive successful responses without an address before it is withdrawn: one minute."""
ADDRESSES_PER_PEER_MAX: Final = 32

_UNKNOWN: Final = (socket.EAI_NONAME, socket.EAI_NODATA)
"""Errors of getaddrinfo: there is no such name, or it has no address."""

_log = logging.getLogger(__name__)

Lookup = Callable[[str, int], list[str]]
"""Resolves a host and port to IP addresses. Blocks; raises OSError or UnicodeError."""


@dataclass(slots=True)
class _Peer:
    address: Address
    """The peer as configured: the host may be a name."""
    absences: dict[Address, int] = field(default_factory=dict)
    """For each proposed address, the successful responses since one contained it."""
    pending: asyncio.Future[list[str]] | None = None
    failure: LookUp | None = None
    """The failure of the last lookup, if it returned no usable address."""


class StaticSource:
    """Resolves the configured peers periodically and proposes their addresses."""

    name: Final = "static"

    def __init__(self, peers: Sequence[Address], lookup: Lookup = system_lookup) -> None:
        """Each of ``peers`` has a host name or an IP address, and a port from 1 to 65535."""
        self._peers = [_Peer(peer) for peer in dict.fromkeys(peers)]
        self._lookup = lookup
        self._found: Callable[[Finding], None] = _discard
        self._task: asyncio.Task[None] | None = None

    @property
    def addresses(self) -> list[Address]:
        """The addresses that the peers have resolved to."""
        return [address for peer in self._peers for address in peer.absences]

    async def start(self, found: Callable[[Finding], None]) -> None:
        """Resolve every peer once, within 2 s, and keep polling in the background."""
        self._found = found
        await self._round(FIRST_ROUND_S)
        self._task = asyncio.get_running_loop().create_task(self._poll(), name="static")

    async def stop(self) -> None:
        """Stop polling. A running lookup is abandoned to its thread."""
        self._found = _discard
        for peer in self._peers:
            if peer.pending is not None:
                peer.pending.cancel()
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait({self._task}, timeout=1.0)
            self._task = None

    async def _poll(self) -> None:
        while True:
            await asyncio.sleep(INTERVAL_S)
            await self._round(INTERVAL_S)

    async def _round(self, wait_s: float) -> None:
        """Start a lookup for every peer that has none running, and wait for the results."""
        waiting: set[asyncio.Future[list[str]]] = set()
        for peer in self._peers:
            if is_ip_address(peer.address.host):
                self._on_response(peer, [peer.address.host])
            elif peer.pending is None:
                waiting.add(self._resolve(peer))
        if not waiting:
            return
        _, unanswered = await asyncio.wait(waiting, timeout=wait_s)
        for peer in self._peers:
            if peer.pending in unanswered:
                self._failed(peer, "timeout", f"no answer from the resolver within {wait_s:.0f} s")

    def _resolve(self, peer: _Peer) -> asyncio.Future[list[str]]:
        look_up = partial(self._lookup, peer.address.host, peer.address.port)
        future = look_up_in_thread(look_up, f"lookup {peer.address.host}")
        peer.pending = future
        future.add_done_callback(lambda _: self._on_lookup_done(peer, future))
        return future

    def _on_lookup_done(self, peer: _Peer, future: asyncio.Future[list[str]]) -> None:
        peer.pending = None
        if future.cancelled():
            return
        match future.exception():
            case None:
                self._on_response(peer, future.result())
            case error:
                reason = getattr(error, "strerror", None) or str(error)
                is_unknown = getattr(error, "errno", None) in _UNKNOWN
                state = "unknown_name" if is_unknown else "failed"
                self._failed(peer, state, f"the system resolver reports: {reason}")

    def _failed(self, peer: _Peer, state: str, detail: str) -> None:
        """Report a failed or unusable lookup. All candidates remain."""
        before, peer.failure = peer.failure, LookUp(self.name, str(peer.address), state, detail)
        self._found(peer.failure)
        if before is None or before.state != state:
            values = {"peer": str(peer.address), "state": state, "reason": detail}
            _log.warning("peer_failed", extra={"values": values})

    def _on_response(self, peer: _Peer, hosts: Sequence[str]) -> None:
        """Process a response: propose new addresses, and withdraw those long absent."""
        addresses = [Address(host, peer.address.port) for host in hosts if dialable(host)]
        if not addresses:
            shown = ", ".join(hosts[:ADDRESSES_PER_PEER_MAX]) or "no address"
            self._failed(peer, "unusable", f"it resolves to {shown}, which is not usable")
            return
        if peer.failure is not None:
            self._found(replace(peer.failure, gone=True))
            _log.info("peer_answered", extra={"values": {"peer": str(peer.address)}})
            peer.failure = None
        for address in list(peer.absences):
            peer.absences[address] += 1
            if address not in addresses and peer.absences[address] >= WITHDRAW_AFTER:
                del peer.absences[address]
                if not any(address in other.absences for other in self._peers):
                    self._found(Candidate(address, self.name, gone=True))
        for address in addresses:
            if address in peer.absences:
                peer.absences[address] = 0
            elif len(peer.absences) < ADDRESSES_PER_PEER_MAX:
                peer.absences[address] = 0
                self._found(Candidate(address, self.name))


def _discard(_: Finding) -> None:
    """The callback before the start and after the stop: it discards the result."""
