"""A client for three lane computers (daemons) that fails over to a neighbour when one is down.

`replay_day.py` sends its cars through it.
"""

import time
from collections.abc import Sequence
from typing import Any, Final

from parkingd.cli.demo.car_park_day import Movement
from parkingd.cli.demo.nodes import AGREE_S_MAX, NAMES, REQUEST_S_MAX, Nodes
from parkingd.client.control.codes import CODE_DAEMON_STOPPED
from parkingd.client.errors import Error
from parkingd.testing import LocalCluster, Unexpected

COUNT_S_MAX: Final = 15.0
"""The default time for a node to reach an expected count."""
AGREE_WITHOUT_ONE_S_MAX: Final = 1.5
"""The time to reach an expected count while a node is dead. It is short, because the others may
lack events that only that node recorded."""


class LaneComputers(Nodes):
    """The three daemons of the demo, each as the computer of one lane."""

    def __init__(self, cluster: LocalCluster) -> None:
        super().__init__(cluster)
        self.repeated = 0
        """The number of requests retried on a neighbour because their node died."""

    def import_cars(self, movements: Sequence[Movement]) -> None:
        """Import the cars that are inside at the start. Raises Unexpected if one is refused."""
        rows = [
            [line, movement.plate, movement.gate, None, movement.request]
            for line, movement in enumerate(movements, 1)
        ]
        accepted = self.call(NAMES[0], "import_rows", {"rows": rows})["accepted"]
        if accepted != len(rows):
            raise Unexpected(f"{accepted} of {len(rows)} cars were imported")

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
            try:
                del sent[self._clients[name].receive(until_s).id]
            except Error as error:
                if may_die and error.code == CODE_DAEMON_STOPPED:
                    break
                raise Unexpected(f"{name}: {error.code}: {error.reason}") from None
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
