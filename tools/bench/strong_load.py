"""Strong mode under load, compared with local mode: bursts, throughput and etcd leader failure."""

import signal
import time
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from itertools import islice, pairwise
from threading import Event
from types import TracebackType
from typing import Final

from parkingd.client.errors import Error
from tests.support.outcomes import outcome
from tools.bench.cars import Row, ask, batches, cars, record
from tools.bench.figures import BenchError, Figure
from tools.bench.gates import GATES, arrival
from tools.bench.processes import Node, equal_checksums
from tools.bench.strong_site import MODES, both_modes
from tools.bench.traffic import PAUSE_S, REQUEST_S

CLIENTS: Final = 24
"""Each client sends one request at a time. The clients are spread over the nodes."""
ARRIVALS: Final = 600
SPACES: Final = 100
THROUGHPUT_S: Final = 5.0
THROUGHPUT_QUICK_S: Final = 2.0
BEFORE_S, AFTER_S = 1.0, 6.0
"""How long the load runs before and after the leader's death."""
CARS_MAX: Final = 100_000


class Rush(AbstractContextManager["Rush"]):
    """Clients that request entries until no car is left or the context ends."""

    def __init__(self, nodes: Sequence[Node], rows: Iterable[Row]) -> None:
        self.answers: list[tuple[float, str]] = []
        """The `time.monotonic` and the reason of each decision."""
        self.refused: Counter[str] = Counter()
        """Replies without a decision, after which the request was retried."""
        self._rows = deque(rows)
        self._stop = Event()
        self._pool = ThreadPoolExecutor(CLIENTS)
        places = range(CLIENTS)
        self._runs = [self._pool.submit(self._run, nodes[at % len(nodes)], at) for at in places]

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._stop.set()
        self.finish()

    def finish(self) -> None:
        """Wait for the clients, and raise any exception from one of them."""
        self._pool.shutdown()
        for run in self._runs:
            run.result()

    def _run(self, node: Node, place: int) -> None:
        client = node.connect()
        while not self._stop.is_set():
            try:
                car = self._rows.popleft()
            except IndexError:
                return
            request = arrival(car, 1 + place % GATES)
            while isinstance(answer := outcome(client.call, "enter", request, REQUEST_S), Error):
                self.refused[answer.code] += 1
                if self._stop.wait(PAUSE_S):
                    return
            self.answers.append((time.monotonic(), answer["reason"]))


def _arrivals(runs: int) -> list[Figure]:
    """600 cars arrive for 100 spaces. Strong mode must never admit more than 100."""
    inside: dict[str, list[float]] = defaultdict(list)
    took_ms: dict[str, list[float]] = defaultdict(list)

    def arrive(mode: str, nodes: list[Node], run: int) -> None:
        begun_s = time.monotonic()
        load = Rush(nodes, islice(cars(run), ARRIVALS))
        load.finish()
        took_ms[mode].append((load.answers[-1][0] - begun_s) * 1_000)
        inside[mode].append(float(ask(nodes[0].connect(), "lot")["inside"]))

    _in_both(runs, arrive, "--spaces", str(SPACES))
    name = f"{ARRIVALS} arrivals of {CLIENTS} clients"
    return [
        figure
        for mode in MODES
        for figure in (
            Figure("strongload", f"{name}, {mode}: cars inside, {SPACES} spaces", "cars",
                   tuple(inside[mode]), must=SPACES if mode == "strong" else None),
            Figure("strongload", f"{name}, {mode}: until all were answered", "ms",
                   tuple(took_ms[mode])),
        )
    ]  # fmt: skip


def _imports(runs: int, count: int) -> list[Figure]:
    took_s: dict[str, list[float]] = defaultdict(list)

    def bring(mode: str, nodes: list[Node], run: int) -> None:
        requests = batches(cars(run), count)
        begun_s = time.monotonic()
        record([nodes[0].connect()], requests)
        took_s[mode].append(time.monotonic() - begun_s)
        equal_checksums([node.connect() for node in nodes])

    _in_both(runs, bring)
    return [
        Figure("strongload", f"{count:,} cars imported, {mode}", "s", tuple(took_s[mode]), must=10)
        for mode in MODES
    ]


def measure_load(runs: int, *, quick: bool) -> list[Figure]:
    """Measure a burst, a large import, and admissions per second while there is room."""
    lasts_s = THROUGHPUT_QUICK_S if quick else THROUGHPUT_S
    rates: dict[str, list[float]] = defaultdict(list)

    def drive(mode: str, nodes: list[Node], run: int) -> None:
        with Rush(nodes, islice(cars(run), CARS_MAX)) as load:
            time.sleep(lasts_s)
            rates[mode].append(len(load.answers) / lasts_s)

    figures = _arrivals(runs) + _imports(runs, CARS_MAX // 10 if quick else CARS_MAX)
    _in_both(runs, drive, "--spaces", str(CARS_MAX))
    return figures + [
        Figure("strongload", f"cars admitted by three nodes, {CLIENTS} clients, {mode}", "1/s",
               tuple(rates[mode]))
        for mode in MODES
    ]  # fmt: skip


def _in_both(runs: int, work: Callable[[str, list[Node], int], None], *flags: str) -> None:
    for run in range(runs):
        with both_modes(*flags) as (_, lots):
            for mode, nodes in lots.items():
                work(mode, nodes, run)


def measure_leader(runs: int, *, quick: bool) -> list[Figure]:
    """Measure the longest gap between replies around the death of etcd's leader."""
    silent_s: dict[str, list[float]] = defaultdict(list)
    refused: Counter[str] = Counter()
    for run in range(runs):
        with both_modes("--spaces", str(CARS_MAX)) as (etcd, lots):
            for mode, nodes in lots.items():
                leader = etcd.leader()
                with Rush(nodes, islice(cars(run), CARS_MAX)) as load:
                    time.sleep(BEFORE_S)
                    killed_s = time.monotonic()
                    if mode == "strong":
                        leader.send(signal.SIGKILL)
                    time.sleep(AFTER_S)
                    ended_s = time.monotonic()
                refused += load.refused
                silent_s[mode].append(_silence(load, killed_s, ended_s))
    note = "requests that were refused and retried: " + (str(dict(refused)) if refused else "none")
    return [
        Figure("strongleader", "no reply while etcd elects a new leader, 24 clients", "s",
               tuple(silent_s["strong"]), must=3, note=note),
        Figure("strongleader", "longest gap between replies in local mode", "s",
               tuple(silent_s["local"])),
    ]  # fmt: skip


def _silence(load: Rush, begun_s: float, ended_s: float) -> float:
    """The longest time between two replies."""
    times = [begun_s, *sorted(at for at, _ in load.answers if begun_s < at < ended_s), ended_s]
    if len(times) == 2:
        raise BenchError("no reply arrived after the leader's death")
    return max(later - earlier for earlier, later in pairwise(times))
