"""Finds the exits that were recorded as unmatched, and whose entries have arrived since.

An exit stores whether its node knew a stay of the plate. In a partition, the entry may be on the
other side. After the merge, that stay belongs to the first exit of its plate that follows it,
unless a removal came first, or another exit has matched it.

Nothing is stored for this. The stay is either still in the table, hidden by the exit's tombstone,
or a later tombstone names its request, whose effect has the time of the entry.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from parkingd.core.cars.stays import Stays
from parkingd.core.events.records import (
    VERB_ENTER,
    VERB_EXIT,
    VERB_IMPORT,
    VERB_TRACK,
    RequestEffect,
    Tombstone,
    is_of_removal,
    tombstone_time,
)
from parkingd.core.time.hybrid import from_ms, physical_ms
from parkingd.core.time.ids import HYBRID_MAX, HybridTime, ReplicaId

SAME_EXIT: Final = from_ms(10_000)
"""Two nodes that record an exit of one plate at one gate within this time have seen the same car,
because the camera reaches both sides of the partition."""


class _Exit(NamedTuple):
    time: HybridTime
    origin: ReplicaId
    gate: int
    since_ms: int | None
    """When the stay began that it matched; None if it matched none."""


def late_matches(stays: Stays, unmatched: Iterable[RequestEffect]) -> set[RequestEffect]:
    """Those of these unmatched exits that have a stay after all. If any of their plates has had a
    stay, this scans the remembered requests once."""
    effects = list(unmatched)
    spans = {plate: list(_spans(stays, plate)) for plate in {it.plate for it in effects}}
    exits = _exits_of(stays, [plate for plate in spans if spans[plate]])
    with_stay = {
        plate: _with_stay(sorted(exits[plate], key=_time), spans[plate]) for plate in exits
    }
    return {it for it in effects if _is_among(_exit_of(it), with_stay.get(it.plate, []))}


def _spans(stays: Stays, plate: str) -> Iterator[tuple[HybridTime, HybridTime]]:
    """When each known stay of this plate began, and when an event first named it as ended."""
    for stay in stays.open_after(stays.stays_of(plate), 0):
        yield stay.time, HYBRID_MAX
    latest_first = sorted(stays.tombstones_of(plate), key=tombstone_time, reverse=True)
    ends = {request: tombstone_time(it) for it in latest_first for request in it.causes}
    for request, end in ends.items():
        effect = stays.request_effect(request)
        if effect is not None and effect.verb in (VERB_TRACK, VERB_ENTER, VERB_IMPORT):
            yield effect.time, end


def _exits_of(stays: Stays, plates: list[str]) -> dict[str, set[_Exit]]:
    """The exits of these plates. An old exit has only its tombstone, and one that a later exit has
    replaced has only its request effect."""
    exits: dict[str, set[_Exit]] = {plate: set() for plate in plates}
    for plate in plates:
        for tombstone in stays.tombstones_of(plate):
            if not is_of_removal(tombstone):
                exits[plate].add(_exit_of(tombstone))
    if exits:
        for effect in stays.requests.values():
            if effect.verb == VERB_EXIT and effect.plate in exits:
                exits[effect.plate].add(_exit_of(effect))
    return exits


def _with_stay(exits: list[_Exit], spans: list[tuple[HybridTime, HybridTime]]) -> list[_Exit]:
    """Those of one plate's exits, given in time order, that have ended a stay."""
    found = [it for it in exits if it.since_ms is not None]
    matched_ms = {it.since_ms for it in found}
    for start, end in spans:
        first = bisect_left(exits, start, key=_time)
        if first < len(exits) and exits[first].time < end and physical_ms(start) not in matched_ms:
            found.append(exits[first])
    return sorted(found, key=_time)


def _is_among(exit_: _Exit, exits: list[_Exit]) -> bool:
    """Whether these exits, given in time order, include this one or another node's record of it."""
    first = bisect_left(exits, exit_.time - SAME_EXIT, key=_time)
    end = bisect_right(exits, exit_.time + SAME_EXIT, key=_time)
    return any(
        it == exit_ or (it.origin != exit_.origin and it.gate == exit_.gate)
        for it in exits[first:end]
    )


def _exit_of(trace: Tombstone | RequestEffect) -> _Exit:
    return _Exit(trace.time, trace.origin, trace.gate, trace.since)


def _time(exit_: _Exit) -> HybridTime:
    return exit_.time
