"""Gates that two nodes served at once: noticed, told to the other nodes, remembered for a while.

No node sees every dispute by itself. It notices a dispute for sure in three cases: it served a gate
and a greater claim arrives; it hears two nodes that serve one gate; or a member is heard again that
went on running while another node claimed its gate. A third node may see none of these. So each of
the two nodes tells all others, in its heartbeats of the next `TELL_MS`. A node that is told does
not pass it on."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.limits import DISPUTES_MAX
from parkingd.protocol.node_context import NodeContext

MEMORY_MS: Final = 3_600_000
"""How long `status` warns that two nodes served a gate at once."""
TELL_MS: Final = 10_000
"""How long heartbeats name a dispute that this node has noticed: links come back within seconds of
each other. Half: a node that is connected late may miss it."""
AGAIN_MS: Final = 30_000
"""A dispute that is seen again after this long is a new one, with a new line in the journal. Three
times `TELL_MS`, so that a node which is told late does not take the old dispute for a new one."""


@dataclass(slots=True)
class Dispute:
    """One gate that two or more nodes served at once."""

    names: frozenset[str]
    """The nodes that served the gate."""
    seen_ms: int
    """When this node last noticed the dispute or was told of it, monotonic milliseconds."""
    noticed_ms: int | None = None
    """When this node itself last noticed the dispute; None: it was only told."""


class Disputes:
    """The disputes that one node knows of."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._disputes: dict[int, Dispute] = {}
        self._turn = 0

    def notice(self, gate: int, names: Collection[str], now: Now) -> None:
        """This node sees that these nodes serve the gate, or did a moment ago."""
        self._note(gate, names, now).noticed_ms = now.mono_ms

    def on_heartbeat(self, teller: str, told: Collection[tuple[int, str]], now: Now) -> None:
        """A member's heartbeat says: it served each of these gates while the named node did too."""
        for gate, other in told:
            self._note(gate, (teller, other), now)

    def _note(self, gate: int, names: Collection[str], now: Now) -> Dispute:
        dispute = self._disputes.get(gate)
        if dispute is None:
            self._shared.counters["gates_contested"] += 1
        if dispute is not None and now.mono_ms - dispute.seen_ms < AGAIN_MS:
            if not dispute.names.issuperset(names):
                dispute.names = dispute.names.union(names)
            dispute.seen_ms = now.mono_ms
            return dispute
        detail = (("claims", tuple(sorted(names))),)
        self._shared.journal.note("gate_contested", now, gate=gate, detail=detail)
        self._disputes[gate] = Dispute(frozenset(names), now.mono_ms)
        return self._disputes[gate]

    def to_tell(self, now: Now) -> tuple[tuple[int, str], ...]:
        """For the next heartbeat: (gate, the other node) of the disputes that this node was part
        of. If there are more than fit, they take turns."""
        if not self._disputes:
            return ()
        own = self._shared.settings.name
        told = [
            (gate, name)
            for gate, dispute in sorted(self._disputes.items())
            if dispute.noticed_ms is not None and now.mono_ms - dispute.noticed_ms < TELL_MS
            for name in sorted(dispute.names - {own})
            if own in dispute.names
        ]
        if len(told) <= DISPUTES_MAX:
            return tuple(told)
        self._turn = (self._turn + DISPUTES_MAX) % len(told)
        return tuple((told + told)[self._turn : self._turn + DISPUTES_MAX])

    def forget(self, now: Now) -> None:
        """Forget disputes that were last seen long ago."""
        for gate, dispute in list(self._disputes.items()):
            if now.mono_ms - dispute.seen_ms >= MEMORY_MS:
                del self._disputes[gate]

    def gates(self) -> list[int]:
        """The gates of all disputes that are remembered, ascending."""
        return sorted(self._disputes)

    def names(self) -> list[str]:
        """All nodes that were part of a remembered dispute, sorted."""
        return sorted(set().union(*(dispute.names for dispute in self._disputes.values())))
