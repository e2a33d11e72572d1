"""Idempotency: a request id takes effect once, and a retry gets the original result."""

from typing import Final

from parkingd.core.events.erased import erased_key
from parkingd.core.events.records import (
    VERB_ENTER,
    VERB_LIST,
    VERB_REREAD,
    VERB_TRACK,
    RequestEffect,
)
from parkingd.core.plates.normalization import is_unreadable, without_region
from parkingd.core.plates.similarity import folded, may_be_misreadings
from parkingd.core.state.lot_state import LotState
from parkingd.protocol.api.outcome import ErrorCode, Failure

WARNING_REPEATED: Final = "repeated"
"""The request is a duplicate, so nothing new was recorded."""


def as_retry(first: tuple[str, ...] = ()) -> tuple[str, ...]:
    """The warnings for a retry, given the warnings of the first response."""
    return (WARNING_REPEATED, *first)


def repeated(
    state: LotState, request: bytes | None, verb: int, subject: str
) -> RequestEffect | Failure | None:
    """The stored effect of this request; None if the request is new.

    ``subject`` is the plate, or the setting, that the effect must be about. A failure means that
    the request id was used for another verb or subject.
    """
    effect = None if request is None else state.stays.request_effect(request)
    if effect is None:
        return None
    is_same_text = without_region(effect.plate) == without_region(subject)
    is_same = is_same_text or effect.plate == erased_key(subject)
    return effect if is_same and effect.verb == verb else _reused()


def repeated_listing(
    state: LotState, request: bytes | None, key: str
) -> RequestEffect | Failure | None:
    """The stored effect of a `list_add`, like `repeated`. A request that has not written exactly
    one entry is found by its `removals.remembered_id`."""
    effect = repeated(state, request, VERB_LIST, key)
    return repeated(state, request, VERB_REREAD, key) if isinstance(effect, Failure) else effect


def repeated_reading(
    state: LotState, request: bytes | None, verb: int, plate: str, earlier: str = ""
) -> RequestEffect | Failure | None:
    """The stored effect of a reading's request; None if it is new, or a failure if its id was
    reused.

    Unlike `repeated`, this accepts a request that counted as a second reading, whose effect has the
    plate of the first reading. ``earlier`` is that plate, if the gate still knows it.
    """
    effect = None if request is None else state.stays.request_effect(request)
    if effect is None:
        return None
    if effect.verb == VERB_REREAD and (
        effect.plate == earlier or may_be_second_reading(state, effect.plate, plate)
    ):
        return effect
    if verb == VERB_TRACK and effect.verb == VERB_ENTER:
        verb = VERB_ENTER  # After an outage, a program tracks the cars whose `enter` got no answer.
    return repeated(state, request, verb, plate)


def may_be_second_reading(state: LotState, first: str, plate: str) -> bool:
    """Whether a gate may have taken ``plate`` for a second reading of the car that it had recorded
    as ``first``."""
    if is_unreadable(plate) or folded(first) == folded(plate):
        return True
    is_like = is_unreadable(first) or may_be_misreadings(first, plate)
    return is_like and state.metadata.devices.has_cameras


def _reused() -> Failure:
    return Failure(
        ErrorCode.REQUEST_REUSED,
        "this request id was already used for a different request",
        "omit --request-id, or use a new id",
    )
