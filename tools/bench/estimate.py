"""What `count likely` costs a large or old site: the longest wait at a gate, and the memory.

Each run has a process of its own, because the leaping clock replaces that of the client too.
"""

import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from itertools import groupby
from multiprocessing import get_context
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final

from tests.sim.month.traffic import CAMERAS, DAY, HOUR, passages
from tests.support.counted_lot import BOTH_WAYS, LOOP_OUT, UNREAD
from tests.support.harness import Cluster
from tests.system.year.site import Passage, Site
from tools.bench.cars import batches, cars
from tools.bench.figures import Figure

STAYS: Final = 100_000
TICKETS: Final = 20_000
WATCH_S: Final = 8.0
"""The node has applied a change within this time."""

START_PAIRS: Final = 7
"""Equal starts can differ by a second, so one pair says nothing about the estimate."""

SPACES: Final = 700
"""The simulated car park of this size has 1,840 cars a day."""
DAYS: Final = 42

CHANGES: Final = (
    ("count likely", "set_count", {"count": "likely"}),
    ("reserved spaces", "set_group_spaces", {"group": "staff", "spaces": 30_000}),
    ("stay-hours 9", "set_stay_hours", {"stay_hours": 9}),
    ("stay-hours 48", "set_stay_hours", {"stay_hours": 48}),
    ("a count of 0", "set_inside", {"inside": 0}),
    ("a count of 90,000", "set_inside", {"inside": 90_000}),
    ("reread-seconds", "set_reread_seconds", {"reread_seconds": 5}),
    ("a loop", "devices_apply", {"file": LOOP_OUT, "remove": True}),
)

_Play = Callable[[Site, bool], Iterator[tuple[str, float]]]


def _stalls(site: Site, quick: bool) -> Iterator[tuple[str, float]]:
    part, rows = 50 if quick else 1, cars(0)

    def longest_wait_s(verb: str, then: str = "enter", **arguments: object) -> float:
        begun = last = time.perf_counter()
        longest = 0.0
        while last < begun + WATCH_S / part:
            site.ask("ann", verb, **arguments)
            longest, verb = max(longest, time.perf_counter() - last), then
            arguments = {"plate": next(rows)[1], "gate": 1} if then == "enter" else {}
            time.sleep(0.02)
            last = time.perf_counter()
        return longest

    site.start("ann")
    site.settle()
    site.ask("ann", "set_spaces", spaces=2 * STAYS)
    requests, now_ms = batches(rows, STAYS // part), time.time_ns() // 10**6
    for number, batch in enumerate(requests):
        since_ms = now_ms - 20 * DAY * 1_000 * (len(requests) - number) // len(requests)
        site.ask("ann", "import_rows", rows=[(*it[:3], since_ms, it[4]) for it in batch])
    for _, plate, *_ in (
        it for batch in requests[: len(requests) * TICKETS // STAYS] for it in batch
    ):
        site.ask("ann", "list_add", plate=plate, group="staff")
    site.await_counts()
    for what, verb, arguments in CHANGES:
        yield f"longest wait after {what}", longest_wait_s(verb, **arguments)
    site.stop("ann", is_power_cut=False)
    site.start("ann")
    yield "longest wait after a start", longest_wait_s("lot", then="lot")  # No gate is served yet.
    site.ask("ann", "enter", plate=next(rows)[1], gate=1)  # This waits until the gate is served.
    yield "longest wait after count listed", longest_wait_s("set_count", count="listed")
    site.ask("ann", "set_group_spaces", group="staff", spaces=0)
    # With a loop, both counts read the history.
    site.ask("ann", "devices_apply", file=BOTH_WAYS, remove=True)

    def start_s(count: str) -> float:
        longest_wait_s("set_count", count=count)
        site.stop("ann", is_power_cut=False)
        begun = time.perf_counter()
        site.start("ann")
        site.ask("ann", "enter", plate=next(rows)[1], gate=1)
        return time.perf_counter() - begun

    delays_s = [start_s("likely") - start_s("listed") for _ in range(1 if quick else START_PAIRS)]
    yield "delay that the estimate adds to the first car after a start", median(delays_s)


def _memory(site: Site, quick: bool, devices: str = BOTH_WAYS) -> Iterator[tuple[str, float]]:
    """The clock leaps every four hours, and the cars in between are reported with their times."""
    ports, exit_by = ("--api", "0", "--office", "0"), "loop" if devices == LOOP_OUT else "camera"
    for name in ("ann", "bob"):
        site.start(name, *ports)
    site.settle()
    site.ask("ann", "devices_apply", file=devices, remove=True)
    site.ask("ann", "set_reread_seconds", reread_seconds=0)
    site.settle()
    site.stop("bob", is_power_cut=True)
    zero_s, traffic = time.time(), passages(0, SPACES, 1 if quick else DAYS, CAMERAS["usual"])
    for period, group in groupby(traffic, key=lambda it: it.time // (4 * HOUR)):
        site.clock.leap_to(int(1_000 * (zero_s + (period + 1) * 4 * HOUR)))
        requests = []
        for car in (it for it in group if it.readings):
            verb = "track" if car.gate % 2 else "exit"
            plate = UNREAD if (verb, exit_by) == ("exit", "loop") else car.readings[0]
            requests.append(Passage(verb, plate, int(1_000 * (zero_s + car.time))))
        for first in range(0, len(requests), 100):
            site.send(requests[first : first + 100])
        site.await_counts()
    site.use_office("ann")
    yield f"peak while a member is away, exit {exit_by}", site.peak_bytes("ann") / 1e6
    site.start("bob", *ports)
    site.settle()
    site.await_past("bob")
    yield f"peak after its return, exit {exit_by}", max(map(site.peak_bytes, site.daemons)) / 1e6


def _memory_with_loop(site: Site, quick: bool) -> Iterator[tuple[str, float]]:
    return _memory(site, quick, LOOP_OUT)


def _run(play: _Play, seed: int, quick: bool) -> list[tuple[str, float]]:
    with TemporaryDirectory(prefix="estimate") as root, Cluster(Path(root)) as cluster:
        return list(play(Site(cluster, seed), quick))


def _values(play: _Play, runs: int, quick: bool) -> dict[str, list[float]]:
    values = defaultdict(list)
    for seed in range(runs):
        with ProcessPoolExecutor(1, get_context("spawn")) as pool:
            for what, value in pool.submit(_run, play, seed, quick).result():
                values[what].append(value)
    return values


def measure_stalls(runs: int, *, quick: bool) -> list[Figure]:
    """The longest response to a change, or to the cars that come after it."""
    values = _values(_stalls, runs, quick)
    return [Figure("countstall", what, "s", tuple(it), must=0.5) for what, it in values.items()]


def measure_memory(runs: int, *, quick: bool) -> list[Figure]:
    """The highest resident memory of a node whose only peer is away for six weeks."""
    values = _values(_memory, runs, quick) | _values(_memory_with_loop, runs, quick)
    return [Figure("countmemory", what, "MB", tuple(it), must=200) for what, it in values.items()]
