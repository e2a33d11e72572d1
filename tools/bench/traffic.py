"""Background arrivals and lookups: one thread per node, with one request at a time."""

import time
from collections import Counter
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from random import Random
from threading import Event
from typing import Final

from parkingd.client.control.codes import CODE_DAEMON_STOPPED, CODE_NO_DAEMON
from parkingd.client.errors import Error
from tests.support.outcomes import outcome
from tools.bench.cars import Row
from tools.bench.gates import arrival
from tools.bench.processes import Node

REQUEST_S: Final = 5.0
"""The default timeout of `parkingd-ctl`."""

PAUSE_S: Final = 0.005
"""The pause between two requests, so that the threads do not starve the daemons of CPU."""


GONE: Final = (CODE_NO_DAEMON, CODE_DAEMON_STOPPED)


class LatencyProbe:
    """The requests to one node, and their latencies."""

    def __init__(self, node: Node, gates: Sequence[int], rows: Iterator[Row], seed: int) -> None:
        self.node = node
        self.gates = gates
        self.lookups_s: list[float] = []
        self.enters_s: list[float] = []
        self.refused: Counter[str] = Counter()
        """Replies other than *admitted*, by reason."""
        self._client = node.connect()
        self._rows = rows
        self._rng = Random(seed)

    def run(self, stop: Event) -> None:
        """Send requests until ``stop`` is set or the daemon is gone."""
        while not stop.is_set():
            begun = time.monotonic()
            answer = outcome(self._client.call, "lot", {}, REQUEST_S)
            self.lookups_s.append(time.monotonic() - begun)
            if isinstance(answer, Error):
                self.refused[f"lot: {answer.code}"] += 1
                if answer.code in GONE:
                    return
            gate = self._rng.choice(self.gates)
            begun = time.monotonic()
            answer = outcome(self._client.call, "enter", arrival(next(self._rows), gate), REQUEST_S)
            self.enters_s.append(time.monotonic() - begun)
            if isinstance(answer, Error):
                self.refused[answer.code] += 1
                if answer.code in GONE:
                    return
            elif answer["decision"] != "admitted":
                self.refused[answer["reason"]] += 1
            stop.wait(PAUSE_S)


@contextmanager
def under_way(*traffic: LatencyProbe) -> Iterator[None]:
    """Run the traffic during the context, and wait for the last replies at its end."""
    stop = Event()
    with ThreadPoolExecutor(max_workers=len(traffic)) as pool:
        runs = [pool.submit(each.run, stop) for each in traffic]
        try:
            yield
        finally:
            stop.set()
        for run in runs:
            run.result()
