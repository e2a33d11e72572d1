"""A request from its arrival to its reply, with what each step has learned about it.

`parkingd.node.parking.request_handling` shows those steps in order.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple

from parkingd.carpark.api.commands import Command
from parkingd.protocol.api.effects import Handle
from parkingd.protocol.api.outcome import Outcome
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import Approach, Passage, Route

type Answer = tuple[Call, Outcome, bool]
"""A reply on its way back: the call, its outcome or a page of it, and whether that is the last."""


@dataclass(slots=True)
class Screened:
    """How a camera's reading compares with the recent cars of its gate."""

    new: Approach
    car: Approach | None
    """The gate's record of the car after this reading; None if the reading changes nothing."""
    before: Approach | None
    """The gate's record of the car with this plate text before the reading."""
    camera: str
    is_unreadable: bool
    shut: str
    """The warning that says why the reading gets no pulse; empty if it may get one."""
    has_opened: bool
    """Whether the barrier had already opened for this car when the reading arrived."""
    counted_as: str = ""
    """The warning that names the candidate plate which has replaced the camera's best reading;
    empty if none has."""

    def on_decided(self, car: Approach) -> None:
        """Take the car as the gate remembers it after the decision."""
        self.car = car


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
    """Whether this node already had a record of the request id when the request arrived."""
    is_reading: bool
    """Whether the request is an `enter` or an `exit`. Otherwise it is the command of a person, who
    sees its result."""
    is_live: bool
    """Whether the request has reached this node in time for a pulse."""
    is_decided: bool = False
    """Whether a decision that opens the barrier has been noted. If not, the response is examined
    instead."""
    is_retried_here: bool = False
    """Whether a member has found the id repeated only because this node has forwarded the request
    twice."""

    def on_granted(self, *, may_open: bool, is_retried_here: bool) -> None:
        """Record the decision that has let the car pass."""
        self.is_decided, self.is_retried_here = may_open, is_retried_here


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
    waits_since_ms: int | None = None
    """When the request arrived; set only if a driver waits for its decision."""
    cancel: Callable[[], None] | None = None
    """Takes the call out of the queue in which it waits."""
    screened: Screened | None = None
    opening: AwaitedOpening | None = None
    delegator: Delegator | None = None
    may_delegate: bool = True
    """Whether the call may still be delegated. It may not if it is late, or if no member has
    performed it. Its local reply is then final."""
    delegated_outcome: Outcome | None = None
    """The result of delegating the call. It replaces the local reply."""

    def reply(self, outcome: Outcome, *, last: bool = True) -> None:
        """Send the outcome, or one page of it, on its way back."""
        self.answers.append((self, outcome, last))

    # --- queues --------------------------------------------------------------------------

    def enter_queue(self, cancel: Callable[[], None] | None) -> None:
        """Wait in a queue. ``cancel`` takes the call out of it; None if that is impossible."""
        self.cancel = cancel

    def leave_queue(self) -> None:
        """Record that the queue has released the call."""
        self.cancel = None

    def withdraw(self) -> None:
        """Take the call out of the queue in which it waits."""
        cancel, self.cancel = self.cancel, None
        assert cancel is not None
        cancel()

    def extend_deadline(self, deadline_ms: int) -> None:
        """Let the call go on beyond the deadline of its client."""
        self.deadline_ms = deadline_ms

    def expire(self) -> None:
        """Let the deadline pass at once."""
        self.deadline_ms = 0

    # --- delegation ----------------------------------------------------------------------

    def keep_local(self) -> None:
        """Delegate the call no more."""
        self.may_delegate = False

    def reply_as_delegated(self, outcome: Outcome) -> None:
        """Send the result of delegating the call on its way back, in place of the local reply."""
        self.delegated_outcome = outcome
        self.reply(outcome)

    def on_delegator_attempt(self, delegator: Delegator) -> None:
        """Direct the reply to this attempt of the member that has delegated the call."""
        self.delegator = delegator

    def on_delegator_silent(self) -> None:
        """Stop waiting for further attempts of the member that has delegated the call."""
        assert self.delegator is not None
        self.delegator = self.delegator._replace(sent_ms=None)

    # --- cameras and barriers ------------------------------------------------------------

    def fix_arrival(self, now_ms: int) -> int:
        """Return the time of arrival. If that was unknown, it is ``now_ms`` from now on."""
        if self.arrived_ms is None:
            self.arrived_ms = now_ms
        return self.arrived_ms

    def on_screened(self, screened: Screened) -> None:
        """Keep the comparison of the reading with the recent cars, for the way back."""
        self.screened = screened

    def await_opening(self, opening: AwaitedOpening) -> None:
        """Have the reply wait for the barrier."""
        self.opening = opening

    def take_opening(self) -> AwaitedOpening:
        """Hand the awaited opening over to the part that holds the reply."""
        opening, self.opening = self.opening, None
        assert opening is not None
        return opening

    @property
    def shut(self) -> str:
        """The warning that says why the barrier stays closed; empty if it may open."""
        return self.screened.shut if self.screened else ""
