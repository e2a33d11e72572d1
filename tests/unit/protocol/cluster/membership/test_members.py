"""Evidence about members: refused connections, goodbyes, names, restarts, clocks, versions."""

import pytest

from parkingd.carpark.api.commands import Leave, ReadCandidates, ReadMembers
from parkingd.carpark.api.outcomes import MemberList
from parkingd.protocol.api.cluster_outcomes import CandidateList
from parkingd.protocol.api.effects import Stop
from parkingd.protocol.api.facts import Candidate, ConnectionFailed, LinkFailure
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.wire.messages import Goodbye, Heartbeat, Hello, Message
from tests.support.scripted import Box, Stage
from tests.support.watching import (
    beats,
    claims,
    gates_are_settled,
    member,
    serves,
    state,
    states,
    wait_until,
    warns,
)

# --- refused connections ---------------------------------------------------------------------


def test_a_killed_process_is_dead_at_once_when_the_connections_of_all_witnesses_are_refused() -> (
    None
):
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    b.kill()
    stage.pass_ms(10)
    assert state(a, "b") == state(c, "b") == "dead"
    assert gates_are_settled([a, c])


def test_one_refused_connection_is_enough_in_a_two_node_cluster() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    b.kill()
    stage.pass_ms(1)
    assert state(a, "b") == "dead"
    assert gates_are_settled([a])


def test_a_refused_connection_is_announced_at_once_and_every_receiver_probes_the_suspect() -> None:
    """c has no link to b that could break."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    c.subscribed.discard("b")
    before = len(beats(a))
    b.kill()
    stage.pass_ms(10)
    assert any(each.refused for beat in beats(a)[before:] for each in beat.suspicions)
    assert state(a, "b") == state(c, "b") == "dead"


def test_a_witness_that_was_not_refused_prevents_the_fast_verdict() -> None:
    """c cannot reach the machine at all, so the timeout decides."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    stage.partitions.add(frozenset(("b", "c")))
    b.kill()
    last_ms = member(a, "b").last_heard_ms
    stage.pass_ms(10)
    assert (state(a, "b"), state(c, "b")) == ("suspect", "alive")
    stage.pass_ms(last_ms + 1_990 - stage.mono_ms)
    assert state(a, "b") == "suspect"
    stage.pass_ms(300)
    assert state(a, "b") == state(c, "b") == "dead"


def test_a_power_failure_is_detected_by_the_timeout() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    last_ms = min(member(box, "b").last_heard_ms for box in (a, c))
    b.stop()
    stage.pass_ms(last_ms + 1_990 - stage.mono_ms)
    assert "dead" not in (state(a, "b"), state(c, "b"))
    stage.pass_ms(300)
    assert state(a, "b") == state(c, "b") == "dead"


def test_a_refusal_at_one_node_only_takes_no_gate_from_a_member_that_others_hear() -> None:
    """A firewall refuses connections on b's behalf."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    before = claims(a)
    for _ in range(20):
        a.observe(ConnectionFailed(b.address, LinkFailure.REFUSED))
        stage.pass_ms(500)
        assert state(a, "b") != "dead"
    assert state(c, "b") == "alive"
    assert claims(a) == before


@pytest.mark.parametrize("failure", [LinkFailure.TIMEOUT, LinkFailure.OTHER_COOKIE])
def test_only_a_refused_connection_is_evidence_of_death(failure: LinkFailure) -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    a.observe(ConnectionFailed(b.address, failure))
    stage.pass_ms(10)
    assert state(a, "b") == "alive"


@pytest.mark.parametrize(("late_ms", "verdict"), [(90, "dead"), (110, "alive")])
def test_a_message_up_to_100_ms_after_a_refusal_counts_as_sent_before_it(
    late_ms: int, verdict: str
) -> None:
    """b is silent except for this one message."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    b.pause()
    for box in (a, c):
        box.observe(ConnectionFailed(b.address, LinkFailure.REFUSED))
    stage.pass_ms(late_ms)
    assert state(a, "b") == state(c, "b") == "dead"
    a.receive(b.sender(None), Heartbeat(beats(b)[-1].beat + 1, 0, b.now.wall_ms))
    stage.pass_ms(300)
    assert state(a, "b") == verdict


@pytest.mark.slow
def test_a_refused_connection_counts_against_the_new_holder_of_an_address_not_the_former() -> None:
    """b has moved to another address; n was started at its old one, and is killed there."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    old = b.address
    b.address = stage.box("spare", 50).address
    b.start(knows=["a", "c"])
    stage.pass_ms(5_000)
    n = stage.box("n", 9)
    n.address = old
    n.start(knows=["a", "c"])
    stage.pass_ms(5_000)
    assert (state(a, "b"), state(a, "n")) == ("alive", "alive")
    n.kill()
    stage.pass_ms(10)
    assert state(a, "n") == state(c, "n") == "dead"
    assert state(a, "b") == state(c, "b") == "alive"


def test_the_new_holder_of_an_address_is_still_heard_when_the_former_returns_elsewhere() -> None:
    """n was started at the address of b, which is off; then b comes back at another address."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    b.stop()
    n = stage.box("n", 9)
    n.address, b.address = b.address, n.address
    n.start(knows=["a", "c"])
    stage.pass_ms(1_000)
    b.start(knows=["a", "c"])
    stage.pass_ms(5_000)
    assert state(a, "b") == state(c, "b") == "alive"
    suspected = {
        dict(notice.values)["member"]
        for box in (a, c)
        for notice in box.notices
        if notice.event == "member_suspect"
    }
    assert suspected == {"b"}, "nobody has missed a heartbeat of n"


def test_an_address_that_another_node_has_taken_over_is_no_evidence_of_death() -> None:
    """b is down. Its address accepts connections, but the listener is n."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    b.stop()
    n = stage.box("n", 9)
    n.address = b.address
    n.start(knows=["a", "c"])
    last_ms = min(member(box, "b").last_heard_ms for box in (a, c))
    stage.connection_attempts += [(a, b.address), (c, b.address)]
    stage.pass_ms(last_ms + 1_990 - stage.mono_ms)
    assert "dead" not in (state(a, "b"), state(c, "b"))
    n.kill()
    stage.pass_ms(10)
    assert state(a, "n") == state(c, "n") == "dead"


def test_a_dead_member_that_returns_with_a_hello_is_logged_as_alive() -> None:
    stage = Stage()
    a, b, _ = stage.found("a", "b", "c")
    stage.partition("b")
    wait_until(stage, lambda: state(a, "b") == "dead")
    a.notices.clear()
    stage.holds = (Heartbeat,)
    stage.heal()
    hello = b.has_sent(Hello)[-1]
    a.receive(b.sender(b.route), hello)
    stage.pass_ms(10)
    assert state(a, "b") == "alive"
    assert [n.event for n in a.notices if "member_alive" in n.event] == ["member_alive"]


# --- goodbyes --------------------------------------------------------------------------------


def test_late_messages_do_not_revive_an_incarnation_that_has_left() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    hello, beat = b.has_sent(Hello)[-1], beats(b)[-1].beat
    b.submit(Leave(), 10_000)
    wait_until(stage, lambda: isinstance(b.end, Stop))
    assert state(a, "b") == state(c, "b") == "left"
    for sender, message in (
        (b.sender(None), Heartbeat(beat + 100, 0, b.now.wall_ms, gates=((1, 99),))),
        (b.sender(b.route), hello),
        (b.sender(b.address), hello),
        (b.sender(None), Goodbye(1)),
    ):
        a.receive(sender, message)
        stage.pass_ms(10)
        assert state(a, "b") == "left", message
    assert gates_are_settled([a, c])


def test_a_node_that_missed_a_goodbye_gets_confirmation_from_those_that_received_it() -> None:
    """Only c suspects b, because the other nodes know that b has left."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    stage.partitions = {frozenset("bc")}
    b.submit(Leave(), 10_000)
    wait_until(stage, lambda: isinstance(b.end, Stop))
    stage.heal()
    assert state(a, "b") == "left" != state(c, "b")
    wait_until(stage, lambda: state(c, "b") == "dead", 3_000)
    assert gates_are_settled([a, c])
    assert state(a, "b") == "left"


def test_a_node_that_has_left_returns_as_a_new_incarnation() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    b.submit(Leave(), 10_000)
    wait_until(stage, lambda: isinstance(b.end, Stop))
    b.start(knows=["a"])
    stage.pass_ms(10_000)
    assert state(a, "b") == state(c, "b") == "alive"
    assert serves(b)
    assert gates_are_settled([a, b, c])


# --- names -----------------------------------------------------------------------------------


def same_named_node(stage: Stage, holder: Box) -> Box:
    """A second machine with the name of ``holder``, not yet started."""
    box = stage.box("namesake", 77)
    box.settings = holder.settings
    return box


def test_a_name_is_free_when_its_holder_has_been_silent_for_two_seconds() -> None:
    stage = Stage()
    a, b, _ = stage.found("a", "b", "c")
    last_ms = member(a, "b").last_heard_ms
    b.stop()
    fresh = same_named_node(stage, b)
    fresh.start(knows=["a", "c"], has_peers=True)
    stage.pass_ms(last_ms + 1_950 - stage.mono_ms)
    assert member(a, "b").replica == b.replica
    stage.pass_ms(5_000)
    assert fresh.end is None
    assert (state(a, "b"), member(a, "b").replica) == ("alive", fresh.replica)


def test_a_name_is_free_at_once_when_its_holder_refuses_connections() -> None:
    """The holder is not dead yet, because c cannot reach its machine and does not confirm."""
    stage = Stage()
    a, b, _ = stage.found("a", "b", "c")
    stage.partitions.add(frozenset(("b", "c")))
    b.kill()
    stage.pass_ms(10)
    assert state(a, "b") == "suspect"
    fresh = same_named_node(stage, b)
    fresh.start(knows=["a"])
    stage.pass_ms(10)
    assert (state(a, "b"), member(a, "b").replica) == ("alive", fresh.replica)


def conflicting_nodes(
    stage: Stage, *, discovered: bool = True, holds: tuple[type[Message], ...] = ()
) -> tuple[Box, Box, list[Box]]:
    """An older and a newer node with the same name, and the other nodes, as a partition heals."""
    a, b, c = stage.found("a", "b", "c")
    stage.partition("b")
    stage.pass_ms(3_000)
    newer = same_named_node(stage, b)
    stage.partition("b")
    newer.start(knows=["a", "c"])
    stage.pass_ms(10_000)
    assert serves(b) == {1, 2, 3, 4}
    assert serves(newer)
    stage.holds = holds
    stage.heal()
    if discovered:
        b.observe(Candidate(newer.address, "mdns"))
    return b, newer, [a, c]


@pytest.mark.slow
@pytest.mark.parametrize("discovered", [True, False])
def test_the_newer_of_two_nodes_with_one_name_gives_up_its_gates_and_exits(discovered) -> None:
    """The other nodes have admitted the newer node. If discovery does not connect the two, the
    members' refusal does."""
    stage = Stage()
    older, newer, others = conflicting_nodes(stage, discovered=discovered)
    wait_until(stage, lambda: newer.has_logged("namesake"))
    assert not serves(newer)
    assert warns(newer, WarningKind.NAME_CONFLICT, name="b")
    assert warns(newer, WarningKind.NAME_TAKEN)
    wait_until(stage, lambda: newer.end is not None)
    stage.pass_ms(10_000)
    assert serves(older)
    assert gates_are_settled([older, *others])


def test_a_request_under_a_taken_name_is_rejected_even_without_a_hello() -> None:
    stage = Stage()
    older, _, _ = conflicting_nodes(stage, discovered=False, holds=(Hello,))
    wait_until(stage, lambda: older.has_logged("namesake"))
    assert not serves(older)


@pytest.mark.slow
def test_a_node_serves_gates_again_when_its_name_conflict_ends() -> None:
    stage = Stage()
    older, newer, (a, c) = conflicting_nodes(stage, discovered=False)
    wait_until(stage, lambda: newer.has_logged("namesake"))
    newer.kill()
    stage.pass_ms(30_000)
    assert serves(older)
    assert gates_are_settled([older, a, c])
    for box in (older, a, c):
        assert not warns(box, WarningKind.NAME_CONFLICT, name="b")
        assert not warns(box, WarningKind.NAME_TAKEN)


# --- restarts, clocks and versions ---------------------------------------------------------------


def die(stage: Stage, box: Box, times: int) -> None:
    """Kill the node repeatedly, leaving it down for a second and up for a second."""
    for _ in range(times):
        box.kill()
        stage.pass_ms(1_000)
        box.start(knows=["a", "c"])
        stage.pass_ms(1_000)


@pytest.mark.slow
def test_a_member_that_died_three_times_in_a_minute_gets_no_moved_gates_for_half_a_minute() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    die(stage, b, times=3)
    died_ms = stage.mono_ms - 2_000
    stage.pass_ms(died_ms + 29_900 - stage.mono_ms)
    assert state(a, "b") == state(c, "b") == "alive"
    assert not serves(b)
    stage.pass_ms(3_000)
    assert serves(b)
    assert gates_are_settled([a, b, c])


def test_a_member_that_died_twice_gets_gates_as_soon_as_any_other() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    die(stage, b, times=2)
    stage.pass_ms(8_000)
    assert serves(b)
    assert gates_are_settled([a, b, c])


def test_a_clock_set_back_by_an_hour_changes_nothing_of_members_and_gates() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    before = claims(a)
    b.skew_ms = -3_600_000
    for _ in range(50):
        stage.pass_ms(200)
        assert {*states(a).values(), *states(b).values(), *states(c).values()} == {"alive"}
    assert claims(a) == claims(b) == claims(c) == before
    assert warns(a, WarningKind.CLOCK_SKEW, name="b", offset_s=-3600)
    b.skew_ms = 0
    stage.pass_ms(2_000)
    assert not warns(a, WarningKind.CLOCK_SKEW)


@pytest.mark.slow
def test_a_node_started_with_its_clock_set_back_is_still_the_newer_incarnation() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    first = b.incarnation
    b.skew_ms = -3_600_000
    b.start(knows=["a", "c"])
    assert b.incarnation > first
    stage.pass_ms(10_000)
    assert member(a, "b").incarnation == member(c, "b").incarnation == b.incarnation
    assert gates_are_settled([a, b, c])
    assert serves(b)


def test_a_member_with_another_protocol_version_times_out_and_discover_shows_why() -> None:
    """b is upgraded in place: its address accepts connections, but its messages are unreadable."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    last_ms = member(a, "b").last_heard_ms
    b.stop()
    while stage.mono_ms < last_ms + 1_800:
        for box in (a, c):
            box.observe(ConnectionFailed(b.address, LinkFailure.PROTOCOL_VERSION))
        stage.pass_ms(190)
    assert state(a, "b") == "suspect"
    stage.pass_ms(700)
    assert state(a, "b") == state(c, "b") == "dead"
    assert gates_are_settled([a, c])
    a.observe(ConnectionFailed(b.address, LinkFailure.PROTOCOL_VERSION))
    seen = {row.name: row.state for row in a.ask(ReadCandidates(), CandidateList).items}
    assert seen["b"] == "protocol_version"


def test_events_behind_counts_the_events_that_a_member_has_not_stored() -> None:
    stage = Stage()
    a, _ = stage.found("a", "b", gates=1)
    row = {row.name: row for row in a.ask(ReadMembers(), MemberList).items}
    assert (row["a"].events_behind, row["a"].synced_s) == (None, None)
    stage.partition("b")
    for number in range(3):
        a.track(f"KA{number}")
    row = {row.name: row for row in a.ask(ReadMembers(), MemberList).items}
    assert row["b"].events_behind == 3
    assert row["b"].synced_s is not None
    stage.heal()
    stage.pass_ms(6_000)
    row = {row.name: row for row in a.ask(ReadMembers(), MemberList).items}
    assert row["b"].events_behind == 0


def test_a_suspicion_of_a_replaced_node_does_not_count_against_its_successor() -> None:
    """The disk is lost and the clock was set back, so the old incarnation is the greater one."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    c.stop(keep=False)
    wait_until(stage, lambda: state(a, "c") == "suspect" == state(b, "c"))
    c.skew_ms -= 60_000
    c.start(knows=["a", "b"])
    wait_until(stage, lambda: state(a, "c") == "alive" == state(b, "c"))
    known = next(m for m in a.node.members if m.name == "c")
    assert known.incarnation == c.incarnation < max(known.replaced)
    stage.partition("c")
    stage.pass_ms(1_500)
    assert (state(a, "c"), state(b, "c")) == ("suspect", "suspect")
    stage.pass_ms(2_000)
    assert (state(a, "c"), state(b, "c")) == ("dead", "dead")
