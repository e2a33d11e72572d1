"""The counters and histograms behind the metrics, derived from messages and effects.

The daemon passes in every message and every batch of effects. Everything is counted on exactly one
node, so sums over nodes are correct: a car is counted by the node that replied to its client,
whichever node owns the gate.

Invariant: the keys of all counters come from bounded sets. A gate number above the maximum counts
as gate 0. No plate is stored, and no names except those of members.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from typing import Final

from parkingd.carpark.api.outcomes import Decision, Entry, Exit, ImportResult
from parkingd.carpark.readings.car_events.idempotency import WARNING_REPEATED
from parkingd.protocol.api.effects import Effects, Publish, Reply, Send
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.members import Member, MemberState
from parkingd.protocol.values.limits import GATES_MAX
from parkingd.protocol.wire.messages import Message

LAG_BOUNDS_S: Final = (0.001, 0.005, 0.02, 0.1, 0.5, 1.5)
"""Buckets of event loop lag. After more than 0.5 s a node suspects no other node, and after more
than 1.5 s it stops serving its gates."""

STAY_BOUNDS_S: Final = (900, 3_600, 7_200, 14_400, 28_800, 86_400)
"""Buckets of stay length, from 15 minutes to a day."""


class Histogram:
    """A histogram with inclusive upper bounds, as in Prometheus."""

    def __init__(self, bounds: Sequence[float]) -> None:
        self.bounds = bounds
        self._counts = [0] * (len(bounds) + 1)
        self.sum = 0.0

    def add(self, value: float) -> None:
        """Count one more value."""
        self._counts[bisect_left(self.bounds, value)] += 1
        self.sum += value

    def buckets(self) -> list[tuple[str, int]]:
        """The cumulative buckets as (upper bound, count); the last bound is ``+Inf``."""
        rows, total = [], 0
        for bound, count in zip((*map(str, self.bounds), "+Inf"), self._counts, strict=True):
            total += count
            rows.append((bound, total))
        return rows


class Tally:
    """Counts since the daemon started. They survive a replacement of its `Node`."""

    def __init__(self) -> None:
        self.received: Counter[str] = Counter()
        """Messages by kind."""
        self.sent: Counter[str] = Counter()
        """Messages by kind. A message that is published counts once."""
        self.transitions: Counter[str] = Counter()
        """Changes of the state of members, by the new state."""
        self.flaps = 0
        self.entries: Counter[int] = Counter()
        """Entries by gate."""
        self.exits: Counter[tuple[int, str]] = Counter()
        """Exits by gate and by how they matched a stay."""
        self.admissions: Counter[tuple[int, str, str]] = Counter()
        """Admissions by gate, decision and reason."""
        self.imported = 0
        self.failures: Counter[str] = Counter()
        """Failed requests by error code."""
        self.storage_failures = 0
        self.stays = Histogram(STAY_BOUNDS_S)
        self.lag = Histogram(LAG_BOUNDS_S)
        self._members: dict[str, tuple[int, MemberState]] = {}
        """Member name -> its incarnation and state at the last tick."""

    def count_message(self, message: Message) -> None:
        """Count a valid message from another node."""
        self.received[type(message).__name__] += 1

    def count_tick(self, late_ms: int, members: Iterable[Member]) -> None:
        """Record the lag of a timer tick, and count the members' state changes since the last.

        States are compared directly, because some transitions produce no notice.
        """
        self.lag.add(max(0, late_ms) / 1000)
        before = self._members
        self._members = {each.name: (each.incarnation, each.state) for each in members}
        for name, (incarnation, state) in self._members.items():
            old_incarnation, old_state = before.get(name, (None, None))
            if incarnation == old_incarnation and state is old_state:
                continue
            self.transitions[state.value] += 1
            if old_state is MemberState.DEAD and state is MemberState.ALIVE:
                self.flaps += 1

    def count_effects(
        self, effects: Effects, is_own: Callable[[int], bool] = lambda _: False
    ) -> None:
        """Count the messages, replies and storage failures in these effects. ``is_own``: whether a
        handle is of a query for the ops port, which is not counted."""
        for outgoing in effects.outgoing:
            if isinstance(outgoing, Publish | Send):
                self.sent[type(outgoing.message).__name__] += 1
        if effects.replies:
            self._count_replies(it for it in effects.replies if not is_own(it.handle))
        for notice in effects.notices:
            if notice.event == "storage_failed":
                self.storage_failures += 1

    def _count_replies(self, replies: Iterable[Reply]) -> None:
        for reply in replies:
            if reply.handle < 0:
                continue  # The daemon's own request.
            match reply.outcome:
                case Entry(gate=gate, warnings=warnings) if WARNING_REPEATED not in warnings:
                    self.entries[_bounded(gate)] += 1
                case Exit(gate=gate, warnings=warnings) as left if WARNING_REPEATED not in warnings:
                    self.exits[_bounded(gate), left.matched] += 1
                    if left.stay_s is not None:
                        self.stays.add(left.stay_s)
                case Decision(warnings=warnings) as made if WARNING_REPEATED not in warnings:
                    self.admissions[_bounded(made.gate), made.decision, made.reason] += 1
                case ImportResult(accepted=accepted):
                    self.imported += accepted
                case Failure(code=code):
                    self.failures[code] += 1
                case _:
                    pass


def _bounded(gate: int) -> int:
    return gate if 1 <= gate <= GATES_MAX else 0
