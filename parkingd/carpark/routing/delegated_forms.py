"""Converts lane requests and their outcomes to and from the messages of `delegation`.

One message, `DelegatedAnswer`, carries five types of outcome, and some of its fields have another
meaning for each type. So each type has its own pair of conversions here, and all other code sees
only the outcome.
"""

from parkingd.carpark.api.commands import (
    AskToEnter,
    BackOut,
    LetIn,
    PulseGate,
    Reading,
    RecordExit,
    Track,
)
from parkingd.carpark.api.other_plates import codes_of, with_code
from parkingd.carpark.api.outcomes import Change, Decision, Entry, Exit
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcome import Failure, Outcome
from parkingd.protocol.wire.checks import WALL_MS_MAX
from parkingd.protocol.wire.message_arrays import REMAINING_MS_MAX, WARNINGS_MAX
from parkingd.protocol.wire.messages import DelegatedAnswer, DelegatedRequest

LaneCommand = Track | RecordExit | AskToEnter | BackOut | LetIn | PulseGate

ENTER, EXIT, TRACK, BACK_OUT = "enter", "exit", "track", "back_out"
LET_IN, PULSE_GATE = "let_in", "pulse_gate"
CHANGED, FAILED = "changed", "failed"
_VERBS: dict[type[LaneCommand], str] = {
    AskToEnter: ENTER,
    RecordExit: EXIT,
    Track: TRACK,
    BackOut: BACK_OUT,
    LetIn: LET_IN,
    PulseGate: PULSE_GATE,
}
_READINGS: dict[str, type[Reading]] = {TRACK: Track, EXIT: RecordExit, BACK_OUT: BackOut}


def request_of(nonce: int, command: LaneCommand, deadline_ms: int, now: Now) -> DelegatedRequest:
    """One attempt to delegate this command, which must have a request id."""
    assert command.request is not None
    request = DelegatedRequest(
        nonce=nonce,
        verb=_VERBS[type(command)],
        plate="" if isinstance(command, PulseGate) else command.plate,
        gate=command.gate,
        request=command.request,
        remaining_ms=min(max(0, deadline_ms - now.mono_ms), REMAINING_MS_MAX),
        wall_ms=now.wall_ms,
        by=command.by,
    )
    if isinstance(command, LetIn | PulseGate):
        return request._replace(reason=command.reason)
    request = request._replace(age_ms=_age_ms(command.asked_ms, now), passage=command.passage)
    if isinstance(command, AskToEnter):
        return request._replace(
            seen=command.seen, read_age_ms=_age_ms(command.read_ms, now), partial=command.partial
        )
    return request._replace(time_ms=command.time_ms)


def _age_ms(since_ms: int | None, now: Now) -> int:
    return 0 if since_ms is None else min(max(0, now.mono_ms - since_ms), WALL_MS_MAX)


def command_of(request: DelegatedRequest, sent_ms: int) -> LaneCommand:
    """The command in a request that was sent at ``sent_ms`` on this node's monotonic clock."""
    asked_ms = sent_ms - request.age_ms
    car = (request.plate, request.gate, request.request)
    if request.verb == LET_IN:
        return LetIn(*car, request.reason, by=request.by)
    if request.verb == PULSE_GATE:
        return PulseGate(request.gate, request.request, request.reason, by=request.by)
    if request.verb == ENTER:
        read_ms = sent_ms - request.read_age_ms
        return AskToEnter(
            *car,
            request.seen,
            asked_ms,
            request.passage,
            by=request.by,
            read_ms=read_ms,
            partial=request.partial,
        )
    return _READINGS[request.verb](*car, request.time_ms, asked_ms, request.passage, request.by)


def answer_of(nonce: int, outcome: Outcome) -> DelegatedAnswer:
    """The message for the outcome of a lane request."""
    answer = _to_wire(nonce, outcome)
    return answer._replace(codes=codes_of((answer.hint, *answer.warnings)))


def _to_wire(nonce: int, outcome: Outcome) -> DelegatedAnswer:
    if isinstance(outcome, Failure):
        return _failure_to_wire(nonce, outcome)
    if isinstance(outcome, Change):
        return _change_to_wire(nonce, outcome)
    if isinstance(outcome, Entry):
        return _entry_to_wire(nonce, outcome)
    if isinstance(outcome, Exit):
        return _exit_to_wire(nonce, outcome)
    assert isinstance(outcome, Decision), outcome
    return _decision_to_wire(nonce, outcome)


def outcome_of(message: DelegatedAnswer, command: LaneCommand) -> Outcome | None:
    """The outcome in this message; None if it does not fit the command."""
    message = message._replace(
        hint=with_code(message.hint, message.codes),
        warnings=tuple(with_code(it, message.codes) for it in message.warnings),
    )
    if message.answer == FAILED:
        return _failure_from_wire(message)
    if message.answer == CHANGED and isinstance(command, BackOut | LetIn | PulseGate):
        return _change_from_wire(message)
    if message.answer == TRACK and isinstance(command, Track):
        return _entry_from_wire(message)
    if message.answer == EXIT and isinstance(command, RecordExit):
        return _exit_from_wire(message)
    if message.answer == ENTER and isinstance(command, AskToEnter):
        return _decision_from_wire(message, command.request)
    return None


def _failure_to_wire(nonce: int, failure: Failure) -> DelegatedAnswer:
    return DelegatedAnswer(
        nonce, FAILED, reason=failure.code, detail=failure.reason, hint=failure.hint
    )


def _failure_from_wire(message: DelegatedAnswer) -> Failure:
    return Failure(code=message.reason, reason=message.detail, hint=message.hint)


def _change_to_wire(nonce: int, change: Change) -> DelegatedAnswer:
    dot = change.created[0] if change.created else None
    return DelegatedAnswer(nonce, CHANGED, warnings=change.warnings, dot=dot, detail=change.what)


def _change_from_wire(message: DelegatedAnswer) -> Change:
    created = () if message.dot is None else (message.dot,)
    return Change(closed=(), created=created, warnings=message.warnings, what=message.detail)


def _entry_to_wire(nonce: int, entry: Entry) -> DelegatedAnswer:
    return DelegatedAnswer(
        nonce,
        TRACK,
        plate=entry.plate,
        gate=entry.gate,
        warnings=entry.warnings[:WARNINGS_MAX],
        dot=entry.dot,
        time_ms=entry.time,
    )


def _entry_from_wire(message: DelegatedAnswer) -> Entry | None:
    if message.dot is None or message.time_ms is None:
        return None
    return Entry(message.plate, message.gate, message.dot, message.time_ms, message.warnings)


def _exit_to_wire(nonce: int, exit_: Exit) -> DelegatedAnswer:
    stay_ms = None if exit_.stay_s is None else round(exit_.stay_s * 1000)
    return DelegatedAnswer(
        nonce,
        EXIT,
        plate=exit_.plate,
        gate=exit_.gate,
        warnings=exit_.warnings[:WARNINGS_MAX],
        dot=exit_.dot,
        time_ms=stay_ms,
        reason=exit_.matched,
    )


def _exit_from_wire(message: DelegatedAnswer) -> Exit | None:
    if message.dot is None:
        return None
    return Exit(
        plate=message.plate,
        gate=message.gate,
        matched=message.reason,
        stay_s=None if message.time_ms is None else message.time_ms / 1000,
        dot=message.dot,
        warnings=message.warnings,
    )


def _decision_to_wire(nonce: int, decision: Decision) -> DelegatedAnswer:
    return DelegatedAnswer(
        nonce,
        ENTER,
        plate=decision.plate,
        gate=decision.gate,
        warnings=decision.warnings[:WARNINGS_MAX],
        reason=decision.reason,
        detail=decision.decision,
        hint=decision.hint,
        epoch=decision.epoch,
        owner=decision.owner,
        free=decision.free,
        fence=decision.fence,
        group=decision.group,
    )


def _decision_from_wire(message: DelegatedAnswer, request: bytes | None) -> Decision:
    return Decision(
        decision=message.detail,
        reason=message.reason,
        plate=message.plate,
        gate=message.gate,
        epoch=message.epoch,
        owner=message.owner,
        free=message.free,
        fence=message.fence,
        warnings=message.warnings,
        hint=message.hint,
        group=message.group,
        request=request,
    )
