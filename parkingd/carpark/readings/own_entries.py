"""Recognizes the denial of a car that has just entered under another key of its holder.

An entrance may read both the tag and the plate of one car. The first reading opens the barrier, and
the second one is denied, because the permit is in use or the plate is misread. Nobody waits then.
"""

from typing import Final

from parkingd.carpark.readings.car_events.stand_ins import are_partners
from parkingd.core.state.lot_state import LotState
from parkingd.protocol.api.event_types import DENIED
from parkingd.protocol.context.gate_cars import GateCars, keys_of_denied

ROLLING_MS: Final = 10_000
"""A car leaves the readers' view within this time after its entry. If halved, a slow car causes a
message. If doubled, a second car of the holder must try for longer before it causes one."""


def follows_own_entry(
    state: LotState, cars: GateCars, gate: int, key: str, reading: str, now_ms: int
) -> bool:
    """Whether this car was denied only just after its partner had passed the same gate. A later
    denial shows a second car, and a failed opening shows that the first one has not moved."""
    entry = cars.last_passed(gate)
    if entry is None or entry.plate is None or not state.stays.visible(entry.plate):
        return False
    since = [it for it in cars.waits(gate) if it.line.at_ms >= entry.at_ms]
    latest_ms = max((it.latest_ms for it in since if it.line.plate == key), default=None)
    if latest_ms is None or latest_ms - entry.at_ms >= ROLLING_MS:
        return False
    keys = keys_of_denied(state, key, reading, now_ms)
    is_partner = any(are_partners(state, it, entry.plate, now_ms) for it in keys)
    return is_partner and all(it.line.type == DENIED for it in since)
