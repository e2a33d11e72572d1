"""Two records that meet: whose settings hold.

Each group of the world `lots` founds its record with other settings. The protocol says which
hold afterwards; here only the plain case is judged: one record knows more nodes than the other, and
is not much the smaller one in events. Nobody types or configures these settings. A node that ends
forgets that it has met another record: when all nodes of a record have ended since, nothing is
judged. Nor is it when a node starts with a part of the other record, and weighs that as its own.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from tests.sim.history import Violation

if TYPE_CHECKING:
    from parkingd.protocol.node import Node
    from tests.sim.cluster import Cluster
    from tests.sim.machine import Machine

LIKE: Final = 10
"""A record with so many times the events of another one may outweigh it, whichever nodes are in
it."""


class Weight(NamedTuple):
    """What lies behind a record."""

    names: int
    events: int
    spaces: int
    nodes: frozenset[int]
    """The machines on which it is."""


class Meetings:
    """The meeting of one run."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._spaces: int | None = None
        self._defended_by: frozenset[int] = frozenset()
        """Machines whose node has run since the records met, and defends its settings."""
        options = cluster.options
        if options.lots and max(options.lots) == 1:
            cluster.at(options.apart_ms - 1, self._weigh)

    def _weigh(self) -> None:
        """The groups are about to meet."""
        records = [record for group in (0, 1) if (record := self._record(group)) is not None]
        # A disk that was cloned across the cut may have made the two records one already.
        if len(records) == 2 and len(set(self._lots())) > 1:
            smaller, larger = sorted(records)
            if larger.names > smaller.names and smaller.events < LIKE * larger.events:
                self._spaces, self._defended_by = larger.spaces, larger.nodes

    def _lots(self) -> list[bytes | None]:
        return [machine.node.lot for machine in self._cluster.machines if machine.node]

    def died(self, machine: Machine) -> None:
        """A process ends."""
        self._defended_by -= {machine.index}

    def started(self, node: Node) -> None:
        """A process begins."""
        if not self._defended_by:
            return
        cluster, state = self._cluster, node.state
        names = {join.name for join in state.metadata.names.values()}
        groups = {cluster.options.lots[m.index] for m in cluster.machines if m.name in names}
        foundings = cluster.checkers.history.founded.values()
        if len(groups) > sum(state.context.contains(*each[:2]) for each in foundings) > 0:
            self._defended_by = frozenset()

    def _record(self, group: int) -> Weight | None:
        """The record of this group; None when it has none yet, or was two records not long ago."""
        cluster = self._cluster
        nodes = {
            machine.index: machine.node
            for machine in cluster.machines
            if cluster.options.lots[machine.index] == group and machine.node is not None
        }
        states = {at: node.state for at, node in nodes.items() if node.state.metadata.founding()}
        if len({node.lot for node in nodes.values()}) != 1 or not states:
            return None
        state = next(iter(states.values()))
        metadata, context = state.metadata, state.context
        history = cluster.checkers.history
        founded = [each for each in history.founded.values() if context.contains(*each[:2])]
        if len(founded) != 1:
            return None
        names = {join.name for join in metadata.names.values()}
        return Weight(len(names), sum(context.vector.values()), metadata.spaces, frozenset(states))

    def verdict(self, name: str, node: Node) -> None:
        """After everything has healed."""
        spaces = node.state.metadata.spaces
        if self._defended_by and spaces != self._spaces:
            raise Violation(
                "settings",
                f"{name} has {spaces} spaces, and {self._spaces} were those of the record of more"
                " nodes",
            )
