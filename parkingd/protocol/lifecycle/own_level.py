"""Publishes this node's protocol level, and corrects the levels of downgraded members.

`core/lot/levels` defines levels. Version 0.1.0 does not know them. When it runs on the data
directory of a later version, the lot metadata still has the later level, so the members that
receive its hello correct it. The node writes its own level again after an upgrade.
"""

from __future__ import annotations

from collections.abc import Callable

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.levels import LEVEL, level_key, level_of, registered_level
from parkingd.core.time.ids import Now, ReplicaId
from parkingd.protocol.node_context import NodeContext


def are_levels_awaited(shared: NodeContext) -> bool:
    """Whether a node has just joined whose level is not known yet."""
    return None in shared.levels()


class OwnLevel:
    """Keeps the levels in the lot metadata up to date."""

    def __init__(self, shared: NodeContext, may_mint: Callable[[Now], bool], now: Now) -> None:
        shared.levels_as_of_ms = now.wall_ms
        self._shared = shared
        self._may_mint = may_mint

    def tick(self, now: Now) -> None:
        """Correct the levels that are wrong in the lot metadata. Call this once a second."""
        shared = self._shared
        shared.levels_as_of_ms = now_ms = shared.clock.cluster_time_ms(now)
        if not self._may_mint(now):
            return
        metadata = shared.replica.state.metadata
        if registered_level(metadata, shared.replica_id) != LEVEL:  # Version 0.2.0 reads only that.
            self._write(shared.replica_id, LEVEL, now)
        for member in shared.peers_in_lot():
            if member.level < (level_of(metadata, member.replica, now_ms) or 0):
                self._write(member.replica, member.level, now)

    def _write(self, replica: ReplicaId, level: int, now: Now) -> None:
        body = Setting(level_key(replica), level, None)
        self._shared.replica.mint(body, self._shared.event_time_ms(now))
