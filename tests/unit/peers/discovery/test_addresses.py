"""The advertised addresses of a machine, and the validation of addresses and names."""

import errno
import socket

import pytest

from parkingd.peers.discovery import addresses
from parkingd.peers.discovery.addresses import (
    advertised_addresses,
    dialable,
    is_ip_address,
    nearest_first,
    own_network,
    valid_name,
    with_zone_name,
)


def test_only_the_configured_address_is_advertised():
    assert advertised_addresses("10.1.2.3") == ("10.1.2.3",)


@pytest.mark.parametrize("host", [None, "0.0.0.0", "::"])
def test_there_is_an_advertised_address_and_each_can_be_bound(host: str | None):
    own = advertised_addresses(host)
    assert own
    for address in own:
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            probe.bind(socket.getaddrinfo(address, 0, family)[0][4])


def test_a_machine_without_a_network_has_its_loopback_address(monkeypatch: pytest.MonkeyPatch):
    def unreachable(*_: object) -> None:
        raise OSError(101, "Network is unreachable")

    class UnroutableSocket(socket.socket):
        connect = unreachable  # type: ignore[assignment]

    monkeypatch.setattr(addresses.socket, "socket", UnroutableSocket)
    monkeypatch.setattr(addresses.socket, "if_nameindex", list)
    monkeypatch.setattr(addresses, "_interface_addresses_ipv6", list)
    assert advertised_addresses(None) == ("127.0.0.1",)


def test_the_last_known_network_is_used_when_no_descriptor_is_left(
    monkeypatch: pytest.MonkeyPatch,
):
    known = own_network(None)

    def exhausted(*_: object) -> None:
        raise OSError(errno.EMFILE, "Too many open files")

    monkeypatch.setattr(addresses.socket, "if_nameindex", exhausted)
    assert own_network(None, known) is known
    with pytest.raises(OSError, match="Too many"):
        own_network(None)


def test_on_linux_interfaces_without_a_default_route_are_found_too(
    monkeypatch: pytest.MonkeyPatch,
):
    monkeypatch.setattr(addresses, "_source_towards", lambda *_: None)
    monkeypatch.setattr(addresses.sys, "platform", "linux")
    monkeypatch.setattr(addresses, "_interface_addresses_ipv4", lambda: ["10.9.8.7"])
    monkeypatch.setattr(
        addresses, "_interface_addresses_ipv6", lambda: ["fd00::7", "fe80::1", "::1"]
    )
    assert advertised_addresses(None) == ("10.9.8.7", "fd00::7")


@pytest.mark.parametrize(
    ("found", "own"),
    [
        (["169.254.7.7"], ("169.254.7.7",)),
        (["169.254.7.7", "127.0.0.1", "fe80::1%eth0"], ("169.254.7.7", "fe80::1%eth0")),
        (["169.254.7.7", "10.9.8.7"], ("10.9.8.7",)),
        (["fe80::1%eth0", "fd00::7"], ("fd00::7",)),
    ],
)
def test_link_local_addresses_are_used_when_there_are_no_others(
    monkeypatch: pytest.MonkeyPatch, found: list[str], own: tuple[str, ...]
):
    monkeypatch.setattr(addresses, "_source_towards", lambda *_: None)
    monkeypatch.setattr(addresses.sys, "platform", "linux")
    monkeypatch.setattr(addresses, "_interface_addresses_ipv4", lambda: found)
    monkeypatch.setattr(addresses, "_interface_addresses_ipv6", list)
    assert advertised_addresses(None) == own


def test_addresses_on_a_local_network_are_sorted_first():
    hosts = ["10.1.0.5", "fd00::5", "192.168.7.5", "10.2.0.5"]
    assert nearest_first(hosts, ["10.2.0.9"])[0] == "10.2.0.5"
    assert nearest_first(hosts, ["10.9.0.9", "192.168.7.9"])[0] == "192.168.7.5"
    assert nearest_first(hosts, ["fd00::9"])[0] == "fd00::5"
    assert nearest_first([], ["fd00::9"]) == []


def test_the_zone_of_an_address_is_the_name_of_an_interface():
    number, name = socket.if_nameindex()[0]
    assert with_zone_name(f"fe80::1%{number}") == f"fe80::1%{name}"
    for host in ("fe80::1%eth0", "fe80::1", "10.0.0.1", "fe80::1%4000000", f"fe80::1%{2**70}"):
        assert with_zone_name(host) == host


@pytest.mark.parametrize("host", ["10.0.0.1", "127.0.0.1", "::1", "fd00::2", "fe80::1%eth0"])
def test_a_unicast_address_is_dialable(host: str):
    assert dialable(host)


@pytest.mark.parametrize(
    "host",
    [
        "",
        "0.0.0.0",
        "::",
        "224.0.0.251",
        "ff02::fb",
        "255.255.255.255",
        "host",
        "1.2.3",
        "10.0.0.1\n",
    ],
)
def test_anything_but_a_unicast_address_is_not_dialable(host: str):
    assert not dialable(host)


def test_a_host_name_is_not_an_ip_address():
    assert is_ip_address("fd00::1")
    assert not is_ip_address("lane-1.lan")


@pytest.mark.parametrize("name", ["a", "9", "Gate-1_b.c", "x" * 63])
def test_a_valid_name_is_accepted(name: str):
    assert valid_name(name)


@pytest.mark.parametrize("name", ["", "-a", ".a", "_a", "a b", "a/b", "ä", "a\n", "x" * 64])
def test_an_invalid_name_is_rejected(name: str):
    assert not valid_name(name)
