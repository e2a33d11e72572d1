"""P14: members record the cars of a node whose disk fails or hangs."""

import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    Leave,
    LetIn,
    PulseGate,
    ReadLot,
    RecordExit,
    SetSpaces,
    Track,
)
from parkingd.carpark.api.outcomes import Change, Decision, Entry, Exit, Lot
from parkingd.carpark.routing.delegation import request_of
from parkingd.protocol.api.facts import StorageFailed, StorageRecovered
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.wire.messages import DelegatedAnswer, DelegatedRequest, EnterAsk, Heartbeat
from tests.support.scripted import Box, Stage, decoded
from tests.support.watching import REQUEST, serves, wait_until, warns
from tests.unit.carpark.calls.lane_values import outcomes_sent
from tests.unit.carpark.lanes.relay import lane

OTHER = b"o" * 16


def recover(stage: Stage, box: Box) -> None:
    box.commits = True
    box.disk.recover()
    box.persist()
    stage.pass_ms(3_000)


@pytest.mark.parametrize("request_id", [REQUEST, None])
def test_the_first_request_at_a_full_disk_succeeds_and_counts_once(
    stage: Stage, request_id: bytes | None
) -> None:
    a, b, c = stage.found("a", "b", "c")
    a.disk.fail("disk full")
    entry = a.ask(Track("KA1", 1, request_id), Entry)
    assert (entry.plate, entry.dot[0], entry.warnings) == ("KA1", b.replica, ())
    stage.pass_ms(7_500)
    left = a.ask(RecordExit("KA1", 2, None), Exit)
    assert (left.matched, left.stay_s, left.gate) == ("exact", 7.5, 2)
    assert all(warns(box, WarningKind.MEMBER_DISK_FAILING, name="a") for box in (b, c))
    recover(stage, a)
    assert [box.ask(ReadLot(), Lot).inside for box in (a, b, c)] == [0, 0, 0]
    assert not warns(b, WarningKind.MEMBER_DISK_FAILING)


@pytest.mark.parametrize("verb", [Track, RecordExit, AskToEnter])
def test_a_request_is_delegated_if_the_disk_recovers_in_the_turn_that_refused_it(
    stage: Stage, verb: type[Track | RecordExit | AskToEnter]
) -> None:
    a, _ = stage.found("a", "b", gates=1)
    a.node.observe(StorageFailed("disk full"), a.now)
    a.node.submit(1, verb("KA1", 1, REQUEST), a.now.mono_ms + 5_000, a.now)
    a.observe(StorageRecovered())
    stage.pass_ms(500)
    assert isinstance(a.answer(1), Entry | Exit | Decision)


@pytest.mark.parametrize("has_recovered", [False, True])
def test_a_car_that_returns_before_its_delegated_exit_is_recorded_stays_inside(
    stage: Stage, has_recovered: bool
) -> None:
    a, b = stage.found("a", "b")
    stage.pass_ms(3_000)
    a.track("KA1")
    a.observe(StorageFailed("disk full"))
    stage.pass_ms(1_000)
    stage.holds = (DelegatedRequest,)
    handle = a.submit(RecordExit("KA1", 2, REQUEST, asked_ms=stage.mono_ms))
    stage.pass_ms(2_000)
    if has_recovered:
        a.observe(StorageRecovered())
    (a if has_recovered else b).track("KA1", OTHER)
    stage.release()
    stage.pass_ms(2_000)
    assert isinstance(a.answer(handle), Exit)
    assert b.shown("KA1")


def test_a_batch_of_tracks_is_delegated(pair: tuple[Box, Box]) -> None:
    a, b = pair
    a.disk.fail("disk full")
    deadline_ms = a.now.mono_ms + 5_000
    batch = [(n, Track(f"K{n}{n}{n}", 1, bytes([n]) * 16), deadline_ms) for n in range(1, 6)]
    a.node.submit_tracks(batch, a.now)
    a.take()
    assert {type(a.answer(n)) for n in range(1, 6)} == {Entry}
    assert b.ask(ReadLot(), Lot).inside == 5


def test_a_delegated_reading_keeps_its_time(pair: tuple[Box, Box]) -> None:
    a, _ = pair
    a.skew_ms = 700
    a.stage.pass_ms(1_000)
    late = a.ask(Track("KA1", 1, REQUEST, asked_ms=a.now.mono_ms - 60_000), Entry)
    a.disk.fail("disk full")
    delegated = a.ask(Track("KB2", 2, OTHER, asked_ms=a.now.mono_ms - 60_000), Entry)
    assert abs(delegated.time - late.time) <= 700
    given_ms = a.now.wall_ms - 3_600_000
    assert a.ask(Track("KC3", 1, None, given_ms), Entry).time == given_ms


def test_a_refusal_by_the_member_reaches_the_client(pair: tuple[Box, Box]) -> None:
    a, _ = pair
    a.disk.fail("disk full")
    a.track("KA1", REQUEST)
    assert a.ask(Track("KA2", 2**31 - 1, OTHER), Failure).code == ErrorCode.UNKNOWN_GATE
    assert a.ask(Track("???", 1, REQUEST), Failure).code != ErrorCode.STORAGE_FAILED


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "outcome"), [(Track, Entry), (RecordExit, Exit), (AskToEnter, Decision)]
)
@pytest.mark.parametrize("request_id", [REQUEST, None])
def test_a_request_at_a_hung_disk_gets_one_reply_within_three_seconds(
    pair: tuple[Box, Box],
    kind: type[Track | RecordExit | AskToEnter],
    outcome: type,
    request_id: bytes | None,
) -> None:
    a, b = pair
    gate = min(serves(a))
    a.commits = False
    handle = a.submit(kind("KA1", gate, request_id))
    wait_until(a.stage, lambda: a.answer(handle) is not None, 2_700)
    recover(a.stage, a)
    assert isinstance(a.answer(handle), outcome)
    assert len(a.shown("KA1")) == len(b.shown("KA1")) == (kind is not RecordExit)


def test_a_member_drops_the_enter_of_a_client_that_has_given_up(stage: Stage) -> None:
    """The gate's owner does not answer, so the member would take the gate over for this car."""
    a, b, c = stage.found("a", "b", "c")
    gate = min(serves(c))
    stage.holds = (EnterAsk,)
    request = request_of(1, AskToEnter("KA1", gate, REQUEST), a.now.mono_ms + 5_000, a.now)
    b.receive(a.sender(a.address), request)
    stage.pass_ms(5_000)
    assert [it.code for it in outcomes_sent(b, DelegatedAnswer)] == [ErrorCode.TIMED_OUT]
    assert not b.shown("KA1")


@pytest.mark.slow
@pytest.mark.parametrize("is_paused", [False, True])
@pytest.mark.parametrize(
    "command",
    [LetIn("KA1", 1, REQUEST), PulseGate(1, REQUEST), Track("KA1", 1, REQUEST)],
    ids=["let_in", "pulse", "track"],
)
def test_a_member_keeps_only_a_reading_queued_when_the_retries_have_stopped(
    command: LetIn | PulseGate | Track, *, is_paused: bool
) -> None:
    relay, (a, b, c) = lane("a", "b", "c")
    stage = relay.stage
    c.stop()
    b.start(knows=["a"])  # Without c, the node needs a new replica id, and so its disk.
    stage.pass_ms(300)
    b.commits = False
    b.receive(a.sender(a.address), request_of(2**40, command, a.now.mono_ms + 30_000, a.now))
    stage.pass_ms(300)
    if is_paused:
        b.pause()
    stage.pass_ms(2_500)
    b.commits = True
    b.persist()
    if is_paused:
        b.wake(sockets_first=True)
    stage.pass_ms(5_000)
    assert b.has_sent(DelegatedAnswer)
    assert bool(b.shown("KA1")) == isinstance(command, Track)
    assert not relay.commands
    assert not b.lines("action", "gate_pulsed")


def test_a_slow_disk_that_finishes_first_gives_the_only_reply(pair: tuple[Box, Box]) -> None:
    a, _ = pair
    a.commits, a.stage.holds = False, (DelegatedAnswer,)
    handle = a.submit(Track("KA1", 1, REQUEST))
    a.stage.pass_ms(1_500)
    assert a.has_sent(DelegatedRequest)
    a.persist()
    a.stage.release()
    entry = a.answer(handle)
    assert isinstance(entry, Entry)
    assert entry.dot[0] == a.replica


def test_another_member_is_tried_after_a_timeout_or_a_failure(stage: Stage) -> None:
    a, b, c, d = stage.found(*"abcd")
    a.disk.fail("disk full")
    b.pause()
    c.disk.fail("disk full")
    handle = a.submit(RecordExit("KA1", 1, REQUEST))
    wait_until(stage, lambda: a.answer(handle) is not None, 1_100)
    left = a.answer(handle)
    assert isinstance(left, Exit)
    assert left.dot[0] == d.replica


def test_an_exit_that_waited_at_a_paused_member_does_not_end_a_later_stay(stage: Stage) -> None:
    a, b, c = stage.found("a", "b", "c")
    c.track("KA1")
    a.disk.fail("disk full")
    b.pause()
    stage.pass_ms(600)
    handle = a.submit(RecordExit("KA1", 1, REQUEST))
    stage.pass_ms(12_000)
    assert isinstance(a.answer(handle), Exit)
    again = c.track("KA1")
    stage.packets = [it for it in stage.packets if it.kind in (Heartbeat, DelegatedRequest)]
    b.wake(sockets_first=True)
    stage.pass_ms(3_000)
    assert not b.has_sent(DelegatedAnswer)
    assert b.shown("KA1") == c.shown("KA1") == {again}


def test_without_a_confirmation_the_request_fails_by_its_deadline(pair: tuple[Box, Box]) -> None:
    a, _ = pair
    a.disk.fail("disk full")
    a.stage.holds = (DelegatedRequest,)
    handle = a.submit(Track("KA1", 1, REQUEST), 1_700)
    a.stage.pass_ms(1_700)
    failure = a.answer(handle)
    assert isinstance(failure, Failure)
    assert failure.code == ErrorCode.STORAGE_FAILED


def test_when_all_disks_fail_the_request_is_refused_at_once(pair: tuple[Box, Box]) -> None:
    for box in pair:
        box.disk.fail("disk full")
    assert pair[0].ask(Track("KA1", 1, REQUEST), Failure).code == ErrorCode.STORAGE_FAILED


def test_a_denial_is_not_final_while_the_local_disk_may_store_the_admission(stage: Stage) -> None:
    a, b = stage.found("a", "b")
    gate = min(serves(a))
    a.commits = False
    handle = a.submit(AskToEnter("KA1", gate, REQUEST))
    b.ask(SetSpaces(1, None), Change)
    b.track("KB2")
    stage.pass_ms(4_500)
    assert [it.reason for it in outcomes_sent(b, DelegatedAnswer)] == ["full"]
    assert a.answer(handle) is None
    recover(stage, a)
    admitted = a.answer(handle)
    assert isinstance(admitted, Decision)
    assert admitted.decision == "admitted"


def test_a_request_that_is_queued_behind_a_hung_disk_is_delegated(stage: Stage) -> None:
    a, b, c = stage.found("a", "b", "c")
    c.stop()
    a.start(knows=["b"])  # Without c, the node needs a new replica id, and so its disk.
    stage.pass_ms(300)
    a.commits = False
    b.track("KB2")
    handle = a.submit(Track("KA1", 1, REQUEST))
    wait_until(stage, lambda: a.answer(handle) is not None, 1_600)
    recover(stage, a)
    assert isinstance(a.answer(handle), Entry)
    assert len(a.shown("KA1")) == len(b.shown("KA1")) == 1


def test_a_node_that_is_stopped_with_a_failing_disk_is_missing(pair: tuple[Box, Box]) -> None:
    a, b = pair
    a.disk.fail("disk full")
    a.track("KA1", REQUEST)
    a.submit(Leave())
    wait_until(a.stage, lambda: a.has_logged("left"))
    a.stage.pass_ms(10_000)
    assert warns(b, WarningKind.MEMBER_MISSING, name="a")


def test_a_retry_after_the_deadline_has_no_negative_time_left(pair: tuple[Box, Box]) -> None:
    """A member's failure may arrive after the deadline, but before the tick that notices it."""
    a, _ = pair
    request = request_of(1, Track("KA1", 1, REQUEST), a.now.mono_ms - 1, a.now)
    assert decoded(a.encode(request)).remaining_ms == 0


@pytest.mark.slow
@pytest.mark.parametrize("patience_ms", [500, 1_500])
@pytest.mark.parametrize("verb", [AskToEnter, LetIn, Track])
def test_only_a_reading_is_delegated_after_its_client_has_given_up(
    stage: Stage, verb: type[AskToEnter | LetIn | Track], patience_ms: int
) -> None:
    """The client gives up before the hung disk is noticed, or after the first attempt is lost."""
    a, b = stage.found("a", "b", gates=1)
    stage.pass_ms(3_000)
    owner, other = (a, b) if serves(a) else (b, a)
    owner.commits = False
    stage.holds = (DelegatedRequest,)
    handle = owner.submit(verb("KA1", 1, REQUEST))
    stage.pass_ms(patience_ms)
    owner.abandon(handle)
    stage.packets.clear()
    stage.release()
    stage.pass_ms(4_000)
    assert bool(other.shown("KA1")) == (verb is Track)
    recover(stage, owner)
    assert owner.answer(handle) is not None


def test_in_mode_strong_a_second_reading_keeps_its_stay_while_a_request_is_delegated(
    stage: Stage,
) -> None:
    a, _ = stage.found("a", "b", admission="strong")
    came = a.track("KA1")
    stage.holds = (DelegatedRequest,)
    a.observe(StorageFailed("disk full"))
    a.submit(Track("KB2", 2, OTHER))
    a.observe(StorageRecovered())
    assert stage.waiting(DelegatedRequest)
    assert a.track("KA1", REQUEST) == came


def test_only_an_answer_that_comes_twice_counts_as_unasked(stage: Stage) -> None:
    a, _ = stage.found("a", "b")
    a.disk.fail("disk full")
    stage.holds = (DelegatedAnswer,)
    handle = a.submit(Track("KA1", 1, REQUEST))
    (answer,) = stage.waiting(DelegatedAnswer)
    before = a.node.counters["answers_unasked"]
    stage.deliver(answer, keep=True)
    assert isinstance(a.answer(handle), Entry)
    assert a.node.counters["answers_unasked"] == before
    stage.deliver(answer)
    assert a.node.counters["answers_unasked"] == before + 1


def test_a_late_refusal_of_an_earlier_attempt_does_not_repeat_the_latest(stage: Stage) -> None:
    a, b, _ = stage.found("a", "b", "c")
    a.disk.fail("disk full")
    stage.holds = (DelegatedRequest,)
    a.submit(Track("KA1", 1, REQUEST))
    stage.pass_ms(a.settings.forward_retry_ms)
    first, second = stage.waiting(DelegatedRequest)
    assert (first.target, second.target) == ("b", "c")
    b.observe(StorageFailed("disk full"))
    stage.deliver(first)
    stage.deliver_all()
    assert b.has_sent(DelegatedAnswer)
    assert stage.waiting(DelegatedRequest) == [second]
