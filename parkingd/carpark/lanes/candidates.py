"""Chooses among the plates that a camera considers possible for one car
(docs/reference/misreadings.md#other-candidates).

Some products send further *candidates* beside their best reading. If the lot can make nothing of
the best reading, and exactly one candidate is a listed plate, that candidate takes its place. The
node that has the message chooses before anything is decided. So the owner of the gate gets an
ordinary request.
"""

from collections.abc import Sequence

from parkingd.carpark.api.commands import AskToEnter, RecordExit, Track
from parkingd.carpark.api.other_plates import counted_as
from parkingd.carpark.readings.car_events.near_matches import counted_key
from parkingd.carpark.readings.car_events.plate_keys import readable_key
from parkingd.core.cars.list_matches import similar_blocked
from parkingd.core.lot.registers import LOOK_ALIKES, OFF
from parkingd.core.plates.normalization import is_tag, partial_key
from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext


def chosen_candidate(
    shared: NodeContext, command: AskToEnter | RecordExit | Track, now: Now
) -> tuple[str, str] | None:
    """The key of the candidate that replaces the plate of this request, and the warning that says
    so. None if the best reading stands."""
    if command.view is None or not command.view.candidates:
        return None
    state = shared.replica.state
    best = readable_key(state, command.plate) or partial_key(command.plate)
    if best is None:
        return None
    keys = {readable_key(state, it) for it in command.view.candidates}
    others = [it for it in keys if it is not None and it != best and not is_tag(it)]
    effect = command.request and state.stays.request_effect(command.request)
    if effect:  # A retry keeps its plate although the setting or the list has changed.
        chosen = effect.plate if effect.plate in others else None
    else:
        is_entry = not isinstance(command, RecordExit)
        chosen = _sole_match(shared, best, others, now, is_entry=is_entry)
    return None if chosen is None else (chosen, counted_as(best, chosen))


def _sole_match(
    shared: NodeContext, best: str, others: Sequence[str], now: Now, *, is_entry: bool
) -> str | None:
    state = shared.replica.state
    plates, stays = state.plate_list, state.stays
    if state.metadata.near_match in (OFF, LOOK_ALIKES):
        return None
    if plates.has_car(best) or stays.visible(best):
        return None
    listed = [it for it in others if plates.has_car(it)]
    if len(listed) != 1 or counted_key(state, best, None, is_entry=is_entry) != best:
        return None
    (match,) = listed
    if not is_entry:
        return match if stays.visible(match) or stays.tombstones_of(match) else None
    # The journal must still note a reading that is like another, blocked plate.
    blocked = similar_blocked(plates, best, shared.clock.cluster_time_ms(now))
    return None if blocked and match not in blocked else match
