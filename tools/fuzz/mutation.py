"""Changes one value within a JSON or MessagePack input.

Both formats are decoded by C code, from which the fuzzer gets no coverage, and nearly every change
of single bytes makes them invalid. This mutation keeps them valid, so that the checks behind the
decoder see values of every type and size.
"""

import json
import math
from contextlib import suppress
from random import Random
from typing import Any, Final

import msgpack

_DEEP: Final = "deeply nested"
"""Becomes a list whose depth is near the recursion limit: see `target.expanded`."""

_ODD: Final = (
    *(_DEEP, _DEEP),
    *(None, True, False, [], {}, [[]], [{}], [None], {"": None}),
    *(0, 1, -1, 255, 65_536, 2**31, 2**32, 2**48, 2**63 - 1, 2**63, 2**64 - 1, -(2**63)),
    *(0.5, -0.0, 1e308, math.inf, math.nan),
    *("", " ", "0", "-1", "a", "\0", "\n", "nan", "1e999", "9" * 400, "\u00b2", "\u0663", "\ufdfa"),
    *("0001-01-01T00:00:00", "0001-01-01T00:00:00+23:59", "9999-12-31T23:59:59-23:59"),
)
_ODD_CHARACTERS: Final = "\0\n %-.9\u00b2\u0663\u0130\ud800"
_ODD_JSON: Final = (*_ODD, "\ud800", 10**30, 10**400)
_ODD_PACKED: Final = (*_ODD, b"", b"\xff", bytes(16), msgpack.Timestamp(1), msgpack.ExtType(1, b""))


def with_changed_value(data: bytes, random: Random) -> bytes | None:
    """None if the data is not MessagePack and does not end in a JSON object."""
    depth = b"\xfe%d" % random.randrange(950, 1_021)
    with suppress(ValueError, TypeError, RecursionError, OverflowError):
        packed = msgpack.packb(_changed(msgpack.unpackb(data), _ODD_PACKED, random))
        return packed.replace(msgpack.packb(_DEEP), b"\x91%b\xc0" % depth)
    with suppress(ValueError, RecursionError):
        start = data.index(b'{"')
        text = json.dumps(_changed(json.loads(data[start:]), _ODD_JSON, random)).encode()
        return data[:start] + text.replace(json.dumps(_DEEP).encode(), b"[%b]%b" % (depth, depth))
    return None


def _changed(document: object, odd: tuple[object, ...], random: Random) -> object:
    places = _places(root := [document])
    parent, key = random.choice(places)
    action = random.randrange(8)
    if action == 0 and parent is not root:
        del parent[key]
    elif action == 1 and parent is not root and isinstance(parent, list):
        parent.insert(key, parent[key])
    elif action == 2:
        parent[key] = [parent[key]] * random.choice((1, 2, 17))
    elif action == 3:
        other, other_key = random.choice(places)
        parent[key] = other[other_key]
    elif action == 4 and isinstance(text := parent[key], str):
        at, piece = random.randint(0, len(text)), random.choice(_ODD_CHARACTERS)
        parent[key] = f"{text[:at]}{piece}{text[at:]}"
    else:
        parent[key] = random.choice(odd)
    return root[0]


def _places(value: object) -> list[tuple[Any, Any]]:
    """The container and the key of every value within this one."""
    if not isinstance(value, list | dict):
        return []
    keys = range(len(value)) if isinstance(value, list) else value
    return [place for key in keys for place in ((value, key), *_places(value[key]))]
