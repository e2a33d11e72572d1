"""Times each request through each interface at both sites."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

from tools.bench.verbs.interfaces import (
    HTTP,
    INTERFACES,
    SHELL,
    Cost,
    Refused,
    fetched,
    send_unmeasured,
)
from tools.bench.verbs.requests import Request, sample_of
from tools.bench.verbs.site import Site

NOISE_MS: Final = 1.0
"""For its growth, a request counts as at least this long. A heartbeat is not much shorter."""
GROWTH_MAX: Final = 2
TURN_MS_MAX: Final = 20
OF_TRACK_MAX: Final = 1.3

FURTHER_SAMPLES: Final = 3
"""A request that misses one of these targets gets up to this many further samples."""

_TRACK: Final = Request("track", "track")


class Timing(NamedTuple):
    """One request through one interface. Each time is the least of its samples, because other work
    of the machine or the daemon only adds to it."""

    request: Request
    interface: str
    usual: Cost
    large: Cost
    track_ms: float | None = None
    """For the shell: the client's time of a `track` that took turns with it at the usual site."""


class Untimed(NamedTuple):
    """A request that has failed, or that no interface has."""

    name: str
    reason: str


def time_request(request: Request, sites: Sequence[Site], runs: int) -> Iterator[Timing | Untimed]:
    """Take at least ``runs`` samples through each interface."""
    is_spelled = False
    for interface in INTERFACES:
        takers = [partial(_take_sample, request, interface, site) for site in sites]
        if interface == SHELL:
            takers.append(partial(_take_sample, _TRACK, SHELL, sites[0]))
        try:
            costs = _least_costs(takers, runs)
        except (Refused, LookupError) as error:
            is_spelled = True
            yield Untimed(f"{request.name} ({interface})", str(error))
            continue
        if costs:
            is_spelled = True
            usual, large, *track = costs
            yield Timing(request, interface, usual, large, *(it.client_ms for it in track))
    if not is_spelled:
        yield Untimed(request.name, "no interface has it under a name that is derived")


def ops_paths(site: Site) -> list[str]:
    """The paths of the ops port, which it lists for a client that asks for another."""
    with site.http("ops") as connection:
        words = connection.ask("/").text.replace(",", " ").split()
    return [it for it in words if it.startswith("/") and it != "/"]


def time_ops_path(path: str, sites: Sequence[Site], runs: int) -> Timing | Untimed:
    """Time a GET at the ops port."""
    request = Request(f"--ops {path}", "")
    try:
        usual, large = _least_costs([partial(fetched, it, "ops", path) for it in sites], runs)
    except Refused as error:
        return Untimed(request.name, str(error))
    return Timing(request, HTTP, usual, large)


def growth(usual: Cost, large: Cost) -> float:
    """The daemon's time at the large site, as a multiple of that at the usual site."""
    return large.daemon_ms / max(usual.daemon_ms, NOISE_MS)


def _least_costs(takers: Sequence[Callable[[], Cost | None]], runs: int) -> list[Cost]:
    """The takers take turns, so that a change of the machine's speed affects all. The result is
    empty if one of them has no cost."""
    taken: list[list[Cost]] = [[] for _ in takers]
    for number in range(1, runs + FURTHER_SAMPLES + 1):
        for take, costs in zip(takers, taken, strict=True):
            if (cost := take()) is None:
                return []
            costs.append(cost)
        least = [Cost._make(map(min, zip(*costs, strict=True))) for costs in taken]
        if number >= runs and not _misses_target(*least):
            break
    return least


def _misses_target(usual: Cost, large: Cost, track: Cost | None = None) -> bool:
    is_slow_client = track is not None and usual.client_ms > OF_TRACK_MAX * track.client_ms
    stalls = large.longest_turn_ms > TURN_MS_MAX
    return is_slow_client or stalls or growth(usual, large) > GROWTH_MAX


def _take_sample(request: Request, interface: str, site: Site) -> Cost | None:
    sample = sample_of(request, site)
    try:
        for call in sample.before:
            send_unmeasured(site, call)
        cost = INTERFACES[interface](site, sample.call)
    finally:
        for call in sample.after:
            with suppress(Refused):  # The request may have removed what was prepared.
                send_unmeasured(site, call)
    if cost is not None and cost.is_denied != request.is_denied:
        raise Refused("the car was denied" if cost.is_denied else "the car was admitted")
    return cost
