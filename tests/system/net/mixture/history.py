"""The history of one run, as its clients and its fault injector observed it.

Drivers log their requests and responses, and the injector logs its faults. Neither this module nor
`checker` knows how the daemons work.
"""

import threading
import time
from typing import Final, NamedTuple

FAULT: Final = "-"
"""Replaces the plate in lines about faults."""


class Line(NamedTuple):
    """One line of the history."""

    at_s: float
    about: str
    """A plate, or `FAULT`."""
    text: str

    def __str__(self) -> str:
        return f"{self.at_s:7.2f}  {self.about:8} {self.text}"


class Act(NamedTuple):
    """A car has entered or left, and a client has reported it."""

    at_s: float
    plate: str
    is_inside: bool
    """Whether the car is inside afterwards."""
    acknowledgers: frozenset[str]
    """The nodes that acknowledged it; empty if none did."""


class Rollback(NamedTuple):
    """The disk of a node was rolled back."""

    node: str
    since_s: float
    """The start of the period whose writes were lost."""
    until_s: float
    """The end of that period."""


class History:
    """The history of a run. It is written by many threads."""

    def __init__(self) -> None:
        self.acts: list[Act] = []
        self.set_back: list[Rollback] = []
        self.refusals: list[Line] = []
        """Valid requests that a node refused permanently."""
        self.lines: list[Line] = []
        self._lock = threading.Lock()
        self._began_s = time.monotonic()

    def now_s(self) -> float:
        """Seconds since the run began."""
        return time.monotonic() - self._began_s

    def say(self, about: str, text: str) -> Line:
        """Add a line to the history."""
        with self._lock:
            line = Line(self.now_s(), about, text)
            self.lines.append(line)
            return line

    def acted(self, plate: str, *, is_inside: bool, acknowledgers: frozenset[str]) -> None:
        """Record that a car has entered or left."""
        with self._lock:
            self.acts.append(Act(self.now_s(), plate, is_inside, acknowledgers))
        known = (
            f"known to {', '.join(sorted(acknowledgers))}" if acknowledgers else "perhaps on record"
        )
        self.say(plate, f"is {'inside' if is_inside else 'outside'}, {known}")

    def refused(self, plate: str, text: str) -> None:
        """Record that a node has refused a request permanently."""
        line = self.say(plate, text)
        with self._lock:
            self.refusals.append(line)

    def story_of(self, plate: str) -> list[Line]:
        """The lines about this car, and the faults at that time."""
        with self._lock:
            return [line for line in self.lines if line.about in (plate, FAULT)]
