"""Clients that record cars as docs/programs/scripts.md recommends.

A request is retried with its id, on any node, until a node has decided. So the real position of a
car is always known; only whether it was recorded may be uncertain.
"""

import random
import threading
import time
from collections.abc import Callable, Generator, Mapping
from contextlib import closing
from pathlib import Path
from typing import Any, Final

from parkingd.client.control.client import ControlClient
from parkingd.client.errors import Error
from tests.support.outcomes import outcome
from tests.system.net.meanwhile import Workers
from tests.system.net.mixture.history import History

Document = dict[str, Any]
Fence = tuple[int, str, str]

LANES: Final = 6
CARS: Final = 10
"""Of each lane."""
GAP_S: Final = 3.0
"""The minimum time between two moves of one car. Concurrent events that are closer together are
ordered by their timestamps."""
ANSWERS_S: Final = (1.0, 2.0, 6.0)
"""The timeout of one attempt."""
UNDECIDED: Final = frozenset({"no_owner"})
"""Denial reasons which mean that no node has decided."""
FINAL: Final = frozenset({"usage", "not_permitted", "request_reused", "unknown_gate"})
"""Errors that a retry cannot fix. No request of these drivers should get one."""


class Barriers:
    """The barriers of all gates. Each rejects a fencing token below the greatest it has seen."""

    def __init__(self) -> None:
        self._seen: dict[int, Fence] = {}
        self._lock = threading.Lock()

    def refuses(self, gate: int, fence: Fence) -> Fence | None:
        """The greater token that this barrier has seen, or None if it opens."""
        with self._lock:
            seen = self._seen.get(gate)
            if seen is not None and fence < seen:
                return seen
            self._seen[gate] = fence
            return None


class Drivers(Workers):
    """All lanes. They run until the `with` block ends.

    ``controls``: the control socket of each node, by name. After `stop`, each lane finishes its
    current request.
    """

    def __init__(
        self, seed: int, controls: Mapping[str, Path], gates: int, history: History
    ) -> None:
        self._controls = controls
        self._gates = gates
        self._history = history
        self._barriers = Barriers()
        self._stopped = threading.Event()
        self._give_up_s = float("inf")
        self._ended: set[int] = set()
        """Lanes with no request in flight."""
        super().__init__(
            self._lane(lane, random.Random(f"{seed}/lane {lane}")) for lane in range(LANES)
        )

    def stop(self, timeout_s: float) -> bool:
        """Start no new requests, and return whether all pending ones completed in time."""
        self._give_up_s = time.monotonic() + timeout_s
        self._stopped.set()
        while len(self._ended) < LANES and not self.have_failed:
            time.sleep(0.05)
        return time.monotonic() < self._give_up_s

    def _lane(self, lane: int, rng: random.Random) -> Generator[None]:
        is_inside = {f"L{lane}CAR{number}": False for number in range(CARS)}
        free_s = dict.fromkeys(is_inside, 0.0)
        with closing(Client(self._controls, rng, self._history)) as client:
            while not self._stopped.is_set():
                due = [plate for plate, at_s in free_s.items() if at_s <= time.monotonic()]
                if due:
                    plate = rng.choice(due)
                    act = self._leave if is_inside[plate] else self._come
                    is_inside[plate] = act(client, plate, rng)
                    free_s[plate] = time.monotonic() + GAP_S
                yield
                time.sleep(rng.uniform(0.02, 0.2))
        self._ended.add(lane)
        while True:
            yield
            time.sleep(0.05)

    def _come(self, client: Client, plate: str, rng: random.Random) -> bool:
        """Whether the car is inside afterwards."""
        args = {"plate": plate, "gate": rng.randrange(1, self._gates + 1)}
        if rng.random() < 0.5:
            answer = client.insist("track", args, self._is_over)
            self._history.acted(plate, is_inside=True, acknowledgers=acknowledgers(answer))
            return True
        args["request"] = rng.randbytes(16)
        while True:
            answer = client.insist("enter", args, self._is_over)
            if answer is None or answer["decision"] != "admitted":
                # The car turns round. An attempt without a response may have been recorded.
                self._history.acted(plate, is_inside=False, acknowledgers=frozenset())
                return False
            epoch, score, owner = answer["fence"]
            seen = self._barriers.refuses(args["gate"], (epoch, score, owner))
            if seen is None:
                self._history.acted(plate, is_inside=True, acknowledgers=acknowledgers(answer))
                return True
            self._history.say(plate, f"the barrier refuses {answer['fence']}, it has seen {seen}")
            args["seen"] = [seen[0], int(seen[1], 16), seen[2]]
            time.sleep(0.05)

    def _leave(self, client: Client, plate: str, rng: random.Random) -> bool:
        args = {"plate": plate, "gate": rng.randrange(1, self._gates + 1)}
        answer = client.insist("exit", args, self._is_over)
        self._history.acted(plate, is_inside=False, acknowledgers=acknowledgers(answer))
        return False

    def _is_over(self) -> bool:
        return time.monotonic() > self._give_up_s


def acknowledgers(answer: Document | None) -> frozenset[str]:
    """The nodes that have stored this event, according to the response."""
    if answer is None:
        return frozenset()
    return frozenset(str(answer[key]) for key in ("node", "owner") if answer.get(key))


class Client:
    """Tries the nodes in turn. Some connections are reused, and some serve one request."""

    def __init__(self, controls: Mapping[str, Path], rng: random.Random, history: History) -> None:
        self._controls = controls
        self._dice = rng
        self._history = history
        self._kept: dict[str, ControlClient] = {}

    def close(self) -> None:
        """Close all connections."""
        for client in self._kept.values():
            client.close()

    def insist(self, verb: str, args: Document, is_over: Callable[[], bool]) -> Document | None:
        """Retry until a node decides, and return its response; None if ``is_over`` first."""
        plate, args = args["plate"], {"request": self._dice.randbytes(16), **args}
        node = self._dice.choice(sorted(self._controls))
        while not is_over():
            timeout_s = self._dice.choice(ANSWERS_S)
            answer = self._ask(node, verb, args, timeout_s)
            what = f"{verb} at gate {args['gate']}, asked at {node}:"
            if isinstance(answer, Error):
                if answer.code in FINAL:
                    self._history.refused(plate, f"{what} {answer.code}, {answer.reason}")
                    return None
                self._history.say(plate, f"{what} {answer.code}")
            else:
                said = answer.get("reason") or answer.get("dot")
                self._history.say(plate, f"{what} {answer.get('decision', 'recorded')}, {said}")
                if answer.get("reason") not in UNDECIDED:
                    return answer
            time.sleep(self._dice.uniform(0.05, 0.5))
            if self._dice.random() < 0.7:
                node = self._dice.choice(sorted(self._controls))
        return None

    def _ask(self, node: str, verb: str, args: Document, timeout_s: float) -> Document | Error:
        client = self._kept.pop(node, None)
        if client is None:
            made = outcome(ControlClient.connect, self._controls[node], timeout_s)
            if isinstance(made, Error):
                return made
            client = made
        answer = outcome(client.call, verb, args, timeout_s)
        if isinstance(answer, Error) or self._dice.random() < 0.3:
            client.close()
        else:
            self._kept[node] = client
        return answer
