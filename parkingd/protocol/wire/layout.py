"""Layouts: how a message or an event is written as an array, and how that array is validated.

The array holds the fields of the class in their order. The first fields are required; trailing
fields that have their default value are omitted. A new field is therefore appended with a default,
and a reader ignores the fields that it does not know. The tables of layouts are in `message_arrays`
and `event_arrays`.

Readers and writers receive the origin of the event, because a dot of that origin is written with
the origin 0. For a message the origin is 0, and dots are written in full.
"""

from collections.abc import Callable, Sequence
from inspect import signature
from itertools import chain
from types import NoneType
from typing import Final, NamedTuple, cast

from parkingd.core.lot.groups import GROUP_LENGTH_MAX
from parkingd.core.time.causal import Span
from parkingd.core.time.ids import REQUEST_ID_BYTES, SEQ_MAX, Dot, ReplicaId
from parkingd.errors import WireError
from parkingd.protocol.values.limits import NAME_LENGTH_MAX, TEXT_LENGTH_MAX
from parkingd.protocol.wire import checks

type Fields = tuple[object, ...]
type _Conversion = Callable[[object, ReplicaId], object]


class FieldType(NamedTuple):
    """The conversion of one field between its wire form and its value."""

    read: _Conversion
    """Validates an untrusted item and returns its value. Raises WireError."""
    write: _Conversion | None = None
    """None: the value is its own wire form."""


class Layout[T](NamedTuple):
    """The conversion of one class to and from its array."""

    cls: type[T]
    required: int
    """The minimum length of the array. The caller of ``unpack`` checks it."""
    pack: Callable[[T, ReplicaId], Fields]
    unpack: Callable[[Fields, ReplicaId], T]
    """Raises WireError, which names the invalid field."""


def layout[T](cls: type[T], required: int, /, **types: FieldType) -> Layout[T]:
    """The layout of a class, from the type of each of its fields, in their order."""
    parameters = signature(cls).parameters
    assert list(parameters) == list(types), f"the layout of {cls.__name__} has other fields"
    names = tuple(types)
    defaults = [parameter.default for parameter in parameters.values()]
    readers = [it.read for it in types.values()]
    writers = [(index, it.write) for index, it in enumerate(types.values()) if it.write]
    last = len(names) - 1
    keeps_later = LATER in types.values()

    def pack(value: T, origin: ReplicaId) -> Fields:
        items = list(value) if isinstance(value, tuple) else [getattr(value, it) for it in names]
        count = len(items)
        while count > required and items[count - 1] == defaults[count - 1]:
            count -= 1
        del items[count:]
        for index, write in writers:
            if index < count:
                items[index] = write(items[index], origin)
        if keeps_later and count > last:
            items.extend(items.pop())
        return tuple(items)

    def unpack(items: Fields, origin: ReplicaId) -> T:
        if keeps_later and len(items) > last:
            items = (*items[:last], items[last:])
        values: list[object] = []
        try:
            for index, item in enumerate(items[: last + 1]):
                values.append(readers[index](item, origin))
        except WireError as error:
            raise checks.malformed(names[len(values)]) from error
        return cls(*values)

    return Layout(cls, required, pack, unpack)


def checked[T](
    read: Callable[[object], T], write: Callable[[T], object] | None = None
) -> FieldType:
    """A field with its own reader, and with its own writer if its wire form differs."""
    return FieldType(
        lambda item, _: read(item),
        None if write is None else lambda value, _: write(cast("T", value)),
    )


def nested[T](inner: Layout[T]) -> FieldType:
    """A field that is an array with a layout of its own."""
    return FieldType(
        lambda item, origin: inner.unpack(checks.fields(item, inner.required, "array"), origin),
        lambda value, origin: inner.pack(cast("T", value), origin),
    )


def integer(low: int, high: int) -> FieldType:
    """An int from ``low`` to ``high``, inclusive."""
    return FieldType(lambda item, _: checks.integer(item, low, high, "integer"))


def text(length_max: int) -> FieldType:
    """A string of at most ``length_max`` characters."""
    return FieldType(lambda item, _: checks.text(item, "text", length_max))


def shortened(prose: str) -> str:
    """The text, cut to `TEXT_LENGTH_MAX` characters with an ellipsis if it is longer."""
    return prose if len(prose) <= TEXT_LENGTH_MAX else prose[: TEXT_LENGTH_MAX - 3] + "..."


def within_bytes(prose: str, bytes_max: int) -> str:
    """The start of the text that takes at most so many bytes in UTF-8."""
    return prose.encode(errors="replace")[:bytes_max].decode(errors="ignore")


def binary(length: int) -> FieldType:
    """Exactly ``length`` bytes."""
    return FieldType(lambda item, _: checks.binary(item, length, "binary"))


def optional(inner: FieldType) -> FieldType:
    """A value of the inner type, or None."""

    def or_none(convert: _Conversion) -> _Conversion:
        return lambda value, origin: None if value is None else convert(value, origin)

    return FieldType(or_none(inner.read), None if inner.write is None else or_none(inner.write))


def array[T](
    read: Callable[[object], T], length_max: int, write: Callable[[T], object] | None = None
) -> FieldType:
    """At most ``length_max`` items, each converted as by `checked`."""
    return checked(
        lambda items: tuple(map(read, checks.array(items, length_max, "array"))),
        None if write is None else lambda values: tuple(map(write, values)),
    )


def rows[T](inner: Layout[T], length_max: int) -> FieldType:
    """At most ``length_max`` arrays with a layout of their own."""
    row = nested(inner)
    return array(
        lambda item: row.read(item, 0), length_max, lambda it: inner.pack(cast("T", it), 0)
    )


def table[T](inner: Sequence[FieldType], new: Callable[[Fields], T], length_max: int) -> FieldType:
    """At most ``length_max`` rows with these fields. A column of scalars is validated once for each
    distinct value, so that a long table is cheap. A scalar must be its own wire form."""

    def read(items: object) -> tuple[T, ...]:
        if items == ():  # Most tables of a heartbeat are empty, and most frames are heartbeats.
            return ()
        rows = [
            checks.fields(it, len(inner), "row") for it in checks.array(items, length_max, "array")
        ]
        columns = map(_column, inner, zip(*rows, strict=False))
        return tuple(map(new, zip(*columns, strict=True)))

    return checked(read)


def _column(field: FieldType, items: Fields) -> Sequence[object]:
    # Values of different types may be equal, and only these types are certain to have a hash.
    if set(map(type, items)) - {NoneType} not in (set(), {int}, {str}, {bytes}):
        return [field.read(item, 0) for item in items]
    for item in set(items):
        field.read(item, 0)
    return items


def pairs(first: FieldType, second: FieldType, count_max: int) -> FieldType:
    """At most ``count_max`` pairs of scalars, in the flat form [first, second, first, ...]."""

    def read(items: object) -> tuple[Fields, ...]:
        flat = checks.array(items, 2 * count_max, "pairs")
        if len(flat) % 2:
            raise checks.malformed("pairs")
        both = zip(flat[::2], flat[1::2], strict=True)
        return tuple([(first.read(one, 0), second.read(other, 0)) for one, other in both])

    return checked(read, lambda values: tuple(chain.from_iterable(values)))


def dots(count_max: int) -> FieldType:
    """At most ``count_max`` dots, in their flat form."""
    return FieldType(
        lambda item, origin: checks.dots(item, count_max, origin), cast("_Conversion", flat_dots)
    )


def flat_dots(dots: tuple[Dot, ...], own: ReplicaId) -> tuple[int, ...]:
    """The flat form of dots; see `checks.dots`."""
    if not dots:
        return ()
    return tuple([n for origin, seq in dots for n in (0 if origin == own else origin, seq)])


def flat_spans(spans: tuple[Span, ...]) -> tuple[int, ...]:
    """The flat form of intervals; see `checks.intervals`."""
    return tuple([number for span in spans for number in span]) if spans else ()


BOOLEAN: Final = FieldType(lambda item, _: checks.boolean(item, "boolean"))
SEQ: Final = integer(0, SEQ_MAX)
WALL_MS: Final = integer(0, checks.WALL_MS_MAX)
INCARNATION: Final = integer(0, checks.INCARNATION_MAX)
NONCE: Final = integer(0, checks.NONCE_MAX)
TEXT: Final = text(TEXT_LENGTH_MAX)
PROSE: Final = FieldType(TEXT.read, lambda value, _: shortened(cast("str", value)))
"""A text for people that may list any number of things. The sender shortens it to fit."""
CODE: Final = text(NAME_LENGTH_MAX)
NAME: Final = checked(checks.name)
GROUP: Final = text(GROUP_LENGTH_MAX)
LOT: Final = binary(16)
REQUEST: Final = binary(REQUEST_ID_BYTES)
LATER: Final = FieldType(lambda items, _: checks.later_fields(cast("Fields", items)))
"""The type of a last field that keeps all items that a later version has appended."""
