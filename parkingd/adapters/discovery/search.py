"""All sources of one daemon: started together, heard together, stopped together."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from typing import Final, Protocol

from parkingd.adapters.discovery.proposals import Proposals
from parkingd.adapters.discovery.static import FIRST_ROUND_S, StaticSource
from parkingd.protocol.facts import Candidate, DiscoveryReady, Fact, Finding
from parkingd.protocol.wire.messages import Address

JOINED_MAX: Final = 64
"""Each address that was named while the daemon ran has a task of its own."""


class Source(Protocol):
    """Where candidate addresses come from."""

    async def start(self, found: Callable[[Finding], None]) -> None:
        """Propose what is known now, and go on in the background; bounded at 6 s."""

    async def stop(self) -> None:
        """Say goodbye; bounded at 1 s."""


class Search:
    """What the sources of this daemon have found. A new node of the daemon is told all of it
    again."""

    def __init__(self, on_fact: Callable[[Fact], None]) -> None:
        """``on_fact``: what to tell the node."""
        self._on_fact = on_fact
        self._proposals = Proposals()
        self._sources: list[Source] = []
        self._joined: dict[Address, asyncio.Task[None]] = {}
        """The addresses that were named while the daemon ran."""
        self._ready: DiscoveryReady | None = None

    @property
    def is_ready(self) -> bool:
        """Whether every source has proposed what it knew at the start."""
        return self._ready is not None

    async def start(self, sources: Iterable[Source], *, has_peers: bool) -> None:
        """Start the sources, and wait until all have proposed what they know.
        ``has_peers``: see `DiscoveryReady`."""
        first = list(sources)
        self._sources += first
        await asyncio.gather(*(source.start(self._found) for source in first))
        self._ready = DiscoveryReady(has_peers=has_peers)
        self._on_fact(self._ready)

    def look_at(self, address: Address) -> bool:
        """Look for a node at this address too, from now on until the daemon ends. False if there
        are too many such addresses."""
        if address in self._joined:
            return True
        if len(self._joined) >= JOINED_MAX:
            return False
        source = StaticSource([address])
        self._joined[address] = asyncio.get_running_loop().create_task(source.start(self._found))
        self._sources.append(source)
        return True

    async def stop(self) -> None:
        """Stop all sources that were started."""
        if self._joined:
            await asyncio.wait(self._joined.values(), timeout=FIRST_ROUND_S)
        if self._sources:
            await asyncio.gather(*(source.stop() for source in self._sources))

    def known(self) -> list[Fact]:
        """What a new node has to be told."""
        ready = [self._ready] if self._ready is not None else []
        return [*self._proposals.all(), *ready]

    def _found(self, finding: Finding) -> None:
        if isinstance(finding, Candidate):
            finding = self._proposals.heard(finding)
        self._on_fact(finding)
