"""The store of a node with ``--ephemeral``. It has the methods of `SqliteStore`, and no disk."""

from pathlib import Path

from parkingd.errors import StorageError
from parkingd.protocol.api.effects import Persist, StoredState
from parkingd.protocol.api.facts import Persisted
from parkingd.protocol.values.past import PastQuery
from parkingd.storage.backup.backup import OnBackup
from parkingd.storage.disk.data_dir import new_journal_name, new_replica_id
from parkingd.storage.history.journal_numbers import seq_of_clock
from parkingd.storage.history.journal_table import LineQuery, LineSlice
from parkingd.storage.store import OnCounts, OnErased, OnFact, OnLines, OnPast


def nothing_to_copy() -> StorageError:
    """The error for a request to back up an ephemeral node."""
    return StorageError("an ephemeral node keeps nothing on disk", hint="drop --ephemeral")


class EphemeralStore:
    """The store of a node that keeps nothing: every batch is done as soon as it is submitted."""

    def __init__(self, on_fact: OnFact) -> None:
        self._on_fact = on_fact
        self.journal_days: int | None = None
        self.queued = 0

    @classmethod
    def open(
        cls,
        *,
        wall_ms: int,
        on_fact: OnFact,
    ) -> tuple[EphemeralStore, StoredState]:
        """Create an empty store with a new replica id. ``on_fact`` is called within `submit`."""
        state = StoredState(
            replica=new_replica_id(wall_ms),
            incarnation=wall_ms,
            fresh=True,
            journal_seq=seq_of_clock(wall_ms),
            journal_gaps=((0, seq_of_clock(wall_ms)),),
            journal=new_journal_name(),
        )
        return cls(on_fact), state

    def submit(self, batch: Persist) -> None:
        """Report the batch as kept, unless it is the open part of a transaction."""
        if not batch.open_ended:
            self._on_fact(Persisted(batch.token, batch.own_seq))

    def watch(self) -> None:
        """Do nothing, because there is no disk to watch."""

    def backup(self, path: Path, on_done: OnBackup, *, is_urgent: bool = True) -> None:
        """Report an error, because there is nothing to copy."""
        on_done(nothing_to_copy())

    def read_journal(self, query: LineQuery, on_done: OnLines) -> None:
        """The journal is in memory only, so there are no lines to read here. ``on_done`` is called
        before this method returns."""
        on_done(LineSlice((), query.upto, None))

    def read_counts(self, since_ms: int, on_done: OnCounts) -> None:
        """This store keeps no counts; the caller counts the lines in memory."""
        on_done(StorageError("an ephemeral node keeps no counts", hint="drop --ephemeral"))

    def query_past(self, query: PastQuery, on_done: OnPast) -> None:
        """Report an error, because this store does not keep the combined journal of all nodes."""
        on_done(StorageError("an ephemeral node keeps no shared past", hint="ask another node"))

    def finish_erasures(self, on_done: OnErased) -> None:
        """Report success, because this store has no lines."""
        on_done(None)

    def close(self, timeout_s: float) -> bool:
        """True, because this store never promised to keep anything."""
        return True
