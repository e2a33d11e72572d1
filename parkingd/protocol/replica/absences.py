"""Since when each member is away, and which tombstones its return may need.

An absent member may hold entries that no other node has. When such a car leaves, the tombstone of
its exit must be kept, or the car would reappear when the member returns. So a tombstone is *pinned*
in two cases:
  - The exit found no stay.
  - The exit ended a stay whose request may have been retried here when the member went away.

Nearly all tombstones belong to later, complete visits, and are not pinned.
"""

import json
from collections.abc import Iterable
from contextlib import suppress
from typing import Final

from parkingd.core.events.records import Tombstone, is_of_removal
from parkingd.core.plates.normalization import is_unreadable
from parkingd.protocol.replica.saved_cells import SavedCells
from parkingd.protocol.values.limits import REQUEST_MEMORY_MS
from parkingd.protocol.values.removals import note_of

META_ABSENCES: Final = "absences"


class Absences:
    """The members that are away, kept on disk. `TombstoneCollector` updates them."""

    def __init__(self, cells: SavedCells) -> None:
        self._cell = cells.register(META_ABSENCES)
        self.since_ms: dict[str, int] = {}
        """Name -> the wall time at which this node first missed the member; read only."""
        with suppress(ValueError, TypeError):  # An unreadable value holds no absence.
            self.since_ms = {str(name): int(ms) for name, ms in json.loads(self._cell.value)}

    def update(self, names: Iterable[str], now_ms: int) -> None:
        """Record that exactly these members are away. A new absence begins at ``now_ms``."""
        self.since_ms = {name: self.since_ms.get(name, now_ms) for name in sorted(names)}
        self._cell.set(json.dumps(list(self.since_ms.items())).encode())


def is_long_after(wall_ms: int | None, absent_ms: int) -> bool:
    """Whether this time is so long after the start of an absence that no request from before the
    absence can still be retried."""
    return wall_ms is not None and wall_ms > absent_ms + REQUEST_MEMORY_MS


def is_pinned(tombstone: Tombstone, absent_ms: int) -> bool:
    """Whether this tombstone must be kept until the return of a member that has been
    away since this wall time."""
    if not tombstone.causes and tombstone.since is None and is_unreadable(tombstone.plate):
        return False  # Such an exit has a key of its own, under which no member has an entry.
    if (
        not tombstone.causes
    ):  # An exit without a stay, or a thinned tombstone, which every disk has.
        return tombstone.since is None or tombstone.request is not None
    if is_of_removal(tombstone) and not note_of(tombstone):
        return True  # It is no merge, and its stay may have any age.
    return not is_long_after(tombstone.since, absent_ms)
