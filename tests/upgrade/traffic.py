"""Continuous entries and exits against nodes that stop and restart.

Each node has a lane. Every request is retried until its own node or another responds, so the
responses determine which cars must be inside.
"""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Generator, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from typing import Any, Final

from tests.daemon.harness import Daemon, plate_numbers
from tests.net.lab import TIMEOUT_S
from tests.net.meanwhile import CAR_S, Caller, Workers
from tests.polling import until

PARKED_MAX: Final = 10
"""The number of cars that a lane keeps inside; beyond it, the oldest leaves."""


class Traffic(Workers):
    """Lanes that run until the `with` block ends."""

    def __init__(self, nodes: Sequence[Daemon], gate_count: int, prefix: str) -> None:
        self.answered = 0
        self.refusals: list[dict[str, Any]] = []
        """The denials."""
        self._controls = [node.control for node in nodes]
        self._gate_count = gate_count
        self._parked: list[deque[str]] = [deque() for _ in nodes]
        self._at_work = [threading.Lock() for _ in nodes]
        super().__init__(self._lane(number, prefix) for number in range(len(nodes)))

    def passed(self, more: int) -> None:
        """Wait until ``more`` further requests have completed."""
        wanted = self.answered + more
        until(
            lambda: self.have_failed or self.answered >= wanted,
            f"{more} more cars, {self.answered} so far",
            TIMEOUT_S,
        )

    @contextmanager
    def paused(self) -> Iterator[list[str]]:
        """Pause the lanes, with no request in flight, and yield the sorted plates inside."""
        with ExitStack() as locks:
            for lock in self._at_work:
                locks.enter_context(lock)
            yield sorted(plate for parked in self._parked for plate in parked)

    def _lane(self, lane: int, prefix: str) -> Generator[None, None, None]:
        with closing(Caller(self._controls, lane, [])) as caller:
            for car, plate in enumerate(plate_numbers(f"{prefix}{lane}X")):
                with self._at_work[lane]:
                    self._enter(caller, plate, 1 + car % self._gate_count, lane)
                yield
                time.sleep(CAR_S)
                if len(self._parked[lane]) > PARKED_MAX:
                    with self._at_work[lane]:
                        caller.ask("exit", self._parked[lane][0], 1 + (car + 1) % self._gate_count)
                        self._parked[lane].popleft()
                        self.answered += 1
                    yield
                    time.sleep(CAR_S)

    def _enter(self, caller: Caller, plate: str, gate: int, lane: int) -> None:
        decision = caller.ask("enter", plate, gate)
        if decision["decision"] == "admitted":
            self._parked[lane].append(plate)
        else:
            self.refusals.append(decision)
        self.answered += 1
