"""Messages that only earlier releases send."""

from __future__ import annotations

from parkingd.core.time.ids import ReplicaId
from parkingd.protocol.wire.messages import REFUSED_FENCED, ContextWire, Refused


def forgotten_refusal(replica: ReplicaId, held: ContextWire) -> Refused:
    """The refusal for a replica that was decommissioned. It contains the replica id, because it may
    arrive when the receiver already has a new id."""
    return Refused(REFUSED_FENCED, f"{replica:016x}", held)
