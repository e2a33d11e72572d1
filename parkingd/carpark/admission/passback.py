"""Anti-passback: what happens to a car that is listed as inside and arrives at an entrance.

Under the policy `forgiving`, the arrival shows that the car's exit was missed. Only a plate that
has just come in at another gate is denied. Under `soft`, the car is admitted if there is further
evidence that it had left, and the exit with the most similar plate is *settled*: it is taken as
this car's exit. Under `strict`, the car is denied, and the hint names the command that settles the
exit.
"""

from typing import Final

from parkingd.carpark.admission.pending import PendingEnter
from parkingd.carpark.api import other_plates
from parkingd.carpark.api.denials import WARNING_MISREAD_EXIT
from parkingd.carpark.api.reading_warnings import WARNING_MISSED_EXIT
from parkingd.carpark.readings.car_events import hand_counts
from parkingd.carpark.readings.car_events.entries import causes_for_missed_exit, open_dots
from parkingd.core.cars.unmatched import likely_exit
from parkingd.core.events.records import effect_dot, stay_since_ms
from parkingd.core.lot.registers import FORGIVING, STRICT
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import Now, replica_hex
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values import removals

PASSBACK_MS: Final = 300_000
"""Under `forgiving`, a plate is denied for this long after its entry at another gate. If halved, a
ticket can be handed back sooner. If doubled, more short visits with a missed exit are denied."""


def is_passback(state: LotState, car: PendingEnter, now_ms: int) -> bool:
    """Whether this car is denied as `already_inside`."""
    if state.metadata.policy == STRICT:
        return bool(state.stays.visible(car.key))
    counted = state.count.counted(car.key)
    if state.metadata.policy != FORGIVING:
        return bool(counted) and likely_exit(state.stays, counted) is None
    return any(
        stay.gate != car.command.gate and abs(now_ms - stay_since_ms(stay)) < PASSBACK_MS
        for stay in counted
    )


def freed_spaces(state: LotState, plate: str) -> int:
    """The spaces that become free if this car's entry replaces its earlier stay."""
    return state.count.spaces_of(plate) if state.metadata.policy == FORGIVING else 0


def end_earlier_stay(shared: NodeContext, car: PendingEnter, now: Now) -> tuple[str, ...]:
    """Prepare the entry of an admitted car that may be listed as inside. Returns the warnings."""
    state, stays = shared.replica.state, shared.replica.state.stays
    if not (inside := stays.visible(car.key)):
        return ()
    misread_exit = None if state.metadata.policy == FORGIVING else likely_exit(stays, inside)
    if misread_exit is None:
        hand_counts.note_already_left(shared, inside, now)
        return (WARNING_MISSED_EXIT,)  # The entry replaces the stay.
    request, _ = misread_exit
    known = stays.stays_of(car.key)
    causes = removals.merged_into(car.entry_id, causes_for_missed_exit(state, known))
    body = removals.settlement(car.key, request, open_dots(known), causes)
    # Within one millisecond, the shared past would replay the removal after the new entry.
    shared.replica.mint_at(body, from_ms(max(0, shared.event_time_ms(now) - 1)))
    hand_counts.note_settled(shared, request, now)
    return (WARNING_MISREAD_EXIT,)


def already_inside_hint(state: LotState, plate: str, gate: int) -> str:
    """The hint for an `already_inside` denial: the command that an operator can run."""
    inside = state.stays.visible(plate)
    misread_exit = likely_exit(state.stays, inside) if inside else None
    if misread_exit is not None:
        _, effect = misread_exit
        if not is_unreadable(effect.plate):
            origin, seq = effect_dot(effect)
            settle = f"parkingd-ctl remove {plate} --exit {replica_hex(origin)}:{seq}"
            return other_plates.left_as(effect.plate, settle)
    return f"if it has left, `parkingd-ctl exit {plate} {gate}`, then ask again"
