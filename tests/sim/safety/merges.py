"""Merge checker: which lot's settings win when two lots merge.

Under the kind `lots`, each group founds its lot with different settings. Only the clear case is
checked: one lot has more nodes than the other, and does not have far fewer events. No operator sets
or configures these settings.
"""

from typing import TYPE_CHECKING, Final, NamedTuple

from tests.sim.safety.history import Violation

if TYPE_CHECKING:
    from parkingd.node.node import Node
    from tests.sim.engine.cluster import Cluster

EVENTS_RATIO: Final = 10
"""A lot with this many times the events of another may win, regardless of its nodes."""


class Weight(NamedTuple):
    """The size and settings of one lot before the merge."""

    names: int
    events: int
    spaces: int


class MergeChecker:
    """Checks the merge of one run."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._spaces: int | None = None
        options = cluster.options
        if options.lots and max(options.lots) == 1 and not options.is_storm:
            cluster.at(options.apart_ms - 1, self._weigh)

    def _weigh(self) -> None:
        """Determine the expected winner, just before the groups connect."""
        smaller, larger = sorted(map(self._weight_of, (0, 1)))
        if larger.names > smaller.names and smaller.events < EVENTS_RATIO * larger.events:
            self._spaces = larger.spaces

    def _weight_of(self, group: int) -> Weight:
        groups = self._cluster.options.lots
        node = self._cluster.machines[groups.index(group)].node
        assert node is not None
        events = sum(node.state.context.vector.values())
        return Weight(groups.count(group), events, node.state.metadata.spaces)

    def check_final(self, name: str, node: Node) -> None:
        """Check the node's settings after the cluster has healed."""
        spaces = node.state.metadata.spaces
        if self._spaces not in (None, spaces):
            text = f"{name} has {spaces} spaces, but the lot with more nodes had {self._spaces}"
            raise Violation("settings", text)
