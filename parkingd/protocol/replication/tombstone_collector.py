"""Garbage collection of the tombstones of stays.

A tombstone hides every earlier entry of its plate, however late that entry arrives: from a node
that was away, a lot that was founded separately, a disk that was rolled back, or an import. So a
tombstone is kept until all of these hold:
  - It is older than `TOMBSTONE_RETENTION_MS`.
  - The disk of every member has the tombstone, and the earlier events from those disks have arrived
    here. Beyond `ABSENT_TOMBSTONES_MAX`, only the tombstones that an absent member may need wait
    for that member: see `replica.absences`.
  - Under `count likely`, the count no longer reads it: see `core.lot.horizon`.

A tombstone is dropped only when it hides nothing. Any stay that it still hides is first ended by an
ordinary `Removal`, which reaches every node, so replicas never diverge because one collected
earlier than another. The live node with the lowest replica id writes that event. That node may lack
the hidden entry, so the other nodes take their turns after a delay.

A tombstone also holds request ids, to hide the stays that retries recorded on other nodes. No
request is retried after a day, so the tombstone is then *thinned*: it loses its request ids, and
with them much of its size. Here too, a stay that would reappear is first removed.
"""

from collections.abc import Callable
from typing import Final

from parkingd.core.cars.old_tombstones import hidden_by, oldest_tombstones, tombstones_of_origin
from parkingd.core.events.records import Tombstone, is_of_removal, thinned, tombstone_time
from parkingd.core.lot.horizon import horizon_of
from parkingd.core.lot.metadata import founded_ms
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import from_ms, latest_of, physical_ms
from parkingd.core.time.ids import HYBRID_MAX, SEQ_MAX, Dot, HybridTime, Now, ReplicaId
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.replica.absences import is_pinned
from parkingd.protocol.values import removals
from parkingd.protocol.values.limits import REQUEST_MEMORY_MS

TOMBSTONE_RETENTION_MS: Final = 30 * 24 * 3600 * 1000
"""The retention of a tombstone. If halved, an entry that arrives after 15 days resurrects a car
that has left. If doubled, there are twice as many tombstones. At 1,500 exits a day there are 45,000
tombstones, some 30 MB."""

TOMBSTONES_MAX: Final = 300_000
"""Above this count the oldest tombstones are dropped early: after six days, at 50,000 exits a
day."""

ABSENT_TOMBSTONES_MAX: Final = 50_000
"""Above this count an expired tombstone waits for an absent member only if it is pinned. If halved,
that applies from the 30th day at 2,000 cars a day. If doubled, the tombstones take some 35 MB
more."""

SLICE_MAX: Final = 1_000
"""The most tombstones that one call drops, which takes some 10 ms."""

THIN_MS: Final = REQUEST_MEMORY_MS
"""The age at which a tombstone is thinned. If halved, an entry that was retried on an absent node
may reappear after 12 hours. If doubled, twice as many tombstones are not thinned, and take 650
bytes instead of 380."""

TURN_MS: Final = 10_000
"""How long a node waits, per live node with a lower replica id, before it closes the stays that a
tombstone hides."""


def exits_known_since_ms(shared: NodeContext, now: Now) -> int:
    """The wall time, in milliseconds, since which this node still has the tombstone of every exit;
    0 if no tombstone of this lot has been dropped yet."""
    stays = shared.replica.state.stays
    if stays.tombstone_count > TOMBSTONES_MAX - SLICE_MAX:
        return physical_ms(
            max(tombstone_time(tombstone) for tombstone in oldest_tombstones(stays, HYBRID_MAX, 1))
        )
    return _retained_since_ms(shared, now)


def _retained_since_ms(shared: NodeContext, now: Now) -> int:
    """The wall time since which all tombstones must be kept.

    A lot that is younger than `TOMBSTONE_RETENTION_MS` accepts entries of any age, so it keeps all
    tombstones. That does not apply if a fast clock has dated its founding far in the future.
    """
    lot = shared.lot
    before_ms = shared.clock.confirmed_ms(now) - TOMBSTONE_RETENTION_MS
    latest_ms = shared.clock.cluster_time_ms(now) + TOMBSTONE_RETENTION_MS
    is_young = lot is None or before_ms <= founded_ms(lot) <= latest_ms
    return 0 if is_young else max(0, before_ms)


def _expired_before_ms(shared: NodeContext, now: Now) -> int:
    by_age_ms = min(
        shared.clock.expiry_time_ms(now) - TOMBSTONE_RETENTION_MS, _retained_since_ms(shared, now)
    )
    return max(0, min(by_age_ms, physical_ms(_needed_since(shared.replica.state))))


def _needed_since(state: LotState) -> HybridTime:
    """The time of the first tombstone that the count may read: see `core.lot.horizon`."""
    metadata = state.metadata
    horizon = horizon_of(metadata) if metadata.is_likely else None
    return HYBRID_MAX if horizon is None else horizon.time + 1


class TombstoneCollector:
    """Shrinks the old tombstones of one node, and drops the expired ones."""

    def __init__(self, shared: NodeContext, may_mint: Callable[[Now], bool]) -> None:
        self._shared = shared
        self._state = shared.replica.state
        self._may_mint = may_mint
        self._thinned: dict[ReplicaId, int] = {}
        """By origin: the seq up to which all tombstones are thinned."""
        self._pinned: dict[ReplicaId, int] = {}
        """By origin: the seq up to which `_drop_unpinned` has looked at all tombstones."""

    def tick(self, now: Now) -> int:
        """Remove the request ids from tombstones that are a day old, and drop the expired
        tombstones.
        Returns the number dropped. Call this once a second."""
        absent_ms = self._note_absences(now)
        if not self._state.stays.tombstone_count:
            return 0
        with self._state.stays.unsaved.collecting_garbage():
            dropped = self._collect(now)
            if absent_ms:
                dropped += self._drop_unpinned(absent_ms, now)
        return dropped

    def _note_absences(self, now: Now) -> int:
        """Save who is away, and return when the latest absence began; 0 if there is none. An
        absence ends only when the member's events have arrived."""
        shared, replica = self._shared, self._shared.replica
        known = replica.absences.since_ms
        names = set(shared.absent_nodes().values()) - shared.members.undiallable
        names |= known.keys() & {m.name for m in shared.peers_in_lot() if not m.is_synced_since(0)}
        if names != known.keys():
            now_ms = max(shared.clock.cluster_time_ms(now), physical_ms(replica.state.clock.last))
            replica.absences.update(names, now_ms)
            self._pinned = {}
        return max(replica.absences.since_ms.values(), default=0)

    def _drop_unpinned(self, absent_ms: int, now: Now) -> int:
        shared, stays = self._shared, self._state.stays
        before_ms = _expired_before_ms(shared, now)
        latest = latest_of(shared.clock.cluster_time_ms(now))
        count, left = stays.tombstone_count, SLICE_MAX
        for origin in list(stays.tombstone_order):
            while left and stays.tombstone_count > ABSENT_TOMBSTONES_MAX:
                next_tombstones = tombstones_of_origin(
                    stays, origin, self._pinned.get(origin, 0), SEQ_MAX, 1
                )
                if not next_tombstones:
                    break
                tombstone = next_tombstones[0]
                if from_ms(before_ms) <= tombstone_time(tombstone) <= latest:
                    break
                if tombstone_time(tombstone) <= latest and not is_pinned(tombstone, absent_ms):
                    if not self._hides_nothing(tombstone, before_ms, now):
                        break
                    stays.drop(tombstone.plate, (origin, tombstone.seq))
                self._pinned[origin] = tombstone.seq
                left -= 1
        return count - stays.tombstone_count

    def _collect(self, now: Now) -> int:
        shared = self._shared
        state = self._state
        expiry_time_ms = shared.clock.expiry_time_ms(now)
        self._thin(expiry_time_ms - THIN_MS, now)
        excess = state.stays.tombstone_count - TOMBSTONES_MAX
        before_ms = expiry_time_ms - TOMBSTONE_RETENTION_MS
        latest = latest_of(shared.clock.cluster_time_ms(now))
        if excess > 0:
            tombstones = oldest_tombstones(state.stays, _needed_since(state), SLICE_MAX, latest)[
                :excess
            ]
        else:
            before = from_ms(_expired_before_ms(shared, now))
            tombstones = oldest_tombstones(state.stays, before, SLICE_MAX, latest)
        if not tombstones:
            return 0
        stable = state.roster.causally_stable(state.context.vector, state.metadata.released)
        dropped = 0
        for tombstone in tombstones:
            is_stable = tombstone.seq <= stable.get(tombstone.origin, 0)
            if (is_stable or excess > 0) and self._hides_nothing(tombstone, before_ms, now):
                state.stays.drop(tombstone.plate, (tombstone.origin, tombstone.seq))
                dropped += 1
        return dropped

    def _hides_nothing(self, tombstone: Tombstone, before_ms: int, now: Now) -> bool:
        """Whether this tombstone no longer hides any stay. Stays that it still hides are removed
        first, if it is this node's turn to do so."""
        hidden = hidden_by(self._state.stays, tombstone)
        return not hidden or self._close(
            hidden, before_ms - physical_ms(tombstone_time(tombstone)), now
        )

    def _thin(self, before_ms: int, now: Now) -> None:
        state = self._state
        due = [each for each in state.context.replicas() if self._is_due(each, before_ms)]
        if not due:
            return  # The usual case: every unthinned tombstone is less than a day old.
        stable = state.roster.causally_stable(state.context.vector, state.metadata.released)
        left = SLICE_MAX
        for origin in due:
            after = self._thinned.get(origin, 0)
            upto = stable.get(origin, 0)
            for tombstone in tombstones_of_origin(state.stays, origin, after, upto, left):
                left -= 1
                overdue_ms = before_ms - physical_ms(tombstone_time(tombstone))
                if overdue_ms < 0 or not self._try_thin(tombstone, overdue_ms, now):
                    break
                self._thinned[origin] = tombstone.seq

    def _is_due(self, origin: ReplicaId, before_ms: int) -> bool:
        """Whether this origin's oldest tombstone that still has its request ids is old enough to
        lose them."""
        after = self._thinned.get(origin, 0)
        first = tombstones_of_origin(self._state.stays, origin, after, SEQ_MAX, 1)
        return bool(first) and physical_ms(tombstone_time(first[0])) <= before_ms

    def _try_thin(self, tombstone: Tombstone, overdue_ms: int, now: Now) -> bool:
        """Remove the request ids from this tombstone, unless they are still needed to hide a stay.
        Returns False if the caller must try again later."""
        thin = thinned(tombstone)
        if is_of_removal(tombstone) or tombstone == thin:
            return True
        stays = self._state.stays
        by_time = hidden_by(stays, thin)
        hidden = {
            plate: rest
            for plate, dots in hidden_by(stays, tombstone).items()
            if (rest := [dot for dot in dots if dot not in by_time.get(plate, ())])
        }
        if hidden and not self._close(hidden, overdue_ms, now):
            return False
        stays.thin(tombstone)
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
