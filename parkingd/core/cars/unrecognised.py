"""Count correction: the evidence that a car came or left without being recognised.

A car whose plate was misread at the exit is listed as inside until the exit is settled or the car
comes back. The list shows what was read, and this module never changes it. It only corrects the
number of cars inside: each replica keeps its adjustment in a register of its own, and the registers
are summed (`LotMetadata.recount`).

The candidates for the car that left by an unmatched exit are, best first:
  1. a car inside whose plate is like the one that was read;
  2. the only car inside whose long plate differs in two characters;
  3. a car that entered with an unreadable plate, and that no other exit was attributed to.

Without a candidate, the car was never counted. An exit with an unreadable plate always counts as
some car. When a listed car comes back or is removed, an unsettled exit is the evidence that it had
already left.

Each piece of evidence is used once. Its use is remembered as a request effect, under an id derived
from the request id of the evidence.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from parkingd.core.cars.stays import VERB_EXIT, Stays, stay_since_ms
from parkingd.core.cars.unmatched import (
    explaining_request,
    is_explained,
    likely_exit,
    may_have_been,
)
from parkingd.core.events.kinds import MATCHED_NONE
from parkingd.core.events.records import (
    EFFECT_GATE,
    EFFECT_MATCHED,
    EFFECT_PLATE,
    EFFECT_TIME,
    EFFECT_VERB,
    PLATE,
    RequestEffect,
    Stay,
    effect_dot,
    stay_cause,
    time_of,
)
from parkingd.core.hashes import blake2b
from parkingd.core.plates.normalization import is_unreadable, without_region
from parkingd.core.plates.similarity import EDIT_COST, plate_distance
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import REQUEST_ID_BYTES, HybridTime

AT_ONCE_MS: Final = 1_000
"""No second car leaves by the same gate within this time. If halved, a camera that corrects itself
after a second reports two cars. If doubled, one of two cars that leave through an open gate may not
be counted."""

SHORT: Final = 6
"""In a shorter plate, one different character is too much to be a misreading."""
LONG: Final = 7
"""In a shorter plate, two different characters are too much to be two misreadings."""


class Evidence(NamedTuple):
    """A used piece of evidence: the request id to remember, and the plate that it concerns."""

    request: bytes
    plate: str


def counted_request(request: bytes) -> bytes:
    """The request id that marks the exit of this request as counted, whichever car it was."""
    return blake2b(request, digest_size=REQUEST_ID_BYTES, person=b"counted").digest()


def _left_request(plate: str) -> bytes:
    """The request id that marks the car with this unreadable plate as presumed to have left."""
    return blake2b(plate.encode(), digest_size=REQUEST_ID_BYTES, person=b"left").digest()


def _twin_request(stay: Stay) -> bytes:
    """The request id that marks this stay as the same car as another stay."""
    return blake2b(stay_cause(stay), digest_size=REQUEST_ID_BYTES, person=b"twin").digest()


def open_exits(stays: Stays) -> Iterator[tuple[bytes, RequestEffect]]:
    """The unmatched exits that are neither settled nor explained."""
    for request, effect in stays.requests.items():
        is_unmatched = effect[EFFECT_VERB] == VERB_EXIT and effect[EFFECT_MATCHED] == MATCHED_NONE
        if is_unmatched and not is_explained(stays.requests, request):
            yield request, effect


def exit_evidence(
    stays: Stays, request: bytes, alike: Sequence[str], apart: Sequence[str], reread_ms: int
) -> tuple[Evidence, ...]:
    """The evidence to remember if the exit of this request lowers the count by one; else empty.

    ``alike``: the plates inside that are like its plate, best first. ``apart``: those that differ
    from it in two characters.
    """
    effect = stays.requests.get(request)
    counted = counted_request(request)
    if effect is None or counted in stays.requests:
        return ()
    time, _, plate, _, _, _, matched, _ = effect
    if matched == MATCHED_NONE and is_explained(stays.requests, request):
        return ()
    if is_unreadable(plate):
        is_extra = matched == MATCHED_NONE or _is_attributed_twice(stays, effect)
        return (Evidence(counted, plate),) if is_extra else ()
    if matched != MATCHED_NONE:
        return ()
    if _has_late_entry(stays, plate, time):
        return ()
    found = _alike_inside(stays, effect, alike)
    reread_cost = _second_reading(stays, effect, reread_ms)
    if found is not None:
        cost, other, is_back = found
        if reread_cost is None or cost <= reread_cost:
            return () if is_back else (Evidence(counted, other),)
    if reread_cost is not None:
        return ()
    candidates = [
        it for it in apart if any(may_have_been(stay, time) for stay in stays.visible(it))
    ]
    if len(candidates) == 1 and candidates[0] not in _attributed_exits(stays):
        return (Evidence(counted, candidates[0]),)
    unread = min(_unread_entries(stays, time), default=None)
    if unread is None:
        return ()
    _, key = unread
    return Evidence(counted, key), Evidence(_left_request(key), key)


def _attributed_exits(stays: Stays) -> dict[str, bytes]:
    """Plate inside -> the request of the open exit that is attributed to that car."""
    return {
        stays.requests[counted_request(request)][EFFECT_PLATE]: request
        for request, _ in open_exits(stays)
        if counted_request(request) in stays.requests
    }


def _alike_inside(
    stays: Stays, exit_: RequestEffect, alike: Sequence[str]
) -> tuple[int, str, bool] | None:
    """The car inside that is most like the plate of this exit, as (distance, plate, whether it has
    come back since). None if there is none, or if all have other exits attributed to them."""
    time, _, plate, *_ = exit_
    attributed = _attributed_exits(stays)
    back: tuple[int, str, bool] | None = None
    for other in alike:
        cost = plate_distance(plate, other)
        is_like = cost and (cost < EDIT_COST or len(plate) >= SHORT)
        if cost and is_like and other not in attributed:
            if any(may_have_been(stay, time) for stay in stays.visible(other)):
                return cost, other, False
            back = back or (cost, other, True)
    return back


def _has_late_entry(stays: Stays, plate: str, left: HybridTime) -> bool:
    """Whether the entry of this car has arrived after its exit."""
    keys = (plate, *stays.spellings(without_region(plate)))
    return any(time_of(stay) <= left for key in keys for stay in stays.stays_of(key))


def _is_attributed_twice(stays: Stays, exit_: RequestEffect) -> bool:
    """Whether two nodes have attributed an exit to the same car, and this is the later exit."""
    return any(
        other[EFFECT_VERB] == VERB_EXIT
        and other[EFFECT_PLATE] == exit_[EFFECT_PLATE]
        and (other[EFFECT_TIME], effect_dot(other)) < (exit_[EFFECT_TIME], effect_dot(exit_))
        for other in stays.requests.values()
    )


def _second_reading(stays: Stays, exit_: RequestEffect, reread_ms: int) -> int | None:
    """If this exit is a second reading of one car, the distance to the other reading; else None.
    The other reading matched a stay, or came earlier."""
    time, _, plate, _, _, gate, _, _ = exit_
    found: list[int] = []
    for other in stays.requests.values():
        if other[EFFECT_VERB] != VERB_EXIT or other[EFFECT_GATE] != gate:
            continue
        is_before = (other[EFFECT_TIME], effect_dot(other)) < (time, effect_dot(exit_))
        apart_ms = physical_ms(abs(other[EFFECT_TIME] - time))
        if apart_ms < reread_ms and (is_before or other[EFFECT_MATCHED] != MATCHED_NONE):
            cost = plate_distance(plate, other[EFFECT_PLATE])
            if cost and (cost < EDIT_COST or apart_ms < AT_ONCE_MS):
                found.append(cost)
    return min(found, default=None)


def _unread_entries(stays: Stays, before: HybridTime) -> Iterator[tuple[int, str]]:
    """(since, key) of the cars that entered with an unreadable plate and may have left under their
    real one."""
    for plate in stays.unreadable_plates():
        if _left_request(plate) not in stays.requests:
            for stay in stays.visible(plate):
                if may_have_been(stay, before):
                    yield stay_since_ms(stay), plate
    for _, verb, plate, _, _, _, _, since_ms in stays.requests.values():
        # An exit with an unreadable plate was attributed to this car, perhaps wrongly.
        if verb != VERB_EXIT or since_ms is None or not is_unreadable(plate):
            continue
        if since_ms < physical_ms(before) and _left_request(plate) not in stays.requests:
            yield since_ms, plate


def undo_adjustment(
    stays: Stays, gone: Sequence[Stay], before: HybridTime
) -> tuple[int, tuple[Evidence, ...]]:
    """Undo the adjustment for a car that turns out to have left before this time.

    ``gone``: its stays, all of one plate. Returns the number to add back to the count, and the
    evidence to remember.
    """
    plate = gone[0][PLATE]
    for stay in gone:
        twin = _twin_request(stay)
        if twin in stays.requests and explaining_request(twin) not in stays.requests:
            return 1, (Evidence(explaining_request(twin), plate),)
    if is_unreadable(plate):
        return int(_left_request(plate) in stays.requests), ()
    counted = _attributed_exits(stays).get(plate)
    if counted is not None and may_have_been(gone[0], stays.requests[counted][EFFECT_TIME]):
        return 1, (Evidence(explaining_request(counted), plate),)
    found = likely_exit(stays.requests, tuple(gone), before)
    if found is None:
        return 0, ()
    request, _ = found
    return has_counted(stays, request), (Evidence(explaining_request(request), plate),)


def has_counted(stays: Stays, request: bytes) -> int:
    """The number by which the exit of this request lowered the count while its car stayed
    listed."""
    effect = stays.requests.get(request)
    if effect is None:
        return 0
    is_other = is_unreadable(effect[EFFECT_PLATE]) and effect[EFFECT_MATCHED] != MATCHED_NONE
    return int(is_other or counted_request(request) in stays.requests)


def twins(stays: Stays, plate: str, other: str) -> tuple[Evidence, ...]:
    """The evidence to remember if these two plates are one car that is inside twice.

    Empty if that is already known, if one of the two has left, or if they differ by more than
    look-alikes: the cars of a fleet have consecutive plates and arrive together.
    """
    cost = plate_distance(plate, other)
    if cost is None or cost >= EDIT_COST:
        return ()
    both = [stay for key in (plate, other) for stay in stays.visible(key)]
    if len(both) != 2 or any(_twin_request(stay) in stays.requests for stay in both):
        return ()
    return Evidence(_twin_request(both[0]), other), Evidence(_twin_request(both[1]), plate)


def distinct_cars_evidence(stays: Stays, left: Stay) -> tuple[Evidence, ...]:
    """The evidence to remember if two cars were presumed to be one, but both have left under their
    own plates; else empty. ``left``: the stay of the car that has just left."""
    twin = _twin_request(left)
    effect = stays.requests.get(twin)
    if (
        effect is None
        or explaining_request(twin) in stays.requests
        or stays.visible(effect[EFFECT_PLATE])
    ):
        return ()
    return (Evidence(explaining_request(twin), left[PLATE]),)


def is_twin(stays: Stays, stay: Stay) -> bool:
    """Whether this stay is presumed to be the same car as another stay."""
    return _twin_request(stay) in stays.requests
