"""Two equipped car parks with one cookie stay apart until an operator joins them."""

import pytest

from parkingd.carpark.api.access_commands import AddToken, AddUser
from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import ApplyDevices
from parkingd.core.lot.access import id_of
from parkingd.devices.file import read_file
from parkingd.protocol.api.facts import Candidate, MergePermitted
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.cluster.membership.other_car_parks import PERMISSION_MS
from parkingd.protocol.cluster.membership.outdated_nodes import EXPIRY_MS
from parkingd.protocol.wire.messages import Delta, Pull, PullReply
from tests.support.scripted import Stage
from tests.support.watching import serves, warns

RELAY = """[gates.1]
direction = "in"
barrier = { kind = "shelly", host = "10.0.0.50", input = "open-only" }
"""
EQUIPMENT = {
    "token": lambda name: AddToken(name, "operator", name * 16, by="terminal"),
    "account": lambda name: AddUser(name, "operator", id_of(name.encode() * 8)),
    "device": lambda _: ApplyDevices(read_file(RELAY, None)),
}


def founded(stage, name, replica, equipment=None):
    box = stage.box(name, replica).start()
    stage.pass_ms(3_000)
    box.submit(parse_command("track", {"plate": f"CAR{replica}", "gate": 1}))
    if equipment:
        handle = box.submit(EQUIPMENT[equipment](name))
        stage.pass_ms(500)
        assert not isinstance(box.replies[handle][0], Failure)
    stage.pass_ms(500)
    return box


def meet(box, *others):
    for other in others:
        box.observe(Candidate(other.address, "static", other.name))
    box.stage.pass_ms(12_000)


def cars(box):
    return {it.plate for it in box.node._shared.replica.state.stays.records()}


def members(box):
    return {it.name for it in box.node._shared.members.alive()}


def is_apart(box):
    return warns(box, WarningKind.LOT_MISMATCH)


@pytest.mark.parametrize("equipment", EQUIPMENT)
def test_equipped_car_parks_stay_apart_and_both_say_so_until_one_stops(equipment):
    stage = Stage()
    a, b = founded(stage, "a", 1, "token"), founded(stage, "b", 2, equipment)
    gates = serves(a)
    meet(a, b)
    assert (cars(a), cars(b), members(a), members(b)) == ({"CAR1"}, {"CAR2"}, set(), set())
    assert warns(a, WarningKind.LOT_MISMATCH, name="b")
    assert is_apart(b)
    assert serves(a) == serves(b) == gates
    b.stop()
    stage.pass_ms(EXPIRY_MS + 1_000)
    assert not is_apart(a)


@pytest.mark.parametrize("equipped", [("token", None), (None, "token"), (None, None)])
def test_a_record_with_only_cars_merges(equipped):
    stage = Stage()
    a, b = founded(stage, "a", 1, equipped[0]), founded(stage, "b", 2, equipped[1])
    meet(a, b)
    assert cars(a) == cars(b) == {"CAR1", "CAR2"}
    assert not (is_apart(a))
    assert not (is_apart(b))


@pytest.mark.parametrize("is_at_older", [True, False])
def test_join_on_one_node_merges_all_members_also_one_that_was_down(is_at_older):
    stage = Stage()
    a, b = founded(stage, "a", 1, "token"), founded(stage, "b", 2, "token")
    c, d = stage.box("c", 3).start(knows=["a"]), stage.box("d", 4).start(knows=["b"])
    meet(a, b)
    d.stop()
    one, other = (a, b) if is_at_older else (b, a)
    one.observe(MergePermitted(other.address))
    stage.pass_ms(PERMISSION_MS + 1_000)
    d.start(knows=["b"])
    stage.pass_ms(12_000)
    for box in (a, b, c, d):
        assert (cars(box), len(members(box)), is_apart(box)) == ({"CAR1", "CAR2"}, 3, False)


def test_a_merge_that_was_interrupted_is_finished_although_both_are_equipped_by_then():
    stage = Stage()
    a, b = founded(stage, "a", 1, "token"), founded(stage, "b", 2)
    stage.holds = (Pull, PullReply)
    b.observe(Candidate(a.address, "static", "a"))
    stage.pass_ms(1_000)
    a.submit(parse_command("track", {"plate": "GOSSIP3", "gate": 1}))
    b.submit(EQUIPMENT["token"]("b"))
    stage.pass_ms(1_000)
    assert "CAR1" not in cars(b)
    a.start()
    b.start()
    stage.release()
    meet(b, a)
    assert cars(a) == cars(b) == {"CAR1", "CAR2", "GOSSIP3"}


def test_a_join_permits_no_merge_with_a_machine_that_gets_the_address_later():
    stage = Stage()
    a, b = founded(stage, "a", 1, "token"), founded(stage, "b", 2, "token")
    b.stop()
    a.observe(MergePermitted(b.address))
    stage.pass_ms(PERMISSION_MS)
    meet(b.start(), a)
    assert cars(a) == {"CAR1"}


@pytest.mark.parametrize("has_cars", [False, True])
def test_a_node_that_reaches_both_joins_one_and_connects_nothing(has_cars):
    stage = Stage()
    c = founded(stage, "c", 3) if has_cars else None
    a, b = founded(stage, "a", 1, "token"), founded(stage, "b", 2, "token")
    c = c or stage.box("c", 3).start(has_peers=True)
    meet(c, a, b)
    assert ("CAR2" in cars(a), "CAR1" in cars(b)) == (False, False)
    (chosen,) = (it for it in (a, b) if members(it))
    (other,) = {a, b} - {chosen}
    assert (cars(c), members(c), is_apart(other)) == (cars(chosen), {chosen.name}, True)
    assert serves(other) == {1, 2, 3, 4}

    other.observe(MergePermitted(c.address))
    stage.pass_ms(15_000)
    assert cars(a) == cars(b) == cars(c) >= {"CAR1", "CAR2"}


def test_two_blank_nodes_that_await_the_same_record_accept_each_other():
    stage = Stage()
    founded(stage, "a", 1, "token")
    stage.holds = (Pull, PullReply, Delta)
    b, c = (stage.box(name, id_).start(knows=["a"]) for name, id_ in (("b", 2), ("c", 3)))
    stage.pass_ms(1_000)
    b.observe(Candidate(c.address, "static", "c"))
    stage.pass_ms(1_000)
    assert (members(b), is_apart(b), is_apart(c)) == ({"a", "c"}, False, False)
