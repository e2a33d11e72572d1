"""Records and remembered requests as rows and as columns.

A *record* is a stay, a tombstone, an event of an unknown kind, or an entry of the list of known
plates. A single record is a row, [tag, *fields]. Many records are stored by column: seqs and times
are delta-encoded, and origins are indexes into a table. Deflated columns are little larger than the
random request ids in them, which cannot be compressed. Both forms pass the same checks.

Unpacked records share their origins: there is one int object for each replica, and not for each
car.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import accumulate
from operator import sub
from typing import Final, TypeAlias, cast

from parkingd.core.events.kinds import (
    ACCESS_ALLOWED,
    ACCESS_DENIED,
    MATCHED_CONFLICT,
    MATCHED_NONE,
)
from parkingd.core.events.records import (
    CAUSE,
    CAUSES,
    EFFECT_FIELDS,
    EFFECT_ORIGIN,
    EFFECT_SEQ,
    EFFECT_TIME,
    EXTRA,
    EXTRA_FIELDS,
    GATE,
    LISTED_FIELDS,
    MATCHED,
    ORIGIN,
    PLATE,
    REQUEST,
    SEQ,
    SINCE,
    STAY_FIELDS,
    TIME,
    TOMBSTONE_FIELDS,
    UNREAD_FIELDS,
    Listed,
    Record,
    RequestEffect,
    Stay,
    Tombstone,
    UnknownRecord,
)
from parkingd.core.events.terms import NO_TERMS
from parkingd.core.lot.groups import GROUP_LENGTH_MAX
from parkingd.core.plates.normalization import PLATE_LENGTH_MAX
from parkingd.core.time.ids import SEQ_MAX
from parkingd.protocol.values.limits import (
    CAUSES_MAX,
    CHUNK_RECORDS_MAX,
    EVENT_BYTES_MAX,
    GATES_MAX,
)
from parkingd.protocol.wire import checks, column_checks
from parkingd.protocol.wire.column_checks import present
from parkingd.protocol.wire.event_arrays import FLAGS_MAX, KIND_MAX

Column: TypeAlias = tuple[object, ...]
"""The values of one field of many rows."""
Columns: TypeAlias = tuple[Column, ...]

TAG_STAY: Final = 0
TAG_TOMBSTONE: Final = 1
TAG_UNREAD: Final = 2
TAG_LISTED: Final = 3
_FIELDS: Final = {
    TAG_STAY: STAY_FIELDS,
    TAG_TOMBSTONE: TOMBSTONE_FIELDS,
    TAG_UNREAD: UNREAD_FIELDS,
    TAG_LISTED: LISTED_FIELDS,
}
_REQUEST_KEYS: Final = (1 + EFFECT_SEQ, 1 + EFFECT_ORIGIN, 1 + EFFECT_TIME)
"""The columns of seq, origin and time, after the column of request ids."""
_TAGS: Final = {count: (tag,) for tag, count in _FIELDS.items()}

VERB_MAX: Final = 15


def record_rows(records: Sequence[Record]) -> list[Column]:
    """The row of each record."""
    return [
        (TAG_LISTED, *_flat(record))
        if len(record) == LISTED_FIELDS
        else _TAGS[len(record)] + record
        for record in records
    ]


def _flat(entry: Listed) -> Column:
    """The fields that version 0.2.0 knows, followed by the terms if there are any."""
    *fields, (reason, terms) = entry
    return (*fields, reason) if terms == NO_TERMS else (*fields, reason, terms.packed)


def record_of(row: object) -> Record:
    """The record of one row. Raises WireError."""
    return records_of_rows((row,))[0]


def records_of_rows(rows: object) -> list[Record]:
    """The records of an array of rows: stays, then tombstones, then events of unknown
    kinds, then entries of the list of known plates. Raises WireError."""
    by_tag: dict[int, list[Column]] = {tag: [] for tag in _FIELDS}
    for row in checks.array(rows, CHUNK_RECORDS_MAX, "rows"):
        if type(row) is not tuple or not row or type(tag := row[0]) is not int or tag not in by_tag:
            raise checks.malformed("record")
        by_tag[tag].append(row)
    records: list[Record] = []
    if stays := by_tag[TAG_STAY]:
        records.extend(_stays(_columns(stays, 1 + STAY_FIELDS, "record")[1:]))
    if tombstones := by_tag[TAG_TOMBSTONE]:
        records.extend(_tombstones(_columns(tombstones, 1 + TOMBSTONE_FIELDS, "record")[1:]))
    records.extend(_unread(row[1:]) for row in by_tag[TAG_UNREAD])
    records.extend(_listed(row[1:]) for row in by_tag[TAG_LISTED])
    return records


def record_columns(records: Sequence[Record]) -> tuple[Column, ...]:
    """The records in up to four groups. Version 0.1.0 writes and reads only the first two.

    1. The stays, by column.
    2. The tombstones, by column.
    3. The events of unknown kinds, by row.
    4. The entries of the list of known plates, by row.
    """
    stays = [record for record in records if len(record) == STAY_FIELDS]
    if len(stays) == len(records):
        return (_packed(stays, SEQ, ORIGIN, TIME), ())
    tombstones = [record for record in records if len(record) == TOMBSTONE_FIELDS]
    columns = (_packed(stays, SEQ, ORIGIN, TIME), _packed(tombstones, SEQ, ORIGIN, TIME))
    unread = tuple([record for record in records if len(record) == UNREAD_FIELDS])
    listed = tuple([_flat(record) for record in records if len(record) == LISTED_FIELDS])
    if listed:
        return (*columns, unread, listed)
    return (*columns, unread) if unread else columns


def records_of(groups: object) -> list[Record]:
    """The records that `record_columns` packed: stays, then tombstones, then events of
    unknown kinds, then known plates. Each group keeps its order. Raises WireError."""
    stays, tombstones, *more = checks.fields(groups, 2, "records")
    records: list[Record] = []
    if stays != ():
        records.extend(_stays(_unpacked(stays, STAY_FIELDS, SEQ, ORIGIN, TIME)))
    if tombstones != ():
        records.extend(_tombstones(_unpacked(tombstones, TOMBSTONE_FIELDS, SEQ, ORIGIN, TIME)))
    if more:
        records.extend(map(_unread, checks.array(more[0], CHUNK_RECORDS_MAX, "unread events")))
    if len(more) > 1:
        records.extend(map(_listed, checks.array(more[1], CHUNK_RECORDS_MAX, "listed plates")))
    if len(records) > CHUNK_RECORDS_MAX:
        raise checks.malformed("too many records")
    return records


def effects_of_rows(rows: object) -> list[RequestEffect]:
    """The remembered effects of an array of rows. The array must not be empty. Raises WireError."""
    arrays = column_checks.arrays(checks.array(rows, CHUNK_RECORDS_MAX, "requests"), "request")
    return _effects(_columns(arrays, EFFECT_FIELDS, "request"))


def request_columns(requests: Sequence[tuple[bytes, RequestEffect]]) -> Column:
    """Columns: the request ids, then the fields of the effects."""
    return _packed([(request, *effect) for request, effect in requests], *_REQUEST_KEYS)


def decode_requests(column: object) -> list[tuple[bytes, RequestEffect]]:
    """The requests that `request_columns` packed, in the same order. Raises WireError."""
    if column == ():
        return []
    columns = _unpacked(column, EFFECT_FIELDS + 1, *_REQUEST_KEYS)
    ids = checks.request_ids(columns[0], CHUNK_RECORDS_MAX, "request id")
    return list(zip(ids, _effects(columns[1:]), strict=True))


# --- columns -----------------------------------------------------------------------------------


def _columns(rows: Sequence[Column], count: int, what: str) -> Columns:
    """The first ``count`` columns of these rows. Raises WireError if a row is shorter."""
    return cast("Columns", checks.fields(tuple(zip(*rows, strict=False)), count, what)[:count])


def _packed(rows: Sequence[Column], seq: int, origin: int, time: int) -> Column:
    """The columns of these rows, preceded by the table of origins. The rows have a seq, an origin
    and a time at the given indexes."""
    if not rows:
        return ()
    columns: list[Column] = list(zip(*rows, strict=True))
    origins = cast("tuple[int, ...]", columns[origin])
    table = tuple(dict.fromkeys(origins))
    index_of = {replica: index for index, replica in enumerate(table)}
    columns[origin] = tuple(map(index_of.__getitem__, origins))
    for delta in (seq, time):
        numbers = cast("tuple[int, ...]", columns[delta])
        columns[delta] = tuple(map(sub, numbers, (0, *numbers)))
    return (table, *columns)


def _unpacked(packed: object, count: int, seq: int, origin: int, time: int) -> Columns:
    """The inverse of `_packed`: ``count`` columns of equal length. Raises WireError."""
    group = checks.fields(packed, count + 1, "columns")
    table = checks.array(group[0], CHUNK_RECORDS_MAX, "origins")
    columns = [checks.array(column, CHUNK_RECORDS_MAX, "column") for column in group[1 : count + 1]]
    if len(set(map(len, columns))) != 1 or not columns[0]:
        raise checks.malformed("columns of unequal length")
    bound = checks.TIME_MAX
    indexes = column_checks.integers(columns[origin], 0, len(table) - 1, "origin")
    columns[origin] = tuple(map(table.__getitem__, indexes))
    for delta in (seq, time):
        differences = column_checks.integers(columns[delta], -bound, bound, "difference")
        columns[delta] = tuple(accumulate(differences))
    return tuple(columns)


def _stays(columns: Columns) -> list[Stay]:
    _check_common_fields(columns)
    column_checks.request_ids(present(columns[CAUSE]), "cause")
    for extra in present(columns[EXTRA]):
        _check_extra(checks.fields(extra, EXTRA_FIELDS, "extra"))
    return cast("list[Stay]", list(zip(*columns, strict=True)))


def _tombstones(columns: Columns) -> list[Tombstone]:
    _check_common_fields(columns)
    column_checks.request_ids(present(columns[REQUEST]), "request")
    column_checks.arrays_of_request_ids(columns[CAUSES], CAUSES_MAX, "causes")
    column_checks.integers(columns[MATCHED], MATCHED_NONE, MATCHED_CONFLICT, "matched")
    column_checks.integers(present(columns[SINCE]), 0, checks.WALL_MS_MAX, "since")
    return cast("list[Tombstone]", _rows_sharing_origins(columns, ORIGIN))


def _unread(row: object) -> UnknownRecord:
    seq, origin, kind, packed = checks.fields(row, UNREAD_FIELDS, "unread event")[:UNREAD_FIELDS]
    if type(packed) is not bytes or not 1 <= len(packed) <= EVENT_BYTES_MAX:
        raise checks.malformed("unread event")
    return (
        checks.integer(seq, 1, SEQ_MAX, "seq"),
        checks.replica_id(origin),
        checks.integer(kind, 1, KIND_MAX, "event kind"),
        packed,
    )


def _listed(row: object) -> Listed:
    fields = checks.fields(row, LISTED_FIELDS, "listed plate")
    seq, origin, time, plate, access, until, group, reason, *later = fields
    return (
        checks.integer(seq, 1, SEQ_MAX, "seq"),
        checks.replica_id(origin),
        checks.integer(time, 0, checks.TIME_MAX, "time"),
        checks.plate(plate),
        checks.integer(access, ACCESS_ALLOWED, ACCESS_DENIED, "access"),
        checks.optional_integer(until, 0, checks.WALL_MS_MAX, "until"),
        checks.text(group, "group", GROUP_LENGTH_MAX),
        (checks.text(reason, "reason"), checks.terms(later[0]) if later else NO_TERMS),
    )


def _check_common_fields(columns: Columns) -> None:
    """Check the fields that stays and tombstones have in common."""
    column_checks.integers(columns[SEQ], 1, SEQ_MAX, "seq")
    column_checks.replica_ids(columns[ORIGIN])
    column_checks.integers(columns[TIME], 0, checks.TIME_MAX, "time")
    column_checks.plates(columns[PLATE])
    column_checks.integers(columns[GATE], 0, GATES_MAX, "gate")


def _effects(columns: Columns) -> list[RequestEffect]:
    time, verb, plate, origin, seq, gate, matched, since = columns
    column_checks.integers(time, 0, checks.TIME_MAX, "time")
    column_checks.integers(verb, 0, VERB_MAX, "verb")
    column_checks.texts(plate, "plate", PLATE_LENGTH_MAX)
    column_checks.replica_ids(origin)
    column_checks.integers(seq, 1, SEQ_MAX, "seq")
    column_checks.integers(gate, 0, GATES_MAX, "gate")
    column_checks.integers(matched, MATCHED_NONE, MATCHED_CONFLICT, "matched")
    column_checks.integers(present(since), 0, checks.WALL_MS_MAX, "since")
    return cast("list[RequestEffect]", _rows_sharing_origins(columns, EFFECT_ORIGIN))


def _rows_sharing_origins(columns: Columns, origin: int) -> list[Column]:
    """The rows of these checked columns, with one int object for each origin."""
    table: dict[object, object] = {}
    origins = map(table.setdefault, columns[origin], columns[origin])
    return list(zip(*columns[:origin], origins, *columns[origin + 1 :], strict=True))


def _check_extra(extra: tuple[object, ...]) -> None:
    raw, since, flags = extra[:EXTRA_FIELDS]
    checks.raw_plate(raw)
    checks.optional_integer(since, 0, checks.WALL_MS_MAX, "since")
    checks.integer(flags, 0, FLAGS_MAX, "flags")
    checks.later_fields(extra[EXTRA_FIELDS:])
