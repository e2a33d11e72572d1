"""Near matches: readings that are like a listed plate
(docs/office/tickets.md#misread-plates).

By the setting ``near-match``, a reading that matches exactly one listed plate is recorded under
that plate, and its event keeps the reading. Whatever the setting, a response names the denied
plates that a reading is like, and so does the journal.

The unknown character of a partial reading (`partial_key`) is compared like a wrong one.
"""

from functools import partial
from typing import Final

from parkingd.carpark.api import other_plates
from parkingd.carpark.readings.car_events.idempotency import may_be_second_reading
from parkingd.carpark.readings.car_events.plate_keys import key_of, readable_key
from parkingd.core.cars.list_matches import matches_of, similar_blocked
from parkingd.core.events.records import NO_EXTRA, VERB_REREAD
from parkingd.core.lot.registers import NEAR_MATCH, OFF
from parkingd.core.plates.normalization import (
    UNREADABLE,
    is_unreadable,
    may_be_same_car,
    misread_key,
    normalise_plate,
    partial_key,
    without_region,
)
from parkingd.core.plates.similarity import plate_distance
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values.lines import LIKE

NAMED_MAX: Final = 3
"""The maximum number of similar plates of one sort that a response names."""


def counted_key(state: LotState, key: str, request: bytes | None, *, is_entry: bool) -> str:
    """The key under which a reading with this key is recorded."""
    if not _was_ever_set(state):
        return key
    stays = state.stays
    is_listed = state.plate_list.has_car(key)
    effect = None if request is None else stays.request_effect(request)
    # A retry keeps its plate although the setting or the list has changed.
    if effect is not None and not _was_second_reading(state, request, key):
        first = effect.plate
        is_match = not is_listed and first in state.plate_list.similar_plates(key)
        if first == key or is_match or _was_counted_as(state, request, key, first):
            return first
    matches = () if is_listed else _matches(state, key)
    if len(matches) != 1 or stays.visible(key):
        return key
    listed = key_of(state, matches[0]) or key
    return listed if is_entry or stays.visible(listed) or stays.tombstones_of(listed) else key


def completed_key(
    state: LotState, text: str, request: bytes | None, *, is_entry: bool
) -> str | None:
    """The key of the listed plate that a partial reading counts as. None if it counts as no plate,
    or if the text is not a partial reading."""
    reading = partial_key(text)
    if reading is None:
        return None
    effect = None if request is None else state.stays.request_effect(request)
    if effect is not None and effect.plate.startswith(UNREADABLE):
        return None  # A retry stays unreadable.
    key = counted_key(state, reading, request, is_entry=is_entry)
    return None if key == reading else key


def listed_key(state: LotState, text: str) -> str | None:
    """The key that a new entry with this reading would get; None if the plate is unreadable."""
    key = readable_key(state, text)
    if key is None:
        return completed_key(state, text, None, is_entry=True)
    return counted_key(state, key, None, is_entry=True)


def _was_ever_set(state: LotState) -> bool:
    return state.metadata.setting_event(NEAR_MATCH) is not None


def _was_counted_as(state: LotState, request: bytes | None, reading: str, key: str) -> bool:
    """Whether this request has recorded the plate ``reading`` under the different plate ``key``.
    Only a stay stores what was read. If the request has no stay, any reading that is similar to
    ``key`` is accepted."""
    if request is None or (effect := state.stays.request_effect(request)) is None:
        return False
    extras = [stay.extra for stay in state.stays.stays_of_cause(request) if stay.plate == key]
    if not extras and effect.plate == key:
        return bool(plate_distance(without_region(reading), without_region(key)))
    misread = (misread_key(extra.raw or key, key) for extra in extras if extra != NO_EXTRA)
    return any(it is not None and may_be_same_car(it, reading) for it in misread)


def _was_second_reading(state: LotState, request: bytes | None, reading: str) -> bool:
    """Whether this request was recorded as a second reading of a similar plate. Such a match does
    not depend on the list of known plates."""
    effect = None if request is None else state.stays.request_effect(request)
    if effect is None or effect.verb != VERB_REREAD:
        return False
    return may_be_second_reading(state, effect.plate, reading)


def may_be_named(state: LotState, key: str) -> bool:
    """Whether the list has a similar plate, which may change the key or the warnings of a
    `track`."""
    return bool(state.plate_list.similar_plates(key, only_denied=state.metadata.near_match == OFF))


def near_match_warnings(
    state: LotState, text: str, key: str, request: bytes | None
) -> tuple[str, ...]:
    """The warning that this reading counts as the listed plate with this key, if it does. Every
    response with that key needs it: see `other_plates.near_match_in`."""
    if not _was_ever_set(state):
        return ()
    reading = normalise_plate(text) or partial_key(text) or UNREADABLE
    if may_be_same_car(reading, key):
        return ()
    is_counted = state.plate_list.has_car(key) or (
        _was_counted_as(state, request, reading, key)
        and not _was_second_reading(state, request, reading)
    )
    return (other_plates.counted_as(reading, key),) if is_counted else ()


def likeness_warnings(
    shared: NodeContext, text: str, key: str, gate: int | None, now: Now, *, is_denied: bool = False
) -> tuple[str, ...]:
    """The warnings that name the listed plates, other than ``key``, which are similar to a reading.

    With a ``gate``, the journal also gets a line for each of these plates. Pass None if an earlier
    reading has written the lines. ``is_denied`` says that the car was denied, so every similar
    listed plate is of interest.
    """
    state = shared.replica.state
    plates = state.plate_list
    if not plates.entries:
        return ()
    now_ms = shared.clock.cluster_time_ms(now)
    partial_reading = partial_key(text)
    reading = partial_reading or misread_key(text, key) or key
    if is_unreadable(reading) or state.rights_of(reading, now_ms).in_effect:
        return ()
    denied = similar_blocked(plates, reading, now_ms)
    if reading != key:
        listed = []
    elif is_denied:
        listed = list(plates.similar_plates(key))
    else:
        listed = _matches(state, key)
    allowed = [plate for plate in listed if plate not in denied]
    noted = key if partial_reading else reading  # The plate of a line must be a valid key.
    warnings: tuple[str, ...] = ()
    for access, similar in (("deny", denied), ("allow", allowed)):
        named = [plate for plate in similar if plate != key][:NAMED_MAX]
        if named:
            warnings += (other_plates.is_like(reading, named, are_denied=access == "deny"),)
        if gate is None:
            continue
        note = partial(shared.journal.note, "similar_plate", now, plate=noted, gate=gate)
        for plate in named:
            shared.replies.when_decided(partial(note, detail=((LIKE, plate), ("access", access))))
    return warnings


def _matches(state: LotState, key: str) -> list[str]:
    return matches_of(state.plate_list, key, state.metadata.near_match)
