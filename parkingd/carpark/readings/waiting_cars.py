"""Recognises the car that waits at a gate when no passage id names it.

`rereads` merges readings of the same plate. A reading with another plate is the same car only if it
directly follows that car at its gate, and the plates differ in look-alike characters alone: fleet
plates and numbered test plates differ in real characters.

With `enter`, the car stops and waits for the answer. So two readings in a row may be one car even
if one or both are unreadable. Where cars need not stop, an unreadable reading counts as another
car.

At a gate with a camera, `lanes.approaches` recognises more cases, and names the car's entry or exit
in `Earlier`.

At an exit, a plate and a tag of one holder in a row are one car too: see `stand_ins`.
"""

from functools import partial
from typing import Final

from parkingd.carpark.api.other_plates import same_car
from parkingd.carpark.api.reading_warnings import WARNING_CORRECTED, WARNING_READ_AGAIN
from parkingd.carpark.readings.car_events import hand_counts, legs, passages, stand_ins
from parkingd.carpark.readings.rereads import Rereads
from parkingd.core.events.kinds import MATCHED_NONE
from parkingd.core.events.records import Stay, Tombstone
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.plates.similarity import folded
from parkingd.core.time.ids import Dot, HybridTime, Now
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.wire.messages import Earlier

UNREADABLE_MS: Final = 5_000
"""The longest time after a car within which an unreadable reading counts as that car. If halved, a
waiting car takes two spaces. If doubled, the next car at a busy barrier takes none."""


def may_be_one_car(plate: str, other: str) -> bool:
    """Whether two consecutive readings with these plate keys may show the same car."""
    return is_unreadable(plate) or is_unreadable(other) or folded(plate) == folded(other)


class WaitingCars:
    """Finds and changes the recorded entry or exit of the car that is still at a gate."""

    def __init__(self, shared: NodeContext, rereads: Rereads) -> None:
        self._shared = shared
        self._state = shared.replica.state
        self._rereads = rereads

    def entry(
        self, plate: str, gate: int, read: Now, earlier: Earlier, *, waits: bool = False
    ) -> Stay | None:
        """Find the stay of the car that this reading shows again; None if the car is new.
        ``waits``: the car was read at a barrier, where it waits."""
        stays, rereads = self._state.stays, self._rereads
        named_stays = stays.visible(earlier.key) if earlier.key else ()
        for named in named_stays:
            is_other = stays.visible(plate) or self._are_distinct(plate, earlier.key, read)
            if named.gate == gate and (plate == earlier.key or not is_other):
                return named
        within_ms = None
        if not (inside := stays.visible(plate)):
            other = rereads.last_cars.before(gate, read.mono_ms, came=True)
            if other is None or not may_be_one_car(plate, other):
                return None
            if is_unreadable(plate) or is_unreadable(other):
                within_ms = UNREADABLE_MS if waits else 0
            if not self._are_distinct(plate, other, read):
                left = stays.latest_tombstone_time(
                    plate
                )  # A car that has left since is another one.
                inside = tuple(stay for stay in stays.visible(other) if stay.time > left)
        stay = max(inside, key=lambda it: (not rereads.is_future(it, read), it.time), default=None)
        return stay if rereads.is_duplicate(stay, gate, read, came=True, ms=within_ms) else None

    def _are_distinct(self, plate: str, other: str, now: Now) -> bool:
        """Whether the list of known plates shows that these are two cars: it denies ``plate``, or
        both plates have an entry in effect."""
        state = self._state
        now_ms = self._shared.event_time_ms(now)
        rights = state.rights_of(plate, now_ms)
        return rights.is_blocked or bool(
            rights.in_effect and state.rights_of(other, now_ms).in_effect
        )

    def is_better(self, plate: str, stay: Stay, now: Now) -> bool:
        """Whether a second reading corrects the plate of the stay: the first reading was
        unreadable, or the second is a known plate."""
        if plate == stay.plate or is_unreadable(plate):
            return False
        rights = self._state.rights_of(plate, self._shared.event_time_ms(now))
        return is_unreadable(stay.plate) or rights.in_effect is not None

    def read_again(
        self,
        stay: Stay,
        plate: str,
        text: str,
        request: bytes | None,
        now: Now,
        at: HybridTime | None = None,
    ) -> tuple[Dot, tuple[str, ...]]:
        """Record a second reading of this stay. Returns the dot that represents the car, and the
        warnings. ``at``: the time of the reading, if it is recorded late."""
        warnings = _warnings(plate, stay)
        if not self.is_better(plate, stay, now):
            return self._rereads.came_again(stay, request, now, at), warnings
        self._rereads.record_request_id(plate, request, now, came=True)
        return self.correct(stay, plate, text, now), (*warnings, WARNING_CORRECTED)

    def exit(self, plate: str, gate: int, read: Now, earlier: Earlier) -> Tombstone | None:
        """Find the exit that the gate has just recorded for this car, for a similar plate, or for
        another tag or plate of its holder."""
        other = self._rereads.last_cars.before(gate, read.mono_ms, came=False)
        if earlier.key:
            # The car's earlier reading may have been a second one, after that of its partner.
            key = other if other and self._are_partners(earlier.key, other, read) else earlier.key
            named = legs.latest_record(self._state.stays, key)
            if named is not None and not isinstance(named, Stay) and named.gate == gate:
                return named
        if other is None or other == plate or not self._may_be_one_exit(plate, other, read):
            return None
        tombstone = legs.latest_record(self._state.stays, other)
        if tombstone is None or isinstance(tombstone, Stay) or is_unreadable(plate):
            return None
        return tombstone if self._rereads.is_duplicate(tombstone, gate, read, came=False) else None

    def _may_be_one_exit(self, plate: str, other: str, now: Now) -> bool:
        return folded(other) == folded(plate) or self._are_partners(plate, other, now)

    def _are_partners(self, plate: str, other: str, now: Now) -> bool:
        state = self._state
        return stand_ins.are_partners(state, plate, other, self._shared.event_time_ms(now))

    def spellings(self, plate: str | None, gate: int, read: Now) -> list[str]:
        """The keys under which the gate may just have recorded this car. ``plate`` is None if it is
        unreadable, and ``read`` is the time of the reading."""
        before = partial(self._rereads.last_cars.before, gate, read.mono_ms)
        came, left = before(came=True), before(came=False)
        if plate is None:
            return [it for it in (came, left) if it is not None and is_unreadable(it)]
        keys = [plate]
        if came is not None and folded(came) == folded(plate):
            keys.append(came)
        if left is not None and self._may_be_one_exit(plate, left, read):
            keys.append(left)
        return keys

    def correct(self, stay: Stay, plate: str, text: str, now: Now) -> Dot:
        """Give the stay the plate of a later reading."""
        event = legs.correct_reading(self._shared, stay, plate, text, now)
        note = partial(self._rereads.last_cars.correct, stay.plate, plate, stay.gate)
        self._shared.replies.when_decided(note)
        return event.origin, event.seq

    def note_car(self, plate: str, gate: int, now: Now) -> None:
        """Note that this car is now the last one at the entry."""
        note = partial(self._rereads.last_cars.note, plate, gate, now.mono_ms, came=True)
        self._shared.replies.when_decided(note)

    def withdraw(self, record: Stay | Tombstone, now: Now) -> Dot:
        """Withdraw a recorded entry or exit, and undo its effect on the count."""
        event = legs.withdraw(self._shared, record, now)
        if not isinstance(record, Stay) and record.matched == MATCHED_NONE:
            hand_counts.note_settled(self._shared, legs.id_of(record), now)
        return event.origin, event.seq

    def withdraw_leg(self, placed: passages.Placed, now: Now) -> None:
        """Take back the entry or exit that this message replaces."""
        assert placed.leg is not None
        assert placed.leg.record is not None
        self.withdraw(placed.leg.record, now)
        passages.note_withdrawn(self._shared, placed.leg)


def _warnings(plate: str, record: Stay | Tombstone) -> tuple[str, ...]:
    other = record.plate
    return (WARNING_READ_AGAIN,) if other == plate else (WARNING_READ_AGAIN, same_car(other))
