"""What the records of one plate say about the count: its visits, and its unmatched exits.

Under `count likely` the record keeps two things that it would otherwise drop. An exit leaves the
plate's last marks in place. And the removal of a stay that no exit has ended names the start of
that stay, so that the misread exit of its car is not taken for the exit of another one.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from parkingd.core.cars.plate_list import PlateList, is_denied
from parkingd.core.cars.stays import Stays, stay_since_ms
from parkingd.core.cars.tickets import NEVER_MS
from parkingd.core.events.records import (
    CAUSES,
    GATE,
    NOTE_PREFIX,
    PLATE,
    SINCE,
    TIME,
    UNTIL,
    Mark,
    Stay,
    dot_of,
    is_of_removal,
    marked_at,
    time_of,
)
from parkingd.core.lot.hand_count import HandCount
from parkingd.core.time.hybrid import from_ms, physical_ms
from parkingd.core.time.ids import Dot, HybridTime, dot_cause

MINUTE: Final = from_ms(60_000)
HOUR: Final = 60 * MINUTE
DAY: Final = 24 * HOUR
WEEK: Final = 7 * DAY

KNOWN_STAY: Final = 30 * DAY
"""How long the stay of a known plate counts. The marks of misread exits last no longer."""

REGULAR_STAY: Final = 14 * DAY
"""How long a stay counts if its car had left in the day before. If halved, residents who stay for
long are missing. If doubled, the missed exits of visitors who came twice add up."""

MARKS_KEPT: Final = 8
"""The earlier exit marks that a plate keeps: those of a week, for a car that leaves daily."""

_SINCE_NOTE: Final = NOTE_PREFIX + b"from"


class Limits(NamedTuple):
    """The settings on which the visits depend."""

    stay: HybridTime
    sees_exits: bool
    hand_count: HandCount
    reread: HybridTime


class Visit(NamedTuple):
    """A stay, open or ended."""

    until: HybridTime
    """When it stops counting, or would have."""
    start: HybridTime
    plate: str
    dot: Dot
    end: HybridTime = 0
    """When it ended; 0: it is open."""
    has_exit: bool = False
    """An exit ended it. Otherwise it was removed, or replaced by the next entry of its car."""


class UnmatchedExit(NamedTuple):
    """An exit whose plate had no stay."""

    time: HybridTime
    dot: Dot
    plate: str


def since_note(stays: Sequence[Stay]) -> bytes:
    """The note with the start of the latest of these stays, for the causes of their removal."""
    return _SINCE_NOTE + max(map(stay_since_ms, stays)).to_bytes(6, "big")


def earlier_marks(stays: Stays, plate: str, latest: HybridTime) -> list[Mark]:
    """The marks that a new exit need not replace. A mark that hides a stay goes with that stay."""
    before = min([latest + 1, *map(time_of, stays.stays_of(plate))])
    marks = (it for it in stays.marks_of(plate) if 0 < it[TIME] < before)
    return sorted(marks, key=time_of)


def evidence_of(
    stays: Stays, plates: PlateList, slot: str, limits: Limits
) -> list[Visit | UnmatchedExit]:
    """The unmatched exits of this slot, and those of its visits that can affect the count."""
    marks, inside = stays.marks_of(slot), stays.seen(slot)
    exits, removals = _exits_and_removals(marks) if marks else ([], {})
    starts = [*removals, *map(_start, stays.stays_of(slot))] if exits else []
    found: list[Visit | UnmatchedExit] = []
    left: list[HybridTime] = []

    def visit(record: Stay | Mark, start: HybridTime, end: HybridTime = 0) -> Visit:
        until = _until(plates, record[PLATE], start, left, limits)
        return Visit(until, start, record[PLATE], dot_of(record), end, bool(end and record[TIME]))

    previous, previous_start = 0, None
    for mark in exits:
        time, since_ms = mark[TIME], mark[SINCE]
        # The node that recorded the exit may not have had the entry yet.
        late_entry = max((it for it in starts if previous < it <= time), default=None)
        start = late_entry if since_ms is None else from_ms(since_ms)
        if start is None:
            if not _is_second_record(mark, exits, limits.reread):
                found.append(UnmatchedExit(time, dot_of(mark), mark[PLATE]))
        elif start != previous_start:
            if time - start > limits.stay or start <= limits.hand_count.time < time:
                found.append(visit(mark, start, time))
            left.append(time)
        previous, previous_start = time, start
    restored = {*map(stay_since_ms, inside), *(it[SINCE] for it in exits)}
    for start, mark in sorted(removals.items())[-MARKS_KEPT:]:
        end = marked_at(mark) + from_ms(1)  # A removal has only the millisecond.
        if physical_ms(start) not in restored and not any(start < it < end for it in left):
            found.append(visit(mark, start, end))
    return found + [visit(stay, _start(stay)) for stay in inside]


def _is_second_record(mark: Mark, exits: Sequence[Mark], reread: HybridTime) -> bool:
    """Whether another node has recorded this unmatched exit too: earlier, or with its stay."""
    return any(
        it[GATE] == mark[GATE] and abs(it[TIME] - mark[TIME]) <= reread
        for place, it in enumerate(exits)
        if it[SINCE] or place < exits.index(mark)
    )


def _exits_and_removals(marks: Sequence[Mark]) -> tuple[list[Mark], dict[HybridTime, Mark]]:
    """The exits that no removal has withdrawn, in time order, and the first removal of each stay
    by the start of that stay."""
    marks = sorted(marks, key=lambda it: (marked_at(it), dot_of(it)))
    closed = {cause: it for it in reversed(marks) if is_of_removal(it) for cause in it[CAUSES]}
    exits = [it for it in marks if not is_of_removal(it) and dot_cause(dot_of(it)) not in closed]
    return exits, {
        from_ms(int.from_bytes(cause.removeprefix(_SINCE_NOTE), "big")): mark
        for cause, mark in closed.items()
        if cause.startswith(_SINCE_NOTE)
    }


def _start(stay: Stay) -> HybridTime:
    since_ms = stay_since_ms(stay)
    return stay[TIME] if since_ms == physical_ms(stay[TIME]) else from_ms(since_ms)


def _until(
    plates: PlateList, plate: str, start: HybridTime, left: Sequence[HybridTime], limits: Limits
) -> HybridTime:
    """When a stay stops counting. A car that returns may count for longer, because its next entry
    repairs a missed exit. ``left``: the times of the car's matched exits."""
    length, count = limits.stay, limits.hand_count
    if length >= DAY:
        if any(0 <= start - it < DAY for it in left):
            length = max(length, REGULAR_STAY)
        for entry in plates.candidates(plate, physical_ms(start)) if limits.sees_exits else ():
            if not is_denied(entry):
                length = max(length, min(KNOWN_STAY, from_ms(entry[UNTIL] or NEVER_MS) - start))
    if not count.cars and start <= count.time:  # The lot was found empty.
        return min(start + length, count.time - 2 * MINUTE)  # The time of the view lags.
    return start + length
