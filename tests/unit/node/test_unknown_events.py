"""Forward compatibility: a node stores and forwards events and fields of a later version.

The later version is this one with one more kind of event. `mint_later` records such an event at a
node that does not know the kind; `upgrade` restarts a node with support for it.
"""

from collections.abc import Callable
from typing import Any

import msgpack
import pytest

from parkingd.carpark.api.commands import Correct, ReadDigest
from parkingd.carpark.api.outcomes import Change
from parkingd.core.events.kinds import (
    ACCESS_ALLOWED,
    Body,
    Enter,
    Exit,
    Freeze,
    Listing,
    Removal,
    Unknown,
)
from parkingd.core.events.terms import Terms
from parkingd.core.state.unknown_events import KIND_OUTSIDE_CHECKSUM_MIN
from parkingd.core.time.hybrid import HybridClock
from parkingd.core.time.ids import DOT_ORIGIN, DOT_SEQ, Dot
from parkingd.protocol.api.cluster_outcomes import Digest
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.values.limits import CHUNK_FRAME_BYTES_MAX
from parkingd.protocol.wire import event_arrays
from parkingd.protocol.wire.layout import SEQ, layout
from parkingd.protocol.wire.messages import SnapshotChunk, SnapshotTrailer
from tests.sim.models.entrances import Entrances
from tests.support.scripted import Box, Stage
from tests.support.watching import warns

OUTSIDE_CHECKSUM = event_arrays.KIND_MAX
"""A kind that changes nothing that the checksum covers."""
IN_CHECKSUM = KIND_OUTSIDE_CHECKSUM_MIN - 1


def mint_later(box: Box, kind: int, *fields: object) -> Dot:
    """Record an event of this kind on the node and return its dot."""
    replica, physical = box.node._shared.replica, box.now.wall_ms
    clock = HybridClock()
    clock.merge(replica.state.clock.last)
    packed = msgpack.packb([kind, clock.mint(physical), *fields])
    event = replica.mint(Unknown(kind, packed), physical)
    box.tick()
    return event.origin, event.seq


def know(patch: pytest.MonkeyPatch, kind: int, body: Callable[[Any, int], Body]) -> None:
    """Register this kind of event for every node that starts from now on."""
    one_field = layout(Freeze, 1, replica=SEQ)
    patch.setitem(event_arrays.LAYOUTS, kind, one_field._replace(unpack=body))


def upgrade(box: Box) -> None:
    """Restart the node, after `know`."""
    others = [name for name in box.stage.boxes if name != box.name]
    box.stop()
    box.start(knows=others)
    box.stage.pass_ms(5_000)


def unmatched_exit(fields: Any, _: int) -> Body:
    """No checksum covers a tombstone."""
    return Exit("KB2", fields[0], None)


def entry(fields: Any, _: int) -> Body:
    return Enter(fields[0], 1, None)


def test_an_unknown_event_leaves_no_gap_and_reaches_every_node_unchanged() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c", gates=1)
    stage.partition("c")
    dot = mint_later(a, OUTSIDE_CHECKSUM, 7, "a text", ["an", b"array"])
    a.track("KA1")
    a.stop()
    stage.heal()
    stage.pass_ms(8_000)
    assert c.node.state.unknown.events == b.node.state.unknown.events
    (unread,) = c.node.state.unknown.events.values()
    assert unread == (dot[DOT_SEQ], dot[DOT_ORIGIN], OUTSIDE_CHECKSUM, stage.packed(*dot))
    assert c.shown("KA1") == {(dot[DOT_ORIGIN], dot[DOT_SEQ] + 1)}
    assert c.node.state.context == b.node.state.context
    assert not c.node.state.context.intervals
    assert warns(c, WarningKind.UNKNOWN_EVENTS, count=1)


def test_an_unknown_event_survives_a_restart_and_takes_effect_after_the_upgrade(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    dot = mint_later(a, OUTSIDE_CHECKSUM, 7)
    upgrade(b)
    assert set(b.node.state.unknown.events) == {dot}
    know(monkeypatch, OUTSIDE_CHECKSUM, unmatched_exit)
    for _ in range(2):  # The second start loads what the first one saved.
        upgrade(b)
        assert not b.node.state.unknown.events
        assert [it.gate for it in b.node.state.stays.tombstones_of("KB2")] == [7]
        assert not warns(b, WarningKind.UNKNOWN_EVENTS)
    assert set(a.node.state.unknown.events) == {dot}, "a has not been upgraded"


def test_nodes_of_two_versions_have_the_same_checksum(monkeypatch: pytest.MonkeyPatch) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    mint_later(a, OUTSIDE_CHECKSUM, 7)
    know(monkeypatch, OUTSIDE_CHECKSUM, unmatched_exit)
    upgrade(b)
    a.track("KA1")
    stage.pass_ms(15_000)
    handle = b.submit(ReadDigest())
    stage.pass_ms(100)
    digest = b.answer(handle)
    assert isinstance(digest, Digest)
    assert [group.nodes for group in digest.items] == [("a", "b")]


def test_checksums_are_not_compared_while_an_unknown_event_affects_them(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c", gates=1)
    mint_later(a, IN_CHECKSUM, "KA1")
    know(monkeypatch, IN_CHECKSUM, entry)
    upgrade(c)
    stage.pass_ms(30_000)
    assert c.node.state.checksum() != b.node.state.checksum() == a.node.state.checksum()
    assert c.shown("KA1"), "repair from the older nodes must not remove the car"
    for box in (a, b, c):
        assert not box.node.counters["divergences"]


def test_a_stay_that_was_ended_before_the_upgrade_does_not_come_back(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    dot = mint_later(a, IN_CHECKSUM, "KA1")
    other = mint_later(a, IN_CHECKSUM, "KA2")
    a.node._shared.replica.mint(Removal("KA1", None, (dot,)), a.now.wall_ms)
    a.tick()
    know(monkeypatch, IN_CHECKSUM, entry)
    c = stage.box("c", 3)
    c.start(knows=["a"])
    stage.pass_ms(8_000)
    for box in (a, b, a, b):  # Twice: the second start reads what the first one has saved.
        upgrade(box)
    for box in (a, b, c):
        assert (box.shown("KA1"), box.shown("KA2")) == (set(), {other})
        assert not box.node.state.stays.early


def test_a_snapshot_brings_unknown_events_in_chunks_that_fit_into_frames() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    dots = {mint_later(a, OUTSIDE_CHECKSUM, bytes([number]) * 20_000) for number in range(40)}
    stage.pass_ms(8_000)
    assert not a.node._shared.replica.log.size(a.replica), "only a snapshot has the events"
    c = stage.box("c", 3)
    c.start(knows=["a"])
    stage.pass_ms(8_000)
    assert set(c.node.state.unknown.events) == dots
    assert c.node.state.unknown.events == b.node.state.unknown.events
    assert a.has_sent(SnapshotTrailer) or b.has_sent(SnapshotTrailer)
    chunks = [*a.has_sent(SnapshotChunk), *b.has_sent(SnapshotChunk)]
    assert len(chunks) > 1
    assert all(len(chunk.records) < CHUNK_FRAME_BYTES_MAX for chunk in chunks)


def test_an_unknown_field_of_an_entry_survives_correction_and_snapshot() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    later = ("", "", 42, "height", (1, None))  # After the author and the group.
    a.node._shared.replica.mint(Enter("KA1", 1, None, later=later), a.now.wall_ms)
    a.tick()
    a.ask(Correct("KA1", "KA2", None), Change)
    stage.pass_ms(8_000)
    c = stage.box("c", 3)
    c.start(knows=["b"])
    stage.pass_ms(8_000)
    upgrade(c)
    for box in (a, b, c):
        (stay,) = box.node.state.stays.visible("KA2")
        assert stay.extra.later == later


@pytest.mark.parametrize("holder", ["", "Flat 12"])
def test_a_ticket_keeps_unknown_terms_through_edits_a_move_a_restart_and_a_snapshot(holder) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    terms = Terms(holder=holder, unknown=(7, ("north", b"gate")))
    a.node._shared.replica.mint(Listing("KA1", ACCESS_ALLOWED, terms=terms), a.now.wall_ms)
    a.tick()
    stage.pass_ms(1_000)
    desk = Entrances(b)
    desk.http("list_rows", rows=[{"plate": "KA1", "group": "staff", "holder": holder}])
    desk.ctl("list", "add", "KA1", "--merge", "--from", "9d", "--group", "guests")
    desk.ctl("list", "move", "KA1", "KA2")
    upgrade(b)
    stage.pass_ms(8_000)
    c = stage.box("c", 3)
    c.start(knows=["b"])
    stage.pass_ms(8_000)
    for box in (a, b, c):
        periods = box.node.state.plate_list.of_text("KA2")
        assert [it.terms.unknown for it in periods] == [terms.unknown] * 2
    assert [it["group"] for it in desk.http("list")["items"][0]["later"]] == ["guests"]
