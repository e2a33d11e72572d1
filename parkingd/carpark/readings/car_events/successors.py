"""Merges of two requests into one car, and the cycles that concurrent merges can form.

A node merges a request into another for a second reading, for simultaneous readings, and for an
entry that replaces a stay. It *closes* the first request: a removal names the request's id, which
ends every stay of that request. The other request is the *successor*, whose stay represents the car
from then on. Nodes that lack each other's events may choose opposite successors. Then every request
is closed, although the car has not left.

So the removal of a merge names its successor, in a note: see `removals.merge`.
"""

from parkingd.core.cars.stays import Stays
from parkingd.core.events.records import (
    NOTE_PREFIX,
    Tombstone,
    dot_of,
    effect_dot,
    is_corrected,
    is_of_removal,
)
from parkingd.protocol.values import removals


def merge_cycle(stays: Stays, plate: str) -> list[bytes]:
    """The requests of this car whose stays were ended only by being merged into each other, in a
    cycle. The target of a merge (its successor) comes first. An exit, a correction or any other
    removal of a successor breaks the cycle."""
    closers = _closers(stays, plate)
    successors = _successors(stays, closers)
    merged: dict[bytes | None, list[bytes]] = {}
    for request, tombstones in closers.items():
        is_ended = len(tombstones) < stays.closing_count(request) or any(
            map(is_corrected, stays.stays_of_cause(request))
        )
        for tombstone in tombstones:
            merged.setdefault(None if is_ended else successors.get(tombstone), []).append(request)
    ended = merged.pop(None, [])
    for request in ended:
        ended.extend(merged.pop(request, ()))
    return sorted(closers.keys() - set(ended), key=lambda it: (it not in merged, it))


def _closers(stays: Stays, plate: str) -> dict[bytes, list[Tombstone]]:
    """For each request id of this car, the removals that end the stays of that request. A second
    reading may have a look-alike plate, so the search includes the plates under which other nodes
    have recorded these requests."""
    closers: dict[bytes, list[Tombstone]] = {}
    plates = [stays.slot_key(plate)]
    for each in plates:
        for tombstone in filter(is_of_removal, stays.tombstones_of(each)):
            for request in (it for it in tombstone.causes if not it.startswith(NOTE_PREFIX)):
                closers.setdefault(request, []).append(tombstone)
                others = (stays.slot_key(it.plate) for it in stays.stays_of_cause(request))
                plates.extend(it for it in others if it not in plates)
    return closers


def _successors(stays: Stays, closers: dict[bytes, list[Tombstone]]) -> dict[Tombstone, bytes]:
    """For each removal that merges a request into one of the requests in ``closers``: that target
    request (the successor).

    If a stored removal does not name its successor, the successor is inferred:

    - If an entry has replaced a stay, that entry is the event just before the removal.
    - A second reading belongs to the stay that the same request has replaced at another node.
    """
    names = {removals.successor_note(it): it for it in closers}
    entries = {dot_of(stay): it for it in closers for stay in stays.stays_of_cause(it)}
    successors: dict[Tombstone, bytes] = {}
    replaced: dict[bytes, bytes] = {}
    second_readings: dict[Tombstone, bytes] = {}
    for request, tombstones in closers.items():
        effect = stays.requests.get(request)
        for tombstone in tombstones:
            if (note := removals.note_of(tombstone)) is not None:
                successor = names.get(note)
            else:
                successor = entries.get(removals.replacing_entry(tombstone))
                if effect and effect_dot(effect) == dot_of(tombstone):
                    second_readings[tombstone] = request
            if successor is not None and successor not in tombstone.causes:
                successors[tombstone], replaced[successor] = successor, request
    return successors | {
        tombstone: replaced[it] for tombstone, it in second_readings.items() if it in replaced
    }
