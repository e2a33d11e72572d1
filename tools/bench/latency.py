"""Convergence: how long after its acknowledgement an entry on A is readable on B and C.

B and C each have one ``wait --for inside>=N`` pending before the write, so nothing polls during the
measurement. One process talks to all three nodes and times them with one monotonic clock. The later
of B and C counts, and a reply that precedes the acknowledgement counts as 0.
"""

import time
from random import Random
from statistics import quantiles
from typing import Final

from parkingd.client.control.client import ControlClient
from tools.bench.cars import ask, begin_wait, cars, end_wait
from tools.bench.figures import Figure
from tools.bench.processes import Lot, Node, processor_s

WRITES: Final = 250
WRITES_QUICK: Final = 40
GAP_S: Final = (0.020, 0.700)
"""The range of the random gap between writes, so that they are in step with no timer."""

SETTLE_S: Final = 5.0
"""The time in which new nodes share out the gates and end their first searches."""
IDLE_S: Final = 20.0
IDLE_QUICK_S: Final = 5.0
WAIT_S: Final = 30.0

NAMES: Final = ("ann", "bob", "cid")


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure p50 and p99 in every run."""
    delays: list[float] = []
    p50: list[float] = []
    p99: list[float] = []
    acknowledged: list[float] = []
    for run in range(runs):
        with Lot() as lot:
            nodes = lot.start_all(*NAMES)
            delays, acks = _delays(nodes, WRITES_QUICK if quick else WRITES, seed=run)
        cuts = quantiles(delays, n=100, method="inclusive")
        p50.append(cuts[49])
        p99.append(cuts[98])
        acknowledged.append(quantiles(acks, n=100, method="inclusive")[49])
    note = f"{len(delays)} writes a run at random gaps of 20-700 ms; an early answer counts as 0"
    return [
        Figure("latency", "acknowledged on A -> readable on B and C, p50", "ms", tuple(p50),
               must=2, note=note),
        Figure("latency", "acknowledged on A -> readable on B and C, p99", "ms", tuple(p99),
               must=10),
        Figure("latency", "sent to A -> acknowledged (on disk), p50", "ms", tuple(acknowledged)),
    ]  # fmt: skip


def measure_idle(runs: int, *, quick: bool) -> list[Figure]:
    """Measure the processor time of three idle daemons, without and with multicast DNS."""
    percents: dict[bool, list[float]] = {False: [], True: []}
    for _ in range(runs):
        for mdns, found in percents.items():
            with Lot() as lot:
                nodes = lot.start_all(*NAMES, mdns=mdns)
                time.sleep(SETTLE_S)
                found += _idle_percent(nodes, IDLE_QUICK_S if quick else IDLE_S)
    what, unit = "idle CPU of a daemon", "% of a core"
    return [
        Figure("idlecpu", what, unit, tuple(percents[False]), must=1),
        Figure("idlecpu", f"{what}, with mDNS", unit, tuple(percents[True])),
    ]


def _idle_percent(nodes: list[Node], idle_s: float) -> list[float]:
    before = [processor_s(node.pid) for node in nodes]
    begun = time.monotonic()
    time.sleep(idle_s)
    took_s = time.monotonic() - begun
    return [
        (processor_s(node.pid) - earlier) / took_s * 100
        for node, earlier in zip(nodes, before, strict=True)
    ]


def _delays(nodes: list[Node], writes: int, *, seed: int) -> tuple[list[float], list[float]]:
    """Milliseconds of each write: acknowledged -> readable, submitted -> acknowledged."""
    rng = Random(seed)
    writer, *readers = (node.connect() for node in nodes)
    delays = []
    acks = []
    rows = cars(seed)
    for inside in range(1, writes + 1):
        time.sleep(rng.uniform(*GAP_S))
        waits = [begin_wait(reader, inside, WAIT_S) for reader in readers]
        _settled(readers)
        _, plate, gate, _, request = next(rows)
        asked_ns = time.monotonic_ns()
        ask(writer, "track", {"plate": plate, "gate": gate, "request": request})
        acknowledged_ns = time.monotonic_ns()
        # Read in sequence, which times the later reply exactly, whichever it is.
        readable_ns = max(
            end_wait(reader, id_, WAIT_S) for reader, id_ in zip(readers, waits, strict=True)
        )
        delays.append(max(0, readable_ns - acknowledged_ns) / 1e6)
        acks.append((acknowledged_ns - asked_ns) / 1e6)
    return delays, acks


def _settled(readers: list[ControlClient]) -> None:
    """Return when the daemons have registered the waits, as a reply to a later request proves."""
    for reader in readers:
        ask(reader, "version")
