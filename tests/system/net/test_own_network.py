"""A machine's own network changes while its daemon runs.

These nodes find each other only by multicast.
"""

from collections.abc import Callable

import pytest

from tests.support.harness import Daemon
from tests.support.polling import until
from tests.system.net.lab import PORT, NetLab, last
from tests.system.net.network import Machine, run

Setup = Callable[[Machine, int], None]
"""Configures the network of the machine with this number."""

LATE_S = 16.0
"""Later than the last of the multicast DNS queries at startup."""


def ip(machine: Machine, *words: str) -> None:
    """Run `ip` on this machine."""
    run("ip", "-n", machine.namespace, *words)


def give(machine: Machine, address: str, port: str = "eth0") -> None:
    """Add an address that can be used at once."""
    ip(machine, "addr", "add", address, "dev", port, *(["nodad"] if ":" in address else []))


def a_lease(machine: Machine, number: int) -> None:
    give(machine, f"10.78.0.{number}/24")


def no_address_server(machine: Machine, number: int) -> None:
    give(machine, f"169.254.42.{number}/16")


def ipv6_only(machine: Machine, number: int) -> None:
    give(machine, f"fd00:78::{number}/64")


def only_a_cable(machine: Machine, number: int) -> None:
    """The kernel gives each interface a link-local IPv6 address when it goes up."""
    ip(machine, "link", "set", "eth0", "down")
    ip(machine, "link", "set", "eth0", "up")


def ten_networks(machine: Machine, number: int) -> None:
    """Only the last of them is the one that the machines share."""
    for other in range(9):
        ip(machine, "link", "add", f"net{other}", "type", "bridge")
        give(machine, f"10.{100 + 10 * number + other}.0.1/24", f"net{other}")
        ip(machine, "link", "set", f"net{other}", "up")
    a_lease(machine, number)


@pytest.fixture
def pair(lab: NetLab) -> list[Machine]:
    """Two machines without any address."""
    machines = [lab.machine(name) for name in ("gary", "diane")]
    for machine in machines:
        ip(machine, "addr", "flush", "dev", "eth0")
    return machines


def answering(lab: NetLab) -> list[Daemon]:
    """Both daemons, as soon as they respond."""
    daemons = [lab.boot("gary"), lab.boot("diane")]
    for daemon in daemons:
        until(daemon.answers, f"{daemon.name} answers")
    return daemons


@pytest.mark.parametrize(
    "setup", [a_lease, no_address_server, ipv6_only, only_a_cable, ten_networks]
)
def test_nodes_connect_when_their_network_comes_up_after_they_start(
    lab: NetLab, pair: list[Machine], setup: Setup
) -> None:
    daemons = answering(lab)
    for number, machine in enumerate(pair, start=1):
        setup(machine, number)
    lab.until_together()
    for daemon in daemons:
        own = daemon.read("members")["items"][0]
        assert not own["address"].startswith("127."), own


def test_nodes_connect_when_the_switch_starts_after_them(lab: NetLab) -> None:
    for name in ("gary", "diane"):
        lab.machine(name)
    lab.cut(["gary"], ["diane"])
    answering(lab)
    last(LATE_S)
    lab.network.heal()
    lab.until_together()


def test_a_new_lease_is_followed_though_the_old_address_is_still_proposed(lab: NetLab) -> None:
    diane = lab.machine("diane")
    lab.boot("gary", "--peer", f"{diane.address}:{PORT}", mdns=False)
    lab.boot("diane", mdns=False)
    lab.until_together()
    ip(diane, "addr", "flush", "dev", "eth0")
    give(diane, "10.77.0.99/24")

    def is_followed() -> bool:
        items = lab.nodes["gary"].read("members")["items"]
        return [(m["address"], m["state"]) for m in items[1:]] == [(f"10.77.0.99:{PORT}", "alive")]

    until(is_followed, "gary knows the new address")
    last(3.0)
    for _ in range(20):
        last(0.5)
        assert is_followed(), "the member stays alive"


def test_an_adapter_that_is_unplugged_and_plugged_in_again_is_used_again(lab: NetLab) -> None:
    gary, diane = lab.machine("gary"), lab.machine("diane")
    lab.cut(["gary"], ["diane"])
    answering(lab)
    for machine in (gary, diane):
        lab.network.replug(machine)
    lab.network.heal()
    lab.until_together()
