"""Whether a history of a car park can be told as one order of events.

A history has what clients asked, what they were told, and when, by one clock. It is *linearizable*
if each request can be given one moment between its question and its answer, so that every answer is
right at its moment. That is searched for here, answer by answer: what is kept are all the states in
which the car park may be, each with the requests that have had their moment and no answer yet.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple


class Told(NamedTuple):
    """One request with all its repeats: from the first question to the last answer."""

    verb: str
    """``enter``, ``exit``, ``where`` or ``count``."""
    plate: str
    answer: object
    """None: it was never answered, so it may have had its effect at any time, or never."""
    asked: int
    told: int


Moment = tuple[frozenset[str], frozenset[int]]
"""The cars inside, and the places of requests that have had their moment before their answer."""


def after(inside: frozenset[str], told: Told, spaces: int) -> frozenset[str] | None:
    """The cars inside after this request; None: its answer would be wrong now."""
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
            # An exit without an answer and without a car is as good as none.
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
    """The first answer for which there is no order of events; None: the history is linearizable."""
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
    """Without the moments that equal another, but have used up more requests without an answer."""
    least: dict[Moment, list[frozenset[int]]] = {}
    for inside, done in sorted(moments, key=lambda moment: len(moment[1])):
        others = least.setdefault((inside, done - unanswered), [])
        if not any(other <= done for other in others):
            others.append(done)
    return {(inside, done) for (inside, _), kept in least.items() for done in kept}


def _twins(requests: list[Told]) -> dict[int, int]:
    """For each request without an answer the one before it that would do the same.

    It is all the same which of them has had its effect, so the earlier one comes first. Otherwise
    the search would try them in every order.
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
    """Every way in which this request, too, has had its moment."""
    seen, waiting = set(moments), list(moments)
    while waiting:
        inside, done = waiting.pop()
        # A request that changes nothing loses nothing by having its moment as soon as it can.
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
