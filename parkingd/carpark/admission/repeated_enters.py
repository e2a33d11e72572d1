"""Decides whether an `enter` is about a new car, or about the car that already waits at the
barrier.

The waiting car takes no second space, but the admission rules are applied to each of its readings.
If a later message about the same car corrects the plate to a denied one, the car's stay takes the
new plate, because the barrier has already opened. The response is then the denial, with the warning
`corrected`.
"""

from functools import partial
from typing import NamedTuple

from parkingd.carpark.admission.pending import PendingEnter, Refusal
from parkingd.carpark.admission.rules import look_up
from parkingd.carpark.api.denials import Denial
from parkingd.carpark.api.other_plates import just_read
from parkingd.carpark.api.reading_warnings import (
    WARNING_CORRECTED,
    WARNING_MISSED_EXIT,
    WARNING_PASSAGE_ENDED,
    WARNING_READ_AGAIN,
)
from parkingd.carpark.readings.car_events import passages
from parkingd.carpark.readings.car_events.first_responses import kept_warnings
from parkingd.carpark.readings.car_events.passages import (
    PASSAGE_MS,
    PassageMessage,
    PassageStep,
    Placed,
)
from parkingd.carpark.readings.rereads import Rereads
from parkingd.carpark.readings.waiting_cars import (
    UNREADABLE_MS,
    WaitingCars,
    may_be_one_car,
)
from parkingd.core.lot.registers import OPEN
from parkingd.core.plates.normalization import NO_READING, is_unreadable
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.context.node_context import NodeContext


class _Denied(NamedTuple):
    plate: str
    reason: Denial
    passage: bytes
    mono_ms: int
    shown: str | None
    """The plate in the journal line that shows this denial. That line may be from an earlier
    reading."""


class RepeatedEnters:
    """Remembers the last car at each gate that this node serves, and recognises its further
    readings."""

    def __init__(self, shared: NodeContext, rereads: Rereads, waiting_cars: WaitingCars) -> None:
        self._shared = shared
        self._state = shared.replica.state
        self._rereads = rereads
        self._waiting_cars = waiting_cars
        self._denied: dict[int, _Denied] = {}
        """For each gate: its last car, if a rule has denied that car."""

    def identify(self, car: PendingEnter, now: Now) -> Failure | bool:
        """Find out whether this car is new, or the one that waits at the barrier.

        Sets ``car.placed``, ``car.own_stay``, and the entry in the list of known plates that
        applies to the car. Returns:

        - True if the car can be admitted or denied now;
        - False if the message withdraws an earlier entry or exit, and the etcd quorum must confirm
          that first;
        - a failure if the message is invalid.
        """
        shared = self._shared
        if car.command.passage is not None:
            plate = None if is_unreadable(car.key) else car.key
            now_ms = shared.event_time_ms(now)
            placed = passages.place(
                self._state,
                PassageMessage(
                    car.command.passage, car.request, plate, car.command.gate, True, now_ms
                ),
            )
            if isinstance(placed, Failure):
                return placed
            if placed.step is PassageStep.WITHDRAW:
                self._waiting_cars.withdraw_leg(placed, now)
                return not shared.replica.draft.is_open and self.identify(car, now)
            is_old = placed.leg is not None and now_ms - physical_ms(placed.leg.time) >= PASSAGE_MS
            if placed.warning == WARNING_PASSAGE_ENDED and is_old:  # The car is here again.
                placed = Placed(placed.message, PassageStep.RECORD, placed.next_id)
            car.join_passage(placed)
        judged = car.key
        if car.placed is None or car.placed.step is PassageStep.RECORD:
            is_reading = car.plate != NO_READING
            if (denied := self._just_denied(car, now)) is not None:
                judged = denied
            else:
                stay = self._waiting_cars.entry(
                    car.key, car.command.gate, now, car.command.earlier, waits=is_reading
                )
                if stay is not None:
                    car.join_stay(stay)
                    if not self._waiting_cars.is_better(car.key, stay, now):
                        judged = stay.plate
        if judged != car.key or car.placed is not None or car.own_stay is not None:
            now_ms = shared.clock.cluster_time_ms(now)
            car.note_list_entry(*look_up(self._state, judged, now_ms, car.own_stay))
        return True

    def _just_denied(self, car: PendingEnter, now: Now) -> str | None:
        """The blocked plate that was just denied at this gate, if this request is probably a worse
        reading of the same car; otherwise None."""
        denied = self._denied.get(car.command.gate)
        if denied is None or denied.reason is not Denial.PLATE_DENIED:
            return None
        now_ms = self._shared.clock.cluster_time_ms(now)
        if not self._state.rights_of(denied.plate, now_ms).is_blocked:
            return None  # Its entry has changed, and must not admit another plate.
        is_same_passage = (
            car.command.passage is not None and car.command.passage.id == denied.passage
        )
        if is_same_passage and not is_unreadable(car.key):
            return None  # The camera corrects itself.
        reread_ms = self._state.metadata.reread_ms
        within_ms = PASSAGE_MS if is_same_passage else min(reread_ms, UNREADABLE_MS)
        is_same = now.mono_ms - denied.mono_ms < within_ms and may_be_one_car(car.key, denied.plate)
        return denied.plate if is_same and car.listed is None else None

    def refusal(self, car: PendingEnter, now: Now) -> Refusal | None:
        """The refusal of a repeated reading, if any. The rules for its plate are not checked here.

        A reading is refused if its passage has ended, or if its corrected plate has no right to the
        space that the first reading took.
        """
        state, stay = self._state, car.own_stay
        if stay is None:
            hint = "this car has since backed out or left; a new arrival needs a new passage id"
            is_ended = car.placed is not None and car.placed.step is PassageStep.KEEP
            return Refusal(Denial.PASSAGE_ENDED, hint) if is_ended else None
        now_ms = self._shared.clock.cluster_time_ms(now)
        before, _ = look_up(state, stay.plate, now_ms)
        if before is None or before.group in ("", car.group):
            return None
        is_full = state.group_spaces(now_ms).room(car.group) <= 0
        if is_full and self._shared.gate_mode(car.command.gate, now) != OPEN:
            return Refusal(Denial.FULL, "the first reading was admitted to a reserved space")
        return None

    def record_again(self, car: PendingEnter, now: Now, *, is_denied: bool) -> tuple[str, ...]:
        """Record a further reading of the waiting car. Returns the warnings."""
        stay, placed = car.own_stay, car.placed
        assert stay is not None
        if placed is None or placed.step is PassageStep.RECORD:
            if is_denied:
                return ()
            _, warnings = self._waiting_cars.read_again(stay, car.key, car.plate, car.entry_id, now)
        elif placed.step is PassageStep.CORRECT:
            warnings = (WARNING_READ_AGAIN, WARNING_CORRECTED)
            if self._state.stays.visible(car.key):
                warnings += (WARNING_MISSED_EXIT,)
            self._waiting_cars.correct(stay, car.key, car.plate, now)
        else:
            warnings = kept_warnings(self._state, placed)
        if not is_unreadable(car.key) and warnings[0] == WARNING_READ_AGAIN:
            self._note(
                car.key if WARNING_CORRECTED in warnings else stay.plate, car.command.gate, now
            )
        if placed is not None:
            passages.note_message(self._shared, placed, now)
        return warnings

    def admitted(self, car: PendingEnter, now: Now) -> tuple[str, ...]:
        """Note a new car. Returns the warnings about similar plates."""
        rereads = self._rereads
        is_final = not self._shared.replica.draft.is_open
        similar_plates: tuple[str, ...] = ()
        if not (is_final and rereads.note_if_distinct(car.key, car.command.gate, now)):
            similar_plates = rereads.recent_similar_plates(car.key, car.command.gate, now)
            self._note(car.key, car.command.gate, now)
        self._denied.pop(car.command.gate, None)
        if car.placed is not None:
            passages.note_message(self._shared, car.placed, now)
        return tuple(map(just_read, similar_plates))

    def _note(self, plate: str, gate: int, now: Now) -> None:
        note = partial(self._rereads.note, plate, gate, now.mono_ms, came=True)
        self._shared.replies.when_decided(note)

    def is_new_denial(self, car: PendingEnter, reason: Denial, now: Now) -> bool:
        """Remember a denial that follows from the state of the lot. Returns whether it needs a
        journal line: it does not if the gate still shows the same denial for this car."""
        if reason is Denial.PASSAGE_ENDED:
            return False
        passage = car.request if car.command.passage is None else car.command.passage.id
        shared = self._shared
        before = self._denied.get(car.command.gate)
        cars, now_ms = shared.journal.gate_cars(), shared.clock.cluster_time_ms(now)
        cars.note_denied_reading(car.command.gate, car.key, now_ms)
        last = cars.last(car.command.gate, now_ms)
        if before and last and (last.reason, last.plate) != (before.reason, before.shown):
            before = None  # Another car has come since.
        is_repeated = reason == car.command.earlier.denial
        if not is_repeated and before is not None and before.reason is reason:
            reread_ms = self._state.metadata.reread_ms
            is_reread = before.plate == car.key and now.mono_ms - before.mono_ms < reread_ms
            is_repeated = is_reread or before.passage == passage
        if self._just_denied(car, now) in (None, car.key):
            shown = last.plate if last and is_repeated else car.key
            denied = _Denied(car.key, reason, passage, now.mono_ms, shown)
            shared.replies.when_decided(partial(self._denied.__setitem__, car.command.gate, denied))
            if car.own_stay is None:
                self._waiting_cars.note_car(car.key, car.command.gate, now)
        return not is_repeated
