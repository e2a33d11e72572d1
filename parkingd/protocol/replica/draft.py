"""The tentative result of a consensus round in the mode `strong`: see `consensus.rounds`.

A round runs the same code as the other modes, but nothing may happen before etcd has committed it.
A node has one `Draft`, which is in one of three states:

- *Closed*: an event takes effect when it is minted, and an action runs at once. A node in another
  mode is always in this state.
- *Open*, while a round decides its requests: `Replica.mint` adds its event to the draft and changes
  neither the state nor the log. `Replies` adds replies and other actions to the draft.
- *Confirmed*, while those actions run after the commit: as closed, but a reply does not wait for
  the local disk to store the agreed events.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager

from parkingd.core.events.kinds import Enter, Event

type Action = Callable[[], None]


class Draft:
    """The events and actions that wait for a quorum. All fields are read only."""

    def __init__(self) -> None:
        self.is_open = False
        self.is_confirmed = False
        self.events: list[Event] = []
        """The proposed events, in the order of the agreed log; empty unless the draft is open."""
        self._actions: list[Action] = []

    @property
    def entry_count(self) -> int:
        """The number of cars that the proposed events let in."""
        return sum(1 for event in self.events if isinstance(event.body, Enter))

    @contextmanager
    def opened(self) -> Iterator[list[Event]]:
        """Open the draft within a ``with`` block, whose target collects the proposed events."""
        assert not self.is_open
        self.is_open = True
        try:
            yield self.events
        finally:
            self.is_open, self.events, self._actions = False, [], []

    def propose(self, events: Iterable[Event]) -> None:
        """Add events to the open draft."""
        self.events += events

    def withdraw(self, count: int) -> None:
        """Remove the last ``count`` events."""
        del self.events[len(self.events) - count :]

    def defer(self, action: Action) -> None:
        """Add an action to the open draft."""
        self._actions.append(action)

    def take_actions(self) -> list[Action]:
        """Hand over the actions that were deferred since the last call."""
        actions, self._actions = self._actions, []
        return actions

    def confirm(self, actions: Iterable[Action]) -> None:
        """Run the deferred actions of a decision that the quorum has confirmed."""
        self.is_confirmed = True
        try:
            for action in actions:
                action()
        finally:
            self.is_confirmed = False
