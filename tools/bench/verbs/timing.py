"""Times each request through each interface at both sites."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import NamedTuple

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

_TRACK = Request("track", "track")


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
    """Take ``runs`` samples in the shell, and twice as many through the cheaper interfaces."""
    is_spelled = False
    for interface in INTERFACES:
        takers = [partial(_take_sample, request, interface, site) for site in sites]
        if interface == SHELL:
            takers.append(partial(_take_sample, _TRACK, SHELL, sites[0]))
        try:
            costs = _least_costs(takers, runs if interface == SHELL else 2 * runs)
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
        usual, large = _least_costs([partial(fetched, it, "ops", path) for it in sites], 2 * runs)
    except Refused as error:
        return Untimed(request.name, str(error))
    return Timing(request, HTTP, usual, large)


def _least_costs(takers: Iterable[Callable[[], Cost | None]], samples: int) -> list[Cost]:
    """The takers take turns, so that a change of the machine's speed affects all. The result is
    empty if one of them has no cost."""
    taken: dict[object, list[Cost]] = {}
    for _ in range(samples):
        for take in takers:
            if (cost := take()) is None:
                return []
            taken.setdefault(take, []).append(cost)
    return [Cost._make(map(min, zip(*costs, strict=True))) for costs in taken.values()]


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
