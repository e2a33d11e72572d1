"""Computes a member's fair share, from the highest number of free spaces that it may see.

A member may lack this side's latest entries, because it has not received or not committed them. It
may also not know a node that has just joined or returned. In both cases it takes more spaces in a
partition.
"""

from collections import deque
from collections.abc import Callable, Iterable
from typing import NamedTuple

from parkingd.core.lot.goodbyes import present_names
from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import Member


class Division(NamedTuple):
    """The terms on which a member shares the free spaces."""

    reserved: int
    """The spaces that are reserved for other members."""
    nodes: int
    """The number of nodes that share the rest."""


class _Peak(NamedTuple):
    """A recent number of free spaces, and when it was last seen."""

    free: int
    seen_ms: int


def divided(free: int, nodes: int) -> int:
    """Divide, rounding up: two sides that both round down would give one space away twice."""
    return -(-max(0, free) // nodes)


class ShareSizes:
    """Computes the shares that one node leaves to its members."""

    def __init__(self, shared: NodeContext, unconfirmed: Callable[[Member], int]) -> None:
        """Begin without a history of the free spaces. ``unconfirmed`` returns how many local
        admissions a member has not acknowledged."""
        self._shared = shared
        self._state = shared.replica.state
        self._unconfirmed = unconfirmed
        self._peaks: deque[_Peak] = deque()
        """The recent numbers of free spaces, descending, each with the time it was last seen."""

    def sample_free(self, now: Now) -> None:
        """Record the present number of free spaces. Earlier numbers are kept for as long as it may
        take to notice that a member no longer hears this side."""
        free, peaks = self._state.free, self._peaks
        while peaks and peaks[-1].free <= free:
            peaks.pop()
        peaks.append(_Peak(free, now.mono_ms))
        while now.mono_ms - peaks[0].seen_ms > self._shared.settings.dead_after_ms:
            peaks.popleft()

    def division(self, member: Member, reserved: int, reachable: Iterable[Member]) -> Division:
        """How this member would divide the free spaces now. Only the nodes whose joins the member
        has on disk take part."""
        metadata = self._state.metadata
        known = present_names(metadata, self._shared.durable_at(member))
        nodes = 1 + sum(1 for other in reachable if other is not member and other.name in known)
        if self._shared.settings.name in known:
            nodes += 1
        return Division(reserved, max(2, nodes))

    def share(self, member: Member, division: Division) -> int:
        """The member's share of the unreserved free spaces. Recent entries, and admissions that it
        has not acknowledged, count as free spaces."""
        free = self._state.free + self._unconfirmed(member)
        if self._peaks:
            free = max(free, self._peaks[0].free)
        return divided(free - division.reserved, division.nodes)
