"""Effects: what has to happen after a call of the node, as data, in the order in which it must
happen.

The order is (1) persist, (2) publish and send, (3) reply, (4) notify, (5) consult. Durability rests
on it: in (2) and (3) the node names no own event before `Persisted` has covered that event. So a
program that carries out the effects in this order may crash between any two steps and breaks no
promise. See docs/protocol-versions.md#driving-a-node."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum
from typing import Final, NamedTuple, TypeAlias

from parkingd.core.events.erased import erased_key
from parkingd.core.time.ids import Dot, ReplicaId
from parkingd.protocol.api.node_warnings import NodeWarning
from parkingd.protocol.api.outcomes import Outcome
from parkingd.protocol.facts import LogRun
from parkingd.protocol.wire.messages import Address, Message, Route, Run

Detail: TypeAlias = tuple[tuple[str, str | int | tuple[str, ...] | None], ...]
"""Further values of an occurrence, as (name, value). They depend on its type."""


class Occurrence(NamedTuple):
    """One line of the journal and of the event stream (see `journal`)."""

    seq: int
    """Counts up from 1 on this node. A restart does not set it back."""
    at_ms: int
    """Wall milliseconds: when the event was made; without an event, when this node noticed it."""
    type: str
    plate: str | None = None
    gate: int | None = None
    member: str | None = None
    """The node that recorded the event, or the node that the line is about."""
    replica: ReplicaId | None = None
    """Of that node."""
    event: int | None = None
    """The seq of the replicated event that this line tells of. ``replica`` has minted the event."""
    reason: str | None = None
    request: bytes | None = None
    detail: Detail = ()


CORRECTED: Final = "corrected"
"""The type of a line that has a second plate in its details, under `WAS`."""
WAS: Final = "was"
TOLD_BY_PEOPLE: Final = frozenset({"removed", "listed", "unlisted"})
"""The types of lines about cars whose reason was typed by a person, and may name the plate."""


MOVED: Final = "moved_ms"
"""In the details of a line whose time was wrong: by how much the line was moved."""


class MovedLines(NamedTuple):
    """Lines of the journal that the node had dated by a wrong clock: they happened ``by_ms`` later.

    The journal is searched and counted by the right times. But a line that was told once is told
    with the same time for ever: readers know a journal again by its lines.

    Lines of events that other nodes recorded have the times of those nodes, and keep them.
    """

    first: int
    last: int
    replica: ReplicaId
    """The id under which the node recorded events of its own meanwhile."""
    by_ms: int

    def has(self, line: Occurrence) -> bool:
        """Whether this line is one of them."""
        is_own = line.event is None or line.replica == self.replica
        return is_own and self.first <= line.seq <= self.last

    def moved(self, line: Occurrence) -> Occurrence:
        """The line with its right time; the very same if it is none of them."""
        if not self.has(line):
            return line
        at_ms, detail = max(0, line.at_ms + self.by_ms), dict(line.detail)
        before = detail.get(MOVED, 0)
        assert isinstance(before, int)
        detail[MOVED] = before + at_ms - line.at_ms
        return line._replace(at_ms=at_ms, detail=tuple(detail.items()))


class ErasedLines(NamedTuple):
    """Lines of the journal that lose the plates with these erased keys (see
    `core.events.erased`)."""

    upto: int
    """The greatest number of such a line."""
    until: tuple[tuple[str, int], ...]
    """Erased key, and the wall milliseconds up to which its plate is erased."""

    def without(self, line: Occurrence) -> Occurrence:
        """The line without these plates; the very same if it has none."""
        if line.seq > self.upto:
            return line
        until = dict(self.until)
        if line.plate is not None and line.at_ms <= until.get(erased_key(line.plate), -1):
            reason = None if line.type in TOLD_BY_PEOPLE else line.reason
            line = line._replace(plate=None, request=None, reason=reason)
        for name, value in line.detail if line.type == CORRECTED else ():
            if name == WAS and line.at_ms <= until.get(erased_key(str(value)), -1):
                line = line._replace(detail=tuple(d for d in line.detail if d[0] != WAS))
        return line


class Persist(NamedTuple):
    """One atomic change of the disk. Batches are committed first in, first out, never reordered.

    Applied in field order: first ``wipe``, last ``meta``.
    """

    wipe: bool = False
    """Forget all runs, records and requests first; meta values and pending stays are kept."""
    open_ended: bool = False
    """More parts of the same transaction follow. The first batch that is not open-ended commits
    it."""
    replica: ReplicaId | None = None
    """From this batch on the node records under this new id; None: under the same as before."""
    runs: tuple[Run, ...] = ()
    """Events for the log."""
    floors: tuple[tuple[ReplicaId, int], ...] = ()
    """(origin, seq): the log may forget the events of this origin up to this seq, which is
    included."""
    rewritten: tuple[tuple[ReplicaId, int, bytes], ...] = ()
    """Events of the log that get other bytes, by dot. An event that is not there is passed over."""
    records: tuple[tuple[ReplicaId, int, bytes], ...] = ()
    """Stays and marks to keep, packed, by dot."""
    dropped: tuple[Dot, ...] = ()
    """Records to forget; a dot that is not there is fine."""
    requests: tuple[tuple[bytes, bytes], ...] = ()
    """Remembered effects of requests, packed, by request id."""
    expired: tuple[bytes, ...] = ()
    """Request ids to forget."""
    journal: tuple[Occurrence, ...] = ()
    """Lines for the journal, ascending by seq; ``wipe`` does not touch them."""
    journal_moved: tuple[MovedLines, ...] = ()
    """Lines of earlier batches that get other times."""
    journal_erased: tuple[ErasedLines, ...] = ()
    """Plates that leave the lines of this batch and of earlier ones."""
    journal_before: int | None = None
    """Forget lines of the journal that are older than this time (wall milliseconds). The store may
    do so in small steps, so that no commit is long."""
    pending_done: tuple[int, ...] = ()
    """Numbers of pending stays (see `StoredState.pending`) that have now been recorded anew."""
    meta: tuple[tuple[str, bytes], ...] = ()
    """Small values by key: context, hybrid high, small state; each replaces the earlier one."""
    own_seq: int = 0
    """Own head once this is on disk; echoed in `facts.Persisted`."""
    token: int = 0
    """Echoed in `facts.Persisted`: counts the batches of this node from 1."""


@dataclass(frozen=True, slots=True)
class StoredState:
    """The state that a store hands to a new node: the sum of all `Persist` batches that were
    committed."""

    replica: ReplicaId
    incarnation: int
    """The incarnation of this start. It is greater than every earlier one, and already on disk."""
    fresh: bool
    """Nothing was stored: a new data directory."""
    is_id_old: bool = False
    """An earlier start had this replica id already, here or where the disk was copied from."""
    runs: tuple[Run, ...] = ()
    """By origin, then seq; runs may be split anywhere but do not overlap."""
    records: tuple[tuple[ReplicaId, int, bytes], ...] = ()
    requests: tuple[tuple[bytes, bytes], ...] = ()
    meta: dict[str, bytes] = field(default_factory=dict)
    pending: tuple[tuple[int, bytes], ...] = ()
    """Stays (packed records, numbered) of a younger lot, to be recorded anew in this one."""
    journal_seq: int = 0
    """The greatest number ever used in the journal."""
    journal: str = ""
    """16 hex digits that name the journal. A journal with another name counts its lines from 1
    again."""
    warnings: tuple[NodeWarning, ...] = ()
    """What the store noticed: a new replica id, and why."""


class Publish(NamedTuple):
    """Send this message to every subscriber, at most once."""

    message: Message


class Send(NamedTuple):
    """Send this message to one node, at most once: to an address by DEALER, or back along a
    route."""

    to: Address | Route
    message: Message


@dataclass(frozen=True, slots=True)
class Subscribe:
    """Receive what the node at this host publishes. Repeating this effect does nothing."""

    host: str
    pub_port: int


@dataclass(frozen=True, slots=True)
class Disconnect:
    """Close the DEALER to ``address`` and the subscription, if they exist."""

    address: Address
    pub_port: int | None


@dataclass(frozen=True, slots=True)
class Probe:
    """Try one TCP connection to ``address``: a refusal comes back as `facts.ConnectionFailed`."""

    address: Address


Outgoing: TypeAlias = Publish | Send | Subscribe | Disconnect | Probe


class Reply(NamedTuple):
    """The answer to the command that was submitted under this handle."""

    handle: int
    outcome: Outcome
    last: bool = True
    """False: more pages of the same answer follow."""


class Level(Enum):
    """How loud a notice is."""

    DEBUG = 10
    INFO = 20
    WARNING = 30
    ERROR = 40


@dataclass(frozen=True, slots=True)
class Notice:
    """Something that happened, for the log: an event name and its values. The log masks plates."""

    level: Level
    event: str
    values: tuple[tuple[str, object], ...] = ()


@dataclass(frozen=True, slots=True)
class Stop:
    """The daemon must end: it has left, or it may not run (``error``, exit status 2)."""

    error: str | None = None
    hint: str = ""


class Consult(NamedTuple):
    """Ask a majority whether the agreed log ends as this node believes, and if so, append a run.

    `facts.Consulted` or `facts.Unanswered` follows. Only a lot in the mode `strong` has this log.
    """

    number: int
    end: str | None
    """Head and lot; empty: there is no log yet; None: this node does not know what its part of the
    log ends with, and only wants to hear."""
    position: int
    """How much of the log this node holds."""
    run: LogRun | None
    new_end: str
    """What the log ends with after the run."""
    wish: str = ""
    """To be told to the others if the run is refused: this node wants to be next. Each wish is
    another text."""


class Effects(NamedTuple):
    """Everything one verb asked for. Execute in field order."""

    persist: tuple[Persist, ...] = ()
    outgoing: tuple[Outgoing, ...] = ()
    replies: tuple[Reply, ...] = ()
    notices: tuple[Notice, ...] = ()
    occurrences: tuple[Occurrence, ...] = ()
    """Lines for clients that watch. All of them are on disk."""
    end: Stop | None = None
    consult: Consult | None = None
