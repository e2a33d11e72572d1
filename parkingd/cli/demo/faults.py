"""The keys with which the visitor kills, freezes and isolates a node of the demo.

A key only queues its fault, because the dashboard must not wait. The thread that replays the cars
owns the daemons, and applies the queue between two cars. Every fault ends by itself.
"""

import queue
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from enum import Enum
from functools import partial
from math import ceil
from typing import Final, NamedTuple

from parkingd.cli.demo.lanes import RESTART_S, DemoLanes
from parkingd.cli.demo.local_cluster import Unexpected
from parkingd.cli.demo.nodes import NAMES
from parkingd.cli.top.ink import Line, Part, line

NEXT_KEY: Final = "n"

REFUSAL_S: Final = 3.0
"""How long the dashboard shows why a key had no effect."""


class DemoFault(Enum):
    """A fault, with its key and the word for a node that has it."""

    KILL = "x", "killed"
    FREEZE = "f", "frozen"
    ISOLATE = "i", "isolated"

    def __init__(self, key: str, word: str) -> None:
        self.key, self.word = key, word


class _Active(NamedTuple):
    fault: DemoFault
    ends_s: float


class Faults:
    """The faults that the visitor has asked for. A node has one at a time."""

    def __init__(self, lanes: DemoLanes, duration_s: float = RESTART_S) -> None:
        self._lanes = lanes
        self._duration_s = duration_s
        self._target = NAMES[-1]
        self._requests: queue.SimpleQueue[tuple[DemoFault, str]] = queue.SimpleQueue()
        self._active: dict[str, _Active] = {}
        self._refusal, self._refusal_ends_s = "", 0.0
        self.is_used = False
        """The visitor has caused a fault."""

    @property
    def keys(self) -> Mapping[str, Callable[[], None]]:
        """What each key does. Any thread may call these."""
        faults = {fault.key: partial(self._request, fault) for fault in DemoFault}
        return {NEXT_KEY: self._choose_next, **faults}

    def _choose_next(self) -> None:
        self._target = NAMES[(NAMES.index(self._target) + 1) % len(NAMES)]

    def _request(self, fault: DemoFault) -> None:
        self._requests.put((fault, self._target))

    def apply(self) -> None:
        """End the faults whose time is over, and perform the keys that were pressed."""
        for name, active in list(self._active.items()):
            if time.monotonic() >= active.ends_s:
                self._end(name)
        while not self._requests.empty():
            self._toggle(*self._requests.get())

    def end_all(self) -> None:
        """End every fault now."""
        for name in list(self._active):
            self._end(name)

    def _toggle(self, fault: DemoFault, name: str) -> None:
        """End this fault if the node has it. Otherwise begin it, in place of any other fault."""
        self.is_used = True
        if name in self._active and self._end(name) is fault:
            return
        alive = self._lanes.alive
        if name not in alive:
            self._refuse(f"{name} is down already")
        elif alive == [name] and fault is not DemoFault.ISOLATE:
            self._refuse("one node must run")
        else:
            self._begin(fault, name)

    def _refuse(self, reason: str) -> None:
        self._refusal, self._refusal_ends_s = reason, time.monotonic() + REFUSAL_S

    def _begin(self, fault: DemoFault, name: str) -> None:
        match fault:
            case DemoFault.KILL:
                self._lanes.kill(name)
            case DemoFault.FREEZE:
                self._lanes.freeze(name)
            case DemoFault.ISOLATE:
                self._isolate(name, ceil(self._duration_s))
        self._active[name] = _Active(fault, time.monotonic() + self._duration_s)

    def _end(self, name: str) -> DemoFault:
        fault = self._active.pop(name).fault
        match fault:
            case DemoFault.KILL:
                self._lanes.start_unsynced(name)
            case DemoFault.FREEZE:
                self._lanes.thaw(name)
            case DemoFault.ISOLATE:
                self._isolate(name, 0)
        return fault

    def _isolate(self, name: str, duration_s: int) -> None:
        with suppress(Unexpected):  # It was killed from outside, which ends an isolation too.
            self._lanes.call(name, "isolate", {"duration_s": duration_s})

    def picture(self) -> Line:
        """The line that shows the keys, the node that they apply to, and the active faults.
        Thread-safe."""
        parts: list[Part] = [("Faults: ", "title")]
        for fault in DemoFault:
            parts += [(fault.key, "strong"), (f" {fault.name.lower()} ", "dim")]
        parts += [(f" {self._target} ", "badge"), (f" {NEXT_KEY}", "strong"), (" next  ", "dim")]
        now_s = time.monotonic()
        notes = [
            f"{name} {active.fault.word} {max(0, ceil(active.ends_s - now_s))}s"
            for name, active in dict(self._active).items()
        ]
        text = self._refusal if now_s < self._refusal_ends_s else ", ".join(notes)
        return line(*parts, (text, "warn"))
