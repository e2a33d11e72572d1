"""Merge checker: which lot's settings win when two lots merge.

In the world `lots`, each group founds its lot with different settings. Only the clear case is
checked: one lot has more nodes than the other, and does not have far fewer events. No operator sets
or configures these settings. A node forgets a merge when its process ends, so the check is skipped
if all nodes of the winning lot have ended since. It is also skipped if a node starts with a part of
the other lot's events and counts them as its own.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from tests.sim.excuses import Excuse
from tests.sim.history import Violation

if TYPE_CHECKING:
    from parkingd.protocol.node import Node
    from tests.sim.cluster import Cluster
    from tests.sim.machine import Machine

EVENTS_RATIO: Final = 10
"""A lot with this many times the events of another may win, regardless of its nodes."""


class Weight(NamedTuple):
    """The size and settings of one lot before the merge."""

    names: int
    events: int
    spaces: int
    nodes: frozenset[int]
    """The machines that hold the lot."""


class MergeChecker:
    """Checks the merge of one run."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._spaces: int | None = None
        self._defended_by: frozenset[int] = frozenset()
        """Machines of the winning lot whose process has run since the merge."""
        options = cluster.options
        if options.lots and max(options.lots) == 1:
            cluster.at(options.apart_ms - 1, self._weigh)

    def _weigh(self) -> None:
        """Determine the expected winner, just before the groups connect."""
        records = [record for group in (0, 1) if (record := self._weight_of(group)) is not None]
        # A disk cloned across the partition may have merged the two lots already.
        if len(records) == 2 and len(set(self._lots())) > 1:
            smaller, larger = sorted(records)
            if larger.names > smaller.names and smaller.events < EVENTS_RATIO * larger.events:
                self._spaces, self._defended_by = larger.spaces, larger.nodes

    def _lots(self) -> list[bytes | None]:
        return [machine.node.lot for machine in self._cluster.machines if machine.node]

    def died(self, machine: Machine) -> None:
        """A process ends. If the other defenders are all paused, none of them runs any more."""
        if machine.index not in self._defended_by:
            return
        self._defended_by -= {machine.index}
        if all(self._cluster.machines[index].paused for index in self._defended_by):
            self._defended_by = frozenset()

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

    def _weight_of(self, group: int) -> Weight | None:
        """The weight of this group's lot; None if it has no lot yet or results from a merge."""
        cluster = self._cluster
        nodes = {
            machine.index: machine.node
            for machine in cluster.machines
            if cluster.options.lots[machine.index] == group and machine.node is not None
        }
        states = {at: node.state for at, node in nodes.items() if node.state.metadata.founding()}
        if len({node.lot for node in nodes.values()}) != 1 or not states:
            return None
        foundings = cluster.checkers.history.founded.items()
        for at, state in states.items():
            # A joiner that gets no record founds a lot, and merges it with the one that it joined.
            founded = [lot for lot, event in foundings if state.context.contains(*event[:2])]
            if founded != [nodes[at].lot]:
                return None
        state = next(iter(states.values()))
        metadata, context = state.metadata, state.context
        names = {join.name for join in metadata.names.values()}
        return Weight(len(names), sum(context.vector.values()), metadata.spaces, frozenset(states))

    def check_final(self, name: str, node: Node) -> None:
        """Check the node's settings after the cluster has healed."""
        spaces = node.state.metadata.spaces
        if self._spaces is None:
            return
        if not self._defended_by:
            excuses = self._cluster.checkers.excuses
            excuses.grant(Excuse.MERGE_RESTART, is_needed=spaces != self._spaces)
        elif spaces != self._spaces:
            raise Violation(
                "settings",
                f"{name} has {spaces} spaces, but the lot with more nodes had {self._spaces}",
            )
