"""Records: the bulk state, as exact tuples so that a million cars fit in memory.

A *stay* is one car inside. A *tombstone* is the record that an exit leaves
(docs/internals/cars.md#stays-and-tombstones). An *unread event* has a kind that this version does
not know (see `unknown`). A *list entry* is one known plate (see `plate_list`). Every record begins
with its dot, seq first, so that the records of one origin sort by age. The number of fields
identifies the kind of a record. A *request effect* lets a node answer a retried request (P9).

Read fields with the index constants below, or by unpacking. A `NamedTuple` would have the same
size, but the garbage collector would track it.
"""

from __future__ import annotations

from typing import Final, TypeAlias

from parkingd.core.events.kinds import MATCHED_NONE, group_in
from parkingd.core.events.terms import Terms
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import Dot, HybridTime, ReplicaId, dot_cause

StayExtra: TypeAlias = tuple[str | None, int | None, int, *tuple[object, ...]]
"""(raw, since, flags, ...): the plate as it was given, the wall milliseconds to display, FLAG_*
bits, and any fields that a later version has appended to the entry."""

Stay: TypeAlias = tuple[int, ReplicaId, HybridTime, str, int, bytes | None, StayExtra | None]
"""(seq, origin, time, plate, gate, cause, extra). The cause is None if it is the stay's own dot.
The extra is None if all its fields are empty."""

Tombstone: TypeAlias = tuple[
    int, ReplicaId, HybridTime, str, int, bytes | None, tuple[bytes, ...], int, int | None
]
"""(seq, origin, time, plate, gate, request, causes, matched, since). Since is the wall time, in
milliseconds, at which the ended stay began.

A removal also leaves a tombstone if the removed stays have request ids. Such a tombstone has the
time 0, so it hides no stay by time, and its since is the time of the removal.
"""

UnknownRecord: TypeAlias = tuple[int, ReplicaId, int, bytes]
"""(seq, origin, kind, packed). Packed is the event as it was received, without its dot."""

Listed: TypeAlias = tuple[int, ReplicaId, HybridTime, str, int, int | None, str, tuple[str, Terms]]
"""(seq, origin, time, plate, access, until, group, (reason, terms)); see `kinds.Listing`."""

Record: TypeAlias = Stay | Tombstone | UnknownRecord | Listed

RequestEffect: TypeAlias = tuple[HybridTime, int, str, ReplicaId, int, int, int, int | None]
"""What a request did: (time, verb, plate, origin, seq, gate, matched, since). A request that wrote
a register has the register's key, in upper case, in place of the plate."""

# Every record.
SEQ: Final = 0
ORIGIN: Final = 1

# Stays, tombstones and list entries.
TIME: Final = 2
PLATE: Final = 3

# Stays and tombstones.
GATE: Final = 4

# Stays.
CAUSE: Final = 5
EXTRA: Final = 6

# The extra of a stay.
EXTRA_RAW: Final = 0
EXTRA_SINCE: Final = 1
EXTRA_FLAGS: Final = 2

# Tombstones.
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
DETAILS: Final = 7

# The details of a list entry.
REASON: Final = 0
TERMS: Final = 1

# Request effects.
EFFECT_TIME: Final = 0
EFFECT_VERB: Final = 1
EFFECT_PLATE: Final = 2
EFFECT_ORIGIN: Final = 3
EFFECT_SEQ: Final = 4
EFFECT_GATE: Final = 5
EFFECT_MATCHED: Final = 6

STAY_FIELDS: Final = 7
TOMBSTONE_FIELDS: Final = 9
UNREAD_FIELDS: Final = 4
LISTED_FIELDS: Final = 8
EXTRA_FIELDS: Final = 3
EFFECT_FIELDS: Final = 8

_REMOVAL_TIME: Final = 0
"""The value in the field `TIME` that identifies the tombstone of a removal."""

NOTE_PREFIX: Final = b"\x00into\x00"
"""The prefix of a *note*: information that a removal carries among its causes. No request has such
an id, so a note hides no stay. Every version stores it in the tombstone."""

FLAGS_ONLY_EXTRAS: Final[dict[StayExtra | None, StayExtra]] = {
    extra: extra for extra in ((None, None, flags) for flags in range(1, 16))
}
"""The extras that hold only flags, such as those of imports. All stays share these tuples, which
saves 64 bytes per car."""


def dot_of(record: Record) -> Dot:
    """The dot of the event that created this record."""
    return record[ORIGIN], record[SEQ]


def time_of(record: Stay | Tombstone) -> HybridTime:
    """When this stay began, or when the exit that left this tombstone was recorded."""
    return record[TIME]


def stay_cause(stay: Stay) -> bytes:
    """The id of the request that created this stay, or else the stay's own dot."""
    return stay[CAUSE] if stay[CAUSE] is not None else dot_cause((stay[ORIGIN], stay[SEQ]))


def stay_group(stay: Stay) -> str:
    """The group of the ticket with which this car came in; empty if it had none."""
    return group_in((stay[EXTRA] or ())[EXTRA_FIELDS:])


def removal_tombstone(
    dot: Dot, plate: str, causes: tuple[bytes, ...], removed_ms: int
) -> Tombstone:
    """The tombstone that a removal leaves. Read it with `is_of_removal` and `tombstone_time`."""
    origin, seq = dot
    return (seq, origin, _REMOVAL_TIME, plate, 0, None, causes, MATCHED_NONE, removed_ms)


def is_of_removal(tombstone: Tombstone) -> bool:
    """Whether this tombstone was left by a removal rather than an exit."""
    return tombstone[TIME] == _REMOVAL_TIME


def thinned(tombstone: Tombstone) -> Tombstone:
    """The tombstone without the request ids of the exit and of the ended stays, which saves 270
    bytes."""
    seq, origin, time, plate, gate, _, _, matched, since = tombstone
    return (seq, origin, time, plate, gate, None, (), matched, since)


def tombstone_time(tombstone: Tombstone) -> HybridTime:
    """When the exit or the removal that left this tombstone was recorded."""
    return tombstone[TIME] or from_ms(tombstone[SINCE] or 0)


def effect_dot(effect: RequestEffect) -> Dot:
    """The dot of the event that the request recorded."""
    return effect[EFFECT_ORIGIN], effect[EFFECT_SEQ]
