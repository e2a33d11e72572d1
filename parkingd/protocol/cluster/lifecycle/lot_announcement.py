"""Tells the members when this node has a new lot, and again when its founding is on disk."""

from parkingd.core.time.ids import Now
from parkingd.protocol.cluster.gates.ownership import GateOwnership
from parkingd.protocol.cluster.membership.peering import Peering
from parkingd.protocol.context.node_context import NodeContext


class LotAnnouncement:
    """Remembers what the members were last told about this node's lot."""

    def __init__(self, shared: NodeContext, peering: Peering, gates: GateOwnership) -> None:
        self._shared = shared
        self._peering = peering
        self._gates = gates
        self._announced = self._shown()

    def send_if_changed(self, now: Now) -> None:
        """Send a hello to the live members, which may have connected before this node had a lot."""
        lot, is_founding_announced = self._announced
        replica = self._shared.replica
        if is_founding_announced and lot is not None and lot is replica.lot:
            # The founding is on disk and stays there, unless an aborted snapshot removed it.
            is_current = replica.state.metadata.founding() is not None
        else:
            is_current = self._announced == self._shown()
        if is_current:
            return
        self._announced = self._shown()
        self._gates.check_soon()
        for member in self._shared.members.alive():
            self._peering.send_hello(member.address, now)

    def _shown(self) -> tuple[bytes | None, bool]:
        """The lot that this node's hellos name, and whether its founding is on disk."""
        shown_lot, replica = self._shared.shown_lot, self._shared.replica
        return shown_lot, replica.lot is not None and self._shared.disk.is_founding_durable
