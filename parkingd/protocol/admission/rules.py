"""The rules that deny a car in every admission mode, before the mode looks for a free space.

A car is a *visitor* if it has no valid entry in the list of known plates, or if another car of its
permit is inside. A visitor has no group, and is denied if the lot admits only known plates. A gate
that is held open admits visitors and denied plates, because a raised barrier stops no car.
"""

from __future__ import annotations

from collections.abc import Iterable

from parkingd.core.cars.plate_list import is_denied, terms_of
from parkingd.core.cars.rights import Rights, Standing
from parkingd.core.events.kinds import Enter, Event
from parkingd.core.events.records import DETAILS, PLATE, REASON, Listed, Stay
from parkingd.core.lot.registers import CLOSED, OPEN
from parkingd.core.plates.normalization import is_unreadable, may_be_same_car
from parkingd.core.state.lot_state import LotState
from parkingd.protocol.admission.passback import already_inside_hint, is_inside, is_passback
from parkingd.protocol.admission.pending import PendingEnter, Refusal
from parkingd.protocol.api.denials import Denial
from parkingd.protocol.api.other_plates import permit_in_use


def look_up(
    state: LotState, key: str, now_ms: int, waiting: Stay | None = None
) -> tuple[Listed | None, Refusal | None]:
    """Look a car up in the list of known plates. Returns the entry that applies, and the reason why
    the car's entry does not apply; at most one of them is set.

    ``waiting`` is the car's own stay if it waits at the barrier. That stay may have another plate.
    """
    if not state.plate_list.entries:
        return None, None
    rights = state.rights_of(key, now_ms)
    if (listed := rights.in_effect) is None:
        return None, _lapse(rights)
    if permit := rights.permit:
        users = (it for it in state.permit_users(permit, now_ms) if is_inside(state, it))
        first = next(users, key)
        if not may_be_same_car(first, key) and (waiting is None or waiting[PLATE] != first):
            hint = permit_in_use(terms_of(listed).permit, first)
            return None, Refusal(Denial.PERMIT_IN_USE, hint)
    return listed, None


def refusal_of(state: LotState, car: PendingEnter, now_ms: int) -> Refusal | None:
    """The first rule that denies the car: closed gate, denied plate, anti-passback, visitor."""
    mode = state.metadata.mode(car.gate)
    if mode == CLOSED:
        return Refusal(Denial.GATE_CLOSED)
    if car.listed is not None and is_denied(car.listed) and mode != OPEN:
        return Refusal(Denial.PLATE_DENIED, car.listed[DETAILS][REASON])
    if car.waiting is None and is_passback(state, car, now_ms):
        return Refusal(Denial.ALREADY_INSIDE, already_inside_hint(state, car.key, car.gate))
    if car.listed is None and state.metadata.admits_only_known and mode != OPEN:
        return car.lapse or _unlisted(state, car.key)
    return None


def is_permit_drafted(
    state: LotState, car: PendingEnter, drafts: Iterable[Event], now_ms: int
) -> bool:
    """Whether the current etcd transaction (mode `strong`) already admits a car that has the same
    permit as this car. ``drafts`` are its uncommitted events."""
    permit = "" if car.listed is None else state.rights_of(car.listed[PLATE], now_ms).permit
    plates = (it.body.plate for it in drafts if isinstance(it.body, Enter))
    return bool(permit) and any(state.rights_of(it, now_ms).permit == permit for it in plates)


def _unlisted(state: LotState, key: str) -> Refusal:
    if is_unreadable(key):
        return Refusal(Denial.UNKNOWN_PLATE, "the plate could not be read")
    cause = "misread" if state.plate_list.similar_plates(key) else "stranger"
    return Refusal(Denial.UNKNOWN_PLATE, "the plate is not on the list", cause)


def _lapse(rights: Rights) -> Refusal | None:
    """Why the car's ticket is not in effect; None if the car has none."""
    if rights.ticket is None:
        return None
    match rights.standing:
        case Standing.EXPIRED:
            why = "has expired"
        case Standing.NOT_BEGUN:
            why = "has not begun yet"
        case _:
            why = f"applies only {terms_of(rights.ticket).schedule}"
    return Refusal(Denial.UNKNOWN_PLATE, f"the entry of this plate {why}", rights.standing.value)
