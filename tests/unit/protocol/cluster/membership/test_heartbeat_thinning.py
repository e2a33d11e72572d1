"""Heartbeat thinning: which heartbeats are skipped, and that failures are still detected in time.

Eight nodes stand in for two hundred: with ``members_a_beat=0.7``, a node with seven peers publishes
one heartbeat in ten.
"""

import pytest

from parkingd.carpark.api.commands import SetGates
from parkingd.carpark.api.outcomes import Change
from parkingd.protocol.wire.messages import Heartbeat
from tests.support.scripted import Box, Stage
from tests.support.watching import REQUEST, beats, gates_are_settled, member, state, states

NAMES = "abcdefgh"
EVERY = 10


def large_cluster(stage: Stage, names: str = NAMES) -> list[Box]:
    """The nodes of a lot that has been idle for a while."""
    boxes = stage.found(*names, members_a_beat=0.7, watchers=2, gates=len(names))
    stage.pass_ms(6_000)
    return boxes


def heard(stage: Stage, source: Box, ms: int) -> dict[str, int]:
    """How many heartbeats of the source reach each node in this time."""
    counts = dict.fromkeys(stage.boxes, 0)
    before = stage.deliver

    def deliver(packet, *, keep=False):  # type: ignore[no-untyped-def]
        if packet.kind is Heartbeat and packet.source == source.name:
            counts[packet.target] += 1
        before(packet, keep=keep)

    stage.deliver = deliver  # type: ignore[method-assign]
    stage.pass_ms(ms)
    del stage.deliver  # type: ignore[attr-defined]
    return counts


def dead_after_ms(stage: Stage, boxes: list[Box], name: str) -> dict[str, int]:
    """How long each node takes, from now, to declare the named node dead."""
    begun_ms, took = stage.mono_ms, {}
    while len(took) < len(boxes) and stage.mono_ms < begun_ms + 6_000:
        stage.pass_ms(10)
        for box in boxes:
            if state(box, name) == "dead":
                took.setdefault(box.name, stage.mono_ms - begun_ms)
    return took


@pytest.mark.slow
def test_two_watchers_hear_every_heartbeat_and_the_others_one_in_ten() -> None:
    stage = Stage()
    *_, g, h = large_cluster(stage)
    assert beats(g)[-1].every == EVERY
    assert beats(g)[-1].watchers == ("h", "a")
    counts = heard(stage, g, 10_000)
    assert counts.pop("g") == 0
    assert min(counts["h"], counts["a"]) >= 36
    assert max(counts[name] for name in "bcdef") <= 5
    assert states(h) == dict.fromkeys("abcdefg", "alive")


def test_a_small_cluster_publishes_every_heartbeat() -> None:
    stage = Stage()
    a, _, _ = stage.found("a", "b", "c")
    assert beats(a)[-1].every == 1
    assert min(heard(stage, a, 5_000)[name] for name in "bc") >= 18


@pytest.mark.slow
def test_a_frozen_node_is_dead_for_all_after_two_seconds() -> None:
    stage = Stage()
    boxes = large_cluster(stage)
    frozen = boxes.pop(3)
    stage.pass_ms(1_130)
    frozen.pause()
    took = dead_after_ms(stage, boxes, frozen.name)
    assert len(took) == 7
    assert 1_700 <= min(took.values()) <= max(took.values()) <= 2_050, took
    stage.pass_ms(100)
    assert gates_are_settled(boxes), "its gate is served by another node"


@pytest.mark.slow
def test_a_node_that_freezes_together_with_its_watchers_is_detected_just_as_fast() -> None:
    stage = Stage()
    boxes = large_cluster(stage)
    for frozen in boxes[2:5]:
        frozen.pause()
    took = dead_after_ms(stage, boxes[:2] + boxes[5:], "c")
    assert len(took) == 5
    assert max(took.values()) <= 2_050, took


@pytest.mark.slow
def test_a_killed_node_is_dead_for_all_at_once() -> None:
    stage = Stage()
    boxes = large_cluster(stage)
    killed = boxes.pop(3)
    killed.kill()
    took = dead_after_ms(stage, boxes, killed.name)
    assert len(took) == 7
    assert max(took.values()) <= 20, took


@pytest.mark.slow
@pytest.mark.parametrize("side", ["a", "ab", "aceg", "abcd"])
def test_both_sides_of_a_partition_declare_the_other_dead_after_two_seconds(side: str) -> None:
    stage = Stage()
    boxes = large_cluster(stage)
    stage.partition(*side)
    stage.pass_ms(2_100)
    for box in boxes:
        is_here = box.name in side
        expected = {n: "alive" if (n in side) is is_here else "dead" for n in NAMES}
        assert states(box) | {box.name: "alive"} == expected
    stage.heal()
    stage.pass_ms(1_500)
    assert all(set(states(box).values()) == {"alive"} for box in boxes)


@pytest.mark.slow
def test_an_update_reaches_all_members_within_one_heartbeat() -> None:
    stage = Stage()
    boxes = large_cluster(stage)
    boxes[0].ask(SetGates(len(NAMES) + 1, REQUEST), Change)
    stage.pass_ms(300)
    owner = next(box for box in boxes if len(beats(box)[-1].gates or ()) == 2)
    sent = beats(owner)[-1]
    assert all(member(box, owner.name).gates == sent.gates for box in boxes if box is not owner)


@pytest.mark.slow
def test_a_watcher_that_gets_no_messages_is_replaced_and_causes_one_suspicion() -> None:
    """The watcher receives published heartbeats, but none that are sent to it directly."""
    stage = Stage()
    boxes = large_cluster(stage)
    e, f = boxes[4:6]
    before = stage.post

    def post(source, target, process, sender, message):  # type: ignore[no-untyped-def]
        if not (source is e and target is f and type(message) is Heartbeat and sender.link):
            before(source, target, process, sender, message)

    stage.post = post  # type: ignore[method-assign]
    stage.pass_ms(20_000)
    assert [line.type for line in f.lines("member_suspect")] == ["member_suspect"]
    assert beats(e)[-1].watchers == ("g", "h")
    assert not any(box.lines("member_dead") for box in boxes)


@pytest.mark.slow
def test_an_old_death_causes_no_new_suspicions() -> None:
    """Every heartbeat lists the dead. That is new only to a node that has just started, or whose
    link to a member has just recovered, and must not start a roll call."""
    stage = Stage()
    boxes = large_cluster(stage)
    *_, g, h = boxes
    h.kill()
    g.stop()
    stage.pass_ms(15_000)
    before = [len(box.lines("member_suspect")) for box in boxes]
    g.start(knows=NAMES[:3])
    stage.partition_one_way(boxes[0], boxes[1])
    stage.pass_ms(600)
    stage.heal()
    stage.pass_ms(10_000)
    assert [len(box.lines("member_suspect")) for box in boxes] == before


@pytest.mark.slow
def test_heartbeat_numbers_include_the_skipped_heartbeats() -> None:
    """The number shows how long a member has been running."""
    stage = Stage()
    _, b, *_ = large_cluster(stage)
    before = member(b, "a").beat
    stage.pass_ms(30_000)
    assert 108 <= member(b, "a").beat - before <= 132
