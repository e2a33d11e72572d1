"""Finds the membership views that all their members share, and since when each has been stable.

A node's view consists of itself and its live peers in the same lot, each with its incarnation, and
the gates of that lot. A peer that has really died, frozen or been cut off is left out at once, so
the time of failure detection is judged too. A view is shared when all its members have that same
view. Views are compared four times a second but rarely change, so the shared views are recomputed
only after a change.
"""

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from tests.sim.engine.cluster import Cluster
    from tests.sim.engine.machine import Machine

type Incarnation = tuple[str, int]
"""The name of a member and its incarnation number."""

type LocalView = tuple[Incarnation, list[Incarnation], bytes, int] | None
"""The view of one process: itself, its peers, their lot and its gates. None if the process is not
running, is paused or has no lot.
"""


class SharedView(NamedTuple):
    """A view that all its members share."""

    members: frozenset[int]
    """Machines, by index."""
    incarnations: frozenset[Incarnation]
    lot: bytes
    gates: int


class Views:
    """The views of one cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._own: list[LocalView] = []
        self._shared: list[SharedView] = []
        """The views of ``_own`` that are shared."""

    def shared(self) -> list[SharedView]:
        """The views that all their members currently share."""
        own = [_own_view(self._cluster, machine) for machine in self._cluster.machines]
        if own != self._own:
            self._own = own
            self._shared = _shared_of(own)
        return self._shared

    def has_lasting_fault(self, view: SharedView) -> bool:
        """Whether a member is slow or has a failing disk."""
        cluster = self._cluster
        machines = (cluster.machines[index] for index in view.members)
        return any(machine.is_degraded(cluster.time_ms) for machine in machines)

    def stable_since_ms(self, view: SharedView) -> int:
        """When the last member resumed, the last link came up, or a node outside the view was last
        heard; now, if a fault is active or a member defers its new id (see P5)."""
        cluster = self._cluster
        since_ms = cluster.network.linked_since_ms(view.members)
        if since_ms is None or self.has_lasting_fault(view):
            return cluster.time_ms
        for index in view.members:
            machine = cluster.machines[index]
            assert machine.node is not None
            if machine.node._shared.id_deferral.is_active:
                return cluster.time_ms
            since_ms = max(since_ms, machine.awake_ms)
            now_ms = machine.clock.mono_ms(cluster.time_ms)
            for peer in machine.node.members:
                if (peer.name, peer.incarnation) not in view.incarnations:
                    since_ms = max(since_ms, cluster.time_ms - (now_ms - peer.last_heard_ms))
        return since_ms


def _own_view(cluster: Cluster, machine: Machine) -> LocalView:
    node = machine.node
    if node is None or machine.paused or node.lot is None:
        return None
    heard = {
        (other.name, other.incarnation)
        for other in cluster.machines
        if other.is_up and not cluster.network.is_cut(other.index, machine.index)
    }
    known = ((peer.name, peer.incarnation) for peer in node._shared.peers_in_lot())
    peers = [peer for peer in known if peer in heard]
    return (machine.name, machine.incarnation), peers, node.lot, node.state.metadata.gates


def _shared_of(views: list[LocalView]) -> list[SharedView]:
    groups: dict[tuple[frozenset[Incarnation], bytes, int], set[int]] = {}
    for index, view in enumerate(views):
        if view is not None:
            itself, peers, lot, gates = view
            groups.setdefault((frozenset((itself, *peers)), lot, gates), set()).add(index)
    return [
        SharedView(frozenset(members), *key)
        for key, members in groups.items()
        if len(members) == len(key[0])
    ]
