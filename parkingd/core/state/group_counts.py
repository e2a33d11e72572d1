"""How many cars of each group are inside: a materialised view of the stays and the known plates.

Every `enter` needs these counts, so they are maintained incrementally. The stays and the list
report each change, which marks the slots that it concerns, and the next read recounts only those.
Entries of the list also expire, so a heap holds the time at which a slot changes by itself.

The view exists only while a group has reserved spaces. It is built by a full count when the first
group gets spaces, and again if the clock is set back across an expiry.

Invariant: `current` equals a full count of the cars inside at the same time.
"""

from __future__ import annotations

from heapq import heappop, heappush
from typing import Final

from parkingd.core.cars.plate_list import PlateList
from parkingd.core.cars.stays import Stays
from parkingd.core.events.records import GROUP, PLATE, UNTIL
from parkingd.core.lot.groups import GroupSpaces, group_key
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.plates.normalization import without_region

STALE_EXPIRIES_MAX: Final = 1_024
"""The heap is rebuilt when it has this many items more than twice the entries of the list."""


class GroupCounts:
    """The use of the reserved spaces of one lot."""

    def __init__(self, stays: Stays, plates: PlateList, metadata: LotMetadata) -> None:
        self._stays = stays
        self._plates = plates
        self._metadata = metadata
        self._spaces = GroupSpaces({}, {})
        self._groups_changed = 0
        """`LotMetadata.groups_changed` when `_spaces` was made."""
        self._counted: dict[str, tuple[str, int]] = {}
        """Slot key -> (group key, cars), for the slots that count for a group."""
        self._marked: set[str] = set()
        """The slots to recount. All are counted, listed or erased, so their number is bounded."""
        self._has_list_changed = False
        self._expiries: list[tuple[int, str]] = []
        """A heap of (wall milliseconds, slot key)."""
        self._scheduled: set[tuple[int, str]] = set()
        """The items of that heap."""
        self._valid_from_ms = 0
        """The latest expiry that the counts include."""

    def current(self, now_ms: int) -> GroupSpaces:
        """The spaces of the groups and their use at these wall milliseconds."""
        metadata = self._metadata
        if self._groups_changed != metadata.groups_changed:
            self._groups_changed = metadata.groups_changed
            self._spaces = GroupSpaces(metadata.groups, self._spaces.inside)
            if metadata.has_groups != (self._stays.on_change is not None):
                self._reset()
        if not metadata.has_groups:
            return self._spaces
        is_bloated = len(self._expiries) > 2 * len(self._plates.entries) + STALE_EXPIRIES_MAX
        if is_bloated or now_ms < self._valid_from_ms:
            self._reset()
        while self._expiries and self._expiries[0][0] <= now_ms:
            expiry = heappop(self._expiries)
            self._scheduled.remove(expiry)
            self._marked.add(expiry[1])
        if self._has_list_changed:  # The key of an erased slot does not show its plate.
            self._has_list_changed = False
            self._marked |= self._stays.occupied(self._stays.erased.keys())
        if self._marked:
            marked, self._marked = self._marked, set()
            for slot in sorted(marked):
                self._recount(slot, now_ms)
        return self._spaces

    def _reset(self) -> None:
        """Drop all counts. If there are groups, mark every slot that may count."""
        self._spaces = GroupSpaces(self._metadata.groups, {})
        self._counted, self._marked = {}, set()
        self._expiries, self._scheduled, self._valid_from_ms = [], set(), 0
        if not self._metadata.has_groups:
            self._stays.on_change = self._plates.on_change = None
            return
        self._stays.on_change, self._plates.on_change = self._mark_slot, self._mark_text
        self._has_list_changed = True
        for text in self._plates.texts:
            self._mark_text(text)

    def _mark_slot(self, slot: str) -> None:
        is_listed = without_region(slot) in self._plates.texts
        if is_listed or slot in self._counted or slot in self._stays.erased:
            self._marked.add(slot)

    def _mark_text(self, text: str) -> None:
        self._has_list_changed = True
        self._marked |= self._stays.occupied({text, *self._stays.spellings(text)})

    def _recount(self, slot: str, now_ms: int) -> None:
        stays = self._stays
        if slot in self._counted:
            group, count = self._counted.pop(slot)
            self._spaces.add_cars(group, -count)
        count = len(stays.seen(slot)) if stays.slot_key(slot) == slot else 0
        if not count:
            return
        plate = stays.stays_of(slot)[-1][PLATE] if slot in stays.erased else slot
        for listed in self._plates.same_text(plate):
            if listed[UNTIL] is not None:
                self._note_expiry(listed[UNTIL], slot, now_ms)
        entry = self._plates.find(plate, now_ms)
        if entry is not None and entry[GROUP]:
            group = group_key(entry[GROUP])
            self._counted[slot] = group, count
            self._spaces.add_cars(group, count)

    def _note_expiry(self, until_ms: int, slot: str, now_ms: int) -> None:
        if until_ms <= now_ms:
            self._valid_from_ms = max(self._valid_from_ms, until_ms)
        elif (until_ms, slot) not in self._scheduled:
            self._scheduled.add((until_ms, slot))
            heappush(self._expiries, (until_ms, slot))
