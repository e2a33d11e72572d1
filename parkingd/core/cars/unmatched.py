"""Unmatched exits: exits under a plate for which no entry was recorded.

These exits have no storage of their own. Each is remembered as a request effect: for 24 hours, on
the disk of every replica, and in snapshots. So the list survives restarts, and is equal on nodes
that have the same events. An unmatched exit is *settled* by a removal whose request id is derived
from that of the exit. Every node that has both events thus knows that the exit is settled, and a
second removal for the same exit counts as a retry.
"""

from __future__ import annotations

from collections.abc import Mapping
from hashlib import blake2b
from typing import Final

from parkingd.core.cars.stays import VERB_EXIT, stay_since_ms
from parkingd.core.events.erased import is_erased
from parkingd.core.events.kinds import MATCHED_NONE
from parkingd.core.events.records import (
    EFFECT_MATCHED,
    EFFECT_PLATE,
    EFFECT_TIME,
    EFFECT_VERB,
    PLATE,
    TIME,
    RequestEffect,
    Stay,
    effect_dot,
)
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.plates.similarity import plate_distance
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import HYBRID_MAX, REQUEST_ID_BYTES, Dot, HybridTime

UNREAD_COST: Final = 1_000
"""The distance given to an unreadable plate, so that it ranks after all plates that are alike."""


def may_have_been(stay: Stay, left: HybridTime) -> bool:
    """Whether this stay began before a car left at that time."""
    since_ms = stay_since_ms(stay)
    left_ms = physical_ms(left)
    return since_ms < left_ms or (since_ms == left_ms and stay[TIME] < left)


def settling_request(request: bytes) -> bytes:
    """The request id of the removal that settles the unmatched exit of this request."""
    return blake2b(request, digest_size=REQUEST_ID_BYTES, person=b"settles").digest()


def explaining_request(request: bytes) -> bytes:
    """The request id that marks an unmatched exit as explained, although nobody has settled it: its
    car came back, or was removed."""
    return blake2b(request, digest_size=REQUEST_ID_BYTES, person=b"explains").digest()


def is_explained(requests: Mapping[bytes, RequestEffect], request: bytes) -> bool:
    """Whether it is known which car left with the exit of this request."""
    return settling_request(request) in requests or explaining_request(request) in requests


def unmatched_exits(
    requests: Mapping[bytes, RequestEffect], after: HybridTime
) -> list[RequestEffect]:
    """The unmatched exits later than ``after`` that are not settled, the latest first.

    Scans every remembered request: 5 ms for 100,000.
    """
    found = [
        effect
        for request, effect in requests.items()
        if effect[EFFECT_VERB] == VERB_EXIT
        and effect[EFFECT_MATCHED] == MATCHED_NONE
        and effect[EFFECT_TIME] > after
        and not is_erased(effect[EFFECT_PLATE])
        and settling_request(request) not in requests
    ]
    return sorted(found, key=lambda effect: (-effect[EFFECT_TIME], effect_dot(effect)))


def likely_exit(
    requests: Mapping[bytes, RequestEffect],
    stays: tuple[Stay, ...],
    before: HybridTime = HYBRID_MAX,
) -> tuple[bytes, RequestEffect] | None:
    """The request id and effect of the exit by which this car most likely left unrecognised.

    ``stays`` all have the car's plate. The most alike plate wins, then an unreadable plate. Among
    equals, the latest exit wins.
    """
    found: list[tuple[int, HybridTime, tuple[bytes, RequestEffect]]] = []
    for request, effect in requests.items():
        if effect[EFFECT_VERB] != VERB_EXIT or effect[EFFECT_TIME] >= before:
            continue
        if is_unreadable(effect[EFFECT_PLATE]):
            cost: int | None = UNREAD_COST
        elif effect[EFFECT_MATCHED] == MATCHED_NONE:
            cost = plate_distance(stays[0][PLATE], effect[EFFECT_PLATE])
        else:
            continue
        is_open = not is_explained(requests, request)
        if cost and is_open and all(may_have_been(stay, effect[EFFECT_TIME]) for stay in stays):
            found.append((cost, -effect[EFFECT_TIME], (request, effect)))
    _, _, best = min(found, default=(0, 0, None))
    return best


def find_unmatched(
    requests: Mapping[bytes, RequestEffect], dot: Dot
) -> tuple[bytes, RequestEffect] | None:
    """Request id and effect of the unmatched exit with this dot, settled or not."""
    for request, effect in requests.items():
        _, verb, _, origin, seq, _, matched, _ = effect
        if verb == VERB_EXIT and matched == MATCHED_NONE and (origin, seq) == dot:
            return request, effect
    return None
