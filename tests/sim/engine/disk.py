"""The simulated disk: the contract of `SqliteStore`, with plain dicts and without a thread.

Batches are queued until the simulator calls `commit_next`, and none is durable before that. A crash
loses the queue. With ``torn``, a prefix of the queue may be committed without having been reported.
The prefix consists of whole transactions, because SQLite's transactions are atomic.

The disk is stricter than SQLite where a node must not rely on leniency: two runs may not begin at
the same event, and tokens must ascend.

A disk that keeps journal lines has the product's own `History`, on SQLite in memory. An erasure
stays unfinished until the next query, so commits, time corrections and crashes come in between.
"""

import random
from bisect import bisect_left
from dataclasses import dataclass, field, replace
from operator import attrgetter

from parkingd.carpark.access.confirmation import META_UNCONFIRMED
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.ids import ReplicaId
from parkingd.protocol.api.effects import PastJob, Persist, StoredState
from parkingd.protocol.api.facts import PastDone, Persisted, StorageFailed, StorageRecovered
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.cluster.lifecycle.graceful_shutdown import META_RUNNING
from parkingd.protocol.replica.event_log import EventLog
from parkingd.protocol.replica.meta_rows import META_LOT, load_meta
from parkingd.protocol.values.past import (
    Changes,
    CountLacking,
    Lacking,
    ListChanges,
    PastAnswer,
    PastQuery,
    Taken,
    TakePage,
)
from parkingd.protocol.wire.messages import Run
from tests.support.memory_history import MemoryDatabase, MemoryHistory


@dataclass(slots=True)
class Image:
    """The committed content of a disk."""

    replica: ReplicaId | None = None
    """None: the next start takes a new replica id."""
    doubt: str | None = None
    """The reason for the new replica id, for the warning."""
    incarnation: int = 0
    runs: dict[ReplicaId, list[Run]] = field(default_factory=dict)
    """By origin, ascending: runs do not overlap."""
    records: dict[tuple[ReplicaId, int], bytes] = field(default_factory=dict)
    requests: dict[bytes, bytes] = field(default_factory=dict)
    meta: dict[str, bytes] = field(default_factory=dict)
    journal_seq: int = 0
    """The highest journal sequence number."""
    history: bytes | None = None
    """In a snapshot of a disk that keeps lines: the database of its `History`."""

    def copy(self) -> Image:
        """A copy that shares no mutable state with this image."""
        return replace(
            self,
            runs={origin: list(runs) for origin, runs in self.runs.items()},
            records=dict(self.records),
            requests=dict(self.requests),
            meta=dict(self.meta),
        )

    def has_no_peers(self) -> bool:
        """Whether the stored roster names no other node that could be consulted."""
        state = LotState()
        load_meta(self.meta, state, EventLog())
        metadata = state.metadata
        names = {join.name for id_, join in metadata.names.items() if id_ not in metadata.released}
        return len(names) <= 1

    def apply(self, batch: Persist) -> None:
        """Apply the batch to the image, in the order of its fields."""
        if batch.replica is not None:
            self.replica = batch.replica
        if batch.wipe:
            for kept in (self.runs, self.records, self.requests):
                kept.clear()
        for run in batch.runs:
            runs = self.runs.setdefault(run.origin, [])
            at = len(runs)
            if runs and run.first <= runs[-1].first:
                at = bisect_left(runs, run.first, key=attrgetter("first"))
                assert runs[at].first != run.first, f"stored twice: {run}"
            runs.insert(at, run)
        for origin, floor in batch.floors:
            runs = self.runs.get(origin, [])
            del runs[: bisect_left(runs, floor + 1, key=attrgetter("last"))]
        for rewritten in batch.rewritten:
            self._rewrite(*rewritten)
        for origin, seq, packed in batch.records:
            self.records[origin, seq] = packed
        for dot in batch.dropped:
            self.records.pop(dot, None)
        self.requests.update(batch.requests)
        for request in batch.expired:
            self.requests.pop(request, None)
        for line in batch.journal:
            assert line.seq > self.journal_seq, f"line {line.seq} after {self.journal_seq}"
            self.journal_seq = line.seq
        self.meta.update(batch.meta)

    def _rewrite(self, origin: ReplicaId, seq: int, packed: bytes) -> None:
        runs = self.runs.get(origin, [])
        at = bisect_left(runs, seq, key=attrgetter("last"))
        if at < len(runs) and runs[at].first <= seq:
            events = list(runs[at].events)
            events[seq - runs[at].first] = packed
            runs[at] = runs[at]._replace(events=tuple(events))


class FakeDisk:
    """The disk of one simulated machine. ``rng`` draws replica ids.

    Without ``keeps_lines`` the disk drops every journal line, and its past is always empty.
    """

    def __init__(self, rng: random.Random, *, keeps_lines: bool = False) -> None:
        self._rng = rng
        self.keeps_lines = keeps_lines
        self.history: MemoryHistory
        self._open_history(None)
        self._jobs: list[PastJob] = []
        self._image = Image()
        self._queue: list[Persist] = []
        self._failure: str | None = None
        self._failure_reported = False
        self._last_token = 0
        self._last_own_seq = 0

    @property
    def queued(self) -> int:
        """Batches submitted and not yet committed."""
        return len(self._queue)

    @property
    def has_work(self) -> bool:
        """Whether a complete transaction or a job waits for `commit_next`."""
        return self._committable() > 0 or bool(self._jobs and not self._queue)

    @property
    def journal_seq(self) -> int:
        """The highest committed journal sequence number."""
        return self._image.journal_seq

    def load(self, wall_ms: int) -> StoredState:
        """Load the stored state at startup. The new incarnation is durable on return."""
        image = self._image
        fresh = not (image.runs or image.records or image.requests or image.meta)
        is_id_old = image.replica is not None
        if image.replica is None:
            created = (wall_ms // 1000) & 0xFFFF_FFFF
            image.replica = created << 32 | self._rng.randrange(1, 1 << 32)
        warnings = (
            () if image.doubt is None else (WarningKind.NEW_REPLICA_ID.of(reason=image.doubt),)
        )
        image.doubt = None
        image.incarnation = max(wall_ms, image.incarnation + 1)
        self._last_token = self._last_own_seq = 0
        self._jobs.clear()
        if self.keeps_lines:
            self.history = MemoryHistory(self.history.connection)
        return StoredState(
            replica=image.replica,
            incarnation=image.incarnation,
            fresh=fresh,
            is_id_old=is_id_old,
            runs=tuple(run for origin in sorted(image.runs) for run in image.runs[origin]),
            records=tuple((*dot, packed) for dot, packed in sorted(image.records.items())),
            requests=tuple(sorted(image.requests.items())),
            meta=dict(image.meta),
            journal_seq=image.journal_seq,
            warnings=warnings,
        )

    def submit(self, batch: Persist) -> None:
        """Queue a batch."""
        assert batch.token > self._last_token, f"token {batch.token} after {self._last_token}"
        self._last_token = batch.token
        self._last_own_seq = max(self._last_own_seq, batch.own_seq)
        self._queue.append(batch)

    def submit_jobs(self, jobs: tuple[PastJob, ...]) -> None:
        """Queue queries of the past."""
        self._jobs += jobs

    def commit_next(self) -> list[Persisted | StorageFailed | StorageRecovered | PastDone]:
        """Commit the queued batches as one group, and run the jobs unless a transaction is open.
        Returns the facts that the store would report."""
        facts = self._commit_group()
        if self._queue and self._failure is None:
            return [*facts]
        jobs, self._jobs = self._jobs, []
        return [*facts, *(PastDone(number, self._answer(query)) for number, query in jobs)]

    def _answer(self, query: PastQuery) -> PastAnswer | None:
        if self._failure is not None:
            return None
        if self.keeps_lines:
            self.history.finish()
            return self.history.run(query)
        empty = {ListChanges: Changes(0, ()), TakePage: Taken(0), CountLacking: Lacking(0)}
        return empty.get(type(query))

    def _commit_group(self) -> list[Persisted | StorageFailed | StorageRecovered]:
        committable = self._committable()
        if not committable:
            return []
        if self._failure is not None:
            if self._failure_reported:
                return []
            self._failure_reported = True
            return [StorageFailed(self._failure)]
        facts: list[Persisted | StorageFailed | StorageRecovered] = []
        if self._failure_reported:
            self._failure_reported = False
            facts.append(StorageRecovered())
        newest = self._queue[committable - 1]
        self._commit(committable)
        facts.append(Persisted(newest.token, newest.own_seq))
        return facts

    def give_up(self) -> list[StorageFailed]:
        """Time out on a hung disk. Returns the failure, unless one was already reported."""
        if self._failure_reported:
            return []
        self._failure_reported = True
        return [StorageFailed("the disk does not answer")]

    def _committable(self) -> int:
        """The number of queued batches up to the end of the last complete transaction."""
        count = len(self._queue)
        while count and self._queue[count - 1].open_ended:
            count -= 1
        return count

    def _commit(self, count: int) -> None:
        for batch in self._queue[:count]:
            self._image.apply(batch)
            if self.keeps_lines:
                self.history.begin(batch)
                if not self.history.erasures.exist():
                    self.history.finish()
        del self._queue[:count]

    def _open_history(self, saved: bytes | None) -> None:
        if self.keeps_lines and saved is None:
            self.history = MemoryHistory.empty()
        elif self.keeps_lines:
            connection = MemoryDatabase()
            connection.deserialize(saved)
            self.history = MemoryHistory(connection)

    def crash(self, rng: random.Random, *, keep: bool, torn: bool) -> None:
        """Lose power. ``keep`` False: the disk is lost too, and the next start is another replica.

        ``torn``: of what was not yet acknowledged, any number of whole transactions may have
        reached the disk, drawn from ``rng``.
        """
        if torn and self._failure is None:
            ends = [0] + [
                count for count, batch in enumerate(self._queue, 1) if not batch.open_ended
            ]
            self._commit(rng.choice(ends))
        self._queue.clear()
        self._failure_reported = False
        if not keep:
            self._image = Image()
            self._open_history(None)

    def close(self) -> bool:
        """Commit the complete transactions, unless the disk fails. Returns whether none is left."""
        if self._failure is None:
            self._commit(self._committable())
        complete = not self._queue
        self._queue.clear()
        self._failure_reported = False
        return complete

    def head_of(self, origin: ReplicaId) -> int:
        """The highest committed seq of this origin."""
        runs = self._image.runs.get(origin)
        return runs[-1].last if runs else 0

    def snapshot(self) -> Image:
        """A copy of the committed content."""
        saved = self.history.connection.serialize() if self.keeps_lines else None
        return replace(self._image.copy(), history=saved)

    def restore(self, older: Image, *, noticed: bool) -> None:
        """Restore an earlier snapshot while no node runs on this disk.

        ``noticed``: the fingerprint reveals the restore, as for a backup or a copied directory, and
        the next start takes a new replica id. Otherwise this models a virtual machine rollback.
        """
        self._queue.clear()
        self._failure_reported = False
        self._image = older.copy()
        self._open_history(older.history)
        if noticed:
            self._image.replica = None
            self._image.doubt = "the data directory or its database is a copy or was restored"
            if lot := self._image.meta.get(META_LOT):
                self._image.meta |= {META_UNCONFIRMED: lot, META_RUNNING: b""}

    def fail(self, reason: str) -> None:
        """From now on every commit fails: the disk is full."""
        self._failure = reason

    def recover(self) -> None:
        """Commits work again."""
        self._failure = None
