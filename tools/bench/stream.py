"""Sustained single entries from one client with 1, 16 and 128 requests in flight.

Each entry is on its node's disk before it is acknowledged. Processor time is the kernel's count for
the whole process, until the other nodes have all entries too.
"""

import time
from collections.abc import Callable, Iterator
from itertools import islice
from statistics import mean
from typing import Final, NamedTuple

from parkingd.client.control.client import ControlClient
from tools.bench.cars import (
    Row,
    ask,
    batches,
    begin_wait,
    cars,
    end_wait,
    record,
    wait_until_counted,
)
from tools.bench.figures import Figure
from tools.bench.processes import Lot, Node, processor_s

DEPTHS: Final = (1, 16, 128)
STREAM_S: Final = 4.0
STREAM_QUICK_S: Final = 1.0
WARM_UP_S: Final = 0.3
ANSWER_S: Final = 30.0
REGULARS: Final = 20_000
REGULARS_QUICK: Final = 2_000


class Sample(NamedTuple):
    """The result of one stream of entries."""

    entries: int
    per_s: float
    cpu_ms: float
    """Processor time per entry at the node that got the requests."""
    other_cpu_ms: float
    """Processor time per entry at each other node."""
    total_cpu_ms: float
    """Processor time per entry at all nodes."""

    @classmethod
    def of(cls, count: int, took_s: float, used_s: list[float]) -> Sample:
        """``used_s``: the processor time of each node, first of the one that got the requests."""
        at_node, *others = [1_000 * each / count for each in used_s]
        return cls(count, count / took_s, at_node, mean(others), at_node + sum(others))


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure entries per second and processor time per entry, at every pipeline depth."""
    stream_s = STREAM_QUICK_S if quick else STREAM_S
    samples: dict[int, list[Sample]] = {depth: [] for depth in DEPTHS}
    for run in range(runs):
        with Lot() as lot:
            stream = Entries(lot.start_all("ann", "bob", "cid"), cars(run))
            stream.run(max(DEPTHS), WARM_UP_S)
            for depth in DEPTHS:
                samples[depth].append(stream.run(depth, stream_s))
    return [it for depth in DEPTHS for it in _figures("stream", "new cars", depth, samples[depth])]


def measure_regulars(runs: int, *, quick: bool) -> list[Figure]:
    """Measure the deepest pipeline with cars that left an hour ago, and one erased plate."""
    count = REGULARS_QUICK if quick else REGULARS
    samples = []
    for run in range(runs):
        with Lot() as lot:
            nodes = lot.start_all("ann", "bob", "cid")
            clients = [node.connect() for node in nodes]
            left_ms = time.time_ns() // 1_000_000 - 3_600_000
            visits = ((*row[:3], left_ms - 60_000, row[4][::-1], left_ms) for row in cars(run))
            record(clients[:1], batches(visits, count))
            ask(clients[0], "forget_plate", {"plate": "GONE1"})
            time.sleep(count / 4_000)  # The nodes erase the plate in their logs, and trim them.
            samples.append(Entries(nodes, islice(cars(run), count)).run(max(DEPTHS), ANSWER_S))
    return _figures("regulars", "cars that come back", max(DEPTHS), samples)


class Entries:
    """Sends entries to one node of parkingd."""

    def __init__(self, nodes: list[Node], rows: Iterator[Row]) -> None:
        self._nodes = nodes
        self._rows = rows
        self._client, *self._others = [node.connect() for node in nodes]
        self._inside = 0

    def run(self, depth: int, stream_s: float) -> Sample:
        """Keep ``depth`` requests in flight for ``stream_s``, or until no car is left."""
        before = [processor_s(node.pid) for node in self._nodes]
        count, took_s = keep_in_flight(depth, stream_s, self._ask, self._receive)
        self._inside += count
        for client in self._others:
            _wait_inside(client, self._inside)
        used = [
            processor_s(node.pid) - then for node, then in zip(self._nodes, before, strict=True)
        ]
        return Sample.of(count, took_s, used)

    def count(self) -> float:
        """Let the nodes do the counting for reports, which they defer under load. Returns the
        processor time that all of them have used for it, in seconds."""
        before_s = sum(processor_s(node.pid) for node in self._nodes)
        for client in (self._client, *self._others):
            wait_until_counted(client)
        return sum(processor_s(node.pid) for node in self._nodes) - before_s

    def _ask(self) -> bool:
        """Send the next entry. Returns False if no car is left."""
        row = next(self._rows, None)
        if row is None:
            return False
        _, plate, gate, _, request = row
        self._client.send("track", {"plate": plate, "gate": gate, "request": request}, ANSWER_S)
        return True

    def _receive(self) -> None:
        self._client.receive(time.monotonic() + ANSWER_S)


def keep_in_flight(
    depth: int, stream_s: float, send: Callable[[], bool], receive: Callable[[], None]
) -> tuple[int, float]:
    """Send a request for each response, for ``stream_s`` or until ``send`` returns False. Returns
    the number of responses, and the time until the last."""
    begun_s = time.monotonic()
    count = in_flight = sum(send() for _ in range(depth))
    while in_flight:
        receive()
        if time.monotonic() - begun_s < stream_s and send():
            count += 1
        else:
            in_flight -= 1
    return count, time.monotonic() - begun_s


def _wait_inside(client: ControlClient, count: int) -> None:
    end_wait(client, begin_wait(client, count, ANSWER_S), ANSWER_S)


def _figures(row: str, title: str, depth: int, samples: list[Sample]) -> list[Figure]:
    rates = tuple(it.per_s for it in samples)
    at_node = tuple(it.cpu_ms for it in samples)
    at_others = tuple(it.other_cpu_ms for it in samples)
    what = f"{title}, {depth} in flight"
    return [
        Figure(row, f"{what}: entries", "/s", rates),
        Figure(row, f"{what}: CPU at the node", "ms", at_node),
        Figure(row, f"{what}: CPU at each other node", "ms", at_others),
    ]
