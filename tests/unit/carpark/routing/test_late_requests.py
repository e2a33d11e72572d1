"""Requests whose clients have given up: a reading is recorded as of its arrival, nothing else."""

import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    Command,
    Leave,
    ReadLot,
    RecordExit,
    Remove,
    SetSpaces,
    Track,
)
from parkingd.carpark.api.outcomes import Decision, Entry, Exit, Lot
from parkingd.carpark.calls.late_requests import UNATTENDED_MS
from parkingd.protocol.api.outcome import CANCELLED, TOO_LATE
from parkingd.protocol.wire.messages import Delta, EnterAsk, PullReply
from tests.support.scripted import Box, Stage

REQUEST = b"r" * 16
MODES = pytest.mark.parametrize("admission", ["local", "strong"])
CHANGES = [
    AskToEnter("KA2", 1, REQUEST),
    Remove("KA1", None, REQUEST),
    SetSpaces(7, REQUEST),
    Leave(),
]


def found(admission: str = "local") -> tuple[Stage, Box, Box]:
    """Two nodes, of which the first owns the only gate."""
    stage = Stage()
    a, b = stage.found("a", "b", gates=1, admission=admission)
    return stage, a, b


@pytest.mark.parametrize("command", CHANGES, ids=lambda it: type(it).__name__)
def test_a_late_change_has_no_effect(command: Command) -> None:
    stage, a, _ = found()
    a.track("KA1")
    checksum = a.node.state.checksum()
    assert a.answer(a.submit(command, wait_ms=0)) == TOO_LATE
    assert a.answer(a.submit(command, arrived_ms=stage.mono_ms - UNATTENDED_MS)) == TOO_LATE
    assert (a.node.state.checksum(), a.node.is_leaving) == (checksum, False)
    assert a.answer(a.submit(command, arrived_ms=stage.mono_ms - UNATTENDED_MS + 1)) != TOO_LATE


def test_an_old_read_is_answered_while_its_client_may_wait() -> None:
    stage, a, _ = found()
    assert isinstance(a.answer(a.submit(ReadLot(), arrived_ms=stage.mono_ms - 60_000)), Lot)


@pytest.mark.slow
@MODES
@pytest.mark.parametrize("pause_ms", [600, 3_000, 30_000])
def test_late_readings_are_recorded_and_undo_nothing(admission: str, pause_ms: int) -> None:
    stage, a, b = found(admission)
    for plate in ("BACK1", "LEFT2"):
        b.track(plate)
    stage.pass_ms(60_000)
    a.pause()
    asked_ms = stage.mono_ms
    stage.pass_ms(100)
    came_back = b.track("BACK1")
    b.exit("GONE3")
    stage.pass_ms(pause_ms)
    a.is_paused = False
    for kind, plate in ((RecordExit, "BACK1"), (RecordExit, "LEFT2"), (Track, "GONE3")):
        a.submit(kind(plate, 1, plate.encode().ljust(16), asked_ms=asked_ms), wait_ms=0)
    a.submit(Track("CAME4", 1, REQUEST, asked_ms=asked_ms), wait_ms=0)
    stage.pass_ms(5_000)
    for box in (a, b):
        assert box.shown("BACK1") == {came_back}
        assert [bool(box.shown(it)) for it in ("LEFT2", "GONE3", "CAME4")] == [False, False, True]


@pytest.mark.slow
def test_a_late_exit_that_was_also_reported_elsewhere_is_not_unmatched() -> None:
    stage, a, b = found()
    a.track("KA1")
    stage.pass_ms(60_000)
    asked_ms = stage.mono_ms
    stage.pass_ms(2_000)
    left = b.exit("KA1")
    stage.pass_ms(60_000)
    late = a.ask(RecordExit("KA1", 1, REQUEST, asked_ms=asked_ms), Exit, wait_ms=0)
    assert (late.dot, late.matched, late.warnings) == (left, "exact", ("read_again",))


@pytest.mark.slow
def test_a_stale_retry_does_not_make_the_next_entry_a_second_reading() -> None:
    stage, a, _ = found()
    first = Track("KA1", 1, REQUEST, asked_ms=stage.mono_ms)
    a.ask(first, Entry)
    stage.pass_ms(120_000)
    assert a.ask(first, Entry, wait_ms=0).warnings == ("repeated",)
    stage.pass_ms(3_000)
    assert a.ask(Track("KA1", 1, b"n" * 16), Entry).warnings == ("missed_exit",)


def test_a_node_that_knows_that_it_lacks_events_records_a_returning_car() -> None:
    stage, a, b = found()
    a.track("KA1")
    stage.holds = (Delta, PullReply)
    stage.pass_ms(3_000)
    b.exit("KA1")
    stage.pass_ms(3_000)
    assert not a.node.is_synced()
    came = a.track("KA1", REQUEST)
    stage.release()
    assert a.shown("KA1") == b.shown("KA1") == {came}


def test_of_the_queued_requests_of_a_client_that_left_only_the_reading_is_performed(
    stage: Stage,
) -> None:
    a = stage.box("a", 1).start(has_peers=True)
    reading = a.submit(Track("KA1", 1, REQUEST, asked_ms=stage.mono_ms), wait_ms=100)
    setting = a.submit(SetSpaces(7, b"s" * 16), wait_ms=60_000)
    entry = a.submit(AskToEnter("KA2", 1, b"e" * 16), wait_ms=60_000)
    for handle in (reading, setting, entry):
        a.abandon(handle)
    stage.pass_ms(20_000)
    assert isinstance(a.answer(reading), Entry)
    assert (a.answer(setting), a.answer(entry)) == (TOO_LATE, CANCELLED)
    assert not a.shown("KA2")


def test_a_short_pause_makes_no_request_late() -> None:
    stage, a, _ = found("strong")
    a.reaches_etcd = False
    a.submit(ReadLot())  # Its round holds up the others.
    untimed = a.submit(AskToEnter("KA2", 1, REQUEST), arrived_ms=stage.mono_ms)
    a.pause()
    stage.pass_ms(UNATTENDED_MS // 2)
    a.reaches_etcd = True
    a.wake(sockets_first=False)
    stage.pass_ms(3_000)
    assert a.answer(untimed).decision == "admitted"


def test_requests_that_wait_for_etcd_during_a_pause_are_late() -> None:
    stage, a, b = found("strong")
    a.reaches_etcd = False
    a.submit(ReadLot())  # Its round holds up the others.
    reading = a.submit(Track("KA1", 1, REQUEST, asked_ms=stage.mono_ms), wait_ms=1_000)
    untimed = a.submit(AskToEnter("KA2", 1, b"u" * 16), arrived_ms=stage.mono_ms)
    timed = a.submit(AskToEnter("KA3", 1, b"t" * 16), wait_ms=60_000)
    a.pause()
    stage.pass_ms(UNATTENDED_MS)
    a.reaches_etcd = True
    a.wake(sockets_first=False)
    stage.pass_ms(3_000)
    assert isinstance(a.answer(reading), Entry)
    assert a.answer(untimed) == CANCELLED
    assert isinstance(a.answer(timed), Decision)
    assert [bool(b.shown(plate)) for plate in ("KA1", "KA2", "KA3")] == [True, False, True]


@pytest.mark.parametrize("has_left", [True, False])
@pytest.mark.parametrize("is_paused", [True, False], ids=["paused owner", "slow network"])
def test_an_old_forwarded_request_admits_a_car_only_if_its_client_still_waits(
    has_left: bool, is_paused: bool
) -> None:
    stage, a, b = found()
    a.is_paused, stage.holds = is_paused, (EnterAsk,)
    handle = b.submit(AskToEnter("KA1", 1, REQUEST))
    stage.pass_ms(300)
    if has_left:
        b.abandon(handle)
    stage.pass_ms(500 if is_paused else 1_500)
    a.wake(sockets_first=True)
    stage.release()
    stage.pass_ms(100)
    assert bool(a.shown("KA1")) != has_left
    assert isinstance(b.answer(handle), Decision) != has_left


def test_a_late_entry_that_was_also_reported_elsewhere_is_no_conflict() -> None:
    stage, a, b = found()
    a.pause()
    asked_ms = stage.mono_ms
    stage.pass_ms(2_000)
    came = b.track("KA1", b"n" * 16)
    stage.pass_ms(20_000)
    a.is_paused = False
    a.submit(Track("KA1", 1, REQUEST, asked_ms=asked_ms), wait_ms=0)
    stage.pass_ms(5_000)
    assert a.shown("KA1") == b.shown("KA1") == {came}


@pytest.mark.slow
def test_a_late_exit_ends_a_stay_with_a_future_time_but_not_the_next_stay() -> None:
    stage, a, b = found()
    stage.partition("b")
    b.skew_ms = 3_600_000
    b.start()
    stage.pass_ms(6_000)
    b.track("KA1")
    b.stop()
    b.skew_ms = 0
    stage.heal()
    b.start(knows=["a"])
    stage.pass_ms(10_000)
    left_ms = stage.mono_ms
    stage.pass_ms(60_000)
    left = a.ask(RecordExit("KA1", 1, REQUEST, asked_ms=left_ms), Exit, wait_ms=0)
    came = a.ask(Track("KA1", 1, b"n" * 16, asked_ms=left_ms + 30_000), Entry, wait_ms=0)
    assert left.matched == "exact"
    assert a.shown("KA1") == b.shown("KA1") == {came.dot}
