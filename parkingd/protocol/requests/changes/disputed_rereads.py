"""Repair for a request that one node took for a second reading, and another for a new entry.

A client retries a `track` at a second node, and the two decide differently, for example because the
duplicate window ends in between. The first node closes the request, so that the earlier stay
represents the car. The second node replaces that stay with the stay of the request. Together the
two decisions leave no stay.

Every node that sees both decisions records the car again. The cause is derived from the request id,
so the records of several nodes are one car.

If the first node has restamped the earlier stay, and the second node restamps its stay for a
further reading, two stays remain. The second node then removes the earlier one. No other node may,
because the second node may have removed its own stay meanwhile: see `Rereads.on_entered`.
"""

from __future__ import annotations

from collections.abc import Callable

from parkingd.core.cars.stays import VERB_REREAD, Stays, is_corrected, is_restamped
from parkingd.core.events.kinds import Removal
from parkingd.core.events.records import (
    CAUSES,
    EFFECT_TIME,
    EFFECT_VERB,
    ORIGIN,
    PLATE,
    SEQ,
    Stay,
    dot_of,
    stay_cause,
    time_of,
)
from parkingd.core.time.ids import Now
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.requests.changes.rereads import reread_entry, restamp_cause


class DisputedRereads:
    """Finds the cars that two such decisions have hidden or doubled, and repairs them."""

    def __init__(self, shared: NodeContext, may_mint: Callable[[Now], bool]) -> None:
        self._shared = shared
        self._may_mint = may_mint
        self._due: dict[str, None] = {}
        """The plates to check."""
        self._is_all_due = True

    def check_all(self) -> None:
        """Check all plates, because a snapshot may have brought the decisions."""
        self._is_all_due = True

    def on_removal(self, removal: Removal) -> None:
        """Note a removal of another node. Each decision includes one that only closes requests."""
        if removal.causes and not removal.covers:
            self._due[removal.plate] = None

    def tick(self, now: Now) -> None:
        """Call this once a second."""
        if not (self._due or self._is_all_due) or not self._may_mint(now):
            return
        stays = self._shared.replica.state.stays
        if self._is_all_due:
            self._due |= {stay[PLATE]: None for stay in stays.removed_stays()}
            self._due |= dict.fromkeys(sorted(stays.conflicts))
        due, self._due, self._is_all_due = self._due, {}, False
        for plate in due:
            for stay in stays.stays_of(plate):
                if not stays.visible(plate):
                    self._repair(stay)
            if plate in stays.conflicts:
                self._remove_doubles(plate, now)

    def _remove_doubles(self, plate: str, now: Now) -> None:
        shared = self._shared
        stays = shared.replica.state.stays
        *earlier, latest = sorted(stays.visible(plate), key=lambda it: (time_of(it), dot_of(it)))
        name = shared.replica.state.metadata.name_of(latest[ORIGIN])
        if name != shared.settings.name or not is_restamped(latest):
            return
        # The event after a restamp closes the request of the stay that it has replaced.
        closing = [
            it for it in stays.marks_of(plate) if dot_of(it) == (latest[ORIGIN], latest[SEQ] + 1)
        ]
        doubles = {restamp_cause(request) for mark in closing for request in mark[CAUSES]}
        for stay in earlier:
            if (cause := stay_cause(stay)) in doubles:
                removal = Removal(plate, None, (dot_of(stay),), (cause,))
                shared.replica.mint(removal, shared.event_time_ms(now))

    def _repair(self, stay: Stay) -> None:
        replica, request = self._shared.replica, stay_cause(stay)
        stays = replica.state.stays
        effect, cause = stays.requests.get(request), restamp_cause(request)
        if effect is None or effect[EFFECT_VERB] != VERB_REREAD or stays.request_effect(cause):
            return
        read = min(time_of(stay), effect[EFFECT_TIME])
        if read > stays.latest_mark_time(stay[PLATE]) and _has_ended_a_stay(stays, stay):
            replica.mint_at(reread_entry(stay, cause), read)


def _has_ended_a_stay(stays: Stays, stay: Stay) -> bool:
    """Whether this stay has replaced one that nothing else has ended or corrected. The event after
    a replacing entry closes the requests of the stays that it replaced: see `mint_entry`."""
    following = {(it[ORIGIN], it[SEQ] + 1) for it in stays.stays_of_cause(stay_cause(stay))}
    replaced: set[bytes] = set()
    ended: set[bytes] = set()
    for mark in stays.marks_of(stay[PLATE]):
        (replaced if dot_of(mark) in following else ended).update(mark[CAUSES])
    return any(not any(map(is_corrected, stays.stays_of_cause(it))) for it in replaced - ended)
