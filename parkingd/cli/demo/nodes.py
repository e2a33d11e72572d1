"""Starts and kills the three daemons of the demo, and keeps a connection to each."""

import time
from collections.abc import Sequence
from functools import partial
from typing import Any, Final, NamedTuple

from parkingd.cli.demo.car_park_day import GATES, Movement
from parkingd.cli.demo.local_cluster import LocalCluster, Unexpected
from parkingd.client.answers import Digest, ImportResult, Status, Wait
from parkingd.client.control.client import ControlClient
from parkingd.client.errors import Error
from parkingd.client.records import answer_to
from parkingd.protocol.values.limits import IMPORT_ROWS_MAX

NAMES: Final = ("larry", "gary", "harry")

REQUEST_S_MAX: Final = 15.0
AGREE_S_MAX: Final = 60.0
"""The timeout for the nodes to agree. Connected nodes converge within a second, or within 5 s after
one was down. The rest is for a busy machine."""
CONNECT_S_MAX: Final = 60.0


def flags_of(spaces: int) -> tuple[str, ...]:
    """The flags of the daemons: one car park, on loopback only."""
    lot = ("--spaces", str(spaces), "--gates", str(GATES))
    return (*lot, "--host", "127.0.0.1", "--no-mdns")


class PastMovement(NamedTuple):
    """A movement that happened ``ago_s`` seconds ago."""

    movement: Movement
    ago_s: float


class Nodes:
    """The three daemons, with a connection to each running one."""

    def __init__(self, cluster: LocalCluster) -> None:
        self._cluster = cluster
        self._clients: dict[str, ControlClient] = {}

    def start(self, *names: str) -> None:
        """Start these daemons, and wait until all three are connected and in sync."""
        self.start_unsynced(*names)
        wanted = [["members", len(NAMES), False], ["synced", 1, True]]
        for name in names:
            ask = partial(self.call, name, timeout_s=CONNECT_S_MAX)
            if not answer_to(Wait, ask, "wait", {"conditions": wanted}).met:
                raise Unexpected(
                    f"{name} has not synced with the others within {CONNECT_S_MAX:g} s"
                )

    def start_unsynced(self, *names: str) -> None:
        """Start these daemons, and wait only until their control sockets respond."""
        self._cluster.start(names)
        for name in names:
            try:
                client = ControlClient.connect(self._cluster.socket(name), REQUEST_S_MAX)
            except Error as error:
                raise Unexpected(f"{name}: {error.reason}") from None
            self._clients[name] = client

    def kill(self, name: str) -> None:
        """Kill the daemon with SIGKILL."""
        self._cluster.kill(name)
        self._clients.pop(name).close()

    def close(self) -> None:
        """Close the connections; the daemons keep running."""
        for client in self._clients.values():
            client.close()

    @property
    def running(self) -> list[str]:
        """The names of the running daemons, in the order of `NAMES`."""
        return [name for name in NAMES if name in self._clients]

    def call(
        self, name: str, verb: str, args: dict[str, Any], timeout_s: float = REQUEST_S_MAX
    ) -> dict[str, Any]:
        """Send one request to one node. Raises Unexpected if it fails."""
        try:
            return self._clients[name].call(verb, args, timeout_s)
        except Error as error:
            raise Unexpected(f"{name}: {verb}: {error.code}: {error.reason}") from None

    def are_all_alive(self) -> bool:
        """Whether the first running daemon responds, and sees all three as alive."""
        try:
            status = answer_to(Status, self._clients[self.running[0]].call, "status")
        except Error:
            return False
        return status.members["alive"] == len(NAMES)

    def import_past(self, movements: Sequence[PastMovement], now_ms: int) -> None:
        """Import the movements before the start. Raises Unexpected if one is refused."""
        rows: list[list[object]] = []
        for line, (movement, ago_s) in enumerate(movements, 1):
            at_ms = now_ms - round(ago_s * 1_000)
            times = (
                (at_ms, movement.request) if movement.enters else (None, movement.request, at_ms)
            )
            rows.append([line, movement.plate, movement.gate, *times])
        for start in range(0, len(rows), IMPORT_ROWS_MAX):
            piece = rows[start : start + IMPORT_ROWS_MAX]
            ask = partial(self.call, NAMES[0])
            accepted = answer_to(ImportResult, ask, "import_rows", {"rows": piece}).accepted
            if accepted != len(piece):
                raise Unexpected(f"{accepted} of {len(piece)} movements were imported")

    def root(self) -> str:
        """The state checksum of all replicas. Raises Unexpected if they do not converge."""
        until_s = time.monotonic() + AGREE_S_MAX
        while True:
            groups = answer_to(Digest, partial(self.call, NAMES[0]), "digest").items
            if len(groups) == 1 and sorted(groups[0].nodes) == sorted(NAMES):
                return groups[0].root
            if time.monotonic() >= until_s:
                summary = ", ".join(f"{each.root[:8]} on {list(each.nodes)}" for each in groups)
                raise Unexpected(f"the replicas are not identical: {summary}")
