"""The commands by which an operator repairs the list of cars inside: corrections and removals."""

from dataclasses import replace
from hashlib import blake2b

from parkingd.carpark.access.audit_lines import record_action
from parkingd.carpark.api.commands import (
    Correct,
    CorrectToExit,
    LetIn,
    Remove,
)
from parkingd.carpark.api.outcomes import Change, Exit
from parkingd.carpark.api.reading_warnings import (
    WARNING_LEFT_LATER,
    WARNING_UNMATCHED,
)
from parkingd.carpark.readings.car_events import hand_counts
from parkingd.carpark.readings.car_events.entries import (
    causes_for_missed_exit,
    mint_exit,
    open_dots,
    requests_of,
)
from parkingd.carpark.readings.car_events.exit_answers import (
    MATCHED_WORDS,
    stay_seconds,
)
from parkingd.carpark.readings.car_events.first_responses import first_exit
from parkingd.carpark.readings.car_events.idempotency import as_retry, repeated
from parkingd.carpark.readings.car_events.legs import mint_correction
from parkingd.carpark.readings.car_events.plate_keys import key_of
from parkingd.carpark.readings.imports import NOT_A_PLATE
from parkingd.core.cars.late_matches import late_matches
from parkingd.core.cars.stays import Stays
from parkingd.core.cars.unmatched import find_unmatched, may_have_been, settling_request
from parkingd.core.events.kinds import (
    MATCHED_NONE,
)
from parkingd.core.events.records import (
    VERB_CORRECT,
    VERB_ENTER,
    VERB_EXIT,
    VERB_IMPORT,
    VERB_REMOVE,
    VERB_TRACK,
    Stay,
    dot_of,
    effect_dot,
    stay_cause,
    stay_since_ms,
    time_of,
)
from parkingd.core.time import hybrid
from parkingd.core.time.ids import (
    DOT_ORIGIN,
    DOT_SEQ,
    REQUEST_ID_BYTES,
    Dot,
    Now,
    replica_hex,
)
from parkingd.protocol.api.outcome import ErrorCode, Failure, Outcome
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values import removals


class CarRepairs:
    """Corrects and removes stays."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._state = shared.replica.state

    def perform(self, command: Correct | CorrectToExit | Remove, now: Now) -> Outcome:
        """Validate a correction or a removal, and create its events. The caller sends the returned
        response once the events are on disk."""
        match command:
            case Correct():
                return self._correct(command, now)
            case CorrectToExit():
                return self._correct_to_exit(command, now)
            case Remove():
                return self._remove(command, now)

    def end_missed_stay(self, command: LetIn, entering: str, now: Now) -> Outcome:
        """Remove the car whose exit a `let-in` says was missed. ``entering``: the key of the car
        that is let in. A failure means that nothing was recorded."""
        assert command.missed_exit is not None
        plate = key_of(self._state, command.missed_exit)
        if plate is None:
            return invalid_plate(command.missed_exit)
        if plate == entering:
            hint = "omit it: a car's own earlier stay ends in any case"
            return Failure(ErrorCode.USAGE, f"the missed exit is that of {plate} itself", hint)
        denied_ms, inside = command.denied_ms, self._state.stays.visible(plate)
        if denied_ms is not None and any(stay_since_ms(it) > denied_ms for it in inside):
            reason = f"{plate} has come in since the denial: nothing was done"
            return Failure(ErrorCode.NOT_CURRENT, reason, "look at the gate, then decide again")
        request = command.request
        if request is not None:  # Two nodes that perform the request make the same removal.
            request = blake2b(request, digest_size=REQUEST_ID_BYTES, person=b"missed").digest()
        return self._remove(Remove(plate, None, request, reason=command.reason), now)

    def _correct(self, command: Correct, now: Now) -> Outcome:
        old, new = (key_of(self._state, it) for it in (command.old_plate, command.new_plate))
        if old is None or new is None:
            return invalid_plate(command.old_plate if old is None else command.new_plate)
        effect = repeated(self._state, command.request, VERB_CORRECT, new)
        if isinstance(effect, Failure):
            return effect
        if effect is not None:
            what = f"{old} is now {new}"
            return Change((), (effect_dot(effect),), as_retry(), what)
        if old == new:
            return Failure(ErrorCode.USAGE, f"{old} and {new} are the same plate")
        stays = self._state.stays
        inside = stays.visible(old)
        if not inside:
            return not_inside(old)
        if len(inside) > 1:
            hint = "resolve that first: `exit`, or `remove` with the --dot of the wrong stay"
            return Failure(ErrorCode.IN_CONFLICT, f"{old} is inside more than once", hint)
        if stays.visible(new):
            hint = f"if the car is the same, `remove {old}` drops the misread one"
            return Failure(ErrorCode.ALREADY_INSIDE, f"{new} is already inside", hint)
        (stay,) = inside
        closed = open_dots(stays.stays_of(old))
        event = mint_correction(self._shared, stay, new, command.new_plate, command.request, now)
        left_later = hybrid.physical_ms(stays.latest_tombstone_time(new)) > stay_since_ms(stay)
        warnings = (WARNING_LEFT_LATER,) if left_later else ()
        return Change(closed, ((event.origin, event.seq),), warnings, f"{old} is now {new}")

    def _correct_to_exit(self, command: CorrectToExit, now: Now) -> Outcome:
        """Turn the car's last entry into an exit: the camera read the car on its way out."""
        plate = key_of(self._state, command.plate)
        if plate is None:
            return invalid_plate(command.plate)
        effect = repeated(self._state, command.request, VERB_EXIT, plate)
        if isinstance(effect, Failure):
            return effect
        if effect is not None:
            assert command.request is not None
            left = first_exit(self._state, command.request, plate, 0)
            return replace(left, warnings=as_retry(left.warnings))
        stays = self._state.stays
        inside = stays.visible(plate)
        if not inside:
            return not_inside(plate)
        misread = max(inside, key=time_of)
        event, body = mint_exit(
            self._shared.replica,
            plate,
            plate,
            misread.gate,
            command.request,
            physical_ms=self._shared.event_time_ms(now),
            at=misread.time,
            since_ms=_previous_entry_ms(stays, misread),
            misread=misread,
        )
        # The exit has the time of the entry, so it does not show when a person has made it.
        record_action(self._shared, "correct_to_exit", command.by, now, f"gate {misread.gate}")
        warnings = (WARNING_UNMATCHED,) if body.matched == MATCHED_NONE else ()
        stay_s = stay_seconds(hybrid.physical_ms(event.time), body.since)
        dot = (event.origin, event.seq)
        return Exit(plate, misread.gate, MATCHED_WORDS[body.matched], stay_s, dot, warnings)

    def _remove(self, command: Remove, now: Now) -> Outcome:
        plate = key_of(self._state, command.plate)
        if plate is None:
            return invalid_plate(command.plate)
        effect = repeated(self._state, command.request, VERB_REMOVE, plate)
        if isinstance(effect, Failure):
            return effect
        if effect is not None:
            return Change((), (), as_retry(), f"{plate} was removed")
        if command.exit is not None:
            return self._settle(plate, command.exit, command.reason, now)
        stays = self._state.stays
        known = stays.stays_of(plate)
        if command.dot is not None:
            causes = [stay_cause(stay) for stay in known if dot_of(stay) == command.dot]
            known = tuple(stay for stay in known if stay_cause(stay) in causes)
        dots = open_dots(known)
        if not stays.visible(plate) or not dots:
            return not_inside(plate, command.dot if stays.visible(plate) else None)
        requests = causes_for_missed_exit(self._state, known)
        body = removals.by_operator(plate, command.request, dots, requests, command.reason)
        if len(known) == len(stays.stays_of(plate)):
            hand_counts.note_already_left(self._shared, stays.visible(plate), now)
        self._shared.replica.mint(body, self._shared.event_time_ms(now))
        return Change(dots, (), (), f"{plate} was removed")

    def _settle(self, plate: str, dot: Dot, reason: str, now: Now) -> Outcome:
        """Settle an unmatched exit: remove the stay that its car had under ``plate``.

        A car that entered under this plate after the exit is not affected.
        """
        stays = self._state.stays
        unmatched = find_unmatched(stays, dot)
        if unmatched is None:
            shown = f"{replica_hex(dot[DOT_ORIGIN])}:{dot[DOT_SEQ]}"
            hint = "`parkingd-ctl unmatched` lists the unmatched exits"
            return Failure(ErrorCode.UNKNOWN_EXIT, f"no unmatched exit {shown} is known here", hint)
        request, exit_effect = unmatched
        left_as = exit_effect.plate
        effect = stays.request_effect(settling_request(request))
        if effect is not None:
            settled_as = effect.plate
            if settled_as != plate:
                reason = f"that exit is already settled: its car was recorded as {settled_as}"
                return Failure(ErrorCode.EXIT_SETTLED, reason)
            return Change((), (), as_retry(), f"{plate} was removed: it left as {left_as}")
        if late_matches(stays, [exit_effect]):
            reason = f"that exit is already settled: the entry of {left_as} has arrived since"
            return Failure(ErrorCode.EXIT_SETTLED, reason)
        if not (dots := settle(self._shared, plate, request, reason, now)):
            return not_inside(plate)
        return Change(dots, (), (), f"{plate} was removed: it left as {left_as}")


def settle(
    shared: NodeContext, plate: str, request: bytes, reason: str, now: Now
) -> tuple[Dot, ...]:
    """Record that the car of ``plate`` left with the unmatched exit of this request. Returns the
    dots of the ended stays. Nothing is recorded if the plate has no stay from before that exit."""
    stays = shared.replica.state.stays
    effect = stays.requests[request]
    time, left_as = effect.time, effect.plate
    causes = [stay_cause(stay) for stay in stays.visible(plate) if may_have_been(stay, time)]
    if not causes:
        return ()
    known = tuple(stay for stay in stays.stays_of(plate) if stay_cause(stay) in causes)
    dots = open_dots(known)
    body = removals.settlement(plate, request, dots, requests_of(stays, known), reason)
    shared.replica.mint(body, shared.event_time_ms(now))
    if shared.replica.state.metadata.is_likely:
        shared.replica.mint(removals.visit_note(left_as, known), shared.event_time_ms(now))
    hand_counts.note_settled(shared, request, now)
    return dots


def _previous_entry_ms(stays: Stays, stay: Stay) -> int | None:
    """The time of the car's earlier entry, which this stay has replaced, in wall milliseconds. None
    if no request of the last day shows an earlier entry."""
    left = max(
        [m.time for m in stays.tombstones_of(stay.plate) if m.time < stay.time],
        default=0,
    )
    came = [
        effect.time
        for effect in stays.requests.values()
        if effect.plate == stay.plate
        and effect.verb in (VERB_TRACK, VERB_ENTER, VERB_IMPORT)
        and left < effect.time < stay.time
    ]
    return hybrid.physical_ms(max(came)) if came else None


def invalid_plate(text: str) -> Failure:
    """The failure for a text that cannot be normalised to a plate."""
    shown = repr(text) if text.isprintable() else ascii(text[:32])
    if len(text) > 32:
        shown = f"{text[:32]!a}..."
    hint = "give the plate as typed or read, such as 'KA 12 AB 3456'"
    return Failure(ErrorCode.INVALID_PLATE, f"{shown} is {NOT_A_PLATE}", hint)


def not_inside(plate: str, dot: Dot | None = None) -> Failure:
    """The failure for a plate that is not inside, or that has no stay with this ``dot``."""
    if dot is not None:
        reason = f"{plate} is inside, but has no stay {replica_hex(dot[DOT_ORIGIN])}:{dot[DOT_SEQ]}"
        hint = f"`parkingd-ctl where {plate}` lists its stays"
        return Failure(ErrorCode.NOT_INSIDE, reason, hint)
    hint = "`parkingd-ctl vehicles` lists the cars that are inside"
    return Failure(ErrorCode.NOT_INSIDE, f"{plate} is not inside", hint)
