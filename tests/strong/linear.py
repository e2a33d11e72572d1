"""A linearizability checker for the history of a car park.

A history has the requests of all clients, their responses, and their times by one clock. It is
*linearizable* if each request can be given a linearization point between its invocation and its
response, so that every response is correct at that point. The search advances response by response.
It keeps every possible state of the car park, each with the requests that are linearized but have
no response yet.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple


class Told(NamedTuple):
    """One request with all its retries, from the first attempt to the last response."""

    verb: str
    """``enter``, ``exit``, ``where`` or ``count``."""
    plate: str
    answer: object
    """None: there was no response, so it may have taken effect at any time, or never."""
    asked: int
    told: int


Moment = tuple[frozenset[str], frozenset[int]]
"""The cars inside, and the indexes of the linearized requests that have no response yet."""


def after(inside: frozenset[str], told: Told, spaces: int) -> frozenset[str] | None:
    """The cars inside after this request; None if its response is wrong in this state."""
    verb, plate, answer = told.verb, told.plate, told.answer
    is_inside = plate in inside
    right: bool
    match verb, answer:
        case "enter", "admitted":
            right = not is_inside and len(inside) < spaces
            inside = inside | {plate}
        case "enter", "full":
            right = not is_inside and len(inside) >= spaces
        case "enter", "already_inside":
            right = is_inside
        case "exit", "exact" | "none" | None:
            # An unanswered exit of a car that is not inside has no effect.
            right = is_inside == (answer != "none")
            inside = inside - {plate}
        case "where", bool():
            right = is_inside == answer
        case "count", int():
            right = len(inside) == answer
        case _:
            raise AssertionError(f"no such answer: {told}")
    return inside if right else None


def first_wrong(history: Iterable[Told], spaces: int) -> Told | None:
    """The first response that cannot be linearized; None if the history is linearizable."""
    requests = sorted(history, key=lambda told: told.asked)
    steps = [(told.asked, 0, place) for place, told in enumerate(requests)]
    steps += [(t.told, 1, place) for place, t in enumerate(requests) if t.answer is not None]
    twins = _twins(requests)
    unanswered = frozenset(place for place, told in enumerate(requests) if told.answer is None)
    pending: set[int] = set()
    moments: set[Moment] = {(frozenset(), frozenset())}
    for _, is_answer, place in sorted(steps):
        if not is_answer:
            pending.add(place)
            continue
        moments = _sparing(_with(place, moments, pending, requests, twins, spaces), unanswered)
        pending.remove(place)
        if not moments:
            return requests[place]
    return None


def _sparing(moments: Iterable[Moment], unanswered: frozenset[int]) -> set[Moment]:
    """Drop each state that equals another one but has used more unanswered requests."""
    least: dict[Moment, list[frozenset[int]]] = {}
    for inside, done in sorted(moments, key=lambda moment: len(moment[1])):
        others = least.setdefault((inside, done - unanswered), [])
        if not any(other <= done for other in others):
            others.append(done)
    return {(inside, done) for (inside, _), kept in least.items() for done in kept}


def _twins(requests: list[Told]) -> dict[int, int]:
    """For each unanswered request, the previous one with the same effect.

    Such requests are interchangeable, so the earlier one is always linearized first. Otherwise the
    search would try them in every order.
    """
    twins: dict[int, int] = {}
    last: dict[tuple[str, str], int] = {}
    for place, told in enumerate(requests):
        if told.answer is None:
            if (kind := (told.verb, told.plate)) in last:
                twins[place] = last[kind]
            last[kind] = place
    return twins


def _with(
    place: int,
    moments: set[Moment],
    pending: set[int],
    requests: list[Told],
    twins: dict[int, int],
    spaces: int,
) -> Iterator[Moment]:
    """Every state in which this request is linearized too."""
    seen, waiting = set(moments), list(moments)
    while waiting:
        inside, done = waiting.pop()
        # A request that changes nothing can safely be linearized as early as possible.
        done |= {it for it in pending - done if after(inside, requests[it], spaces) == inside}
        if place in done:
            yield inside, done - {place}
            continue
        for other in pending - done:
            if other in twins and twins[other] not in done:
                continue
            then = after(inside, requests[other], spaces)
            if then is not None and (found := (then, done | {other})) not in seen:
                seen.add(found)
                waiting.append(found)
