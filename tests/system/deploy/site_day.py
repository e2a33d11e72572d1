"""A real run for the dashboard: three nodes, cars, a node that is killed and comes back.

A real Prometheus (Debian's package) scrapes them; everything is on loopback and gone at the end.
"""

import random
import signal
import subprocess
import time
import urllib.error
import urllib.parse
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from parkingd.cli.demo.ports import free_port
from parkingd.client.control.client import ControlClient
from parkingd.devices.barriers.stand_in import StandInRelay
from tests.support.http import fetch
from tools.bench.cars import GATES, ask
from tools.bench.processes import Lot, Node, in_sync

NAMES: Final = ("lane-1", "lane-2", "lane-3")
VICTIM: Final = "lane-2"
LENGTH_S: Final = 180.0
KILLED_S, BACK_S, FULL_S = 60.0, 100.0, 130.0
"""The times at which the node dies, returns, and entries begin to exceed exits."""
PAUSE_S: Final = 0.1
ENTERS_S: Final = 5.0
JOIN_S: Final = 30.0
SCRAPE_S: Final = 2
START_S: Final = 30.0

BARRIER: Final = """\
gates.1.direction = "both"
gates.1.barrier = {{ kind = "shelly", host = "127.0.0.1:{port}", input = "open-only" }}
"""
CONFIG: Final = """\
global: {{scrape_interval: {scrape_s}s}}
scrape_configs:
  - job_name: north-car-park
    static_configs:
{targets}
"""
TARGET: Final = (
    "      - {{targets: ['{address}'], labels: {{namespace: parking, instance: {name}}}}}"
)


class Prometheus:
    """A private Prometheus server."""

    def __init__(self, folder: Path, nodes: dict[str, str]) -> None:
        """``nodes``: name -> address of the ops port."""
        self._address = f"127.0.0.1:{free_port()}"
        targets = [TARGET.format(name=name, address=address) for name, address in nodes.items()]
        config = folder / "prometheus.yaml"
        config.write_text(CONFIG.format(scrape_s=SCRAPE_S, targets="\n".join(targets)))
        words = [
            f"--config.file={config}",
            f"--storage.tsdb.path={folder / 'tsdb'}",
            f"--web.listen-address={self._address}",
        ]
        with (folder / "prometheus.log").open("wb") as log:
            self._process = subprocess.Popen(["prometheus", *words], stdout=log, stderr=log)

    def ask(self, path: str, **arguments: object) -> Any:
        """Query its API, and return the data. Raises OSError on failure."""
        query = urllib.parse.urlencode(arguments)
        return fetch(self._address, f"/api/v1/{path}?{query}").checked().document["data"]

    def wait(self) -> None:
        """Wait until it responds. Raises OSError on timeout."""
        until_s = time.monotonic() + START_S
        while True:
            try:
                self.ask("query", query="1")
            except OSError:
                if time.monotonic() > until_s:
                    raise
                time.sleep(PAUSE_S)
            else:
                return

    def close(self) -> None:
        """Stop the server."""
        self._process.terminate()
        self._process.wait(START_S)


@contextmanager
def day() -> Iterator[tuple[Prometheus, float, float]]:
    """Yield the Prometheus that scraped the run, and the run's start and end as `time.time`."""
    relay = StandInRelay("127.0.0.1", 0, lambda _: None)
    with relay, Lot("--ops", "0", "--spaces", "60") as lot:
        nodes = lot.start_all(*NAMES)
        ask(nodes[0].connect(), "devices_apply", {"file": BARRIER.format(port=relay.port)})
        ports = {node.name: str(node.address("ops")) for node in nodes}
        prometheus = Prometheus(lot.home, ports)
        try:
            prometheus.wait()
            began_s = time.time()
            _cars(lot, ports)
            yield prometheus, began_s, time.time()
        finally:
            prometheus.close()


def _cars(lot: Lot, ports: dict[str, str]) -> None:
    rng, inside = random.Random(7), deque[str]()
    clients = {name: lot.nodes[name].connect() for name in NAMES}
    began_s = time.monotonic()
    number = 0
    while (passed_s := time.monotonic() - began_s) < LENGTH_S:
        if VICTIM in clients and KILLED_S < passed_s < BACK_S:
            del clients[VICTIM]
            lot.nodes[VICTIM].stop(signal.SIGKILL)
        if VICTIM not in clients and passed_s >= BACK_S:
            clients[VICTIM] = _back(lot, ports).connect()
            in_sync(clients[VICTIM], len(NAMES), JOIN_S)
        number += 1
        _car(rng.choice(list(clients.values())), rng, inside, number, is_rush=passed_s > FULL_S)
        time.sleep(PAUSE_S)


def _back(lot: Lot, ports: dict[str, str]) -> Node:
    """Restart the node on its old ports, so that Prometheus finds it."""
    flags = lot.flags
    lot.flags = ("--ops", ports[VICTIM], "--spaces", "60")
    try:
        return lot.start(VICTIM)
    finally:
        lot.flags = flags


def _car(
    client: ControlClient, rng: random.Random, inside: deque[str], number: int, *, is_rush: bool
) -> None:
    """Record one entry and, from the fortieth car on, one exit."""
    plate, gate = f"CAR{number:04d}", rng.randint(1, GATES)
    car = {"plate": plate, "gate": gate, "request": rng.randbytes(16)}
    if number % 3:
        answer = ask(client, "enter", car, ENTERS_S)
        if answer["decision"] == "admitted":
            inside.append(plate)
    else:
        ask(client, "track", car)
        inside.append(plate)
    if inside and len(inside) > 40 and not (is_rush and number % 2):
        gone = {"plate": inside.popleft(), "gate": rng.randint(1, GATES)}
        ask(client, "exit", gone | {"request": rng.randbytes(16)})
