"""Keeps the causal context small enough to fit a message, and to be read back from disk."""

from collections.abc import Collection

from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import ReplicaId
from parkingd.protocol.values.limits import INTERVALS_MAX, INTERVALS_TOTAL_MAX, ORIGINS_MAX


def exceeds_gap_limit(context: CausalContext, origin: ReplicaId, seq: int) -> bool:
    """Whether this event would give the context too many gaps.

    A refused event is sent again when the gaps below it have been filled.
    """
    if seq == 1 or context.contains(origin, seq - 1):
        return False
    is_full = sum(map(len, context.intervals.values())) >= INTERVALS_TOTAL_MAX
    return is_full or len(context.intervals.get(origin, ())) >= INTERVALS_MAX


def has_room_for(context: CausalContext, origins: Collection[ReplicaId]) -> bool:
    """Whether the context may take events of these replicas."""
    vector = context.vector
    if len(vector) + len(origins) <= ORIGINS_MAX:
        return True
    added = sum(1 for origin in origins if origin not in vector)
    return not added or len(vector) + added <= ORIGINS_MAX
