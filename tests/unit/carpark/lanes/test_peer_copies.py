"""`let-in` and `gate pulse` switch the relay only when a peer has their event, or after 100 ms."""

import pytest

from parkingd.carpark.api.commands import LetIn, PulseGate, RecordExit
from parkingd.carpark.api.outcomes import Change
from parkingd.carpark.lanes.peer_copies import PEER_WAIT_MS
from parkingd.protocol.wire.messages import DelegatedRequest, Delta, Opening, Pull, PullReply
from tests.unit.carpark.lanes.relay import CAR, ID, Command, lane

commands = pytest.mark.parametrize("command", [LetIn("KAPI314", 1, ID), PulseGate(1, ID)])


@commands
@pytest.mark.parametrize("asked", "ab")
def test_no_node_pulses_until_a_peer_has_confirmed_the_event(command, asked) -> None:
    relay, _ = lane("a", "b")
    stage, box = relay.stage, relay.stage.boxes[asked]
    stage.holds = (PullReply,)
    handle = box.submit(command)
    stage.pass_ms(30)
    assert (relay.commands, box.has_sent(Opening)) == ([], [])
    stage.release()
    assert relay.commands == [Command("a", 30)]
    assert isinstance(box.answer(handle), Change)


@commands
def test_a_reply_without_the_event_confirms_nothing(command) -> None:
    relay, (a, _) = lane("a", "b")
    relay.stage.holds = (Delta,)
    a.submit(command)
    relay.stage.pass_ms(1_000)
    assert relay.commands == [Command("a", PEER_WAIT_MS)]


@commands
def test_the_peer_gets_the_event_although_its_publication_is_lost(command) -> None:
    relay, (a, b) = lane("a", "b")
    b.subscribed.clear()
    a.submit(command)
    assert relay.commands == [Command("a", 0)]
    assert b.node.state.stays.request_effect(ID)


@commands
@pytest.mark.parametrize(("frozen", "after_ms"), [("b", 0), ("bc", PEER_WAIT_MS)])
def test_one_peer_is_enough_and_frozen_peers_cost_100_ms(command, frozen, after_ms) -> None:
    relay, (a, *_) = lane("a", "b", "c")
    for name in frozen:
        relay.stage.boxes[name].pause()
    a.submit(command)
    relay.stage.pass_ms(1_000)
    assert relay.commands == [Command("a", after_ms)]


@commands
def test_a_retry_does_not_end_the_wait(command) -> None:
    relay, (a, b) = lane("a", "b")
    b.pause()
    handles = [a.submit(command), a.submit(command)]
    assert not a.has_sent(Opening)
    relay.stage.pass_ms(1_000)
    assert relay.commands == [Command("a", PEER_WAIT_MS)]
    assert all(isinstance(a.answer(it), Change) for it in handles)


@commands
@pytest.mark.parametrize("names", ["a", "ab"])
def test_a_node_without_a_live_peer_does_not_wait(command, names) -> None:
    relay, (a, *others) = lane(*names)
    for box in others:
        box.stop()
        relay.stage.pass_ms(3_000)
    relay.reset()
    a.submit(command)
    assert relay.commands == [Command("a", 0)]


def test_an_entry_that_etcd_has_needs_no_peer() -> None:
    relay, (a, b) = lane("a", "b", admission="strong")
    b.pause()
    a.submit(LetIn("KAPI314", 1, ID))
    assert relay.commands == [Command("a", 0)]


@commands
def test_an_event_that_a_member_has_recorded_needs_no_confirmation(command) -> None:
    relay, (a, _) = lane("a", "b")
    relay.stage.holds = (Pull,)
    a.disk.fail("disk full")
    a.submit(command)
    assert len(a.has_sent(Opening)) == 1


@commands
def test_the_wait_does_not_make_a_request_too_late_for_its_pulse(command) -> None:
    relay, (a, _) = lane("a", "b")
    a.commits = False
    relay.stage.holds = (Pull, DelegatedRequest)
    a.submit(command)
    relay.stage.pass_ms(4_450)
    a.persist()
    assert relay.commands == [Command("a", 4_450)]


@pytest.mark.parametrize("reading", [CAR, RecordExit("KAPI314", 1, ID)])
def test_a_reading_does_not_wait(reading) -> None:
    relay, (a, b) = lane("a", "b")
    b.pause()
    a.submit(reading)
    assert relay.commands == [Command("a", 0)]
