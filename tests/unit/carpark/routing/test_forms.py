"""Delegated requests, their outcomes and queued exits keep the bytes that other versions read."""

import msgpack
import pytest

from parkingd.carpark.api.commands import AskToEnter, BackOut, LetIn, PulseGate, RecordExit, Track
from parkingd.carpark.api.outcomes import Change, Decision, Entry, Exit
from parkingd.carpark.routing.delegated_forms import (
    LaneCommand,
    answer_of,
    command_of,
    outcome_of,
    request_of,
)
from parkingd.carpark.routing.exit_queue import QueuedExit
from parkingd.core.lot.gates import FencingToken
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcome import Failure, Outcome
from parkingd.protocol.wire.message_arrays import KIND_OF, LAYOUTS
from parkingd.protocol.wire.messages import DelegatedAnswer, Message, Passage

ID = b"r" * 16
FENCE = FencingToken(3, 4, "a")
PASSAGE = Passage(b"p" * 16, 2)
TRACK = Track("AB1", 2, ID, 70, 4_000, PASSAGE, "cam")
EXIT = RecordExit("AB1", 2, ID, None, 4_000)
ENTER = AskToEnter("AB1", 2, ID, FENCE, 4_000, PASSAGE, by="cam", read_ms=3_000)
BACK_OUT = BackOut("AB1", 2, ID, 70, 4_000)
LET_IN = LetIn("AB1", 2, ID, "guest", by="ann")
PULSE = PulseGate(2, ID, "test", by="ann")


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
    request = request_of(1, command, 8_000, Now(5_000, 9_000))
    assert hex_of(request) == golden
    assert command_of(request, 5_000) == command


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
    answer = answer_of(1, outcome)
    assert hex_of(answer) == golden
    assert outcome_of(answer, command) == outcome


@pytest.mark.parametrize(
    ("command", "answer"),
    [
        (TRACK, DelegatedAnswer(1, "track", dot=(7, 8))),
        (TRACK, DelegatedAnswer(1, "track", time_ms=70)),
        (EXIT, DelegatedAnswer(1, "exit")),
        (ENTER, DelegatedAnswer(1, "changed")),
    ],
)
def test_an_answer_that_does_not_fit_has_no_outcome(
    command: LaneCommand, answer: DelegatedAnswer
) -> None:
    assert outcome_of(answer, command) is None


@pytest.mark.parametrize(
    ("queued", "golden"),
    [
        (
            QueuedExit("AB1", "ab-1", 2, ID, left_ms=70),
            "9a04ce00460000a341423102c41072727272727272727272727272727272909000c0a461622d31",
        ),
        (
            QueuedExit("AB1", "ab-1", 2, ID, left_ms=9_000, left_mono_ms=5_000, boot=b"b" * 16),
            "9a04ce23280000a341423102c410727272727272727272727272727272729091c4106262626262626262"
            "626262626262626200cd1388a461622d31",
        ),
    ],
)
def test_a_queued_exit_keeps_its_bytes(queued: QueuedExit, golden: str) -> None:
    assert queued.pack().hex() == golden
    assert QueuedExit.unpack(bytes.fromhex(golden)) == queued
