"""A running node refuses nodes of version 0.2.0 or older, and keeps serving."""

import pytest

from parkingd.core.lot.levels import LEVEL_MIN
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.cluster.membership.outdated_nodes import EXPIRY_MS
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import REFUSED_NAME_TAKEN, Hello, Pull, Refused, Sender
from tests.support.scripted import Stage
from tests.support.watching import serves, warns


@pytest.mark.parametrize("is_upgraded", [True, False])
def test_an_old_node_is_refused_with_a_warning_until_it_is_upgraded_or_stopped(is_upgraded):
    stage = Stage()
    a, b = stage.found("a", "b")
    hello = b.has_sent(Hello)[-1]._replace(level=LEVEL_MIN - 1, version="0.2.0")
    b.stop()
    stage.pass_ms(5_000)
    b.incarnation += 1
    a.receive(b.sender(b.route), hello)
    assert not a.node._shared.members.alive()
    stage.pass_ms(6_000)
    assert warns(a, WarningKind.MEMBER_OUTDATED, name="b")
    assert "0.2.0 is too old" in a.has_sent(Refused)[-1].detail
    if is_upgraded:
        b.start(knows=["a"])
    stage.pass_ms(1_000 if is_upgraded else EXPIRY_MS)
    assert not warns(a, WarningKind.MEMBER_OUTDATED)


@pytest.mark.parametrize("name", ["a", "b"])
def test_an_old_node_cannot_take_the_name_of_a_running_node(name):
    stage = Stage()
    (a,) = stage.found("a")
    gates, old = serves(a), Sender(name, 9, 1, Address("10.0.0.9", 7744))
    for _ in range(30):
        a.receive(old, Refused(REFUSED_NAME_TAKEN, str(old.link)))
        stage.pass_ms(500)
        assert serves(a) == gates


def test_the_gates_of_an_old_node_fail_over_although_it_keeps_sending():
    stage = Stage()
    a, b = stage.found("a", "b", gates=4)
    hello, pull = b.has_sent(Hello)[-1]._replace(level=LEVEL_MIN - 1), b.has_sent(Pull)[-1]
    b.kill()
    a.start()
    for _ in range(50):
        a.receive(b.sender(b.route), hello)
        a.receive(b.sender(b.route), pull)
        stage.pass_ms(200)
    assert serves(a) == {1, 2, 3, 4}
