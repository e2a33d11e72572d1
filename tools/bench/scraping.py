"""Scrapes: the latency of `/metrics` at one node of a larger cluster."""

import time
from typing import Final

from tests.support.http import Connection
from tools.bench.figures import Figure
from tools.bench.processes import Lot

NAMES: Final = ("n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8")
SCRAPES: Final = 200
SCRAPES_QUICK: Final = 20
PAUSE_S: Final = 0.02
"""The pause between scrapes, in which the node does its own work."""
ANSWER_S: Final = 5.0


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Scrape one node of eight over a persistent connection. ``runs`` is ignored."""
    took, size = [], 0
    with Lot("--ops", "0") as lot:
        nodes = lot.start_all(*NAMES)
        with Connection(nodes[0].address("ops"), timeout_s=ANSWER_S) as connection:
            for _ in range(SCRAPES_QUICK if quick else SCRAPES):
                begun = time.perf_counter()
                size = len(connection.ask("/metrics").checked().text)
                took.append((time.perf_counter() - begun) * 1000)
                time.sleep(PAUSE_S)
    note = f"from the request to the last byte of {size:,}, over a persistent connection"
    return [
        Figure("scrape", "`/metrics` of one node of 8, read", "ms", tuple(took), must=5, note=note)
    ]
