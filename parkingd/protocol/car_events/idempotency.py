"""One request id has one effect: a request that is repeated gets the answer of the first."""

from __future__ import annotations

from typing import Final

from parkingd.core.events.erased import erased_key
from parkingd.core.events.records import RequestEffect
from parkingd.core.plates.normalization import without_region
from parkingd.core.state.lot_state import LotState
from parkingd.protocol.api.outcomes import ErrorCode, Failure

WARNING_REPEATED: Final = "repeated"
"""This request id has had its effect before: nothing new was recorded."""


def repeated(
    state: LotState, request: bytes | None, verb: int, subject: str
) -> RequestEffect | Failure | None:
    """The effect that this request has had already; None if it had none.

    ``subject`` is the plate, or the setting, that the effect must be about. A failure says that the
    request id was used for another verb or subject.
    """
    effect = None if request is None else state.stays.request_effect(request)
    if effect is None:
        return None
    _, known_verb, known_subject, *_ = effect
    is_same = without_region(known_subject) == without_region(
        subject
    ) or known_subject == erased_key(subject)
    return effect if is_same and known_verb == verb else _reused()


def _reused() -> Failure:
    return Failure(
        ErrorCode.REQUEST_REUSED,
        "this request id was used for something else",
        "leave --request-id out, or give a new one",
    )
