"""The part of `answers` that `enter`, `exit` and `where` need, and the bases of all answers.

A lane's script starts these commands for each car, so they load no other class.
"""

from collections.abc import Iterator
from datetime import datetime
from typing import Literal

from parkingd.client.records import Record

Dot = tuple[str, int]
"""The id of an event: a replica and a sequence number."""

Fence = tuple[int, str, str]
"""Epoch, score and owner. Of two fences of one gate, the greater is the later one."""


class Answer(Record):
    """The fields that every answer has."""

    node: str
    """The node that answered."""
    at: datetime
    """The time of the answer."""


class ListAnswer[T](Answer):
    """An answer with a list of ``items``. It supports iteration, `len` and indexing."""

    items: tuple[T, ...]

    def __iter__(self) -> Iterator[T]:
        return iter(self.items)

    def __len__(self) -> int:
        return len(self.items)

    def __getitem__(self, place: int) -> T:
        return self.items[place]


# --- generated from parkingd.carpark.api.outcomes by python -m tools.docs: do not edit


type DecisionWord = Literal[
    "admitted",
    "denied",
]


type DecisionReason = Literal[
    "ok",
    "full",
    "no_rights",
    "already_inside",
    "gate_closed",
    "plate_denied",
    "passage_ended",
    "unknown_plate",
    "permit_in_use",
    "group_full",
    "draining",
    "invalid_plate",
    "unknown_gate",
    "no_owner",
    "not_ready",
]


class Decision(Answer):
    """The decision of a gate's owner about a car, or the reason why no owner decided. It is true if
    the car was admitted."""

    decision: DecisionWord
    reason: DecisionReason
    plate: str
    gate: int
    epoch: int | None
    owner: str | None
    free: int | None
    fence: Fence | None = None
    warnings: tuple[str, ...] = ()
    hint: str = ""
    group: str = ""
    request: str | None = None
    barrier: str | None = None

    def __bool__(self) -> bool:
        return self.decision == "admitted"


class Exit(Answer):
    """A car was recorded as gone."""

    plate: str
    gate: int
    matched: str
    stay_s: float | None
    dot: Dot
    warnings: tuple[str, ...] = ()
    barrier: str | None = None


class Stay(Record):
    """A car that is inside."""

    plate: str
    since: datetime
    gate: int
    entered_at_node: str
    dot: Dot
    conflict: bool
    text: str | None = None
    settle: str | None = None
    probably_gone: bool | None = None


class VehicleList(ListAnswer[Stay]):
    """All cars that are inside, one item per stay."""

    items: tuple[Stay, ...]
    warnings: tuple[str, ...] = ()


class Vehicle(ListAnswer[Stay]):
    """The stays of one plate. It is true if the car is inside."""

    plate: str
    inside: bool
    items: tuple[Stay, ...]
    warnings: tuple[str, ...] = ()

    def __bool__(self) -> bool:
        return self.inside


class UnmatchedExit(Record):
    """An exit that matched no car, and the cars inside with similar plates."""

    plate: str
    time: datetime
    gate: int
    node: str
    dot: Dot
    alike: tuple[Stay, ...]


class UnmatchedList(ListAnswer[UnmatchedExit]):
    """Exits that matched no car and are not settled."""

    items: tuple[UnmatchedExit, ...]
    warnings: tuple[str, ...] = ()


# --- end of the generated classes
