"""Forwarding and delegation beside the previous release. This file goes with `previous_release`."""

import msgpack
import pytest

from parkingd.carpark import previous_release as old
from parkingd.carpark.api.commands import (
    AskToEnter,
    BackOut,
    DismissDriver,
    LetIn,
    PulseGate,
    RecordExit,
    Track,
)
from parkingd.carpark.api.other_plates import near_match_in, withhold
from parkingd.carpark.api.outcomes import Change, Decision, Entry, Exit
from parkingd.carpark.calls.lane_codec import (
    LaneCommand,
    unpack_command_untrusted,
    unpack_outcome_untrusted,
)
from parkingd.carpark.routing.delegation import request_of
from parkingd.core.lot.gates import FencingToken
from parkingd.core.lot.levels import LEVEL_MIN
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcome import Failure, Outcome
from parkingd.protocol.wire.message_arrays import KIND_OF, LAYOUTS
from parkingd.protocol.wire.messages import (
    DelegatedRequest,
    EnterAsk,
    Message,
    Passage,
)
from parkingd.protocol.wire.previous_release import (
    OldDelegatedAnswer,
    OldDelegatedRequest,
    OldEnterAnswer,
    OldEnterAsk,
)
from tests.support.plate_sentences import SENTENCES
from tests.support.scripted import Box, Stage
from tests.support.watching import serves

ID = b"r" * 16
FENCE = FencingToken(3, 4, "a")
PASSAGE = Passage(b"p" * 16, 2)
TRACK = Track("AB1", 2, ID, 70, 4_000, PASSAGE, "cam")
EXIT = RecordExit("AB1", 2, ID, None, 4_000)
ENTER = AskToEnter("AB1", 2, ID, FENCE, 4_000, PASSAGE, by="cam", read_ms=3_000)
BACK_OUT = BackOut("AB1", 2, ID, 70, 4_000)
LET_IN = LetIn("AB1", 2, ID, "guest", by="ann")
PULSE = PulseGate(2, ID, "test", by="ann")


def outcome_of(answer: OldDelegatedAnswer, command: LaneCommand) -> Outcome | None:
    return unpack_outcome_untrusted(old.new_answer(answer, command).outcome, command)


def hex_of(message: Message) -> str:
    return msgpack.packb(LAYOUTS[KIND_OF[type(message)]].pack(message, 0)).hex()


@pytest.mark.parametrize(
    ("command", "golden"),
    [
        (
            TRACK,
            "9c01a5747261636ba341423102c41072727272727272727272727272727272cd0bb8cd2328cd03e846c0"
            "92c4107070707070707070707070707070707002a363616d",
        ),
        (EXIT, "9801a465786974a341423102c41072727272727272727272727272727272cd0bb8cd2328cd03e8"),
        (
            ENTER,
            "9e01a5656e746572a341423102c41072727272727272727272727272727272cd0bb8cd2328cd03e8c093"
            "0304a16192c4107070707070707070707070707070707002a363616da0cd07d0",
        ),
        (
            BACK_OUT,
            "9901a86261636b5f6f7574a341423102c41072727272727272727272727272727272cd0bb8cd2328cd03"
            "e846",
        ),
        (
            LET_IN,
            "9d01a66c65745f696ea341423102c41072727272727272727272727272727272cd0bb8cd232800c0c0c0"
            "a3616e6ea56775657374",
        ),
        (
            PULSE,
            "9d01aa70756c73655f67617465a002c41072727272727272727272727272727272cd0bb8cd232800c0c0"
            "c0a3616e6ea474657374",
        ),
    ],
)
def test_a_request_keeps_its_bytes(command: LaneCommand, golden: str) -> None:
    request = old.old_request(request_of(1, command, 8_000, Now(5_000, 9_000)))
    assert hex_of(request) == golden
    assert unpack_command_untrusted(old.new_request(request).command, 5_000) == command


@pytest.mark.parametrize(
    ("command", "outcome", "golden"),
    [
        (TRACK, Entry("AB1", 2, (7, 8), 70, ("w",)), "9701a5747261636ba34142310291a17792070846"),
        (
            EXIT,
            Exit("AB1", 2, "exact", 1.5, (7, 8), ("w",)),
            "9801a465786974a34142310291a177920708cd05dca56578616374",
        ),
        (
            EXIT,
            Exit("AB1", 2, "none", None, (7, 8)),
            "9801a465786974a34142310290920708c0a46e6f6e65",
        ),
        (
            ENTER,
            Decision("admitted", "ok", "AB1", 2, 3, "a", 9, FENCE, ("w",), "hint", "staff", ID),
            "9f01a5656e746572a34142310291a177c0c0a26f6ba861646d6974746564a468696e7403a16109930304"
            "a161a57374616666",
        ),
        (
            LET_IN,
            Change((), ((7, 8),), ("w",), "done"),
            "9901a76368616e676564a00091a177920708c0a0a4646f6e65",
        ),
        (BACK_OUT, Change((), ()), "9201a76368616e676564"),
        (
            PULSE,
            Failure("usage", "why", "hint"),
            "9a01a66661696c6564a00090c0c0a57573616765a3776879a468696e74",
        ),
    ],
)
def test_an_outcome_keeps_its_bytes(command: LaneCommand, outcome: Outcome, golden: str) -> None:
    answer = old.old_answer(1, outcome)
    assert hex_of(answer) == golden
    assert outcome_of(answer, command) == outcome


@pytest.mark.parametrize(
    ("command", "answer"),
    [
        (TRACK, OldDelegatedAnswer(1, "track", dot=(7, 8))),
        (TRACK, OldDelegatedAnswer(1, "track", time_ms=70)),
        (EXIT, OldDelegatedAnswer(1, "exit")),
        (ENTER, OldDelegatedAnswer(1, "changed")),
    ],
)
def test_an_answer_that_does_not_fit_has_no_outcome(
    command: LaneCommand, answer: OldDelegatedAnswer
) -> None:
    assert outcome_of(answer, command) is None


@pytest.mark.parametrize(("sentence", "for_lanes"), SENTENCES.items())
def test_a_sentence_without_its_code_is_recognised(sentence: str, for_lanes: str) -> None:
    answer = OldDelegatedAnswer(1, "enter", warnings=("repeated", sentence[:]), hint=sentence[:])
    decision = outcome_of(answer, ENTER)
    assert [withhold(it) for it in (decision.hint, *decision.warnings)] == [
        for_lanes,
        "repeated",
        for_lanes,
    ]
    assert near_match_in(decision.warnings) == near_match_in([sentence])


def seem_old(box: Box) -> None:
    """Let the other nodes take this one for the previous release."""
    for other in box.stage.boxes.values():
        if other is not box:
            other.node._shared.members.get(box.name).level = LEVEL_MIN


def test_an_old_owner_is_asked_in_the_old_form_and_gives_its_fence(stage: Stage) -> None:
    a, b = stage.found("a", "b")
    gate = min(serves(b))
    own = b.ask(AskToEnter("KA1", gate, None), Decision)
    seem_old(b)
    forwarded = a.ask(AskToEnter("wb 22", gate, ID), Decision)
    assert (forwarded.plate, forwarded.fence, forwarded.request) == ("WB22", own.fence, ID)
    assert (len(a.has_sent(OldEnterAsk)), a.has_sent(EnterAsk)) == (1, [])
    assert len(b.has_sent(OldEnterAnswer)) == 1


@pytest.mark.parametrize("old_one", ["relay", "owner"])
def test_a_relay_passes_a_request_between_the_forms(stage: Stage, old_one: str) -> None:
    a, b, c = stage.found("a", "b", "c")
    gate = min(serves(c))
    own = c.ask(AskToEnter("KA1", gate, None), Decision)
    seem_old(b if old_one == "relay" else c)
    stage.partition_one_way(a, c)
    handle = a.submit(AskToEnter("WB22", gate, ID))
    stage.pass_ms(1_500)
    assert (a.answer(handle).reason, a.answer(handle).fence) == ("ok", own.fence)
    assert b.has_sent(OldEnterAsk)
    assert bool(b.has_sent(OldEnterAnswer)) == (old_one == "relay")


def test_a_new_member_is_preferred_because_it_gets_every_field(stage: Stage) -> None:
    a, b, c = stage.found("a", "b", "c")
    seem_old(b)
    a.disk.fail("disk full")
    assert a.ask(Track("KA1", 1, ID), Entry).dot[0] == c.replica


def test_an_old_member_takes_no_command_that_its_form_would_change(stage: Stage) -> None:
    a, b = stage.found("a", "b")
    seem_old(b)
    a.disk.fail("disk full")
    assert a.ask(Track("KA1", 1, ID), Entry).dot[0] == b.replica
    for command in (DismissDriver(1, None), LetIn("KA2", 1, None, missed_exit="KA1")):
        assert a.ask(command, Failure).code == "storage_failed"
    assert (len(a.has_sent(OldDelegatedRequest)), a.has_sent(DelegatedRequest)) == (1, [])
