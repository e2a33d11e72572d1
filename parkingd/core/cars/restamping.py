"""Restamping: recording an entry or an exit again, to correct the time that a wrong clock gave it.

The new event covers the old one, so every node converges on the new time in either order of
arrival. The cause and the request id stay the same: clients see the same car, and a retried request
gets the same answer as before.
"""

from parkingd.core.cars.stay_table import StayTable
from parkingd.core.events.kinds import FLAG_IMPORTED, FLAG_REDATED, MATCHED_NONE, Enter, Exit
from parkingd.core.events.records import Stay, Tombstone, dot_of, stay_cause
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import HybridTime, dot_cause


def restamped_exit(tombstone: Tombstone, moved_ms: int = 0) -> Exit:
    """The body of the event that restamps this exit. ``moved_ms`` is added to the recorded
    beginning of the stay that the exit ended."""
    dot, request, since = dot_of(tombstone), tombstone.request, tombstone.since
    if request is None and tombstone.matched == MATCHED_NONE:
        request = dot_cause(dot)  # Under this id the exit is listed as unmatched.
    if since is not None:
        since = max(0, since + moved_ms)
    plate, gate, causes = tombstone.plate, tombstone.gate, tombstone.causes
    return Exit(plate, gate, request, (dot,), causes, tombstone.matched, since, None, FLAG_REDATED)


def restamped_entry(stay: Stay, moved_ms: int = 0) -> Enter:
    """The body of the event that restamps this entry. ``moved_ms`` is added to the stay's explicit
    ``since``, unless the stay was imported: then that time came from the file."""
    raw, since, flags, later = stay.extra
    if since is not None and not flags & FLAG_IMPORTED:
        since = max(0, since + moved_ms)
    covers = (dot_of(stay),)
    flags |= FLAG_REDATED
    return Enter(stay.plate, stay.gate, stay_cause(stay), covers, raw, since, flags, later)


def next_visit(stays: StayTable, tombstone: Tombstone, latest: HybridTime) -> HybridTime | None:
    """When the car came back after the exit of ``tombstone``, whose true time is unknown; None if
    the car did not come back.

    The result is the time of the plate's latest entry that meets three conditions:
      - The exit does not name the entry's request.
      - The entry is later than the start of the stay that the exit ended.
      - The entry is not in the future, that is, not after ``latest``.
    """
    began = from_ms(tombstone.since or 0)
    earliest = began if began <= latest else 0
    known = stays.stays_of(tombstone.plate)
    times = (stay.time for stay in known if stay_cause(stay) not in tombstone.causes)
    return max((time for time in times if earliest < time <= latest), default=None)
