"""The saved corrections of the estimate, with which a starting node serves its gates at once."""

import struct
from collections.abc import Mapping
from typing import Final

from parkingd.core.count.view import Corrections
from parkingd.core.state.lot_state import LotState
from parkingd.protocol.replica.replica import Replica

META_CORRECTIONS: Final = "count_corrections"

_SAVED: Final = struct.Struct(">II")


class SavedCount:
    """Keeps the last result of the estimate on disk."""

    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self._cell = replica.cells.register(META_CORRECTIONS)

    def save(self) -> None:
        """Let the next commit save the current corrections."""
        state = self._replica.state
        if state.metadata.is_likely:
            self._cell.set(_SAVED.pack(*state.count.corrections()))


def start_count(state: LotState, stored: Mapping[str, bytes], now_ms: int) -> None:
    """Prepare the count of a state that was just loaded with these meta rows."""
    view, saved = state.count, stored.get(META_CORRECTIONS, b"")
    view.advance(now_ms)
    if not state.metadata.is_likely:
        return
    if len(saved) == _SAVED.size:
        view.resume_from(Corrections(*_SAVED.unpack(saved)))
        return
    while view.catch_up():  # The first start after an upgrade has no saved corrections.
        pass
