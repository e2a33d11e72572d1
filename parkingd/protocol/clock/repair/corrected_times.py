"""A stay whose plate this node has corrected follows its entry to the right time.

A corrected stay has the time of the entry that was misread. If a wrong clock had dated this entry,
the node of the entry records it anew (`restamping`). Where the two nodes did not hear each other,
the record then has two stays of one cause, and the corrected stay with the wrong time is shown.

So the right time is read from the other stays of the cause, and not from an event alone: that event
may come inside a snapshot, before a restart, or together with a later one.
"""

from __future__ import annotations

from collections.abc import Sequence

from parkingd.core.cars.restamping import restamped_entry
from parkingd.core.cars.stays import is_corrected, stay_since_ms
from parkingd.core.events.kinds import FLAG_REDATED, Enter, Event
from parkingd.core.events.records import EXTRA, EXTRA_FLAGS, ORIGIN, Stay, time_of
from parkingd.core.time.hybrid import from_ms, physical_ms
from parkingd.core.time.ids import HybridTime, Now
from parkingd.protocol.node_context import NodeContext


class CorrectedTimes:
    """One per node."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._spread = from_ms(shared.settings.clock_spread_ms_max)
        self._due: dict[bytes, HybridTime | None] = {}
        """The causes to look at, each with the time at which an event last recorded it anew."""
        self._is_all_due = False
        self._was_agreed = False

    def on_entered(self, event: Event) -> None:
        """Another node has recorded an entry anew."""
        assert isinstance(event.body, Enter)
        cause = event.body.cause
        if cause is not None and self._own(self._shared.replica.state.stays.stays_of_cause(cause)):
            self._due[cause] = event.time

    def look_at_all(self) -> None:
        """The node has started, a snapshot has brought stays, or the wall time has jumped."""
        self._is_all_due = True

    def follow(self, now: Now) -> int:
        """Record the own corrected stays anew that have a wrong time; returns how many."""
        stays, is_agreed = self._shared.replica.state.stays, self._shared.clock.is_agreed
        if self._is_all_due or (is_agreed and not self._was_agreed):
            self._due = dict.fromkeys(stays.shared_causes()) | self._due
        self._is_all_due, self._was_agreed = False, is_agreed
        due, self._due = self._due, {}
        count = 0
        for cause, heard in due.items():
            peers = stays.stays_of_cause(cause)
            for stay in self._own(peers):
                time = self._right_time(stay, peers, heard, now)
                if abs(time - time_of(stay)) > self._spread:
                    self._move(stay, time)
                    count += 1
        return count

    def _own(self, stays: Sequence[Stay]) -> list[Stay]:
        """The stays among these that this node has corrected, also under an earlier replica id."""
        name, name_of = self._shared.settings.name, self._shared.replica.state.metadata.name_of
        return [stay for stay in stays if is_corrected(stay) and name_of(stay[ORIGIN]) == name]

    def _right_time(
        self, stay: Stay, peers: Sequence[Stay], heard: HybridTime | None, now: Now
    ) -> HybridTime:
        """The time of the entry as it was recorded anew. Where another node has corrected that
        entry too, only the event tells the time, or the fact that the own stay lies ahead."""
        anew = [time_of(peer) for peer in peers if _is_anew(peer) and not is_corrected(peer)]
        if anew:
            return min(anew)
        if heard is not None:
            return heard
        latest = from_ms(self._shared.event_time_ms(now)) + self._spread
        if not self._shared.clock.is_agreed or time_of(stay) <= latest:
            return time_of(stay)
        return max((time for time in map(time_of, peers) if time <= latest), default=time_of(stay))

    def _move(self, stay: Stay, time: HybridTime) -> None:
        is_told = stay_since_ms(stay) != physical_ms(time_of(stay))
        moved_ms = 0 if is_told else physical_ms(time) - physical_ms(time_of(stay))
        self._shared.replica.mint_at(restamped_entry(stay, moved_ms), time)


def _is_anew(stay: Stay) -> bool:
    return stay[EXTRA] is not None and bool(stay[EXTRA][EXTRA_FLAGS] & FLAG_REDATED)
