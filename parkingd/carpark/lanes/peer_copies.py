"""Gets the event of a `let-in` or `gate pulse` to a peer, before the relay switches.

The barrier's motor may upset the power supply of the node. If that node alone had the event, the
retry at a peer would be a new request, and open the arm for whoever stands there by then. A camera
reads its car again, so its requests do not wait. No retry goes to an observer, so its copy does not
count.

The node sends the event to its peers, and then a `Pull` on the same connection. Each `PullReply`
therefore has a causal context with the event. The previous release responds in the same way.
"""

from typing import Final

from parkingd.core.events.records import RequestEffect, effect_dot
from parkingd.core.time.ids import Dot, Now
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import Member
from parkingd.protocol.replication.replication import Replication

PEER_WAIT_MS: Final = 100
"""The longest wait for a peer. If halved, a busy peer often confirms too late. If doubled, an
attendant notices a frozen peer."""


class PeerCopies:
    """Asks the live peers to confirm that they have an event."""

    def __init__(self, shared: NodeContext, replication: Replication) -> None:
        self._shared = shared
        self._replication = replication

    def ask(self, effect: RequestEffect, now: Now) -> Dot | None:
        """Send this event to the peers, and return its dot; None if there is nothing to wait for.
        Only an own event that this node has stored is sent: a member or etcd already has every
        other event."""
        dot, replica = effect_dot(effect), self._shared.replica
        is_own = effect.origin == replica.id and effect.seq <= self._shared.disk.durable_seq
        if not (is_own and self.is_awaited(dot)):
            return None
        for peer in self._peers():
            self._replication.push_and_pull(peer, effect.seq, now)
        return dot

    def is_awaited(self, dot: Dot) -> bool:
        """Whether there are live peers, and none has reported this event."""
        reports = [peer.report for peer in self._peers()]
        return bool(reports) and not any(it and it.context.contains(*dot) for it in reports)

    def _peers(self) -> list[Member]:
        return [it for it in self._shared.peers_on_site() if self._shared.is_linked(it)]
