"""When a node has background work, and which of it may not rest."""

import pytest

from parkingd.core.count import view
from parkingd.node.node import Node
from parkingd.protocol.api.facts import DiscoveryReady
from parkingd.protocol.wire.messages import (
    SnapshotAck,
    SnapshotChunk,
    SnapshotRequest,
)
from tests.support.counted_lot import PLATES, UNREAD, CountedLot
from tests.support.scripted import Box, Stage


@pytest.fixture
def lot(stage: Stage, monkeypatch: pytest.MonkeyPatch) -> CountedLot:
    """A lot whose record is too large to be counted in one read."""
    lot = CountedLot(stage)
    lot.do("set_count", count="likely")
    lot.come(*PLATES)
    lot.leave(UNREAD)
    monkeypatch.setattr(view, "READ_BUDGET", 1)
    return lot


def is_due_despite_a_rest(box: Box) -> bool:
    now_ms = box.now.mono_ms
    return box.node.next_deadline(rest_ms=now_ms + 1_000) <= now_ms


def test_the_chunks_of_a_snapshot_are_sent_without_a_rest(stage: Stage) -> None:
    a, b = stage.found("a", "b", gates=1)
    a.track("KA1")
    a.tick()
    assert not is_due_despite_a_rest(a)
    stage.holds = (SnapshotChunk, SnapshotAck)
    a.receive(b.sender(b.route), SnapshotRequest(5, a.node.lot, 0))
    assert is_due_despite_a_rest(a)


def test_a_starting_node_counts_only_after_discovery(lot: CountedLot) -> None:
    now = lot.b.now
    node = Node(lot.b.settings, lot.b.disk.load(now.wall_ms), now=now, seed=1)

    def is_counted_after_work() -> bool:
        for _ in range(20):
            node.work(now)
        return not node.state.is_count_behind

    assert not node.background.is_pending(now)
    assert not is_counted_after_work()
    node.observe(DiscoveryReady(has_peers=False), now)
    assert node.background.is_pending(now)
    assert is_counted_after_work()
