"""The tokens and accounts that one node accepts, and the parts that keep them."""

from collections.abc import Callable
from typing import Final

from parkingd.carpark.access.audit_lines import ActionAudit
from parkingd.carpark.access.carried_removals import CarriedRemovals
from parkingd.carpark.access.changes import AccessChanges
from parkingd.carpark.access.confirmation import CredentialConfirmation
from parkingd.carpark.access.revocations import Revocations
from parkingd.core.lot.access import NO_ACCESS, Access
from parkingd.core.time.ids import Now
from parkingd.protocol.cluster.membership.peering import Peering
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.replication.replication import Replication
from parkingd.protocol.replication.snapshots import SnapshotReceiver

FETCH_MS: Final = 5_000
"""The pause after the first request for lost secrets. It doubles, as every node may lack them."""


class AccessControl:
    """Provides the current tokens and accounts. It creates the other parts of this package, and
    drives their timers."""

    def __init__(
        self,
        shared: NodeContext,
        peering: Peering,
        replication: Replication,
        snapshots: SnapshotReceiver,
        may_mint: Callable[[Now], bool],
        is_ready: Callable[[], bool],
    ) -> None:
        self._shared = shared
        self._snapshots = snapshots
        self._is_ready = is_ready
        self._was_ready = False
        self.confirmation = CredentialConfirmation(shared, peering)
        self.changes = AccessChanges(shared, self.confirmation)
        self.revocations = Revocations(shared, replication)
        self.actions = ActionAudit(shared, may_mint)
        self._carried = CarriedRemovals(shared, may_mint)
        self._current: tuple[object, Access] = (None, NO_ACCESS)
        """A cache: its inputs, and the result of `current`."""
        self._fetch_ms, self._fetch_pause_ms = 0, FETCH_MS

    def current(self) -> Access:
        """The tokens and accounts that this node accepts. They are unconfirmed until the node has
        caught up after its start, because a removal may be among the events that it lacks."""
        metadata = self._shared.replica.state.metadata
        if not metadata.access:
            return NO_ACCESS
        self._was_ready = self._was_ready or self._is_ready()
        is_confirmed = self._was_ready and not self.confirmation.mark
        inputs = (metadata, metadata.access_changed, is_confirmed)
        cached_inputs, access = self._current
        if inputs != cached_inputs:
            access = Access(self._carried.applied_to(metadata.access), is_confirmed=is_confirmed)
            self._current = (inputs, access)
        return access

    def housekeep(self, now: Now) -> None:
        """Do the work that can wait for a second."""
        self._carried.tick(now)
        self.confirmation.tick(now)
        self.actions.tick(now)
        if now.mono_ms >= self._fetch_ms and self.current().lacks_secrets:
            self._fetch_secrets(now)

    def _fetch_secrets(self, now: Now) -> None:
        """Request a snapshot from a random member, to recover the token digests and passwords that
        an older version has dropped here."""
        peers = self._shared.peers_in_lot()
        if peers:
            self._snapshots.request(self._shared.rng.choice(peers), now)
            self._fetch_ms = now.mono_ms + self._fetch_pause_ms
            self._fetch_pause_ms *= 2
