"""Cars that came or left without being recognised: what says that they did.

A car whose plate was misread when it left is listed as inside until somebody settles that exit, or
until it comes back. The list says what was read, and is never changed by a guess. But the number of
cars inside is put right at once: each replica keeps, in a register of its own, by how many cars it
has put the count right (`SmallState.recount`).

What speaks for a car that has left, best first: a car inside whose plate is like the one that was
read; the only car inside whose long plate differs in two characters; a car that had come without a
readable plate, and that no other exit was taken for. Without any of them the car had never been
counted. An exit without a readable plate is that of some car, whichever it was. What speaks for a
car that was gone, when it comes back or when a person removes it from the list, is an exit that
nobody has settled.

Each piece of evidence counts once: what was made of it is remembered like the effect of a request,
under an id that is made from the request of the evidence.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from hashlib import blake2b
from typing import Final, NamedTuple

from parkingd.core.events import MATCHED_NONE
from parkingd.core.hybrid import physical_ms
from parkingd.core.ids import REQUEST_ID_BYTES, HybridTime
from parkingd.core.likeness import EDIT_COST, unlikeness
from parkingd.core.plates import bare, is_unreadable
from parkingd.core.records import (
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
from parkingd.core.stays import VERB_EXIT, Stays, stay_since_ms
from parkingd.core.unmatched import (
    explaining_request,
    is_explained,
    likely_exit,
    may_have_been,
)

AT_ONCE_MS: Final = 1_000
"""No other car leaves by the same gate so soon. Half: a camera that corrects itself after a second
has read two cars. Double: of two cars that leave through an open gate, one may not count."""

SHORT: Final = 6
"""In a plate with fewer letters and digits, one that differs is too much for a misreading."""
LONG: Final = 7
"""In a plate with fewer letters and digits, two that differ are too much for two misreadings."""


class Mark(NamedTuple):
    """A piece of evidence that has been used: an id to remember, and the plate that it is about."""

    request: bytes
    plate: str


def counted_request(request: bytes) -> bytes:
    """Under this id it is remembered that the exit of this request counts, whichever car it was."""
    return blake2b(request, digest_size=REQUEST_ID_BYTES, person=b"counted").digest()


def _left_request(plate: str) -> bytes:
    """Under this id it is remembered that the car without a readable plate, of this key, was taken
    for one that has left."""
    return blake2b(plate.encode(), digest_size=REQUEST_ID_BYTES, person=b"left").digest()


def _twin_request(stay: Stay) -> bytes:
    """Under this id it is remembered that this stay and another one are of one car."""
    return blake2b(stay_cause(stay), digest_size=REQUEST_ID_BYTES, person=b"twin").digest()


def open_exits(stays: Stays) -> Iterator[tuple[bytes, RequestEffect]]:
    """The exits that matched no car, and of which nobody knows whose they were."""
    for request, effect in stays.requests.items():
        is_unmatched = effect[EFFECT_VERB] == VERB_EXIT and effect[EFFECT_MATCHED] == MATCHED_NONE
        if is_unmatched and not is_explained(stays.requests, request):
            yield request, effect


def who_left(
    stays: Stays, request: bytes, alike: Sequence[str], apart: Sequence[str], reread_ms: int
) -> tuple[Mark, ...]:
    """Whether one car fewer is inside since the exit of this request; then what to remember. Empty:
    the exit changes nothing. ``alike``: the plates inside that are like it, best first. ``apart``:
    those that differ in two characters."""
    effect = stays.requests.get(request)
    counted = counted_request(request)
    if effect is None or counted in stays.requests:
        return ()
    time, _, plate, _, _, _, matched, _ = effect
    if matched == MATCHED_NONE and is_explained(stays.requests, request):
        return ()
    if is_unreadable(plate):
        is_extra = matched == MATCHED_NONE or _is_taken_twice(stays, effect)
        return (Mark(counted, plate),) if is_extra else ()
    if matched != MATCHED_NONE:
        return ()
    if _has_come_late(stays, plate, time):
        return ()
    found = _alike_inside(stays, effect, alike)
    again = _second_reading(stays, effect, reread_ms)
    if found is not None and (again is None or found[0] <= again):
        _, other, is_back = found
        return () if is_back else (Mark(counted, other),)
    if again is not None:
        return ()
    came = [it for it in apart if any(may_have_been(stay, time) for stay in stays.visible(it))]
    if len(came) == 1 and came[0] not in _taken(stays):
        return (Mark(counted, came[0]),)
    unread = min(_unread_entries(stays, time), default=None)
    if unread is None:
        return ()
    return Mark(counted, unread[1]), Mark(_left_request(unread[1]), unread[1])


def _taken(stays: Stays) -> dict[str, bytes]:
    """Plate on the list -> the request of the open exit that was counted for its car."""
    return {
        stays.requests[counted_request(request)][EFFECT_PLATE]: request
        for request, _ in open_exits(stays)
        if counted_request(request) in stays.requests
    }


def _alike_inside(
    stays: Stays, exit_: RequestEffect, alike: Sequence[str]
) -> tuple[int, str, bool] | None:
    """The car inside that is most like the one that was read: how unlike the two are, its plate,
    and whether it has come back since. None: there is none, or other exits were taken for them."""
    time, _, plate, *_ = exit_
    taken = _taken(stays)
    back: tuple[int, str, bool] | None = None
    for other in alike:
        cost = unlikeness(plate, other)
        is_like = cost and (cost < EDIT_COST or len(plate) >= SHORT)
        if cost and is_like and other not in taken:
            if any(may_have_been(stay, time) for stay in stays.visible(other)):
                return cost, other, False
            back = back or (cost, other, True)
    return back


def _has_come_late(stays: Stays, plate: str, left: HybridTime) -> bool:
    """Whether the entry of this car has arrived after its exit."""
    keys = (plate, *stays.spellings(bare(plate)))
    return any(time_of(stay) <= left for key in keys for stay in stays.stays_of(key))


def _is_taken_twice(stays: Stays, exit_: RequestEffect) -> bool:
    """Whether two nodes have taken the same car for the one that left, and this exit is the later
    of the two."""
    return any(
        other[EFFECT_VERB] == VERB_EXIT
        and other[EFFECT_PLATE] == exit_[EFFECT_PLATE]
        and (other[EFFECT_TIME], effect_dot(other)) < (exit_[EFFECT_TIME], effect_dot(exit_))
        for other in stays.requests.values()
    )


def _second_reading(stays: Stays, exit_: RequestEffect, reread_ms: int) -> int | None:
    """Whether the same car was read as it left under its right plate, or under another one before:
    how unlike the two are. None: it was not."""
    time, _, plate, _, _, gate, _, _ = exit_
    found: list[int] = []
    for other in stays.requests.values():
        if other[EFFECT_VERB] != VERB_EXIT or other[EFFECT_GATE] != gate:
            continue
        is_before = (other[EFFECT_TIME], effect_dot(other)) < (time, effect_dot(exit_))
        apart_ms = physical_ms(abs(other[EFFECT_TIME] - time))
        if apart_ms < reread_ms and (is_before or other[EFFECT_MATCHED] != MATCHED_NONE):
            cost = unlikeness(plate, other[EFFECT_PLATE])
            if cost and (cost < EDIT_COST or apart_ms < AT_ONCE_MS):
                found.append(cost)
    return min(found, default=None)


def _unread_entries(stays: Stays, before: HybridTime) -> Iterator[tuple[int, str]]:
    """Since when, and the key: cars without a readable plate that may have left under theirs."""
    for plate in stays.unreadable_plates():
        if _left_request(plate) not in stays.requests:
            for stay in stays.visible(plate):
                if may_have_been(stay, before):
                    yield stay_since_ms(stay), plate
    for _, verb, plate, _, _, _, _, since_ms in stays.requests.values():
        # An exit without a readable plate was taken for this car, and may have been another's.
        if verb != VERB_EXIT or since_ms is None or not is_unreadable(plate):
            continue
        if since_ms < physical_ms(before) and _left_request(plate) not in stays.requests:
            yield since_ms, plate


def who_had_left(
    stays: Stays, gone: Sequence[Stay], before: HybridTime
) -> tuple[int, tuple[Mark, ...]]:
    """The cars of these stays, all of one plate, were not inside any more at that time. By how many
    cars the count grows because it had been lowered for them, and what to remember."""
    plate = gone[0][PLATE]
    for stay in gone:
        twin = _twin_request(stay)
        if twin in stays.requests and explaining_request(twin) not in stays.requests:
            return 1, (Mark(explaining_request(twin), plate),)
    if is_unreadable(plate):
        return int(_left_request(plate) in stays.requests), ()
    counted = _taken(stays).get(plate)
    if counted is not None and may_have_been(gone[0], stays.requests[counted][EFFECT_TIME]):
        return 1, (Mark(explaining_request(counted), plate),)
    found = likely_exit(stays.requests, tuple(gone), before)
    if found is None:
        return 0, ()
    return has_counted(stays, found[0]), (Mark(explaining_request(found[0]), plate),)


def has_counted(stays: Stays, request: bytes) -> int:
    """By how many cars the count was lowered because of the exit of this request, while its car
    stayed on the list."""
    effect = stays.requests.get(request)
    if effect is None:
        return 0
    is_other = is_unreadable(effect[EFFECT_PLATE]) and effect[EFFECT_MATCHED] != MATCHED_NONE
    return int(is_other or counted_request(request) in stays.requests)


def twins(stays: Stays, plate: str, other: str) -> tuple[Mark, ...]:
    """What to remember of two plates under which one car is inside. Empty: that is known, one of
    the two has left, or they differ by more than what cameras confuse: a firm has cars with
    neighbouring numbers, and they come together."""
    cost = unlikeness(plate, other)
    if cost is None or cost >= EDIT_COST:
        return ()
    both = [stay for key in (plate, other) for stay in stays.visible(key)]
    if len(both) != 2 or any(_twin_request(stay) in stays.requests for stay in both):
        return ()
    return Mark(_twin_request(both[0]), other), Mark(_twin_request(both[1]), plate)


def were_two(stays: Stays, left: Stay) -> tuple[Mark, ...]:
    """Whether two cars were taken for one, as both have left under their own plates; then what to
    remember. ``left``: the stay of the one that has just left."""
    twin = _twin_request(left)
    effect = stays.requests.get(twin)
    if (
        effect is None
        or explaining_request(twin) in stays.requests
        or stays.visible(effect[EFFECT_PLATE])
    ):
        return ()
    return (Mark(explaining_request(twin), left[PLATE]),)


def is_twin(stays: Stays, stay: Stay) -> bool:
    """Whether this stay and another one are taken for one car."""
    return _twin_request(stay) in stays.requests
