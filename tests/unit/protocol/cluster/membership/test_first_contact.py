"""A node that has never reached any of its configured peers is not ready for a rollout."""

import pytest

from parkingd.carpark.api.commands import ForgetMember
from parkingd.protocol.api.facts import Candidate, ConnectionFailed, LinkFailure, LookUp
from parkingd.protocol.cluster.membership.first_contact import ALONE_MS
from parkingd.protocol.values.addresses import Address
from tests.support.scripted import PORT, Box, Stage
from tests.support.watching import status

NOWHERE = Address("10.9.9.9", PORT)
NO_NAME = LookUp("srv", "_gossip._tcp.lot.test", "nxdomain", "there is no such name")


@pytest.mark.slow
@pytest.mark.parametrize("fact", [Candidate(NOWHERE, "static"), Candidate(NOWHERE, "srv"), NO_NAME])
def test_a_node_that_reaches_no_configured_peer_serves_but_is_not_ready(
    fact: Candidate | LookUp,
) -> None:
    stage = Stage()
    a = stage.box("a", 1).start(has_peers=True)
    a.observe(fact)
    for _ in range(30):
        stage.pass_ms(1_000)
        a.observe(ConnectionFailed(NOWHERE, LinkFailure.OTHER_COOKIE))
    assert a.node.awaits_first_contact
    assert status(a).ready, "`wait --for ready` is for scripts on the first machine"
    a.track("ABC123")
    b = stage.box("b", 2).start(knows=["a"])
    stage.pass_ms(6_000)
    assert not a.node.awaits_first_contact
    assert not b.node.awaits_first_contact


@pytest.mark.slow
def test_a_member_of_a_running_lot_stays_ready_when_partitioned_or_restarted() -> None:
    stage = Stage()
    a, *_ = stage.found("a", "b", "c")
    stage.partition("a")
    a.observe(Candidate(NOWHERE, "srv"))
    a.observe(NO_NAME)
    stage.pass_ms(20_000)
    assert not a.node.awaits_first_contact
    a.start()
    a.observe(Candidate(NOWHERE, "srv"))
    a.observe(NO_NAME)
    stage.pass_ms(20_000)
    assert not a.node.awaits_first_contact


def test_a_node_whose_only_peer_was_forgotten_stays_ready() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    b.stop()
    stage.pass_ms(5_000)
    a.submit(ForgetMember("b"))
    stage.pass_ms(5_000)
    a.start()
    a.observe(Candidate(b.address, "static"))
    stage.pass_ms(20_000)
    assert not a.node.awaits_first_contact


def test_a_node_that_ran_alone_stays_ready_when_another_address_appears() -> None:
    """As when a StatefulSet of one pod is scaled up, and the second pod does not start."""
    stage = Stage()
    a = stage.box("a", 1).start(knows=["a"], has_peers=True)
    stage.pass_ms(15_000)
    assert not a.node.awaits_first_contact
    a.observe(Candidate(NOWHERE, "srv"))
    stage.pass_ms(15_000)
    assert not a.node.awaits_first_contact


def test_a_node_without_configured_peers_is_ready_alone() -> None:
    stage = Stage()
    a = stage.box("a", 1).start()
    stage.pass_ms(6_000)
    assert not a.node.awaits_first_contact


def restarted_alone(stage: Stage) -> Box:
    """A member of a lot that has just started, and has been given one address."""
    a, b = stage.found("a", "b")
    b.stop()
    a.start()
    a.observe(Candidate(NOWHERE, "srv"))
    return a


@pytest.mark.parametrize("refusal", [LinkFailure.OTHER_COOKIE, LinkFailure.OTHER_CLUSTER])
def test_a_used_node_that_starts_among_peers_that_refuse_it_is_not_ready(refusal) -> None:
    stage = Stage()
    a = restarted_alone(stage)
    assert a.node.awaits_first_contact, "the peer has not answered yet"
    a.observe(ConnectionFailed(NOWHERE, refusal))
    stage.pass_ms(2 * ALONE_MS)
    assert a.node.awaits_first_contact
    stage.boxes["b"].start(knows=["a"])
    stage.pass_ms(1_000)
    assert not a.node.awaits_first_contact


def test_a_refusal_counts_at_a_configured_address_that_the_node_also_remembers() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(3_000)
    b.stop()
    a.start()
    stage.pass_ms(100)
    a.observe(Candidate(b.address, "memory"))
    a.observe(Candidate(b.address, "srv"))
    a.observe(ConnectionFailed(b.address, LinkFailure.OTHER_COOKIE))
    assert a.node.awaits_first_contact


@pytest.mark.parametrize("failure", [None, LinkFailure.REFUSED, LinkFailure.TIMEOUT])
def test_a_used_node_that_starts_among_silent_peers_is_ready(failure) -> None:
    stage = Stage()
    a = restarted_alone(stage)
    if failure:
        a.observe(ConnectionFailed(NOWHERE, failure))
    stage.pass_ms(3_000)
    assert not a.node.awaits_first_contact


@pytest.mark.parametrize("names", ["a", "ab"])
def test_a_running_node_stays_ready_when_its_only_peer_has_a_wrong_cookie(names: str) -> None:
    stage = Stage()
    a, *others = stage.found(*names)
    for box in others:
        box.stop()
    stage.pass_ms(ALONE_MS + 1_000)
    a.observe(Candidate(NOWHERE, "srv"))
    a.observe(ConnectionFailed(NOWHERE, LinkFailure.OTHER_COOKIE))
    stage.pass_ms(1_000)
    assert not a.node.awaits_first_contact
