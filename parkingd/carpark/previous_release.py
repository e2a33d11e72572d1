"""Translates forwarded and delegated requests to and from the forms of version 0.8.0.

THIS MODULE GOES WITH THE NEXT RELEASE, together with `wire.previous_release`, which declares the
forms. It is apart only because the protocol may not know the car park's commands.

The old forms name their fields one by one, and lack some. A delegated reading loses ``is_entry``,
``earlier``, ``view`` and ``guess``, and a click loses ``waiting``. `dismiss` and ``missed_exit``
have no form at all. A `Change` keeps one dot. Sentences lose their codes, so those of
`other_plates` are recognised by their words, and must not be reworded while this module exists.
"""

import re
from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from parkingd.carpark.api import other_plates
from parkingd.carpark.api.commands import (
    VERB_OF_COMMAND,
    AskToEnter,
    BackOut,
    DismissDriver,
    LetIn,
    PulseGate,
    Reading,
    RecordExit,
    Track,
)
from parkingd.carpark.api.outcomes import Change, Decision, Entry, Exit
from parkingd.carpark.calls import lane_codec
from parkingd.carpark.calls.lane_codec import NOT_OWNER, LaneCommand
from parkingd.carpark.readings.car_events.plate_keys import key_of
from parkingd.core.events.kinds import Claim
from parkingd.core.lot.gates import PHASE_OWNED, fence_of
from parkingd.core.plates.normalization import misread_key, unreadable_key
from parkingd.core.remarks import Coded
from parkingd.core.state.lot_state import LotState
from parkingd.protocol.api.outcome import Failure, Outcome
from parkingd.protocol.members import Member
from parkingd.protocol.wire import previous_release
from parkingd.protocol.wire.checks import WALL_MS_MAX
from parkingd.protocol.wire.messages import DelegatedAnswer, DelegatedRequest, EnterAnswer, EnterAsk
from parkingd.protocol.wire.previous_release import (
    WARNINGS_MAX,
    OldDelegatedAnswer,
    OldDelegatedRequest,
    OldEnterAnswer,
    OldEnterAsk,
)

_ENTER, _EXIT, _TRACK, _CHANGED, _FAILED = "enter", "exit", "track", "changed", "failed"
_READINGS: Final[dict[str, type[Reading]]] = {_TRACK: Track, _EXIT: RecordExit, "back_out": BackOut}


def is_old(member: Member | None) -> bool:
    """Whether this member reads only the old forms."""
    return member is not None and member.level <= previous_release.LEVEL


def can_perform(member: Member, command: LaneCommand) -> bool:
    """Whether the command can be delegated to this member."""
    has_two_steps = isinstance(command, LetIn) and command.missed_exit is not None
    return not (is_old(member) and (has_two_steps or isinstance(command, DismissDriver)))


def _age_ms(at_ms: int | None) -> int:
    """Convert a time to its age. The command was unpacked with the sending time 0, so its times are
    negative."""
    return 0 if at_ms is None else min(-at_ms, WALL_MS_MAX)


# --- forwarding --------------------------------------------------------------------------------


def old_ask(ask: EnterAsk) -> OldEnterAsk:
    """This node's question in the old form."""
    car = lane_codec.unpack_command_untrusted(ask.command, 0)
    assert isinstance(car, AskToEnter)
    assert car.request is not None
    return OldEnterAsk(
        ask.nonce, car.plate, car.gate, car.request, ask.epoch, ask.owner, ask.remaining_ms,
        car.seen, ask.wall_ms, ask.via, car.passage,
        None if car.read_ms is None else _age_ms(car.read_ms), car.by, car.earlier, car.partial,
    )  # fmt: skip


def new_ask(old: OldEnterAsk) -> EnterAsk:
    """A received question in the present form."""
    car = AskToEnter(
        old.plate, old.gate, old.request, old.seen, passage=old.passage, by=old.by,
        read_ms=None if old.age_ms is None else -old.age_ms, earlier=old.earlier,
        partial=old.partial,
    )  # fmt: skip
    packed = lane_codec.pack_command(car, 0)
    return EnterAsk(old.nonce, packed, old.epoch, old.owner, old.remaining_ms, old.wall_ms, old.via)


def old_enter_answer(
    nonce: int, outcome: Decision | Failure, claim: Claim | None
) -> OldEnterAnswer:
    """The answer to an old question. The receiver computes the fence from ``claim``."""
    claimed = (0, "", 0) if claim is None else (claim.epoch, claim.owner, claim.incarnation)
    if isinstance(outcome, Failure):
        answer = outcome.code if outcome == NOT_OWNER else _FAILED
        return OldEnterAnswer(
            nonce, answer, outcome.code, *claimed, 0, outcome.reason, outcome.hint
        )
    return OldEnterAnswer(
        nonce, outcome.decision, outcome.reason, *claimed, outcome.free or 0,
        "", outcome.hint, outcome.warnings[:WARNINGS_MAX], outcome.group, outcome.plate,
    )  # fmt: skip


def new_enter_answer(
    state: LotState, old: OldEnterAnswer, car: AskToEnter, key: str
) -> EnterAnswer:
    """The answer to this request in the present form. ``key``: the car's plate at this node."""
    outcome: Outcome
    if old.answer in (_FAILED, NOT_OWNER.code):
        outcome = Failure(old.reason, old.detail, old.hint)
    else:
        is_admitted = old.answer == "admitted"
        claim = Claim(car.gate, old.epoch, old.owner, old.incarnation, PHASE_OWNED, None)
        outcome = Decision(
            "admitted" if is_admitted else "denied", old.reason,
            old.plate or _key_at_owner(state, car, key), car.gate, old.epoch, old.owner, old.free,
            fence_of(claim) if is_admitted else None,
            _with_codes(old.warnings), with_code(old.hint), old.group, car.request,
        )  # fmt: skip
    return EnterAnswer(old.nonce, lane_codec.pack_outcome(outcome), old.owner)


def _key_at_owner(state: LotState, car: AskToEnter, key: str) -> str:
    """The plate key under which the gate's owner has decided, for an answer that names no key.

    Such an answer means that the owner has found no similar listed plate. This node may have found
    such a plate, if one of the two nodes lacks a change of the list.
    """
    if misread_key(car.partial or car.plate, key) is None:
        return key
    if car.partial:
        assert car.request is not None
        return unreadable_key(car.request)
    return key_of(state, car.plate) or car.plate


# --- delegation --------------------------------------------------------------------------------


def old_request(request: DelegatedRequest) -> OldDelegatedRequest:
    """This node's request in the old form."""
    command = lane_codec.unpack_command_untrusted(request.command, 0)
    assert command is not None
    assert command.request is not None
    assert not isinstance(command, DismissDriver)
    plate = "" if isinstance(command, PulseGate) else command.plate
    old = OldDelegatedRequest(
        request.nonce, VERB_OF_COMMAND[type(command)].name, plate, command.gate, command.request,
        request.remaining_ms, request.wall_ms, by=command.by,
    )  # fmt: skip
    if isinstance(command, LetIn | PulseGate):
        return replace(old, reason=command.reason)
    old = replace(old, age_ms=_age_ms(command.asked_ms), passage=command.passage)
    if isinstance(command, AskToEnter):
        read_age_ms = _age_ms(command.read_ms)
        return replace(old, seen=command.seen, read_age_ms=read_age_ms, partial=command.partial)
    return replace(old, time_ms=command.time_ms)


def new_request(old: OldDelegatedRequest) -> DelegatedRequest:
    """A received request in the present form."""
    car = (old.plate, old.gate, old.request)
    command: LaneCommand
    if old.verb == "let_in":
        command = LetIn(*car, old.reason, by=old.by)
    elif old.verb == "pulse_gate":
        command = PulseGate(old.gate, old.request, old.reason, by=old.by)
    elif old.verb == _ENTER:
        command = AskToEnter(
            *car, old.seen, -old.age_ms, old.passage,
            by=old.by, read_ms=-old.read_age_ms, partial=old.partial,
        )  # fmt: skip
    else:
        command = _READINGS[old.verb](*car, old.time_ms, -old.age_ms, old.passage, old.by)
    packed = lane_codec.pack_command(command, 0)
    return DelegatedRequest(old.nonce, packed, old.remaining_ms, old.wall_ms)


def old_answer(nonce: int, it: Outcome) -> OldDelegatedAnswer:
    """Convert an outcome to the answer that a member of the previous release reads."""
    if isinstance(it, Failure):
        return OldDelegatedAnswer(nonce, _FAILED, reason=it.code, detail=it.reason, hint=it.hint)
    assert isinstance(it, Change | Entry | Exit | Decision), it
    warnings = it.warnings[:WARNINGS_MAX]
    match it:
        case Change():
            dot = it.created[0] if it.created else None
            return OldDelegatedAnswer(nonce, _CHANGED, warnings=warnings, dot=dot, detail=it.what)
        case Entry():
            return OldDelegatedAnswer(nonce, _TRACK, it.plate, it.gate, warnings, it.dot, it.time)
        case Exit():
            stay_ms = None if it.stay_s is None else round(it.stay_s * 1000)
            return OldDelegatedAnswer(
                nonce, _EXIT, it.plate, it.gate, warnings, it.dot, stay_ms, it.matched
            )
        case Decision():
            return OldDelegatedAnswer(
                nonce, _ENTER, it.plate, it.gate, warnings, None, None, it.reason, it.decision,
                it.hint, it.epoch, it.owner, it.free, it.fence, it.group,
            )  # fmt: skip


def new_answer(old: OldDelegatedAnswer, command: LaneCommand) -> DelegatedAnswer:
    """Convert an old answer to this command to the present form. An incomplete answer becomes an
    unreadable one."""
    outcome = _outcome_of(old, command)
    return DelegatedAnswer(old.nonce, b"" if outcome is None else lane_codec.pack_outcome(outcome))


def _outcome_of(old: OldDelegatedAnswer, command: LaneCommand) -> Outcome | None:
    warnings, hint = _with_codes(old.warnings), with_code(old.hint)
    if old.answer == _FAILED:
        return Failure(old.reason, old.detail, hint)
    if old.answer == _CHANGED:
        return Change((), () if old.dot is None else (old.dot,), warnings, old.detail)
    if old.answer == _TRACK and old.dot is not None and old.time_ms is not None:
        return Entry(old.plate, old.gate, old.dot, old.time_ms, warnings)
    if old.answer == _EXIT and old.dot is not None:
        stay_s = None if old.time_ms is None else old.time_ms / 1000
        return Exit(old.plate, old.gate, old.reason, stay_s, old.dot, warnings)
    if old.answer == _ENTER:
        return Decision(
            old.detail, old.reason, old.plate, old.gate, old.epoch, old.owner, old.free, old.fence,
            warnings, hint, old.group, command.request,
        )  # fmt: skip
    return None


# --- sentences ---------------------------------------------------------------------------------

_PLATE: Final = r"(?P<plate>\S{1,64})"
_READING: Final = r"(?P<reading>\S{1,64})"
_PERMIT: Final = r"the permit .* is in use: \S+ is inside"
_SENTENCES: Final = {
    other_plates.SAME_HOLDER: (
        f"counted as the same car as {_PLATE}, which has the same holder as {_READING}"
    ),
    other_plates.SAME_CAR: f"counted as the same car as {_PLATE}",
    other_plates.JUST_READ: f"{_PLATE} was just read at this gate",
    other_plates.LEFT_AS: "if it left as [^,]*, `(?P<command>[^`]*)`",
    other_plates.COUNTED_AS: f"{_READING} counts as the listed plate {_PLATE}",
    other_plates.LIKE_DENIED: f"{_READING} is like the denied plate",
    other_plates.LIKE_LISTED: f"{_READING} is like the listed plate",
    other_plates.VISITOR_OF_PERMIT: f"{_PERMIT}; admitted as a visitor",
    other_plates.PERMIT_IN_USE: _PERMIT,
}
"""The opening words of the sentence for each code. The first match counts."""


def with_code(sentence: str) -> str:
    """Attach the code to a sentence that names another car's plate. Other sentences stay
    unchanged."""
    for code, pattern in _SENTENCES.items():
        if sentence and (found := re.match(pattern, sentence)):
            return Coded(sentence, code, **found.groupdict())
    return sentence


def _with_codes(sentences: Iterable[str]) -> tuple[str, ...]:
    return tuple(map(with_code, sentences))
