"""The table of candidates, as `discover` reports it: addresses, their states, failed lookups."""

from dataclasses import replace

import pytest

from parkingd.carpark.api.commands import ReadCandidates, ReadStatus
from parkingd.carpark.api.outcomes import Status
from parkingd.peers.discovery.search import Proposals
from parkingd.protocol.api.cluster_outcomes import CandidateList, CandidateRow
from parkingd.protocol.api.facts import Candidate, ConnectionFailed, LinkFailure, LookUp
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import CANDIDATES_MAX, CANDIDATES_WAITING_MAX, LOOK_UPS_MAX
from parkingd.protocol.wire.messages import Goodbye, Hello, RootQuery
from tests.support.scripted import Box, Stage

SERVICE = "_gossip._tcp.lot.test"
SRV_DETAIL = f"SRV {SERVICE} -> pod-0.lot.test:7744"
SERVFAIL = LookUp("srv", SERVICE, "servfail", "asked 10.0.0.53:53: the server says SERVFAIL")


def rows(box: Box) -> dict[str, CandidateRow]:
    return {row.address: row for row in box.ask(ReadCandidates(), CandidateList).items}


def test_a_row_shows_the_sources_detail_and_the_connection_state() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    z = stage.box("z", 99)
    a.observe(Candidate(z.address, "srv", detail=SRV_DETAIL))
    assert rows(a)[str(z.address)] == CandidateRow(
        "srv", str(z.address), None, "trying", SRV_DETAIL
    )
    a.observe(ConnectionFailed(z.address, LinkFailure.REFUSED))
    assert rows(a)[str(z.address)].detail == f"{SRV_DETAIL}; nobody listens there"
    z.start(knows=["a"], has_peers=True)
    stage.pass_ms(2_000)
    connected = rows(a)[str(z.address)]
    assert (connected.state, connected.detail) == ("connected", SRV_DETAIL)


def test_a_known_address_shows_the_detail_that_a_source_reports_later() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    a.observe(Candidate(b.address, "srv", detail=SRV_DETAIL))
    assert rows(a)[str(b.address)].detail == SRV_DETAIL
    a.observe(Candidate(b.address, "static"))
    assert rows(a)[str(b.address)].detail == SRV_DETAIL


def test_a_failed_lookup_is_listed_with_its_age_until_it_succeeds() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    a.observe(SERVFAIL)
    stage.pass_ms(3_000)
    row = rows(a)[SERVICE]
    assert (row.source, row.name, row.state) == ("srv", None, "servfail")
    assert row.detail == f"{SERVFAIL.detail}; last asked 3 s ago"
    assert list(rows(a))[-1] == SERVICE, "addresses come first"
    a.observe(LookUp("srv", SERVICE, "timeout", "no answer"))
    row = rows(a)[SERVICE]
    assert (row.state, row.detail) == ("timeout", "no answer; last asked 0 s ago")
    a.observe(LookUp("srv", SERVICE, "timeout", "", gone=True))
    assert set(rows(a)) == {str(b.address)}
    a.observe(LookUp("srv", SERVICE, "timeout", "", gone=True))


def test_a_failed_lookup_affects_no_member() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    before = len(a.sent)
    a.observe(SERVFAIL)
    assert len(a.sent) == before
    assert [member.name for member in a.node.members] == ["b"]
    assert rows(a)[str(b.address)].state == "connected"


def test_failed_lookups_are_bounded_and_the_excess_is_counted() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.observe(SERVFAIL)
    for number in range(LOOK_UPS_MAX + 9):
        a.observe(LookUp("srv", f"pod-{number}.lot.test", "nxdomain", "no such name"))
    a.observe(LookUp("srv", SERVICE, "timeout", "no answer"))
    failed = rows(a)
    assert len(failed) == LOOK_UPS_MAX
    assert failed[SERVICE].state == "timeout", "a listed lookup is still updated"
    counters = dict(a.ask(ReadStatus(), Status).counters)
    assert counters["look_ups_refused"] == 10


# --- several sources -----------------------------------------------------------------------------

AT = Address("10.0.0.1", 7744)


def test_an_address_is_gone_when_the_last_source_has_withdrawn_it() -> None:
    proposals = Proposals()
    static, srv = Candidate(AT, "static"), Candidate(AT, "srv", detail=SRV_DETAIL)
    for candidate in (static, srv):
        assert proposals.update(candidate) is candidate
    assert proposals.update(Candidate(AT, "srv", gone=True)) is static
    last = Candidate(AT, "static", gone=True)
    assert proposals.update(last) is last
    assert proposals.update(last) is last


@pytest.mark.parametrize("mismatch", [None, LinkFailure.OTHER_COOKIE])
def test_a_new_report_from_a_source_replaces_its_earlier_one(mismatch: LinkFailure | None) -> None:
    proposals = Proposals()
    proposals.update(Candidate(AT, "mdns", "gary", LinkFailure.OTHER_CLUSTER))
    again = Candidate(AT, "mdns", "gary", mismatch)
    assert proposals.update(again) is again
    assert proposals.update(Candidate(AT, "srv", gone=True)) is again


def test_an_address_with_a_new_holder_gets_a_hello_when_a_member_gossips_it() -> None:
    """b and c have swapped addresses. c has not found a, which still expects b at c's address."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    for box in (b, c):
        a.receive(box.sender(None), Goodbye(box.node.own_seq))
        box.stop()
    b.address, c.address = c.address, b.address
    stage.holds = (Hello,)
    c.start()
    b.start(knows=["a", "c"])
    stage.pass_ms(1)
    stage.deliver(next(each for each in stage.waiting(Hello, c) if each.source == "b"))
    stage.deliver(next(each for each in stage.waiting(Hello, b) if each.source == "c"))
    assert "c" in {member.name for member in b.node.members}
    stage.pass_ms(600)
    sent = [each for each in stage.waiting(Hello, a) if each.source == "b"][-1]
    assert isinstance(sent.message, Hello)
    assert c.address in sent.message.peers
    stage.packets = [sent]
    stage.deliver(sent)
    stage.pass_ms(10)
    targets = [each.target for each in stage.packets if each.source == "a"]
    assert "c" in targets
    stage.packets.clear()
    for _ in range(3):
        a.receive(sent.sender, sent.message)
    assert not stage.waiting(Hello, c), "repeated hellos are rate-limited"


def test_an_address_with_a_new_holder_gets_a_hello_when_that_node_sends_a_request() -> None:
    """b and c have swapped addresses. b knows a, but a does not know b: the reply was lost."""
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    for box in (b, c):
        a.receive(box.sender(None), Goodbye(box.node.own_seq))
        box.stop()
    b.address, c.address = c.address, b.address
    c.start(knows=["a"])
    stage.pass_ms(2_000)
    stage.holds = (Hello,)
    b.start()
    stage.pass_ms(6_000)

    def hellos() -> int:
        return sum(packet.source == "a" for packet in stage.waiting(Hello, b))

    assert not hellos(), "c was known at that address, and has moved"
    a.receive(b.sender(b.route), RootQuery(1))
    stage.pass_ms(10)
    assert hellos() == 1
    a.receive(b.sender(b.route), RootQuery(2))
    stage.pass_ms(10)
    assert hellos() == 1, "repeated hellos are rate-limited"


# --- more candidates than fit into the table ---------------------------------------------------


def silent_candidate(number: int) -> Candidate:
    """An address at which nobody ever answers."""
    return Candidate(Address(f"10.1.{number // 250}.{number % 250}", 7744), "mdns")


@pytest.mark.slow
def test_a_candidate_that_finds_the_table_full_gets_its_turn() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    for number in range(CANDIDATES_MAX + 9):
        a.observe(silent_candidate(number))
    z = stage.box("z", 99)
    a.observe(Candidate(z.address, "static"))
    assert str(z.address) not in rows(a)
    a.observe(replace(silent_candidate(CANDIDATES_MAX), gone=True))
    stage.pass_ms(6_000)
    z.start(has_peers=True)
    tried = set(rows(a))
    for _ in range(4):
        stage.pass_ms(3_000)
        tried |= set(rows(a))
    assert rows(a)[str(z.address)].state == "connected"
    assert len(rows(a)) == CANDIDATES_MAX
    others = {
        silent_candidate(number) for number in range(CANDIDATES_MAX + 9) if number != CANDIDATES_MAX
    }
    assert tried == {str(each.address) for each in (*others, Candidate(z.address, "static"))}
    assert a.node.counters["candidates_refused"] == 0


def test_the_queue_of_candidates_is_bounded_and_the_excess_is_counted() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    for number in range(CANDIDATES_MAX + CANDIDATES_WAITING_MAX + 9):
        a.observe(silent_candidate(number))
    assert a.node.counters["candidates_refused"] == 9


def test_the_address_of_a_member_that_has_left_is_evicted_at_once() -> None:
    """Its source may never withdraw it: a pod comes back at another address each time."""
    stage = Stage()
    a, b = stage.found("a", "b")
    for number in range(CANDIDATES_MAX - 1):
        a.observe(silent_candidate(number))
    assert str(b.address) in rows(a)
    a.receive(b.sender(b.route), Goodbye(b.node.durable_seq))
    a.observe(silent_candidate(CANDIDATES_MAX))
    assert str(b.address) not in rows(a)
    assert str(silent_candidate(CANDIDATES_MAX).address) in rows(a)
