"""Rebuilds the first response to an entry or exit from the record, for a retry of its request.

No node stores a response. The effect of the request id says whether the reading was a second one,
and the stay or tombstone says what it has matched, so every node that knows the id responds alike.
The record lacks only what a node had in memory at that moment, such as the gate's previous car.
The retry of a message with a passage id shows the plate that the passage has by then.
"""

from dataclasses import replace

from parkingd.carpark.api.denials import WARNING_MISREAD_EXIT
from parkingd.carpark.api.other_plates import same_car
from parkingd.carpark.api.outcomes import Entry, Exit
from parkingd.carpark.api.reading_warnings import (
    WARNING_CORRECTED,
    WARNING_MISSED_EXIT,
    WARNING_READ_AGAIN,
    WARNING_UNKNOWN_GATE,
    WARNING_UNMATCHED,
    WARNING_UNREADABLE,
)
from parkingd.carpark.readings.car_events.exit_answers import (
    MATCHED_WORDS,
    exit_of_tombstone,
    stay_seconds,
)
from parkingd.carpark.readings.car_events.idempotency import as_retry
from parkingd.carpark.readings.car_events.legs import leg_of
from parkingd.carpark.readings.car_events.passages import Placed
from parkingd.core.cars.stays import Stays
from parkingd.core.events.kinds import FLAG_MISSED_EXIT, MATCHED_NONE
from parkingd.core.events.records import (
    VERB_ENTER,
    VERB_REREAD,
    RequestEffect,
    Stay,
    Tombstone,
    dot_of,
    effect_dot,
    is_corrected,
    is_of_removal,
    stay_since_ms,
)
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import physical_ms
from parkingd.protocol.values import removals


def first_entry(stays: Stays, request: bytes, plate: str, gate: int) -> tuple[Entry, Stay | None]:
    """The first response to the `track` or `enter` with this known id, and the car's stay if the
    car is still inside. ``plate`` and ``gate`` are those of the retry."""
    effect, record = _recorded(stays, request, gate)
    stay = record if isinstance(record, Stay) else None
    dot, since_ms = effect_dot(effect), physical_ms(effect.time)
    warnings: tuple[str, ...] = ()
    if effect.verb == VERB_REREAD:
        warnings = _second_reading_warnings(effect, plate)
        if stay is not None:
            dot, since_ms = dot_of(stay), stay_since_ms(stay)
            # `WaitingCars.read_again` records a correction directly after the id of its reading.
            if is_corrected(stay) and dot == (effect.origin, effect.seq + 1):
                warnings += (WARNING_CORRECTED,)
    elif stay is not None and stay.extra.flags & FLAG_MISSED_EXIT:
        warnings = (WARNING_MISSED_EXIT,)
    elif effect.verb == VERB_ENTER:
        warnings = (WARNING_MISREAD_EXIT,) if _has_settled_exit(stays, request, effect) else ()
    elif is_unreadable(plate):
        warnings = (WARNING_UNREADABLE,)
    return Entry(plate, effect.gate or gate, dot, since_ms, warnings), stay


def kept_warnings(state: LotState, placed: Placed) -> tuple[str, ...]:
    """The warnings for a message that changes nothing in its passage. A retry gets those of its
    first response."""
    stays, leg, message = state.stays, placed.leg, placed.message
    if not placed.is_retry or leg is None:
        return (placed.warning,)
    assert message.request is not None
    if placed.warning:
        note = stays.requests[message.request]
        return as_retry((placed.warning, *_correction_warnings(stays, leg.stay, note)))
    if message.is_entry is None or stays.request_effect(leg.id) is None:
        return as_retry()
    plate = message.plate or leg.plate
    if message.is_entry:
        return as_retry(first_entry(stays, leg.id, plate, message.gate)[0].warnings)
    return as_retry(first_exit(state, leg.id, plate, message.gate).warnings)


def first_exit(state: LotState, request: bytes, plate: str, gate: int) -> Exit:
    """The first response to the exit with this known id. ``plate`` and ``gate`` are those of the
    retry."""
    effect, record = _recorded(state.stays, request, gate)
    warnings: tuple[str, ...] = ()
    if effect.verb == VERB_REREAD:
        warnings = _second_reading_warnings(effect, plate)
        if isinstance(record, Tombstone):
            return replace(exit_of_tombstone(record, dot_of(record), warnings), plate=plate)
    else:
        warnings += (WARNING_UNREADABLE,) if is_unreadable(plate) else ()
        warnings += (WARNING_UNKNOWN_GATE,) if effect.gate > state.metadata.gates else ()
        warnings += (WARNING_UNMATCHED,) if effect.matched == MATCHED_NONE else ()
    stay_s = stay_seconds(physical_ms(effect.time), effect.since)
    words = MATCHED_WORDS[effect.matched]
    return Exit(plate, effect.gate or gate, words, stay_s, effect_dot(effect), warnings)


def _recorded(
    stays: Stays, request: bytes, gate: int
) -> tuple[RequestEffect, Stay | Tombstone | None]:
    effect, leg = stays.request_effect(request), leg_of(stays, request, gate)
    assert effect is not None
    assert leg is not None
    return effect, leg.record


def _correction_warnings(stays: Stays, stay: Stay | None, note: RequestEffect) -> tuple[str, ...]:
    """Rebuild the warnings of a message that has corrected the plate of this stay. Such a message
    is recognised by the order of events: ``note``, the effect of its id, directly follows the
    correction, or the removal of the stay that the new plate had."""
    if stay is None or not is_corrected(stay) or stay.origin != note.origin:
        return ()
    if stay.seq == note.seq - 1:
        return (WARNING_CORRECTED,)
    removed = (it for it in stays.tombstones_of(stay.plate) if is_of_removal(it))
    has_replaced = any(removals.replacing_entry(it) == dot_of(stay) for it in removed)
    is_next = stay.seq == note.seq - 2
    return (WARNING_CORRECTED, WARNING_MISSED_EXIT) if has_replaced and is_next else ()


def _has_settled_exit(stays: Stays, request: bytes, entry: RequestEffect) -> bool:
    """Whether this entry has settled a misread exit of its car. The removal of the earlier stay
    then precedes the entry and names it: see `passback.end_earlier_stay`."""
    note = removals.successor_note(request)
    earlier = (it for it in stays.tombstones_of(entry.plate) if it.origin == entry.origin)
    return any(it.seq < entry.seq and note in it.causes for it in earlier)


def _second_reading_warnings(effect: RequestEffect, plate: str) -> tuple[str, ...]:
    other = () if effect.plate == plate else (same_car(effect.plate),)
    return (WARNING_READ_AGAIN, *other)
