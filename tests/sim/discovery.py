"""Discovery checker: nodes that know each other's addresses must connect.

Nodes that have shared a stable view know each other's addresses, and every address that any of them
knew before. A lost disk loses them all. Addresses gossiped outside a stable view are not counted,
so this model is a lower bound of what a machine knows.

A node cannot send a hello to a node that it does not know. It waits for that node's hello, for up
to 5 s.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import combinations
from typing import TYPE_CHECKING, Final, TypeAlias

from parkingd.protocol.members import MemberState
from parkingd.protocol.wire.messages import Address
from tests.sim.excuses import Excuse
from tests.sim.history import Violation

if TYPE_CHECKING:
    from tests.sim.cluster import Cluster
    from tests.sim.machine import Machine

HELLO_INTERVAL_MS: Final = 6_000
"""A node sends a hello to every address that it knows at least this often."""

CONNECT_TIMEOUT_MS: Final = 20_000
"""If one of two nodes knows the other, they must have connected after this long without faults."""

Disk: TypeAlias = tuple[int, int]
"""The index of a machine and the generation of its disk."""


class DiscoveryChecker:
    """Tracks the addresses that each machine of a cluster must know."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._known: dict[Disk, dict[Disk, tuple[int, Address]]] = {}
        """By disk: when each other disk was last seen by any node, and at which address."""

    def record_view(self, members: Iterable[int]) -> None:
        """Record that these machines have shared a stable view until now."""
        cluster = self._cluster
        together = [cluster.machines[index] for index in members]
        shared = {_disk(m): (cluster.time_ms, m.address) for m in together}
        for machine in together:
            for disk, seen in self._known.get(_disk(machine), {}).items():
                shared[disk] = max(seen, shared.get(disk, seen), key=lambda it: it[0])
        for machine in together:
            self._known[_disk(machine)] = shared

    def may_miss(self, newcomer: Machine, other: Machine) -> bool:
        """Whether the newcomer may still be unaware of the other node."""
        if self._knows(newcomer, other):
            return False
        return (
            not self._knows(other, newcomer)
            or self._reachable_ms(newcomer, other) < HELLO_INTERVAL_MS
        )

    def is_awaited(self) -> bool:
        """Whether the cluster is in parts that only a pending report of discovery can connect."""
        machines = self._cluster.machines
        part = machines[:1]
        for one in part:  # Breadth-first search: the list grows.
            part += [it for it in machines if it not in part and not self._both_wait(one, it)]
        return len(part) < len(machines)

    def _both_wait(self, one: Machine, other: Machine) -> bool:
        """Whether each machine lacks the address of the other, which discovery is yet to report."""
        cluster = self._cluster
        return not _are_connected(one, other) and all(
            cluster.discovery_due_ms.get((this.index, that.index), 0) > cluster.time_ms
            and not self._knows(this, that)
            for this, that in ((one, other), (other, one))
        )

    def check(self) -> None:
        """Check that all nodes that can discover each other have connected."""
        excuse = Excuse.LOST_HELLOS if self._cluster.options.loss else None
        for one, other in combinations(self._cluster.running(), 2):
            if _are_connected(one, other) or self._reachable_ms(one, other) < CONNECT_TIMEOUT_MS:
                continue
            if self._knows(one, other) or self._knows(other, one):
                what = f"{one.name} and {other.name} have not connected despite a known address"
                with self._cluster.checkers.excuses.under(excuse):
                    raise Violation("P1", what)

    def _knows(self, one: Machine, other: Machine) -> bool:
        discovered = self._cluster.options.discovered
        if not discovered or other.index in discovered[one.index]:
            return True
        _, address = self._known.get(_disk(one), {}).get(_disk(other), (0, None))
        return address == other.address

    def _reachable_ms(self, one: Machine, other: Machine) -> int:
        """How long both machines have been running, free of faults and mutually reachable."""
        cluster = self._cluster
        since_ms = cluster.network.linked_since_ms(frozenset((one.index, other.index)))
        if since_ms is None or cluster.network.without_events:
            return 0
        for machine in (one, other):
            if not machine.is_up or machine.is_degraded(cluster.time_ms):
                return 0
            since_ms = max(since_ms, machine.awake_ms)
        return cluster.time_ms - since_ms


def _are_connected(one: Machine, other: Machine) -> bool:
    """Whether each node has the other as a member that is not dead."""
    for this, that in ((one, other), (other, one)):
        if this.node is None or that.node is None or this.node._leaving.is_leaving:
            return True
        member = this.node._shared.members.get(that.name)
        if member is None or member.state is MemberState.DEAD:
            return False
    return True


def _disk(machine: Machine) -> Disk:
    return machine.index, machine.disk_generation
