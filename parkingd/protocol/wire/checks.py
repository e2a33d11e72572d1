"""Validation: an untrusted object becomes a typed value, or raises `WireError("malformed")`.

Every value that came out of a frame, a packed event or a packed record passes one of these
functions before any other module sees it. They compare exact types: a bool is not accepted as an
int. ``what`` names the field in the refusal."""

import re
from functools import lru_cache
from sys import intern
from types import NoneType
from typing import Final, cast

from parkingd.core.events.terms import NO_TERMS, BookedPeriod, Terms
from parkingd.core.lot.groups import GROUP_LENGTH_MAX
from parkingd.core.plates.normalization import is_key
from parkingd.core.time.causal import Span
from parkingd.core.time.ids import REPLICA_MAX, REQUEST_ID_BYTES, SEQ_MAX, Dot, ReplicaId
from parkingd.core.time.zones import ZONE_LENGTH_MAX
from parkingd.errors import WireError
from parkingd.protocol.values.limits import NAME_LENGTH_MAX, RAW_LENGTH_MAX, TEXT_LENGTH_MAX

TIME_MAX: Final = 2**63 - 1
"""The greatest hybrid time that is accepted, in the year 6429. A node that merged a greater one
could not create a later event."""
WALL_MS_MAX: Final = 2**48 - 1
INCARNATION_MAX: Final = 2**63 - 1
NONCE_MAX: Final = 2**64 - 1

NESTING_MAX: Final = 4
_PLAIN: Final = frozenset((NoneType, bool, int, float, str, bytes))

_NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]*", re.ASCII)

NAMES_MAX: Final = 1_024
"""The size of the cache of `_is_name`. Every frame has the same few names."""


def malformed(what: str) -> WireError:
    """The error that refuses a field. The caller raises it."""
    return WireError("malformed", what)


def integer(value: object, low: int, high: int, what: str) -> int:
    """An int of ``low`` to ``high``, both inclusive."""
    if type(value) is int and low <= value <= high:
        return value
    raise malformed(what)


def optional_integer(value: object, low: int, high: int, what: str) -> int | None:
    """None, or an int from ``low`` to ``high``."""
    return None if value is None else integer(value, low, high, what)


def boolean(value: object, what: str) -> bool:
    """True or False, not 1 or 0."""
    if type(value) is bool:
        return value
    raise malformed(what)


def replica_id(value: object) -> ReplicaId:
    """A replica id, 1 to 2**64 - 1. No replica has the id 0."""
    if type(value) is int and 1 <= value <= REPLICA_MAX:
        return value
    raise malformed("replica")


def text(value: object, what: str, length_max: int = TEXT_LENGTH_MAX) -> str:
    """Any text, possibly empty, of at most ``length_max`` characters."""
    if type(value) is str and len(value) <= length_max:
        return value
    raise malformed(what)


def name(value: object, what: str = "name") -> str:
    """1-63 of letters, digits, dot, underscore, hyphen; the first a letter or digit."""
    if type(value) is str and len(value) <= NAME_LENGTH_MAX and _is_name(value):
        return value
    raise malformed(what)


@lru_cache(maxsize=NAMES_MAX)
def _is_name(short: str) -> bool:
    return _NAME.fullmatch(short) is not None


def plate(value: object) -> str:
    """A normalised plate, as it is used for a key."""
    if type(value) is str and is_key(value):
        return value
    raise malformed("plate")


def raw_plate(value: object) -> str | None:
    """A plate as it was given, or None."""
    return None if value is None else text(value, "raw", RAW_LENGTH_MAX)


def binary(value: object, length: int, what: str) -> bytes:
    """Exactly ``length`` bytes."""
    if type(value) is bytes and len(value) == length:
        return value
    raise malformed(what)


def array(value: object, length_max: int, what: str) -> tuple[object, ...]:
    """An array of at most ``length_max`` items."""
    if type(value) is tuple and len(value) <= length_max:
        return value
    raise malformed(what)


def fields(value: object, count_min: int, what: str) -> tuple[object, ...]:
    """An array of at least ``count_min`` items. Later versions may append more items, which are
    ignored here."""
    if type(value) is tuple and len(value) >= count_min:
        return value
    raise malformed(what)


def later_fields(values: tuple[object, ...]) -> tuple[object, ...]:
    """Fields that a later version has appended and this version keeps: numbers, texts, binaries,
    and arrays of these up to `NESTING_MAX` deep."""
    if values and not _is_plain(values, NESTING_MAX):
        raise malformed("later fields")
    return values


def _is_plain(values: tuple[object, ...], depth: int) -> bool:
    return all(
        depth > 0 and _is_plain(value, depth - 1) if type(value) is tuple else type(value) in _PLAIN
        for value in values
    )


def optional_request_id(value: object, what: str) -> bytes | None:
    """A 16-byte id, or None."""
    return None if value is None else binary(value, REQUEST_ID_BYTES, what)


def request_ids(value: object, count_max: int, what: str) -> tuple[bytes, ...]:
    """An array of 16-byte ids."""
    ids = array(value, count_max, what)
    for each in ids:
        if type(each) is not bytes or len(each) != REQUEST_ID_BYTES:
            raise malformed(what)
    return cast("tuple[bytes, ...]", ids)


def dots(value: object, count_max: int, own: ReplicaId = 0) -> tuple[Dot, ...]:
    """Dots from their flat form [origin, seq, origin, seq, ...].

    An origin of 0 stands for ``own``, if that is given.
    """
    flat = array(value, 2 * count_max, "dots")
    if not flat:
        return ()
    if len(flat) % 2:
        raise malformed("dots")
    pairs = []
    for place in range(0, len(flat), 2):
        origin = own if own and flat[place] == 0 else replica_id(flat[place])
        pairs.append((origin, integer(flat[place + 1], 1, SEQ_MAX, "seq")))
    return tuple(pairs)


def intervals(value: object, upto: int, count_max: int) -> tuple[Span, ...]:
    """Inclusive spans above ``upto`` from their flat form [first, last, first, last, ...].

    They ascend and touch neither each other nor ``upto``.
    """
    flat = array(value, 2 * count_max, "intervals")
    if len(flat) % 2:
        raise malformed("intervals")
    spans = []
    end = upto
    for place in range(0, len(flat), 2):
        first = integer(flat[place], end + 2, SEQ_MAX, "intervals")
        end = integer(flat[place + 1], first, SEQ_MAX, "intervals")
        spans.append((first, end))
    return tuple(spans)


def terms(value: object) -> Terms:
    """The terms of a known plate. Their texts are only bounded: see `core.cars.rights`."""
    values = fields(value, Terms._fields.index("holder"), "terms")
    booking_index = Terms._fields.index("booking")
    from_ms, *texts = (*values, *NO_TERMS[len(values) :])[:booking_index]
    appended = later_fields(values[booking_index:])
    absent: tuple[object, ...] = ((), "", "")
    booking, source, owner, *unknown = appended + absent[len(appended) :]
    start = optional_integer(from_ms, 0, WALL_MS_MAX, "from")
    checked = [intern(text(each, "terms", ZONE_LENGTH_MAX)) for each in texts]
    source = intern(text(source, "block source", GROUP_LENGTH_MAX))
    owner = intern(text(owner, "timeline owner", GROUP_LENGTH_MAX))
    return Terms._make((start, *checked, _booking(booking), source, owner, tuple(unknown)))


def _booking(value: object) -> BookedPeriod | None:
    match value:
        case ():
            return None
        case (group, from_ms, until_ms):
            return BookedPeriod(
                intern(text(group, "booking", GROUP_LENGTH_MAX)),
                integer(from_ms, 0, WALL_MS_MAX, "booking"),
                optional_integer(until_ms, 0, WALL_MS_MAX, "booking"),
            )
        case _:
            raise malformed("booking")
