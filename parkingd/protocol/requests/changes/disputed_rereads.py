"""Repair for a request that one node took for a second reading, and another for a new entry.

A client retries a `track` at a second node, and the two decide differently, for example because the
duplicate window ends in between. The first node closes the request, so that the earlier stay
represents the car. The second node replaces that stay with the stay of the request. Together the
two decisions leave no stay.

Every node that sees both decisions records the car again. The cause is derived from the request id,
so the records of several nodes are one car.

The retries of two entries of one plate may also replace each other, at two nodes. That leaves no
stay either, so the latest of them is recorded again in the same way.

If the first node has restamped the earlier stay, and the second node restamps its stay for a
further reading, two stays remain. The second node then removes the earlier one. No other node may,
because the second node may have removed its own stay meanwhile: see `Rereads.on_entered`.

Two nodes may also each take another car for the second reading of one unreadable entry. Only one
correction of that entry is shown, and one exit ends both. So every node that sees both records each
car again, with a cause of its own.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import combinations

from parkingd.core.cars.stays import VERB_REREAD, Stays, is_corrected, is_restamped, stay_rank
from parkingd.core.events.kinds import Correction, Removal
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
from parkingd.core.plates.similarity import folded
from parkingd.core.time.ids import Dot, Now
from parkingd.protocol.car_events.entries import open_dots
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.requests.changes.rereads import reread_entry, restamp_cause
from parkingd.protocol.requests.changes.waiting_cars import may_be_one_car


class DisputedRereads:
    """Finds the cars that two such decisions have hidden or doubled, and repairs them."""

    def __init__(self, shared: NodeContext, may_mint: Callable[[Now], bool]) -> None:
        self._shared = shared
        self._may_mint = may_mint
        self._due: dict[str, None] = {}
        """The plates to check."""
        self._corrected: dict[bytes, dict[Dot, str]] = {}
        """The causes to check, each with the plates of its received corrections."""
        self._is_all_due = True

    def check_all(self) -> None:
        """Check all plates, because a snapshot may have brought the decisions."""
        self._is_all_due = True

    def on_removal(self, removal: Removal) -> None:
        """Note a removal of another node. Each decision includes one that only closes requests."""
        if removal.causes and not removal.covers:
            self._due[removal.plate] = None

    def on_correction(self, correction: Correction, dot: Dot) -> None:
        """Note a correction of another node."""
        self._corrected.setdefault(correction.cause, {})[dot] = correction.plate

    def tick(self, now: Now) -> None:
        """Call this once a second."""
        if not (self._due or self._corrected or self._is_all_due) or not self._may_mint(now):
            return
        stays = self._shared.replica.state.stays
        if self._is_all_due:
            self._due |= {stay[PLATE]: None for stay in stays.removed_stays()}
            self._due |= dict.fromkeys(sorted(stays.conflicts))
            self._corrected = {it: {} for it in sorted(stays.shared_causes())} | self._corrected
        due, self._due, self._is_all_due = self._due, {}, False
        while self._corrected:
            self._separate_cars(*self._corrected.popitem(), now)
        for plate in due:
            for stay in stays.stays_of(plate):
                if not stays.visible(plate):
                    self._repair(stay)
            if not stays.visible(plate):
                self._repair_cycle(plate)
            if plate in stays.conflicts:
                self._remove_doubles(plate, now)

    def _separate_cars(self, cause: bytes, received: dict[Dot, str], now: Now) -> None:
        """``received``: the plates of corrections, whose cars may have left already."""
        replica = self._shared.replica
        stays = replica.state.stays
        held = sorted(filter(is_corrected, stays.stays_of_cause(cause)), key=stay_rank)
        plates = received | {dot_of(stay): stay[PLATE] for stay in held}
        readings = {dot: it for dot in plates if (it := _reading_before(stays, plates[dot], dot))}
        if all(may_be_one_car(plates[a], plates[b]) for a, b in combinations(readings, 2)):
            return
        cars = {folded(it[PLATE]): it for it in held if dot_of(it) in readings}
        for stay in cars.values():
            plate, own_cause = stay[PLATE], restamp_cause(readings[dot_of(stay)])
            is_inside = time_of(stay) > stays.latest_mark_time(plate)
            is_only = all(it == stay for it in stays.visible(plate))
            if is_inside and is_only and stays.request_effect(own_cause) is None:
                same = tuple(it for it in held if folded(it[PLATE]) == folded(plate))
                body = reread_entry(stay, own_cause)._replace(covers=open_dots(same))
                replica.mint_at(body, time_of(stay))
                # No copy of the unreadable entry may take the place of the stay.
                replica.mint(Removal(plate, None, (), (cause,)), self._shared.event_time_ms(now))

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

    def _repair_cycle(self, plate: str) -> None:
        replica = self._shared.replica
        stays = replica.state.stays
        cycle = _replaced_by_each_other(stays, plate)
        if not cycle:
            return
        stay = max(cycle, key=stay_rank)
        request = stay_cause(stay)
        cause, came = restamp_cause(request), min(map(time_of, stays.stays_of_cause(request)))
        if came > stays.latest_mark_time(plate) and stays.request_effect(cause) is None:
            replica.mint_at(reread_entry(stay, cause), came)


def _replaced_by_each_other(stays: Stays, plate: str) -> list[Stay]:
    """The stays whose requests are closed, but only by the event after another of these stays: see
    `mint_entry`. Corrected cars are not among them."""
    closers: dict[bytes, set[Dot]] = {}
    for mark in stays.marks_of(plate):
        for cause in mark[CAUSES]:
            closers.setdefault(cause, set()).add((mark[ORIGIN], mark[SEQ] - 1))
    cycle = [
        it
        for it in stays.stays_of(plate)
        if stay_cause(it) in closers
        and not any(map(is_corrected, stays.stays_of_cause(stay_cause(it))))
    ]
    while True:
        dots = set(map(dot_of, cycle))
        rest = [it for it in cycle if closers[stay_cause(it)] <= dots]
        if len(rest) == len(cycle):
            return cycle
        cycle = rest


def _reading_before(stays: Stays, plate: str, correction: Dot) -> bytes | None:
    """The request of the second reading that has caused this correction, if any. The event before
    the correction closes that request: see `WaitingCars.read_again`."""
    origin, seq = correction
    marks = (it for it in stays.marks_of(plate) if dot_of(it) == (origin, seq - 1))
    effects = ((it, stays.requests.get(it)) for mark in marks for it in mark[CAUSES])
    return next((it for it, made in effects if made and made[EFFECT_VERB] == VERB_REREAD), None)


def _has_ended_a_stay(stays: Stays, stay: Stay) -> bool:
    """Whether this stay has replaced one that nothing else has ended or corrected. The event after
    a replacing entry closes the requests of the stays that it replaced: see `mint_entry`."""
    following = {(it[ORIGIN], it[SEQ] + 1) for it in stays.stays_of_cause(stay_cause(stay))}
    replaced: set[bytes] = set()
    ended: set[bytes] = set()
    for mark in stays.marks_of(stay[PLATE]):
        (replaced if dot_of(mark) in following else ended).update(mark[CAUSES])
    return any(not any(map(is_corrected, stays.stays_of_cause(it))) for it in replaced - ended)
