"""Garbage collection of exit marks, the tombstones of stays.

A mark hides every earlier entry of its plate, however late that entry arrives: from a node that was
away, a lot that was founded separately, a disk that was rolled back, or an import. So a mark is
kept until all of these hold:
  - It is older than `MARKS_MS`.
  - The disk of every member has the mark, and the earlier events from those disks have arrived
    here. Beyond `ABSENT_MARKS_MAX`, only the marks that an absent member may need wait for that
    member: see `replica.absences`.
  - Under `count likely`, the count no longer reads it: see `core.lot.horizon`.

A mark is dropped only when it hides nothing. Any stay that it still hides is first ended by an
ordinary `Removal`, which reaches every node, so replicas never diverge because one collected
earlier than another. The live node with the lowest replica id writes that event. That node may lack
the hidden entry, so the other nodes take their turns after a delay.

A mark also holds request ids, to hide the stays that retries recorded on other nodes. No request is
retried after a day, so the mark is then *thinned*: it loses its request ids, and with them much of
its size. Here too, a stay that would reappear is first removed.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Final

from parkingd.core.cars.mark_collection import hidden_by, marks_of_origin, oldest_marks
from parkingd.core.events.records import ORIGIN, PLATE, SEQ, Mark, is_of_removal, marked_at, thinned
from parkingd.core.lot.horizon import horizon_of
from parkingd.core.lot.metadata import founded_ms
from parkingd.core.time.hybrid import from_ms, latest_of, physical_ms
from parkingd.core.time.ids import HYBRID_MAX, SEQ_MAX, Dot, HybridTime, Now, ReplicaId
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.replica.absences import absences, is_pinned
from parkingd.protocol.replica.saved_values import META_ABSENCES
from parkingd.protocol.values import removals
from parkingd.protocol.values.limits import REQUEST_MEMORY_MS

MARKS_MS: Final = 30 * 24 * 3600 * 1000
"""The retention of a mark. If halved, an entry that arrives after 15 days resurrects a car that has
left. If doubled, there are twice as many marks. At 1,500 exits a day there are 45,000 marks, some
30 MB."""

MARKS_MAX: Final = 300_000
"""Above this count the oldest marks are dropped early: after six days, at 50,000 exits a day."""

ABSENT_MARKS_MAX: Final = 50_000
"""Above this count an expired mark waits for an absent member only if it is pinned. If halved, that
applies from the 30th day at 2,000 cars a day. If doubled, the marks take some 35 MB more."""

SLICE_MAX: Final = 1_000
"""The most marks that one call drops, which takes some 10 ms."""

THIN_MS: Final = REQUEST_MEMORY_MS
"""The age at which a mark is thinned. If halved, an entry that was retried on an absent node may
reappear after 12 hours. If doubled, twice as many marks are not thinned, and take 650 bytes instead
of 380."""

TURN_MS: Final = 10_000
"""How long a node waits, per live node with a lower replica id, before it closes the stays that a
mark hides."""


def exits_known_since_ms(shared: NodeContext, now: Now) -> int:
    """The wall time, in milliseconds, since which this node still has the mark of every exit; 0 if
    no mark of this lot has been dropped yet."""
    stays = shared.replica.state.stays
    if stays.mark_count > MARKS_MAX - SLICE_MAX:
        return physical_ms(max(marked_at(mark) for mark in oldest_marks(stays, HYBRID_MAX, 1)))
    return _retained_since_ms(shared, now)


def _retained_since_ms(shared: NodeContext, now: Now) -> int:
    """The wall time since which all exit marks must be kept.

    A lot that is younger than `MARKS_MS` accepts entries of any age, so it keeps all marks. That
    does not apply if a fast clock has dated its founding far in the future.
    """
    lot = shared.lot
    before_ms = shared.clock.confirmed_ms(now) - MARKS_MS
    latest_ms = shared.clock.cluster_time_ms(now) + MARKS_MS
    is_young = lot is None or before_ms <= founded_ms(lot) <= latest_ms
    return 0 if is_young else max(0, before_ms)


def _expired_before_ms(shared: NodeContext, now: Now) -> int:
    by_age_ms = min(shared.clock.expiry_time_ms(now) - MARKS_MS, _retained_since_ms(shared, now))
    return max(0, min(by_age_ms, physical_ms(_needed_since(shared))))


def _needed_since(shared: NodeContext) -> HybridTime:
    """The time of the first exit mark that the count may read: see `core.lot.horizon`."""
    metadata = shared.replica.state.metadata
    horizon = horizon_of(metadata) if metadata.is_likely else None
    return HYBRID_MAX if horizon is None else horizon.time + 1


class ExitMarks:
    """Shrinks the old exit marks (tombstones) of one node, and drops the expired ones."""

    def __init__(self, shared: NodeContext, may_mint: Callable[[Now], bool]) -> None:
        self._shared = shared
        self._may_mint = may_mint
        self._thinned: dict[ReplicaId, int] = {}
        """By origin: the seq up to which all marks are thinned."""
        self._pinned: dict[ReplicaId, int] = {}
        """By origin: the seq up to which `_drop_unpinned` has looked at all marks."""

    def tick(self, now: Now) -> int:
        """Remove the request ids from exit marks that are a day old, and drop the expired marks.
        Returns the number dropped. Call this once a second."""
        absent_ms = self._note_absences(now)
        if not self._shared.replica.state.stays.mark_count:
            return 0
        with self._shared.replica.collecting_marks():
            dropped = self._collect(now)
            if absent_ms:
                dropped += self._drop_unpinned(absent_ms, now)
        return dropped

    def _note_absences(self, now: Now) -> int:
        """Save who is away, and return when the latest absence began; 0 if there is none. An
        absence ends only when the member's events have arrived."""
        shared, replica = self._shared, self._shared.replica
        known = absences(replica.saved_values)
        names = set(shared.absent_nodes().values()) - shared.heard_by_others
        names |= known.keys() & {m.name for m in shared.peers_in_lot() if not m.is_synced_since(0)}
        if names != known.keys():
            now_ms = max(shared.clock.cluster_time_ms(now), physical_ms(replica.state.clock.last))
            known = {it: known.get(it, now_ms) for it in names}
            self._pinned = {}
            replica.saved_values[META_ABSENCES] = json.dumps(sorted(known.items())).encode()
        return max(known.values(), default=0)

    def _drop_unpinned(self, absent_ms: int, now: Now) -> int:
        shared, stays = self._shared, self._shared.replica.state.stays
        before_ms = _expired_before_ms(shared, now)
        latest = latest_of(shared.clock.cluster_time_ms(now))
        count, left = stays.mark_count, SLICE_MAX
        for origin in list(stays.mark_order):
            while left and stays.mark_count > ABSENT_MARKS_MAX:
                next_marks = marks_of_origin(stays, origin, self._pinned.get(origin, 0), SEQ_MAX, 1)
                if not next_marks:
                    break
                mark = next_marks[0]
                if from_ms(before_ms) <= marked_at(mark) <= latest:
                    break
                if marked_at(mark) <= latest and not is_pinned(mark, absent_ms):
                    if not self._hides_nothing(mark, before_ms, now):
                        break
                    stays.drop(mark[PLATE], (origin, mark[SEQ]))
                self._pinned[origin] = mark[SEQ]
                left -= 1
        return count - stays.mark_count

    def _collect(self, now: Now) -> int:
        shared = self._shared
        state = shared.replica.state
        expiry_time_ms = shared.clock.expiry_time_ms(now)
        self._thin(expiry_time_ms - THIN_MS, now)
        excess = state.stays.mark_count - MARKS_MAX
        before_ms = expiry_time_ms - MARKS_MS
        latest = latest_of(shared.clock.cluster_time_ms(now))
        if excess > 0:
            marks = oldest_marks(state.stays, _needed_since(shared), SLICE_MAX, latest)[:excess]
        else:
            before = from_ms(_expired_before_ms(shared, now))
            marks = oldest_marks(state.stays, before, SLICE_MAX, latest)
        if not marks:
            return 0
        stable = state.roster.causally_stable(state.context.vector, state.metadata.released)
        dropped = 0
        for mark in marks:
            is_stable = mark[SEQ] <= stable.get(mark[ORIGIN], 0)
            if (is_stable or excess > 0) and self._hides_nothing(mark, before_ms, now):
                state.stays.drop(mark[PLATE], (mark[ORIGIN], mark[SEQ]))
                dropped += 1
        return dropped

    def _hides_nothing(self, mark: Mark, before_ms: int, now: Now) -> bool:
        """Whether this exit mark no longer hides any stay. Stays that it still hides are removed
        first, if it is this node's turn to do so."""
        hidden = hidden_by(self._shared.replica.state.stays, mark)
        return not hidden or self._close(hidden, before_ms - physical_ms(marked_at(mark)), now)

    def _thin(self, before_ms: int, now: Now) -> None:
        state = self._shared.replica.state
        due = [each for each in state.context.replicas() if self._is_due(each, before_ms)]
        if not due:
            return  # The usual case: every unthinned mark is less than a day old.
        stable = state.roster.causally_stable(state.context.vector, state.metadata.released)
        left = SLICE_MAX
        for origin in due:
            after = self._thinned.get(origin, 0)
            upto = stable.get(origin, 0)
            for mark in marks_of_origin(state.stays, origin, after, upto, left):
                left -= 1
                overdue_ms = before_ms - physical_ms(marked_at(mark))
                if overdue_ms < 0 or not self._is_thin(mark, overdue_ms, now):
                    break
                self._thinned[origin] = mark[SEQ]

    def _is_due(self, origin: ReplicaId, before_ms: int) -> bool:
        """Whether this origin's oldest exit mark that still has its request ids is old enough to
        lose them."""
        after = self._thinned.get(origin, 0)
        first = marks_of_origin(self._shared.replica.state.stays, origin, after, SEQ_MAX, 1)
        return bool(first) and physical_ms(marked_at(first[0])) <= before_ms

    def _is_thin(self, mark: Mark, overdue_ms: int, now: Now) -> bool:
        """Remove the request ids from this exit mark, unless they are still needed to hide a stay.
        Returns False if the caller must try again later."""
        thin = thinned(mark)
        if is_of_removal(mark) or mark == thin:
            return True
        stays = self._shared.replica.state.stays
        by_time = hidden_by(stays, thin)
        hidden = {
            plate: rest
            for plate, dots in hidden_by(stays, mark).items()
            if (rest := [dot for dot in dots if dot not in by_time.get(plate, ())])
        }
        if hidden and not self._close(hidden, overdue_ms, now):
            return False
        stays.thin(mark)
        return True

    def _close(self, hidden: dict[str, list[Dot]], overdue_ms: int, now: Now) -> bool:
        """Remove these stays if it is this node's turn: a node waits `TURN_MS` for each member with
        a lower replica id. Returns whether the stays were removed."""
        shared = self._shared
        own = shared.replica_id
        before_us = sum(1 for member in shared.peers_in_lot() if member.replica < own)
        if overdue_ms < before_us * TURN_MS or not self._may_mint(now):
            return False
        for plate, dots in hidden.items():
            shared.replica.mint(removals.discard(plate, tuple(dots)), shared.event_time_ms(now))
        return True
