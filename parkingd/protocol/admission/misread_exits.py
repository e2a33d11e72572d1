"""Soft and strict anti-passback for a car whose exit may have been misread.

A car that left under a misread plate is listed as inside until that exit is settled. Its next
arrival at a gate is evidence that it had left. Under the policy `soft`, the car is admitted and the
exit with the most similar plate is settled. Under `strict`, the car is denied, and the hint names
the command that settles the exit.
"""

from __future__ import annotations

from parkingd.core.cars.unmatched import likely_exit, settling_request
from parkingd.core.events.kinds import Removal
from parkingd.core.events.records import EFFECT_PLATE
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import Now, replica_hex
from parkingd.protocol.api import other_plates
from parkingd.protocol.car_events.entries import open_dots, requests_of
from parkingd.protocol.car_events.successors import merged_into
from parkingd.protocol.node_context import NodeContext


def is_inside(state: LotState, plate: str) -> bool:
    """The anti-passback check: whether this plate is denied as `already_inside`."""
    inside = state.stays.visible(plate)
    if not inside:
        return False
    return state.metadata.is_strict or likely_exit(state.stays.requests, inside) is None


def settle_exit(shared: NodeContext, plate: str, entry: bytes | None, now: Now) -> bytes | None:
    """If the car is listed as inside, settle the unmatched exit by which it probably left. Returns
    the request id of that exit. ``entry``: the request whose stay follows."""
    stays = shared.replica.state.stays
    inside = stays.visible(plate)
    found = likely_exit(stays.requests, inside) if inside else None
    if found is None:
        return None
    request, _ = found
    known = stays.stays_of(plate)
    causes = merged_into(entry, requests_of(stays, known))
    body = Removal(plate, settling_request(request), open_dots(known), causes)
    # Within one millisecond, the shared past would replay the removal after the new entry.
    shared.replica.mint_at(body, from_ms(max(0, shared.event_time_ms(now) - 1)))
    return request


def already_inside_hint(state: LotState, plate: str, gate: int) -> str:
    """The hint for an `already_inside` denial: the command that an operator can run."""
    inside = state.stays.visible(plate)
    found = likely_exit(state.stays.requests, inside) if inside else None
    if found is None or is_unreadable(found[1][EFFECT_PLATE]):
        return f"if it has left, `parkingd-ctl exit {plate} {gate}`, then ask again"
    _, (_, _, left_as, origin, seq, *_) = found
    settle = f"parkingd-ctl remove {plate} --exit {replica_hex(origin)}:{seq}"
    return other_plates.left_as(left_as, settle)
