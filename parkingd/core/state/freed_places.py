"""Gives the places of cars that may have left unrecognised to other cars of their group.

A car with a ticket counts as inside until it returns, even if it has left unreadable. Its exit is
then *unexplained*: it has ended no stay (`VisitSelection.unexplained_exits`). Nobody knows whose
exit it was, so it frees a place in whichever group first needs one.

The cars beyond the limits choose in the order of their arrival. The n-th such car of a group takes
the earliest free exit after the arrival of the group's n-th car, the oldest that may have left.
This greedy order serves the greatest possible number of cars. Nothing is stored, so an exit is free
again when its taker leaves, and useless when all cars that came before it have left.

Invariant: each freed place has an exit of its own, and a stay of its own that began before it.
"""

from __future__ import annotations

from bisect import bisect
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from parkingd.core.state.quotas import QueuedCar
from parkingd.core.time.ids import HybridTime


class LimitedGroup(NamedTuple):
    """A group's limit, and its cars inside in the order of their arrival."""

    limit: int
    cars: Sequence[QueuedCar]


class FreedPlaces:
    """The places of all groups with a limit, at one moment."""

    def __init__(self, groups: Mapping[str, LimitedGroup], exits: Sequence[HybridTime]) -> None:
        """Share out the unexplained ``exits``, which must be sorted. ``groups`` is by group key."""
        self._groups, self._exits = groups, exits
        self._free_exits = list(exits)
        self._freed: Counter[str] = Counter()
        beyond = (
            (car, key)
            for key, (limit, cars) in groups.items()
            for car in cars[limit : limit + len(exits)]
        )
        for _, key in sorted(beyond):
            if (index := self._next_exit(key)) is not None:
                del self._free_exits[index]
                self._freed[key] += 1

    def holders(self, key: str) -> int:
        """The number of this group's cars that have a place. They are the first of its queue."""
        limit, cars = self._groups[key]
        return min(len(cars), limit + self._freed[key])

    def has_room(self, key: str) -> bool:
        """Whether a further car of this group would get a place."""
        limit, cars = self._groups[key]
        return len(cars) < limit or self._next_exit(key) is not None

    def has_place(self, key: str, ahead: int) -> bool:
        """Whether an arriving car gets a place, if this many cars of its group are ahead of it.

        A car that is in the queue has evidently left, and so explains the first exit after its
        arrival. If that exit has given its place away, the car needs another place.
        """
        limit, cars = self._groups[key]
        if ahead == len(cars):
            return self.has_room(key)
        if ahead >= (holders := self.holders(key)):
            return False
        own = bisect(self._exits, cars[ahead].came)
        others = LimitedGroup(limit, [*cars[:ahead], *cars[ahead + 1 : holders]])
        other_exits = [*self._exits[:own], *self._exits[own + 1 :]]
        return FreedPlaces({**self._groups, key: others}, other_exits).has_room(key)

    def _next_exit(self, key: str) -> int | None:
        """The index of the free exit that would free a further place of this group."""
        limit, cars = self._groups[key]
        if not limit:
            return None
        index = bisect(self._free_exits, cars[self._freed[key]].came)
        return index if index < len(self._free_exits) else None
