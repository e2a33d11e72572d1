"""The specification of the CRDT: which cars are inside, given a set of events.

`cars_inside` depends only on the set, so replicas with the same events agree, whatever the order in
which they received them. The product computes the same result incrementally, with indexes and
garbage collection: `parkingd.core.cars.stays` has a function for each rule, with the same name.
`test_state` compares the two on random histories.

Terms:
  - A *dot* names one event: the id of the replica that created it, and a sequence number.
  - An entry creates a *stay*. So does a correction, which gives a misread car its right plate.
  - An event *covers* the dots of the stays and exits that its node had seen, and that it replaces.
  - The *cause* of a stay is the id of its request. A request that is retried on another node can
    have several stays, and these are one car.
"""

from collections import defaultdict
from collections.abc import Collection
from typing import NamedTuple

from parkingd.core.events.kinds import Correction, Enter, Event, Exit, Removal
from parkingd.core.time.ids import Dot, dot_cause


class Stay(NamedTuple):
    """One node's statement that a car is inside. Stays are ordered by their fields."""

    is_corrected: bool
    time: int
    dot: Dot
    plate: str


def cars_inside(events: Collection[Event]) -> dict[str, set[Dot]]:
    """Map each plate that is inside to the dots of its stays. Two stays are a conflict."""
    # 1. cover: A covered event has no stay and no exit time. What it covers or ends remains ended.
    covered = {dot for event in events for dot in _covers(event)}
    live = [event for event in events if (event.origin, event.seq) not in covered]

    inside = defaultdict(set)
    for cause, stays in _stays_by_cause(live).items():
        # 2. represents_car: One stay represents each car: a corrected one, or else the latest.
        car = max(stays)
        # 3. has_left: An exit hides every earlier stay of its plate, even one that it had not seen.
        came = _arrival(car, stays)
        has_left = any(left >= came for left in _exit_times(live, car.plate))
        # 4. is_ended: An event can end a car by naming its cause. A removal spares a corrected car.
        is_removed = cause in _causes_named_by(Removal, events) and not car.is_corrected
        is_ended = cause in _causes_named_by(Exit, events) or is_removed
        if not (has_left or is_ended):
            inside[car.plate].add(car.dot)
    return dict(inside)


def _arrival(car: Stay, stays: list[Stay]) -> int:
    """Date a car by the first record of its request, so that a late retry cannot bring it back."""
    if car.is_corrected:
        return car.time
    return min(stay.time for stay in stays if stay.plate == car.plate)


def _stays_by_cause(events: Collection[Event]) -> dict[bytes, list[Stay]]:
    stays = defaultdict(list)
    for origin, seq, time, body in events:
        if isinstance(body, Enter | Correction):
            cause = dot_cause((origin, seq)) if body.cause is None else body.cause
            stays[cause].append(Stay(isinstance(body, Correction), time, (origin, seq), body.plate))
    return stays


def _exit_times(events: Collection[Event], plate: str) -> list[int]:
    return [it.time for it in events if isinstance(it.body, Exit) and it.body.plate == plate]


def _causes_named_by(kind: type[Exit | Removal], events: Collection[Event]) -> set[bytes]:
    return {cause for it in events if isinstance(it.body, kind) for cause in it.body.causes}


def _covers(event: Event) -> tuple[Dot, ...]:
    return event.body.covers if isinstance(event.body, Enter | Exit | Removal | Correction) else ()
