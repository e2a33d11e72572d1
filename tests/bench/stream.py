"""Sustained single entries from one client with 1, 16 and 128 requests in flight, against Redis.

Each entry is on its node's disk before it is acknowledged. Both programs run at the same time and
are measured alternately, so that a ratio compares equal machine conditions. Processor time is the
kernel's count for the whole process, until the other nodes have all entries too.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from itertools import islice
from statistics import median
from typing import Final, NamedTuple

from parkingd.adapters.client import ControlClient, Trouble
from tests.bench import redis
from tests.bench.cars import Row, ask, batches, begin_wait, cars, end_wait, record
from tests.bench.figures import BenchError, Figure
from tests.bench.processes import Lot, Node, processor_s

DEPTHS: Final = (1, 16, 128)
STREAM_S: Final = 4.0
STREAM_QUICK_S: Final = 1.0
WARM_UP_S: Final = 0.3
ANSWER_S: Final = 30.0
REGULARS: Final = 20_000
REGULARS_QUICK: Final = 2_000

MUST_RATE: Final = {1: 0.5, 128: 0.25}
MUST_CPU_MS: Final = {1: 0.4, 128: 0.08}
"""The target at the node that gets the requests. Each other node has a third of it."""


class Sample(NamedTuple):
    """The result of one stream of entries."""

    per_s: float
    cpu_ms: float
    """Processor time per entry at the node that got the requests."""
    other_cpu_ms: float
    """Processor time per entry at each other node."""


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure entries per second and processor time per entry, at every pipeline depth."""
    stream_s = STREAM_QUICK_S if quick else STREAM_S
    ours: dict[int, list[Sample]] = {depth: [] for depth in DEPTHS}
    theirs: dict[int, list[Sample]] = {depth: [] for depth in DEPTHS}
    has_peer = redis.is_installed()
    for run in range(runs):
        with Lot() as lot:
            nodes = lot.start_all("ann", "bob", "cid")
            stream = Entries(nodes, cars(run))
            stream.run(max(DEPTHS), WARM_UP_S)
            if not has_peer:
                for depth in DEPTHS:
                    ours[depth].append(stream.run(depth, stream_s))
                continue
            with redis.Peer(lot.home) as peer:
                beside = PeerEntries(peer, cars(run))
                beside.run(max(DEPTHS), WARM_UP_S)
                for depth in DEPTHS:
                    ours[depth].append(stream.run(depth, stream_s))
                    theirs[depth].append(beside.run(depth, stream_s))
    return [figure for depth in DEPTHS for figure in _figures(depth, ours[depth], theirs[depth])]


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
    kinds = (("entries", "/s"), ("CPU at the node", "ms"), ("CPU at each other node", "ms"))
    return [
        Figure("regulars", f"cars that come back, {max(DEPTHS)} in flight: {what}", unit, values)
        for (what, unit), values in zip(kinds, zip(*samples, strict=True), strict=True)
    ]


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
        begun_s = time.monotonic()
        for _ in range(depth):
            self._ask()
        count = in_flight = depth
        while in_flight:
            reply = self._client.receive(time.monotonic() + ANSWER_S)
            if isinstance(reply, Trouble):
                raise BenchError(f"track: {reply.code}: {reply.reason}")
            if time.monotonic() - begun_s < stream_s and self._ask():
                count += 1
            else:
                in_flight -= 1
        took_s = time.monotonic() - begun_s
        self._inside += count
        for client in self._others:
            _wait_inside(client, self._inside)
        used = [
            processor_s(node.pid) - then for node, then in zip(self._nodes, before, strict=True)
        ]
        return _sample(count, took_s, used)

    def _ask(self) -> bool:
        """Send the next entry. Returns False if no car is left."""
        row = next(self._rows, None)
        if row is None:
            return False
        _, plate, gate, _, request = row
        self._client.send("track", {"plate": plate, "gate": gate, "request": request}, ANSWER_S)
        return True


class PeerEntries:
    """Writes the same cars to Redis as keys."""

    def __init__(self, peer: redis.Peer, rows: Iterator[Row]) -> None:
        self._peer = peer
        self._rows = rows
        self._connection = peer.connect()

    def run(self, depth: int, stream_s: float) -> Sample:
        """Keep ``depth`` commands in flight for ``stream_s``."""
        connection = self._connection
        pids = [process.pid for process in self._peer.processes]
        before = [processor_s(pid) for pid in pids]
        begun_s = time.monotonic()
        connection.send(*(self._command() for _ in range(depth)))
        count = in_flight = depth
        while in_flight:
            answers = connection.answered()
            if time.monotonic() - begun_s < stream_s:
                connection.send(*(self._command() for _ in range(answers)))
                count += answers
            else:
                in_flight -= answers
        took_s = time.monotonic() - begun_s
        self._peer.wait_for_replicas()
        used = [processor_s(pid) - then for pid, then in zip(pids, before, strict=True)]
        return _sample(count, took_s, used)

    def _command(self) -> tuple[bytes, ...]:
        _, plate, gate, _, request = next(self._rows)
        value = b"%d %d %b" % (gate, time.time_ns() // 1_000_000, request.hex().encode())
        return b"SET", plate.encode(), value


def _wait_inside(client: ControlClient, count: int) -> None:
    end_wait(client, begin_wait(client, count, ANSWER_S), ANSWER_S)


def _sample(count: int, took_s: float, used_s: list[float]) -> Sample:
    at_node, *others = [1_000 * each / count for each in used_s]
    return Sample(count / took_s, at_node, sum(others) / len(others))


def _figures(depth: int, ours: list[Sample], theirs: list[Sample]) -> list[Figure]:
    """The rows of one depth: absolute values, and ratios to Redis in the same run."""
    requests = "1 request" if depth == 1 else f"{depth} requests"
    must_ms = MUST_CPU_MS.get(depth)
    kinds = (
        ("entries acknowledged", "/s", None, MUST_RATE.get(depth)),
        ("CPU for each entry, at the node", "ms", must_ms, None),
        ("CPU for each entry, at each other node", "ms", must_ms and must_ms / 3, None),
    )
    figures = []
    for place, (what, unit, must, must_ratio) in enumerate(kinds):
        what = f"{what}, {requests} in flight"
        values = tuple(sample[place] for sample in ours)
        beside = [sample[place] for sample in theirs]
        if beside:
            peer = (
                f"Redis {median(beside):,.3g}" if unit == "ms" else f"Redis {median(beside):,.0f}"
            )
        else:
            peer = "Redis is not installed"
        figures.append(Figure("stream", what, unit, values, peer, must))
        if beside:
            ratios = tuple(own / peers for own, peers in zip(values, beside, strict=True))
            figures.append(
                Figure("stream", "  as a multiple of Redis in the same run", "x", ratios, "1",
                       must_ratio, higher_is_better=unit == "/s")
            )  # fmt: skip
    return figures
