"""A client for three lane computers (daemons) that fails over to a neighbour when one is down.

The demo and `replay_day.py` send their cars through it.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from parkingd.cli.demo.car_park_day import GATES, Movement
from parkingd.cli.demo.local_cluster import LocalCluster, Unexpected
from parkingd.client.control.client import CODE_DAEMON_STOPPED, ControlClient, Trouble
from parkingd.protocol.values.limits import IMPORT_ROWS_MAX

NAMES: Final = ("larry", "gary", "harry")

REQUEST_S_MAX: Final = 15.0
AGREE_S_MAX: Final = 60.0
"""The timeout for the nodes to agree. Connected nodes converge within a second, or within 5 s after
one was down. The rest is for a busy machine."""
COUNT_S_MAX: Final = 15.0
"""The default time for a node to reach an expected count."""
AGREE_WITHOUT_ONE_S_MAX: Final = 1.5
"""The time to reach an expected count while a node is dead. It is short, because the others may
lack events that only that node recorded."""
CONNECT_S_MAX: Final = 60.0


def flags_of(spaces: int) -> tuple[str, ...]:
    """The flags of the daemons: one car park, on loopback only."""
    lot = ("--spaces", str(spaces), "--gates", str(GATES))
    return (*lot, "--host", "127.0.0.1", "--no-mdns")


class PastMovement(NamedTuple):
    """A movement that happened ``ago_s`` seconds ago."""

    movement: Movement
    ago_s: float


class LaneComputers:
    """The three daemons, with a connection to each running one."""

    def __init__(self, cluster: LocalCluster) -> None:
        self._cluster = cluster
        self._clients: dict[str, ControlClient] = {}
        self.repeated = 0
        """The number of requests retried on a neighbour because their node died."""

    def start(self, *names: str) -> None:
        """Start these daemons, and wait until all three are connected and in sync."""
        self.start_unsynced(*names)
        wanted = [["members", len(NAMES), False], ["synced", 1, True]]
        for name in names:
            met = self.call(name, "wait", {"conditions": wanted}, CONNECT_S_MAX)["met"]
            if not met:
                raise Unexpected(
                    f"{name} has not synced with the others within {CONNECT_S_MAX:g} s"
                )

    def start_unsynced(self, *names: str) -> None:
        """Start these daemons, and wait only until their control sockets respond."""
        self._cluster.start(names)
        for name in names:
            client = ControlClient.connect(self._cluster.socket(name), REQUEST_S_MAX)
            if isinstance(client, Trouble):
                raise Unexpected(f"{name}: {client.reason}")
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
        answer = self._clients[name].call(verb, args, timeout_s)
        if isinstance(answer, Trouble):
            raise Unexpected(f"{name}: {verb}: {answer.code}: {answer.reason}")
        return answer

    def are_all_alive(self) -> bool:
        """Whether the first running daemon responds, and sees all three as alive."""
        status = self._clients[self.running[0]].call("status", {})
        return not isinstance(status, Trouble) and status["members"]["alive"] == len(NAMES)

    living, ask = running, call  # The names in the `replay_day.py` of 0.2.0.

    def import_cars(self, movements: Sequence[Movement]) -> None:
        """Import the cars that are inside at the start. Raises Unexpected if one is refused."""
        rows = [
            [line, movement.plate, movement.gate, None, movement.request]
            for line, movement in enumerate(movements, 1)
        ]
        accepted = self.call(NAMES[0], "import_rows", {"rows": rows})["accepted"]
        if accepted != len(rows):
            raise Unexpected(f"{accepted} of {len(rows)} cars were imported")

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
            accepted = self.call(NAMES[0], "import_rows", {"rows": piece})["accepted"]
            if accepted != len(piece):
                raise Unexpected(f"{accepted} of {len(piece)} movements were imported")

    def record(self, movements: Sequence[Movement], victim: str | None = None) -> None:
        """Record each movement at its lane, and wait for every acknowledgement.

        ``victim`` is killed after all requests are sent and before any response is read.
        """
        in_flight: dict[str, dict[int, Movement]] = {name: {} for name in self.running}
        for movement in movements:
            name = self._responsible(movement)
            in_flight[name][self._send(name, movement)] = movement
        if victim is not None:
            self._cluster.kill(victim)
        unanswered: list[Movement] = []
        for name, sent in in_flight.items():
            unanswered += self._receive(name, sent, may_die=name == victim)
        if victim is not None:
            self._clients.pop(victim).close()
        if unanswered:
            self.repeated += len(unanswered)
            self.record(unanswered)

    def move(self, movement: Movement) -> dict[str, Any]:
        """Send one car to its lane's node, as a barrier would. Returns the Decision or the Exit."""
        args = {"plate": movement.plate, "gate": movement.gate, "request": movement.request}
        verb = "enter" if movement.enters else "exit"
        return self.call(self._responsible(movement), verb, args)

    def _responsible(self, movement: Movement) -> str:
        """The node of the movement's lane, or the next running one."""
        lanes = (*NAMES[movement.lane :], *NAMES[: movement.lane])
        return next(name for name in lanes if name in self._clients)

    def _send(self, name: str, movement: Movement) -> int:
        args = {"plate": movement.plate, "gate": movement.gate, "request": movement.request}
        verb = "track" if movement.enters else "exit"
        return self._clients[name].send(verb, args, REQUEST_S_MAX)

    def _receive(self, name: str, sent: dict[int, Movement], *, may_die: bool) -> list[Movement]:
        """Read all responses. Returns the movements left unacknowledged because the node died."""
        until_s = time.monotonic() + REQUEST_S_MAX
        while sent:
            reply = self._clients[name].receive(until_s)
            if not isinstance(reply, Trouble):
                del sent[reply.id]
            elif may_die and reply.code == CODE_DAEMON_STOPPED:
                break
            else:
                raise Unexpected(f"{name}: {reply.code}: {reply.reason}")
        return list(sent.values())

    def lot(self, expected: int, timeout_s: float = COUNT_S_MAX) -> dict[str, Any]:
        """The lot, once all running nodes report the same count. Each node gets ``timeout_s`` to
        reach ``expected``. While a node is dead the count may differ from ``expected``, because
        that node may have saved events that it never replicated.
        """
        condition = {"conditions": [["inside", expected, False]]}
        until_s = time.monotonic() + AGREE_S_MAX
        all_running = len(self.running) == len(NAMES)
        wait_s = timeout_s if all_running else min(timeout_s, AGREE_WITHOUT_ONE_S_MAX)
        while True:
            for name in self.running:
                self.call(name, "wait", condition, wait_s)
            lots = {name: self.call(name, "lot", {}) for name in self.running}
            counts = {name: lot["inside"] for name, lot in lots.items()}
            # A node may reach the expected count only briefly: the exit from one lane has arrived,
            # but the entry from another has not.
            if len(set(counts.values())) == 1:
                break
            if time.monotonic() >= until_s:
                summary = ", ".join(f"{name} {count}" for name, count in counts.items())
                raise Unexpected(f"the nodes do not agree how many cars are inside: {summary}")
        return lots[self.running[0]]

    def check_cars(self, plates: set[str]) -> None:
        """Check that every node lists exactly these cars, each once."""
        for name in NAMES:
            listed = [item["plate"] for item in self.call(name, "vehicles", {})["items"]]
            lost, extra = plates.difference(listed), set(listed).difference(plates)
            twice = len(listed) - len(set(listed))
            if lost or extra or twice:
                raise Unexpected(
                    f"{name} has lost {len(lost)} cars, lists {len(extra)} that are not inside"
                    f" and {twice} twice"
                )

    def root(self) -> str:
        """The state checksum of all replicas. Raises Unexpected if they do not converge."""
        until_s = time.monotonic() + AGREE_S_MAX
        while True:
            digest = self.call(NAMES[0], "digest", {})
            groups = digest["items"]
            if len(groups) == 1 and sorted(groups[0]["nodes"]) == sorted(NAMES):
                return str(groups[0]["root"])
            if time.monotonic() >= until_s:
                summary = ", ".join(f"{each['root'][:8]} on {each['nodes']}" for each in groups)
                raise Unexpected(f"the replicas are not identical: {summary}")
