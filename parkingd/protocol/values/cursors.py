"""A reader's position in the stream of events, in a form that every node understands.

Each node numbers the lines of its journal in the order in which it has received them, so a number
means nothing to another node. A *cursor* therefore also has a *checkpoint*: the version vector of
the events that the reader had been given when it last reached the end of a journal, and the time
of that. Another node *searches* its journal from the start for the lines beyond the checkpoint.

The checkpoint lags behind a reader that is not at the end. Such a reader can get events again from
another node, but it skips none.
"""

import re
from collections.abc import Container, Mapping
from itertools import islice
from typing import Final, NamedTuple

from parkingd.core.time.ids import ReplicaId
from parkingd.errors import UsageError

REPLICAS_NAMED_MAX: Final = 256
"""The maximum number of replicas in a checkpoint. Another node sends the events of any further
replicas again."""

_ID: Final = "[0-9a-f]{1,16}"
_NUMBER: Final = "[0-9]{1,15}"
_PART: Final = rf"({_ID})\.({_NUMBER})"
PATTERN: Final = rf"({_ID})-({_NUMBER})(s?)((?:-{_PART}){{0,{REPLICAS_NAMED_MAX}}})-({_NUMBER})"
"""The text of a cursor: the journal, the checkpoint and the line."""


class Published(NamedTuple):
    """What a journal contains, up to its newest published line."""

    seq: int
    vector: Mapping[ReplicaId, int]
    """The events whose lines, if they have any, have a number up to ``seq``."""
    released: Container[ReplicaId]
    """The replicas that record no further events. A checkpoint omits them, to stay short."""
    time_ms: int
    """The present cluster time."""


class Unseen(NamedTuple):
    """Selects the lines beyond a checkpoint."""

    vector: Mapping[ReplicaId, int]
    since_ms: int
    """The time from which a line is selected, if ``vector`` does not cover the replica of its
    event."""

    def has(self, replica: ReplicaId | None, event: int | None, at_ms: int) -> bool:
        """Whether the line with this dot and time is selected."""
        if event is None or replica is None or replica not in self.vector:
            return at_ms >= self.since_ms
        return event > self.vector[replica]


ALL_UNSEEN: Final = Unseen({}, 0)


class Cursor(NamedTuple):
    """The position after the line ``seq`` of one journal."""

    journal: str
    """The id of the journal; empty for a bare number, which refers to the journal of whichever node
    is asked."""
    seq: int
    time_ms: int = 0
    """The cluster time of the checkpoint; 0 if the reader has not reached an end yet."""
    vector: tuple[tuple[ReplicaId, int], ...] = ()
    is_searching: bool = False
    """Whether the checkpoint comes from another journal, so that this one must be searched from its
    start."""

    @classmethod
    def parse(cls, text: object, where: str) -> Cursor:
        """The inverse of `text`. Raises UsageError."""
        found = re.fullmatch(PATTERN, text) if isinstance(text, str) else None
        if found is None:
            raise UsageError(f"{where} is not a cursor", "give the `cursor` of the last event")
        vector = tuple((int(replica, 16), int(seq)) for replica, seq in re.findall(_PART, found[4]))
        return cls(found[1], int(found[7]), int(found[2]), vector, bool(found[3]))

    @property
    def stem(self) -> str:
        """The text without the final ``seq``."""
        vector = "".join(f"-{replica:x}.{seq}" for replica, seq in self.vector)
        return f"{self.journal}-{self.time_ms}{'s' * self.is_searching}{vector}-"

    @property
    def text(self) -> str:
        """The cursor as readers get it."""
        return f"{self.stem}{self.seq}"

    def in_journal(self, journal: str, last: int) -> Cursor:
        """Where the reader continues in this journal, whose newest line is ``last``."""
        if journal == self.journal and self.seq <= last:
            return self
        if not self.time_ms:
            return Cursor(journal, last)
        return self._replace(journal=journal, seq=0, is_searching=True)

    def unseen(self, published: Published) -> Unseen:
        """The lines after ``seq`` that the reader has not been given."""
        if not self.is_searching:
            return Unseen(dict(self.vector), 0)
        unknown = {it: 0 for it in published.vector if it not in published.released}
        return Unseen(unknown | dict(self.vector), self.time_ms)

    def advanced(self, seq: int, published: Published) -> Cursor:
        """The cursor of a reader that has been given the lines up to ``seq``."""
        if seq < published.seq:
            return self._replace(seq=seq)
        vector = dict(self.vector)
        for replica, upto in published.vector.items():
            vector[replica] = max(upto, vector.get(replica, 0))
        named = (it for it in vector.items() if it[0] not in published.released)
        return Cursor(
            self.journal, seq, published.time_ms, tuple(islice(named, REPLICAS_NAMED_MAX))
        )
