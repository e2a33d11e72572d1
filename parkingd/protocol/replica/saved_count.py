"""The saved corrections of the estimate, with which a starting node serves its gates at once."""

import struct
from typing import Final

from parkingd.core.count.view import Corrections
from parkingd.protocol.replica.replica import Replica
from parkingd.protocol.replica.saved_values import META_CORRECTIONS

_SAVED: Final = struct.Struct(">II")


def save_corrections(replica: Replica) -> None:
    """Let the next commit save the current corrections."""
    if replica.state.metadata.is_likely:
        replica.saved_values[META_CORRECTIONS] = _SAVED.pack(*replica.state.count.corrections())


def start_count(replica: Replica, now_ms: int) -> None:
    """Prepare the count of a replica that was just loaded. The first start after an upgrade has no
    saved corrections, and must compute the whole estimate."""
    view, saved = replica.state.count, replica.saved_values[META_CORRECTIONS]
    view.advance(now_ms)
    if not replica.state.metadata.is_likely:
        return
    if len(saved) == _SAVED.size:
        view.last_corrections = Corrections(*_SAVED.unpack(saved))
        return
    while view.catch_up():
        pass
