"""Tells a frozen node from a slow answer.

No time limit can do that: a healthy node waits up to 3 s for the frozen owner of a gate, and a long
poll is silent by design. So while a request waits, a thread asks the node ``OPTIONS`` on a second
connection. That needs no token and no disk, and a proxy passes it on.
"""

import math
import threading
import time
from collections.abc import Callable
from contextlib import closing, suppress
from http import HTTPStatus
from typing import Final

import h11

from parkingd.client.control.remote.link import HttpLink

SILENT_S: Final = 0.75
"""A node that has been silent for this long is probed. If halved, a long poll costs twice as many
probes. If doubled, a car at a frozen node waits that much longer."""

ANSWER_S: Final = 1.0
"""The time that a node has for a probe, including a new connection."""


class NodeProbe:
    """Watches one node for all connections to it. Thread-safe."""

    def __init__(self, dial: Callable[[float], HttpLink]) -> None:
        self._dial = dial
        self._running = threading.Lock()
        self._needed_s = self._failed_s = -math.inf

    def has_failed(self, silent_since_s: float) -> bool:
        """Whether a probe has failed since this monotonic time. It never blocks: the caller asks
        again and again, and the probes continue for as long as it does."""
        now_s = time.monotonic()
        if self._failed_s > silent_since_s:
            return True
        if now_s - silent_since_s >= SILENT_S:
            self._needed_s = now_s
            if self._running.acquire(blocking=False):
                threading.Thread(target=self._run, name="parkingd probe", daemon=True).start()
        return False

    def _run(self) -> None:
        try:
            while self._is_needed():
                self._probe_on_new_link()
        except OSError:
            self._failed_s = time.monotonic()
        finally:
            self._running.release()

    def _is_needed(self) -> bool:
        return time.monotonic() - self._needed_s < SILENT_S / 2

    def _probe_on_new_link(self) -> None:
        """Probe for as long as the link lasts. Raises OSError if the node does not answer."""
        until_s = time.monotonic() + ANSWER_S
        with closing(self._dial(ANSWER_S)) as link:
            _ask(link, until_s)
            time.sleep(SILENT_S)
            with suppress(ConnectionError):  # A server may close an idle connection at any time.
                while self._is_needed() and link.is_idle:
                    _ask(link, time.monotonic() + ANSWER_S)
                    time.sleep(SILENT_S)


def _ask(link: HttpLink, until_s: float) -> None:
    """Send one probe, and read its response. Raises OSError."""
    link.send("OPTIONS", "/v1/lot", until_s - time.monotonic())
    while (left_s := until_s - time.monotonic()) > 0:
        for event in link.receive(left_s):
            if isinstance(event, h11.EndOfMessage):
                return
            if isinstance(event, h11.Response) and event.status_code >= HTTPStatus.BAD_GATEWAY:
                raise ConnectionRefusedError  # A proxy reports that it cannot reach the node.
    raise TimeoutError
