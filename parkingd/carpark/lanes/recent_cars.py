"""Tells which openings at one barrier are for the same car.

A second reading needs no pulse if its own car has just had one. The time alone cannot tell that:
the last pulse may have been for the car in front. So each opening has the *tags* of its car, which
are hashes of the plates under which it was read or recorded, and the id of its passage. A second
reading continues the car with which it shares a tag. If there is none it is a car of its own, so a
lost message can only cause a further pulse.

A second reading without tags continues the latest car. It comes from a loop, which cannot tell cars
apart, or from a node of the previous release.
"""

from dataclasses import dataclass
from hashlib import blake2b
from typing import Final

from parkingd.core.time.ids import REQUEST_ID_BYTES

TAGS_MAX: Final = 64
"""The number of tags that one barrier remembers. The readings of a few seconds have fewer."""


@dataclass(slots=True, eq=False)
class BarrierVisit:
    """One visit of a car at a barrier."""

    confirmed_ms: int | None = None
    """When the relay last confirmed a pulse for this car, by the monotonic clock."""

    def on_pulse_confirmed(self, at_ms: int) -> None:
        """Record that the relay has confirmed a pulse for this car."""
        if self.confirmed_ms is None or at_ms > self.confirmed_ms:
            self.confirmed_ms = at_ms


class RecentCars:
    """The last cars of one barrier."""

    def __init__(self) -> None:
        self._by_tag: dict[bytes, BarrierVisit] = {}
        self._latest = BarrierVisit()

    def car_of(self, tags: tuple[bytes, ...], *, is_again: bool) -> BarrierVisit:
        """Find or create the car of a new opening. ``is_again``: the car was read before."""
        if is_again and not tags:
            return self._latest
        known = [self._by_tag[it] for it in tags if it in self._by_tag] if is_again else []
        self._latest = known[0] if known else BarrierVisit()
        self.add_tags(self._latest, tags)
        return self._latest

    def add_tags(self, car: BarrierVisit, tags: tuple[bytes, ...]) -> None:
        """Remember that these tags identify this car."""
        for tag in tags:
            self._by_tag.pop(tag, None)
            self._by_tag[tag] = car
        while len(self._by_tag) > TAGS_MAX:
            del self._by_tag[next(iter(self._by_tag))]


def plate_tag(plate: str) -> bytes:
    """The tag of a plate. It is a hash, so that `forget` has nothing to erase here."""
    return blake2b(plate.encode(), digest_size=REQUEST_ID_BYTES, person=b"car tag").digest()
