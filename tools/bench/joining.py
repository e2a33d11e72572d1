"""Join: an empty node joins two nodes that hold all cars.

Each of the two recorded half of the cars. Time runs from the joiner's log line ``member_found``,
written when its hello is answered, until its checksum equals the others' and its state is on disk.
An acknowledged write proves the latter, because the disk commits in order. The bytes are the TCP
payload that the joiner has received by then, including handshakes and unsolicited messages.
"""

import time
from datetime import datetime
from typing import Final

from tools.bench import sockets
from tools.bench.cars import Row, ask, batches, begin_wait, cars, end_wait, record
from tools.bench.figures import Figure
from tools.bench.processes import Lot, Node, equal_checksums, in_sync

CARS: Final = 100_000
CARS_QUICK: Final = 20_000
CARS_MANY: Final = 1_000_000
FILL_S: Final = 600.0
TRIM_S: Final = 5.0
"""The log is trimmed within this time after the last import. Until then a joiner gets events."""


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure the join with 100,000 cars."""
    count = CARS_QUICK if quick else CARS
    return _figures("join", count, runs, must=(1, 3))


def measure_many(runs: int, *, quick: bool) -> list[Figure]:
    """Measure the join with a million cars."""
    return _figures("join1m", CARS_MANY, runs, must=(10, 30))


def _figures(row: str, count: int, runs: int, *, must: tuple[float, float]) -> list[Figure]:
    times: list[float] = []
    megabytes: list[float] = []
    peaks: list[float] = []
    with Lot() as lot:
        held = lot.start_all("ann", "bob")
        rows = cars(1)
        _fill(held, batches(rows, count))
        for run in range(runs):
            seconds, payload, joiner = _join(lot, f"cid{run}", held, next(rows))
            times.append(seconds)
            megabytes.append(payload / 1e6)
            peaks.append(joiner.peak_rss_bytes() / 2**20)
            joiner.stop()
    what = f"join of an empty node, {count:,} cars"
    return [
        Figure(row, f"{what}: time", "s", tuple(times), must=must[0],
               note="hello answered (its log) until checksums match and a write to it is on disk"),
        Figure(row, f"{what}: bytes received", "MB", tuple(megabytes), must=must[1],
               note="TCP payload received by its sockets, as `ss` counts it"),
        Figure(row, f"{what}: its peak memory", "MiB", tuple(peaks)),
    ]  # fmt: skip


def _fill(nodes: list[Node], requests: list[list[Row]]) -> None:
    clients = [node.connect() for node in nodes]
    record(clients, requests)
    for client in clients:
        end_wait(client, begin_wait(client, sum(map(len, requests)), FILL_S), FILL_S)
    time.sleep(TRIM_S)


def _join(lot: Lot, name: str, held: list[Node], probe: Row) -> tuple[float, int, Node]:
    """Join one node. Returns the seconds, the payload bytes and the node."""
    members = len(lot.running()) + 1
    joiner = lot.start(name)
    client = joiner.connect()
    in_sync(client, members, FILL_S)
    equal_checksums([client, held[0].connect()])
    ask(client, "track", {"plate": probe[1], "gate": probe[2], "request": probe[4]})
    ended_s = time.time()
    payload = sockets.received(sockets.ends(), joiner)
    found = datetime.fromisoformat(joiner.wait_for_events("member_found")[0]["ts"])
    return ended_s - found.timestamp(), payload, joiner
