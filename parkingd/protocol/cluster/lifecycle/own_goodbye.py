"""Records this node's goodbye when it leaves, and withdraws it when the node is back.

With its goodbye a node hands its share of the free spaces to the members that stay. It has none
until `fair_shares` has obtained a new one. See `core.lot.goodbyes` for the register.
"""

from collections.abc import Callable

from parkingd.core.lot.goodbyes import goodbye_setting
from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext


class OwnGoodbye:
    """Keeps this node's goodbye in the replicated state up to date."""

    def __init__(self, shared: NodeContext, may_mint: Callable[[Now], bool]) -> None:
        """Find out whether this process starts without a share of the free spaces. ``may_mint``
        must be false while the node is leaving."""
        self._shared = shared
        self._may_mint = may_mint
        self.is_in_force = shared.settings.name in shared.goodbyes()
        """Whether this process still lacks a share of the free spaces: it started after a goodbye,
        or it joined a member that has no share."""

    def await_share(self) -> None:
        """Record that this process has no share, even without a recorded goodbye."""
        self.is_in_force = True

    def on_share_obtained(self) -> None:
        """Record that this process has a share. The next `tick` withdraws the goodbye."""
        self.is_in_force = False

    def record(self, now: Now) -> None:
        """Record the goodbye, if some member stays. The last node to leave keeps its share of the
        free spaces, because an observer may be out of reach when that node returns."""
        shared = self._shared
        is_any_staying = any(not member.leaving for member in shared.peers_on_site())
        if shared.settings.ephemeral or not is_any_staying:
            return
        body = goodbye_setting(shared.replica_id, shared.incarnation)
        shared.replica.mint(body, shared.event_time_ms(now))

    def tick(self, now: Now) -> None:
        """Withdraw a goodbye that is no longer in force. Call this once a second."""
        shared = self._shared
        if self.is_in_force or not self._may_mint(now):
            return
        goodbye = shared.goodbyes().get(shared.settings.name)
        if goodbye is not None:
            shared.replica.mint(goodbye_setting(goodbye.replica, None), shared.event_time_ms(now))
