"""``forget``: one plate leaves the record of the past, and the list of known plates, on every node.

The command writes one register of the lot for each key of the plate (see `core.events.erased`).
Every node that gets the register takes the plate out of its own marks, requests, log, journal and
database; a member that is away does so when it is back.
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


def forget_plate(shared: NodeContext, text: str, too_old: Failure | None, now: Now) -> Outcome:
    """Erase this plate, and say what is kept of it. A car that is inside has to leave first.

    ``too_old``: the refusal for a member of too low a level, if the request is otherwise valid.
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
        hint = f"`parkingd-ctl exit {plate} GATE` if it has left; then ask again"
        return Failure(ErrorCode.STILL_INSIDE, f"{plate} is inside: it has to leave first", hint)
    if too_old is not None:
        return too_old
    dots = []
    for key in keys:
        body = Setting(erasure_register(erased_key(key)), 1, None)
        event = shared.replica.mint(body, shared.event_time_ms(now))
        dots.append((event.origin, event.seq))
    what = f"{plate} is forgotten; a hash of it is kept, so that what arrives late is forgotten too"
    away = _away(shared)
    if away:
        what += f"; {', '.join(away)} will forget it when back"
    return Change((), tuple(dots), (WARNING_AWAY,) if away else (), what)


def _away(shared: NodeContext) -> list[str]:
    """The names of members that are waited for and cannot be heard."""
    state = shared.replica.state
    heard = {shared.replica_id, *(member.replica for member in shared.members.alive())}
    waited = state.roster.members(state.context.vector, state.metadata.released)
    return sorted({state.metadata.name_of(replica) for replica in waited if replica not in heard})
