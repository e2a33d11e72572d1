"""Reads the seals that version 0.1.0 wrote when it forgot a replica.

A seal lists the events of that replica which exist. Every other dot of it is *void*: its event was
lost with the replica's disk, and never arrives. No later version writes a seal, but their data
directories may hold one.
"""

from collections.abc import Iterable, Mapping

from parkingd.core.events.kinds import Seal
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import Dot, ReplicaId


def apply_seal(seal: Seal, context: CausalContext, early: dict[Dot, None]) -> None:
    """Treat the void dots of a sealed replica as received, and remove them from ``early``."""
    first = seal.upto + 1
    for start, last in seal.intervals:
        context.add_span(seal.replica, first, start - 1)
        first = last + 1
    for origin, seq in list(early):
        if origin == seal.replica and not _exists(seal, seq):
            del early[origin, seq]


def without_void(dots: Iterable[Dot], seals: Mapping[ReplicaId, Seal]) -> list[Dot]:
    """Select the dots that none of these seals declares void."""
    return [
        (origin, seq) for origin, seq in dots if origin not in seals or _exists(seals[origin], seq)
    ]


def _exists(seal: Seal, seq: int) -> bool:
    """Whether the event of the sealed replica with this seq exists."""
    return seq <= seal.upto or any(first <= seq <= last for first, last in seal.intervals)
