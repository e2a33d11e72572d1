"""What the parts of the exchange share: the members to talk to, and the jobs of the store."""

from collections.abc import Callable, Sequence
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.effects import PastJob
from parkingd.protocol.api.event_types import QUARTER_MS, RECOUNTED
from parkingd.protocol.api.facts import PastDone
from parkingd.protocol.context.journal import MORE, erasures
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import Member
from parkingd.protocol.values.lines import ErasedLines, Occurrence
from parkingd.protocol.values.past import (
    Part,
    PastAnswer,
    PastQuery,
    QuarterCounts,
    Taken,
    TakePage,
)

NEIGHBOURS: Final = 3
"""The number of members with which a node compares its past at once, and to which it repeats
denials."""

RETRY_MS: Final = 2_000
"""A request without a response is sent again after this time."""

type OnAnswer = Callable[[PastAnswer | None, Now], None]
"""A callback that gets the answer of the store, or None if the store has failed."""


class SyncContext:
    """This node's access to the combined journal: in its own store, and at the members."""

    def __init__(self, shared: NodeContext, is_joining: Callable[[], bool]) -> None:
        """Begin without jobs. ``is_joining`` says whether a snapshot is being joined."""
        self._shared = shared
        self._is_joining = is_joining
        self._jobs: dict[int, OnAnswer] = {}
        self._pages: set[int] = set()
        """The numbers of the store's pending jobs that write lines."""

    def sources(self) -> list[Member]:
        """The members that store the combined journal and can be asked. They are ordered as a ring
        of names, beginning after this node."""
        shared = self._shared
        members = [
            it
            for it in shared.peers_in_lot()
            if keeps_past(it) and shared.is_linked(it) and not it.is_disk_failing
        ]
        return sorted(members, key=lambda it: it.name < shared.settings.name)

    def neighbours(self) -> list[Member]:
        """The first `NEIGHBOURS` members after this node, in the ring of names, that store the
        combined journal and can be asked."""
        return self.sources()[:NEIGHBOURS]

    def is_usable(self, now: Now) -> bool:
        """Whether this node's copy of the combined journal may be read and written. After a jump of
        the clock, its lines may still have wrong times."""
        shared = self._shared
        has_disk = not (shared.settings.ephemeral or shared.disk.is_failing)
        is_changing = self._is_joining() or shared.clock_offsets.has_jumped(now)
        return has_disk and shared.has_lot and not is_changing

    def oldest_ms(self, now: Now) -> int:
        """The wall time before which no journal line is copied: the cluster time minus the
        retention period. The time by which the disk expires its lines is not used, because on a new
        disk that time may be months behind."""
        return max(0, self._shared.clock.cluster_time_ms(now) - self._shared.settings.journal_ms)

    def has_event_of(self, line: Occurrence) -> bool:
        """Whether this node has applied the event of this shared line. A denial needs none."""
        origin, seq = line.replica or 0, line.event or 0
        return seq < 0 or self._shared.replica.state.context.contains(origin, seq)

    def erased(self) -> ErasedLines:
        """All erasures that this node knows, in the form that applies to shared lines."""
        state = self._shared.replica.state
        return erasures(state, state.stays.erased, 0)

    def query(self, query: PastQuery, on_answer: OnAnswer) -> None:
        """Send a query to the store. ``on_answer`` gets the result."""
        number = self._shared.questions.next_nonce()
        self._jobs[number] = on_answer
        if isinstance(query, TakePage):
            self._pages.add(number)
        self._shared.outbox.past.append(PastJob(number, query))

    def take(self, parts: tuple[Part, ...], now: Now, on_answer: OnAnswer) -> None:
        """Store the lines and counts of another node."""
        self.query(TakePage(parts, self.oldest_ms(now), self.erased()), on_answer)

    def is_storing(self) -> bool:
        """Whether a page is waiting to be stored. The store may commit later batches before it."""
        return bool(self._pages)

    def take_lines(self, lines: Sequence[Occurrence], now: Now, on_answer: OnAnswer) -> None:
        """Store lines of other nodes that come without counts."""
        quarters: dict[int, list[Occurrence]] = {}
        for line in lines:
            quarters.setdefault(line.at_ms // QUARTER_MS, []).append(line)
        parts = [Part(at, QuarterCounts(), tuple(quarters[at]), None) for at in sorted(quarters)]
        self.take(tuple(parts), now, on_answer)

    def on_done(self, fact: PastDone, now: Now) -> None:
        """Pass an answer of the store to the part that has asked."""
        if isinstance(fact.answer, Taken):
            self._shared.counters["past_lines_copied"] += fact.answer.lines
        self._pages.discard(fact.number)
        self._jobs.pop(fact.number)(fact.answer, now)


def keeps_past(member: Member) -> bool:
    """Whether this member stores the combined journal, and lets other nodes copy from it."""
    return not member.ephemeral


def as_shared(line: Occurrence) -> Occurrence:
    """This journal line in the form in which nodes exchange it: see `values.past`."""
    detail = tuple(
        (key, value) for key, value in line.detail if key != MORE or line.type == RECOUNTED
    )
    return line._replace(seq=0, event=line.event or -line.seq, detail=detail)
