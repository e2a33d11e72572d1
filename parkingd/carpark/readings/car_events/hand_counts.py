"""Adjusts a manual count of the cars as the unknown cars become known.

A manual count is stored as its *difference* from the number of recorded cars: see
`core.lot.hand_count`. This module shrinks that difference. Only `count listed` uses it.
`count likely` derives its number from the manual count itself.
"""

from parkingd.carpark.readings.car_events.legs import derived_id
from parkingd.core.events.kinds import Removal, Setting
from parkingd.core.events.records import Stay
from parkingd.core.time.ids import HybridTime, Now
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values import removals


def note_unmatched_exit(
    shared: NodeContext, request: bytes, plate: str, at: HybridTime, now: Now
) -> None:
    """Handle an exit that matched no car. If an earlier manual count found more cars than were
    recorded, assume that one of the extra cars has left."""
    count = shared.replica.state.metadata.hand_count
    if count.difference > 0 and at > count.time:
        _write(shared, removals.remembered_id(plate, _counted_id(request)), now)
        _write(shared, count.adjusted(-1), now)


def note_settled(shared: NodeContext, request: bytes, now: Now) -> None:
    """Adjust the manual count, if necessary, after this unmatched exit was assigned to a car or
    withdrawn."""
    requests, count = shared.replica.state.stays.requests, shared.replica.state.metadata.hand_count
    effect = requests.get(request)
    if effect is None:
        return
    if effect.time <= count.time:
        is_in_difference = count.difference < 0
    else:
        is_in_difference = _counted_id(request) in requests
    if is_in_difference:
        _write(shared, count.adjusted(1), now)


def note_already_left(shared: NodeContext, stays: tuple[Stay, ...], now: Now) -> None:
    """Adjust the manual count, if necessary, because the car of these stays had already left: it
    has entered again, or an operator has removed it."""
    count = shared.replica.state.metadata.hand_count
    if count.difference < 0:
        before_count = sum(1 for stay in stays if stay.time <= count.time)
        _write(shared, count.adjusted(before_count), now)


def note_change(shared: NodeContext, now: Now) -> None:
    """Note that a request may have changed the number of cars."""
    state = shared.replica.state
    if state.metadata.hand_count.difference < 0:
        _write(shared, state.metadata.hand_count.floor(state.recorded), now)


def _counted_id(request: bytes) -> bytes:
    """A request id that is derived from ``request``, and serves as a flag. It is recorded when the
    exit of ``request`` is subtracted from the extra cars of a manual count."""
    return derived_id(request, "counted")


def _write(shared: NodeContext, body: Removal | Setting | None, now: Now) -> None:
    if body is not None:
        shared.replica.mint(body, shared.event_time_ms(now))
