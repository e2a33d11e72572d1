"""What a lane computer pays: disk writes and idle processor time, beside etcd.

Two lots of three nodes run at the same time. At the first, whose files hold 30 days of traffic,
a car comes or leaves every six seconds; three members of etcd store and delete one key per car.
The second lot and a second etcd are idle.

Written bytes are the kernel's count for the process (`write_bytes` in /proc/PID/io). The window has
two commits of an idle node, but less than one checkpoint of a busy one. So the portion of a car in
the checkpoints is measured before, with many cars in quick succession, and added. No line, mark or
request id expires meanwhile. The values of a figure are those of the three nodes, from one run.
"""

import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from itertools import pairwise
from operator import add
from random import Random
from statistics import mean, median
from typing import Final

from tests.support.polling import until
from tests.system.strong.etcd import EtcdCluster
from tools.bench.cars import ask, cars
from tools.bench.figures import Figure, shown
from tools.bench.gates import arrival, until_shared
from tools.bench.past import COPY_S, DAYS, GATES, start_with_past
from tools.bench.processes import Lot, Node, processor_s, written_bytes
from tools.bench.strong_site import NAMES, etcd_cluster

CARS_A_DAY: Final = 2_000
GAP_S: Final = 6.0
WINDOW_S: Final = 1_800
WINDOW_QUICK_S: Final = 60
SETTLE_S: Final = 15
STAY_CARS: Final = 50
"""The cars inside. One of them, drawn at random, leaves for each that comes."""
EARLY_CARS: Final = 1_200
EARLY_GAP_S: Final = 0.05
CHECKPOINT_BYTES_MIN: Final = 200_000
"""A passage during which a node writes this much has caused a checkpoint."""


def measure(_runs: int, *, quick: bool) -> list[Figure]:
    """Measure all figures in one window."""
    window_s = WINDOW_QUICK_S if quick else WINDOW_S
    cars_a_day, count = CARS_A_DAY // (20 if quick else 1), round(window_s / GAP_S / 2)
    with ExitStack() as stack:
        busy_etcd, idle_etcd = (stack.enter_context(etcd_cluster()) for _ in range(2))
        lot = stack.enter_context(Lot("--gates", str(GATES), "--spaces", "2000"))
        busy = _start_used(lot, cars_a_day)
        idle = stack.enter_context(Lot()).start_all(*NAMES)
        gates, early = _Gates(busy), EARLY_CARS // (20 if quick else 1)
        _, checkpoints_kb = gates.run(early, EARLY_GAP_S, None)
        gates.copy_to(busy_etcd)
        time.sleep(SETTLE_S)

        resting = _pids(idle, idle_etcd)
        etcd_kb = _meter(written_bytes, _pids((), busy_etcd), 1e-3 / count)
        per_day = _meter(written_bytes, resting, 1e-6 * 86_400 / window_s)
        load = _meter(processor_s, resting, 100 / window_s)
        commits_kb, _ = gates.run(count, GAP_S, busy_etcd)
        per_car = [*map(add, commits_kb, checkpoints_kb), *etcd_kb()]
        short = "; too short for a verdict" if quick else ""
        return [
            _beside_etcd("written for a car that comes and leaves", "KB", per_car, None,
                         f"{count} cars, {GAP_S:.0f} s between two passages, after {DAYS} days of "
                         f"{cars_a_day:,} cars{short}"),
            Figure("cost", "of that, in checkpoints", "KB", tuple(checkpoints_kb),
                   note=f"the mean of {early:,} cars"),
            _beside_etcd("written by an idle node", "MB a day", per_day(), 3,
                         f"over {window_s} s{short}"),
            _beside_etcd("processor of an idle node among three", "% of a core", load(), None),
        ]  # fmt: skip


def _start_used(lot: Lot, cars_a_day: int) -> list[Node]:
    """Three nodes that all have the lines and counts of `DAYS` days."""
    nodes = [start_with_past(lot, cars_a_day), *lot.start_all(*NAMES[1:])]
    clients = [node.connect() for node in nodes]
    until(lambda: all(ask(it, "status")["past"]["complete"] for it in clients), "copies", COPY_S)
    until_shared(clients, NAMES, GATES)
    return nodes


class _Gates:
    """Cars that come and leave at the first of these nodes."""

    def __init__(self, nodes: Sequence[Node]) -> None:
        self._nodes, self._client = nodes, nodes[0].connect()
        self._cars, self._rng, self._inside = cars(0), Random(0), list[str]()
        for _ in range(STAY_CARS):
            self._enter(None)

    def run(
        self, count: int, gap_s: float, etcd: EtcdCluster | None
    ) -> tuple[list[float], list[float]]:
        """Each node's kilobytes for one of ``count`` cars: in commits, and in checkpoints."""
        written = [[written_bytes(node.pid) for node in self._nodes]]
        for passage in (self._enter, self._exit) * count:
            passage(etcd)
            time.sleep(gap_s)
            written.append([written_bytes(node.pid) for node in self._nodes])
        steps = [[b - a for a, b in pairwise(each)] for each in zip(*written, strict=True)]
        small = [[it for it in each if it < CHECKPOINT_BYTES_MIN] for each in steps]
        large = [[it for it in each if it >= CHECKPOINT_BYTES_MIN] for each in steps]
        return [2 * mean(it) / 1e3 for it in small], [sum(it) / count / 1e3 for it in large]

    def copy_to(self, etcd: EtcdCluster) -> None:
        """Store the cars that are inside in etcd."""
        for plate in self._inside:
            etcd.put(f"cars/{plate}", "")

    def _enter(self, etcd: EtcdCluster | None) -> None:
        _, plate, gate, _, request = car = next(self._cars)
        self._inside.append(plate)
        ask(self._client, "enter", arrival(car, gate))
        if etcd is not None:
            etcd.put(f"cars/{plate}", f"{gate} {time.time()} {request.hex()}")

    def _exit(self, etcd: EtcdCluster | None) -> None:
        plate, car = self._inside.pop(self._rng.randrange(STAY_CARS)), next(self._cars)
        ask(self._client, "exit", arrival(car, car[2]) | {"plate": plate})
        if etcd is not None:
            etcd.delete(f"cars/{plate}")


def _pids(nodes: Sequence[Node], etcd: EtcdCluster) -> list[int]:
    """The nodes, then the members of etcd."""
    return [it.pid for it in nodes] + [it.process.pid for it in etcd.members if it.process]


def _meter(
    read: Callable[[int], float], pids: Sequence[int], factor: float
) -> Callable[[], list[float]]:
    """The result returns how much each counter has grown since now, times ``factor``."""
    before = {pid: read(pid) for pid in pids}
    return lambda: [(read(pid) - value) * factor for pid, value in before.items()]


def _beside_etcd(
    what: str, unit: str, values: Sequence[float], must: float | None, note: str = ""
) -> Figure:
    """``values``: in the order of `_pids`."""
    ours, etcd = tuple(values[: len(NAMES)]), median(values[len(NAMES) :])
    return Figure("cost", what, unit, ours, f"etcd {shown(etcd)}", must, note=note)
