"""The list of known plates: season tickets, staff, and plates that may not come in.

How it works (docs/protocol-cars.md#known-plates). Each change of the list is one event. It names
the entries of its plate that its node knew, and replaces them; an event that takes a plate off the
list leaves nothing in their place. So the list needs no marks of what is gone, and which entries
are there is a pure function of the events seen. When two nodes that cannot hear each other have put
one plate on the list, both entries stay, and the later one counts.

An entry is kept under the key of its plate. It counts for each key that may be the same car: one
text, and not two regions.
"""

from __future__ import annotations

from collections.abc import Mapping

from parkingd.core.erased import erased_among, erased_key
from parkingd.core.events import ACCESS_DENIED, ACCESS_NONE, Event, Listing
from parkingd.core.groups import group_key
from parkingd.core.ids import Dot, HybridTime, ReplicaId
from parkingd.core.plates import bare, may_be_one
from parkingd.core.records import ACCESS, GROUP, ORIGIN, PLATE, SEQ, TIME, UNTIL, Listed, dot_of
from parkingd.core.stay_table import UnsavedChanges
from parkingd.core.stays import Stays


def listed_by(event: Event) -> Listed | None:
    """The entry that this event puts on the list; None if it puts none there."""
    origin, seq, time, body = event
    if not isinstance(body, Listing) or body.access == ACCESS_NONE:
        return None
    return (seq, origin, time, body.plate, body.access, body.until, body.group, body.reason)


def is_denied(entry: Listed) -> bool:
    """Whether the plate of this entry may not come in."""
    return entry[ACCESS] == ACCESS_DENIED


def is_over(entry: Listed, now_ms: int) -> bool:
    """Whether this entry counts as not there, at these wall milliseconds."""
    return entry[UNTIL] is not None and entry[UNTIL] <= now_ms


def _age(entry: Listed) -> tuple[HybridTime, ReplicaId, int]:
    """Of two entries of one key, the greater counts."""
    return entry[TIME], entry[ORIGIN], entry[SEQ]


class PlateList:
    """The list of one lot. ``unsaved`` is shared with `Stays`."""

    def __init__(self, unsaved: UnsavedChanges) -> None:
        self.entries: dict[Dot, Listed] = {}
        """Read only."""
        self._by_plate: dict[str, tuple[Listed, ...]] = {}
        """Bare key -> the entries of that text, of all regions."""
        self._unsaved = unsaved

    # --- changes -------------------------------------------------------------------------

    def add(self, entry: Listed, *, save: bool = True) -> None:
        """Put an entry on the list."""
        dot = dot_of(entry)
        self.drop(dot)
        self.entries[dot] = entry
        text = bare(entry[PLATE])
        self._by_plate[text] = (*self._by_plate.get(text, ()), entry)
        if save:
            self._unsaved.dropped.pop(dot, None)
            self._unsaved.records.append(entry)

    def drop(self, dot: Dot) -> None:
        """Take an entry off the list, if it is there."""
        entry = self.entries.pop(dot, None)
        if entry is None:
            return
        text = bare(entry[PLATE])
        rest = tuple([other for other in self._by_plate[text] if other is not entry])
        if rest:
            self._by_plate[text] = rest
        else:
            del self._by_plate[text]
        self._unsaved.dropped[dot] = None

    def erase(self, until: Mapping[str, HybridTime]) -> None:
        """Drop the entries of the plates with these erased keys, up to these times."""
        plates = {entry[PLATE] for entry in self.entries.values()}
        known = erased_among(plates, until)
        for entry in list(self.entries.values()) if known else ():
            if entry[PLATE] in known and entry[TIME] <= until[erased_key(entry[PLATE])]:
                self.drop(dot_of(entry))

    # --- reading -------------------------------------------------------------------------

    def same_text(self, key: str) -> tuple[Listed, ...]:
        """Every entry that may be of this plate, whichever of them counts."""
        found = self._by_plate.get(bare(key), ())
        return tuple([entry for entry in found if may_be_one(entry[PLATE], key)])

    def of(self, key: str) -> tuple[Listed, ...]:
        """The entries of exactly this key, the one that counts first."""
        found = [entry for entry in self._by_plate.get(bare(key), ()) if entry[PLATE] == key]
        return tuple(sorted(found, key=_age, reverse=True))

    def find(self, key: str, now_ms: int) -> Listed | None:
        """What the list says of a car with this key: first of its own key, then of the plate
        without a region or with one."""
        found = self._by_plate.get(bare(key))
        if found is None:
            return None
        if len(found) == 1 and found[0][PLATE] == key:  # Nearly all are alone.
            return None if is_over(found[0], now_ms) else found[0]
        counting = {entry[PLATE]: entry for entry in sorted(self.same_text(key), key=_age)}
        valid = [entry for entry in counting.values() if not is_over(entry, now_ms)]
        return max(valid, key=lambda entry: (entry[PLATE] == key, _age(entry)), default=None)

    def counting(self) -> list[Listed]:
        """The entry that counts of each key, in the order of the keys."""
        counting = {entry[PLATE]: entry for entry in sorted(self.entries.values(), key=_age)}
        return [counting[key] for key in sorted(counting)]

    def inside(self, stays: Stays, now_ms: int) -> dict[str, int]:
        """How many cars of each group are inside, by `groups.group_key`."""
        found: dict[str, int] = {}
        for plate, count in stays.inside_among(self._by_plate.keys()).items():
            entry = self.find(plate, now_ms)
            if entry is not None and entry[GROUP]:
                group = group_key(entry[GROUP])
                found[group] = found.get(group, 0) + count
        return found
