"""A linearizability checker for the history of a car park.

A history has the requests of all clients, their responses, and their times by one clock. It is
*linearizable* if each request can be given a linearization point between its invocation and its
response, so that every response is correct at that point. The search advances response by response.
It keeps every possible state of the car park, each with the requests that are linearized but have
no response yet.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple


class Operation(NamedTuple):
    """One request with all its retries, from the first attempt to the last response."""

    verb: str
    """``enter``, ``exit``, ``where`` or ``count``."""
    plate: str
    answer: object
    """None: there was no response, so it may have taken effect at any time, or never."""
    asked: int
    responded: int


State = tuple[frozenset[str], frozenset[int]]
"""The cars inside, and the indexes of the linearized requests that have no response yet."""


def after(inside: frozenset[str], operation: Operation, spaces: int) -> frozenset[str] | None:
    """The cars inside after this request; None if its response is wrong in this state."""
    verb, plate, answer = operation.verb, operation.plate, operation.answer
    is_inside = plate in inside
    right: bool
    match verb, answer:
        case "enter", "admitted":
            right = not is_inside and len(inside) < spaces
            inside = inside | {plate}
        case "enter", "full":
            right = not is_inside and len(inside) >= spaces
        case "enter", "already_inside" | "read_again":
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
            raise AssertionError(f"no such answer: {operation}")
    return inside if right else None


def first_wrong(history: Iterable[Operation], spaces: int) -> Operation | None:
    """The first response that cannot be linearized; None if the history is linearizable."""
    requests = sorted(history, key=lambda operation: operation.asked)
    steps = [(operation.asked, 0, place) for place, operation in enumerate(requests)]
    steps += [(t.responded, 1, place) for place, t in enumerate(requests) if t.answer is not None]
    equivalents = _equivalents(requests)
    unanswered = frozenset(
        place for place, operation in enumerate(requests) if operation.answer is None
    )
    pending: set[int] = set()
    states: set[State] = {(frozenset(), frozenset())}
    for _, is_answer, place in sorted(steps):
        if not is_answer:
            pending.add(place)
            continue
        states = _prune(
            _linearize(place, states, pending, requests, equivalents, spaces), unanswered
        )
        pending.remove(place)
        if not states:
            return requests[place]
    return None


def _prune(states: Iterable[State], unanswered: frozenset[int]) -> set[State]:
    """Drop each state that equals another one but has used more unanswered requests."""
    least: dict[State, list[frozenset[int]]] = {}
    for inside, done in sorted(states, key=lambda state: len(state[1])):
        others = least.setdefault((inside, done - unanswered), [])
        if not any(other <= done for other in others):
            others.append(done)
    return {(inside, done) for (inside, _), kept in least.items() for done in kept}


def _equivalents(requests: list[Operation]) -> dict[int, int]:
    """For each unanswered request, the previous one with the same effect.

    Such requests are interchangeable, so the earlier one is always linearized first. Otherwise the
    search would try them in every order.
    """
    equivalents: dict[int, int] = {}
    last: dict[tuple[str, str], int] = {}
    for place, operation in enumerate(requests):
        if operation.answer is None:
            if (kind := (operation.verb, operation.plate)) in last:
                equivalents[place] = last[kind]
            last[kind] = place
    return equivalents


def _linearize(
    place: int,
    states: set[State],
    pending: set[int],
    requests: list[Operation],
    equivalents: dict[int, int],
    spaces: int,
) -> Iterator[State]:
    """Every state in which this request is linearized too."""
    seen, waiting = set(states), list(states)
    while waiting:
        inside, done = waiting.pop()
        # A request that changes nothing can safely be linearized as early as possible.
        done |= {it for it in pending - done if after(inside, requests[it], spaces) == inside}
        if place in done:
            yield inside, done - {place}
            continue
        for other in pending - done:
            if other in equivalents and equivalents[other] not in done:
                continue
            then = after(inside, requests[other], spaces)
            if then is not None and (found := (then, done | {other})) not in seen:
                seen.add(found)
                waiting.append(found)
