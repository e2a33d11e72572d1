"""Function calls for an idle second and for a car: a cost that does not depend on the processor.

A figure is the sum over all threads of the lane's three daemons. Cars come at a fixed, slow pace,
so that no two share a commit or a frame on any machine. The calls of an equally long idle time are
subtracted. Each case has a new site, whose nodes count their journals once, after the last car.
"""

import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import partial
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final
from unittest.mock import patch

from tools.bench import call_counter
from tools.bench.cars import Row, ask, wait_until_counted
from tools.bench.figures import Figure, Unavailable
from tools.bench.lane_site import Lane, ctl, lane
from tools.bench.processes import Lot

CARS: Final = 100
CARS_QUICK: Final = 10
WARM_UP_CARS: Final = 25
GAP_S: Final = 0.2
"""The time from one car to the next."""
LATE_S_MAX: Final = 3.0
"""Nodes that fall further behind repeat messages and skip heartbeats, which changes the counts."""

Case = Callable[[Lane, str], Callable[[], object]]
"""Prepares the node with this name, and returns the function that sends it one car."""


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Count every case in each run."""
    cars = CARS_QUICK if quick else CARS
    cases: dict[str, Case] = {
        "a `track`": lambda it, name: partial(_track, it, name, it.site.rows),
        "a `track` of a car in a group": _in_group,
        "a camera's car": lambda it, name: partial(it.post_ms, it.api(name)),
    }
    values: dict[str, list[float]] = defaultdict(list)
    for _ in range(runs):
        calls, took_s = _count(lambda *_: lambda: None, cars)
        values["an idle second"].append(idle := calls / took_s)
        for what, case in cases.items():
            calls, took_s = _count(case, cars)
            values[what].append((calls - idle * took_s) / cars)
    return [
        Figure("calls", f"{what}, at three nodes together", "calls", tuple(each))
        for what, each in values.items()
    ]


def _track(it: Lane, name: str, rows: Iterator[Row]) -> None:
    _, plate, gate, _, request = next(rows)
    ask(it.site.clients[name], "track", {"plate": plate, "gate": gate, "request": request})


def _in_group(it: Lane, name: str) -> Callable[[], None]:
    holders = list(islice(it.site.rows, WARM_UP_CARS + CARS))
    path = it.site.lot.home / "holders.csv"
    path.write_text("plate\n" + "".join(f"{plate}\n" for _, plate, *_ in holders))
    ctl(it.site.lot, name, "list", "import", str(path), "--group", "season")
    return partial(_track, it, name, iter(holders))


def _count(case: Case, cars: int) -> tuple[int, float]:
    """The calls and the seconds for these cars, at a node that does not own the camera's gate."""
    with (
        TemporaryDirectory() as folder,
        patch.object(Lot, "python", (Lot.python[0], "-P", call_counter.__file__, folder)),
        lane() as it,
    ):
        site = it.site
        send_car = case(it, site.others(it.owner())[0].name)

        def calls_after(times: int) -> int:
            _repeat(send_car, times)
            for client in site.clients.values():
                wait_until_counted(client)
            return sum(
                call_counter.calls_of(Path(folder), node.pid) for node in site.nodes.values()
            )

        before, begun_s = calls_after(WARM_UP_CARS), time.monotonic()
        calls, took_s = calls_after(cars) - before, time.monotonic() - begun_s
    if took_s > cars * GAP_S + LATE_S_MAX:
        raise Unavailable(f"the machine is too busy for a car every {GAP_S} s")
    return calls, took_s


def _repeat(action: Callable[[], object], times: int) -> None:
    for _ in range(times):
        next_s = time.monotonic() + GAP_S
        action()
        time.sleep(max(0, next_s - time.monotonic()))
