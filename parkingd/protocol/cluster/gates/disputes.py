"""Disputes: gates that two nodes served at once (split brain).

No single node sees every dispute. A node detects one in three cases: a greater claim arrives for a
gate that it served; it hears two nodes that serve one gate; or a member returns that kept running
while another node claimed its gate. A third node may see none of these. So each of the two nodes
announces the dispute in its heartbeats for `ANNOUNCE_MS`. Receivers do not forward it.
"""

from collections.abc import Collection
from dataclasses import dataclass
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values.limits import DISPUTES_MAX

MEMORY_MS: Final = 3_600_000
"""The counter ``gates_contested`` counts a gate once, until it is undisputed for this long."""
ANNOUNCE_MS: Final = 10_000
"""How long heartbeats announce a dispute that this node has detected: links recover within seconds
of each other. If halved, a node that reconnects late may miss it."""
RECURRENCE_MS: Final = 30_000
"""A dispute that is seen again after this long is a new one, with a new journal line. This is three
times `ANNOUNCE_MS`, so that a late announcement is not mistaken for a new dispute."""


@dataclass(slots=True)
class Dispute:
    """One gate that two or more nodes served at once."""

    names: frozenset[str]
    """The nodes that served the gate."""
    seen_ms: int
    """When this node last detected the dispute or heard of it, in monotonic milliseconds."""
    noticed_ms: int | None = None
    """When this node last detected the dispute itself; None if only others reported it."""


class Disputes:
    """The disputes that one node knows of."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._disputes: dict[int, Dispute] = {}
        self._turn = 0

    def notice(self, gate: int, names: Collection[str], now: Now) -> None:
        """Record that this node has seen these nodes serve the gate at the same time."""
        self._note(gate, names, now).noticed_ms = now.mono_ms

    def on_heartbeat(self, sender: str, disputes: Collection[tuple[int, str]], now: Now) -> None:
        """Record the disputes that a member announces, as (gate, the other node that served it)."""
        for gate, other in disputes:
            self._note(gate, (sender, other), now)

    def _note(self, gate: int, names: Collection[str], now: Now) -> Dispute:
        dispute = self._disputes.get(gate)
        if dispute is None:
            self._shared.counters["gates_contested"] += 1
        if dispute is not None and now.mono_ms - dispute.seen_ms < RECURRENCE_MS:
            if not dispute.names.issuperset(names):
                dispute.names = dispute.names.union(names)
            dispute.seen_ms = now.mono_ms
            return dispute
        detail = (("claims", tuple(sorted(names))),)
        self._shared.journal.note("gate_contested", now, gate=gate, detail=detail)
        self._disputes[gate] = Dispute(frozenset(names), now.mono_ms)
        return self._disputes[gate]

    def to_announce(self, now: Now) -> tuple[tuple[int, str], ...]:
        """This node's own disputes for the next heartbeat, as (gate, the other node). If they do
        not all fit, they are sent in rotation."""
        if not self._disputes:
            return ()
        own = self._shared.settings.name
        disputes = [
            (gate, name)
            for gate, dispute in sorted(self._disputes.items())
            if dispute.noticed_ms is not None and now.mono_ms - dispute.noticed_ms < ANNOUNCE_MS
            for name in sorted(dispute.names - {own})
            if own in dispute.names
        ]
        if len(disputes) <= DISPUTES_MAX:
            return tuple(disputes)
        self._turn = (self._turn + DISPUTES_MAX) % len(disputes)
        return tuple((disputes + disputes)[self._turn : self._turn + DISPUTES_MAX])

    def forget(self, now: Now) -> None:
        """Drop the disputes that were not seen for `MEMORY_MS`."""
        for gate, dispute in list(self._disputes.items()):
            if now.mono_ms - dispute.seen_ms >= MEMORY_MS:
                del self._disputes[gate]
