"""One reading reaches two nodes, and something fails: when does the relay get a command?"""

import pytest

from parkingd.carpark.api.commands import RecordExit
from parkingd.client.control.client import daemon_s
from parkingd.control.calls import ANSWER_S
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.protocol.wire.messages import Opened, Opening
from tests.support.watching import status
from tests.unit.carpark.lanes.relay import CAR, ID, Command, barrier_of, lane


def test_without_a_fault_the_owner_sends_one_command() -> None:
    relay, boxes = lane("a", "b", "c")
    relay.stage.auto_deliver = False
    handles = [box.submit(CAR) for box in boxes]
    relay.stage.auto_deliver = True
    relay.stage.pass_ms(7_000)
    assert relay.commands == [Command("a", 0)]
    assert list(map(barrier_of, boxes, handles)) == ["opened"] * 3
    assert [len(box.lines("admitted")) for box in boxes] == [1, 1, 1]


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["kill", "stop", "pause", "cut"])
def test_an_owner_that_fails_before_it_decides_is_replaced_within_a_second(fault: str) -> None:
    relay, (a, b, c) = lane("a", "b", "c")
    relay.stage.partition("a") if fault == "cut" else getattr(a, fault)()
    handles = [b.submit(CAR), c.submit(CAR)]
    relay.stage.pass_ms(1_000)
    assert len(relay.commands) == 1
    assert list(map(barrier_of, (b, c), handles)) == ["opened"] * 2
    relay.stage.pass_ms(6_000)
    assert len(relay.commands) == b.node.state.inside == len(c.lines("admitted")) == 1


def test_an_owner_that_is_heard_keeps_its_gate_during_a_slow_commit() -> None:
    relay, (a, b) = lane("a", "b")
    a.commits = False
    handle = b.submit(CAR)
    relay.stage.pass_ms(900)
    a.persist()
    relay.stage.pass_ms(100)
    assert not b.has_logged("gate_taken_over")
    assert relay.commands == [Command("a", 900)]
    assert barrier_of(b, handle) == "opened"


def test_an_owner_that_is_killed_between_decision_and_pulse_is_replaced() -> None:
    relay, (a, b) = lane("a", "b")
    relay.stalled["a"] = []
    a.submit(CAR)
    a.kill()
    relay.stage.pass_ms(7_000)
    assert [(it.node, it.after_ms <= 500) for it in relay.commands] == [("b", True)]
    assert b.node.state.inside == 1


def test_an_owner_that_is_killed_after_the_pulse_causes_a_second_command_within_it() -> None:
    relay, (a, b) = lane("a", "b")
    relay.deaf.add("a")
    handle = b.submit(CAR)
    a.kill()
    relay.stage.pass_ms(7_000)
    assert [(it.node, it.after_ms <= 500) for it in relay.commands] == [("a", True), ("b", True)]
    assert barrier_of(b, handle) == "opened"


@pytest.mark.slow
@pytest.mark.parametrize("frozen_ms", [4_000, 61_000])
@pytest.mark.parametrize("sockets_first", [True, False])
def test_an_owner_that_freezes_before_the_pulse_does_not_pulse_later(
    sockets_first: bool, frozen_ms: int
) -> None:
    relay, (a, b) = lane("a", "b")
    relay.stalled["a"] = []
    b.submit(CAR)
    a.pause()
    relay.stage.pass_ms(frozen_ms)
    a.wake(sockets_first=sockets_first)
    relay.execute(a, *relay.stalled.pop("a"))
    relay.stage.pass_ms(4_000)
    assert relay.commands == [Command("b", 500)]
    assert not a.lines("barrier_failed")


@pytest.mark.parametrize("sockets_first", [True, False])
def test_an_owner_that_freezes_after_the_pulse_does_not_pulse_again(sockets_first: bool) -> None:
    relay, (a, b) = lane("a", "b")
    relay.deaf.add("a")
    b.submit(CAR)
    a.pause()
    relay.stage.pass_ms(4_000)
    a.wake(sockets_first=sockets_first)
    relay.stage.pass_ms(4_000)
    assert relay.commands == [Command("a", 0), Command("b", 500)]


def test_the_nodes_that_cannot_reach_the_relay_are_passed_over_in_turn() -> None:
    relay, (a, _, _) = lane("a", "b", "c")
    relay.faults = {"a": BarrierFault.UNREACHABLE, "b": BarrierFault.UNAUTHORIZED}
    handle = a.submit(CAR)
    relay.stage.pass_ms(7_000)
    assert relay.commands == [Command("c", 1_000)]
    assert barrier_of(a, handle) == "opened"
    assert "barrier_failed" in status(a).warning_codes
    assert not a.lines("barrier_failed")


def test_in_a_partition_each_side_pulses_and_the_car_counts_once() -> None:
    relay, (a, b) = lane("a", "b")
    relay.stage.partition("a")
    relay.stage.pass_ms(5_000)
    relay.reset()
    a.submit(CAR)
    b.submit(CAR)
    relay.stage.heal()
    relay.stage.pass_ms(10_000)
    assert relay.commands == [Command("a", 0), Command("b", 0)]
    assert [(it.node.state.inside, len(it.lines("admitted"))) for it in (a, b)] == [(1, 1)] * 2


@pytest.mark.parametrize(("away_ms", "result"), [(1_900, "opened"), (7_000, "failed")])
def test_a_relay_that_is_away_gets_its_pulse_only_within_five_seconds(
    away_ms: int, result: str
) -> None:
    relay, (a, b) = lane("a", "b")
    relay.fail()
    handle = b.submit(CAR, wait_ms=round(daemon_s(ANSWER_S) * 1_000))
    relay.stage.pass_ms(away_ms)
    relay.faults.clear()
    relay.stage.pass_ms(7_000)
    assert barrier_of(b, handle) == result
    assert {it.after_ms for it in relay.commands} == ({2_000} if result == "opened" else set())
    for box in (a, b):
        failed = [(it.gate, it.request, it.reason) for it in box.lines("barrier_failed")]
        assert failed == ([] if result == "opened" else [(1, ID, "unreachable")])
        assert box.node.state.inside == 1


def test_only_a_freeze_between_the_look_at_the_clock_and_the_write_makes_a_pulse_late() -> None:
    relay, (a, b) = lane("a", "b")
    relay.stalled["a"] = []
    b.submit(CAR)
    a.pause()
    relay.stage.pass_ms(8_000)
    relay.write(a, *relay.stalled.pop("a"))
    a.wake(sockets_first=False)
    relay.stage.pass_ms(7_000)
    assert relay.commands == [Command("b", 500), Command("a", 8_000)]


def test_an_exit_opens_within_a_turn_while_the_owner_is_frozen() -> None:
    relay, (a, _, c) = lane("a", "b", "c")
    a.pause()
    handle = c.submit(RecordExit("KAPI314", 1, ID))
    relay.stage.pass_ms(3_000)
    a.wake(sockets_first=True)
    relay.stage.pass_ms(3_000)
    assert relay.commands == [Command("b", 500)]
    assert barrier_of(c, handle) == "opened"


@pytest.mark.parametrize("lost", [Opening, Opened])
def test_a_lost_message_is_repeated_before_the_next_turn(lost: type) -> None:
    relay, (_, b) = lane("a", "b")
    relay.stage.holds = (lost,)
    handle = b.submit(RecordExit("KAPI314", 1, ID))
    relay.stage.packets.clear()
    relay.stage.release()
    relay.stage.pass_ms(7_000)
    assert [it.node for it in relay.commands] == ["a"]
    assert barrier_of(b, handle) == "opened"


def test_a_node_that_does_not_hear_the_owner_learns_of_its_pulse() -> None:
    relay, (a, b, c) = lane("a", "b", "c")
    relay.stage.partition_one_way(a, b)
    c.submit(RecordExit("KAPI314", 1, ID))
    relay.stage.pass_ms(3_000)
    assert relay.commands == [Command("a", 0)]


def test_an_opening_in_the_socket_of_a_frozen_node_is_as_old_as_the_freeze() -> None:
    relay, (a, b) = lane("a", "b")
    b.pause()
    relay.stage.pass_ms(8_000)
    b.wake(sockets_first=True)
    b.receive(a.sender(a.route), Opening(1, ID, a.now.wall_ms, 0))  # Its time is wrong.
    relay.stage.pass_ms(6_000)
    assert not relay.commands
