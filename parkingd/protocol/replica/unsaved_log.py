"""The changes of the event log that the next batch must carry."""

from collections.abc import Sequence

from parkingd.core.time.ids import ReplicaId
from parkingd.protocol.replica.event_log import BLOCK_EVENTS, EventLog


class UnsavedLog:
    """The changes of one `EventLog` since the last batch. All fields are read only."""

    def __init__(self, log: EventLog) -> None:
        self._log = log
        self.runs: list[tuple[ReplicaId, int, list[bytes]]] = []
        """(origin, first seq, packed events), in the order of arrival."""
        self.floors: dict[ReplicaId, int] = {}
        """Origin -> the seq up to which its events were trimmed."""
        self.trimmed = 0
        """The number of events that were trimmed."""
        self.rewritten: list[tuple[ReplicaId, int, bytes]] = []
        """The events whose plates were erased."""
        self.needs_scrub = False
        """A scan for erased plates has ended: see `Persist.needs_scrub`."""

    def add(self, origin: ReplicaId, first: int, packed: Sequence[bytes]) -> None:
        """Queue new events. Consecutive events of one origin are stored together."""
        if self.runs:
            run_origin, run_first, events = self.runs[-1]
            if run_origin == origin and run_first + len(events) == first:
                events += packed
                return
        self.runs.append((origin, first, list(packed)))

    def trim(self, origin: ReplicaId, upto: int) -> None:
        """Drop this origin's events up to ``upto`` from the log, and queue their deletion."""
        count = self._log.count
        if self._log.raise_floor(origin, upto):
            self.floors[origin] = upto
            self.trimmed += count - self._log.count

    def rewrite(self, origin: ReplicaId, seq: int, packed: bytes) -> None:
        """Replace an event in the log, and queue the replacement."""
        self._log.replace(origin, seq, packed)
        self.rewritten.append((origin, seq, packed))

    def request_scrub(self) -> None:
        """Ask the store to overwrite the traces of erased plates, for which it needs all floors."""
        self.needs_scrub, self.floors = True, self._log.floors()

    def mark_all_unsaved(self) -> None:
        """Queue the whole log, for a new database."""
        self.runs, self.floors = [], self._log.floors()
        for origin, seq, packed in self._log.entries():
            if seq % BLOCK_EVENTS == 0:  # A run is one row, so its size must be bounded.
                self.runs.append((origin, seq, []))
            self.add(origin, seq, (packed,))

    def keep_only(self, origin: ReplicaId) -> None:
        """Queue all events of this origin in place of the queued ones, for a batch that wipes."""
        self.runs = []
        for each, seq, packed in self._log.entries():
            if each == origin:
                self.add(origin, seq, (packed,))

    def clear(self) -> None:
        """Record that a batch has taken all changes."""
        self.runs, self.floors, self.rewritten = [], {}, []
        self.trimmed, self.needs_scrub = 0, False
