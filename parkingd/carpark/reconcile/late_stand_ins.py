"""Settles the unmatched exits whose *stand-in* (another tag or plate of the same holder) was not
known to be inside when they were recorded.

A car enters by tag on one side of a partition, and leaves under its plate on the other. No
tombstone hides the stay of the tag, so an event must end it: the removal by which an operator
settles the exit of a similar plate. Its request id is derived from that of the exit, so several
nodes may write it. The same repair serves buffered entries and imports.
"""

from collections.abc import Callable, Iterable
from functools import partial
from typing import Final

from parkingd.carpark.readings.car_events.stand_ins import holder_of, stand_in
from parkingd.carpark.readings.car_repairs import settle
from parkingd.carpark.reconcile.derived_events import ATTEMPT_MS
from parkingd.core.cars.unmatched import unmatched_requests
from parkingd.core.events.kinds import MATCHED_NONE, Correction, Enter, Exit
from parkingd.core.events.records import RequestEffect
from parkingd.core.time.hybrid import from_ms, physical_ms
from parkingd.core.time.ids import HYBRID_MAX, HybridTime, Now
from parkingd.protocol.consensus.requests import FixedDeadline, RoundRequest
from parkingd.protocol.consensus.rounds import Consensus
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values import removals
from parkingd.protocol.values.limits import REQUEST_MEMORY_MS
from parkingd.protocol.wire.plain_entries import Events, PlainEntries

LATE_MS: Final = 2_000
"""An entry that arrives within this time is not late, so the exit of its car cannot have arrived
before it."""

CHECKS_MAX: Final = 10
"""The number of exits that one tick checks. A check takes up to 2 ms, and its search for similar
plates takes 7 ms for 50,000 plates on record."""


class LateStandIns:
    """Finds the unmatched exits that have a stand-in after all, and settles them."""

    def __init__(
        self, shared: NodeContext, consensus: Consensus, may_mint: Callable[[Now], bool]
    ) -> None:
        self._shared = shared
        self._state = shared.replica.state
        self._consensus = consensus
        self._may_mint = may_mint
        self._due: dict[str, HybridTime] | None = {}
        """For each holder whose exits need a check: the time of the earliest such exit. None if all
        exits do."""
        self._unchecked: set[bytes] = set()
        """The request ids of the exits that wait for their check."""
        self._is_submitted = False
        """Whether a check waits for the etcd quorum."""

    def check_all(self) -> None:
        """Check all unmatched exits, because a snapshot may have brought them or their entries."""
        self._due = None

    def on_events(self, events: Events, now: Now) -> None:
        """Note the unmatched exits and the late entries among these events of any node."""
        state = self._state
        if self._due is None or not state.plate_list.tag_holders:
            return
        late = from_ms(max(0, self._shared.event_time_ms(now) - LATE_MS))
        if isinstance(events, PlainEntries):
            cars = [(it.plate, it.time) for it in events.stays if it.time < late]
        else:
            cars = [
                (body.plate, time)
                for _, _, time, body in events
                if (isinstance(body, Enter | Correction) and time < late)
                or (isinstance(body, Exit) and body.matched == MATCHED_NONE)
            ]
        for plate, time in cars:
            if holder := holder_of(state, plate, physical_ms(time)):
                self._due[holder] = min(time, self._due.get(holder, time))

    def tick(self, now: Now) -> None:
        """Check some of the exits that are due. Call this once a second."""
        shared = self._shared
        if self._is_submitted or not self._may_mint(now) or self._consensus.refusal() is not None:
            return
        if self._due != {} and self._state.plate_list.tag_holders:
            self._unchecked |= self._due_exits(now)
        self._due = {}
        if self._unchecked and shared.is_strong:
            self._is_submitted = True
            request = RoundRequest(
                self._settle, lambda _: self._finish(()), FixedDeadline(now.mono_ms + ATTEMPT_MS)
            )
            self._consensus.submit(request, now)
        elif self._unchecked:
            self._settle(now)

    def _due_exits(self, now: Now) -> set[bytes]:
        state, due = self._state, self._due
        return {
            request
            for request, effect in self._unmatched(now).items()
            if (holder := holder_of(state, effect.plate, physical_ms(effect.time)))
            and (due is None or effect.time >= due.get(holder, HYBRID_MAX))
        }

    def _unmatched(self, now: Now) -> dict[bytes, RequestEffect]:
        after = from_ms(max(0, self._shared.event_time_ms(now) - REQUEST_MEMORY_MS))
        return unmatched_requests(self._state.stays, after)

    def _settle(self, now: Now) -> None:
        """Check the earliest unchecked exits, and settle those that have a stand-in."""
        shared, exits = self._shared, self._unmatched(now)
        state, now_ms = self._state, shared.event_time_ms(now)
        checked = self._unchecked - exits.keys()
        in_order = sorted(self._unchecked - checked, key=lambda it: (exits[it].time, it))
        for request in in_order[:CHECKS_MAX]:
            checked.add(request)
            left = exits[request]
            if partner := stand_in(
                state, left.plate, left.gate, left.time, now_ms, may_be_rear=True
            ):
                settle(shared, partner, request, removals.REASON_SAME_HOLDER, now)
                if shared.is_strong:
                    break  # The next decision needs this one in the state.
        shared.replies.when_decided(partial(self._finish, checked))

    def _finish(self, checked: Iterable[bytes]) -> None:
        self._unchecked.difference_update(checked)
        self._is_submitted = False
