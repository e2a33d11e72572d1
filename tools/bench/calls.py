"""Function calls for an idle second and for a car: a cost that does not depend on the processor.

A figure is the sum over all threads of the lane's three daemons. Cars come at a fixed, slow pace,
so that no two share a commit or a frame on any machine. The calls of an equally long idle time are
subtracted, which leaves the work that the nodes defer in the figure.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final
from unittest.mock import patch

from tools.bench import call_counter
from tools.bench.cars import Row, ask
from tools.bench.figures import Figure
from tools.bench.lane_site import Lane, ctl, lane
from tools.bench.processes import Lot

WINDOW_S: Final = 20.0
"""A multiple of the 10 s after which the nodes compare their journals."""
WINDOW_QUICK_S: Final = 2.0
GAP_S: Final = 0.2
"""The time from one car to the next."""

CASES: Final = ("an idle second", "a `track`", "a camera's car", "a `track` of a car in a group")


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Count every case in each run."""
    samples = []
    for _ in range(runs):
        with (
            TemporaryDirectory() as folder,
            patch.object(Lot, "python", (Lot.python[0], "-P", call_counter.__file__, folder)),
            lane() as it,
        ):
            samples.append(_count_cases(it, Path(folder), WINDOW_QUICK_S if quick else WINDOW_S))
    return [
        Figure("calls", f"{case}, at three nodes together", "calls", values)
        for case, values in zip(CASES, zip(*samples, strict=True), strict=True)
    ]


def _count_cases(it: Lane, folder: Path, window_s: float) -> list[float]:
    site = it.site
    name = site.others(it.owner())[0].name
    api, cars = it.api(name), round(window_s / GAP_S)

    def total() -> int:
        return sum(call_counter.calls_of(folder, node.pid) for node in site.nodes.values())

    def count(action: Callable[[], object]) -> tuple[int, float]:
        _repeat(action, cars // 2)  # Fills caches, and ends the deferred work of the last case.
        before, begun_s = total(), time.monotonic()
        _repeat(action, cars)
        return total() - before, time.monotonic() - begun_s

    def track(row: Row) -> None:
        _, plate, gate, _, request = row
        ask(site.clients[name], "track", {"plate": plate, "gate": gate, "request": request})

    idle_calls, idle_s = count(lambda: None)
    counts = [count(lambda: track(next(site.rows))), count(lambda: it.post_ms(api))]
    holders, path = list(islice(site.rows, 2 * cars)), folder / "holders.csv"
    path.write_text("\n".join(["plate", *(row[1] for row in holders), ""]))
    ctl(site.lot, name, "list", "import", str(path), "--group", "season")
    counts.append(count(lambda: track(holders.pop())))
    idle = idle_calls / idle_s
    return [idle, *((calls - idle * took_s) / cars for calls, took_s in counts)]


def _repeat(action: Callable[[], object], times: int) -> None:
    for _ in range(times):
        next_s = time.monotonic() + GAP_S
        action()
        time.sleep(max(0, next_s - time.monotonic()))
