"""How many log events and tombstones are kept, and which members have yet to store them.

Garbage collection waits until the durable vector of every replica in the roster covers an event:
see `core.lot.roster`. These figures come from the same vectors. A replica that has not reported its
vector to this process holds back everything.
"""

from collections.abc import Callable, Mapping

from parkingd.carpark.api.replica_outcomes import TOMBSTONES_COUNTED_MAX, Retained
from parkingd.core.cars.stay_table import find_by_dot
from parkingd.core.cars.stays import Stays
from parkingd.core.time.ids import ReplicaId
from parkingd.protocol.replica.replica import Replica


def retained_log(replica: Replica) -> Retained:
    """How many events the replication log keeps, and which members have yet to store them."""
    log, context = replica.log, replica.state.context
    origins = log.origins()

    def count_after(durable: Mapping[ReplicaId, int]) -> int:
        count = 0
        for origin in origins:
            covered = min(durable.get(origin, 0), context.highest(origin))
            gaps = context.gaps(origin)
            absent = sum(min(last, covered) - first + 1 for first, last in gaps if first <= covered)
            kept_and_covered = max(0, covered - log.floor(origin) - absent)
            count += max(0, log.size(origin) - kept_and_covered)
        return count

    return Retained(log.count, _waits_for(replica, count_after))


def retained_tombstones(replica: Replica) -> Retained:
    """How many tombstones are kept, and which members have yet to store them."""
    stays = replica.state.stays
    return Retained(
        stays.tombstone_count, _waits_for(replica, lambda it: _tombstones_after(stays, it))
    )


def _waits_for(
    replica: Replica, count_after: Callable[[Mapping[ReplicaId, int]], int]
) -> tuple[tuple[str, int], ...]:
    """(name, number of missing items) for each member whose disk may lack something.
    ``count_after`` computes that number from the version vector of the member's disk."""
    state = replica.state
    roster = state.roster.members(state.context.vector, state.metadata.released)
    counts = {
        state.metadata.name_of(member): count_after(state.roster.durable.get(member, {}))
        for member in roster
    }
    return tuple((name, count) for name, count in sorted(counts.items()) if count)


def _tombstones_after(stays: Stays, durable: Mapping[ReplicaId, int]) -> int:
    """The number of tombstones that this version vector does not cover, up to
    `TOMBSTONES_COUNTED_MAX`. The newest are checked first, because few of them have been replaced
    by a later exit."""
    count = 0
    for origin, order in stays.tombstone_order.items():
        for seq, plate in reversed(order):
            if seq <= durable.get(origin, 0) or count == TOMBSTONES_COUNTED_MAX:
                break
            if find_by_dot(stays.tombstones_of(plate), (origin, seq)) is not None:
                count += 1
    return count
