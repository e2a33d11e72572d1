"""Reserved spaces for groups of known plates.

A register of the lot holds the number of spaces of each group. A group name may contain any
letters, so the register key holds a hash of the name, and the value holds the name itself.

A car that is inside counts for its group, however it came in. It takes a space of its group if one
is free, and otherwise an unreserved space. Other cars cannot take the free spaces of a group. So
the cars of a group that is full, or has no spaces, are treated like any other car.
"""

from __future__ import annotations

from base64 import b32encode
from collections.abc import Iterable, Mapping
from functools import lru_cache
from hashlib import blake2b
from typing import Final, NamedTuple

from parkingd.core.lot.registers import SPACES_MAX

GROUP_LENGTH_MAX: Final = 40
"""The maximum length of a group name, in characters."""

_HASH_LETTERS: Final = 10
_REGISTER: Final = "k"
"""The prefix of a group's register key. The hash of the name follows in upper case, so it cannot
collide with a named register, which is in lower case."""


def group_key(name: str) -> str:
    """The case-insensitive key that identifies a group."""
    return name.casefold()


def is_same_group(name: str, other: str) -> bool:
    """Whether two names refer to the same group."""
    return group_key(name) == group_key(other)


@lru_cache(maxsize=256)
def group_register(name: str) -> str:
    """The key of the register that holds the spaces of this group."""
    digest = blake2b(group_key(name).encode(), digest_size=7, person=b"group").digest()
    return _REGISTER + b32encode(digest).decode()[:_HASH_LETTERS]


def group_value(name: str, spaces: int) -> str:
    """The value of a group's register."""
    return f"{spaces} {name}"


def group_of(register: str, value: int | str) -> tuple[str, int] | None:
    """(name, spaces) if this is the register of a group; otherwise None."""
    if register[:1] != _REGISTER or not isinstance(value, str):
        return None
    spaces, _, name = value.partition(" ")
    if not (spaces.isascii() and spaces.isdecimal() and len(spaces) <= 9):
        return None
    if not 1 <= len(name) <= GROUP_LENGTH_MAX or group_register(name) != register:
        return None
    return name, min(int(spaces), SPACES_MAX)


def shown_setting(register: str, value: int | str) -> tuple[str, int | str]:
    """The key and value of a register for display. Only the register of a group is changed."""
    group = group_of(register, value)
    return (register, value) if group is None else (shown_group(group[0]), group[1])


def shown_group(name: str) -> str:
    """The display name of the setting that holds the spaces of this group."""
    return f"spaces-{name}"


class GroupRow(NamedTuple):
    """A group with reserved spaces."""

    group: str
    spaces: int
    inside: int
    """The number of its cars inside, including those on unreserved spaces."""

    @property
    def left(self) -> int:
        """The number of its reserved spaces that are free."""
        return max(0, self.spaces - self.inside)


class GroupSpaces:
    """The spaces of all groups at one moment."""

    def __init__(
        self, spaces: Iterable[tuple[str, int]], inside: Mapping[str, int], free: int
    ) -> None:
        """``spaces``: each group and its spaces. ``inside``: the cars inside by `group_key`.
        ``free``: the free spaces of the whole lot."""
        self.rows = tuple(
            [GroupRow(name, reserved, inside.get(group_key(name), 0)) for name, reserved in spaces]
        )
        self._free = free

    def kept_from(self, name: str = "") -> tuple[GroupRow, ...]:
        """The groups whose free spaces a car of this group may not take. An empty name means a car
        of no group."""
        return tuple([row for row in self.rows if row.left and not is_same_group(row.group, name)])

    def room(self, name: str = "") -> int:
        """How many of the free spaces a car of this group may take."""
        own = sum(row.left for row in self.rows if is_same_group(row.group, name))
        unreserved = self._free - sum(row.left for row in self.kept_from(name))
        return min(self._free, max(own, unreserved))
