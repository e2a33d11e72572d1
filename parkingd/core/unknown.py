"""Events of kinds that this version does not know: kept as they came, until a later version runs.

A later version records new kinds of events. This version counts such an event in the context, so
that its origin has no gap here, and keeps its bytes: on disk, in the log and in snapshots. When the
node has been upgraded, `LotState.take_up` lets the event take effect. A dot that was covered
meanwhile stays among `Stays.early`, as the dot of an event that has not arrived.
"""

from __future__ import annotations

from typing import Final

from parkingd.core.ids import Dot
from parkingd.core.records import KIND, Unread, dot_of
from parkingd.core.stay_table import UnsavedChanges

KIND_APART_MIN: Final = 64
"""Kinds of events from this number on change nothing that the root covers: no visible stay, no
founding, no setting, no claim. A node that holds an unknown event of a lower number compares no
roots, because its own root lacks what that event does."""


class UnknownEvents:
    """The unknown events of one lot. ``unsaved`` is shared with `Stays`."""

    def __init__(self, unsaved: UnsavedChanges) -> None:
        self.events: dict[Dot, Unread] = {}
        """Read only."""
        self._unsaved = unsaved
        self._in_root = 0
        """How many of them have a kind below `KIND_APART_MIN`."""

    @property
    def is_root_whole(self) -> bool:
        """Whether the root of this node covers all that it covers on nodes of later versions."""
        return not self._in_root

    def add(self, unread: Unread, *, save: bool = True) -> None:
        """Keep an event."""
        dot = dot_of(unread)
        self.drop(dot)
        self.events[dot] = unread
        self._in_root += unread[KIND] < KIND_APART_MIN
        if save:
            self._unsaved.dropped.pop(dot, None)
            self._unsaved.records.append(unread)

    def drop(self, dot: Dot) -> bool:
        """Forget an event; False if it is not kept."""
        unread = self.events.pop(dot, None)
        if unread is None:
            return False
        self._in_root -= unread[KIND] < KIND_APART_MIN
        self._unsaved.dropped[dot] = None
        return True
