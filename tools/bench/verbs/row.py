"""Prints the cost of every request, and returns the worst as figures."""

import re
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from typing import Final

from parkingd.carpark.api import commands
from tools.bench.figures import Figure, aligned, shown
from tools.bench.verbs.interfaces import HTTP, SHELL
from tools.bench.verbs.record import Record, Size
from tools.bench.verbs.requests import NOT_TIMED, all_requests
from tools.bench.verbs.site import Site
from tools.bench.verbs.timing import (
    GROWTH_MAX,
    OF_TRACK_MAX,
    TURN_MS_MAX,
    Timing,
    Untimed,
    growth,
    ops_paths,
    time_ops_path,
    time_request,
)

ROW: Final = "verbs"
USUAL: Final = Size(spaces=500, known_plates=2_000, lines=100_000)
QUICK: Final = Size(spaces=100, known_plates=400, lines=10_000)
FACTOR: Final = 10
WORST: Final = 5
"""The number of requests in each ranking."""

SMALL_BYTES: Final = 32_000
"""An answer of at most this size is small, unless it doubles with the site."""

_HEAD: Final = ("request", "through", "daemon", "at large", "turn", "client", "at large", "bytes")


def measure(runs: int, *, quick: bool, seed: int, only: str = "") -> list[Figure]:
    """Time the requests whose names match the pattern ``only``."""
    size = QUICK if quick else USUAL
    print(f"\n{ROW}: seed {seed}", flush=True)
    results: list[Timing | Untimed] = [Untimed(*it) for it in NOT_TIMED.items()]
    with ExitStack() as cleanup:
        sites = [Site(Record(it, seed), cleanup) for it in (size, size.times(FACTOR))]
        paths = (it for it in ops_paths(sites[0]) if re.search(only, f"--ops {it}"))
        results += (time_ops_path(it, sites, runs) for it in paths)
        for request in all_requests():
            if re.search(only, request.name):
                results += time_request(request, sites, runs)
    timings = [it for it in results if isinstance(it, Timing)]
    print(
        "Processor time in ms. The turn of the loop and the answer's bytes are at the large site."
    )
    print(*aligned([_HEAD, *map(_cells, timings)]), "", sep="\n")
    for untimed in (it for it in results if isinstance(it, Untimed)):
        print(f"not timed: {untimed.name}: {untimed.reason}")
    return figures(timings)


def _cells(timing: Timing) -> tuple[str, ...]:
    request, interface, usual, large, _ = timing
    daemon = usual.daemon_ms, large.daemon_ms, large.longest_turn_ms
    numbers = *daemon, usual.client_ms, large.client_ms, large.answer_bytes
    return request.name, interface, *(shown(it) if it else "" for it in numbers)


def figures(timings: Sequence[Timing]) -> list[Figure]:
    """The requests that have a goal, and the worst of each ranking."""
    small = {it.request for it in timings if it.interface == HTTP and _has_small_answer(it)}
    with_small_answer = [it for it in timings if it.request in small]
    simple = [it for it in with_small_answer if it.interface == SHELL and _is_simple(it)]
    found = []
    for request in dict.fromkeys(it.request for it in timings if it.request.goal_ms):
        own = (it for it in timings if it.request == request)
        found += _worst(own, "goal", "ms", lambda it: it.large.daemon_ms, request.goal_ms)
    return [
        *found,
        *_worst(timings, "daemon", "ms", lambda it: it.large.daemon_ms),
        *_worst(timings, "client", "ms", lambda it: it.large.client_ms),
        *_worst(simple, "simple command", "of `track`", _relative_to_track, OF_TRACK_MAX),
        *_worst(
            with_small_answer,
            "growth, small answer",
            "x",
            lambda it: growth(it.usual, it.large),
            GROWTH_MAX,
        ),
        *_worst(
            timings, "turn of the loop", "ms", lambda it: it.large.longest_turn_ms, TURN_MS_MAX
        ),
    ]


def _worst(
    timings: Iterable[Timing],
    ranking: str,
    unit: str,
    value: Callable[[Timing], float],
    must: float | None = None,
) -> list[Figure]:
    """The `WORST` requests, each through its worst interface."""
    worst: dict[str, Figure] = {}
    for it in sorted(timings, key=value, reverse=True):
        what = f"{ranking}: {it.request.name} ({it.interface})"
        worst.setdefault(it.request.name, Figure(ROW, what, unit, (value(it),), must=must))
    return list(worst.values())[:WORST]


def _has_small_answer(timing: Timing) -> bool:
    return timing.large.answer_bytes <= min(SMALL_BYTES, 2 * timing.usual.answer_bytes)


def _is_simple(timing: Timing) -> bool:
    """Whether the command sends one verb of the control socket, and moves no table or database."""
    verb = commands.VERBS.get(timing.request.verb)
    return verb is not None and verb.answer not in ("ImportResult", "Backup")


def _relative_to_track(timing: Timing) -> float:
    assert timing.track_ms is not None
    return timing.usual.client_ms / timing.track_ms
