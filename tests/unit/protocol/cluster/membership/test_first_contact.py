"""A node that has never reached any of its configured peers is not ready for a rollout."""

from __future__ import annotations

import pytest

from parkingd.protocol.api.commands import ForgetMember
from parkingd.protocol.api.facts import Candidate, ConnectionFailed, LinkFailure, LookUp
from parkingd.protocol.wire.messages import Address
from tests.support.scripted import PORT, Stage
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
