"""Forward compatibility: events of unknown kinds are stored unchanged until an upgrade.

A later version records new kinds of events. This version adds the dot of such an event to the
context, so that its origin has no gap, and keeps its bytes on disk, in the log and in snapshots.
After an upgrade, `LotState.apply_unknown` applies the event. If its dot was covered in the
meantime, the dot stays in `Stays.early`, as if the event had not arrived.
"""

from typing import Final

from parkingd.core.cars.stay_table import UnsavedChanges
from parkingd.core.events.records import UnknownRecord, dot_of
from parkingd.core.time.ids import Dot

KIND_OUTSIDE_CHECKSUM_MIN: Final = 64
"""Event kinds from this number on change nothing that the state checksum covers: no
visible stay, join, founding, setting or claim. A node that holds an unknown event of a lower kind
does not compare checksums, because its checksum lacks the effect of that event."""


class UnknownEvents:
    """The unknown events of one lot. ``unsaved`` is shared with `Stays`."""

    def __init__(self, unsaved: UnsavedChanges) -> None:
        self.events: dict[Dot, UnknownRecord] = {}
        """The events by their dot; read only."""
        self._unsaved = unsaved
        self._in_checksum = 0
        """The number of stored events with a kind below `KIND_OUTSIDE_CHECKSUM_MIN`."""

    @property
    def is_checksum_complete(self) -> bool:
        """Whether the state checksum covers all stored events that it should. It does not if
        this node stores an event that only a later version can apply and include."""
        return not self._in_checksum

    def add(self, unread: UnknownRecord, *, save: bool = True) -> None:
        """Store an event."""
        dot = dot_of(unread)
        self.drop(dot)
        self.events[dot] = unread
        if unread.kind < KIND_OUTSIDE_CHECKSUM_MIN:
            self._in_checksum += 1
        if save:
            self._unsaved.dropped.pop(dot, None)
            self._unsaved.records.append(unread)

    def drop(self, dot: Dot) -> bool:
        """Remove an event; False if it is not stored."""
        unread = self.events.pop(dot, None)
        if unread is None:
            return False
        if unread.kind < KIND_OUTSIDE_CHECKSUM_MIN:
            self._in_checksum -= 1
        self._unsaved.dropped[dot] = None
        return True
