"""Decides when an event is on disk: collects unsaved changes into batches, and tracks the commits.

1. `Replica` applies an event in memory at once, so that the next decision sees it. What it has
   changed waits in four places: the log (`UnsavedLog`), the records (`UnsavedChanges`), the lot
   metadata, and the `SavedCells`.
2. At the end of a turn of the event loop, `take_batch` moves all of it into one `Persist`, with the
   causal context that covers it. The batch gets the next *token*, a number that counts from 1.
3. The store commits the batches in order, and reports each token to `on_committed`. The event is
   now *durable*: `durable_seq` covers it if it is local, and `durable_vector` in any case.
4. Only then may a client or a member learn of a local event, which a crash could otherwise undo.
   Every delta, snapshot and heartbeat ends at `durable_seq`, and `Replies` holds a reply until
   `durable_token` reaches the `covering_token` of its request. A remote event is visible at once,
   because its origin has it on disk.

A failed commit is not rolled back: the store retries it, and `is_failing` holds meanwhile.

Garbage collection causes no commit, because each commit wears a memory card. Its changes wait for
the next batch that holds something else. After a crash the node collects the same garbage again.
"""

from collections import deque
from operator import attrgetter
from typing import Final, NamedTuple

from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import DOT_ORIGIN, DOT_SEQ, Dot, ReplicaId, Vector
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.replica.meta_rows import (
    META_CONTEXT,
    META_EARLY,
    META_FLOORS,
    META_HYBRID,
    META_LOT_METADATA,
    PackedLot,
    pack_early,
    pack_floors,
    pack_held,
)
from parkingd.protocol.replica.replica import Replica
from parkingd.protocol.replica.saved_cells import SavedCell, Urgency
from parkingd.protocol.values.lines import ErasedLines, MovedLines, Occurrence
from parkingd.protocol.wire.codec import pack_request, pack_rows
from parkingd.protocol.wire.messages import Run

STALL_MS: Final = 1_000
"""Reads stop waiting for the disk when a commit takes this long."""

GARBAGE_MAX: Final = 256
"""This many collected events, requests and tombstones get a commit of their own, so that no car
waits long for their deletion."""

EMPTY_BATCHES_MAX: Final = 14
"""The journal's expiry asks for a batch once a minute. After this many empty ones, a batch saves
the garbage and the time. It also shows an idle node whether its disk still works."""

_origin: Final = attrgetter("origin")
_seq: Final = attrgetter("seq")


class _SubmittedBatch(NamedTuple):
    """A batch that is not durable yet, and the version vector that it covers."""

    token: int
    vector: Vector


class DiskState:
    """What the disk has of one replica, and what it must get next. All fields are read only."""

    def __init__(self, replica: Replica) -> None:
        """Begin with a replica that was just loaded, so that the disk has all its events."""
        self._replica = replica
        self.durable_token = 0
        """The token of the last committed batch."""
        self.durable_seq = replica.own_seq
        """The seq of the last local event on disk."""
        self.durable_vector: Vector = dict(replica.state.context.vector)
        """The version vector of the events on disk, on which garbage collection may rely."""
        self.is_failing = False
        """The last commit has failed, and no retry has succeeded yet."""
        self.is_stalling = False
        """A commit takes `STALL_MS` or longer."""
        self.had_lot = replica.state.metadata.founding() is not None
        """The disk had events of the lot at the start, or under an earlier replica id."""
        self._token = 0
        """The token of the last batch that was taken."""
        self._in_flight: deque[_SubmittedBatch] = deque()
        self._empty_batches = EMPTY_BATCHES_MAX
        self._is_open_ended = False
        """The batches form one transaction, which the first batch without this flag commits."""
        self._is_batch_due = False
        """The next batch is needed even if nothing else has changed."""
        self._must_save_id = self._must_wipe = self._must_save_all = False
        self._early: SavedCell[dict[Dot, None] | None] = replica.cells.register_packed(
            META_EARLY, lambda early: pack_early(early or ()), None
        )
        self._packed_lot = PackedLot()
        replica.state.roster.heard(replica.id, self.durable_vector)

    # --- what is unsaved -----------------------------------------------------------------

    @property
    def covering_token(self) -> int:
        """The token of the batch after whose commit the disk has everything that was applied so
        far. That batch may not be taken yet."""
        replica = self._replica
        is_any_unsaved = (
            replica.unsaved_log.runs
            or replica.state.metadata.changed
            or replica.cells.urgency is Urgency.DELAYS_REPLIES
            or replica.state.stays.unsaved.has_records
        )
        return self._token + 1 if is_any_unsaved else self._token

    @property
    def needs_batch(self) -> bool:
        """Whether a change is worth a commit."""
        replica = self._replica
        log, records = replica.unsaved_log, replica.state.stays.unsaved
        return bool(
            self.covering_token > self._token
            or self._is_batch_due
            or (self._must_save_all and not self._is_open_ended)
            or replica.cells.urgency is Urgency.STARTS_BATCH
            # Erasure changes the log and the requests without an event.
            or log.rewritten
            or log.needs_scrub
            or records.requests
            or log.trimmed + records.garbage >= GARBAGE_MAX
        )

    def save_within_a_minute(self) -> None:
        """Make the next periodic batch a real commit, which saves the deferred cells."""
        self._empty_batches = EMPTY_BATCHES_MAX

    # --- batches -------------------------------------------------------------------------

    def take_batch(
        self,
        lines: tuple[Occurrence, ...] = (),
        moved: tuple[MovedLines, ...] = (),
        erased: tuple[ErasedLines, ...] = (),
        forget_before: int | None = None,
    ) -> Persist:
        """Collect all unsaved changes for the disk. The arguments come from the journal: see
        `Persist`."""
        replica = self._replica
        has_news = lines or moved or erased or self.needs_batch
        self._token += 1
        if not has_news and self._empty_batches < EMPTY_BATCHES_MAX:
            self._empty_batches += 1
            return Persist(
                open_ended=self._is_open_ended,
                journal_before=forget_before,
                own_seq=replica.own_seq,
                token=self._token,
            )
        state, log = replica.state, replica.unsaved_log
        if erased:
            replica.log_erasure.begin(state)
        is_whole_state = self._must_save_all and not self._is_open_ended
        if is_whole_state:
            self._must_save_all = False
            log.mark_all_unsaved()
            state.mark_all_unsaved()
            replica.cells.mark_all_unsaved()
        unsaved = state.stays.unsaved
        records = unsaved.records
        batch = Persist(
            wipe=self._must_wipe or is_whole_state,
            open_ended=self._is_open_ended,
            replica=replica.id if self._must_save_id else None,
            runs=tuple([Run(origin, first, tuple(events)) for origin, first, events in log.runs]),
            floors=tuple(log.floors.items()),
            rewritten=tuple(log.rewritten),
            needs_scrub=log.needs_scrub,
            records=tuple(
                zip(map(_origin, records), map(_seq, records), pack_rows(records), strict=True)
            ),
            dropped=tuple(unsaved.dropped),
            requests=tuple([(request, pack_request(e)) for request, e in unsaved.requests]),
            expired=tuple([it for it in unsaved.expired if it not in state.stays.requests]),
            journal=lines,
            journal_moved=moved,
            journal_erased=erased,
            journal_before=forget_before,
            # The meta rows describe a whole transaction, so only its last batch has them.
            meta=() if self._is_open_ended else self._take_meta(),
            is_whole_state=is_whole_state,
            own_seq=replica.own_seq,
            token=self._token,
        )
        log.clear()
        unsaved.clear()
        self._is_batch_due = self._must_wipe = self._must_save_id = False
        self._empty_batches = 0
        if not self._is_open_ended:
            self._in_flight.append(_SubmittedBatch(self._token, dict(state.context.vector)))
        return batch

    def _take_meta(self) -> tuple[tuple[str, bytes], ...]:
        replica = self._replica
        state = replica.state
        meta = [
            (META_CONTEXT, pack_held(state.context)),
            (META_HYBRID, state.clock.last.to_bytes(8, "big")),
        ]
        if state.stays.early != self._early.value:
            self._early.set(dict(state.stays.early))
        if replica.cells.unsaved:
            meta += replica.cells.take(self._token)
        if replica.unsaved_log.floors:
            meta.append((META_FLOORS, pack_floors(replica.log.floors())))
        if state.metadata.changed:
            meta.append((META_LOT_METADATA, self._packed_lot.pack(state.metadata)))
            state.metadata.mark_saved()
        return tuple(meta)

    # --- reports of the store ------------------------------------------------------------

    def on_committed(self, token: int, own_seq: int) -> None:
        """Record that the batch with this token and all before it are on disk."""
        replica = self._replica
        self.durable_seq = max(self.durable_seq, own_seq)
        self.durable_token = max(self.durable_token, token)
        while self._in_flight and self._in_flight[0].token <= token:
            self.durable_vector = self._in_flight.popleft().vector
        replica.state.roster.heard(replica.id, self.durable_vector)
        if replica.log_erasure.pending_seq:
            replica.log_erasure.on_durable(own_seq)
        if replica.cells.in_flight:
            replica.cells.on_committed(token)

    def on_failed(self) -> None:
        """Record that a commit has failed."""
        self.is_failing = True

    def on_recovered(self) -> None:
        """Record that the retry of a failed commit has succeeded."""
        self.is_failing = False

    def on_latency(self, commit_ms: int) -> None:
        """Record how long a commit takes."""
        self.is_stalling = commit_ms >= STALL_MS

    def on_damaged(self) -> None:
        """Record that the database is damaged: the next complete batch holds the whole state."""
        self._must_save_all = True

    # --- what is durable, and so may be shown --------------------------------------------

    @property
    def is_all_durable(self) -> bool:
        """Whether everything that was applied is on disk."""
        return self.durable_token >= self.covering_token

    @property
    def is_commit_pending(self) -> bool:
        """Whether the store has a batch that it may commit, and has not committed yet."""
        return self.durable_token < self._token and not self._is_open_ended

    @property
    def is_founding_durable(self) -> bool:
        """Whether the founding of the lot is on this disk, or came from another node's disk."""
        founded = self._replica.state.metadata.founding_dot()
        return founded is not None and (
            founded[DOT_ORIGIN] != self._replica.id or founded[DOT_SEQ] <= self.durable_seq
        )

    def shown_context(self) -> CausalContext:
        """The causal context that peers may see: it omits local events that are not on disk."""
        replica = self._replica
        if self.durable_seq == replica.own_seq:
            return replica.state.context
        context = replica.state.context.copy()
        context.vector[replica.id] = self.durable_seq
        return context

    def shown_checksum(self) -> bytes | None:
        """The state checksum that goes with `shown_context`. None while the state has local events
        that are not on disk, or may differ from an intact replica with the same events."""
        replica = self._replica
        is_shown = self.durable_seq == replica.own_seq and replica.state.is_checksum_comparable()
        return replica.state.checksum() if is_shown and not replica.is_incomplete else None

    def own_runs(self, first: int, last: int) -> list[Run]:
        """Read these durable local events for sending: see `EventLog.runs`."""
        assert last <= self.durable_seq
        return self._replica.log.runs(self._replica.id, first, last)

    # --- changes of the whole replica ----------------------------------------------------

    def change_replica_id(self, new_id: ReplicaId) -> None:
        """Let the replica mint under a new id, and save that id. All events and data are kept."""
        assert self.is_all_durable
        self._replica.change_id(new_id)
        self.had_lot |= self.durable_seq > 0
        self.durable_seq = 0
        self._must_save_id = self._is_batch_due = True
        self._replica.state.roster.heard(new_id, self.durable_vector)

    def hold_commits(self) -> None:
        """Suspend commits until `release_commits`, so that the disk never has half a snapshot."""
        self._is_open_ended = True

    def release_commits(self) -> None:
        """Resume commits after a snapshot. The next batch commits all of it in one transaction."""
        self._is_open_ended, self._is_batch_due = False, True

    def wipe(self) -> None:
        """Drop everything but the local events, in memory and on disk, after a streamed snapshot
        was interrupted."""
        replica = self._replica
        replica.drop_remote_events()
        self._must_wipe = self._is_batch_due = True
        self._is_open_ended = False
        replica.state.roster.heard(replica.id, self.durable_vector)
