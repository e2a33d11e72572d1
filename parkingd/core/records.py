"""Records: what is kept of the cars, as exact tuples so that a million of them fit.

A stay is one car inside; a mark is what an exit leaves until every member has seen it
(docs/protocol-cars.md#stays-and-exit-marks). An unread event is an event of a kind that this
version does not know (see `unknown`). An entry of the list of known plates is a record too (see
`plate_list`). All begin with their dot, the seq first: tuples of one origin then compare by age.
From a remembered request the node answers a request whose id is repeated (P9).

The fields are read by the index constants below. A stay has 7 fields, a mark 9, an unread event 4,
and an entry of the list 8.
"""

from __future__ import annotations

from typing import Final, TypeAlias

from parkingd.core.hybrid import from_ms
from parkingd.core.ids import Dot, HybridTime, ReplicaId, dot_cause

StayExtra: TypeAlias = tuple[str | None, int | None, int, *tuple[object, ...]]
"""(raw, since, flags, ...): the plate as it was given, wall milliseconds for display, FLAG_* bits,
and the fields that a later version has appended to the entry."""

Stay: TypeAlias = tuple[int, ReplicaId, HybridTime, str, int, bytes | None, StayExtra | None]
"""(seq, origin, time, plate, gate, cause, extra). An extra of None stands for one that would say
nothing, a cause of None for the stay's own dot."""

Mark: TypeAlias = tuple[
    int, ReplicaId, HybridTime, str, int, bytes | None, tuple[bytes, ...], int, int | None
]
"""(seq, origin, time, plate, gate, request, causes, matched, since); since is the wall time in
milliseconds at which the stay that the exit ended began.

A removal leaves a mark, too, if requests made what it removed. Such a mark has the time 0, so it
hides no stay by its time, and its since is the time of the removal."""

Unread: TypeAlias = tuple[int, ReplicaId, int, bytes]
"""(seq, origin, kind, packed): the packed event without its dot, as it came."""

Listed: TypeAlias = tuple[int, ReplicaId, HybridTime, str, int, int | None, str, str]
"""(seq, origin, time, plate, access, until, group, reason); see `events.Listing`."""

Record: TypeAlias = Stay | Mark | Unread | Listed

RequestEffect: TypeAlias = tuple[HybridTime, int, str, ReplicaId, int, int, int, int | None]
"""(time, verb, plate, origin, seq, gate, matched, since)."""

# Every record.
SEQ: Final = 0
ORIGIN: Final = 1

# Stays, marks and list entries.
TIME: Final = 2
PLATE: Final = 3

# Stays and marks.
GATE: Final = 4

# Stays.
CAUSE: Final = 5
EXTRA: Final = 6

# The extra of a stay.
EXTRA_RAW: Final = 0
EXTRA_SINCE: Final = 1
EXTRA_FLAGS: Final = 2

# Marks.
REQUEST: Final = 5
CAUSES: Final = 6
MATCHED: Final = 7
SINCE: Final = 8

# Unread events.
KIND: Final = 2

# List entries.
ACCESS: Final = 4
UNTIL: Final = 5
GROUP: Final = 6
REASON: Final = 7

# Request effects.
EFFECT_TIME: Final = 0
EFFECT_VERB: Final = 1
EFFECT_PLATE: Final = 2
EFFECT_ORIGIN: Final = 3
EFFECT_SEQ: Final = 4
EFFECT_GATE: Final = 5
EFFECT_MATCHED: Final = 6
EFFECT_SINCE: Final = 7

STAY_FIELDS: Final = 7
MARK_FIELDS: Final = 9
UNREAD_FIELDS: Final = 4
LISTED_FIELDS: Final = 8
EXTRA_FIELDS: Final = 3
EFFECT_FIELDS: Final = 8

FLAGS_ALONE: Final[dict[StayExtra | None, StayExtra]] = {
    extra: extra for extra in ((None, None, flags) for flags in range(1, 16))
}
"""Extras that hold nothing but flags, as imports make them. All stays share these tuples, which
saves 64 bytes a car."""


def dot_of(record: Record) -> Dot:
    """The event that made this record."""
    return record[ORIGIN], record[SEQ]


def time_of(record: Stay | Mark) -> HybridTime:
    """When this stay began, or when the exit that left this mark was recorded."""
    return record[TIME]


def stay_cause(stay: Stay) -> bytes:
    """The request that made this stay, else the stay's own dot."""
    return stay[CAUSE] if stay[CAUSE] is not None else dot_cause((stay[ORIGIN], stay[SEQ]))


def is_of_removal(mark: Mark) -> bool:
    """Whether a removal left this mark, and no exit."""
    return mark[TIME] == 0


def thinned(mark: Mark) -> Mark:
    """The mark without its request and its causes: 270 bytes less."""
    seq, origin, time, plate, gate, _, _, matched, since = mark
    return (seq, origin, time, plate, gate, None, (), matched, since)


def marked_at(mark: Mark) -> HybridTime:
    """When the exit or the removal that left this mark was recorded."""
    return mark[TIME] or from_ms(mark[SINCE] or 0)


def effect_dot(effect: RequestEffect) -> Dot:
    """The event by which a request had this effect."""
    return effect[EFFECT_ORIGIN], effect[EFFECT_SEQ]
