"""Garbage collection of exit marks (tombstones): which are old, and what each still hides.

A mark may be dropped only when `hidden_by` finds nothing; otherwise a car that has left would
reappear. `protocol.replication.exit_marks` decides when marks lose their request ids, and when they
are dropped.
"""

from __future__ import annotations

from bisect import bisect_left

from parkingd.core.cars.stay_table import find_by_dot
from parkingd.core.cars.stays import Stays, is_corrected, stay_rank
from parkingd.core.events.records import (
    CAUSES,
    ORIGIN,
    PLATE,
    SEQ,
    TIME,
    Mark,
    is_of_removal,
    marked_at,
    stay_cause,
)
from parkingd.core.time.ids import HYBRID_MAX, Dot, HybridTime, ReplicaId


def oldest_marks(
    stays: Stays, before: HybridTime, limit: int, latest: HybridTime = HYBRID_MAX
) -> list[Mark]:
    """At most ``limit`` exit marks (tombstones) older than ``before``, the oldest first.

    An origin normally creates its marks in time order, so its scan ends at the first mark that is
    too young. A mark later than ``latest``, the current time, was dated by a wrong clock. Such a
    mark is skipped, because older marks may follow it.
    """
    old_marks: list[Mark] = []
    skipped = 0
    for origin, order in stays.mark_order.items():
        stale: set[int] = set()
        enough = len(old_marks) + limit
        for index, (seq, plate) in enumerate(order):
            mark = find_by_dot(stays.marks_of(plate), (origin, seq))
            if mark is None:
                stale.add(index)  # It was dropped, or a later exit of that plate covered it.
            elif marked_at(mark) > latest and skipped < limit:
                skipped += 1
            elif marked_at(mark) >= before or len(old_marks) >= enough:
                break
            else:
                old_marks.append(mark)
        if stale:
            end = max(stale) + 1
            order[:end] = [it for index, it in enumerate(order[:end]) if index not in stale]
    return sorted(old_marks, key=marked_at)[:limit]


def marks_of_origin(
    stays: Stays, origin: ReplicaId, after: int, upto: int, limit: int
) -> list[Mark]:
    """At most ``limit`` exit marks (tombstones) of this origin with ``after`` < seq <= ``upto``."""
    found: list[Mark] = []
    order = stays.mark_order.get(origin, [])
    for index in range(bisect_left(order, (after + 1, "")), len(order)):
        seq, plate = order[index]
        if seq > upto or len(found) == limit:
            break
        mark = find_by_dot(stays.marks_of(plate), (origin, seq))
        if mark is not None:
            found.append(mark)
    return found


def hidden_by(stays: Stays, mark: Mark) -> dict[str, list[Dot]]:
    """The dots of the stays that this exit mark (tombstone) hides, by plate. The result includes
    the stays that would represent the same car if the hidden ones were removed."""
    hidden: dict[str, dict[Dot, None]] = {}
    for stay in stays.stays_of(mark[PLATE]):
        if stay[TIME] <= mark[TIME]:
            for peer in stays.stays_of_cause(stay_cause(stay)):
                is_twin = stays.have_same_plate(peer, stay) and not is_corrected(peer)
                if is_twin or stay_rank(peer) <= stay_rank(stay):
                    hidden.setdefault(peer[PLATE], {})[peer[ORIGIN], peer[SEQ]] = None
    for cause in mark[CAUSES]:
        for stay in stays.stays_of_cause(cause):
            if not is_of_removal(mark) or not is_corrected(stay):
                hidden.setdefault(stay[PLATE], {})[stay[ORIGIN], stay[SEQ]] = None
    return {plate: list(dots) for plate, dots in hidden.items()}
