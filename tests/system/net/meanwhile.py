"""Background work during a fault: polling the daemons, and sending cars.

Both use the control sockets from their own threads, because the in-process parkingd-ctl can run
only one command at a time.
"""

import os
import threading
import time
from collections import deque
from collections.abc import Generator, Iterable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from math import inf
from pathlib import Path
from typing import Any, Final, Self

from parkingd.client.control.client import ControlClient
from parkingd.client.errors import Error
from tests.support.harness import Daemon, plate_numbers
from tests.support.outcomes import outcome
from tests.support.polling import until
from tests.system.net.lab import Document

LOOK_S: Final = 0.05
"""The polling interval of a watch."""
CAR_S: Final = 0.02
"""The interval between the cars of a lane: about thirty per second."""
ASK_S: Final = 5.0
TRIES_MAX: Final = 20


class Worker:
    """A thread that runs the steps of a generator until it is stopped.

    An exception of a step is raised again by `end`.
    """

    def __init__(self, steps: Generator[None]) -> None:
        self._steps = steps
        self._is_over = threading.Event()
        self._error: BaseException | None = None
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    @property
    def has_failed(self) -> bool:
        """Whether the thread has exited by itself."""
        return self._error is not None

    def end(self) -> None:
        """Stop the thread after its current step."""
        self._is_over.set()
        self._thread.join()
        if self._error is not None:
            raise self._error

    def _run(self) -> None:
        try:
            with closing(self._steps):
                for _ in self._steps:
                    if self._is_over.is_set():
                        break
        except BaseException as error:  # noqa: BLE001 - raised again in the test's thread
            self._error = error


class Workers:
    """A group of workers that run until the `with` block ends."""

    def __init__(self, steps: Iterable[Generator[None]]) -> None:
        self._workers = [Worker(each) for each in steps]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with ExitStack() as ends:
            for worker in self._workers:
                ends.callback(worker.end)

    @property
    def have_failed(self) -> bool:
        """Whether any worker has failed; leaving the block raises its exception."""
        return any(worker.has_failed for worker in self._workers)


class Watch(Workers):
    """Polls a document of each daemon, to check for states that must never, or once, occur."""

    def __init__(self, daemons: Iterable[Daemon], verb: str) -> None:
        self.seen: list[Document] = []
        super().__init__(self._read(daemon, verb) for daemon in daemons)

    def items(self, key: str) -> set[Any]:
        """Every value of this field in any item of any daemon."""
        return {item[key] for document in self.seen for item in document["items"]}

    def _read(self, daemon: Daemon, verb: str) -> Generator[None]:
        with closing(daemon.client()) as client:
            while True:
                answer = client.call(verb, {})
                self.seen.append(answer)
                yield
                time.sleep(LOOK_S)


class Cars(Workers):
    """Cars that ask to enter at every gate in turn.

    Each daemon has a lane. If the daemon does not respond, the lane retries on the next one with
    the same request id, so the responses determine which cars must be inside.
    """

    def __init__(
        self, daemons: Sequence[Daemon], gate_count: int, prefix: str, parked_max: float = inf
    ) -> None:
        """``parked_max``: the cars that a lane keeps inside; beyond that, the oldest leaves."""
        self.refusals: list[Document] = []
        self.troubles: list[Error] = []
        self._answered = 0
        self._controls = [daemon.control for daemon in daemons]
        self._parked: list[deque[str]] = [deque() for _ in daemons]
        self._at_work = [threading.Lock() for _ in daemons]
        super().__init__(
            self._lane(lane, gate_count, prefix, parked_max) for lane in range(len(daemons))
        )

    def passed(self, more: int) -> None:
        """Wait until ``more`` further requests have completed."""
        wanted = self._answered + more
        until(lambda: self.have_failed or self._answered >= wanted, f"{more} more cars")

    def plates(self) -> list[str]:
        """The sorted plates inside. The lanes must be paused or have ended."""
        return sorted(plate for parked in self._parked for plate in parked)

    @contextmanager
    def paused(self) -> Iterator[list[str]]:
        """Pause the lanes, with no request in flight, and yield the `plates`."""
        with ExitStack() as locks:
            for lock in self._at_work:
                locks.enter_context(lock)
            yield self.plates()

    def _lane(self, lane: int, gate_count: int, prefix: str, parked_max: float) -> Generator[None]:
        parked, cars = self._parked[lane], enumerate(plate_numbers(f"{prefix}{lane}X"))
        car = 0
        with closing(Caller(self._controls, lane, self.troubles)) as caller:
            while True:
                with self._at_work[lane]:
                    if len(parked) > parked_max:
                        caller.ask("exit", parked.popleft(), 1 + (car + 1) % gate_count)
                    else:
                        car, plate = next(cars)
                        decision = caller.ask("enter", plate, 1 + car % gate_count)
                        if decision["decision"] == "admitted":
                            parked.append(plate)
                        else:
                            self.refusals.append(decision)
                    self._answered += 1
                yield
                time.sleep(CAR_S)


class Caller:
    """A client that fails over to the next daemon, and retries with the same request id."""

    def __init__(self, controls: Sequence[Path], first: int, troubles: list[Error]) -> None:
        """``first``: the index of the control socket to try first. ``troubles``: collects each
        failed attempt."""
        self._controls = [*controls[first:], *controls[:first]]
        self._troubles = troubles
        self._clients: dict[Path, ControlClient] = {}
        self._unreachable: set[Path] = set()

    def close(self) -> None:
        """Close all connections."""
        for client in self._clients.values():
            client.close()

    def ask(self, verb: str, plate: str, gate: int) -> Document:
        """Return the first response of any daemon."""
        args = {"plate": plate, "gate": gate, "request": os.urandom(16)}
        for attempt in range(TRIES_MAX):
            answer = self._try(self._controls[attempt % len(self._controls)], verb, args)
            if not isinstance(answer, Error):
                return answer
            self._troubles.append(answer)
            time.sleep(LOOK_S)
        raise AssertionError(f"nobody answers {verb} {plate}: {self._troubles[-3:]}")

    def _try(self, control: Path, verb: str, args: dict[str, Any]) -> Document | Error:
        """Send the request on the existing connection, or on a new one."""
        client = self._clients.get(control)
        if client is None:
            made = outcome(ControlClient.connect, control, ASK_S)
            if isinstance(made, Error):
                self._unreachable.add(control)
                return made
            client = self._clients[control] = made
        answer = outcome(client.call, verb, args)
        if isinstance(answer, Error):
            self._clients.pop(control).close()
        elif control in self._unreachable:
            # The first request to a starting daemon may spend its deadline in the socket's queue.
            # The manual tells clients to retry these denials.
            self._unreachable.remove(control)
            if answer.get("reason") in ("no_owner", "not_ready"):
                return Error(answer["reason"], "the daemon was starting", "")
        return answer
