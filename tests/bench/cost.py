"""What a lane computer pays: disk writes, memory and idle processor time, beside etcd.

Three lots of three nodes run at the same time. At the first, whose files hold 30 days of traffic,
a car comes or leaves every six seconds; three members of etcd store and delete one key per car.
The second lot and a second etcd are idle. The third lot has the API, the office and a lane.

Written bytes are the kernel's count for the process (`write_bytes` in /proc/PID/io). The window is
long enough for several checkpoints, and for two commits of an idle node. It is measured once, and
the values of a figure are those of the three nodes.
"""

from __future__ import annotations

import http.client
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from statistics import median
from typing import Final

from tests.bench.cars import ask, cars
from tests.bench.figures import BenchError, Figure, shown
from tests.bench.gates import arrival, until_shared
from tests.bench.lane_site import GATE, PATH, TOKEN, Lane, lane
from tests.bench.past import COPY_S, DAYS, GATES, start_with_past
from tests.bench.processes import Lot, Node, processor_s, status_bytes, written_bytes
from tests.bench.strong_site import NAMES, etcd_cluster
from tests.polling import until
from tests.strong.etcd import EtcdCluster

CARS_A_DAY: Final = 2_000
GAP_S: Final = 6.0
WINDOW_S: Final = 1_800
WINDOW_QUICK_S: Final = 60
SETTLE_S: Final = 75
"""The work that a start leaves behind has ended after this time."""
SETTLE_QUICK_S: Final = 10
STAY_CARS: Final = 50
"""A car leaves when this many later cars have come."""


def measure(_runs: int, *, quick: bool) -> list[Figure]:
    """Measure all figures in one window."""
    window_s = WINDOW_QUICK_S if quick else WINDOW_S
    cars_a_day, count = CARS_A_DAY // (20 if quick else 1), round(window_s / GAP_S / 2)
    with ExitStack() as stack:
        busy_etcd, idle_etcd = (stack.enter_context(etcd_cluster()) for _ in range(2))
        lot = stack.enter_context(Lot("--gates", str(GATES), "--spaces", "2000"))
        busy = _start_used(lot, cars_a_day)
        idle = stack.enter_context(Lot()).start_all(*NAMES)
        equipped = _use(stack.enter_context(lane(flags=("--office", "127.0.0.1:0"))))
        pass_car = _traffic(busy[0], busy_etcd)
        time.sleep(SETTLE_QUICK_S if quick else SETTLE_S)

        used, resting = _pids(busy, busy_etcd), _pids(idle, idle_etcd)
        per_car = _meter(written_bytes, used, 1e-3 / count)
        per_day = _meter(written_bytes, resting, 1e-6 * 86_400 / window_s)
        load = _meter(processor_s, resting, 100 / window_s)
        began_s = time.monotonic()
        for step in range(2 * count):
            pass_car(step % 2 == 0)
            time.sleep(max(0.0, began_s + (step + 1) * GAP_S - time.monotonic()))
        memory = [status_bytes(pid, "VmRSS") / 1e6 for pid in resting]
        short = "; too short for a verdict" if quick else ""
        return [
            _beside_etcd("written for a car that comes and leaves", "KB", per_car(), None,
                         f"{count} cars, {GAP_S:.0f} s between two passages, after {DAYS} days of "
                         f"{cars_a_day:,} cars{short}"),
            _beside_etcd("written by an idle node", "MB a day", per_day(), 3,
                         f"over {window_s} s{short}"),
            _beside_etcd("resident memory without ports", "MB", memory, 40),
            Figure("cost", "resident memory with API, office and devices", "MB",
                   tuple(node.rss_bytes() / 1e6 for node in equipped), must=60),
            _beside_etcd("processor of an idle node among three", "% of a core", load(), None),
        ]  # fmt: skip


def _start_used(lot: Lot, cars_a_day: int) -> list[Node]:
    """Three nodes that all have the lines and counts of `DAYS` days."""
    nodes = [start_with_past(lot, cars_a_day), *lot.start_all(*NAMES[1:])]
    clients = [node.connect() for node in nodes]
    until(lambda: all(ask(it, "status")["past"]["complete"] for it in clients), "copies", COPY_S)
    until_shared(clients, NAMES, GATES)
    return nodes


def _use(gate: Lane) -> list[Node]:
    """Send one reading to each node, so that it has loaded the code for a camera."""
    for name in NAMES:
        with closing(http.client.HTTPConnection(gate.api(name), timeout=10)) as camera:
            headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}
            camera.request("POST", PATH, gate.reading(), headers)
            if (status := camera.getresponse().status) >= 300:
                raise BenchError(f"{name} has refused a reading of gate {GATE}: status {status}")
    return list(gate.site.nodes.values())


def _traffic(node: Node, etcd: EtcdCluster) -> Callable[[bool], None]:
    """Let `STAY_CARS` in. The result lets a new car come, or the oldest one leave."""
    client, rows, inside = node.connect(), cars(0), list[str]()

    def pass_car(is_entry: bool) -> None:
        car = next(rows)
        if is_entry:
            inside.append(car[1])
            ask(client, "enter", arrival(car, car[2]))
            etcd.put(f"cars/{car[1]}", f"{car[2]} {time.time()} {car[4].hex()}")
        else:
            plate = inside.pop(0)
            ask(client, "exit", arrival(car, car[2]) | {"plate": plate})
            etcd.delete(f"cars/{plate}")

    for _ in range(STAY_CARS):
        pass_car(True)
    return pass_car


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
    """``values``: in the order of `_pids`. ``must``: None for half of etcd's median."""
    ours, etcd = tuple(values[: len(NAMES)]), median(values[len(NAMES) :])
    must = etcd / 2 if must is None else must
    return Figure("cost", what, unit, ours, f"etcd {shown(etcd)}", must, note=note)
