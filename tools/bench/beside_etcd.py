"""Acknowledged entries beside etcd's acknowledged puts, with three members each.

Both clusters run throughout, and take turns at each pipeline depth. The promises differ: etcd
responds when two disks have the put, and parkingd when one disk has the entry. The puts go to
etcd's leader, which is its fastest member. The nodes finish their deferred work before etcd's turn.
"""

import time
from collections.abc import Iterator
from contextlib import closing
from statistics import median
from typing import Final, NamedTuple

from tests.system.strong.etcd import EtcdCluster
from tools.bench.cars import Row, ask, cars
from tools.bench.etcd_client import EtcdClient
from tools.bench.figures import Figure, shown
from tools.bench.processes import Lot, cpu_s
from tools.bench.stream import ANSWER_S, DEPTHS, WARM_UP_S, Entries, Sample, keep_in_flight
from tools.bench.strong_site import NAMES, etcd_cluster

TURNS: Final = 3
"""Pairs of turns in each run, at each depth. Short turns let a busy host hit both programs."""
TURN_S: Final = 1.5
TURN_QUICK_S: Final = 0.3


class Pair(NamedTuple):
    """One turn of each program."""

    ours: Sample
    counting_s: float
    """The processor time of the work that the nodes have deferred during their turn."""
    etcd: Sample


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure the rates and the processor times of both programs at every pipeline depth."""
    turn_s = TURN_QUICK_S if quick else TURN_S
    pairs: dict[int, list[Pair]] = {depth: [] for depth in DEPTHS}
    for run in range(runs):
        with etcd_cluster() as etcd, Lot() as lot, closing(Puts(etcd, cars(run))) as puts:
            nodes = lot.start_all(*NAMES)
            for node in nodes:  # Otherwise the first comparison of the journals copies each entry.
                ask(node.connect(), "wait", {"conditions": [["past", 1, False]]})
            entries = Entries(nodes, cars(run))
            entries.run(max(DEPTHS), WARM_UP_S)
            entries.count()
            puts.run(max(DEPTHS), WARM_UP_S)
            for depth in DEPTHS:
                for _ in range(TURNS):
                    pair = Pair(
                        entries.run(depth, turn_s), entries.count(), puts.run(depth, turn_s)
                    )
                    pairs[depth].append(pair)
    return [it for depth in DEPTHS for it in _figures(depth, pairs[depth])]


class Puts:
    """Sends one put for each car to the leader of etcd."""

    def __init__(self, etcd: EtcdCluster, rows: Iterator[Row]) -> None:
        leader = etcd.leader()
        members = [leader, *(it for it in etcd.members if it is not leader)]
        self._pids = [it.process.pid for it in members if it.process]
        self._rows = rows
        self._client = EtcdClient(leader.port, ANSWER_S)

    def close(self) -> None:
        """Close the connection."""
        self._client.close()

    def run(self, depth: int, stream_s: float) -> Sample:
        """Keep ``depth`` puts in flight for ``stream_s``."""
        before = [sum(cpu_s(it)) for it in self._pids]
        count, took_s = keep_in_flight(depth, stream_s, self._put, self._client.receive)
        used = [sum(cpu_s(it)) - then for it, then in zip(self._pids, before, strict=True)]
        return Sample.of(count, took_s, used)

    def _put(self) -> bool:
        _, plate, gate, _, request = next(self._rows)
        value = f"{gate} {time.time_ns() // 1_000_000} ".encode() + request
        self._client.send_put(f"cars/{plate}".encode(), value)
        return True


def _figures(depth: int, pairs: list[Pair]) -> list[Figure]:
    rates = tuple(it.ours.per_s / it.etcd.per_s for it in pairs)
    costs = tuple(it.ours.total_cpu_ms / it.etcd.total_cpu_ms for it in pairs)
    deferred = tuple(1_000 * it.counting_s / it.ours.entries / it.etcd.total_cpu_ms for it in pairs)
    return [
        Figure("etcd", f"{depth} in flight: entries", "/s", tuple(it.ours.per_s for it in pairs),
               f"etcd {shown(median(it.etcd.per_s for it in pairs))}"),
        Figure("etcd", f"{depth} in flight: rate, of etcd's in the same pair", "x", rates, "1",
               must=1, higher_is_better=True),
        Figure("etcd", f"{depth} in flight: CPU of all members, of etcd's", "x", costs, "1"),
        Figure("etcd", f"{depth} in flight: CPU of deferred counting, of etcd's", "x", deferred),
    ]  # fmt: skip
