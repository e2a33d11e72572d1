"""Many entries at once, as an import makes them.

An entry is *plain* when it closes nothing, is not recorded anew, and has no field of a later
version. A run of plain entries is checked in columns, and a node takes it in as a whole: a third of
the time that they take one by one.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import count, repeat
from typing import Final, NamedTuple, cast

from parkingd.core.events import FLAG_ADMITTED, FLAG_IMPORTED, FLAG_MERGED, Enter, Event
from parkingd.core.ids import HybridTime, ReplicaId
from parkingd.core.records import Stay
from parkingd.core.stays import shared_extra
from parkingd.protocol.limits import GATES_MAX
from parkingd.protocol.wire import checks, column_checks
from parkingd.protocol.wire.event_arrays import KIND_ENTER

_FLAGS_MAX: Final = FLAG_MERGED | FLAG_IMPORTED | FLAG_ADMITTED

_DEFAULTS: Final = ((), None, None, 0)
"""The fields that an entry may leave out: covers, raw, since and flags."""
_FIELDS: Final = 9
_FIELDS_MIN: Final = _FIELDS - len(_DEFAULTS)

_new: Final = tuple.__new__
"""Makes a named tuple of its fields, in C code."""


class PlainEntries(NamedTuple):
    """Consecutive entries of one origin, and the stays that they make."""

    events: list[Event]
    stays: list[Stay]


def new_entries(
    origin: ReplicaId, first: int, times: Sequence[HybridTime], bodies: Sequence[Enter]
) -> PlainEntries:
    """These plain entries as events, numbered from ``first`` on."""
    events = map(_new, repeat(Event), zip(repeat(origin), count(first), times, bodies))
    stays = [
        (seq, origin, time, plate, gate, cause, shared_extra((raw, since, flags)))
        for seq, time, (plate, gate, cause, _, raw, since, flags, _) in zip(
            count(first), times, bodies
        )
    ]
    return PlainEntries(cast("list[Event]", list(events)), stays)


def plain_entries(
    origin: ReplicaId, first: int, rows: Sequence[tuple[object, ...]]
) -> PlainEntries | None:
    """What these arrays of events are if all of them are plain entries; None if one is not. Raises
    WireError for a value that no entry has."""
    lengths = set(map(len, rows))
    if min(lengths) < _FIELDS_MIN or max(lengths) > _FIELDS:
        return None
    if lengths != {_FIELDS}:
        rows = [row + _DEFAULTS[len(row) - _FIELDS_MIN :] for row in rows]
    kinds, times, plates, gates, causes, covers, raws, sinces, flags = zip(*rows, strict=True)
    if covers.count(()) != len(covers):
        return None
    column_checks.integers(kinds, KIND_ENTER, KIND_ENTER, "event kind")
    column_checks.integers(times, 0, checks.TIME_MAX, "time")
    column_checks.plates(plates)
    column_checks.integers(gates, 0, GATES_MAX, "gate")
    column_checks.optional_binaries(causes, "cause")
    column_checks.optional_integers(sinces, checks.WALL_MS_MAX, "since")
    column_checks.integers(flags, 0, _FLAGS_MAX, "flags")
    column_checks.raw_plates(raws)
    fields = zip(plates, gates, causes, covers, raws, sinces, flags, repeat(()))
    bodies = map(_new, repeat(Enter), fields)
    events = map(_new, repeat(Event), zip(repeat(origin), count(first), times, bodies))
    extras = map(shared_extra, zip(raws, sinces, flags, strict=True))
    stays = zip(count(first), repeat(origin), times, plates, gates, causes, extras)
    return PlainEntries(cast("list[Event]", list(events)), cast("list[Stay]", list(stays)))
