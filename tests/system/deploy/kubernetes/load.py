"""Traffic at the gates while pods come and go, which tracks the cars that must be inside.

A lane uses the control socket of one pod, as ``kubectl exec ... parkingd-ctl`` would, and fails
over to another pod when that one is gone. Unanswered requests are retried with the same request id.
"""

import contextlib
import itertools
import random
import string
import threading
import time
from pathlib import Path
from typing import Any, Final

from parkingd.client.control.client import ControlClient
from parkingd.client.errors import Error
from tests.support.polling import until
from tests.system.deploy.kubernetes.api import POLL_S

GATES: Final = (1, 2, 3, 4)
PAUSE_S: Final = 0.3
ANSWER_S: Final = 3.0
INSIDE_MAX: Final = 10
"""The number of cars that a lane keeps inside; beyond it, the oldest leaves."""
SETTLE_S: Final = 120.0


def pods() -> dict[str, Path]:
    """The control socket of each running pod, seen through its process."""
    found = {}
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            words = (process / "cmdline").read_bytes().split(b"\0")
            if len(words) > 1 and words[1].endswith(b"/parkingd"):
                for socket in process.glob("root/run/parkingd/*/*.ctl"):
                    found[socket.stem] = socket
    return found


def ask(pod: str, verb: str) -> dict[str, Any]:
    """Send a request to one pod. Raises OSError when it does not respond."""
    try:
        with contextlib.closing(ControlClient.connect(pods()[pod], ANSWER_S)) as client:
            return client.call(verb, {}, 10.0)
    except (KeyError, Error) as error:
        raise ConnectionError(f"{pod}: {error}") from None


class PodLanes:
    """Four lanes, one at each gate."""

    def __init__(self) -> None:
        self._drives = threading.Event()
        self._resting = threading.Barrier(len(GATES) + 1)
        self._inside: dict[int, list[str]] = {gate: [] for gate in GATES}
        self.let_in = 0
        self.longest_s = 0.0
        for gate in GATES:
            threading.Thread(target=self._lane, args=(gate,), daemon=True).start()
        self._resting.wait()

    def resume(self) -> None:
        """Resume the traffic."""
        self.longest_s = 0.0
        self._drives.set()

    def rest(self) -> None:
        """Pause the traffic until `resume`, after the requests in flight have completed."""
        self._drives.clear()
        self._resting.wait()

    @property
    def inside(self) -> set[str]:
        """Every car that was let in and has not left."""
        return set(itertools.chain.from_iterable(self._inside.values()))

    def _lane(self, gate: int) -> None:
        client: ControlClient | None = None
        mine = self._inside[gate]
        while True:
            if not self._drives.is_set():
                self._resting.wait()
                self._drives.wait()
            # At a gate with a camera, similar plates in quick succession count as one car.
            plate = "".join(random.choices(string.ascii_uppercase, k=12))
            client = self._ask(client, "enter", plate, gate)
            mine.append(plate)
            self.let_in += 1
            if len(mine) > INSIDE_MAX:
                client = self._ask(client, "exit", mine[0], gate)
                del mine[0]
            time.sleep(PAUSE_S)

    def _ask(self, client: ControlClient | None, verb: str, plate: str, gate: int) -> ControlClient:
        """Retry until the request succeeds, and return the client that was used."""
        args = {"plate": plate, "gate": gate, "request": random.randbytes(16)}
        began_s = time.monotonic()
        while True:
            if client is None:
                client = _connect()
                continue
            try:
                said = client.call(verb, args, ANSWER_S)
            except Error:
                client.close()
                client = None
                continue
            if verb == "exit" or said["decision"] == "admitted":
                self.longest_s = max(self.longest_s, time.monotonic() - began_s)
                return client
            time.sleep(0.05)


def _connect() -> ControlClient | None:
    for socket in random.sample(list(found := pods()), len(found)):
        with contextlib.suppress(Error):
            return ControlClient.connect(found[socket], ANSWER_S)
    time.sleep(0.1)
    return None


def wait_for_one_record(names: list[str], inside: set[str]) -> None:
    """Wait until these pods see each other and hold the same record, with these cars inside."""
    seen: dict[str, object] = {}

    def is_one() -> bool:
        checksums = set()
        for name in names:
            try:
                status, plates = ask(name, "status"), _plates(name)
            except OSError as error:
                seen[name] = error
                return False
            seen[name] = (status["members"], sorted(inside - set(plates))[:5], status["root"])
            if status["members"]["alive"] != len(names) or not inside <= set(plates):
                return False
            assert len(plates) == len(set(plates)), f"{name}: a car is inside twice"
            checksums.add(status["root"])
        return len(checksums) == 1

    try:
        until(is_one, "one record with every car", SETTLE_S, pause_s_max=POLL_S)
    except AssertionError as error:
        raise AssertionError(f"{error}: {seen}") from None


def _plates(pod: str) -> list[str]:
    return [item["plate"] for item in ask(pod, "vehicles")["items"]]
