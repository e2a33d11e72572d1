"""Admission by quota: a car is a visitor while its permit is in use or its group is at its limit.

A place is in use while its car counts as inside (`core.state.quotas`), unless an unreadable or
misread exit frees it (`core.state.freed_places`). So an exit frees at most one place of a quota.
The anti-passback policy plays no part.
"""

from collections.abc import Iterator, Sequence
from typing import Final

from parkingd.carpark.admission.pending import PendingEnter, Refusal
from parkingd.carpark.api.denials import Denial
from parkingd.carpark.api.other_plates import permit_in_use
from parkingd.core.cars.rights import Rights
from parkingd.core.events.kinds import Correction, Enter, Event
from parkingd.core.events.records import Stay
from parkingd.core.lot.registers import SPACES_MAX
from parkingd.core.state.lot_state import LotState
from parkingd.core.state.quotas import CarQueue, Quota, QuotaKind, quotas_of
from parkingd.protocol.values.lines import PERMIT, USED_BY

QUOTA_DENIALS: Final = (Denial.PERMIT_IN_USE, Denial.GROUP_FULL)


def quota_refusal(
    state: LotState, key: str, rights: Rights, now_ms: int, waiting: Stay | None
) -> Refusal | None:
    """The refusal for a car that gets no place in one of its quotas. ``waiting`` is the car's own
    stay if it waits at the barrier."""
    plates = (key,) if waiting is None else (key, waiting.plate)
    for quota in quotas_of(rights, state.metadata):
        if not any(state.has_place(quota, it, now_ms) for it in plates):
            return _refusal(quota, state.quota_queue(quota.key, now_ms))
    return None


def places_to_share(state: LotState, car: PendingEnter, now_ms: int) -> int:
    """The number of free places in this car's quotas that the gate owners must share (mode
    `local`).

    Each owner may be one car ahead of the others, so the first car of a quota needs no share. The
    places that unexplained exits have freed are given away one at a time.
    """
    positions = _positions(state, car, now_ms)
    free = (max(1, quota.places - ahead) for quota, ahead in positions if ahead)
    return min(free, default=SPACES_MAX)


def is_last_place_drafted(
    state: LotState, car: PendingEnter, drafts: Sequence[Event], now_ms: int
) -> bool:
    """Whether the current etcd transaction (mode `strong`) may already fill a quota of this car.
    ``drafts`` are its uncommitted events."""
    for quota, ahead in _positions(state, car, now_ms):
        if ahead + len(drafts) < quota.places:
            continue
        plates = (it.body.plate for it in drafts if isinstance(it.body, Enter | Correction))
        drafted = [it.key for plate in plates for it in _quotas(state, plate, now_ms)]
        if ahead + drafted.count(quota.key) >= quota.places:
            return True
    return False


def _positions(state: LotState, car: PendingEnter, now_ms: int) -> Iterator[tuple[Quota, int]]:
    """Each quota that has a place for this car, with the number of cars that are ahead of it."""
    if (car.listed or car.lapse) and (state.metadata.limits or state.plate_list.shared_count):
        for quota in _quotas(state, car.key, now_ms):
            if state.has_place(quota, car.key, now_ms):
                yield quota, state.quota_queue(quota.key, now_ms).ahead_of(car.key)


def _quotas(state: LotState, plate: str, now_ms: int) -> list[Quota]:
    return quotas_of(state.rights_of(plate, now_ms), state.metadata)


def _refusal(quota: Quota, queue: CarQueue) -> Refusal:
    if quota.key.kind is QuotaKind.GROUP:
        hint = f"the group {quota.name} has reached its limit of {quota.places}"
        return Refusal(Denial.GROUP_FULL, hint, (("group", quota.name), ("limit", quota.places)))
    user = queue.cars[0].plate
    detail = ((PERMIT, quota.name), (USED_BY, user))
    return Refusal(Denial.PERMIT_IN_USE, permit_in_use(quota.name, user), detail)
