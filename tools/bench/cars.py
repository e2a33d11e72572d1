"""Test data for the benchmark: realistic plates and incompressible request ids."""

import time
from collections.abc import Iterator, Sequence
from itertools import islice
from random import Random
from string import ascii_uppercase
from typing import Any, Final

from parkingd.client.control.client import ControlClient
from tools.bench.figures import BenchError

BATCH_ROWS: Final = 500
REQUESTS_IN_FLIGHT: Final = 4
"""The number of requests in flight, as in `parkingd-ctl import`."""

GATES: Final = 4
REQUEST_TIMEOUT_S: Final = 60.0

Row = tuple[int, str, int, None, bytes]
"""A row of ``import_rows``: line, plate, gate, since, request id."""


def cars(seed: int) -> Iterator[Row]:
    """An endless sequence of distinct cars, each with an 8-character plate and a random request
    id."""
    rng = Random(seed)
    seen: set[str] = set()
    line = 0
    while True:
        letters = "".join(rng.choices(ascii_uppercase, k=4))
        plate = f"{letters}{rng.randrange(10_000):04d}"
        if plate not in seen:
            seen.add(plate)
            line += 1
            yield (line, plate, rng.randint(1, GATES), None, rng.randbytes(16))


def batches(rows: Iterator[Row], count: int) -> list[list[Row]]:
    """The next ``count`` cars in requests of `BATCH_ROWS`."""
    wanted = list(islice(rows, count))
    return [wanted[start : start + BATCH_ROWS] for start in range(0, count, BATCH_ROWS)]


def ask(
    client: ControlClient, verb: str, args: dict[str, Any] | None = None, timeout_s: float = 30.0
) -> dict[str, Any]:
    """Send a request and return its complete reply. Raises Error if there is none."""
    return client.call(verb, args or {}, timeout_s)


def record(clients: Sequence[ControlClient], requests: Sequence[list[Row]]) -> None:
    """Import the batches round-robin over the nodes, and return when all are acknowledged.

    The requests are pipelined.
    """
    waiting = [iter(requests[start :: len(clients)]) for start in range(len(clients))]
    in_flight: list[set[int]] = [set() for _ in clients]
    accepted = 0
    while True:
        for client, rest, ids in zip(clients, waiting, in_flight, strict=True):
            for rows in islice(rest, REQUESTS_IN_FLIGHT - len(ids)):
                ids.add(client.send("import_rows", {"rows": rows}, REQUEST_TIMEOUT_S))
        if not any(in_flight):
            break
        for client, ids in zip(clients, in_flight, strict=True):
            if ids:
                reply = client.receive(time.monotonic() + REQUEST_TIMEOUT_S)
                ids.discard(reply.id)
                accepted += reply.body["accepted"]
    if accepted != sum(map(len, requests)):
        raise BenchError(f"{accepted} cars were accepted, not {sum(map(len, requests))}")


def begin_wait(client: ControlClient, cars_inside: int, timeout_s: float) -> int:
    """Start waiting until this many cars are inside. Returns the request id for `end_wait`."""
    return client.send("wait", {"conditions": [["inside", cars_inside, True]]}, timeout_s)


def end_wait(client: ControlClient, id_: int, timeout_s: float) -> int:
    """When the reply arrived, in `time.monotonic_ns`. Raises BenchError if the wait failed."""
    page = client.page(id_, time.monotonic() + timeout_s)
    arrived_ns = time.monotonic_ns()
    if not page.body["met"]:
        raise BenchError(f"wait: not met: {page.body['conditions']}")
    return arrived_ns


def wait_until_counted(client: ControlClient, timeout_s: float = 600.0) -> None:
    """Return when the node has counted its journal, which it otherwise does in the background."""
    ask(client, "counts", {"since_ms": 0}, timeout_s)
