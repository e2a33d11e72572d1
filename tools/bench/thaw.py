"""Thaw: a node is frozen (SIGSTOP) while another imports 100,000 cars, and then catches up.

Time runs from SIGCONT until all nodes show the same checksum. The node stays frozen for five
minutes. By then the others have counted their journals, so only its own catching up needs the
processor.
"""

import time
from typing import Final

from tests.support.harness import frozen
from tools.bench.cars import batches, cars, record, wait_until_counted
from tools.bench.figures import Figure
from tools.bench.processes import Lot, equal_checksums, processor_s

CARS: Final = 100_000
CARS_QUICK: Final = 20_000
FROZEN_S: Final = 300.0
FROZEN_QUICK_S: Final = 30.0
"""Long enough for the others to declare the node dead, and for TCP to give up its connections."""
WAIT_S: Final = 300.0


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure the time to catch up, and the processor time that it costs the thawed node."""
    count = CARS_QUICK if quick else CARS
    took: list[float] = []
    used: list[float] = []
    for run in range(runs):
        with Lot() as lot:
            nodes = lot.start_all("ann", "bob", "cid")
            clients, sleeper = [node.connect() for node in nodes], nodes[-1]
            with frozen(sleeper):
                thaw_s = time.monotonic() + (FROZEN_QUICK_S if quick else FROZEN_S)
                record(clients[:1], batches(cars(run), count))
                for client in clients[:-1]:
                    wait_until_counted(client)
                time.sleep(max(0, thaw_s - time.monotonic()))
                before_s = processor_s(sleeper.pid)
            begun_s = time.time()
            took.append(equal_checksums(clients, WAIT_S) - begun_s)
            used.append(processor_s(sleeper.pid) - before_s)
    what = f"a node that was frozen during an import of {count:,}"
    return [
        Figure("thaw", f"{what} has all", "s", tuple(took)),
        Figure("thaw", f"{what}: its CPU until then", "s", tuple(used)),
    ]
