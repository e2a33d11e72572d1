"""The cars inside by group and by permit: a materialised view of the stays and the known plates.

Every `enter` needs these counts, so they are maintained incrementally. The stays and the list
report each change, which marks the *slots* (the records of one plate) that it concerns, and the
next read recounts only those. Entries also begin and end, so a heap holds the time at which a slot
changes by itself. Of the cars that share a permit, only the one that came first counts for its
group.

The view exists only while a group has reserved spaces or an entry names a permit. It is built by a
full count, and again if the clock is set back across the beginning or end of an entry.

Under `count likely`, a change that marks thousands of slots leaves the view *behind* until
`catch_up` has recounted them in slices. An exact count is never behind.

Invariant: unless it is behind, `current` equals a full count of the counted stays at that time.
"""

from __future__ import annotations

from heapq import heappop, heappush, nsmallest
from typing import Final, NamedTuple

from parkingd.core.cars.plate_list import PlateList
from parkingd.core.cars.rights import rights_of, rights_span
from parkingd.core.cars.stays import Stays
from parkingd.core.cars.tickets import NEVER_MS
from parkingd.core.count.view import CountView
from parkingd.core.events.records import PLATE, TIME
from parkingd.core.lot.groups import GroupSpaces, group_key
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.plates.normalization import without_region
from parkingd.core.time.ids import HybridTime

STALE_EXPIRIES_MAX: Final = 1_024
"""The heap is rebuilt when it has this many items more than twice the entries of the list."""

READ_SLOTS_MAX: Final = 2_000
SLICE_SLOTS: Final = 300
"""How many slots a read may recount, and how many one `catch_up` recounts. A slot takes about 30
microseconds."""


class _User(NamedTuple):
    """A car inside whose entry names a permit."""

    came: HybridTime
    plate: str
    group: str | None
    """The group of the car's entry; None if the entry is not in effect."""


class _Expiry(NamedTuple):
    """When a plate must be recounted, because its rights may change."""

    at_ms: int
    slot: str


class GroupCounts:
    """The use of the reserved spaces of one lot."""

    def __init__(
        self, stays: Stays, plates: PlateList, metadata: LotMetadata, view: CountView
    ) -> None:
        self._view = view
        self._stays = stays
        self._plates = plates
        self._metadata = metadata
        self._spaces = GroupSpaces({}, {})
        self._groups_changed = 0
        """`LotMetadata.groups_changed` when `_spaces` was made."""
        self._counted: dict[str, tuple[str, int]] = {}
        """Slot key -> (group key, cars), for the slots that count for a group."""
        self._permits: dict[str, str] = {}
        """Slot key -> its permit."""
        self._users: dict[str, dict[str, _User]] = {}
        """Permit -> its cars inside, by slot key."""
        self._marked: set[str] = set()
        """The slots to recount. All are counted, listed or erased, so their number is bounded."""
        self._has_list_changed = False
        self._expiries: list[_Expiry] = []
        """A heap of (wall milliseconds, slot key)."""
        self._scheduled: set[_Expiry] = set()
        """The items of `_expiries` as a set, so that none is added twice."""
        self._valid_from_ms = 0
        """The latest beginning or end of an entry that the counts include."""
        self._is_estimate = False
        """Whether the counts were last complete under `count likely`."""
        self.is_behind = False
        """Whether marked slots are waiting for `catch_up`; read only."""

    def current(self, now_ms: int) -> GroupSpaces:
        """The spaces of the groups and their use at these wall milliseconds."""
        metadata = self._metadata
        if self._groups_changed != metadata.groups_changed:
            self._groups_changed = metadata.groups_changed
            self._spaces = GroupSpaces(metadata.groups, self._spaces.inside)
        is_needed = self._is_needed
        if is_needed != (self._mark_slot in self._stays.watchers):
            self._reset()
        if not is_needed:
            return self._spaces
        self._view.current()
        is_bloated = len(self._expiries) > 2 * len(self._plates.entries) + STALE_EXPIRIES_MAX
        if is_bloated or now_ms < self._valid_from_ms:
            self._reset()
        while self._expiries and self._expiries[0].at_ms <= now_ms:
            expiry = heappop(self._expiries)
            self._scheduled.remove(expiry)
            self._marked.add(expiry.slot)
        if self._has_list_changed:  # The key of an erased slot does not show its plate.
            self._has_list_changed = False
            self._marked |= self._stays.occupied(self._stays.erased.keys())
        may_lag = self._is_estimate or metadata.is_likely
        self.is_behind = may_lag and len(self._marked) > READ_SLOTS_MAX
        if not self.is_behind:
            self._is_estimate = metadata.is_likely
            marked, self._marked = self._marked, set()
            for slot in sorted(marked):
                self._recount(slot, now_ms)
        return self._spaces

    def catch_up(self, now_ms: int) -> None:
        """Do one slice of the outstanding work."""
        self.current(now_ms)
        for slot in nsmallest(SLICE_SLOTS, self._marked):
            self._marked.remove(slot)
            self._recount(slot, now_ms)

    def permit_users(self, permit: str, now_ms: int) -> list[str]:
        """The plates inside that have the permit with this key, in the order of their arrival."""
        self.current(now_ms)
        return [user.plate for user in sorted(self._users.get(permit, {}).values())]

    @property
    def _is_needed(self) -> bool:
        return self._metadata.has_groups or self._plates.shared_count > 0

    def _reset(self) -> None:
        """Drop all counts. If the view is needed, mark every listed plate for a recount."""
        self._spaces = GroupSpaces(self._metadata.groups, {})
        self._counted, self._permits, self._users, self._marked = {}, {}, {}, set()
        self._expiries, self._scheduled, self._valid_from_ms = [], set(), 0
        self.is_behind = False
        if not self._is_needed:
            self._stays.watchers.discard(self._mark_slot)
            self._view.watchers.discard(self._mark_slot)
            self._plates.watchers.discard(self._mark_text)
            return
        self._stays.watchers.add(self._mark_slot)
        self._view.watchers.add(self._mark_slot)
        self._plates.watchers.add(self._mark_text)
        self._has_list_changed = True
        for text in self._plates.texts:
            self._mark_text(text)

    def _mark_slot(self, slot: str) -> None:
        is_listed = without_region(slot) in self._plates.texts
        is_counted = slot in self._counted or slot in self._permits
        if is_listed or is_counted or slot in self._stays.erased:
            self._marked.add(slot)

    def _mark_text(self, text: str) -> None:
        self._has_list_changed = True
        self._marked |= self._stays.occupied({text, *self._stays.spellings(text)})

    def _recount(self, slot: str, now_ms: int) -> None:
        stays, plates = self._stays, self._plates
        self._count(slot, None)
        if slot in self._permits:
            permit = self._permits.pop(slot)
            del self._users[permit][slot]
            self._count_first(permit)
        counted = self._view.counted(slot) if stays.slot_key(slot) == slot else ()
        if not counted:
            return
        plate = stays.stays_of(slot)[-1][PLATE] if slot in stays.erased else slot
        self._note_span(*rights_span(plates, plate, now_ms), slot)
        rights = rights_of(plates, plate, now_ms)
        if permit := rights.permit:
            came = min(stay[TIME] for stay in counted)
            self._permits[slot] = permit
            self._users.setdefault(permit, {})[slot] = _User(came, plate, rights.group)
            self._count_first(permit)
        else:
            self._count(slot, rights.group, len(counted))

    def _count_first(self, permit: str) -> None:
        users = self._users[permit]
        valid = (slot for slot, user in users.items() if user.group is not None)
        first = min(valid, key=users.__getitem__, default=None)
        for slot, user in users.items():
            self._count(slot, user.group if slot == first else None)
        if not users:
            del self._users[permit]

    def _count(self, slot: str, group: str | None, cars: int = 1) -> None:
        """Count the cars with the plate key ``slot`` for this group, or for none, instead of for
        their previous group."""
        if slot in self._counted:
            key, counted = self._counted.pop(slot)
            self._spaces.add_cars(key, -counted)
        if group:
            self._counted[slot] = group_key(group), cars
            self._spaces.add_cars(group_key(group), cars)

    def _note_span(self, since_ms: int, until_ms: int, slot: str) -> None:
        self._valid_from_ms = max(self._valid_from_ms, since_ms)
        expiry = _Expiry(until_ms, slot)
        if until_ms < NEVER_MS and expiry not in self._scheduled:
            self._scheduled.add(expiry)
            heappush(self._expiries, expiry)
