"""Clock repair for stays whose plate this node has corrected: they follow their original entry.

A corrected stay inherits the time of the misread entry. If a wrong clock stamped that entry, its
node restamps it (see `restamping`). If the two nodes were partitioned, the state then has two stays
of one cause, and it shows the corrected stay with the wrong time.

So this module reads the correct time from the other stays of the cause. It cannot rely on the
restamping event, which may arrive inside a snapshot, before a restart, or with a later event.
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
    """The repair of one node's corrected stays."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._spread = from_ms(shared.settings.clock_spread_ms_max)
        self._due: dict[bytes, HybridTime | None] = {}
        """The causes to check, each with the time that the last restamping event gave it."""
        self._is_all_due = False
        self._was_agreed = False

    def on_entered(self, event: Event) -> None:
        """Note that another node has restamped an entry."""
        assert isinstance(event.body, Enter)
        cause = event.body.cause
        if cause is not None and self._own(self._shared.replica.state.stays.stays_of_cause(cause)):
            self._due[cause] = event.time

    def check_all(self) -> None:
        """Check all causes: after a start, a snapshot, or a jump of the cluster time."""
        self._is_all_due = True

    def follow(self, now: Now) -> int:
        """Restamp this node's corrected stays that have a wrong time, and return their number."""
        stays, is_agreed = self._shared.replica.state.stays, self._shared.clock.is_agreed
        if self._is_all_due or (is_agreed and not self._was_agreed):
            self._due = dict.fromkeys(stays.shared_causes()) | self._due
        self._is_all_due, self._was_agreed = False, is_agreed
        due, self._due = self._due, {}
        count = 0
        for cause, event_time in due.items():
            peers = stays.stays_of_cause(cause)
            for stay in self._own(peers):
                time = self._right_time(stay, peers, event_time, now)
                if abs(time - time_of(stay)) > self._spread:
                    self._move(stay, time)
                    count += 1
        return count

    def _own(self, stays: Sequence[Stay]) -> list[Stay]:
        """The stays among these that this node has corrected, also under an earlier replica id."""
        name, name_of = self._shared.settings.name, self._shared.replica.state.metadata.name_of
        return [stay for stay in stays if is_corrected(stay) and name_of(stay[ORIGIN]) == name]

    def _right_time(
        self, stay: Stay, peers: Sequence[Stay], event_time: HybridTime | None, now: Now
    ) -> HybridTime:
        """The time of the restamped entry. If another node has corrected that entry too, the time
        follows only from the restamping event, or from the local stay being in the future."""
        restamped = [
            time_of(peer) for peer in peers if _is_restamped(peer) and not is_corrected(peer)
        ]
        if restamped:
            return min(restamped)
        if event_time is not None:
            return event_time
        latest = from_ms(self._shared.event_time_ms(now)) + self._spread
        if not self._shared.clock.is_agreed or time_of(stay) <= latest:
            return time_of(stay)
        return max((time for time in map(time_of, peers) if time <= latest), default=time_of(stay))

    def _move(self, stay: Stay, time: HybridTime) -> None:
        is_backdated = stay_since_ms(stay) != physical_ms(time_of(stay))
        moved_ms = 0 if is_backdated else physical_ms(time) - physical_ms(time_of(stay))
        self._shared.replica.mint_at(restamped_entry(stay, moved_ms), time)


def _is_restamped(stay: Stay) -> bool:
    return stay[EXTRA] is not None and bool(stay[EXTRA][EXTRA_FLAGS] & FLAG_REDATED)
