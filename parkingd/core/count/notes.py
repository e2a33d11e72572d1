"""What a node writes for `count likely` that the record would otherwise lack.

An exit leaves the plate's earlier marks in place, because they hold the lengths of its stays. And
the removal of a stay that no exit has ended names the start of that stay, so that the misread exit
of its car is not taken for the exit of another car.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from parkingd.core.cars.stays import Stays, stay_since_ms
from parkingd.core.events.records import NOTE_PREFIX, SINCE, TIME, Mark, Stay, time_of
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import HybridTime

MARKS_KEPT: Final = 32
"""The earlier exit marks that a plate keeps: those of a month, for a car that leaves daily."""

COUNTED_NOTE: Final = NOTE_PREFIX + b"hand count"
"""Says that the removed stay was one of the cars of the last count by hand."""

LEFT_EARLIER_NOTE: Final = NOTE_PREFIX + b"left early"
"""Says that a similar plate had left for the stay of the `since_note`, before an exit under its own
plate ended it. A camera repeats its misreadings, so that exit belongs to a later visit. Without
this note, the two visits would look like one stay of many days."""

_SINCE_NOTE: Final = NOTE_PREFIX + b"from"


def since_note(stays: Sequence[Stay]) -> bytes:
    """The note with the start of the latest of these stays, for the causes of their removal."""
    return _SINCE_NOTE + max(map(stay_since_ms, stays)).to_bytes(6, "big")


def noted_start(cause: bytes) -> HybridTime | None:
    """The time in a `since_note`; None for any other cause."""
    if not cause.startswith(_SINCE_NOTE):
        return None
    return from_ms(int.from_bytes(cause.removeprefix(_SINCE_NOTE), "big"))


def earlier_marks(stays: Stays, plate: str, latest: HybridTime) -> list[Mark]:
    """The marks that a new exit need not replace. A mark that hides a stay goes with that stay."""
    before = min([latest + 1, *map(time_of, stays.stays_of(plate))])
    marks = (it for it in stays.marks_of(plate) if 0 < it[TIME] < before)
    return sorted(marks, key=time_of)


def kept_marks(earlier: Sequence[Mark], count_time: HybridTime) -> set[Mark]:
    """Those of the `earlier_marks` that the count needs: the latest, and those without which a car
    would count again. ``count_time``: the time of the last count by hand."""
    subtracting = [
        mark
        for mark in earlier
        if (since_ms := mark[SINCE]) is None or from_ms(since_ms) <= count_time < mark[TIME]
    ]
    return {*earlier[-MARKS_KEPT:], *subtracting[-MARKS_KEPT:]}
