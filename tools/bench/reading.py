"""Reads: all cars through the control socket, and the run time of one parkingd-ctl command."""

import subprocess
import time
from typing import Final

from tools.bench.cars import ask, batches, cars, record, wait_until_counted
from tools.bench.figures import BenchError, Figure
from tools.bench.processes import Lot, ctl_command

CARS: Final = 100_000
CARS_QUICK: Final = 20_000
READS: Final = 7
COMMANDS: Final = 15
SETTLE_S: Final = 5.0


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure reads of one lot. ``runs`` is ignored."""
    count = CARS_QUICK if quick else CARS
    took = []
    with Lot() as lot:
        clients = [node.connect() for node in lot.start_all("ann", "bob", "cid")]
        record([clients[0]], batches(cars(0), count))
        for client in clients:
            wait_until_counted(client)
        time.sleep(SETTLE_S)
        for _ in range(READS):
            begun = time.perf_counter()
            items = ask(clients[0], "vehicles")["items"]
            took.append((time.perf_counter() - begun) * 1000)
            if len(items) != count:
                raise BenchError(f"{len(items)} of {count} cars were read")
            del items
    what = f"all cars read, {count:,} cars, over the control socket"
    note = "one request until every row is decoded and shaped as scripts see it"
    return [Figure("read", what, "ms", tuple(took), must=250, note=note)]


def measure_command(runs: int, *, quick: bool) -> list[Figure]:
    """Measure whole processes, from fork to exit."""
    command = ctl_command()
    took = []
    with Lot() as lot:
        lot.start_all("ann", "bob", "cid")
        environment = lot.environment()
        for attempt in range(COMMANDS + 2):
            begun = time.perf_counter()
            ended = subprocess.run(
                [command, "--name", "ann", "lot"],
                env=environment,
                capture_output=True,
                text=True,
                check=False,
            )
            if ended.returncode != 0:
                raise BenchError(f"parkingd-ctl lot: {ended.stderr.strip()}")
            if attempt >= 2:  # The first attempts warm the page cache.
                took.append((time.perf_counter() - begun) * 1000)
    return [
        Figure("command", "one-shot `parkingd-ctl lot`, whole process", "ms", tuple(took), must=80)
    ]
