"""Keeps two car parks apart that were founded separately and are both equipped.

A car park is *equipped* if its record has a device, a token or an account. A merge cannot be
undone, and would replace relays and grant access. So a common cookie is not enough: the nodes
refuse each other's hellos, and both warn, until an operator runs `join` on one of them.

Every hello names the equipped lot that its sender has, or is about to receive from a member. So a
blank node joins only one of two such lots, and cannot carry the events of one to the other. A node
that has accepted the other lot after `join` names that lot too, so all other nodes accept it.
"""

from typing import Final

from parkingd.core.lot.access import Access
from parkingd.core.lot.devices import Devices
from parkingd.core.lot.metadata import LotMetadata, founder_of
from parkingd.core.time.ids import Now, ReplicaId
from parkingd.protocol.api.facts import LinkFailure
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.cluster.membership.candidates import Candidates
from parkingd.protocol.cluster.membership.outdated_nodes import EXPIRY_MS
from parkingd.protocol.context.node_context import NodeContext, from_wire
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import HELLO_PEERS_MAX
from parkingd.protocol.wire.messages import Hello, Sender

PERMISSION_MS: Final = 60_000
"""`join` permits a merge for this long. Later, another machine may have the address."""


class OtherCarParks:
    """The nodes of other equipped lots from which a hello has arrived recently."""

    def __init__(self, shared: NodeContext, table: Candidates) -> None:
        self._shared = shared
        self._table = table
        self._heard: dict[ReplicaId, tuple[str, Address, int]] = {}
        """Replica id -> its name, its address, and the monotonic time of its last hello."""
        self._permitted_until_ms: dict[Address, int] = {}

    def __contains__(self, replica: ReplicaId) -> bool:
        return replica in self._heard

    def equipped_lot(self) -> bytes | None:
        """The equipped lot that this node is about to receive, or else the one that it has."""
        shared, state = self._shared, self._shared.replica.state
        if shared.is_strong:  # Two lots of this mode never merge.
            return None
        of_members = [it.equipped_lot for it in shared.members.alive() if it.equipped_lot]
        awaited = [lot for lot in of_members if not state.context.upto(founder_of(lot))]
        founding = state.metadata.founding()
        own = [founding.lot] if founding is not None and _is_equipped(state.metadata) else []
        return next(iter([*awaited, *own, *of_members]), None)

    def permit(self, address: Address, now: Now) -> None:
        """Accept the car park of the node at this address, because an operator has run `join`."""
        self._permitted_until_ms[address] = now.mono_ms + PERMISSION_MS

    def is_other(self, sender: Sender, hello: Hello) -> bool:
        """Whether the sender has another equipped lot, and no merge of the two has begun. A merge
        that was interrupted has left events of one side at the other, and must be finished."""
        own, theirs = self.equipped_lot(), hello.equipped_lot
        if own is None or theirs is None or own == theirs:
            return False
        replica = self._shared.replica
        here, there = replica.state.context, from_wire(hello.context)
        is_known_here = any(map(here.highest, (sender.replica, founder_of(theirs))))
        is_known_there = any(map(there.highest, (replica.id, founder_of(own))))
        return not (is_known_here or is_known_there)

    def is_permitted(self, address: Address, now: Now) -> bool:
        """Whether an operator has just run `join` with this address."""
        return now.mono_ms < self._permitted_until_ms.get(address, 0)

    def refuse(self, sender: Sender, address: Address, now: Now) -> None:
        """Record that the sender is no member. `discover` and a warning show the reason."""
        self._table.mark(address, LinkFailure.OTHER_CAR_PARK.value, "it has another car park")
        if sender.replica in self._heard or len(self._heard) < HELLO_PEERS_MAX:
            self._heard[sender.replica] = sender.name, address, now.mono_ms
        self.tick(now)

    def tick(self, now: Now) -> None:
        """Update the warnings. A warning ends when its node is silent, or has become a member."""
        if not self._heard:
            return
        members = {it.replica for it in self._shared.members.alive()}
        self._heard = {
            replica: (name, address, at_ms)
            for replica, (name, address, at_ms) in self._heard.items()
            if now.mono_ms - at_ms < EXPIRY_MS and replica not in members
        }
        warnings = tuple(
            WarningKind.LOT_MISMATCH.of(name=name, address=str(address))
            for name, address, _ in self._heard.values()
        )
        self._shared.warnings.replace((WarningKind.LOT_MISMATCH,), warnings)


def _is_equipped(metadata: LotMetadata) -> bool:
    return metadata.devices != Devices() or bool(Access(metadata.access).grants)
