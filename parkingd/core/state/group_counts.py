"""The cars inside by group and by quota: a materialised view of the stays and the known plates.

Every `enter` needs these counts, so they are maintained incrementally. The stays and the list
report each change, which marks the *slots* (the records of one plate) that it concerns, and the
next read recounts only those. Entries also begin and end, so a heap holds the time at which a slot
changes by itself. Of the cars that share a permit, only the one that came first counts for its
group.

The view exists only while a group has reserved spaces or a limit, or an entry names a permit. It is
built by a full count, and again if the clock is set back across the beginning or end of an entry.

Under `count likely`, a change that marks thousands of slots leaves the view *behind* until
`catch_up` has recounted them in slices. An exact count is never behind.

Invariant: unless it is behind, `current` equals a full count of the counted stays at that time.
"""

from heapq import heappop, heappush, nsmallest
from typing import Final, NamedTuple

from parkingd.core.cars.plate_list import PlateListState
from parkingd.core.cars.rights import rights_of, rights_span
from parkingd.core.cars.stays import Stays
from parkingd.core.cars.tickets import NEVER_MS
from parkingd.core.count.view import CountView
from parkingd.core.events.terms import group_key
from parkingd.core.lot.groups import GroupSpaces, LimitRow
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.lot.registers import STRONG
from parkingd.core.plates.normalization import without_region
from parkingd.core.state.freed_places import FreedPlaces, LimitedGroup, MisreadCars
from parkingd.core.state.quotas import CarQueue, QueuedCar, Quota, QuotaKey, QuotaKind, quotas_of

STALE_EXPIRIES_MAX: Final = 1_024
"""The heap is rebuilt when its size exceeds twice the number of the list's entries by this much."""

READ_SLOTS_MAX: Final = 2_000
SLICE_SLOTS: Final = 100
"""How many slots a read may recount, and how many one `catch_up` recounts. A slot takes about 30
microseconds."""


class _Expiry(NamedTuple):
    """When a plate must be recounted, because its rights may change."""

    at_ms: int
    slot: str


class GroupCounts:
    """The use of the reserved spaces and the quotas of one lot."""

    def __init__(
        self, stays: Stays, plates: PlateListState, metadata: LotMetadata, view: CountView
    ) -> None:
        self._view = view
        self._stays = stays
        self._plates = plates
        self._metadata = metadata
        self._spaces = GroupSpaces({}, {}, {})
        self._groups_changed = 0
        """The value of `LotMetadata.groups_changed` from which `_spaces` was computed."""
        self._counted: dict[str, tuple[str, int]] = {}
        """Slot key -> (group key, cars), for the slots that count for a group."""
        self._queued: dict[str, QueuedCar] = {}
        """Slot key -> its car, if that has a quota."""
        self._queues: dict[QuotaKey, CarQueue] = {}
        """The queues that are not empty."""
        self._misread = MisreadCars()
        self._marked: set[str] = set()
        """The slots that must be recounted. Each is counted, listed or erased, so their number is
        bounded."""
        self._has_list_changed = False
        self._expiries: list[_Expiry] = []
        """A heap of (wall milliseconds, slot key)."""
        self._scheduled: set[_Expiry] = set()
        """The items of `_expiries` as a set, so that none is added twice."""
        self._valid_from_ms = 0
        """The latest beginning or end of an entry that the counts include."""
        self._is_estimate = False
        """Whether the lot had the setting `count likely` when the counts were last complete."""
        self.is_behind = False
        """Whether marked slots are waiting for `catch_up`; read only."""

    def current(self, now_ms: int) -> GroupSpaces:
        """The spaces of the groups and their use at these wall milliseconds."""
        metadata = self._metadata
        if self._groups_changed != metadata.groups_changed:
            self._groups_changed = metadata.groups_changed
            self._mark_groups(metadata.limits.keys() ^ self._spaces.limits.keys())
            self._spaces = GroupSpaces(metadata.groups, metadata.limits, self._spaces.inside)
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

    def queue(self, quota: QuotaKey, now_ms: int) -> CarQueue:
        """The cars inside that belong to this quota."""
        self.current(now_ms)
        return self._queues.get(quota) or CarQueue()

    def has_place(self, quota: Quota, plate: str, now_ms: int) -> bool:
        """Whether the arriving car with this key gets a place in this quota."""
        queue = self.queue(quota.key, now_ms)
        ahead = queue.ahead_of(plate)
        is_contested = ahead >= quota.places or len(queue.cars) > quota.places
        if is_contested and quota.key.kind is QuotaKind.GROUP:
            own = queue.cars[ahead] if ahead < len(queue.cars) else None
            return self._freed_places(self._limited_groups()).has_place(quota.key.folded_name, own)
        return ahead < quota.places

    def limit_rows(self, now_ms: int) -> tuple[LimitRow, ...]:
        """The groups that have a limit, sorted by name."""
        limits = self.current(now_ms).limits
        groups = self._limited_groups()
        places, rows = self._freed_places(groups), []
        for key, (name, limit) in sorted(limits.items()):
            cars, beyond = len(groups[key].cars), places.beyond(key)
            used = min(cars, limit - 1 if places.has_room(key) else limit)
            rows.append(LimitRow(name, limit, used, beyond, freed=cars - used - beyond))
        return tuple(rows)

    def _limited_groups(self) -> dict[str, LimitedGroup]:
        groups = {}
        for key, (_, limit) in self._spaces.limits.items():
            queue = self._queues.get(QuotaKey(QuotaKind.GROUP, key))
            groups[key] = LimitedGroup(limit, queue.cars if queue else ())
        return groups

    def _freed_places(self, groups: dict[str, LimitedGroup]) -> FreedPlaces:
        """Compute the places that unrecognised exits free in these groups. The mode `strong` frees
        none, because a wrong guess would exceed a limit."""
        is_reached = any(len(cars) >= limit for limit, cars in groups.values())
        may_free = is_reached and self._metadata.admission != STRONG
        if not may_free or (selection := self._view.current()) is None:
            return FreedPlaces(groups, ())
        unreadable, readable = selection.unexplained_exits
        queued = [car for limit, cars in groups.values() if limit for car in cars]
        left = self._misread.find(queued, readable)
        remaining = {
            key: LimitedGroup(limit, [it for it in cars if it.plate not in left])
            for key, (limit, cars) in groups.items()
        }
        return FreedPlaces(remaining, unreadable)

    @property
    def _is_needed(self) -> bool:
        return bool(self._metadata.groups or self._metadata.limits or self._plates.shared_count)

    def _reset(self) -> None:
        """Drop all counts. If the view is needed, mark every listed plate for a recount."""
        self._spaces = GroupSpaces(self._metadata.groups, self._metadata.limits, {})
        self._counted, self._queued, self._queues, self._marked = {}, {}, {}, set()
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
        is_counted = slot in self._counted or slot in self._queued
        if is_listed or is_counted or slot in self._stays.erased:
            self._marked.add(slot)

    def _mark_text(self, text: str) -> None:
        self._has_list_changed = True
        self._marked |= self._stays.occupied({text, *self._stays.spellings(text)})

    def _mark_groups(self, keys: set[str]) -> None:
        for key in keys:
            for entry in self._plates.of_group(key):
                self._mark_text(without_region(entry.plate))

    def _recount(self, slot: str, now_ms: int) -> None:
        stays, plates = self._stays, self._plates
        self._count(slot, None)
        if car := self._queued.pop(slot, None):
            self._update_queues(car, car.quotas, is_added=False)
        counted = self._view.counted(slot) if stays.slot_key(slot) == slot else ()
        if not counted:
            return
        plate = stays.stays_of(slot)[-1].plate if slot in stays.erased else slot
        self._note_span(*rights_span(plates.views(plate), now_ms), slot)
        rights = rights_of(plates, plate, now_ms)
        if not rights.permit:
            self._count(slot, rights.group, len(counted))
        if quotas := quotas_of(rights, self._metadata):
            came, keys = min(stay.time for stay in counted), tuple(it.key for it in quotas)
            self._queued[slot] = QueuedCar(came, plate, slot, rights.group, keys)
            self._update_queues(self._queued[slot], keys, is_added=True)

    def _update_queues(
        self, car: QueuedCar, quotas: tuple[QuotaKey, ...], *, is_added: bool
    ) -> None:
        """Add the car to the queue of the first of these quotas, or remove it. If that quota is a
        permit, this may change which of the permit's cars counts for its group."""
        if not quotas:
            return
        key = quotas[0]
        queue = self._queues.pop(key, None) or CarQueue()
        if key.kind is QuotaKind.PERMIT:
            self._count_permit(queue, is_added=False)
        if is_added:
            queue.add(car)
        else:
            queue.remove(car)
        if key.kind is QuotaKind.PERMIT:
            self._count_permit(queue, is_added=True)
        if queue.cars:
            self._queues[key] = queue

    def _count_permit(self, queue: CarQueue, *, is_added: bool) -> None:
        """Add or remove the places that a shared permit takes in its groups. The permit's first car
        counts towards the group's limit. Its first car with an entry in effect counts towards the
        reserved spaces."""
        if first := next(iter(queue.cars), None):
            self._update_queues(first, first.quotas[1:], is_added=is_added)
        if valid := next((car for car in queue.cars if car.group is not None), None):
            self._count(valid.slot, valid.group if is_added else None)

    def _count(self, slot: str, group: str | None, cars: int = 1) -> None:
        """Move the cars with the plate key ``slot`` from their previous group to this group. With
        None, they count for no group."""
        if slot in self._counted:
            key, counted = self._counted.pop(slot)
            self._spaces.change_inside(key, -counted)
        if group:
            self._counted[slot] = group_key(group), cars
            self._spaces.change_inside(group_key(group), cars)

    def _note_span(self, since_ms: int, until_ms: int, slot: str) -> None:
        self._valid_from_ms = max(self._valid_from_ms, since_ms)
        expiry = _Expiry(until_ms, slot)
        if until_ms < NEVER_MS and expiry not in self._scheduled:
            self._scheduled.add(expiry)
            heappush(self._expiries, expiry)
