"""The snapshot sender: which requests it serves, how many at a time, and its flow control."""

import pytest

from parkingd.core.events.kinds import Event, Exit
from parkingd.protocol.values.limits import CHUNK_CREDIT, CHUNK_RECORDS_MAX, EARLY_MAX
from parkingd.protocol.wire.codec import pack_event
from parkingd.protocol.wire.messages import (
    Delta,
    Run,
    SnapshotAbort,
    SnapshotAck,
    SnapshotChunk,
    SnapshotHeader,
    SnapshotRequest,
)
from tests.support.scripted import Stage
from tests.unit.protocol.replication.joiner import PARTS, a_joiner, header


def test_a_snapshot_is_sent_even_if_the_requesters_join_event_is_unknown() -> None:
    """If the requester already has data, its join may have been trimmed from all logs long ago."""
    stage = Stage()
    a, _ = stage.found("a", "b")
    c = stage.box("c", 3).start(knows=["a"])
    stage.pass_ms(2_000)
    assert a.node.lot is not None
    before = len(a.has_sent(SnapshotHeader))
    a.receive(c.sender(c.route), SnapshotRequest(7, a.node.lot, 99))
    assert len(a.has_sent(SnapshotHeader)) == before + 1


@pytest.mark.slow
def test_the_chunks_in_flight_are_limited_by_the_credit() -> None:
    stage, _, _ = a_joiner((CHUNK_CREDIT + 3) * CHUNK_RECORDS_MAX)
    assert len(stage.waiting(SnapshotChunk)) == CHUNK_CREDIT
    stage.deliver(header(stage))
    stage.holds = (*PARTS, SnapshotAck)
    stage.deliver(stage.waiting(SnapshotChunk)[0])
    assert len(stage.waiting(SnapshotChunk)) == CHUNK_CREDIT - 1
    stage.deliver(stage.waiting(SnapshotAck)[0])
    stage.pass_ms(1)
    assert len(stage.waiting(SnapshotChunk)) == CHUNK_CREDIT


@pytest.mark.slow
def test_a_node_serves_four_transfers_at_a_time_and_refuses_a_fifth() -> None:
    stage = Stage()
    a, *_ = stage.found("a", "b", "c", "d", "e", "f")
    assert a.node.lot is not None
    stage.holds = (*PARTS, SnapshotAck)
    for name in "bcdef":
        box = stage.boxes[name]
        a.receive(box.sender(box.route), SnapshotRequest(5, a.node.lot, 0))
    assert len(stage.waiting(SnapshotHeader)) == 4
    assert [abort.reason for abort in a.has_sent(SnapshotAbort)] == ["busy"]
    stage.pass_ms(11_000)
    f = stage.boxes["f"]
    a.receive(f.sender(f.route), SnapshotRequest(6, a.node.lot, 0))
    assert len(stage.waiting(SnapshotHeader, f)) == 1, "an idle transfer is dropped after 10 s"


def test_an_idle_transfer_is_dropped_at_its_timeout_and_not_with_the_next_heartbeat() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1, snapshot_timeout_ms=470)
    a.track("KA1")
    stage.holds = (*PARTS, SnapshotAbort)
    request = SnapshotRequest(5, a.node.lot, 0)
    a.receive(b.sender(b.route), request)
    stage.pass_ms(470)
    a.receive(b.sender(b.route), request)
    assert [it.reason for it in a.has_sent(SnapshotAbort)] == ["the transfer has ended"]


def test_a_sender_that_is_too_far_behind_sends_no_snapshot() -> None:
    """Its early removals would not fit the header, and the receiver would refuse it."""
    stage = Stage()
    a, b = stage.found("a", "b")
    assert a.node.lot is not None
    time, first = a.node.state.clock.last, b.node.own_seq + 1
    packed = [
        pack_event(Event(b.replica, seq, time + seq, Exit(f"KA{seq}", 1, None, ((9, 2 * seq),))))
        for seq in range(first, first + EARLY_MAX + 1)
    ]
    a.receive(b.sender(None), Delta((Run(b.replica, first, tuple(packed)),)))
    assert len(a.node.state.stays.early) == EARLY_MAX + 1
    a.receive(b.sender(b.route), SnapshotRequest(5, a.node.lot, 0))
    assert not a.has_sent(SnapshotHeader)
    assert len(a.has_sent(SnapshotAbort)) == 1
