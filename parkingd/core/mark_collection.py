"""Garbage collection of exit marks (tombstones): which are old, and what each still hides.

A mark may be dropped only when `hidden_by` finds nothing; otherwise a car that has left would
reappear. `protocol.replication.exit_marks` decides when marks are thinned and dropped.
"""

from __future__ import annotations

from bisect import bisect_left

from parkingd.core.ids import HYBRID_MAX, Dot, HybridTime, ReplicaId
from parkingd.core.records import (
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
from parkingd.core.stay_table import find_by_dot
from parkingd.core.stays import Stays, is_corrected, stay_rank


def oldest_marks(
    stays: Stays, before: HybridTime, most: int, latest: HybridTime = HYBRID_MAX
) -> list[Mark]:
    """At most ``most`` marks older than ``before``, the oldest first.

    An origin makes its marks in the order of time, unless its clock was wrong: marks later than
    ``latest``, which is now, are passed over.
    """
    found: list[Mark] = []
    passed = 0
    for origin, order in stays.mark_order.items():
        gone = 0
        enough = len(found) + most
        for place, (seq, plate) in enumerate(order):
            mark = find_by_dot(stays.marks_of(plate), (origin, seq))
            if mark is None:
                gone += place == gone  # A later exit of that plate covered it.
            elif marked_at(mark) > latest and passed < most:
                passed += 1
            elif marked_at(mark) >= before or len(found) >= enough:
                break
            else:
                found.append(mark)
        if gone:
            del order[:gone]
    return sorted(found, key=marked_at)[:most]


def marks_made(stays: Stays, origin: ReplicaId, after: int, upto: int, most: int) -> list[Mark]:
    """At most ``most`` marks that this origin made after one seq and up to another."""
    found: list[Mark] = []
    order = stays.mark_order.get(origin, [])
    for place in range(bisect_left(order, (after + 1, "")), len(order)):
        seq, plate = order[place]
        if seq > upto or len(found) == most:
            break
        mark = find_by_dot(stays.marks_of(plate), (origin, seq))
        if mark is not None:
            found.append(mark)
    return found


def hidden_by(stays: Stays, mark: Mark) -> dict[str, list[Dot]]:
    """The stays that this mark hides, by plate, and those that would represent their car if the
    hidden one were gone."""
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
