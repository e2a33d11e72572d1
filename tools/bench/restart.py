"""Restart: the processor time of a node with 100,000 cars, from its start to its first decision.

The time includes the child process that derives the keys. Before each stop the node has counted its
journal, so the start finds no work that is left over from filling it.
"""

import signal
from collections.abc import Iterator
from itertools import chain, count
from random import Random
from typing import Final

from tools.bench.cars import ask, batches, cars, record, wait_until_counted
from tools.bench.figures import BenchError, Figure
from tools.bench.growth import EXITS, QUICK_PART, START_S, leave
from tools.bench.past import CARS_A_DAY, DAYS, GATES, start_with_past
from tools.bench.processes import Lot

CARS: Final = 100_000
FLAGS: Final = ("--gates", str(GATES), "--spaces", str(2 * CARS))
KILLED_AFTER_CARS: Final = 200
"""These cars enter one by one before a kill, which leaves their commits in the write-ahead log."""


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Restart each of four data directories ``runs`` times."""
    part = QUICK_PART if quick else 1
    requests, plates = batches(cars(0), CARS // part), (f"N{number}" for number in count())

    def figure(lot: Lot, what: str, stop: int = signal.SIGTERM) -> Figure:
        values = tuple(_restart_s(lot, plates, stop) for _ in range(runs))
        return Figure("restart", f"restart with {CARS // part:,} cars{what}", "s", values, must=1)

    with Lot(*FLAGS) as lot:
        record([lot.start_all("ann")[0].connect()], requests)
        figures = [figure(lot, ""), figure(lot, ", after a kill", signal.SIGKILL)]
        leaving = Random(0).sample(list(chain.from_iterable(requests)), EXITS // part)
        leave(lot.nodes["ann"].connect(), leaving)
        figures.append(figure(lot, f", of which {len(leaving):,} have left today"))
    with Lot(*FLAGS) as lot:
        record([start_with_past(lot, CARS_A_DAY // part).connect()], requests)
        figures.append(figure(lot, f" and {DAYS} days of {CARS_A_DAY // part:,} in the journal"))
    return figures


def _restart_s(lot: Lot, plates: Iterator[str], stop: int) -> float:
    client = lot.nodes["ann"].connect()
    wait_until_counted(client)
    for _ in range(KILLED_AFTER_CARS if stop == signal.SIGKILL else 0):
        ask(client, "track", {"plate": next(plates), "gate": 1})
    lot.nodes["ann"].stop(stop)
    node = lot.start("ann")
    answer = ask(node.connect(START_S), "enter", {"plate": next(plates), "gate": 1})
    if answer["decision"] != "admitted":
        raise BenchError(f"the first car after the restart was denied: {answer['reason']}")
    return sum(node.cpu_s())
