"""A failing disk changes neither what a request records nor what its client is told."""

from dataclasses import replace
from inspect import signature
from itertools import product

import msgpack
import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    BackOut,
    CameraView,
    DismissDriver,
    LetIn,
    ListPlate,
    RecordExit,
    SetMode,
    Track,
)
from parkingd.carpark.api.list_arguments import entry_row
from parkingd.carpark.api.outcomes import Change, Decision, Entry
from parkingd.carpark.calls.lane_codec import pack_command, pack_outcome
from parkingd.formats.documents.documents import to_wire
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.wire.messages import (
    DelegatedAnswer,
    DelegatedRequest,
    Earlier,
    EnterAnswer,
    EnterAsk,
)
from tests.support.watching import REQUEST
from tests.unit.carpark.calls.lane_values import COMMANDS, OUTCOMES, command_with, full
from tests.unit.carpark.lanes.relay import lane


@pytest.fixture(params=[False, True], ids=["healthy", "failing"])
def fail_disk(request):
    return lambda box: box.disk.fail("disk full") if request.param else None


def test_an_exit_camera_withdraws_no_entry(pair, fail_disk):
    a, b = pair
    a.track("KA1")
    a.stage.pass_ms(2_000)
    fail_disk(a)
    assert not a.ask(BackOut("KA1", 1, REQUEST, is_entry=False), Change).closed
    assert b.shown("KA1")


def test_a_back_out_names_the_stay_that_it_has_closed(pair, fail_disk):
    a, _ = pair
    dot = a.track("KA1")
    a.stage.pass_ms(2_000)
    fail_disk(a)
    assert a.ask(BackOut("KA1", 1, REQUEST, is_entry=True), Change).closed == (dot,)


def test_a_second_reading_counts_as_the_car_of_the_first(pair, fail_disk):
    a, b = pair
    fail_disk(a)
    a.ask(Track("BUX1679", 1, None), Entry)
    a.ask(Track("BUX1673", 1, None, earlier=Earlier("BUX1679")), Entry)
    a.stage.pass_ms(1_000)
    assert len(b.shown("BUX1679") | b.shown("BUX1673")) == 1


def test_a_warning_keeps_its_code(pair, fail_disk):
    a, _ = pair
    a.ask(ListPlate(entry_row(1, "KA1", {"access": "deny"})), Change)
    a.stage.pass_ms(1_000)
    fail_disk(a)
    assert [it.code for it in a.ask(LetIn("KA1", 1, REQUEST), Change).warnings] == ["plate_denied"]


def test_a_waiting_driver_is_dismissed(pair, fail_disk):
    a, b = pair
    a.ask(SetMode(1, "closed", None), Change)
    a.stage.pass_ms(1_000)
    assert a.ask(AskToEnter("KA1", 1, None), Decision).reason == "gate_closed"
    a.stage.pass_ms(1_000)

    def waiting(box):
        return box.node._shared.journal.gate_cars().waiting(1, box.now.wall_ms)

    click = DismissDriver(1, REQUEST, waiting="KA1", denied_ms=waiting(a).at_ms, by="anna")
    fail_disk(a)
    assert a.ask(click, Change).warnings == ()
    a.stage.pass_ms(1_000)
    assert [waiting(a), waiting(b)] == [None, None]


def test_both_steps_of_a_let_in_are_delegated(pair, fail_disk):
    a, b = pair
    a.track("KA1")
    fail_disk(a)
    a.ask(LetIn("KA2", 1, REQUEST, missed_exit="KA1"), Change)
    assert [bool(b.node.state.stays.visible(it)) for it in ("KA1", "KA2")] == [False, True]


def test_a_command_that_a_member_cannot_read_goes_to_the_next(stage):
    a, b, c = stage.found("a", "b", "c")
    a.disk.fail("disk full")
    stage.holds = (DelegatedRequest,)
    handle = a.submit(Track("KA1", 1, REQUEST))
    (request,) = a.has_sent(DelegatedRequest)
    stage.packets.clear()
    stage.release()
    b.receive(a.sender(a.address), request._replace(command=msgpack.packb(["later", {}])))
    stage.deliver_all()
    assert a.answer(handle).dot[0] == c.replica


EXTREMES = (
    *(None, False, True, -(2**53) + 1, -1, 0, 1, 1_001, 2**31 - 1, 2**48 - 1, 2**53 - 1),
    *("", "?", "A?1", "admitted", "\0", "ü" * 64, "ü" * 200, ["A1", "counted_as", {"plate": 1}]),
    *([], [["x", "same_car", {}]], [b"p" * 16, None], [2**48, 0, "x"], [1, 0]),
    *({"key": "ü" * 200, "denial": "?"}, {"camera": "", "is_gone": True}),
)
"""The values at the edges of what the codec accepts, in some field."""


def variants(packed, cls):
    name, fields = msgpack.unpackb(packed)
    for field, value in product(signature(cls).parameters, EXTREMES):
        yield msgpack.packb([name, fields | {field: value}])


@pytest.mark.slow
@pytest.mark.parametrize("cls", COMMANDS)
def test_no_command_of_a_member_stops_a_node_or_its_replication(cls):
    _, (a, b) = lane("a", "b")
    usual = {"plate": "KA1", "gate": 1, "time_ms": None, "seen": None, "waiting": None}
    fields = signature(cls).parameters
    sample = replace(full(cls), **{name: it for name, it in usual.items() if name in fields})
    for number, packed in enumerate(variants(pack_command(sample, 0), cls), 2**40):
        packed = packed.replace(sample.request, number.to_bytes(16))
        a.receive(b.sender(b.address), DelegatedRequest(number, packed, 1_000, b.now.wall_ms))
        packed = packed.replace(number.to_bytes(16), (2 * number).to_bytes(16))
        a.receive(b.sender(b.address), EnterAsk(number, packed, 0, "", 1_000, b.now.wall_ms))
        a.stage.pass_ms(50)
    a.stage.pass_ms(6_000)
    dot = a.track("LAST1")
    a.stage.pass_ms(2_000)
    assert b.shown("LAST1") == {dot}


@pytest.mark.slow
@pytest.mark.parametrize("cls", OUTCOMES)
def test_no_outcome_of_a_member_stops_a_node(cls):
    _, (a, b) = lane("a", "b")
    b.disk.fail("disk full")
    a.stage.holds = (DelegatedRequest, EnterAsk)
    kind = type(command_with(cls)) if cls is not Failure else AskToEnter
    for number, packed in enumerate(variants(pack_outcome(full(cls)), cls)):
        view = {"view": CameraView("north")} if kind in (Track, RecordExit, AskToEnter) else {}
        handle = b.submit(kind(f"K{number * 7_919}", 1, number.to_bytes(16), **view), wait_ms=200)
        for packet in a.stage.waiting(DelegatedRequest):
            b.receive(a.sender(a.address), DelegatedAnswer(packet.message.nonce, packed))
        for packet in a.stage.waiting(EnterAsk):
            b.receive(a.sender(a.address), EnterAnswer(packet.message.nonce, packed, "a"))
        a.stage.packets.clear()
        a.stage.pass_ms(300)
        if (outcome := b.answer(handle)) is not None:
            to_wire(outcome)
