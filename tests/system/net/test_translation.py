"""Nodes behind address translation: a router that only lets them dial out, and mapped ports."""

import pytest

from parkingd.peers.secrets.invitation import read_invitation
from tests.support.harness import Daemon
from tests.support.polling import TIMEOUT_S, until
from tests.system.net.lab import GATES, PORT, NetLab, admitted, invited, last, shared_out, whole

MAPPED = {17744: PORT, 17745: PORT + 1}


def an_office(lab: NetLab) -> tuple[Daemon, str]:
    office = lab.boot("office", "--gates", GATES, mdns=False)
    lab.until_together()
    return office, f"{lab.machine('office').address}:{PORT}"


def warnings(daemon: Daemon) -> list[str]:
    return list(daemon.read("status")["warnings"])


def assert_one_steady_car_park(lab: NetLab) -> None:
    lab.until_together()
    shared_out(lab.all(), GATES)
    before = [daemon.ctl("log", "--type", "member_dead").out for daemon in lab.all()]
    for daemon in lab.all():
        for gate in range(1, GATES + 1):
            admitted(daemon, f"{daemon.name}{gate}", gate)
    last(6.0)
    whole(lab.all())
    assert [daemon.ctl("log", "--type", "member_dead").out for daemon in lab.all()] == before


@pytest.mark.parametrize(
    ("forwards", "verdict", "blocked"),
    [
        ({}, "drop", (PORT, PORT + 1)),
        ({PORT: PORT}, "drop", (PORT + 1,)),
        ({PORT + 1: PORT + 1}, "reject with tcp reset", (PORT,)),
    ],
    ids=["dials out only", "second port dropped", "first port refused"],
)
def test_a_lane_behind_a_router_is_a_steady_member_and_both_sides_name_the_port(
    lab: NetLab, forwards: dict[int, int], verdict: str, blocked: tuple[int, ...]
) -> None:
    office, address = an_office(lab)
    router, inner = lab.network.add_behind_router(forwards, verdict=verdict)
    lane = lab.boot("lane", "--peer", address, machine=inner, mdns=False)
    assert_one_steady_car_park(lab)
    where = " and ".join(f"{router.address}:{port}" for port in blocked)
    for daemon in (office, lane):
        until(
            lambda it=daemon: any(text.endswith(f" at {where}") for text in warnings(it)),
            f"{daemon.name} names {where}",
            TIMEOUT_S,
        )


def test_a_container_with_other_port_numbers_is_found_at_its_advertised_address(
    lab: NetLab,
) -> None:
    office, address = an_office(lab)
    router, inner = lab.network.add_behind_router(MAPPED)
    outer = f"{router.address}:17744"
    lane = lab.boot("lane", "--peer", address, "--advertise", outer, machine=inner, mdns=False)
    third = lab.boot("third", "--peer", address, mdns=False)
    assert_one_steady_car_park(lab)
    for daemon in (office, lane, third):
        members = {item["name"]: item["address"] for item in daemon.read("members")["items"]}
        assert members["lane"] == outer
        assert not [text for text in warnings(daemon) if "connect" in text]
    invitation = read_invitation(invited(lane)[-1])
    assert list(map(str, invitation.addresses)) == [outer]


def test_multicast_dns_announces_the_advertised_address(lab: NetLab) -> None:
    office = lab.boot("office")
    outer = f"{lab.machine('lane').address}:17744"
    lab.boot("lane", "--advertise", outer)
    until(office.answers, "the office answers")

    def announced() -> list[str]:
        items = office.read("discover")["items"]
        return [item["address"] for item in items if item["name"] == "lane"]

    assert until(announced, "the office has found the lane") == [outer]
