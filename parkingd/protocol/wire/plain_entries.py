"""Bulk encoding and validation of entries, as an import creates them.

An entry is *plain* if it replaces no stay or tombstone, does not repeat an earlier entry, and has
no appended field but its group. A node applies a batch of plain entries as a whole, without
building their events.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import count
from typing import Final, TypeAlias

from parkingd.core.cars.stays import shared_extra
from parkingd.core.events.kinds import (
    FLAG_ADMITTED,
    FLAG_IMPORTED,
    FLAG_MERGED,
    Enter,
    Event,
    group_in,
)
from parkingd.core.events.records import EXTRA_FIELDS, EXTRA_FLAGS, EXTRA_SINCE, Stay, StayExtra
from parkingd.core.time.ids import HybridTime, ReplicaId
from parkingd.protocol.values.limits import GATES_MAX
from parkingd.protocol.wire import checks
from parkingd.protocol.wire.event_arrays import KIND_ENTER

_FLAGS_MAX: Final = FLAG_MERGED | FLAG_IMPORTED | FLAG_ADMITTED

_DEFAULTS: Final = ((), None, None, 0)
"""The fields that an entry may leave out: covers, raw, since and flags."""
_FIELDS: Final = 9
_FIELDS_MIN: Final = _FIELDS - len(_DEFAULTS)

_NO_EXTRA: Final = (None, None, 0)

NewCar: TypeAlias = tuple[str, int, bytes, StayExtra | None]
"""Plate, gate, request and extra of the stay that a plain entry will make."""


class PlainEntries:
    """Consecutive plain entries of one origin. A stay holds every field of its entry, so only the
    stays are stored, and the events are built on iteration."""

    __slots__ = ("stays",)

    def __init__(self, stays: list[Stay]) -> None:
        self.stays = stays

    def __len__(self) -> int:
        return len(self.stays)

    def __iter__(self) -> Iterator[Event]:
        for seq, origin, time, plate, gate, cause, extra in self.stays:
            yield Event(origin, seq, time, plain_body(plate, gate, cause, extra))


Events: TypeAlias = Sequence[Event] | PlainEntries


def plain_body(plate: str, gate: int, cause: bytes | None, extra: StayExtra | None) -> Enter:
    """The plain entry that makes a stay with these fields."""
    raw, since, flags, *later = extra or _NO_EXTRA
    return Enter(plate, gate, cause, (), raw, since, flags, tuple(later))


def new_entries(
    origin: ReplicaId, first: int, times: Sequence[HybridTime], cars: Sequence[NewCar]
) -> PlainEntries:
    """The entries of these cars, numbered from ``first`` on."""
    return PlainEntries(
        [
            (seq, origin, time, plate, gate, request, extra)
            for seq, time, (plate, gate, request, extra) in zip(count(first), times, cars)
        ]
    )


def entry_arrays(entries: PlainEntries) -> list[tuple[object, ...]]:
    """The same array as `event_arrays.event_fields` gives for each entry, without trailing
    defaults."""
    return [
        (KIND_ENTER, time, plate, gate, cause)
        if extra is None
        else (KIND_ENTER, time, plate, gate, cause, (), *extra)[: _field_count(extra)]
        for _, _, time, plate, gate, cause, extra in entries.stays
    ]


def _field_count(extra: StayExtra) -> int:
    """The length of an entry's array, which ends with the fields of ``extra``."""
    if extra[EXTRA_FLAGS] or extra[EXTRA_FIELDS:]:
        return _FIELDS - EXTRA_FIELDS + len(extra)
    if extra[EXTRA_SINCE] is not None:
        return _FIELDS - 1
    return _FIELDS - 2


def plain_entries(
    origin: ReplicaId, first: int, rows: Sequence[tuple[object, ...]]
) -> PlainEntries | None:
    """The entries in these event arrays, or None if any of them is not a plain entry. Raises
    WireError for an invalid value."""
    stays: list[Stay] = []
    for seq, row in enumerate(rows, first):
        later = row[_FIELDS:]
        if len(row) < _FIELDS_MIN or (later and later != ("", group_in(later))):
            return None
        omitted = _DEFAULTS[len(row) - _FIELDS_MIN :]
        kind, time, plate, gate, cause, covers, raw, since, flags = row[:_FIELDS] + omitted
        if type(kind) is not int or kind != KIND_ENTER or covers != ():
            return None
        extra = (
            checks.raw_plate(raw),
            checks.optional_integer(since, 0, checks.WALL_MS_MAX, "since"),
            checks.integer(flags, 0, _FLAGS_MAX, "flags"),
        )
        stay = (
            seq,
            origin,
            checks.integer(time, 0, checks.TIME_MAX, "time"),
            checks.plate(plate),
            checks.integer(gate, 0, GATES_MAX, "gate"),
            checks.optional_request_id(cause, "cause"),
            (*extra, "", group_in(later)) if later else shared_extra(extra),
        )
        stays.append(stay)
    return PlainEntries(stays)
