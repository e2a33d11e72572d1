"""Idle traffic: the bytes that two idle, synchronized nodes send each other."""

import time
from itertools import permutations
from typing import Final

from tools.bench import sockets
from tools.bench.cars import batches, cars, record
from tools.bench.figures import Figure
from tools.bench.processes import Lot, equal_checksums

CARS: Final = 10_000
"""The number of cars in the lot."""

SETTLE_S: Final = 30.0
"""The wait before the measurement. The nodes compare their journals about 20 s after the cars."""
IDLE_S: Final = 30.0
IDLE_QUICK_S: Final = 10.0


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure the bytes per second in all six directions of every run."""
    rates: list[float] = []
    idle_s = IDLE_QUICK_S if quick else IDLE_S
    for run in range(runs):
        with Lot() as lot:
            nodes = lot.start_all("ann", "bob", "cid")
            clients = [node.connect() for node in nodes]
            record([clients[0]], batches(cars(run), CARS))
            equal_checksums(clients)
            time.sleep(SETTLE_S)
            before, begun = sockets.ends(), time.monotonic()
            time.sleep(idle_s)
            after, ended = sockets.ends(), time.monotonic()
            rates += [
                (sockets.between(after, to, by) - sockets.between(before, to, by)) / (ended - begun)
                for to, by in permutations(nodes, 2)
            ]
    note = f"`ss` over {idle_s:.0f} s with {CARS:,} cars; every pair, both ways"
    what = "idle traffic per pair in sync, TCP payload each way"
    return [Figure("idle", what, "B/s", tuple(rates), must=1_000, note=note)]
