"""Gives the places of cars that may have left unrecognised to other cars of their group.

A car with a ticket counts as inside until it returns, even if it has left unreadable. Its exit is
then *unexplained*: it has ended no stay (`VisitSelection.unexplained_exits`). A readable exit
frees only the place of a car that it resembles (`MisreadCars`), so a delivery van frees none.

An unreadable exit may be anybody's, so it frees a place in whichever group first needs one.
The cars beyond the limits choose in the order of their arrival. The n-th such car of a group takes
the earliest free exit after the arrival of the group's n-th car, the oldest that may have left.
This greedy order serves the greatest possible number of cars. Nothing is stored, so an exit is free
again when its taker leaves, and useless when all cars that came before it have left.

Invariant: each freed place has an exit of its own, and a stay of its own that began before it.
"""

from bisect import bisect
from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import chain, product
from typing import Final, NamedTuple

from parkingd.core.count.visits import ExitWithoutStay
from parkingd.core.plates.normalization import without_region
from parkingd.core.plates.similarity import may_be_misreadings
from parkingd.core.state.quotas import QueuedCar
from parkingd.core.time.ids import HybridTime

PAIRS_MAX: Final = 50_000
"""Only the latest readable exits are compared with the cars, so that there are at most this many
pairs. A node compares all of them once after its start."""


class MisreadCars:
    """Finds the cars that may have left under a misreading. It compares each pair only once."""

    def __init__(self) -> None:
        self._exits: set[ExitWithoutStay] = set()
        self._cars: set[tuple[HybridTime, str]] = set()
        self._pairs: list[tuple[ExitWithoutStay, tuple[HybridTime, str]]] = []

    def find(self, queued: Sequence[QueuedCar], readable: Sequence[ExitWithoutStay]) -> set[str]:
        """Find the plates of the cars that have left with a misread plate. The exits are matched in
        time order. Each gets the oldest unmatched car that came before it and has a similar
        plate."""
        cars = {(it.came, it.plate) for it in queued} if readable else set()
        exits = set(readable[::-1][: PAIRS_MAX // max(1, len(cars))])
        new = chain(
            product(exits - self._exits, cars & self._cars), product(exits, cars - self._cars)
        )
        pairs = {(exit_, car) for exit_, car in self._pairs if exit_ in exits and car in cars} | {
            (exit_, (came, plate))
            for exit_, (came, plate) in new
            if came < exit_.end and may_be_misreadings(*map(without_region, (exit_.plate, plate)))
        }
        self._exits, self._cars, self._pairs = exits, cars, sorted(pairs)
        taken: dict[str, ExitWithoutStay] = {}
        for exit_, (_, plate) in self._pairs:
            if exit_ not in taken.values():
                taken.setdefault(plate, exit_)
        return set(taken)


class LimitedGroup(NamedTuple):
    """A group's limit, and its cars inside in the order of their arrival."""

    limit: int
    cars: Sequence[QueuedCar]


class FreedPlaces:
    """The places of all groups with a limit, at one moment."""

    def __init__(self, groups: Mapping[str, LimitedGroup], exits: Sequence[HybridTime]) -> None:
        """Distribute the unreadable ``exits``, which must be sorted, among the groups. The keys of
        ``groups`` are group keys."""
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

    def beyond(self, key: str) -> int:
        """The number of this group's cars that have no place. They are the last ones in its
        queue."""
        limit, cars = self._groups[key]
        return max(0, len(cars) - limit - self._freed[key])

    def has_room(self, key: str) -> bool:
        """Whether a further car of this group would get a place."""
        limit, cars = self._groups[key]
        return len(cars) < limit or self._next_exit(key) is not None

    def has_place(self, key: str, own: QueuedCar | None) -> bool:
        """Whether an arriving car gets a place. ``own`` is its stay, if it counts as inside.

        A car that arrives while it is still in the queue must have left unrecognised. It is assumed
        to have made the first exit after its earlier arrival. If that exit has already freed a
        place for another car, this car needs a new place.
        """
        limit, cars = self._groups[key]
        if own is None or own not in cars:
            return self.has_room(key)
        if (ahead := cars.index(own)) >= (holders := len(cars) - self.beyond(key)):
            return False
        own_exit = bisect(self._exits, own.came)
        others = LimitedGroup(limit, [*cars[:ahead], *cars[ahead + 1 : holders]])
        other_exits = [*self._exits[:own_exit], *self._exits[own_exit + 1 :]]
        return FreedPlaces({**self._groups, key: others}, other_exits).has_room(key)

    def _next_exit(self, key: str) -> int | None:
        """The index of the free exit that would free a further place of this group."""
        limit, cars = self._groups[key]
        if not limit:
            return None
        index = bisect(self._free_exits, cars[self._freed[key]].came)
        return index if index < len(self._free_exits) else None
