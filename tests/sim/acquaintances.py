"""Which machines know where each other is, and whether they then find each other.

Nodes that have been in one calm view know each other's addresses, and those that any of them knew
before. A lost disk knows nothing. What nodes tell each other in less calm times is not counted
here: a machine may know more than this, and never less.

A node that does not know another one cannot greet it. It waits to be greeted, for up to 5 s.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import combinations
from typing import TYPE_CHECKING, Final, TypeAlias

from parkingd.protocol.members import MemberState
from parkingd.protocol.wire.messages import Address
from tests.sim.history import Violation

if TYPE_CHECKING:
    from tests.sim.cluster import Cluster
    from tests.sim.machine import Machine

GREETED_MS: Final = 6_000
"""A node greets every address that it knows at least this often."""

FOUND_MS: Final = 20_000
"""Two nodes of which one knows the other have met after this long without any trouble."""

Disk: TypeAlias = tuple[int, int]
"""A machine, by index, and the age of its disk."""


class Acquaintances:
    """The machines of one cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._known: dict[Disk, dict[Disk, tuple[int, Address]]] = {}
        """By disk: when each other disk was last met by anybody, and where."""

    def met(self, members: Iterable[int]) -> None:
        """These machines have been in one calm view until now."""
        cluster = self._cluster
        together = [cluster.machines[index] for index in members]
        told = {_disk(m): (cluster.time_ms, m.address) for m in together}
        for machine in together:
            for disk, met in self._known.get(_disk(machine), {}).items():
                told[disk] = max(met, told.get(disk, met), key=lambda it: it[0])
        for machine in together:
            self._known[_disk(machine)] = told

    def may_miss(self, newcomer: Machine, other: Machine) -> bool:
        """Whether the newcomer need not know yet that the other one is there."""
        if self._knows(newcomer, other):
            return False
        return not self._knows(other, newcomer) or self._together_ms(newcomer, other) < GREETED_MS

    def look(self) -> None:
        """Have all found each other that can?"""
        if self._cluster.options.loss:
            return
        for one, other in combinations(self._cluster.running(), 2):
            if _have_met(one, other) or self._together_ms(one, other) < FOUND_MS:
                continue
            if self._knows(one, other) or self._knows(other, one):
                raise Violation(
                    "P1", f"{one.name} and {other.name} could know each other, and do not meet"
                )

    def _knows(self, one: Machine, other: Machine) -> bool:
        told = self._cluster.options.told
        if not told or other.index in told[one.index]:
            return True
        _, address = self._known.get(_disk(one), {}).get(_disk(other), (0, None))
        return address == other.address

    def _together_ms(self, one: Machine, other: Machine) -> int:
        """For how long both have run without any trouble, and have been able to hear each other."""
        cluster = self._cluster
        since_ms = cluster.network.linked_since_ms(frozenset((one.index, other.index)))
        if since_ms is None or cluster.network.deaf:
            return 0
        for machine in (one, other):
            if not machine.is_up or machine.is_hampered(cluster.time_ms):
                return 0
            since_ms = max(since_ms, machine.awake_ms)
        return cluster.time_ms - since_ms


def _have_met(one: Machine, other: Machine) -> bool:
    """Whether each of them is a member for the other."""
    for this, that in ((one, other), (other, one)):
        if this.node is None or that.node is None or this.node._leaving.is_leaving:
            return True
        member = this.node._shared.members.get(that.name)
        if member is None or member.state is MemberState.DEAD:
            return False
    return True


def _disk(machine: Machine) -> Disk:
    return machine.index, machine.disk_age
