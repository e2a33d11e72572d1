"""A car that waits for a decision."""

from __future__ import annotations

from dataclasses import dataclass

from parkingd.core.events.records import GROUP, Listed
from parkingd.core.lot.gates import FencingToken
from parkingd.protocol.wire.messages import Route


@dataclass(slots=True, eq=False)
class PendingEnter:
    """One `enter` that has not been answered yet: of a client, or passed on by another node."""

    plate: str
    """The plate as it was typed."""
    gate: int
    request: bytes
    deadline_ms: int
    handle: int | None
    """The client that waits for the answer; None: another node does."""
    route: Route | None = None
    """The way back to that node."""
    nonce: int = 0
    """The number that the other node gave to its question."""
    believed: tuple[int, str] = (0, "")
    """(epoch, owner) of the greatest claim to the gate that the other node knows."""
    seen: FencingToken | None = None
    """The greatest fence that the barrier has seen, if it has refused a smaller one."""
    asked: int | None = None
    """The nonce of this node's own question to the owner, while an answer may come."""
    asked_fence: FencingToken | None = None
    """The fence of the claim under which the owner was asked."""
    questions: int = 0
    """How often this node has asked the owner. An effect that is found after a question was made by
    that question."""
    next_ms: int = 0
    """When to consider the car again, monotonic milliseconds."""
    key: str = ""
    """The plate, normalised."""
    listed: Listed | None = None
    """What the list of known plates says of the car."""

    @property
    def group(self) -> str:
        """The group of the car; empty: none."""
        return "" if self.listed is None else self.listed[GROUP]
