"""Growth: what a day of 50,000 exits costs one node among 100,000 cars, and among a million.

The cost per car and per exit should be the same at both sizes.
"""

import time
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import chain
from random import Random
from typing import Final

from parkingd.client.control.client import ControlClient
from tools.bench.cars import REQUEST_TIMEOUT_S, Row, ask, batches, cars, record, wait_until_counted
from tools.bench.figures import BenchError, Figure
from tools.bench.processes import Lot, processor_s

SIZES: Final = (100_000, 1_000_000)
EXITS: Final = 50_000
QUICK_PART: Final = 50
IN_FLIGHT: Final = 100
REST_S: Final = 5.0
"""The log is trimmed within this time."""
START_S: Final = 300.0


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure the same figures at each size."""
    part = QUICK_PART if quick else 1
    values: dict[tuple[str, str], list[float]] = defaultdict(list)
    for run in range(runs):
        for size in SIZES:
            for what, unit, value in _day(size // part, EXITS // part, REST_S / part, run):
                values[f"{size // part:,} cars: {what}", unit].append(value)
    return [Figure("growth", what, unit, tuple(seen)) for (what, unit), seen in values.items()]


def _day(size: int, exits: int, rest_s: float, seed: int) -> Iterator[tuple[str, str, float]]:
    requests = batches(cars(seed), size)
    with Lot() as lot:
        (node,) = lot.start_all("ann")
        client = node.connect()
        begun_s, empty = processor_s(node.pid), node.rss_bytes()
        record([client], requests)
        time.sleep(rest_s)
        filled_s, full = processor_s(node.pid), node.rss_bytes()
        yield "CPU for each imported car", "us", 1e6 * (filled_s - begun_s) / size
        yield "memory for each car", "B", (full - empty) / size
        leave(client, Random(seed).sample(list(chain.from_iterable(requests)), exits))
        time.sleep(rest_s)
        left_s = processor_s(node.pid)
        yield f"CPU for each of {exits:,} exits", "us", 1e6 * (left_s - filled_s) / exits
        yield "memory for each exit", "B", (node.rss_bytes() - full) / exits
        wait_until_counted(client)
        time.sleep(rest_s)
        counted_s = processor_s(node.pid)
        yield "CPU to finish counting the journal", "s", counted_s - left_s
        time.sleep(rest_s)
        yield "CPU when idle", "% of a core", 100 * (processor_s(node.pid) - counted_s) / rest_s
        node.stop()
        node = lot.start("ann")
        if ask(node.connect(START_S), "lot")["inside"] != size - exits:
            raise BenchError("the node has a different number of cars after its restart")
        yield "CPU for a restart", "s", sum(node.cpu_s())


def leave(client: ControlClient, rows: Sequence[Row]) -> None:
    """Record an exit for each of these cars."""
    for first in range(0, len(rows), IN_FLIGHT):
        leaving = rows[first : first + IN_FLIGHT]
        for _, plate, gate, _, request in leaving:
            client.send("exit", {"plate": plate, "gate": gate, "request": request[::-1]})
        for _ in leaving:
            client.receive(time.monotonic() + REQUEST_TIMEOUT_S)
