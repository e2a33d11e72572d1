"""Quotas: how many cars of a shared permit or of a group may use their tickets at once.

A permit is a quota of one place, and a group with a limit is a quota of that many places. The cars
inside form a queue in the order of their arrival. The first ones have the places, and the others
are visitors until they move up. No event assigns a place, so equal replicas agree on them.

A car is in the queue while it counts as inside and has a ticket, also outside the ticket's hours.
Of the cars that share a permit, only the first is in the queue of its group.
"""

from bisect import bisect_left, insort
from enum import Enum, auto
from typing import NamedTuple

from parkingd.core.cars.rights import Rights
from parkingd.core.count import sorted_lists
from parkingd.core.events.terms import group_key
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.plates.normalization import may_be_same_car, without_region
from parkingd.core.time.ids import HybridTime


class QuotaKind(Enum):
    """What the cars of a quota have in common."""

    PERMIT = auto()
    GROUP = auto()


class QuotaKey(NamedTuple):
    """Identifies a quota."""

    kind: QuotaKind
    folded_name: str


class Quota(NamedTuple):
    """A number of places that several cars share."""

    key: QuotaKey
    name: str
    places: int


def quotas_of(rights: Rights, metadata: LotMetadata) -> list[Quota]:
    """The quotas in which a car needs a place: first its permit, then its group."""
    quotas: list[Quota] = []
    if rights.entry is None or not rights.has_ticket:
        return quotas
    if permit := rights.permit:
        quotas.append(Quota(QuotaKey(QuotaKind.PERMIT, permit), rights.entry.terms.permit, 1))
    if metadata.limits and (group := group_key(rights.entry.group)) in metadata.limits:
        quotas.append(Quota(QuotaKey(QuotaKind.GROUP, group), *metadata.limits[group]))
    return quotas


class QueuedCar(NamedTuple):
    """A car inside that needs a place. Cars sort by their arrival."""

    came: HybridTime
    plate: str
    slot: str
    group: str | None
    """The group of the car's entry; None if the entry is not in effect."""
    quotas: tuple[QuotaKey, ...]


class CarQueue:
    """The cars inside that belong to one quota. Every operation is a binary search."""

    __slots__ = ("_by_text", "cars")

    def __init__(self) -> None:
        self.cars: list[QueuedCar] = []
        """In the order of their arrival; read only."""
        self._by_text: dict[str, list[QueuedCar]] = {}

    def add(self, car: QueuedCar) -> None:
        """Insert a car by the time of its arrival."""
        insort(self.cars, car)
        self._by_text.setdefault(without_region(car.plate), []).append(car)

    def remove(self, car: QueuedCar) -> None:
        """Remove a car that is in the queue."""
        sorted_lists.remove(self.cars, car)
        text = without_region(car.plate)
        self._by_text[text].remove(car)
        if not self._by_text[text]:
            del self._by_text[text]

    def ahead_of(self, plate: str) -> int:
        """The number of cars before the one with this key: all of them, unless it is inside."""
        spellings = self._by_text.get(without_region(plate), ())
        own = [car for car in spellings if may_be_same_car(car.plate, plate)]
        return bisect_left(self.cars, min(own)) if own else len(self.cars)
