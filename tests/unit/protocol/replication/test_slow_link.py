"""Catching up from the replication log over a link that needs seconds for one frame."""

import pytest

from parkingd.core.time.causal import CausalContext
from parkingd.protocol.context.node_context import to_wire
from parkingd.protocol.values.limits import ORIGINS_MAX
from parkingd.protocol.wire.messages import (
    Delta,
    Message,
    Pull,
    PullReply,
    Run,
    SnapshotChunk,
    SnapshotHeader,
    Want,
)
from tests.support.scripted import Box, Packet, Stage
from tests.unit.protocol.replication.joiner import a_joiner, deliver, import_many

CARS = 4_000
STEP_MS = 20
FULL_CONTEXT = to_wire(CausalContext(dict.fromkeys(range(100, 100 + ORIGINS_MAX), 1)))


class SlowLink:
    """Delivers the requests and responses of one node in order, at a limited rate. Its heartbeats
    have their own connection, and pass at once."""

    def __init__(self, stage: Stage, source: Box, kbit_s: int) -> None:
        self.stage, self.source, self.kbit_s = stage, source, kbit_s
        self.queue: list[Packet] = []
        self.credit_bytes = 0
        stage.auto_deliver = False

    def run(self, ms: int) -> None:
        stage = self.stage
        for _ in range(ms // STEP_MS):
            stage.pass_ms(STEP_MS)
            self.credit_bytes = self.credit_bytes + self.kbit_s * STEP_MS // 8 if self.queue else 0
            while self.queue and len(self.queue[0].frame) <= self.credit_bytes:
                self.credit_bytes -= len(self.queue[0].frame)
                stage.packets.append(self.queue.pop(0))
                stage.deliver(stage.packets[-1])
            while stage.packets:
                packet = stage.packets[0]
                if packet.source == self.source.name and packet.sender.link is not None:
                    self.queue.append(stage.packets.pop(0))
                else:
                    stage.deliver(packet)


def assert_caught_up(link: SlowLink, box: Box) -> None:
    assert box.node.lot == link.source.node.lot
    assert box.node.state.checksum() == link.source.node.state.checksum()
    assert box.node.is_synced()
    assert not box.node.counters["snapshots_joined"]
    assert sum(len(packet.frame) for packet in link.queue) < 2_000


@pytest.mark.parametrize(("kbit_s", "seconds"), [(256, 20), (128, 40)])
def test_a_new_node_gets_the_record(kbit_s: int, seconds: int) -> None:
    stage = Stage()
    a = stage.box("a", 1, spaces=100_000).start()
    while a.node.lot is None:  # Only a lot that has just been founded has every event in its log.
        stage.pass_ms(STEP_MS)
    import_many(a, CARS)
    link = SlowLink(stage, a, kbit_s)
    new = stage.box("new", 9).start(knows=["a"])
    link.run(seconds * 1_000)
    assert not new.has_logged("lot_founded")
    assert_caught_up(link, new)


@pytest.mark.parametrize(("kbit_s", "seconds"), [(256, 20), (128, 40)])
def test_a_member_catches_up_after_its_restart(kbit_s: int, seconds: int) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", spaces=100_000)
    b.stop()
    import_many(a, CARS)
    link = SlowLink(stage, a, kbit_s)
    b.start(knows=["a"])
    link.run(seconds * 1_000)
    assert_caught_up(link, b)


# --- repeated requests and late replies ----------------------------------------------------------


def behind_with_a_request(kind: type[Message]) -> tuple[Stage, Box, Box, Packet]:
    """Two nodes, of which b lacks more than a frame of events, and b's request for them."""
    stage = Stage()
    a, b = stage.found("a", "b", spaces=100_000)
    stage.holds = (Delta, Pull, Want)
    import_many(a, CARS)
    stage.pass_ms(2_500)
    request = stage.waiting(kind, a)[-1]
    stage.auto_deliver = False
    stage.packets.clear()
    return stage, a, b, request


def events_sent(stage: Stage, box: Box, request: Packet) -> int:
    stage.packets.clear()
    box.receive(request.sender, request.message)
    responses = stage.waiting(PullReply) + stage.waiting(Delta)
    return sum(len(run.events) for packet in responses for run in packet.message.runs)


@pytest.mark.parametrize("kind", [Pull, Want])
def test_a_full_frame_is_resent_only_after_a_slow_link_could_have_carried_it(kind) -> None:
    stage, a, b, request = behind_with_a_request(kind)
    sent = events_sent(stage, a, request)
    assert sent > 500
    b.pause()
    stage.pass_ms(3_000)
    assert events_sent(stage, a, request) == 0
    assert not stage.waiting(Delta)
    stage.pass_ms(3_200)
    assert events_sent(stage, a, request) == sent


def test_a_late_reply_delivers_its_events_and_is_no_proof_of_an_exchange() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.holds = (Delta, Want, PullReply)
    entry = a.track("KA1")
    stage.pass_ms(2_500)
    reply = stage.waiting(PullReply, b)[-1]
    stage.pass_ms(1_500)
    (member,) = b.node.members
    synced_ms = member.synced_ms
    assert not b.shown("KA1")
    stage.deliver(reply)
    assert b.shown("KA1") == {entry}
    assert member.synced_ms == synced_ms


def late_reply(stage: Stage, source: Box, target: Box, **fields: object) -> None:
    """Deliver a reply with the source's latest event, to a pull that the target does not know."""
    origin, seq = source.track("LATE1")
    run = Run(origin, seq, (stage.packed(origin, seq),))
    context = to_wire(source.node.state.context)
    reply = PullReply(2**40, source.node.lot, (run,), False, False, context, None, None, None)
    target.receive(source.sender(source.address), reply._replace(**fields))


@pytest.mark.parametrize(
    ("fields", "is_applied"),
    [
        pytest.param({}, True, id="from the log"),
        pytest.param({"behind": True}, False, id="a snapshot is needed"),
        pytest.param({"lot": bytes(16)}, False, id="another lot"),
        pytest.param({"context": FULL_CONTEXT}, False, id="no room for its replica id"),
    ],
)
def test_an_empty_replica_takes_a_late_reply_only_if_it_would_take_a_timely_one(fields, is_applied):
    stage = Stage()
    (a,) = stage.found("a")
    stage.holds = (Delta, PullReply)
    new = stage.box("new", 9).start(knows=["a"])
    stage.pass_ms(500)
    late_reply(stage, a, new, **fields)
    assert bool(new.shown("LATE1")) == is_applied


def test_a_late_reply_is_dropped_while_a_snapshot_is_joined() -> None:
    stage, a, c = a_joiner()
    deliver(stage, SnapshotHeader)
    deliver(stage, SnapshotChunk, count=1)
    late_reply(stage, a, c)
    assert not c.shown("LATE1")
