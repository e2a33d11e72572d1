"""Tracks the nodes that run, but that only other nodes hear.

The membership table cannot answer this: it lacks a node that this process has never reached, and it
keeps the old incarnation of a node that has restarted behind a broken link. So a node becomes an
*indirect node* with a sighting of any of its incarnations (`sightings`). It is then alive until the
witnesses confirm its silence, as a suspect is. It stops being indirect when this node hears it.

Only reports use this table. It changes no state of a member, and so moves no gate.
"""

from collections.abc import Callable
from dataclasses import dataclass

from parkingd.core.time.ids import Now
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.cluster.membership.sightings import Sightings
from parkingd.protocol.members import ALIVE, Members


@dataclass(slots=True)
class IndirectNode:
    """A node that others have heard more recently than this node. Times are local monotonic
    milliseconds."""

    incarnation: int
    since_ms: int
    """When the first sighting arrived."""
    sighted_ms: int
    """When a node last received one of its heartbeats."""
    is_alive: bool = True


class IndirectNodes:
    """The indirect nodes, by name. The live ones are also in `Members.heard_by_others`."""

    def __init__(
        self,
        settings: NodeSettings,
        members: Members,
        sightings: Sightings,
        is_dead: Callable[[str, int, Now], bool],
    ) -> None:
        """``is_dead`` tells whether the witnesses confirm the death of a name and incarnation."""
        self._settings = settings
        self._members = members
        self._sightings = sightings
        self._is_dead = is_dead
        self._nodes: dict[str, IndirectNode] = {}

    def get(self, name: str) -> IndirectNode | None:
        """The indirect node with this name, alive or dead."""
        return self._nodes.get(name)

    def is_alive(self, name: str, incarnation: int) -> bool:
        """Whether other nodes hear this incarnation, while this node does not."""
        node = self._nodes.get(name)
        if node is None:
            return name in self._members.undiallable
        return node.is_alive and node.incarnation == incarnation

    def update(self, now: Now) -> None:
        """Apply the new sightings, and the suspicions of the witnesses."""
        for name, incarnation, at_ms in self._sightings.fresh(now):
            node = self._nodes.get(name)
            if node is not None and at_ms <= node.sighted_ms:
                continue
            if node is not None and node.is_alive:
                node.incarnation, node.sighted_ms = incarnation, at_ms
            elif self._is_missed_here(name, at_ms):
                self._nodes[name] = IndirectNode(incarnation, now.mono_ms, at_ms)
        for name, node in list(self._nodes.items()):
            member = self._members.get(name)
            if member is not None and member.last_heard_ms >= node.sighted_ms:
                del self._nodes[name]
            elif node.is_alive and self._is_dead(name, node.incarnation, now):
                node.is_alive = False
        alive = {name for name, node in self._nodes.items() if node.is_alive}
        members = self._members
        if alive or members.undiallable or members.heard_by_others:
            members.on_sighted(alive)

    def _is_missed_here(self, name: str, at_ms: int) -> bool:
        """Whether a heartbeat that another node received at ``at_ms`` shows a broken link. The last
        heartbeats of a killed member do not, although they may have reached only some nodes."""
        settings = self._settings
        member = self._members.get(name)
        if member is None:
            return name != settings.name
        return member.state is not ALIVE and at_ms - member.last_heard_ms >= settings.dead_after_ms
