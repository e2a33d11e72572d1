"""Applies the registers that mark a plate as erased to the stays and the list of known plates.

A plate is erased up to the time of its register, but not beyond the local hybrid clock. An erasure
whose register is ahead of that clock is *capped*, and is extended as the clock advances. Every
argument ``now`` is the last time of that clock. `core.events.erased` defines what replaces a plate.
"""

from collections.abc import Iterable

from parkingd.core.cars.plate_list import PlateListState
from parkingd.core.cars.stays import Stays
from parkingd.core.events.erased import (
    erased_by,
    erased_key,
    erased_record,
    erasure_register,
    is_entry_erased,
)
from parkingd.core.events.kinds import Event, Setting
from parkingd.core.events.records import Listed, Record
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.time.ids import HybridTime


class Erasures:
    """The progress of the erasures in one replica."""

    def __init__(self, stays: Stays, plate_list: PlateListState, metadata: LotMetadata) -> None:
        self._stays, self._plate_list, self._metadata = stays, plate_list, metadata
        self._capped: dict[str, Event] = {}
        """The erasures whose registers are later than the local clock, by erased key."""
        self._awaited: set[str] = set()
        """The erased keys that occur in changes of the list, and whose registers have not arrived
        yet."""

    def apply(self, events: Iterable[Event], now: HybridTime) -> None:
        """Erase the plates that these events mark as erased. Other events have no effect."""
        until: dict[str, HybridTime] = {}
        for event in events:
            if isinstance(event.body, Setting) and (key := erased_by(event.body.key)) is not None:
                until[key] = min(event.time, now)
                register = self._metadata.setting_event(event.body.key) or event
                if register.time > until[key]:
                    self._capped[key] = register
        if until:
            self._stays.erase(until)
            self._plate_list.erase(until, self._stays.plates_being_erased)

    def extend(self, now: HybridTime) -> None:
        """Extend each capped erasure to the present."""
        erased = self._stays.erased
        self._capped = {key: it for key, it in self._capped.items() if erased[key] < it.time}
        if behind := [it for key, it in self._capped.items() if erased[key] < now]:
            self.apply(behind, now)

    def finish(self, now: HybridTime) -> None:
        """Complete the capped erasures whose time has passed. Call this before the clock is saved:
        a restart assumes that every erasure up to the saved time is complete."""
        erased = self._stays.erased
        if any(erased[key] < it.time <= now for key, it in self._capped.items()):
            self.extend(now)

    def finished(self) -> dict[str, HybridTime]:
        """Map each erased key to the time up to which its plate is erased. Capped erasures are left
        out."""
        return {key: time for key, time in self._stays.erased.items() if key not in self._capped}

    def is_ahead(self, plate: str, now: HybridTime) -> bool:
        """Whether an erasure with a future time will cover what is recorded of this plate now."""
        register = self._metadata.setting_event(erasure_register(erased_key(plate)))
        return register is not None and register.time > now

    def note_listing(self, plate: str) -> None:
        """Note a change to the list, whose plate may be an erased key that has no register yet.
        `Stays.note_erased_keys` must have seen the plate."""
        if plate in self._stays.unregistered:
            self._awaited.add(plate)

    @property
    def is_any_pending(self) -> bool:
        """Whether an erasure is capped, or its register has not arrived."""
        return bool(self._capped or self._awaited & self._stays.unregistered)

    def erased_form(self, record: Record) -> Record | None:
        """Apply the known erasures to a record; None for a list entry that they remove."""
        erased = self._stays.erased
        if isinstance(record, Listed):
            return None if is_entry_erased(record, erased) else record
        return erased_record(record, erased) if erased else record
