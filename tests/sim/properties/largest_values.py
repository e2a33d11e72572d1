"""Finds the largest value that a layout declares for each field, by bisection.

A *path* leads from a message or an event body to one value in it, by field names and indexes.
"""

import dataclasses
from collections.abc import Callable, Iterator
from typing import Any

import msgpack

from parkingd.errors import WireError
from parkingd.protocol.wire.layout import Layout

Path = tuple[str | int, ...]

ITEMS_TRIED = 2**13
"""Twice as many items as the unpacker takes."""
LENGTH_TRIED = 2**21
"""Twice as long as the largest chunk."""
WIDEST = "\U0001f697"
"""A character that takes four bytes."""


def parts_of(value: Any) -> dict[str | int, Any]:
    """The fields or the items of a value; empty for a scalar."""
    if dataclasses.is_dataclass(value):
        return {it.name: getattr(value, it.name) for it in dataclasses.fields(value)}
    if hasattr(value, "_fields"):
        return value._asdict()
    return dict(enumerate(value)) if isinstance(value, tuple) else {}


def paths_in(value: Any) -> Iterator[Path]:
    """The path of every part of the value. The items of an array come before the array."""
    for key, part in parts_of(value).items():
        yield from ((key, *rest) for rest in paths_in(part))
        yield (key,)


def value_at(value: Any, path: Path) -> Any:
    return value_at(parts_of(value)[path[0]], path[1:]) if path else value


def replaced(value: Any, path: Path, new: Any) -> Any:
    if not path:
        return new
    parts = parts_of(value)
    parts[path[0]] = replaced(parts[path[0]], path[1:], new)
    return tuple(parts.values()) if type(value) is tuple else type(value)(*parts.values())


def largest(layout: Layout[Any], whole: Any, path: Path) -> Any:
    """``whole``, with the largest value at this path that the layout carries unchanged."""

    def is_carried(new: Any) -> bool:
        changed = replaced(whole, path, new)
        try:
            array = msgpack.unpackb(msgpack.packb(layout.pack(changed, 0)), use_list=False)
            return layout.unpack(array, 0) == changed
        except WireError, OverflowError, ValueError:  # A row of a fixed length cannot grow.
            return False

    assert is_carried(value_at(whole, path))
    for make, low, high in _ways_to_grow(value_at(whole, path)):
        if is_carried(make(low)):
            return replaced(whole, path, make(_last(low, high, make, is_carried)))
    return whole


def _last(low: int, high: int, make: Callable[[int], Any], holds: Callable[[Any], bool]) -> int:
    """The greatest size whose value meets a condition. It holds at ``low``. The steps begin small,
    because a large value takes long to check."""
    while low < high:
        size = min(2 * abs(low) + 1, (low + high + 1) // 2)
        low, high = (size, high) if holds(make(size)) else (low, size - 1)
    return low


def _ways_to_grow(value: Any) -> Iterator[tuple[Callable[[int], Any], int, int]]:
    """Functions from a size to a value like this one, each with the range of its sizes."""
    if type(value) is int:
        yield int, value, 2**64
    elif type(value) is str:
        for character in (WIDEST, "Ü", "A", "a"):
            yield character.__mul__, 1, LENGTH_TRIED
    elif type(value) is bytes:
        yield b"x".__mul__, len(value), LENGTH_TRIED
    elif type(value) is tuple and value:
        yield lambda count: value[-1:] * count, len(value) + 1, ITEMS_TRIED
        if type(value[-1]) is tuple and value[-1] and type(value[-1][0]) is int:
            yield lambda count: _ascending(value[-1], count), len(value) + 1, ITEMS_TRIED


def _ascending(item: tuple[Any, ...], count: int) -> tuple[Any, ...]:
    """The parts of a context, or intervals, which must ascend. The last is ``item`` or like it."""
    if len(item) == 3:
        return tuple((item[0] - step, *item[1:]) for step in reversed(range(count)))
    return tuple((item[0] + 2 * step,) * 2 for step in range(count))
