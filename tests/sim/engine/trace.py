"""A human-readable trace of a run, in fixed columns.

A run keeps no trace by default. A failed run is replayed from its seed with tracing on. Each line
has the virtual time in seconds, the node, a one-word kind and a description.
"""

from typing import NamedTuple

from parkingd.core.events.kinds import Correction, Enter, Event, Exit, Removal, Seal
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import DOT_ORIGIN, DOT_SEQ

ALWAYS_SHOWN = frozenset(
    {"cut", "healed", "crash", "start", "over", "stop", "pause", "disk", "clock", "fail"}
)
"""The kinds of lines that are relevant to every failure."""


class Line(NamedTuple):
    """One line of the trace."""

    time_ms: int
    node: str
    word: str
    text: str

    def __str__(self) -> str:
        """Format the line in fixed columns."""
        return f"{self.time_ms / 1000:9.3f}  {self.node:<6} {self.word:<8} {self.text}"


class Trace:
    """All lines of one run, in order."""

    def __init__(self) -> None:
        self.lines: list[Line] = []

    def add(self, time_ms: int, node: str, word: str, text: str) -> None:
        """Append one line."""
        self.lines.append(Line(time_ms, node, word, text))

    def about(self, subjects: tuple[str, ...], *, tail: int = 30) -> list[str]:
        """The lines that name a subject or have a kind in `ALWAYS_SHOWN`, and the last ``tail``
        lines."""
        start = max(0, len(self.lines) - tail)
        return [
            str(line)
            for index, line in enumerate(self.lines)
            if index >= start
            or line.word in ALWAYS_SHOWN
            or any(subject in line.text for subject in subjects)
        ]


def short(replica: int) -> str:
    """The last digits of a replica id, enough to identify it within a run."""
    return f"{replica:016x}"[-4:]


def dot_text(dot: tuple[int, int]) -> str:
    """A dot as it appears in every line of the trace."""
    return f"{short(dot[DOT_ORIGIN])}.{dot[DOT_SEQ]}"


def event_text(event: Event) -> str:
    """One event on one line."""
    head = (
        f"{dot_text((event.origin, event.seq))} t={physical_ms(event.time)}+{event.time & 0xFFFF}"
    )
    body = event.body
    match body:
        case Enter():
            cause = body.cause.hex()[:8] if body.cause else "own"
            rest = f"{body.plate} cause={cause} flags={body.flags}"
        case Exit():
            causes = ",".join(cause.hex()[:8] for cause in body.causes)
            rest = f"{body.plate} causes=[{causes}]"
        case Removal():
            rest = body.plate
        case Correction():
            rest = f"{body.old_plate}->{body.plate} cause={body.cause.hex()[:8]}"
        case Seal():
            rest = f"{short(body.replica)} upto={body.upto} {body.intervals}"
        case _:
            rest = str(body)
    covers = ",".join(dot_text(dot) for dot in getattr(body, "covers", ()))
    return f"{type(body).__name__.lower()} {head} {rest}" + (
        f" covers=[{covers}]" if covers else ""
    )
