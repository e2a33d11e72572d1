"""Shared permits: of the cars that have one permit, only one may use it at a time.

A permit is in use exactly while one of its cars counts as inside (`core.state.group_counts`). So an
exit frees at most one permit. The anti-passback policy plays no part: it accepts a doubtful exit
only for a car that proves its absence by standing at the entrance.
"""

from __future__ import annotations

from collections.abc import Iterable

from parkingd.core.cars.plate_list import terms_of
from parkingd.core.cars.rights import Rights
from parkingd.core.events.kinds import Enter, Event
from parkingd.core.events.records import PLATE, Stay
from parkingd.core.plates.normalization import may_be_same_car
from parkingd.core.state.lot_state import LotState
from parkingd.protocol.admission.pending import PendingEnter, Refusal
from parkingd.protocol.api.denials import Denial
from parkingd.protocol.api.other_plates import permit_in_use
from parkingd.protocol.values.lines import PERMIT, USED_BY


def permit_refusal(
    state: LotState, key: str, rights: Rights, now_ms: int, waiting: Stay | None
) -> Refusal | None:
    """The refusal for a car whose permit another car uses. ``waiting`` is the car's own stay if it
    waits at the barrier."""
    if rights.entry is None or not rights.permit:
        return None
    user = next(iter(state.permit_users(rights.permit, now_ms)), key)
    if may_be_same_car(user, key) or (waiting is not None and waiting[PLATE] == user):
        return None
    name = terms_of(rights.entry).permit
    detail = ((PERMIT, name), (USED_BY, user))
    return Refusal(Denial.PERMIT_IN_USE, permit_in_use(name, user), detail)


def is_permit_drafted(
    state: LotState, car: PendingEnter, drafts: Iterable[Event], now_ms: int
) -> bool:
    """Whether the current etcd transaction (mode `strong`) already admits a car that has the same
    permit as this car. ``drafts`` are its uncommitted events."""
    permit = "" if car.listed is None else state.rights_of(car.listed[PLATE], now_ms).permit
    plates = (it.body.plate for it in drafts if isinstance(it.body, Enter))
    return bool(permit) and any(state.rights_of(it, now_ms).permit == permit for it in plates)
