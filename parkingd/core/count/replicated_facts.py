"""The additional facts that a node keeps in the replicated state for the setting `count likely`.

- An exit leaves the plate's earlier tombstones in place, because they hold the lengths of the car's
  earlier stays.
- The removal of a stay that no exit has ended carries a *note* with the start of that stay. The
  count can then assign a misread exit to this car, instead of to another car.
"""

from collections.abc import Sequence
from typing import Final

from parkingd.core.cars.stays import Stays
from parkingd.core.events.records import NOTE_PREFIX, Stay, Tombstone, stay_since_ms, time_of
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import HybridTime

TOMBSTONES_KEPT: Final = 32
"""The earlier tombstones that a plate keeps: those of a month, for a car that leaves daily."""

COUNTED_NOTE: Final = NOTE_PREFIX + b"hand count"
"""The note that the removed stay was one of the cars of the last count by hand."""

LEFT_EARLIER_NOTE: Final = NOTE_PREFIX + b"left early"
"""The note that a car with a similar plate had already left during a stay, before an exit under the
stay's own plate ended it. A `since_note` identifies the stay.

A camera repeats its misreadings, so the second exit belongs to a later visit. Without this note,
the two visits would look like one stay of many days.
"""

_SINCE_NOTE: Final = NOTE_PREFIX + b"from"


def since_note(stays: Sequence[Stay]) -> bytes:
    """Encode the start of the latest of these stays as a note. The removal of the stays carries the
    note in its field ``causes``, among the request ids."""
    return _SINCE_NOTE + max(map(stay_since_ms, stays)).to_bytes(6, "big")


def noted_start(cause: bytes) -> HybridTime | None:
    """The time in a `since_note`; None if ``cause`` is a request id or another note."""
    if not cause.startswith(_SINCE_NOTE):
        return None
    return from_ms(int.from_bytes(cause.removeprefix(_SINCE_NOTE), "big"))


def earlier_tombstones(stays: Stays, plate: str, latest: HybridTime) -> list[Tombstone]:
    """The tombstones of this plate that a new exit may leave in place, the oldest first. A
    tombstone that hides a stay is not among them, because it is removed together with that stay."""
    before = min([latest + 1, *map(time_of, stays.stays_of(plate))])
    tombstones = (it for it in stays.tombstones_of(plate) if 0 < it.time < before)
    return sorted(tombstones, key=time_of)


def kept_tombstones(earlier: Sequence[Tombstone], count_time: HybridTime) -> set[Tombstone]:
    """Select the earlier tombstones that the count still needs: the latest ones, and those without
    which a car that has left would count as inside again. ``count_time`` is the time of the last
    count by hand."""
    subtracting = [
        tombstone
        for tombstone in earlier
        if (since_ms := tombstone.since) is None or from_ms(since_ms) <= count_time < tombstone.time
    ]
    return {*earlier[-TOMBSTONES_KEPT:], *subtracting[-TOMBSTONES_KEPT:]}
