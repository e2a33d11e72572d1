"""Records this node's feature level in the lot metadata: see `core.lot.levels`."""

from collections.abc import Callable

from parkingd.core.count.inherited_rules import lacks_horizon
from parkingd.core.events.kinds import Setting
from parkingd.core.lot.levels import LEVEL, LEVEL_OF_HORIZON, level_key, registered_level
from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext


class OwnLevel:
    """Keeps the level register of this node's replica id up to date."""

    def __init__(self, shared: NodeContext, may_mint: Callable[[Now], bool]) -> None:
        self._shared = shared
        self._may_mint = may_mint

    def tick(self, now: Now) -> None:
        """Write the register if it is missing or wrong. Call this once a second."""
        shared, metadata = self._shared, self._shared.replica.state.metadata
        recorded = registered_level(metadata, shared.replica_id)
        if recorded == LEVEL_OF_HORIZON and lacks_horizon(metadata):
            return  # `needs_migration` reads the old level until the lot has a horizon.
        if recorded != LEVEL and self._may_mint(now):
            body = Setting(level_key(shared.replica_id), LEVEL, None)
            shared.replica.mint(body, shared.event_time_ms(now))
