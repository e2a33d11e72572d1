"""Events that follow from the state and the time, and that no request causes.

There are three cases:

- A lot becomes full or is no longer full, because stays and the entries of known plates expire.
- Exits at two nodes together take a manual count below zero.
- A car has long been presumed gone. Its stay is removed, because its plate is personal data.

The live node with the lowest replica id checks all this once a second, and writes the events for
all nodes. It also advances the horizon of the count.
"""

from collections.abc import Callable, Iterator
from itertools import islice
from typing import Final

from parkingd.carpark.reconcile.count_horizon import HorizonSteps
from parkingd.carpark.reconcile.count_migration import migration
from parkingd.core.count.inherited_rules import needs_migration
from parkingd.core.events.kinds import Removal, Setting
from parkingd.core.lot.hand_count import ESTIMATING
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.lot.registers import COUNT, HELD_KEYS, LIKELY, STAY_HOURS
from parkingd.core.state.fullness import (
    fullness_writes,
    is_fullness_polled,
    open_fullness,
)
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import HybridTime, Now
from parkingd.protocol.cluster.lifecycle import estimate_start
from parkingd.protocol.consensus.requests import FixedDeadline, RoundRequest
from parkingd.protocol.consensus.rounds import Consensus
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values import removals

ATTEMPT_MS: Final = 3_000
"""Timeout of one attempt to reach the etcd quorum. The attempt is then retried."""

START_MS: Final = 60_000
"""How long after its start a node waits for absent members before it advances the horizon."""

REMOVALS_MAX: Final = 100
"""The most stays that are removed in one second."""


class DerivedEvents:
    """Writes the derived events."""

    def __init__(
        self,
        shared: NodeContext,
        consensus: Consensus,
        may_mint: Callable[[Now], bool],
        may_lack_events: Callable[[], bool],
    ) -> None:
        self._shared = shared
        self._state = shared.replica.state
        self._consensus = consensus
        self._may_mint = may_mint
        self._may_lack_events = may_lack_events
        self._horizon = HorizonSteps(shared)
        self._first_tick_ms: int | None = None

    def tick(self, now: Now) -> None:
        """Write the events that are due. Call this once a second."""
        shared = self._shared
        state = self._state
        if not shared.has_lot or not (
            is_fullness_polled(state)
            or state.metadata.rule(COUNT) == LIKELY
            or state.metadata.hand_count.difference
        ):
            return
        if self._first_tick_ms is None:
            self._first_tick_ms = now.mono_ms
        if not self._may_mint(now) or self._consensus.refusal() is not None:
            return
        if not self._changes(now):
            return
        if shared.is_strong:
            request = RoundRequest(
                self._write, lambda _: None, FixedDeadline(now.mono_ms + ATTEMPT_MS)
            )
            self._consensus.submit(request, now)
        else:
            self._write(now)

    def _changes(self, now: Now) -> list[Setting | Removal]:
        shared, metadata = self._shared, self._state.metadata
        if any(it.replica <= shared.replica_id for it in shared.peers_in_lot()):
            return []
        changes = self._occupancy_changes(now)
        if metadata.is_likely and self._has_heard_members(now):
            changes += (
                self._migration(now) if needs_migration(metadata) else self._horizon.next_step(now)
            )
        return changes

    def _migration(self, now: Now) -> list[Setting]:
        shared = self._shared
        is_cut_off = self._may_lack_events() and not shared.peers_in_lot()
        return migration(self._state, shared.event_time_ms(now), is_cut_off=is_cut_off)

    def _has_heard_members(self, now: Now) -> bool:
        """Whether this node has the events of all members, or of those that it can reach. A node
        that was switched off for days must not overwrite the horizon with an older one."""
        if not self._may_lack_events():
            return True
        has_waited = now.mono_ms - (self._first_tick_ms or 0) >= START_MS
        return has_waited and all(it.is_synced_since(0) for it in self._shared.peers_in_lot())

    def _occupancy_changes(self, now: Now) -> list[Setting | Removal]:
        state = self._state
        floor = state.metadata.hand_count.floor(state.recorded)
        changes: list[Setting | Removal] = [] if floor is None else [floor]
        if state.metadata.has_groups:
            groups = state.group_spaces(self._shared.clock.cluster_time_ms(now))
            wanted = zip(HELD_KEYS, open_fullness(state, groups), state.metadata.held, strict=True)
            changes += [Setting(key, int(new), None) for key, new, old in wanted if new != old]
        if state.metadata.is_likely:
            writes = fullness_writes(state, state.metadata.held)
            changes += [Setting(key, int(holds), None) for key, holds in writes]
            changes += self._removals(now)
        elif not self._may_lack_events():
            changes += estimate_start.after_upgrade(self._shared, now)
        return changes

    def _removals(self, now: Now) -> Iterator[Removal]:
        """The removals of the stays whose cars have been presumed gone for longer than the
        retention time of the journal."""
        shared, state = self._shared, self._state
        before = from_ms(max(0, shared.clock.expiry_time_ms(now) - shared.settings.journal_ms))
        if before >= _counting_since(state.metadata):
            for visit in islice(state.count.gone_before(before), REMOVALS_MAX):
                yield removals.expiry(visit.plate, visit.dot)

    def _write(self, now: Now) -> None:
        shared = self._shared
        shared.replies.when_decided(lambda: None)
        for body in self._changes(now):
            shared.replica.mint(body, shared.event_time_ms(now))


def _counting_since(metadata: LotMetadata) -> HybridTime:
    """When the rules for presuming a car gone last changed. The wait for a removal starts no
    earlier, so neither an upgrade nor a new setting removes a stay at once."""
    events = filter(None, map(metadata.setting_event, (COUNT, STAY_HOURS, ESTIMATING)))
    return max(it.time for it in events)
