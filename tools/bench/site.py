"""A site of three nodes with balanced gates, which loses one node at a time."""

import time
from collections.abc import Mapping
from typing import Final

from tests.system.net.network import Machine
from tools.bench.cars import cars
from tools.bench.figures import BenchError
from tools.bench.gates import View, gates_of, is_served, until_shared
from tools.bench.processes import Lot, Node, in_sync

NAMES: Final = ("ann", "bob", "cid")

FLAGS: Final = ("--spaces", "1000000")
"""Enough spaces that no arrival is denied because the lot is full."""

POLL_S: Final = 0.001


class Site:
    """Three nodes with two connections each: one for reads and one for arrivals."""

    def __init__(
        self,
        lot: Lot,
        seed: int,
        machines: Mapping[str, Machine] | None = None,
        *,
        mdns: bool = False,
    ) -> None:
        """``machines``: where each node runs; None: on loopback."""
        self.lot = lot
        self.rows = cars(seed)
        self._machines = machines or {}
        self._mdns = mdns
        self.nodes = {name: self._start(name) for name in NAMES}
        self.clients = {name: node.connect() for name, node in self.nodes.items()}
        self.lanes = {name: node.connect() for name, node in self.nodes.items()}
        for client in self.clients.values():
            in_sync(client, len(NAMES))

    def shared_out(self, *, evenly: bool = True) -> View:
        """Restart stopped nodes and wait until all agree, with balanced gates if ``evenly``."""
        for name, node in self.nodes.items():
            if node.process.poll() is not None:
                self._restart(name)
        return until_shared(list(self.clients.values()), NAMES, evenly=evenly)

    def _start(self, name: str) -> Node:
        return self.lot.start(name, mdns=self._mdns, machine=self._machines.get(name))

    def _restart(self, name: str) -> None:
        self.nodes[name].stop()
        self.nodes[name] = self._start(name)
        self.clients[name] = self.nodes[name].connect()
        self.lanes[name] = self.nodes[name].connect()
        for client in self.clients.values():
            in_sync(client, len(NAMES))

    def others(self, name: str) -> list[Node]:
        """All nodes except this one."""
        return [node for node in self.nodes.values() if node.name != name]

    def until_served_without(self, name: str, until_s: float) -> float:
        """Wait until the other nodes serve every gate. Returns that `time.monotonic`."""
        living = [node.name for node in self.others(name)]
        left = list(living)
        while left:
            for other in list(left):
                view = gates_of(self.clients[other])
                if is_served(view, living):
                    left.remove(other)
                elif time.monotonic() > until_s:
                    raise BenchError(f"without {name}, {other} still shows {view}")
            time.sleep(POLL_S)
        return time.monotonic()
