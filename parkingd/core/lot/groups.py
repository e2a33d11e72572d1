"""Reserved spaces and limits for groups of known plates.

One register holds the spaces of a group, and another its limit. A group name may contain any
letters, so the register key holds a hash of the name, and the value holds the name itself.

A car that is inside counts for its group, however it came in. It takes a space of its group if one
is free, and otherwise an unreserved space. Other cars cannot take the free spaces of a group. So
the cars of a group that is full, or has no spaces, are treated like any other car. Cars beyond
the limit of their group are visitors (`core.state.quotas`), and do not count for it.

The group of a car that only a count by hand has found is unknown. Under `count likely` such a car
takes an unused reserved space first, so that the tenants of a new site do not shut out visitors.
"""

from base64 import b32encode
from collections.abc import Mapping
from functools import lru_cache
from hashlib import blake2b
from typing import Annotated, Final, NamedTuple

from parkingd.core.events.terms import group_key
from parkingd.core.json_keys import Key
from parkingd.core.lot.device_tables import shown_table
from parkingd.core.lot.modes import shown_mode
from parkingd.core.lot.registers import NO_LIMIT, RULES, SPACES_MAX, TIME_ZONE
from parkingd.core.time.zones import zone_name

GROUP_LENGTH_MAX: Final = 40
"""The maximum length of a group name, in characters."""

_HASH_LETTERS: Final = 10
_LIMIT_REGISTER: Final = "limit"
_REGISTER: Final = "k"
"""The prefix of a group's register key. The hash of the name follows in upper case, so it cannot
collide with a named register, which is in lower case."""


def is_same_group(name: str, other: str) -> bool:
    """Whether two names refer to the same group."""
    return group_key(name) == group_key(other)


def group_register(name: str) -> str:
    """The key of the register that holds the spaces of this group."""
    return _REGISTER + _name_hash(name)


def limit_register(name: str) -> str:
    """The key of the register that holds the limit of this group."""
    return _LIMIT_REGISTER + _name_hash(name)


@lru_cache(maxsize=256)
def _name_hash(name: str) -> str:
    digest = blake2b(group_key(name).encode(), digest_size=7, person=b"group").digest()
    return b32encode(digest).decode()[:_HASH_LETTERS]


def group_value(name: str, number: int | str) -> str:
    """The value of a group's register, for its spaces, its limit or `NO_LIMIT`."""
    return f"{number} {name}"


def group_of(register: str, value: int | str) -> tuple[str, int] | None:
    """(name, spaces) if this register holds the spaces of a group; otherwise None."""
    name, spaces = _parse(_REGISTER, register, value) or ("", None)
    return None if spaces is None else (name, spaces)


def limit_in(register: str, value: int | str) -> tuple[str, int | None] | None:
    """(name, limit or None) if this register holds the limit of a group; otherwise None."""
    return _parse(_LIMIT_REGISTER, register, value)


def _parse(prefix: str, register: str, value: int | str) -> tuple[str, int | None] | None:
    if not register.startswith(prefix) or not isinstance(value, str):
        return None
    number, _, name = value.partition(" ")
    if not 1 <= len(name) <= GROUP_LENGTH_MAX or prefix + _name_hash(name) != register:
        return None
    is_number = number.isascii() and number.isdecimal() and len(number) <= 9
    return name, min(int(number), SPACES_MAX) if is_number else None


def shown_setting(register: str, value: int | str) -> tuple[str, int | str]:
    """The key and value of a register for display. They differ for groups, modes, devices and
    zones."""
    if register == TIME_ZONE:
        return RULES[register].name, zone_name(str(value))
    if (group := group_of(register, value)) is not None:
        name, spaces = group
        return shown_group(name), spaces
    if (limited := limit_in(register, value)) is not None:
        name, limit = limited
        return shown_limit(name), NO_LIMIT if limit is None else limit
    return shown_mode(register, value) or shown_table(register, value) or (register, value)


def shown_group(name: str) -> str:
    """The display name of the setting that holds the spaces of this group."""
    return f"spaces-{name}"


def shown_limit(name: str) -> str:
    """The display name of the setting that holds the limit of this group."""
    return f"limit-{name}"


class LimitRow(NamedTuple):
    """A group with a limit."""

    group: str
    limit: int
    used: int
    """The number of its cars inside that are within the limit. It is below the limit exactly if a
    further car would get a place."""
    beyond: int
    """The number of its cars inside that are visitors because of the limit."""
    freed: Annotated[int, Key("", omit_empty=True)] = 0
    """The number of its places that unreadable or misread exits have freed. Their cars still count
    as inside, so the group has `used` + `beyond` + `freed` cars on record."""


class GroupRow(NamedTuple):
    """A group with reserved spaces."""

    group: str
    spaces: int
    inside: int
    """The number of its cars inside, including those on unreserved spaces, up to its limit."""

    @property
    def left(self) -> int:
        """The number of its reserved spaces that are free."""
        return max(0, self.spaces - self.inside)


class KeptSpaces(NamedTuple):
    """The free reserved spaces that one car may not take."""

    spaces: int
    groups: int
    """The number of groups that they belong to."""
    first: str
    """The name of one of these groups."""


class GroupSpaces:
    """The reserved spaces of all groups and their use. Only `rows` gets slower with the number of
    groups."""

    def __init__(
        self,
        groups: Mapping[str, tuple[str, int]],
        limits: Mapping[str, tuple[str, int]],
        inside: Mapping[str, int],
    ) -> None:
        """Begin with three mappings whose keys are `group_key`. ``groups`` has (name, spaces),
        ``limits`` has (name, limit), and ``inside`` has the number of cars inside."""
        self._groups = dict(groups)
        self.limits = dict(limits)
        self.inside = dict(inside)
        """The number of cars inside by group key, also for groups without reserved spaces; read
        only."""
        self.free = 0
        """The free spaces of the whole lot."""
        self.plateless = 0
        """The cars that only a count by hand has found."""
        self.reserved = sum(spaces for _, spaces in groups.values())
        self._left: dict[str, int] = {}
        """The free spaces of the groups that have any."""
        self._left_total = 0
        for key in groups:
            self.change_inside(key, 0)

    def set_totals(self, free: int, plateless: int) -> None:
        """Take the present values of `free` and `plateless` from the whole lot."""
        self.free, self.plateless = free, plateless

    def change_inside(self, key: str, count: int) -> None:
        """Change the number of cars inside of the group with this `group_key`."""
        inside = self.inside.pop(key, 0) + count
        if inside:
            self.inside[key] = inside
        _, spaces = self._groups.get(key, ("", 0))
        left = max(0, spaces - self._within_limit(key))
        self._left_total += left - self._left.pop(key, 0)
        if left:
            self._left[key] = left

    @property
    def rows(self) -> tuple[GroupRow, ...]:
        """The groups that have reserved spaces, sorted by name."""
        groups = sorted(self._groups.items())
        return tuple([GroupRow(*group, self._within_limit(key)) for key, group in groups])

    def kept_from(self, name: str = "") -> KeptSpaces | None:
        """The free spaces that a car of this group may not take, if there are any. An empty name
        means a car of no group."""
        own = group_key(name)
        if not (spaces := self._kept_for_others(own)):
            return None
        first = next(key for key in self._left if key != own)
        first_name, _ = self._groups[first]
        other_groups = len(self._left) - 1 if own in self._left else len(self._left)
        return KeptSpaces(spaces, other_groups, first_name)

    def room(self, name: str = "") -> int:
        """How many of the free spaces a car of this group may take."""
        own = group_key(name)
        unreserved = self.free - self._kept_for_others(own)
        return min(self.free, max(self._left.get(own, 0), unreserved))

    def _within_limit(self, key: str) -> int:
        inside = self.inside.get(key, 0)
        _, limit = self.limits.get(key, ("", inside))
        return min(inside, limit)

    def _kept_for_others(self, key: str) -> int:
        """The free reserved spaces of all groups but this one."""
        return max(0, self._left_total - self._left.get(key, 0) - self.plateless)
