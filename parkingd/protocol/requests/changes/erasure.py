"""Erasure (`forget`): removes a plate from the history and the known plates of every node.

The command writes one register of the lot for each key of the plate (see `core.events.erased`).
Every node that receives the register erases the plate from its marks, requests, log, journal and
database. An unreachable member does so when it returns.
"""

from __future__ import annotations

from typing import Final

from parkingd.core.events.erased import erased_key, erasure_register
from parkingd.core.events.kinds import Setting
from parkingd.core.events.records import PLATE
from parkingd.core.plates.normalization import (
    legacy_key,
    may_be_same_car,
    normalise_plate,
    without_region,
)
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcomes import Change, ErrorCode, Failure, Outcome
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.requests.changes.recording import invalid_plate

WARNING_AWAY: Final = "members_away"


def forget_plate(shared: NodeContext, text: str, refusal: Failure | None, now: Now) -> Outcome:
    """Erase the plate, and report what is retained. A car that is inside must leave first.

    ``refusal`` is returned for an otherwise valid request if a member's level is too low.
    """
    plate = normalise_plate(text)
    if plate is None:
        return invalid_plate(text)
    stays = shared.replica.state.stays
    listed = [entry[PLATE] for entry in shared.replica.state.plate_list.same_text(plate)]
    others = (
        without_region(plate),
        legacy_key(text) or plate,
        *stays.spellings(without_region(plate)),
        *listed,
    )
    keys = [key for key in dict.fromkeys((plate, *others)) if may_be_same_car(key, plate)]
    if any(map(stays.visible, keys)):
        hint = f"`parkingd-ctl exit {plate} GATE` if it has left; then retry"
        return Failure(ErrorCode.STILL_INSIDE, f"{plate} is inside and must leave first", hint)
    if refusal is not None:
        return refusal
    dots = []
    for key in keys:
        body = Setting(erasure_register(erased_key(key)), 1, None)
        event = shared.replica.mint(body, shared.event_time_ms(now))
        dots.append((event.origin, event.seq))
    what = f"{plate} is forgotten; a hash of it is kept, so that late events are erased too"
    away = _unreachable(shared)
    if away:
        what += f"; {', '.join(away)} will erase it after reconnecting"
    return Change((), tuple(dots), (WARNING_AWAY,) if away else (), what)


def _unreachable(shared: NodeContext) -> list[str]:
    """The names of the members in the roster that are unreachable."""
    state = shared.replica.state
    alive = {shared.replica_id, *(member.replica for member in shared.members.alive())}
    roster = state.roster.members(state.context.vector, state.metadata.released)
    return sorted({state.metadata.name_of(replica) for replica in roster if replica not in alive})
