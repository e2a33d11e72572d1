"""Garbage collection of tombstones: which are old, and what each still hides.

A tombstone may be dropped only when `hidden_by` finds nothing; otherwise a car that has left would
reappear. `protocol.replication.tombstone_collector` decides when tombstones lose their request ids,
and when they are dropped.
"""

from bisect import bisect_left

from parkingd.core.cars.stay_table import find_by_dot
from parkingd.core.cars.stays import Stays
from parkingd.core.events.records import (
    Tombstone,
    is_corrected,
    is_of_removal,
    stay_cause,
    stay_rank,
    tombstone_time,
)
from parkingd.core.time.ids import HYBRID_MAX, Dot, HybridTime, ReplicaId


def oldest_tombstones(
    stays: Stays, before: HybridTime, limit: int, latest: HybridTime = HYBRID_MAX
) -> list[Tombstone]:
    """At most ``limit`` tombstones older than ``before``, the oldest first.

    An origin normally creates its tombstones in time order, so its scan ends at the first tombstone
    that is too young. A tombstone later than ``latest``, the current time, was dated by a wrong
    clock. Such a tombstone is skipped, because older tombstones may follow it.
    """
    found: list[Tombstone] = []
    skipped = 0
    for origin, order in stays.tombstone_order.items():
        stale: set[int] = set()
        enough = len(found) + limit
        for index, (seq, plate) in enumerate(order):
            tombstone = find_by_dot(stays.tombstones_of(plate), (origin, seq))
            if tombstone is None:
                stale.add(index)  # It was dropped, or a later exit of that plate covered it.
            elif tombstone_time(tombstone) > latest and skipped < limit:
                skipped += 1
            elif tombstone_time(tombstone) >= before or len(found) >= enough:
                break
            else:
                found.append(tombstone)
        if stale:
            end = max(stale) + 1
            order[:end] = [it for index, it in enumerate(order[:end]) if index not in stale]
    return sorted(found, key=tombstone_time)[:limit]


def tombstones_of_origin(
    stays: Stays, origin: ReplicaId, after: int, upto: int, limit: int
) -> list[Tombstone]:
    """At most ``limit`` tombstones of this origin with ``after`` < seq <= ``upto``."""
    found: list[Tombstone] = []
    order = stays.tombstone_order.get(origin, [])
    for index in range(bisect_left(order, (after + 1, "")), len(order)):
        seq, plate = order[index]
        if seq > upto or len(found) == limit:
            break
        tombstone = find_by_dot(stays.tombstones_of(plate), (origin, seq))
        if tombstone is not None:
            found.append(tombstone)
    return found


def hidden_by(stays: Stays, tombstone: Tombstone) -> dict[str, list[Dot]]:
    """The dots of the stays that this tombstone hides, by plate. The result includes
    the stays that would represent the same car if the hidden ones were removed."""
    hidden: dict[str, dict[Dot, None]] = {}
    for stay in stays.stays_of(tombstone.plate):
        if stay.time <= tombstone.time:
            for peer in stays.stays_of_cause(stay_cause(stay)):
                is_twin = stays.have_same_plate(peer, stay) and not is_corrected(peer)
                if is_twin or stay_rank(peer) <= stay_rank(stay):
                    hidden.setdefault(peer.plate, {})[peer.origin, peer.seq] = None
    for cause in tombstone.causes:
        for stay in stays.stays_of_cause(cause):
            if not is_of_removal(tombstone) or not is_corrected(stay):
                hidden.setdefault(stay.plate, {})[stay.origin, stay.seq] = None
    return {plate: list(dots) for plate, dots in hidden.items()}
