"""Runs all discovery sources of one daemon and merges their results.

The result is the union of the candidates of all sources. An address is gone when no source proposes
it.
"""

import asyncio
from collections.abc import Callable, Iterable
from typing import Final, Protocol

from parkingd.peers.discovery.static import FIRST_ROUND_S, StaticSource
from parkingd.protocol.api.facts import Candidate, DiscoveryReady, Fact, Finding, MergePermitted
from parkingd.protocol.values.addresses import Address

JOINED_MAX: Final = 64
"""The maximum number of addresses added at run time. Each has a task of its own."""


class Proposals:
    """Candidates by address and source. Their number is bounded, because each source bounds its
    own."""

    def __init__(self) -> None:
        self._candidates: dict[tuple[Address, str], Candidate] = {}

    def update(self, candidate: Candidate) -> Candidate:
        """Record a candidate or its withdrawal, and return what to report to the node. If another
        source still proposes a withdrawn address, the result is that source's candidate."""
        key = (candidate.address, candidate.source)
        if not candidate.gone:
            self._candidates[key] = candidate
            return candidate
        self._candidates.pop(key, None)
        others = (each for (at, _), each in self._candidates.items() if at == candidate.address)
        return next(others, candidate)


class DiscoverySource(Protocol):
    """A source of candidate addresses."""

    async def start(self, found: Callable[[Finding], None]) -> None:
        """Propose the initial candidates within 6 s, and continue in the background."""

    async def stop(self) -> None:
        """Stop the source, within 1 s."""


class Search:
    """The discovery sources of one daemon, and the candidates that they have found since its
    start."""

    def __init__(self, on_fact: Callable[[Fact], None]) -> None:
        """``on_fact`` passes a fact to the node."""
        self._on_fact = on_fact
        self._proposals = Proposals()
        self._sources: list[DiscoverySource] = []
        self._joined: dict[Address, tuple[StaticSource, asyncio.Task[None]]] = {}
        """The addresses that were added at run time."""
        self._ready: DiscoveryReady | None = None

    @property
    def is_ready(self) -> bool:
        """Whether every source has finished its first round."""
        return self._ready is not None

    async def start(self, sources: Iterable[DiscoverySource], *, has_peers: bool) -> None:
        """Start the sources, and wait until all have finished their first round. For
        ``has_peers`` see `DiscoveryReady`."""
        first = list(sources)
        self._sources += first
        await asyncio.gather(*(source.start(self._found) for source in first))
        self._ready = DiscoveryReady(has_peers=has_peers)
        self._on_fact(self._ready)

    def add_peer(self, address: Address) -> bool:
        """Add a peer address, which is used until the daemon stops, and permit a merge with the car
        park there. Return False if too many addresses have been added."""
        if address not in self._joined:
            if len(self._joined) >= JOINED_MAX:
                return False
            new = StaticSource([address])
            self._joined[address] = new, asyncio.create_task(new.start(self._found))
            self._sources.append(new)
        source, first_round = self._joined[address]
        first_round.add_done_callback(lambda _: self._permit_merge(source))
        return True

    def _permit_merge(self, source: StaticSource) -> None:
        for address in source.addresses:
            self._on_fact(MergePermitted(address))

    async def stop(self) -> None:
        """Stop all sources that were started."""
        if self._joined:
            await asyncio.wait([task for _, task in self._joined.values()], timeout=FIRST_ROUND_S)
        if self._sources:
            await asyncio.gather(*(source.stop() for source in self._sources))

    def _found(self, finding: Finding) -> None:
        if isinstance(finding, Candidate):
            finding = self._proposals.update(finding)
        self._on_fact(finding)
