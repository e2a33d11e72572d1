"""Discovery checker: healthy nodes that can reach each other must connect, even if discovery
reports only a third node that is down."""

from itertools import permutations
from typing import TYPE_CHECKING, Final

from parkingd.protocol.members import MemberState
from tests.sim.safety.history import Violation

if TYPE_CHECKING:
    from tests.sim.engine.cluster import Cluster

CONNECT_MS: Final = 8_000
"""A node sends a hello to every address that it knows at least every 6 s."""


def check_connections(cluster: Cluster) -> None:
    """Check that each node has those as live members that it has long been able to reach."""
    for one, other in permutations(cluster.running(), 2):
        assert one.node is not None
        member = one.node._shared.members.get(other.name)
        if one.node.is_leaving or (member is not None and member.state is not MemberState.DEAD):
            continue
        linked_ms = cluster.network.linked_since_ms(frozenset((one.index, other.index)))
        if linked_ms is None or one.paused or other.paused:
            continue
        if cluster.time_ms - max(linked_ms, one.awake_ms, other.awake_ms) > CONNECT_MS:
            with cluster.checkers.excuses.under(cluster.network.loss_excuse()):
                raise Violation("P1", f"{one.name} and {other.name} have not connected")
