"""A request from its arrival to its reply, with what each step has learned about it.

`parkingd.node.parking.request_handling` shows those steps in order.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple

from parkingd.carpark.api.commands import Command
from parkingd.protocol.api.effects import Handle
from parkingd.protocol.api.outcome import Outcome
from parkingd.protocol.wire.messages import Address, Approach, Passage, Route

type Answer = tuple[Call, Outcome, bool]
"""A reply on its way back: the call, its outcome or a page of it, and whether that is the last."""


@dataclass(slots=True)
class Screened:
    """How a camera's reading compares with the recent cars of its gate."""

    new: Approach
    car: Approach | None
    """The car as the gate remembers it after this reading; None if the reading changes nothing."""
    before: Approach | None
    """The car that the gate remembered under this text before the reading."""
    camera: str
    is_unreadable: bool
    shut: str
    """The warning that says why the reading gets no pulse; empty: it may get one."""
    has_opened: bool
    """Whether the barrier had already opened for this car when the reading arrived."""
    counted_as: str = ""
    """The warning that names the candidate plate which has replaced the camera's best reading;
    empty if none has."""


class AtBarrier(NamedTuple):
    """A request at a gate with a barrier."""

    gate: int
    request: bytes
    read_ms: int
    """When the car was read, by the monotonic clock."""
    passage: Passage | None = None


@dataclass(slots=True)
class AwaitedOpening:
    """What a request at a barrier needs for its response."""

    reading: AtBarrier
    deadline_ms: int
    """Until when the response waits for the relay. A late reading does not extend it."""
    was_recorded: bool
    """This node had a record of the id when the request arrived."""
    is_reading: bool
    """Whether the request is an `enter` or an `exit`. Otherwise it is the command of a person, who
    sees its result."""
    is_live: bool
    """The request has reached this node in time for a pulse."""
    is_decided: bool = False
    """Whether a decision that opens the barrier has been noted. If not, the response is examined
    instead."""
    is_retried_here: bool = False
    """Whether a member has found the id repeated only because this node has forwarded the request
    twice."""


class Delegator(NamedTuple):
    """The latest attempt of the member that has delegated a request to this node."""

    name: str
    link: Address | Route
    nonce: int
    sent_ms: int | None
    """When the member sent the attempt; None if the request must be completed even if the member
    falls silent."""


@dataclass(slots=True, eq=False)
class Call:
    """One request. The part that holds it replies, queues it, or passes it to another part."""

    handle: Handle | None
    """The driver's handle of the client; None if the request comes from ``delegator``."""
    command: Command
    deadline_ms: int
    arrived_ms: int | None
    """When the request arrived; set only if the client has stated no deadline: see
    `Node.submit`."""
    answers: list[Answer]
    """The list of replies that all calls share. `RequestHandling.send_replies` empties it."""
    cancel: Callable[[], None] | None = None
    """Takes the call out of the queue in which it waits. That queue sets it."""
    screened: Screened | None = None
    opening: AwaitedOpening | None = None
    delegator: Delegator | None = None
    may_delegate: bool = True
    """Whether the call may still be delegated. It may not if it is late, or if no member has
    performed it. Its local reply is then final."""
    delegated_outcome: Outcome | None = None
    """The result of delegating the call. It replaces the local reply."""
    waits_since_ms: int | None = None
    """When the request arrived; set only if a driver waits for its decision."""

    def reply(self, outcome: Outcome, *, last: bool = True) -> None:
        """Send the outcome, or one page of it, on its way back."""
        self.answers.append((self, outcome, last))

    @property
    def shut(self) -> str:
        """The warning that says why the barrier stays closed; empty if it may open."""
        return self.screened.shut if self.screened else ""
