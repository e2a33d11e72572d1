"""Trims the event log: an event leaves it when every disk has it, or when the log is too long."""

from parkingd.core.time.ids import Vector
from parkingd.protocol.replica.absences import is_long_after
from parkingd.protocol.replica.replica import Replica


def trim_log(replica: Replica, durable_vector: Vector, expiry_time_ms: int) -> None:
    """Drop the events that are no longer needed. ``durable_vector`` covers the events on this
    node's disk. For ``expiry_time_ms`` see `ClusterClock`."""
    state, log, settings = replica.state, replica.log, replica.settings
    if state.metadata.founding() is None:
        return  # This node is joining: its join may be only here, whatever the roster says.
    if not log.count:
        return
    covered = state.roster.covered_by_all(state.context.vector, state.metadata.released)
    for origin, upto in covered.items():
        replica.unsaved_log.trim(origin, upto)
    excess = log.count - settings.log_events_max
    if any(is_long_after(expiry_time_ms, it) for it in replica.absences.since_ms.values()):
        excess = max(excess, log.count - settings.absent_log_events_max)
    if excess > 0:  # A member that lacks these events will need a snapshot.
        largest = max(log.origins(), key=lambda origin: (log.size(origin), origin))
        oldest = log.oldest(largest)
        assert oldest is not None
        upto = min(oldest + excess - 1, durable_vector.get(largest, 0))
        replica.unsaved_log.trim(largest, upto)
