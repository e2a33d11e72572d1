"""The rules that deny a car in every admission mode, before the mode looks for a free space.

A car is a *visitor* if it has no valid entry in the list of known plates, or gets no place in one
of its `quotas`. A visitor has no group, and is denied if the lot admits only known plates. A gate
that is held open admits visitors and denied plates, because a raised barrier stops no car.
"""

from parkingd.carpark.admission.passback import already_inside_hint, is_passback
from parkingd.carpark.admission.pending import PendingEnter, Refusal
from parkingd.carpark.admission.quotas import quota_refusal
from parkingd.carpark.api.denials import Denial
from parkingd.core.cars.rights import Rights, Standing
from parkingd.core.events.records import Listed, Stay
from parkingd.core.lot.registers import CLOSED, OPEN
from parkingd.core.lot.timetables import SiteTime
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.state.lot_state import LotState
from parkingd.protocol.values.lines import CAUSE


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
    if refusal := quota_refusal(state, key, rights, now_ms, waiting):
        return None, refusal
    return listed, None


def refusal_of(state: LotState, car: PendingEnter, now_ms: int, time: SiteTime) -> Refusal | None:
    """Find the first rule that denies the car: closed gate, denied plate, anti-passback,
    visitor."""
    modes = state.metadata.modes
    mode = modes.value(car.command.gate, time)
    if mode == CLOSED:
        return Refusal(Denial.GATE_CLOSED)
    if car.listed is not None and car.is_blocked and mode != OPEN:
        return Refusal(Denial.PLATE_DENIED, car.listed.reason)
    if car.own_stay is None and is_passback(state, car, now_ms):
        return Refusal(Denial.ALREADY_INSIDE, already_inside_hint(state, car.key, car.command.gate))
    if car.listed is None and mode != OPEN and modes.admits_only_known(car.command.gate, time):
        refusal = car.lapse or _unlisted(state, car.key)
        # Without the true time, nobody can tell whether a holder comes within the ticket's hours.
        may_be_on_time = not time.is_trusted and refusal.reason is Denial.UNKNOWN_PLATE
        if may_be_on_time and (rights := state.rights_of(car.key, time.ms)).has_ticket:
            return quota_refusal(state, car.key, rights, now_ms, car.own_stay)
        return refusal
    return None


def _unlisted(state: LotState, key: str) -> Refusal:
    if is_unreadable(key):
        return Refusal(Denial.UNKNOWN_PLATE, "the plate could not be read")
    cause = "misread" if state.plate_list.similar_plates(key) else "stranger"
    return Refusal(Denial.UNKNOWN_PLATE, "the plate is not on the list", ((CAUSE, cause),))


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
            why = f"applies only {rights.ticket.terms.schedule}"
    detail = ((CAUSE, rights.standing.value),)
    return Refusal(Denial.UNKNOWN_PLATE, f"the entry of this plate {why}", detail)
