"""The list of known plates (season tickets, staff, denied plates), an observed-remove map.

Each change is one event (docs/protocol-cars.md#known-plates). It covers the entries of its plate
that its origin had seen, and replaces them; a removal puts nothing in their place. So the list
needs no tombstones, and its entries are a pure function of the applied events. If two nodes list
one plate concurrently, both entries are kept, and the later one takes effect.

An entry is stored under the key of its plate. It applies to every key that may be the same car: the
same text, unless the two keys name different regions.

Two machines may have used one dot, so the list also has a checksum. A repair then brings back the
entries that only one side had, including those that the other side has removed. Fingerprints of the
latest removed entries, kept in memory, identify those.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Mapping, Set
from hashlib import blake2b
from typing import Final

from parkingd.core.cars.stay_table import UnsavedChanges
from parkingd.core.events.erased import erased_among, erased_key, is_erased
from parkingd.core.events.kinds import ACCESS_DENIED, ACCESS_NONE, Event, Listing
from parkingd.core.events.records import (
    ACCESS,
    ORIGIN,
    PLATE,
    SEQ,
    TIME,
    UNTIL,
    Listed,
    dot_of,
)
from parkingd.core.plates.normalization import may_be_same_car, without_region
from parkingd.core.time.ids import Dot, HybridTime, ReplicaId

CHECKSUM_MODULUS: Final = 2**64

REMOVED_MAX: Final = 10_000
"""How many removed entries a node recognises. Their fingerprints take about 1 MB."""


def listed_by(event: Event) -> Listed | None:
    """The entry that this event adds to the list, if any."""
    origin, seq, time, body = event
    if not isinstance(body, Listing) or body.access == ACCESS_NONE:
        return None
    return (seq, origin, time, body.plate, body.access, body.until, body.group, body.reason)


def is_denied(entry: Listed) -> bool:
    """Whether the plate of this entry may not come in."""
    return entry[ACCESS] == ACCESS_DENIED


def is_over(entry: Listed, now_ms: int) -> bool:
    """Whether this entry has expired at these wall milliseconds."""
    return entry[UNTIL] is not None and entry[UNTIL] <= now_ms


def _recency(entry: Listed) -> tuple[HybridTime, ReplicaId, int]:
    """Of two entries of one key, the one with the greater value takes effect."""
    return entry[TIME], entry[ORIGIN], entry[SEQ]


def _fingerprint(entry: Listed) -> int:
    """A hash of the entry without its dot."""
    text = "\0".join(map(str, entry[TIME:])).encode(errors="surrogatepass")
    return int.from_bytes(blake2b(text, digest_size=8).digest(), "big")


def _summand(dot: Dot, fingerprint: int) -> int:
    """The contribution of an entry to the checksum."""
    return fingerprint * (2 * sum(dot) + 1)


class PlateList:
    """The list of one lot. ``unsaved`` is shared with `Stays`."""

    def __init__(self, unsaved: UnsavedChanges) -> None:
        self.entries: dict[Dot, Listed] = {}
        """Read only."""
        self._by_plate: dict[str, tuple[Listed, ...]] = {}
        """Bare key -> the entries of that text, of all regions."""
        self.checksum = 0
        """Equal for equal lists; read only."""
        self._removed: OrderedDict[int, None] = OrderedDict()
        """The fingerprints of the entries that changes have covered, the oldest first."""
        self.returned: dict[Dot, Listed] = {}
        """The entries that were added again after their removal; read only."""
        self._unsaved = unsaved
        self.on_change: Callable[[str], None] | None = None
        """Called with the bare key of each entry that is added or dropped."""

    # --- changes -------------------------------------------------------------------------

    def add(self, entry: Listed, *, save: bool = True) -> None:
        """Put an entry on the list."""
        dot = dot_of(entry)
        self.drop(dot)
        self.entries[dot] = entry
        fingerprint = _fingerprint(entry)
        self.checksum = (self.checksum + _summand(dot, fingerprint)) % CHECKSUM_MODULUS
        if fingerprint in self._removed:
            self.returned[dot] = entry
        text = without_region(entry[PLATE])
        self._by_plate[text] = (*self._by_plate.get(text, ()), entry)
        if self.on_change is not None:
            self.on_change(text)
        if save:
            self._unsaved.dropped.pop(dot, None)
            self._unsaved.records.append(entry)

    def drop(self, dot: Dot) -> None:
        """Take an entry off the list, if it is there."""
        entry = self.entries.pop(dot, None)
        if entry is None:
            return
        self.checksum = (self.checksum - _summand(dot, _fingerprint(entry))) % CHECKSUM_MODULUS
        self.returned.pop(dot, None)
        text = without_region(entry[PLATE])
        rest = tuple([other for other in self._by_plate[text] if other is not entry])
        if rest:
            self._by_plate[text] = rest
        else:
            del self._by_plate[text]
        if self.on_change is not None:
            self.on_change(text)
        self._unsaved.dropped[dot] = None

    def cover(self, plate: str, dot: Dot) -> None:
        """Drop an entry that a change of this plate replaces or removes. If two machines have used
        the dot, the entry here may be of another plate, and then it stays."""
        entry = self.entries.get(dot)
        if entry is not None and (is_erased(plate) or may_be_same_car(entry[PLATE], plate)):
            self._removed[_fingerprint(entry)] = None
            if len(self._removed) > REMOVED_MAX:
                self._removed.popitem(last=False)
            self.drop(dot)

    def erase(self, until: Mapping[str, HybridTime]) -> None:
        """Drop the entries of the plates with these erased keys, up to these times."""
        plates = {entry[PLATE] for entry in self.entries.values()}
        known = erased_among(plates, until)
        for entry in list(self.entries.values()) if known else ():
            if entry[PLATE] in known and entry[TIME] <= until[erased_key(entry[PLATE])]:
                self.drop(dot_of(entry))

    # --- reading -------------------------------------------------------------------------

    @property
    def texts(self) -> Set[str]:
        """The bare keys of all entries."""
        return self._by_plate.keys()

    def same_text(self, key: str) -> tuple[Listed, ...]:
        """Every entry that may be of this plate, whether or not it is in effect."""
        found = self._by_plate.get(without_region(key), ())
        return tuple([entry for entry in found if may_be_same_car(entry[PLATE], key)])

    def of(self, key: str) -> tuple[Listed, ...]:
        """The entries of exactly this key, the latest first."""
        found = [
            entry for entry in self._by_plate.get(without_region(key), ()) if entry[PLATE] == key
        ]
        return tuple(sorted(found, key=_recency, reverse=True))

    def find(self, key: str, now_ms: int) -> Listed | None:
        """The entry in effect for a car with this key. An entry of the exact key is preferred to
        one that differs by having or lacking a region."""
        found = self._by_plate.get(without_region(key))
        if found is None:
            return None
        if len(found) == 1 and found[0][PLATE] == key:  # The common case.
            return None if is_over(found[0], now_ms) else found[0]
        latest = {entry[PLATE]: entry for entry in sorted(self.same_text(key), key=_recency)}
        valid = [entry for entry in latest.values() if not is_over(entry, now_ms)]
        return max(valid, key=lambda entry: (entry[PLATE] == key, _recency(entry)), default=None)

    def counting(self) -> list[Listed]:
        """The latest entry of each key, sorted by key."""
        latest = {entry[PLATE]: entry for entry in sorted(self.entries.values(), key=_recency)}
        return [latest[key] for key in sorted(latest)]
