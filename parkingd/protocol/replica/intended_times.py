"""The times that backdated events are meant to have, for the repair of a wrong clock."""

import json
from collections.abc import Mapping
from itertools import islice
from typing import Final

from parkingd.core.time.ids import Dot
from parkingd.protocol.replica.saved_cells import SavedCell, SavedCells

META_INTENDED_TIMES: Final = "intended_times"

SAVED_TIMES_MAX: Final = 1_000
"""How many times are saved. After a restart, clock repair gives the other events the times of their
arrival."""


class IntendedTimes:
    """The intended times of one node's events. An event whose intended time was in the future was
    recorded with the current time."""

    def __init__(self, cells: SavedCells, stored: Mapping[str, bytes]) -> None:
        self.by_dot = unpack_times(stored.get(META_INTENDED_TIMES, b""))
        """Dot -> wall milliseconds, the newest last; read only."""
        # The newest dot stands for the whole table, which is too large to copy at each change.
        self._newest: SavedCell[Dot | None] = cells.register_packed(
            META_INTENDED_TIMES, lambda _: pack_times(self.by_dot), None
        )
        self._note_change()

    def add(self, dot: Dot, wall_ms: int) -> None:
        """Remember the intended time of this event."""
        self.by_dot[dot] = wall_ms
        self._note_change()

    def pop(self, dot: Dot) -> int | None:
        """Forget the intended time of this event, and return it."""
        wall_ms = self.by_dot.pop(dot, None)
        self._note_change()
        return wall_ms

    def _note_change(self) -> None:
        self._newest.set(next(reversed(self.by_dot), None))


def pack_times(times_ms: dict[Dot, int]) -> bytes:
    """Pack the newest `SAVED_TIMES_MAX` of these times by dot."""
    newest = islice(reversed(times_ms.items()), SAVED_TIMES_MAX)
    return json.dumps([(*dot, time_ms) for dot, time_ms in newest][::-1]).encode()


def unpack_times(packed: bytes) -> dict[Dot, int]:
    """The inverse of `pack_times`. An unreadable value counts as empty."""
    try:
        return {(int(origin), int(seq)): int(ms) for origin, seq, ms in json.loads(packed)}
    except ValueError, TypeError:
        return {}
