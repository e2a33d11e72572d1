"""The address book: former members find each other again without any discovery source."""

import pytest

from parkingd.carpark.api.commands import ForgetMember, ReadCandidates
from parkingd.core.lot.levels import LEVEL
from parkingd.protocol.api.cluster_outcomes import CandidateList
from parkingd.protocol.api.facts import Candidate, ConnectionFailed, LinkFailure
from parkingd.protocol.context.address_book import ADDRESSES_MAX
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import Hello
from tests.support.scripted import PORT, PUB_PORT, Box, Stage
from tests.support.watching import member, state, states


def addresses(box: Box) -> set[str]:
    """All addresses in this node's table of candidates."""
    return {row.address for row in box.ask(ReadCandidates(), CandidateList).items}


def kept_by(box: Box) -> set[str]:
    """Restart the node, and return the addresses that it has kept."""
    box.stop()
    box.start()
    return addresses(box)


# --- after a restart -----------------------------------------------------------------------------


def test_restarted_nodes_reconnect_at_their_last_known_addresses() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    for box in (a, b, c):
        box.stop()
    for box in (a, b, c):
        box.start()
    stage.pass_ms(3_000)
    assert states(a) == {"b": "alive", "c": "alive"}
    assert states(b) == {"a": "alive", "c": "alive"}


@pytest.mark.slow
def test_an_absent_member_gets_a_hello_at_its_last_address_every_few_seconds() -> None:
    """The switch starts ten minutes after the nodes."""
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.partition("a")
    for box in (a, b):
        box.stop()
        box.start()
    before = len(a.has_sent(Hello))
    stage.pass_ms(600_000)
    assert 100 <= len(a.has_sent(Hello)) - before <= 140
    stage.heal()
    stage.pass_ms(6_000)
    assert state(a, "b") == state(b, "a") == "alive"


def test_the_address_of_a_missing_member_stays_when_its_source_withdraws_it() -> None:
    """The records of multicast DNS expire while the member is away."""
    stage = Stage()
    a, b = stage.found("a", "b")
    b.stop()
    stage.pass_ms(10_000)
    a.observe(Candidate(b.address, "mdns", "b", gone=True))
    assert str(b.address) in addresses(a)


def test_the_address_of_a_forgotten_member_is_not_kept() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    c.stop()
    stage.pass_ms(5_000)
    a.submit(ForgetMember("c"))
    stage.pass_ms(5_000)
    for box in (a, b):
        box.stop()
        box.start()
        stage.pass_ms(1_000)
        assert str(c.address) not in addresses(box)


def test_a_former_members_address_is_dropped_when_it_becomes_the_nodes_own() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    for box in (a, b):
        box.stop()
    a.address, b.address = b.address, a.address
    a.start()
    stage.pass_ms(1_000)
    a.stop()
    a.start()
    assert str(a.address) not in addresses(a)


@pytest.mark.slow
def test_the_book_is_bounded_and_keeps_the_addresses_of_live_members() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    for number in range(ADDRESSES_MAX + 9):
        other = stage.box(f"x{number}", 1_000 + number)
        other.address = Address(f"10.1.{number // 250}.{number % 250}", PORT)
        other.replica, other.incarnation = 1_000 + number, 1
        wall_ms = other.now.wall_ms
        hello = Hello(False, a.node.lot, PORT, PUB_PORT, wall_ms, (), False, "0", True, (), LEVEL)
        a.receive(other.sender(other.route), hello)
        stage.pass_ms(50)
    a.stop()
    a.start()
    kept = addresses(a)
    assert len(kept) == ADDRESSES_MAX
    assert str(b.address) in kept


# --- address gossip ------------------------------------------------------------------------------


def two_nodes_with_a_common_peer(stage: Stage) -> list[Box]:
    """Three members of one lot. The first knows the other two, which do not know each other."""
    a, b, c = boxes = [stage.box(name, place) for place, name in enumerate("abc", start=1)]
    stage.partitions.add(frozenset(("b", "c")))
    a.start()
    b.start(knows=["a"])
    c.start(knows=["a"])
    stage.pass_ms(6_000)
    for box, other in ((b, c), (c, b)):
        box.observe(Candidate(other.address, "from a", gone=True))
        assert addresses(box) == {str(a.address)}
    assert states(a) == {"b": "alive", "c": "alive"}
    return boxes


def test_two_members_that_a_third_contacts_at_the_same_moment_learn_of_each_other() -> None:
    """a sends its hellos before it knows either, and b and c have no reason to send one to a."""
    stage = Stage()
    a, b, c = two_nodes_with_a_common_peer(stage)
    a.stop()
    stage.heal()
    stage.pass_ms(5_000)
    stage.holds = (Hello,)
    a.start()
    stage.pass_ms(1)
    hellos = [each for each in stage.packets if each.source == "a"]
    assert {each.target for each in hellos} == {"b", "c"}
    stage.packets = hellos
    stage.pass_ms(5)
    stage.release()
    stage.pass_ms(1_000)
    assert state(b, "c") == state(c, "b") == "alive"


@pytest.mark.slow
def test_periodic_gossip_connects_two_members_that_missed_each_other() -> None:
    stage = Stage()
    _, b, c = two_nodes_with_a_common_peer(stage)
    stage.heal()
    stage.pass_ms(60_000)
    assert state(b, "c") == state(c, "b") == "alive"


def test_two_members_connect_although_their_only_common_peer_is_down() -> None:
    """They were never up at the same time before, and one of them has been restarted since."""
    stage = Stage()
    a, b, c = (stage.box(name, place) for place, name in enumerate("abc", start=1))
    a.start()
    b.start(knows=["a"])
    stage.pass_ms(6_000)
    b.stop()
    stage.pass_ms(6_000)
    c.start(knows=["a"])
    stage.pass_ms(6_000)
    for box in (a, c):
        box.stop()
    for box in (b, c):
        box.start()
    stage.pass_ms(6_000)
    assert state(b, "c") == state(c, "b") == "alive"


def test_gossiped_addresses_of_forgotten_members_are_ignored() -> None:
    """The gossiping member was down when they were forgotten."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    for box in (b, c):
        box.stop()
    stage.pass_ms(20_000)
    a.submit(ForgetMember("c"))
    stage.pass_ms(1_000)
    b.start()
    stage.pass_ms(20_000)
    assert str(c.address) not in kept_by(a) | kept_by(b)


def test_the_latest_address_of_a_member_wins_whichever_node_saw_it() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    b.stop()
    old, c.address = c.address, Address("10.0.0.99", PORT)
    c.start()
    stage.pass_ms(6_000)
    c.stop()
    b.start()
    stage.pass_ms(20_000)
    assert str(c.address) in kept_by(a) & kept_by(b)
    assert str(old) not in kept_by(a) | kept_by(b)


@pytest.mark.slow
def test_gossip_of_a_nodes_own_address_causes_no_disk_writes() -> None:
    """An address has passed to another machine, and some members still list its old holder."""
    stage = Stage()
    _, b, c = stage.found("a", "b", "c")
    for box in (b, c):
        box.stop()
    b.address, c.address = c.address, b.address
    b.start()
    stage.pass_ms(20_000)
    before = len(b.batches)
    stage.pass_ms(60_000)
    assert not any("address_book" in dict(batch.meta) for batch in b.batches[before:])
    assert str(b.address) not in kept_by(b)


# --- address changes -----------------------------------------------------------------------------


def test_a_member_is_found_at_its_new_address_though_the_old_one_is_still_proposed() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    old, b.address = b.address, Address("10.0.0.99", PORT)
    a.subscribed.discard("b")
    b.subscribed.discard("a")
    b.tick()
    for _ in range(10):
        stage.pass_ms(500)
        a.observe(Candidate(old, "static"))
        a.observe(ConnectionFailed(old, LinkFailure.TIMEOUT))
    assert member(a, "b").address == b.address
    a.notices.clear()
    for _ in range(60):
        stage.pass_ms(500)
        a.observe(ConnectionFailed(old, LinkFailure.TIMEOUT))
    assert not [notice.event for notice in a.notices if notice.event.startswith("member_")]


def test_a_returning_member_causes_no_storm_of_hellos() -> None:
    """Until the next failure check it is still marked dead, so each reply looks like a return."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    stage.partition("a")
    stage.pass_ms(18_000)
    stage.heal()
    before = sum(len(box.has_sent(Hello)) for box in (a, b, c))
    stage.pass_ms(7_000)
    assert states(a) == {"b": "alive", "c": "alive"}
    assert sum(len(box.has_sent(Hello)) for box in (a, b, c)) - before < 60
