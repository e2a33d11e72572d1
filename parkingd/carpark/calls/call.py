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
    """The warning that another candidate has replaced the best reading; empty: none has."""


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
    """The request is an `enter` or an `exit`, and no command of a person who sees its result."""
    is_live: bool
    """The request has reached this node in time for a pulse."""
    is_decided: bool = False
    """A decision has asked for the opening. Otherwise the response decides."""
    is_retried_here: bool = False
    """This node has forwarded the request twice, and a member has found its id repeated."""


class Delegator(NamedTuple):
    """The latest attempt of the member that has delegated a request to this node."""

    name: str
    link: Address | Route
    nonce: int
    sent_ms: int | None
    """When the member sent it; None if the request goes on although the member falls silent."""


@dataclass(slots=True, eq=False)
class Call:
    """One request. The part that holds it replies, queues it, or passes it to another part."""

    handle: Handle | None
    """Names the client to the driver; None if the request comes from ``delegator``."""
    command: Command
    deadline_ms: int
    arrived_ms: int | None
    """Given if the deadline is not the client's own: see `Node.submit`."""
    answers: list[Answer]
    """The one list from which `RequestHandling.send_replies` takes all replies."""
    cancel: Callable[[], None] | None = None
    """Takes the call out of the queue in which it waits. That queue sets it."""
    screened: Screened | None = None
    opening: AwaitedOpening | None = None
    delegator: Delegator | None = None
    may_delegate: bool = True
    """False: the call is late, or no member has performed it. Its local reply is then final."""
    delegated_outcome: Outcome | None = None
    """The result of delegating the call. It replaces the local reply."""
    waits_since_ms: int | None = None
    """When it arrived, if a driver waits for its decision."""

    def reply(self, outcome: Outcome, *, last: bool = True) -> None:
        """Send the outcome, or one page of it, on its way back."""
        self.answers.append((self, outcome, last))

    @property
    def shut(self) -> str:
        """The warning that says why the barrier stays closed; empty if it may open."""
        return self.screened.shut if self.screened else ""
