"""A retry gets the first response, with the warning `repeated`, at every node."""

import random
from dataclasses import replace

import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    BackOut,
    LetIn,
    ListPlate,
    RecordExit,
    SetLimit,
    SetMode,
    SetRule,
    Track,
)
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.carpark.api.other_plates import JUST_READ, SAME_CAR
from parkingd.carpark.api.outcomes import Change, Decision, Entry, Exit
from parkingd.carpark.api.reading_warnings import WARNING_READ_AGAIN
from parkingd.core.lot.registers import NEAR_MATCH
from parkingd.core.remarks import code_of
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.wire.messages import Passage

PLATES = ("KA10", "KA1O", "KA18", "MTX42", "UNREADABLE")


def lasting(outcome):
    """The response without what the manual says may differ in a retry."""
    warnings = outcome.warnings
    if "corrected" in warnings:  # The record does not keep the plate that was replaced.
        warnings = tuple(it for it in warnings if code_of(it) != SAME_CAR)
    if isinstance(outcome, Exit) or WARNING_READ_AGAIN not in warnings:
        warnings = tuple(it for it in warnings if it != "corrected")
    warnings = tuple(sorted(it for it in warnings if code_of(it) != JUST_READ))
    outcome = replace(outcome, warnings=warnings)
    return replace(outcome, free=None) if isinstance(outcome, Decision) else outcome


def is_new_car(outcome):
    """Whether a program that follows the manual opens its barrier."""
    is_denied = isinstance(outcome, Decision) and outcome.decision == "denied"
    return not is_denied and {"read_again", "superseded", "passage_ended"}.isdisjoint(
        outcome.warnings
    )


def assert_retried(nodes, command, first):
    for node in nodes:
        retry = node.answer(node.submit(command))
        if getattr(command, "passage", None):  # The response shows the passage as it is now.
            assert is_new_car(retry) == is_new_car(first), command
            assert getattr(retry, "matched", None) == getattr(first, "matched", None), command
        else:
            repeated, *warnings = retry.warnings
            assert repeated == "repeated", command
            assert lasting(replace(retry, warnings=warnings)) == lasting(first), command


def random_command(rng, *, has_passages):
    plate, request = rng.choice(PLATES), rng.randbytes(16)
    kind = rng.choice((AskToEnter, AskToEnter, Track, RecordExit, RecordExit, LetIn))
    gate = 2 if kind is RecordExit else 1
    if kind is LetIn or not has_passages:
        return kind(plate, gate, request)
    id_ = bytes([gate, rng.randrange(3)]) * 8
    return kind(plate, gate, request, passage=Passage(id_, rng.choice((None, 1, 2, 3))))


@pytest.mark.parametrize("has_passages", [False, True])
@pytest.mark.parametrize("seed", range(12))
def test_a_retry_at_any_node_gets_the_first_response(stage, seed, has_passages):
    rng = random.Random(seed)
    nodes = stage.found("gary", "harry", gates=2)
    if seed % 2:
        nodes[0].ask(SetRule(NEAR_MATCH, "off", None), Change)
    for _ in range(30):
        command, node = random_command(rng, has_passages=has_passages), rng.choice(nodes)
        first = node.answer(node.submit(command))
        is_denied = isinstance(first, Decision) and first.decision == "denied"
        if not (is_denied or isinstance(first, Failure)):
            stage.pass_ms(50)
            assert_retried(nodes, command, first)
        stage.pass_ms(rng.choice((0, 300, 300, 12_000)))


@pytest.mark.parametrize(("kind", "answer"), [(AskToEnter, Decision), (Track, Entry)])
@pytest.mark.parametrize("passage", [None, Passage(b"p" * 16, None)])
def test_a_later_retry_still_tells_the_first_reading_from_the_second(stage, kind, answer, passage):
    gary, harry = stage.found("gary", "harry")
    first, second = (kind("MTX42", 1, it * 16, passage=passage) for it in (b"1", b"2"))
    gary.ask(first, answer)
    gary.ask(second, answer)
    stage.pass_ms(60_000)

    assert harry.ask(first, answer).warnings == ("repeated",)
    assert harry.ask(second, answer).warnings == ("repeated", "read_again")


def test_each_message_of_a_passage_keeps_its_own_warnings(stage):
    gary, harry = stage.found("gary", "harry")
    gary.track("KA18", gate=2)
    messages = {
        ("KA10", 2): (),
        ("KA10", 1): ("superseded",),
        ("KA10", 3): ("read_again",),
        ("KA18", 4): ("read_again", "corrected", "missed_exit"),
    }
    commands = [
        Track(plate, 1, bytes([revision]) * 16, passage=Passage(b"p" * 16, revision))
        for plate, revision in messages
    ]
    assert [gary.ask(it, Entry).warnings for it in commands] == [*messages.values()]

    retried = [harry.ask(it, Entry).warnings for it in commands]
    assert retried == [("repeated", *it) for it in messages.values()]


def test_the_first_message_of_a_passage_is_known_although_it_recorded_several_events(stage):
    gary, harry = stage.found("gary", "harry")
    gary.track("KA10", b"a" * 16, gate=2)
    command = Track("KA10", 1, b"1" * 16, passage=Passage(b"p" * 16, None))
    assert gary.ask(command, Entry).warnings == ("missed_exit",)
    assert harry.ask(command, Entry).warnings == ("repeated", "missed_exit")


def test_a_retry_keeps_the_group_whose_last_place_the_car_has_taken(stage):
    gary, harry = stage.found("gary", "harry")
    gary.ask(ListPlate(ListRow(1, "KA10", group="staff")), Change)
    gary.ask(SetLimit("staff", 1, None), Change)
    command = AskToEnter("KA10", 1, b"1" * 16)
    assert gary.ask(command, Decision).group == "staff"

    retry = harry.ask(command, Decision)
    assert (retry.group, retry.warnings) == ("staff", ("repeated",))


@pytest.mark.parametrize("was_recorded", [True, False])
def test_a_track_after_an_outage_counts_the_car_of_an_unanswered_enter_once(stage, was_recorded):
    gary, harry = stage.found("gary", "harry")
    request, first_attempt_ms = b"1" * 16, gary.now.wall_ms
    stage.pass_ms(30_000)  # A late retry may be the attempt that is recorded.
    if was_recorded:
        gary.ask(AskToEnter("KA10", 1, request), Decision)
    stage.pass_ms(30_000)

    entry = harry.ask(Track("KA10", 1, request, time_ms=first_attempt_ms), Entry)

    assert entry.warnings == (("repeated",) if was_recorded else ())
    assert [it.plate for it in gary.journal if it.type in ("admitted", "entered")] == ["KA10"]


def test_a_retry_at_another_gate_names_the_gate_of_the_first_attempt(stage):
    (gary,) = stage.found("gary")
    gary.track("KA10", b"1" * 16, gate=1)
    assert gary.ask(Track("KA10", 2, b"1" * 16), Entry).gate == 1


def test_the_retry_of_a_second_exit_reading_ends_no_later_stay(stage):
    (gary,) = stage.found("gary")
    gary.track("KA10")
    gary.exit("KA10", gate=2)
    gary.exit("KA10", b"2" * 16, gate=2)
    stage.pass_ms(60_000)
    gary.track("KA10")

    retry = gary.ask(RecordExit("KA10", 2, b"2" * 16), Exit)
    assert (retry.gate, retry.warnings) == (2, ("repeated", "read_again"))
    assert gary.node.state.inside == 1


def test_a_back_out_withdraws_an_admission_whose_retry_the_other_side_has_denied(stage):
    gary, harry = stage.found("gary", "harry")
    stage.partition("harry")
    stage.pass_ms(10_000)
    harry.ask(SetMode(1, "closed", None), Change)
    command = AskToEnter("KA10", 1, b"1" * 16)
    assert [it.ask(command, Decision).reason for it in (gary, harry)] == ["ok", "gate_closed"]

    gary.ask(BackOut("KA10", 1, None), Change)
    stage.heal()
    stage.pass_ms(10_000)
    assert [it.node.state.inside for it in (gary, harry)] == [0, 0]


def test_the_id_of_a_track_admits_no_car(stage):
    (gary,) = stage.found("gary")
    gary.track("KA10", b"1" * 16)
    assert gary.ask(AskToEnter("KA10", 1, b"1" * 16), Failure).code == "request_reused"
