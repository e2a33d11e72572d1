"""Scripted reproductions of bugs that the simulator found. `tests.sim.corpus` has the seeds."""

from dataclasses import replace

import pytest

from parkingd.core.time.ids import DOT_ORIGIN
from parkingd.protocol.context.node_context import from_wire, to_wire
from parkingd.protocol.wire.messages import (
    Heartbeat,
    Hello,
    SnapshotHeader,
    SnapshotRequest,
)
from tests.support.scripted import WALL_MS, Stage
from tests.support.steps import renew
from tests.unit.protocol.clock.wrong_clocks import clock_warnings, minted_ms
from tests.unit.protocol.replication.joiner import a_joiner, header

# --- clocks --------------------------------------------------------------------------------------


def test_a_delayed_hello_from_a_restarted_member_causes_no_clock_warning() -> None:
    """Seed 40338: all peers restarted while this node was paused, and their first hellos waited in
    its sockets for a minute. The node then concluded that its own clock was wrong."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c", gates=1)
    stage.auto_deliver = False
    for box in (b, c):
        box.start(knows=["a"])
        box.tick()
    hellos = [stage.waiting(Hello, a)[0], stage.waiting(Hello, a)[-1]]
    assert {packet.source for packet in hellos} == {"b", "c"}
    stage.mono_ms += 60_000
    for packet in hellos:
        stage.deliver(packet)
    assert {box.name: box.incarnation for box in (b, c)} == {
        member.name: member.incarnation for member in a.node.members
    }
    assert clock_warnings(a) == {}
    assert abs(minted_ms(a, "KA1") - (WALL_MS + stage.mono_ms)) < 1_000


def test_a_backlog_of_old_heartbeats_causes_no_clock_warning() -> None:
    """Seed 867: a paused node reads the old heartbeats from its sockets before the newest one."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c", gates=1)
    stage.auto_deliver = False
    for late in range(30):
        for box in (b, c):
            sent_ms = WALL_MS + stage.mono_ms - 60_000 + 1_000 * late
            a.receive(box.sender(None), Heartbeat(10_000 + late, 0, sent_ms))
        assert clock_warnings(a) == {}
        assert abs(minted_ms(a, f"KA{late}") - (WALL_MS + stage.mono_ms)) < 1_000


# --- one snapshot per transfer -------------------------------------------------------------------


@pytest.mark.slow
def test_a_duplicate_snapshot_request_is_served_once() -> None:
    """Seed 3303: a second snapshot continued the transfer of the first, under the same nonce."""
    stage, a, c = a_joiner()
    (request,) = c.has_sent(SnapshotRequest)
    late = a.track("KB1")
    a.receive(c.sender(c.route), request)
    assert len(a.has_sent(SnapshotHeader)) == 1
    stage.release()
    stage.pass_ms(3_000)
    assert c.node.counters["snapshots_joined"] == 1
    a.receive(c.sender(c.route), request)
    assert len(a.has_sent(SnapshotHeader)) == 1, "also when the transfer is over"
    assert c.shown("KB1") == {late}
    assert c.node.state.checksum() == a.node.state.checksum()


def test_a_restarted_process_may_reuse_a_nonce() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    assert a.node.lot is not None
    a.receive(b.sender(b.route), SnapshotRequest(7, a.node.lot, 0))
    stage.mono_ms += 1
    b.start(knows=["a"])
    stage.pass_ms(2_000)
    a.receive(b.sender(b.route), SnapshotRequest(7, a.node.lot, 0))
    assert len(a.has_sent(SnapshotHeader)) == 2


@pytest.mark.slow
def test_a_duplicate_header_is_ignored_and_a_different_header_aborts_the_transfer() -> None:
    """Seed 3303: chunks of the second snapshot were joined under the context of the first."""
    stage, a, c = a_joiner()
    packet = header(stage)
    stage.deliver(packet, keep=True)
    stage.deliver(packet, keep=True)
    assert c.node.counters["snapshots_dropped"] == 0
    first = packet.message
    assert isinstance(first, SnapshotHeader)
    c.receive(a.sender(a.address), replace(first, records=first.records - 1))
    assert c.node.counters["snapshots_dropped"] == 1
    assert c.node.state.stays.records() == []
    stage.release()
    stage.pass_ms(5_000)
    assert c.node.counters["snapshots_joined"] == 1
    assert c.node.state.checksum() == a.node.state.checksum()


@pytest.mark.slow
def test_a_snapshot_with_own_events_that_this_disk_lacks_is_not_joined() -> None:
    """The original of a cloned disk has recorded a car since the last exchange."""
    stage, a, c = a_joiner()
    first = header(stage).message
    context = from_wire(first.context)
    context.add_span(c.replica, 1, c.node.own_seq + 1)
    c.receive(a.sender(a.address), replace(first, context=to_wire(context)))
    assert c.node.counters["snapshots_dropped"] == 1


# --- a new replica id ----------------------------------------------------------------------------


def test_a_running_node_that_takes_a_new_id_keeps_its_cars() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    entry = b.track("KB1")
    renew(b)
    stage.pass_ms(3_000)
    assert a.shown("KB1") == b.shown("KB1") == {entry}
    assert b.track("KB2")[DOT_ORIGIN] == b.replica
