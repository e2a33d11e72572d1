"""Graceful shutdown: a node says goodbye once a member has its events on disk."""

import pytest

from parkingd.carpark.api.commands import Leave, ReadLot, Track
from parkingd.carpark.api.outcomes import Lot
from parkingd.core.time.ids import DOT_SEQ
from parkingd.protocol.api.cluster_outcomes import Left
from parkingd.protocol.api.effects import Stop
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.wire.messages import Delta, Goodbye, Pull, PullReply
from tests.support.scripted import Box, Stage


def leave(stage: Stage, box: Box, ms: int = 4_000) -> tuple[Left, int]:
    """Make the node leave. Returns the response and the milliseconds that it took."""
    handle = box.submit(Leave(), 10_000)
    for passed in range(0, ms, 10):
        answer = box.answer(handle)
        if answer is not None:
            assert isinstance(answer, Left)
            return answer, passed
        stage.pass_ms(10)
    raise AssertionError("the node did not leave")


def without_gate() -> tuple[Stage, Box, Box]:
    """Two nodes, of which the second has only events to replicate and no gate to hand over."""
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    return stage, a, b


def test_a_node_leaves_when_a_members_disk_covers_its_head() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    entry = a.track("KA1")
    left, passed = leave(stage, a)
    assert left == Left(a.node.own_seq, "b")
    assert left.final_seq > entry[DOT_SEQ], "its gates have been released"
    assert passed < 500
    assert isinstance(a.end, Stop)
    assert a.end.error is None
    (member,) = b.node.members
    assert member.state.value == "left"
    assert {it.final_seq for it in a.has_sent(Goodbye)} == {left.final_seq}
    assert b.has_logged("member_left")


def test_a_copy_in_a_members_memory_is_not_enough_to_leave() -> None:
    stage, a, b = without_gate()
    a.commits = False
    entry = b.track("KB1")
    handle = b.submit(Leave(), 10_000)
    stage.pass_ms(1_000)
    assert a.shown("KB1") == {entry}
    assert b.answer(handle) is None
    a.commits = True
    a.persist()
    stage.pass_ms(1_000)
    assert b.answer(handle) == Left(entry[DOT_SEQ] + 1, "a")  # The goodbye follows the entry.


def test_a_node_alone_leaves_at_once() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    entry = a.track("KA1")
    left, passed = leave(stage, a)
    assert left == Left(entry[DOT_SEQ], None)
    assert passed < 50


def test_a_leaving_node_waits_at_most_three_seconds() -> None:
    stage, _, b = without_gate()
    stage.holds = (Pull, PullReply, Delta)
    entry = b.track("KB1")
    left, passed = leave(stage, b)
    assert left == Left(entry[DOT_SEQ] + 1, None)  # The goodbye follows the entry.
    assert 2_900 <= passed <= 3_100


def test_a_leaving_node_stops_at_its_deadline_and_not_with_the_next_heartbeat() -> None:
    stage = Stage()
    _, b = stage.found("a", "b", gates=1, leave_wait_ms=470)
    stage.holds = (Pull, PullReply, Delta)
    b.track("KB1")
    assert leave(stage, b)[1] == 470


def test_a_leaving_node_waits_for_its_own_disk_unless_the_disk_fails() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.commits = False
    writing = a.submit(Track("KA1", 1, None), 10_000)
    handle = a.submit(Leave(), 10_000)
    stage.pass_ms(500)
    assert a.answer(handle) is None
    a.persist()
    stage.pass_ms(200)
    assert isinstance(a.answer(handle), Left)
    assert a.answer(writing) is not None

    (b,) = Stage().found("b")
    b.commits = False
    b.submit(Track("KB1", 1, None), 10_000)
    b.disk.fail("disk full")
    b.persist()
    left, passed = leave(b.stage, b)
    assert left.final_seq == b.node.own_seq - 1
    assert passed < 500


def test_a_node_that_leaves_takes_no_more_writes_and_still_answers_reads() -> None:
    stage = Stage()
    a, _ = stage.found("a", "b")
    stage.holds = (Pull, PullReply, Delta)
    a.track("KA1")
    a.submit(Leave(), 10_000)
    assert a.ask(Track("KA2", 1, None), Failure).code == ErrorCode.DRAINING
    assert a.ask(ReadLot(), Lot).inside == 1
    assert not a.node.is_ready()


def test_every_client_that_requested_the_shutdown_gets_a_response() -> None:
    stage = Stage()
    a, _ = stage.found("a", "b")
    handles = [a.submit(Leave(), 10_000) for _ in range(3)]
    stage.pass_ms(1_000)
    assert all(isinstance(a.answer(handle), Left) for handle in handles)
    assert len(a.has_sent(Goodbye)) >= 1


@pytest.mark.slow
def test_nobody_waits_for_an_ephemeral_node_that_has_left() -> None:
    stage = Stage()
    boxes = stage.found("a", "b", "c", ephemeral=True)
    a, b, c = boxes
    handles = [(box, box.submit(Leave(), 10_000)) for box in (a, b)]
    stage.pass_ms(4_000)
    for box, handle in handles:
        assert isinstance(box.answer(handle), Left)
        assert c.node.state.metadata.is_forgotten(box.replica)
    assert c.runs
    assert c.node.is_synced()


def test_a_node_that_has_left_returns_with_its_state() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    entry = a.track("KA1")
    leave(stage, a)
    later = b.track("KB1")
    a.start(knows=["b"])
    stage.pass_ms(4_000)
    assert a.shown("KA1") == {entry}
    assert a.shown("KB1") == {later}
    assert [member.state.value for member in b.node.members] == ["alive"]
    a.track("KA2")
    assert b.shown("KA2")
