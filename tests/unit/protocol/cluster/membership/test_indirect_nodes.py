"""A node that only other members hear is reported in the same way, whenever its link has broken."""

from collections.abc import Callable
from itertools import combinations

import pytest

from parkingd.carpark.api.commands import ForgetMember, Leave, ReadMembers
from parkingd.carpark.api.outcomes import Change, MemberList, MemberRow
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.cluster.gates.ownership import GateOwnership
from parkingd.protocol.cluster.lifecycle.own_goodbye import OwnGoodbye
from parkingd.protocol.cluster.membership.expected_members import CONNECT_MS
from tests.support.scripted import Box, Stage
from tests.support.watching import ask_in, beats, decision, owners, serves, status, warnings

SETTLED_MS = CONNECT_MS + 5_000


def row(box: Box, name: str) -> MemberRow:
    return next(it for it in box.ask(ReadMembers(), MemberList).items if it.name == name)


def cut(stage: Stage, one: str, other: str) -> None:
    stage.partitions.add(frozenset((one, other)))


def met_before(gates: int) -> Stage:
    stage = Stage()
    stage.found("hub", "a", "b", gates=gates)
    cut(stage, "a", "b")
    return stage


def never_met(gates: int) -> Stage:
    stage = Stage()
    stage.found("hub", gates=gates)
    cut(stage, "a", "b")
    for replica, name in enumerate("ab", 2):
        stage.box(name, replica).start(knows=["hub"], has_peers=True)
    return stage


def one_restarted(gates: int) -> Stage:
    stage = met_before(gates)
    stage.pass_ms(3_000)
    stage.boxes["b"].start()
    return stage


def one_stopped_before_the_break(gates: int) -> Stage:
    stage = Stage()
    *_, b = stage.found("hub", "a", "b", gates=gates)
    b.submit(Leave())
    stage.pass_ms(3_000)
    cut(stage, "a", "b")
    b.start()
    return stage


def one_killed_before_the_break(gates: int) -> Stage:
    stage = Stage()
    *_, b = stage.found("hub", "a", "b", gates=gates)
    b.kill()
    stage.pass_ms(3_000)
    cut(stage, "a", "b")
    b.start()
    return stage


def one_returned_long_after_the_other(gates: int) -> Stage:
    stage = met_before(gates)
    stage.boxes["b"].stop()
    for name in ("hub", "a"):
        stage.boxes[name].start()
    stage.pass_ms(SETTLED_MS)
    stage.boxes["b"].start()
    return stage


def one_was_isolated(gates: int) -> Stage:
    stage = met_before(gates)
    stage.partition("a")
    stage.pass_ms(3_000)
    stage.heal()
    cut(stage, "a", "b")
    return stage


def one_got_a_new_disk(gates: int) -> Stage:
    stage = met_before(gates)
    old = stage.boxes["b"]
    old.stop()
    stage.pass_ms(3_000)
    stage.boxes["hub"].ask(ForgetMember("b"), Change)
    new = stage.box("b", 9)
    new.address = old.address
    new.start(knows=["hub"], has_peers=True)
    return stage


HISTORIES = (
    met_before,
    never_met,
    one_restarted,
    one_stopped_before_the_break,
    one_killed_before_the_break,
    one_returned_long_after_the_other,
    one_was_isolated,
    one_got_a_new_disk,
)


def settled(history: Callable[[int], Stage], gates: int) -> tuple[Stage, Box, Box, Box]:
    stage = history(gates)
    stage.pass_ms(SETTLED_MS)
    return stage, *(stage.boxes[name] for name in ("hub", "a", "b"))


@pytest.mark.slow
@pytest.mark.parametrize("gates", [1, 6])
@pytest.mark.parametrize("history", HISTORIES)
def test_a_broken_link_is_the_only_warning_until_the_node_behind_it_dies(history, gates) -> None:
    stage, hub, a, b = settled(history, gates)
    assert status(hub).warnings == ()
    for box, other in ((a, b), (b, a)):
        assert row(box, other.name).state == "suspect"
        assert row(box, other.name).gates == len(serves(other))
        assert status(box).warning_codes == ("one_way_link",)
        assert warnings(box, WarningKind.ONE_WAY_LINK) == [{"name": other.name}]
        assert owners(box) == owners(hub)
    handles = [ask_in(a, f"KA{gate}", gate) for gate in range(1, gates + 1)]
    stage.pass_ms(2_000)
    assert {decision(a, it).decision for it in handles} == {"admitted"}

    b.stop()
    stage.pass_ms(2_500)
    assert "b" not in owners(a).values()
    assert row(a, "b").state == row(hub, "b").state == "dead"
    assert status(a).warning_codes == status(hub).warning_codes == ()
    stage.pass_ms(CONNECT_MS)
    assert status(a).warning_codes == status(hub).warning_codes == ("member_missing",)


@pytest.mark.slow
@pytest.mark.parametrize("history", [met_before, never_met, one_restarted])
def test_a_node_that_stops_behind_a_broken_link_has_left_until_it_returns(history) -> None:
    stage, _, a, b = settled(history, 1)
    b.submit(Leave())
    stage.pass_ms(5_000)
    assert (row(a, "b").state, status(a).verdict.state) == ("left", "ok")
    b.start()
    stage.pass_ms(SETTLED_MS)
    assert (row(a, "b").state, status(a).warning_codes) == ("suspect", ("one_way_link",))


@pytest.mark.slow
@pytest.mark.parametrize("history", [never_met, one_restarted])
def test_the_warning_ends_with_the_broken_link(history) -> None:
    stage, _, a, b = settled(history, 1)
    stage.heal()
    stage.pass_ms(8_000)
    for box in (a, b):
        assert status(box).verdict.state == "ok"
        last = beats(box)[-1]
        assert (last.unreached, last.suspicions, last.sightings) == ((), (), ())


def test_a_node_that_is_still_connecting_causes_no_warning() -> None:
    stage = never_met(1)
    for _ in range(CONNECT_MS // 1_000):
        stage.pass_ms(1_000)
        assert status(stage.boxes["a"]).warnings == ()


@pytest.mark.slow
def test_the_ends_of_a_chain_that_have_never_met_know_that_the_other_runs() -> None:
    stage, names = Stage(), "abcd"
    (first,) = stage.found("a", gates=1)
    for one, other in combinations(names, 2):
        if one + other not in names:
            cut(stage, one, other)
    for place in range(1, 4):
        last = stage.box(names[place], place + 1).start(knows=[names[place - 1]], has_peers=True)
    stage.pass_ms(SETTLED_MS + 10_000)
    assert warnings(first, WarningKind.ONE_WAY_LINK) == [{"name": "c"}, {"name": "d"}]
    assert set(status(last).warning_codes) == {"one_way_link"}
    assert owners(last) == owners(first) == {1: "a"}
    last.stop()
    stage.pass_ms(3_000)
    assert row(first, "d").state == "dead"


@pytest.mark.slow
def test_a_witness_that_thins_its_heartbeats_keeps_the_node_alive_between_them() -> None:
    stage = Stage()
    names = ["hub", "a", "b", "c"]
    _, a, b, _ = stage.found(*names, gates=1, members_a_beat=0.2, watchers=1)
    cut(stage, "a", "b")
    b.start()
    stage.pass_ms(SETTLED_MS + 5_000)
    for _ in range(40):
        stage.pass_ms(250)
        assert row(a, "b").state == "suspect"


@pytest.mark.parametrize("history", [met_before, never_met])
def test_a_node_that_others_hear_cannot_be_forgotten(history) -> None:
    stage = history(1)
    stage.pass_ms(6_000)
    a, b = stage.boxes["a"], stage.boxes["b"]
    assert a.ask(ForgetMember("b"), Failure).code is ErrorCode.MEMBER_ALIVE
    b.submit(Leave())  # The hint of the refusal.
    stage.pass_ms(3_000)
    a.ask(ForgetMember("b"), Change)
    assert a.node.state.metadata.is_forgotten(b.replica)


def test_only_the_lost_disk_of_a_node_that_others_hear_is_forgotten() -> None:
    stage = met_before(1)
    a, old = stage.boxes["a"], stage.boxes["b"]
    old.stop()
    new = stage.box("b", 9)
    new.address = old.address
    new.start(knows=["hub"], has_peers=True)
    stage.pass_ms(8_000)
    assert "stays a member" in a.ask(ForgetMember("b"), Change).what
    assert [a.node.state.metadata.is_forgotten(it.replica) for it in (old, new)] == [True, False]


def test_an_ephemeral_node_that_others_hear_is_not_forgotten() -> None:
    stage = Stage()
    a, *_ = stage.found("a", "hub", "b", ephemeral=True, ephemeral_forget_ms=4_000)
    cut(stage, "a", "b")
    stage.pass_ms(6_000)
    assert not a.has_logged("member_forgotten")


def test_a_killed_member_is_dead_at_once_although_a_witness_has_a_later_heartbeat() -> None:
    stage = Stage()
    _, a, b = stage.found("hub", "a", "b")
    stage.partition_one_way(b, a)
    stage.pass_ms(1_500)
    stage.heal()
    b.kill()
    stage.pass_ms(300)
    assert row(a, "b").state == "dead"


def test_a_link_that_breaks_is_a_warning_at_once_and_only_its_ends_are_sighted() -> None:
    stage = Stage()
    hub, a, *_ = stage.found("hub", "a", "b", "c")
    cut(stage, "a", "b")
    stage.pass_ms(3_000)
    assert warnings(a, WarningKind.ONE_WAY_LINK) == [{"name": "b"}]
    assert [it.name for it in beats(hub)[-1].sightings] == ["a", "b"]


@pytest.mark.parametrize("is_goodbye_heard", [False, True])
def test_a_node_that_has_returned_is_suspect_even_before_it_withdraws_its_goodbye(
    monkeypatch, is_goodbye_heard: bool
) -> None:
    stage = met_before(1)
    a, b = stage.boxes["a"], stage.boxes["b"]
    if is_goodbye_heard:
        stage.heal()
    stage.pass_ms(3_000)
    b.submit(Leave())
    stage.pass_ms(5_000)
    assert row(a, "b").state == "left"
    monkeypatch.setattr(OwnGoodbye, "tick", lambda *_: None)
    cut(stage, "a", "b")
    b.start()
    stage.pass_ms(1_500)
    assert row(a, "b").state == "suspect"


def test_the_claim_of_an_earlier_incarnation_does_not_count_as_served(monkeypatch) -> None:
    stage = met_before(6)
    a, b = stage.boxes["a"], stage.boxes["b"]
    gates = serves(b)
    monkeypatch.setattr(GateOwnership, "_rebalance", lambda *_: None)
    b.start()
    stage.pass_ms(6_000)
    assert row(a, "b").state == "suspect"
    assert set(status(a).gates_unowned) == gates


def test_the_gates_of_a_node_that_has_died_behind_a_broken_link_are_not_served(monkeypatch) -> None:
    stage = never_met(6)
    stage.pass_ms(SETTLED_MS)
    a, b = stage.boxes["a"], stage.boxes["b"]
    gates = serves(b)
    assert gates
    monkeypatch.setattr(GateOwnership, "_rebalance", lambda *_: None)
    b.stop()
    stage.pass_ms(3_000)
    assert set(status(a).gates_unowned) == gates
    stage.pass_ms(5_000)
    first = len(beats(a))
    stage.pass_ms(10_000)
    assert not any(it.sightings for it in beats(a)[first:] + beats(stage.boxes["hub"])[-4:])
