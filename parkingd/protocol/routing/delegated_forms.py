"""Converts lane requests and their outcomes to and from the messages of `delegation`."""

from __future__ import annotations

from typing import TypeAlias

from parkingd.core.time.ids import Now
from parkingd.protocol.api.commands import (
    AskToEnter,
    BackOut,
    LetIn,
    PulseGate,
    Reading,
    RecordExit,
    Track,
)
from parkingd.protocol.api.outcomes import Change, Decision, Entry, Exit, Failure, Outcome
from parkingd.protocol.wire.checks import WALL_MS_MAX
from parkingd.protocol.wire.message_arrays import REMAINING_MS_MAX, WARNINGS_MAX
from parkingd.protocol.wire.messages import DelegatedAnswer, DelegatedRequest

LaneCommand: TypeAlias = Track | RecordExit | AskToEnter | BackOut | LetIn | PulseGate

ENTER, EXIT, TRACK, BACK_OUT = "enter", "exit", "track", "back_out"
LET_IN, PULSE_GATE = "let_in", "pulse_gate"
CHANGED, FAILED = "changed", "failed"
_READINGS: dict[str, type[Reading]] = {TRACK: Track, EXIT: RecordExit, BACK_OUT: BackOut}


def request_of(nonce: int, command: LaneCommand, deadline_ms: int, now: Now) -> DelegatedRequest:
    """One attempt to delegate this command, which must have a request id."""
    assert command.request is not None
    remaining_ms = min(max(0, deadline_ms - now.mono_ms), REMAINING_MS_MAX)
    if isinstance(command, LetIn | PulseGate):
        verb, plate = (LET_IN, command.plate) if isinstance(command, LetIn) else (PULSE_GATE, "")
        asked = (verb, plate, command.gate, command.request, remaining_ms, now.wall_ms)
        return DelegatedRequest(nonce, *asked, by=command.by, reason=command.reason)
    age_ms = _age_ms(command.asked_ms, now)
    fields = (command.plate, command.gate, command.request, remaining_ms, now.wall_ms, age_ms)
    if isinstance(command, AskToEnter):
        car = (command.seen, command.passage, command.by)
        read_age_ms = _age_ms(command.read_ms, now)
        return DelegatedRequest(nonce, ENTER, *fields, None, *car, read_age_ms=read_age_ms)
    verb = next(verb for verb, reading in _READINGS.items() if isinstance(command, reading))
    return DelegatedRequest(
        nonce, verb, *fields, command.time_ms, passage=command.passage, by=command.by
    )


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
        return AskToEnter(*car, request.seen, asked_ms, request.passage, None, request.by, read_ms)
    return _READINGS[request.verb](*car, request.time_ms, asked_ms, request.passage, request.by)


def answer_of(nonce: int, outcome: Outcome) -> DelegatedAnswer:
    """The message for the outcome of a lane request."""
    if isinstance(outcome, Failure):
        return DelegatedAnswer(
            nonce, FAILED, reason=outcome.code, detail=outcome.reason, hint=outcome.hint
        )
    if isinstance(outcome, Change):
        dot = next(iter(outcome.created), None)
        answer = DelegatedAnswer(nonce, CHANGED, warnings=outcome.warnings, dot=dot)
        return answer._replace(detail=outcome.what)
    assert isinstance(outcome, Entry | Exit | Decision), outcome
    warnings = outcome.warnings[:WARNINGS_MAX]
    answer = DelegatedAnswer(nonce, TRACK, outcome.plate, outcome.gate, warnings)
    if isinstance(outcome, Entry):
        return answer._replace(dot=outcome.dot, time_ms=outcome.time)
    if isinstance(outcome, Exit):
        stay_ms = None if outcome.stay_s is None else round(outcome.stay_s * 1000)
        return answer._replace(
            answer=EXIT, dot=outcome.dot, time_ms=stay_ms, reason=outcome.matched
        )
    return answer._replace(
        answer=ENTER,
        reason=outcome.reason,
        detail=outcome.decision,
        hint=outcome.hint,
        epoch=outcome.epoch,
        owner=outcome.owner,
        free=outcome.free,
        fence=outcome.fence,
        group=outcome.group,
    )


def outcome_of(it: DelegatedAnswer, command: LaneCommand) -> Outcome | None:
    """The outcome in this message; None if it does not fit the command."""
    if it.answer == FAILED:
        return Failure(it.reason, it.detail, it.hint)
    if it.answer == ENTER and isinstance(command, AskToEnter):
        car = (it.plate, it.gate, it.epoch, it.owner, it.free, it.fence)
        return Decision(it.detail, it.reason, *car, it.warnings, it.hint, it.group, command.request)
    if it.answer == CHANGED and isinstance(command, BackOut | LetIn | PulseGate):
        return Change((), () if it.dot is None else (it.dot,), it.warnings, it.detail)
    if it.dot is None:
        return None
    if it.answer == EXIT and isinstance(command, RecordExit):
        stay_s = None if it.time_ms is None else it.time_ms / 1000
        return Exit(it.plate, it.gate, it.reason, stay_s, it.dot, it.warnings)
    if it.answer == TRACK and isinstance(command, Track) and it.time_ms is not None:
        return Entry(it.plate, it.gate, it.dot, it.time_ms, it.warnings)
    return None
