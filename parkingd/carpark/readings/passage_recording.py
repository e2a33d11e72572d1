"""Performs `track`, `exit` and `back_out` by the model of `car_events.passages`."""

from dataclasses import replace
from typing import Final

from parkingd.carpark.api.commands import BackOut, Reading, RecordExit, Track
from parkingd.carpark.api.other_plates import same_holder
from parkingd.carpark.api.outcomes import Change, Entry, Exit
from parkingd.carpark.api.reading_warnings import (
    WARNING_CORRECTED,
    WARNING_MISSED_EXIT,
    WARNING_NOTHING_RECORDED,
    WARNING_READ_AGAIN,
    WARNING_SUPERSEDED,
)
from parkingd.carpark.readings.car_events import legs, passages
from parkingd.carpark.readings.car_events.exit_answers import exit_of_tombstone
from parkingd.carpark.readings.car_events.first_responses import kept_warnings
from parkingd.carpark.readings.car_events.idempotency import (
    WARNING_REPEATED,
    as_retry,
    repeated_reading,
)
from parkingd.carpark.readings.car_events.near_matches import (
    completed_key,
    counted_key,
    likeness_warnings,
    near_match_warnings,
)
from parkingd.carpark.readings.car_events.passages import (
    PASSAGE_MS,
    PassageMessage,
    PassageStep,
    Placed,
)
from parkingd.carpark.readings.car_events.plate_keys import readable_key
from parkingd.carpark.readings.recording import (
    Recording,
    backdating_ms,
)
from parkingd.carpark.readings.waiting_cars import WaitingCars
from parkingd.core.events.records import VERB_REREAD, Stay, Tombstone, dot_of, stay_since_ms
from parkingd.core.plates.normalization import (
    UNREAD_WORDS,
    UNREADABLE,
    is_tag,
    is_unreadable,
    misread_key,
)
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcome import Failure, Outcome
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values import removals

_NOT_NEW: Final = frozenset({WARNING_READ_AGAIN, WARNING_SUPERSEDED})


class PassageRecording:
    """Records the messages about cars that need no admission."""

    def __init__(
        self, shared: NodeContext, recording: Recording, waiting_cars: WaitingCars
    ) -> None:
        self._shared = shared
        self._state = shared.replica.state
        self._recording = recording
        self._waiting_cars = waiting_cars

    def perform(self, command: Reading, now: Now) -> Outcome | None:
        """Record a reading, and return its response. None means that the events so far are not
        committed yet, and the command must be performed again when the etcd quorum has confirmed
        them."""
        outcome = self._apply_to_passage(command, now)
        shared = self._shared
        if not isinstance(outcome, Entry | Exit):
            return outcome
        warnings, text, key = outcome.warnings, command.plate, outcome.plate
        is_new = WARNING_CORRECTED in warnings or _NOT_NEW.isdisjoint(warnings)
        is_new = is_new and WARNING_REPEATED not in warnings
        if isinstance(outcome, Exit) and (reading := self._partner_read(text, key)):
            warnings += (same_holder(reading, key),)
        else:
            warnings += near_match_warnings(self._state, text, key, command.request)
        warnings += likeness_warnings(shared, text, key, outcome.gate if is_new else None, now)
        return outcome if warnings == outcome.warnings else replace(outcome, warnings=warnings)

    def _partner_read(self, text: str, key: str) -> str | None:
        """The key of what was read, if the exit was recorded under another ``key`` of the same
        holder: a tag for a plate, or a plate for a tag. Otherwise None."""
        reading = misread_key(text, key)
        if reading is None or reading in UNREAD_WORDS or is_tag(reading) == is_tag(key):
            return None
        return reading

    def _apply_to_passage(self, command: Reading, now: Now) -> Outcome | None:
        if isinstance(command, BackOut):
            return self._back_out(command, now)
        placed = self._place(command, now)
        if placed is None:
            return self._recording.perform(command, now)
        if isinstance(placed, Failure):
            return placed
        if placed.step is PassageStep.WITHDRAW:
            self._waiting_cars.withdraw_leg(placed, now)
            return (
                None if self._shared.replica.draft.is_open else self._apply_to_passage(command, now)
            )
        if placed.step is PassageStep.RECORD:
            outcome = self._record(command, placed, now)
        elif placed.step is PassageStep.CORRECT:
            outcome = self._correct(command, placed, now)
        else:
            outcome = self._unchanged(command, placed)
        if not isinstance(outcome, Failure):
            passages.note_message(self._shared, placed, now)
        return outcome

    def _place(self, command: Reading, now: Now) -> Placed | Failure | None:
        if command.passage is None:
            return None
        is_entry = None if isinstance(command, BackOut) else isinstance(command, Track)
        plate = self._key(command)
        read_ms = self._read_ms(command, now)
        message = PassageMessage(
            command.passage, command.request, plate, command.gate, is_entry, read_ms
        )
        return passages.place(self._state, message)

    def _key(self, command: Reading) -> str | None:
        key = readable_key(self._state, command.plate)
        is_entry = isinstance(command, Track)
        if key is None:
            return completed_key(self._state, command.plate, command.request, is_entry=is_entry)
        return counted_key(self._state, key, command.request, is_entry=is_entry)

    def _read_ms(self, command: Reading, now: Now) -> int:
        late_ms = backdating_ms(self._shared, command, now)
        return command.time_ms or self._shared.event_time_ms(now) - late_ms

    def _record(self, command: Track | RecordExit, placed: Placed, now: Now) -> Outcome:
        """Record the next entry or exit of a passage. If it replaces a withdrawn entry or exit, it
        gets the time just after the withdrawn one."""
        command = replace(command, request=placed.next_id)
        if (replaced := placed.leg) is None:
            return self._recording.perform(command, now)
        if placed.message.plate is None and not is_unreadable(replaced.plate):
            command = replace(command, plate=replaced.plate)
        time_ms = min(physical_ms(replaced.time) + 1, self._shared.event_time_ms(now))
        outcome = self._recording.perform(replace(command, time_ms=time_ms), now)
        if isinstance(outcome, Entry | Exit):
            return replace(outcome, warnings=(WARNING_CORRECTED, *outcome.warnings))
        return outcome

    def _correct(self, command: Track | RecordExit, placed: Placed, now: Now) -> Outcome:
        plate = placed.message.plate
        stay = placed.leg and placed.leg.stay
        assert plate is not None
        assert stay is not None
        warnings: tuple[str, ...] = (WARNING_READ_AGAIN, WARNING_CORRECTED)
        if self._state.stays.visible(plate):
            warnings += (WARNING_MISSED_EXIT,)
        dot = self._waiting_cars.correct(stay, plate, command.plate, now)
        return Entry(plate, stay.gate, dot, stay_since_ms(stay), warnings)

    def _unchanged(self, command: Track | RecordExit, placed: Placed) -> Outcome:
        """Build the response for a message that changes nothing. It describes the passage as it
        is."""
        leg, warnings = placed.leg, kept_warnings(self._state, placed)
        assert leg is not None
        record, dot = leg.record, leg.dot
        if isinstance(command, Track):
            since_ms = physical_ms(leg.time) if leg.stay is None else stay_since_ms(leg.stay)
            return Entry(leg.plate, command.gate, dot, since_ms, warnings)
        if record is None or isinstance(record, Stay):
            return Exit(leg.plate, command.gate, "none", None, dot, warnings)
        return exit_of_tombstone(record, dot, warnings)

    # --- backing out ----------------------------------------------------------------------

    def _back_out(self, command: BackOut, now: Now) -> Outcome:
        shared = self._shared
        placed = self._place(command, now)
        plate = self._key(command)
        retried = repeated_reading(self._state, command.request, VERB_REREAD, plate or UNREADABLE)
        if isinstance(placed, Failure):
            return placed
        if placed is None and retried is not None:
            return retried if isinstance(retried, Failure) else _kept(as_retry())
        if placed is not None and placed.step is PassageStep.KEEP:
            passages.note_message(shared, placed, now)
            return _kept(as_retry() if placed.is_retry else (placed.warning,))
        if placed is not None and placed.leg is not None:
            record = placed.leg.record
        else:
            record = self._recent_record(command, plate, now)
        outcome = _kept((WARNING_NOTHING_RECORDED,))
        if record is not None:
            dot = self._waiting_cars.withdraw(record, now)
            verb = "entered" if isinstance(record, Stay) else "left"
            outcome = Change((dot_of(record),), (dot,), (), f"the car has not {verb}")
        if placed is not None:
            passages.note_backed_out(shared, placed, now)
            passages.note_message(shared, placed, now)
        elif command.request is not None:
            note = removals.remembered_id(plate or UNREADABLE, command.request)
            shared.replica.mint(note, shared.event_time_ms(now))
        return outcome

    def _recent_record(
        self, command: BackOut, plate: str | None, now: Now
    ) -> Stay | Tombstone | None:
        """The latest entry or exit at this gate that has this plate or a look-alike."""
        stays = self._state.stays
        read_ms = self._read_ms(command, now)
        age_ms = self._shared.event_time_ms(now) - read_ms
        read = Now(now.mono_ms - age_ms, now.wall_ms - age_ms)
        for each in self._waiting_cars.spellings(plate, command.gate, read):
            record = legs.latest_record(stays, each)
            if record is not None and record.gate == command.gate:
                at_ms = physical_ms(record.time)
                at_ms = stay_since_ms(record) if isinstance(record, Stay) else at_ms
                is_own = command.is_entry in (None, isinstance(record, Stay))
                if is_own and abs(read_ms - at_ms) < PASSAGE_MS:
                    return record
        return None


def _kept(warnings: tuple[str, ...]) -> Change:
    return Change((), (), warnings, "nothing was withdrawn")
