"""The latency of one request in strong mode, compared with local mode and with bare etcd.

The three are measured alternately, each after a pause, so that all see the same machine load. The
bare client sends etcd the smallest transaction that needs a quorum, which is a lower bound for
anything built on etcd.
"""

import time
from base64 import b64encode
from collections import defaultdict
from collections.abc import Callable
from random import Random
from statistics import quantiles
from typing import Any, Final

from tests.support.http import Connection
from tools.bench.cars import ask, cars
from tools.bench.figures import BenchError, Figure
from tools.bench.gates import arrival, gates_of, owned_by
from tools.bench.processes import Node
from tools.bench.strong_site import both_modes

CARS: Final = 150
CARS_QUICK: Final = 30
GAP_S: Final = (0.015, 0.045)
"""The pause before each request, so that the work caused by the previous one is finished."""

_KEY: Final = b64encode(b"bench").decode()
_READ: Final = {"request_range": {"key": _KEY}}
_WRITE: Final = {"request_put": {"key": _KEY, "value": b64encode(bytes(300)).decode()}}

MUST: Final = {"enter": (5, 20), "where": (3, 15)}
"""The targets for p50 and p99 on an idle machine, in milliseconds."""


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure p50 and p99 in every run, and the ratio of strong mode to a bare transaction."""
    p50s: dict[str, list[float]] = defaultdict(list)
    p99s: dict[str, list[float]] = defaultdict(list)
    for run in range(runs):
        for what, took_ms in _delays(run, CARS_QUICK if quick else CARS).items():
            cuts = quantiles(took_ms, n=100, method="inclusive")
            p50s[what].append(cuts[49])
            p99s[what].append(cuts[98])
    figures = []
    for verb, (p50, p99) in MUST.items():
        strong, bare = p50s[f"{verb}, strong"], p50s[f"{verb}, etcd"]
        ratios = tuple(ours / theirs for ours, theirs in zip(strong, bare, strict=True))
        figures += [
            Figure("strong", f"`{verb}` in strong mode, p50", "ms", tuple(strong), must=p50),
            Figure("strong", f"`{verb}` in strong mode, p99", "ms",
                   tuple(p99s[f"{verb}, strong"]), must=p99),
            Figure("strong", f"`{verb}` in local mode, p50", "ms",
                   tuple(p50s[f"{verb}, local"])),
            Figure("strong", f"`{verb}` in local mode, p99", "ms",
                   tuple(p99s[f"{verb}, local"])),
            Figure("strong", f"the transaction of etcd alone, for `{verb}`, p50", "ms",
                   tuple(bare)),
            Figure("strong", f"`{verb}` in strong mode, as a multiple of that", "", ratios),
        ]  # fmt: skip
    return figures


def _delays(run: int, count: int) -> dict[str, list[float]]:
    """The latencies in milliseconds, by kind of request."""
    rng, rows = Random(run), cars(run)
    found: dict[str, list[float]] = defaultdict(list)

    def timed(what: str, request: Callable[[], object]) -> None:
        time.sleep(rng.uniform(*GAP_S))
        begun_s = time.perf_counter()
        request()
        found[what].append((time.perf_counter() - begun_s) * 1_000)

    with (
        both_modes("--spaces", "100000") as (etcd, lots),
        Connection(f"127.0.0.1:{etcd.members[0].port}") as bare,
    ):
        lanes = {mode: _lane(nodes[0]) for mode, nodes in lots.items()}
        for _ in range(count):
            car = next(rows)
            timed("enter, etcd", lambda: _transact(bare, _WRITE))
            for mode, (client, gate) in lanes.items():
                args = arrival(car, gate)
                timed(f"enter, {mode}", lambda c=client, a=args: ask(c, "enter", a))  # type: ignore[misc]
            timed("where, etcd", lambda: _transact(bare, _READ))
            for mode, (client, _) in lanes.items():
                args = {"plate": car[1]}
                timed(f"where, {mode}", lambda c=client, a=args: ask(c, "where", a))  # type: ignore[misc]
    return found


def _lane(node: Node) -> tuple[Any, int]:
    """A connection to a node, and a gate that the node serves."""
    client = node.connect()
    return client, owned_by(gates_of(client), node.name)[0]


def _transact(etcd: Connection, operation: dict[str, Any]) -> None:
    answer = etcd.ask("/v3/kv/txn", {"success": [operation]}, Content_Type="application/json")
    if '"succeeded":true' not in answer.text:
        raise BenchError(f"etcd has refused a transaction: HTTP status {answer.status}")
