"""Two owners of one gate, and how that is avoided, under partitions, pauses and failures."""

from collections.abc import Callable

import pytest

from parkingd.carpark.api.commands import AskToEnter, Leave, Track
from parkingd.core.lot.gates import fence_of
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.values.limits import DISPUTES_MAX
from parkingd.protocol.wire.messages import Delta, EnterAsk, Heartbeat, PullReply
from tests.support.fenced_barrier import Barrier
from tests.support.scripted import Box, Stage
from tests.support.watching import (
    ask_in,
    beats,
    claim,
    claims,
    gate_states,
    gates_are_settled,
    rows,
    serves,
    state,
    states,
    status,
    wait_until,
    warns,
)

CUTS = [("abc", "a", 3_000), ("abc", "a", 15_000), ("abcd", "ab", 30_000), ("abcde", "c", 15_000)]

# --- greater claims --------------------------------------------------------------------------


def partitioned(stage: Stage, ms: int = 10_000) -> tuple[Box, Box, Box]:
    """Partition a from b and c for long enough that each side serves every gate."""
    a, b, c = stage.found("a", "b", "c")
    stage.partition("a")
    stage.pass_ms(ms)
    assert serves(a) == {1, 2, 3, 4}
    assert serves(b) | serves(c) == {1, 2, 3, 4}
    return a, b, c


def test_an_owner_steps_down_as_soon_as_a_greater_claim_arrives() -> None:
    """Even before the next tick, it decides no further request."""
    stage = Stage()
    a, b, _ = partitioned(stage)
    lost = next(g for g in (1, 2, 3, 4) if fence_of(claim(a, g)) < fence_of(claim(b, g)))
    event = b.node.state.metadata.claim_event(lost)
    assert event is not None
    assert lost in serves(a)
    stage.auto_deliver = False
    a.receive_events(b, (event.origin, event.seq))
    seq = a.node.own_seq
    handle = ask_in(a, "KA1", lost)
    assert a.node.own_seq == seq
    assert a.answer(handle) is None
    assert lost not in serves(a)


@pytest.mark.slow
def test_after_a_partition_each_gate_goes_to_the_owner_with_the_greatest_fencing_token() -> None:
    stage = Stage()
    a, b, c = partitioned(stage)
    greatest = {
        gate: max(fence_of(claim(a, gate)), fence_of(claim(b, gate))) for gate in (1, 2, 3, 4)
    }
    stage.heal()
    wait_until(stage, lambda: gates_are_settled([a, b, c]), 5_000)
    first = {gate: fence_of(claim(a, gate)) for gate in (1, 2, 3, 4)}
    assert all(first[gate] >= greatest[gate] for gate in greatest)
    assert any(first[gate] == greatest[gate] for gate in greatest)
    stage.pass_ms(15_000)
    assert gates_are_settled([a, b, c])
    assert all(serves(box) for box in (a, b, c))


def disputed(box: Box) -> set[int]:
    """The gates that this node's journal reports as contested."""
    return {line.gate for line in box.lines("gate_contested") if line.gate is not None}


def disputes(box: Box) -> dict[int | None, set[object]]:
    """Gate -> the nodes that served it, from this node's journal, which has a line per dispute."""
    lines = box.lines("gate_contested")
    reported = {line.gate: set(dict(line.detail)["claims"]) for line in lines}  # type: ignore[call-overload]
    assert len(reported) == len(lines)
    return reported


@pytest.mark.slow
@pytest.mark.parametrize(("names", "alone", "ms"), CUTS)
def test_every_node_eventually_reports_all_contested_gates(names: str, alone: str, ms: int) -> None:
    """Nodes on both sides report the disputes and their owners, even of gates they never served."""
    stage = Stage()
    boxes = stage.found(*names, gates=5)
    stage.partition(*alone)
    stage.pass_ms(ms)
    sides = [
        [box for box in boxes if (box.name in alone) is is_alone] for is_alone in (True, False)
    ]
    for side in sides:
        assert set().union(*map(serves, side)) == {1, 2, 3, 4, 5}
        assert not any(map(disputed, side)), "no node can know of the dispute yet"
    stage.heal()
    stage.pass_ms(3_000)
    assert [disputed(box) for box in boxes] == [{1, 2, 3, 4, 5}] * len(boxes)
    for box in boxes:
        assert gate_states(box) == {"served"}
        assert set(disputes(box)) == {1, 2, 3, 4, 5}
        assert all(len(had) > 1 for had in disputes(box).values())
    stage.pass_ms(60_000)
    assert all(set(disputes(box)) == {1, 2, 3, 4, 5} for box in boxes), (
        "each dispute is journalled once"
    )


def test_a_node_that_missed_a_dispute_learns_of_it_when_it_reconnects() -> None:
    """a reconnects to b. c was never partitioned from b, and reconnects to a some seconds later."""
    stage = Stage()
    a, b, c = partitioned(stage)
    stage.heal()
    stage.partitions.add(frozenset(("a", "c")))
    stage.pass_ms(4_000)
    stage.heal()
    stage.pass_ms(1_000)
    assert disputed(a) == disputed(b) == disputed(c) == {1, 2, 3, 4}


def test_a_dispute_is_detected_even_if_one_owner_steps_down_before_the_other_hears_it() -> None:
    """a receives b's claims through c, and only then does b hear a."""
    stage = Stage()
    a, b, _ = partitioned(stage, 3_000)
    taken = {gate for gate in (1, 2, 3, 4) if claim(b, gate).owner == "b" != claim(a, gate).owner}
    lost = {gate for gate in taken if fence_of(claim(a, gate)) < fence_of(claim(b, gate))}
    assert lost
    stage.heal()
    stage.partitions.add(frozenset(("a", "b")))
    stage.pass_ms(500)
    assert not serves(a) & lost
    assert not disputed(b) & lost
    stage.heal()
    stage.pass_ms(1_000)
    assert lost <= disputed(b)


def test_a_gate_is_contested_while_some_node_hears_two_nodes_that_serve_it() -> None:
    """a and b cannot hear each other, c hears both, and no claims are delivered."""
    stage = Stage()
    a, b, c = partitioned(stage)
    stage.holds = (Delta, PullReply)
    stage.partitions = {frozenset(("a", "b"))}
    stage.pass_ms(1_000)
    both = serves(a) & serves(b)
    assert both
    assert status(c).gates_contested == tuple(sorted(both))
    row = rows(c)[min(both)]
    assert (row.state, set(row.claims)) == ("contested", {"a", "b"})
    assert row.owner in row.claims
    stage.heal()
    stage.release()
    stage.pass_ms(500)
    assert gates_are_settled([a, b, c])


@pytest.mark.slow
def test_an_owner_steps_down_when_a_heartbeat_names_a_greater_claim_that_has_not_arrived() -> None:
    """Heartbeats are delivered but claims are not. Each gate has one owner, known to all."""
    stage = Stage()
    a, b, c = partitioned(stage)
    stage.holds = (Delta, PullReply)
    stage.heal()
    stage.pass_ms(1_000)
    assert gate_states(a) == gate_states(b) == gate_states(c) == {"served"}
    before = [claims(box) for box in (a, b, c)]
    assert sorted([*serves(a), *serves(b), *serves(c)]) == [1, 2, 3, 4]
    assert serves(a), "its claims are the greater ones at some gate"
    assert serves(a) != {1, 2, 3, 4}, "but not at every gate"
    stage.pass_ms(10_000)
    assert [claims(box) for box in (a, b, c)] == before, "a served gate is not an orphan"
    stage.release()
    stage.pass_ms(500)
    assert gates_are_settled([a, b, c])
    assert warns(a, WarningKind.GATES_CONTESTED) or a.lines("gate_contested")


@pytest.mark.slow
def test_an_unseen_claim_expires_when_its_owner_is_gone() -> None:
    """a steps down for b, whose claims never arrive. b disappears, returns, and dies."""
    stage = Stage()
    a, b, _ = partitioned(stage)
    stage.holds = (Delta, PullReply)
    stage.heal()
    stage.pass_ms(1_000)
    stepped_down = {1, 2, 3, 4} - serves(a)
    assert stepped_down & serves(b)
    stage.partition("a")
    wait_until(stage, lambda: serves(a) == {1, 2, 3, 4}, 5_000)
    stage.heal()
    wait_until(stage, lambda: serves(a) == {1, 2, 3, 4} - stepped_down, 1_500)
    b.kill()
    stage.partition("a")
    wait_until(stage, lambda: serves(a) == {1, 2, 3, 4}, 5_000)


def test_an_unseen_claim_expires_when_its_owner_gives_the_gate_up() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.partition("a")
    stage.pass_ms(5_000)
    stage.holds = (Delta, PullReply)
    stage.heal()
    stage.pass_ms(1_000)
    stepped_down = {1, 2, 3, 4} - serves(a)
    assert stepped_down
    assert stepped_down <= serves(b)
    b.disk.fail("disk full")
    b.submit(Track("KB1", 1, None))
    stage.pass_ms(1_800)
    assert not stepped_down & serves(a)
    stage.pass_ms(1_000)
    assert serves(a) == {1, 2, 3, 4}


@pytest.mark.slow
def test_fencing_tokens_never_decrease_at_a_barrier() -> None:
    """A barrier accepts every owner's token through partitions, a crash and restarts."""
    stage = Stage()
    a, b, c = partitioned(stage)
    barrier = Barrier()
    boxes = [a, b, c]

    def check_barrier() -> None:
        whole = gates_are_settled([box for box in boxes if box.runs])
        for box in boxes:
            for gate in serves(box) if whole and box.runs else ():
                assert barrier.admits(gate, fence_of(claim(box, gate)))

    steps: list[Callable[[], object]] = [
        stage.heal,
        b.kill,
        lambda: b.start(knows=["a", "c"]),
        lambda: c.start(knows=["a", "b"]),
        lambda: stage.partition("c"),
        stage.heal,
    ]
    for step in steps:
        step()
        for _ in range(150):
            stage.pass_ms(100)
            check_barrier()
    assert gates_are_settled(boxes)


# --- pauses ----------------------------------------------------------------------------------


@pytest.mark.parametrize("first", ["sockets", "timers", "command", "question"])
def test_gates_stop_before_anything_else_after_a_pause_of_two_seconds(first: str) -> None:
    stage = Stage()
    a, b, _ = stage.found("a", "b", "c")
    gate = min(serves(b))
    held = claim(b, gate)
    seq = b.node.own_seq
    b.pause()
    if first == "question":
        ask_in(a, "KA1", gate)
    stage.pass_ms(1_700)
    stage.auto_deliver = False
    stage.pass_ms(300)
    b.is_paused = False
    if first == "sockets":
        stage.deliver(next(each for each in stage.packets if each.target == "b"))
    elif first == "timers":
        b.tick()
    elif first == "command":
        b.submit(AskToEnter("KB1", gate, None))
    else:
        stage.deliver(stage.waiting(EnterAsk, b)[0])
    assert b.has_logged("gates_stopped")
    assert b.node.own_seq == seq, "nothing was decided"
    assert claim(b, gate) == held, "the claim is still the greatest it knows"
    assert not serves(b)
    b.tick()
    assert not serves(b)
    assert beats(b)[-1].gates is None


@pytest.mark.parametrize("sockets_first", [True, False])
def test_gates_resume_only_after_an_exchange(sockets_first: bool) -> None:
    stage = Stage()
    _, b, _ = stage.found("a", "b", "c")
    kept = serves(b)
    before = claims(b)
    b.pause()
    stage.pass_ms(1_600)
    stage.holds = (PullReply,)
    b.wake(sockets_first=sockets_first)
    stage.pass_ms(700)
    assert not serves(b)
    stage.release()
    stage.pass_ms(200)
    assert serves(b) == kept
    assert claims(b) == before


@pytest.mark.slow
@pytest.mark.parametrize("sockets_first", [True, False])
@pytest.mark.parametrize("ms", [2_500, 60_000])
def test_a_node_that_was_paused_past_a_failover_never_serves_the_gates_that_others_took(
    ms: int, sockets_first: bool
) -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    assert serves(b)
    b.pause()
    stage.pass_ms(ms)
    assert gates_are_settled([a, c])
    b.wake(sockets_first=sockets_first)
    for _ in range(400):
        both = serves(b) & (serves(a) | serves(c))
        assert not both
        stage.pass_ms(5)
    stage.pass_ms(8_000)
    assert gates_are_settled([a, b, c])
    assert serves(b)


@pytest.mark.slow
@pytest.mark.parametrize("sockets_first", [True, False])
@pytest.mark.parametrize("ms", [600, 1_700, 2_500, 60_000])
def test_a_pause_alone_causes_no_dispute_warning(ms: int, sockets_first: bool) -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    b.pause()
    stage.pass_ms(ms)
    b.wake(sockets_first=sockets_first)
    stage.pass_ms(5_000)
    for box in (a, b, c):
        assert not warns(box, WarningKind.GATES_CONTESTED)
        assert not box.lines("gate_contested")
        assert "gates_contested" not in box.node.counters


def test_a_node_that_resumes_behind_a_partition_serves_nothing_until_all_others_are_dead() -> None:
    """Silence is not enough: the others serve its gates, and the partition may heal at once."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    a.pause()
    stage.partition("a")
    stage.pass_ms(3_000)
    a.wake(sockets_first=False)
    while "alive" in states(a).values() or "suspect" in states(a).values():
        assert not serves(a)
        stage.pass_ms(50)
    stage.pass_ms(500)
    assert serves(a) == {1, 2, 3, 4}
    stage.heal()
    stage.pass_ms(3_000)
    assert gates_are_settled([a, b, c])


@pytest.mark.slow
@pytest.mark.parametrize("sockets_first", [True, False])
def test_a_node_that_was_alone_before_a_pause_checks_for_new_members_first(
    sockets_first: bool,
) -> None:
    """It knew no members when the pause began, but that view is stale."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    stage.partition("a")
    a.stop()
    stage.pass_ms(3_000)
    a.start()
    stage.pass_ms(1_000)
    assert not serves(a)
    a.pause()
    stage.heal()
    stage.pass_ms(6_000)
    a.wake(sockets_first=sockets_first)
    assert not serves(a)
    assert a.node.counters["gates_claimed"] == 0
    stage.pass_ms(5_000)
    assert gates_are_settled([a, b, c])


def test_a_lone_node_serves_again_soon_after_a_pause() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.pause()
    stage.pass_ms(10_000)
    a.wake(sockets_first=False)
    assert not serves(a)
    stage.pass_ms(a.node.settings.pause_quiet_ms + 1_000)
    assert serves(a) == {1, 2, 3, 4}


@pytest.mark.slow
@pytest.mark.parametrize("end", [Box.stop, Box.kill, lambda box: box.submit(Leave(), 10_000)])
def test_an_owner_that_is_gone_causes_no_dispute_warning(
    end: Callable[[Box], object],
) -> None:
    stage = Stage()
    a, b, c, d = stage.found("a", "b", "c", "d", gates=8)
    end(b)
    stage.pass_ms(10_000)
    assert not b.runs
    for box in (a, c, d):
        assert not warns(box, WarningKind.GATES_CONTESTED)
        assert not box.lines("gate_contested")


@pytest.mark.parametrize("sockets_first", [True, False])
def test_a_death_during_a_pause_causes_no_dispute_warning(
    sockets_first: bool,
) -> None:
    """When a resumes, it finds b's last heartbeats and the claims that c has made since."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    assert serves(b)
    a.pause()
    stage.pass_ms(400)
    b.stop()
    stage.pass_ms(4_000)
    assert state(c, "b") == "dead"
    a.wake(sockets_first=sockets_first)
    stage.pass_ms(5_000)
    assert gates_are_settled([a, c])
    for box in (a, c):
        assert not warns(box, WarningKind.GATES_CONTESTED)
        assert not box.lines("gate_contested")


def with_a_failing_disk() -> tuple[Stage, Box, Box, Box]:
    """Three nodes, of which b can no longer serve because its disk fails."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    b.disk.fail("disk full")
    b.submit(Track("KB1", 1, None))
    return stage, a, b, c


def test_a_gate_that_its_owner_gave_up_is_not_reported_as_contested() -> None:
    """b's disk fails and others take its gates. Later b keeps running through a partition."""
    stage, a, b, c = with_a_failing_disk()
    wait_until(stage, lambda: serves(a) | serves(c) == {1, 2, 3, 4}, 5_000)
    assert not any(map(disputed, (a, b, c)))
    stage.partition("b")
    stage.pass_ms(10_000)
    stage.heal()
    stage.pass_ms(3_000)
    assert not any(map(disputed, (a, b, c)))


def test_a_disk_that_recovers_after_a_takeover_causes_no_dispute() -> None:
    stage, a, b, c = with_a_failing_disk()
    wait_until(stage, lambda: serves(a) | serves(c) == {1, 2, 3, 4}, 5_000)
    b.disk.recover()
    b.persist()
    stage.pass_ms(3_000)
    assert gates_are_settled([a, b, c])
    assert not any(map(disputed, (a, b, c)))


def test_a_disk_that_recovers_just_before_a_takeover_causes_no_dispute() -> None:
    """There is no partition; b's heartbeats that name the gates again are merely delayed."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    had = serves(b)
    b.disk.fail("disk full")
    b.submit(Track("KB1", 1, None))
    b.tick()
    assert not had & (serves(a) | serves(c))
    stage.holds = (Heartbeat,)
    b.disk.recover()
    b.persist()
    assert serves(b) == had
    wait_until(stage, lambda: not serves(b), 500)
    stage.release()
    stage.pass_ms(3_000)
    assert gates_are_settled([a, b, c])
    assert not any(map(disputed, (a, b, c)))


@pytest.mark.slow
def test_more_disputes_than_fit_into_a_heartbeat_are_announced_in_rotation() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c", gates=400)
    stage.partition("a")
    stage.pass_ms(3_000)
    stage.heal()
    stage.pass_ms(3_000)
    reported = [beat.contested for box in (a, b, c) for beat in beats(box)]
    assert max(map(len, reported)) == DISPUTES_MAX
    assert disputed(a) == disputed(b) == disputed(c) == set(range(1, 401))
