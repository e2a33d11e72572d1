"""Members that cannot be dialled, and members that advertise another address."""

import pytest

from parkingd.carpark.api.commands import AskToEnter, WaitFor
from parkingd.carpark.api.list_arguments import Condition
from parkingd.carpark.api.outcomes import Decision
from parkingd.protocol.api.facts import LinkFailure
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.cluster.membership.expected_members import CONNECT_MS
from parkingd.protocol.members import ALIVE, DEAD
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import Hello, Pull, Unreachable
from tests.support.scripted import PORT, PUB_PORT, Box, Stage
from tests.support.watching import status, warns

TIMEOUT, REFUSED = LinkFailure.TIMEOUT, LinkFailure.REFUSED
BOTH = {PORT: TIMEOUT, PUB_PORT: TIMEOUT}


def an_office() -> tuple[Stage, Box]:
    stage = Stage()
    (office,) = stage.found("office", gates=6)
    office.track("OLD1")
    stage.pass_ms(2_000)
    return stage, office


def a_lane(stage: Stage, name: str, blocked: dict[int, LinkFailure], **settings: object) -> Box:
    lane = stage.box(name, len(stage.boxes) + 1, **settings)
    lane.blocked_ports = dict(blocked)
    return lane.start(knows=["office"], has_peers=True)


def logged(box: Box, event: str) -> list[object]:
    return [dict(notice.values).get("warning") for notice in box.notices if notice.event == event]


def assert_steady(*boxes: Box) -> None:
    for box in boxes:
        assert not box.lines("member_suspect", "member_dead"), box.name


def assert_every_gate_decides(stage: Stage, box: Box) -> None:
    handles = [box.submit(AskToEnter(f"{box.name}{gate}", gate, None)) for gate in range(1, 7)]
    stage.pass_ms(1_000)
    for answer in map(box.answer, handles):
        assert isinstance(answer, Decision)
        assert answer.decision == "admitted"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("blocked", "addresses"),
    [
        (BOTH, "10.0.0.2:7744 and 10.0.0.2:7745"),
        ({PORT: REFUSED, PUB_PORT: REFUSED}, "10.0.0.2:7744 and 10.0.0.2:7745"),
        ({PORT: TIMEOUT}, "10.0.0.2:7744"),
        ({PORT: REFUSED}, "10.0.0.2:7744"),
        ({PUB_PORT: TIMEOUT}, "10.0.0.2:7745"),
    ],
)
def test_a_lane_that_cannot_be_dialled_is_a_steady_member_and_one_line_names_the_port(
    blocked: dict[int, LinkFailure], addresses: str
) -> None:
    stage, office = an_office()
    lane = a_lane(stage, "lane", blocked)
    stage.pass_ms(20_000)
    assert_steady(office, lane)
    assert lane.shown("OLD1")
    assert office.node.members[0].gates, "the lane serves gates"
    office.track("KA1")
    lane.track("KA2")
    assert lane.shown("KA1")
    assert office.shown("KA2")
    assert_every_gate_decides(stage, office)
    assert_every_gate_decides(stage, lane)
    assert logged(office, "port_unreachable") == [
        f"this node hears lane, but cannot connect to it at {addresses}"
    ]
    assert logged(lane, "own_port_unreachable") == [
        f"office cannot connect to this node at {addresses}"
    ]
    assert warns(office, WarningKind.PORT_UNREACHABLE)
    assert warns(lane, WarningKind.OWN_PORT_UNREACHABLE)

    lane.blocked_ports.clear()
    stage.pass_ms(9_000)
    assert_steady(office, lane)
    assert not warns(office, WarningKind.PORT_UNREACHABLE)
    assert not warns(lane, WarningKind.OWN_PORT_UNREACHABLE)
    assert office.node.members[0].link == lane.address


def test_a_lane_that_cannot_subscribe_either_gets_copies_on_its_own_connection() -> None:
    stage, office = an_office()
    office.blocked_ports = {PUB_PORT: TIMEOUT}
    lane = a_lane(stage, "lane", BOTH)
    stage.pass_ms(10_000)
    assert_steady(office, lane)
    office.track("KA1")
    assert lane.shown("KA1")


@pytest.mark.slow
def test_two_lanes_behind_one_router_are_told_apart() -> None:
    stage, office = an_office()
    one = a_lane(stage, "one", BOTH)
    two = stage.box("two", 3)
    two.address, two.blocked_ports = one.address, BOTH
    two.start(knows=["office"], has_peers=True)
    stage.pass_ms(20_000)
    claims = office.node.state.metadata.claims_changed
    stage.pass_ms(20_000)
    assert office.node.state.metadata.claims_changed == claims
    assert_steady(office, one, two)
    assert_every_gate_decides(stage, office)
    assert_every_gate_decides(stage, one)
    assert office.node.state.metadata.claims_changed == claims
    one.track("KA1")
    stage.pass_ms(3_000)
    assert two.shown("KA1")
    assert not warns(one, WarningKind.MEMBER_MISSING)
    assert status(one).gates_unowned == ()
    two.stop()
    stage.pass_ms(3_000)
    assert dict(status(one).members)["dead"] == 1
    stage.pass_ms(CONNECT_MS)
    assert warns(one, WarningKind.MEMBER_MISSING)


@pytest.mark.slow
@pytest.mark.parametrize("have_met", [False, True])
def test_lanes_that_only_dial_out_need_no_link_to_each_other(have_met: bool) -> None:
    stage, office = an_office()
    stage.partitions = {frozenset(("one", "two"))} if not have_met else set()
    lanes = [a_lane(stage, name, {}, dials_out_only=True) for name in ("one", "two")]
    stage.pass_ms(5_000)
    stage.partitions = {frozenset(("one", "two"))}
    for lane in lanes:
        lane.blocked_ports = dict(BOTH)
    stage.pass_ms(CONNECT_MS + 5_000)
    for box in (office, *lanes):
        assert (dict(status(box).members)["alive"], status(box).warnings) == (3, ())
        assert not box.node._shared.replica.absences.since_ms, "nobody pins tombstones"
        linked = Condition("members", 3 if box is office else 2, False)
        handle = box.submit(WaitFor((linked,)))
        stage.pass_ms(300)
        assert box.answer(handle).met


def test_an_office_that_lost_its_disk_takes_a_snapshot_from_the_lane() -> None:
    stage, office = an_office()
    lane = a_lane(stage, "lane", BOTH)
    stage.pass_ms(10_000)
    office.kill()
    stage.pass_ms(3_000)
    spare = stage.box("spare", 9)
    spare.address = office.address
    spare.start(has_peers=True)
    stage.pass_ms(10_000)
    assert spare.node.lot == lane.node.lot
    assert spare.shown("OLD1")


def test_a_restarted_office_cannot_mistake_a_late_response_for_one_of_its_own() -> None:
    stage, office = an_office()
    a_lane(stage, "lane", BOTH)
    nonces = []
    for _ in range(2):
        office.start()
        stage.pass_ms(2_000)
        office.sent.clear()
        stage.pass_ms(6_000)
        nonces.append({pull.nonce for pull in office.has_sent(Pull)})
    assert min(nonces[1]) > max(nonces[0]) + 1_000


def test_a_lane_that_is_declared_to_dial_out_causes_no_warning_and_its_death_is_noticed() -> None:
    stage, office = an_office()
    lane = a_lane(stage, "lane", BOTH, dials_out_only=True)
    stage.pass_ms(10_000)
    assert office.node.members[0].state is ALIVE
    assert not logged(office, "port_unreachable")
    assert not logged(lane, "own_port_unreachable")
    lane.stop()
    stage.pass_ms(2_100)
    assert office.node.members[0].state is DEAD


def test_a_member_that_has_stopped_is_not_reported_as_unreachable() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    b.kill()
    c.stop()
    stage.pass_ms(12_000)
    assert not a.has_sent(Unreachable)
    assert not logged(a, "port_unreachable")


def test_members_dial_and_gossip_the_advertised_address() -> None:
    stage, office = an_office()
    outer = Address("10.9.0.3", 17744)
    a_lane(stage, "lane", {}, advertise=outer)
    stage.pass_ms(100)
    (member,) = office.node.members
    assert (member.address, member.pub_port) == (outer, 17745)
    a_lane(stage, "other", {})
    stage.pass_ms(100)
    assert any(outer in hello.peers for hello in office.has_sent(Hello))


@pytest.mark.slow
def test_lanes_without_a_link_to_each_other_learn_what_the_others_have_on_disk() -> None:
    stage, _ = an_office()
    lanes = [a_lane(stage, name, BOTH, dials_out_only=True) for name in ("one", "two", "three")]
    stage.pass_ms(8_000)
    lanes[0].track("KA1")
    origin, seq = lanes[1].exit("KA1")
    stage.pass_ms(15_000)
    for lane in lanes:
        state = lane.node.state
        settled = state.roster.causally_stable(state.context.vector, state.metadata.released)
        assert settled.get(origin, 0) >= seq, lane.name


def test_a_member_is_followed_to_a_new_address_while_its_heartbeats_come_as_copies() -> None:
    stage, office = an_office()
    lane = a_lane(stage, "lane", BOTH)
    stage.pass_ms(10_000)
    lane.address = Address("10.0.0.99", PORT)
    lane.blocked_ports.clear()
    office.subscribed.discard("lane")
    stage.pass_ms(3_000)
    assert office.node.members[0].address == lane.address
    assert not warns(office, WarningKind.PORT_UNREACHABLE)
    assert_steady(office, lane)


@pytest.mark.slow
def test_a_lane_whose_router_gets_a_new_address_stays_a_steady_member() -> None:
    stage, office = an_office()
    lane = a_lane(stage, "lane", BOTH)
    stage.pass_ms(10_000)
    lane.address = Address("10.0.0.99", PORT)
    stage.pass_ms(20_000)
    office.sent.clear()
    stage.pass_ms(20_000)
    assert len(office.has_sent(Hello)) <= 20
    assert_steady(office, lane)
    assert_every_gate_decides(stage, office)
