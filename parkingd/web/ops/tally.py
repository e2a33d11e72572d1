"""The counters and histograms behind the metrics, derived from messages and effects.

The daemon passes in every message and every batch of effects. Cars are counted from the journal, as
in a report, so a response without an effect counts nothing. Each node counts only its own lines
(`own_lines`), so sums over nodes are correct.

Invariant: the keys of all counters come from bounded sets. A gate number above the maximum counts
as gate 0. No plate is stored, and no names except those of members.
"""

from collections import Counter
from collections.abc import Callable, Iterable
from typing import Final

from parkingd.carpark.api.denials import Denial
from parkingd.protocol.api.effects import Effects, Publish, Send
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.members import Member, MemberState
from parkingd.protocol.values.histogram import Histogram
from parkingd.protocol.values.limits import GATES_MAX
from parkingd.protocol.values.lines import Occurrence
from parkingd.protocol.wire.messages import Message

LAG_BOUNDS_S: Final = (0.001, 0.005, 0.02, 0.1, 0.5, 1.5)
"""Buckets of event loop lag. After more than 0.5 s a node suspects no other node, and after more
than 1.5 s it stops serving its gates."""

STAY_BOUNDS_S: Final = (900, 3_600, 7_200, 14_400, 28_800, 86_400)
"""Buckets of stay length, from 15 minutes to a day."""


class ActivityTally:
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
        """Entries without an admission check, by gate."""
        self.exits: Counter[tuple[int, str]] = Counter()
        """Exits by gate and by how they matched a stay."""
        self.admissions: Counter[tuple[int, str, str]] = Counter()
        """Admissions by gate, decision and reason."""
        self.withdrawals: Counter[tuple[int, str]] = Counter()
        """The entries and exits that were taken back, by gate and direction."""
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
        """Count the messages, failed requests and storage failures in these effects. ``is_own``:
        whether a handle is of a query for the ops port, which is not counted."""
        for outgoing in effects.outgoing:
            if isinstance(outgoing, Publish | Send):
                self.sent[type(outgoing.message).__name__] += 1
        for handle, outcome, _ in effects.replies:
            if isinstance(outcome, Failure) and type(handle) is int and not is_own(handle):
                self.failures[outcome.code] += 1
        for notice in effects.notices:
            if notice.event == "storage_failed":
                self.storage_failures += 1

    def count_lines(self, lines: Iterable[Occurrence]) -> None:
        """Count the cars in this node's own journal lines."""
        for line in lines:
            gate = line.gate if line.gate is not None and 1 <= line.gate <= GATES_MAX else 0
            match line.type:
                case "entered" if ("by", "import") in line.detail:
                    self.imported += 1
                case "entered":
                    self.entries[gate] += 1
                case "admitted":
                    self.admissions[gate, "admitted", "ok"] += 1
                case "denied":
                    gate = 0 if line.reason == Denial.UNKNOWN_GATE else gate
                    self.admissions[gate, "denied", line.reason or ""] += 1
                case "exited" | "unmatched_exit":
                    detail = dict(line.detail)
                    self.exits[gate, str(detail.get("matched", "none"))] += 1
                    if isinstance(stay_s := detail.get("stay_s"), int):
                        self.stays.add(stay_s)
                case "entry_withdrawn":
                    self.withdrawals[gate, "in"] += 1
                case "exit_withdrawn":
                    self.withdrawals[gate, "out"] += 1
                case _:
                    pass
