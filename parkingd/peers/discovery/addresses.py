"""The advertised addresses of this machine, and the validation of names and addresses.

The primary address is the source address that the kernel would use to reach an address reserved for
documentation: a UDP `connect` sends no packet and needs no third party. On Linux, every other
interface that is up is added, because a lane computer may have one network for the other lanes and
another for the internet, or no default route at all. The virtual bridges of container runtimes are
excluded, because other machines cannot reach their addresses.

A link-local address is used only by a machine that has no other address. Two computers on a switch
without a DHCP server have nothing else.

Invariant: there is always an address; a machine without a network has its loopback address.
"""

import errno
import fcntl
import ipaddress
import re
import socket
import struct
import sys
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from parkingd.protocol.values.addresses import is_loopback
from parkingd.protocol.values.limits import NAME_LENGTH_MAX

LOOPBACK: Final = "127.0.0.1"

ADDRESSES_MAX: Final = 16
"""The maximum number of addresses that a node announces. They all fit into one mDNS packet, and
Linux lets one socket join 20 multicast groups."""

_ROUTE_TARGETS: Final = (
    (socket.AF_INET, "198.51.100.1"),
    (socket.AF_INET6, "2001:db8::1"),
)
"""Addresses that no machine has: they are reserved for documentation (RFC 5737 and RFC 3849)."""

_PORT_DISCARD: Final = 9

_BROADCAST: Final = ipaddress.ip_address("255.255.255.255")

_NAME: Final = re.compile(rf"[A-Za-z0-9][A-Za-z0-9._-]{{0,{NAME_LENGTH_MAX - 1}}}")

_VIRTUAL_PREFIXES: Final = ("docker", "br-", "veth", "virbr", "cni", "flannel", "podman", "lo")

_SIOCGIFFLAGS: Final = 0x8913
_SIOCGIFADDR: Final = 0x8915
_IFREQ_BYTES: Final = 40
_IFF_UP: Final = 0x1
_IFF_RUNNING: Final = 0x40

_IF_INET6: Final = Path("/proc/self/net/if_inet6")
"""The kernel's list of IPv6 addresses. With the mount option ``subset=pid`` there is no
/proc/net."""
_SCOPE_GLOBAL: Final = 0x00
_SCOPE_LINK: Final = 0x20
_UNUSABLE_FLAGS: Final = 0x01 | 0x08 | 0x20 | 0x40
"""The flags of an IPv6 address that is not advertised: temporary, duplicate, deprecated,
tentative."""


class OwnNetwork(NamedTuple):
    """The network configuration of this machine. When it changes, sockets must be reopened."""

    addresses: tuple[str, ...]
    """The addresses to advertise, the most useful first; never empty."""
    interfaces: tuple[tuple[int, str], ...]
    """The index and name of each adapter. An adapter that is unplugged and plugged in again gets a
    new index."""


def own_network(host: str | None, known: OwnNetwork | None = None) -> OwnNetwork:
    """Read the current network configuration. For ``host`` see `advertised_addresses`. If reading
    fails, as it does when no descriptor is left, return ``known``; without ``known``, raise
    OSError."""
    try:
        interfaces = tuple(each for each in socket.if_nameindex() if not _is_virtual(each[1]))
        return OwnNetwork(advertised_addresses(host), interfaces)
    except OSError:
        if known is None:
            raise
        return known


def advertised_addresses(host: str | None) -> tuple[str, ...]:
    """The addresses to advertise: ``host`` if it is configured, otherwise every usable address.

    ``0.0.0.0`` and ``::`` mean all interfaces, the same as None.
    """
    if host is not None and not ipaddress.ip_address(host).is_unspecified:
        return (host,)
    found: dict[str, None] = {}
    for family, target in _ROUTE_TARGETS:
        source = _source_towards(family, target)
        if source is not None:
            found[source] = None
    if sys.platform == "linux":
        found |= dict.fromkeys((*_interface_addresses_ipv4(), *_interface_addresses_ipv6()))
    usable = [host for host in found if dialable(host) and not is_loopback(host)]
    routable = [host for host in usable if not ipaddress.ip_address(host).is_link_local]
    return tuple(routable or usable)[:ADDRESSES_MAX] or (LOOPBACK,)


def nearest_first(hosts: Iterable[str], own: Iterable[str]) -> list[str]:
    """Sort a peer's addresses by the longest prefix shared with a local address.

    A machine with ten networks announces ten addresses, and only one of them may be reachable.
    """
    numbers = [ipaddress.ip_address(host) for host in own]

    def distance(host: str) -> int:
        remote = ipaddress.ip_address(host)
        near = (int(remote) ^ int(local) for local in numbers if local.version == remote.version)
        return min((each.bit_length() for each in near), default=remote.max_prefixlen)

    return sorted(hosts, key=distance)


def dialable(host: str) -> bool:
    """Whether ``host`` is a unicast IP address."""
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return False
    if not host.isprintable() or " " in host:  # `ipaddress` accepts any text as a zone.
        return False
    return not (address.is_multicast or address.is_unspecified or address == _BROADCAST)


def with_zone_name(host: str) -> str:
    """Replace the numeric zone of a link-local address with the interface name, which is how libzmq
    reports a peer's host. Other addresses are returned unchanged."""
    address, _, zone = host.partition("%")
    if not zone.isdecimal():
        return host
    try:
        return f"{address}%{socket.if_indextoname(int(zone))}"
    except OSError, OverflowError:
        return host  # The interface is gone.


def system_lookup(host: str, port: int) -> list[str]:
    """Resolve a host with the system resolver. Link-local addresses include their zone."""
    hosts: dict[str, None] = {}
    for _, _, _, _, where in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM):
        found = str(where[0])
        zone = where[3] if len(where) == 4 else 0
        hosts[with_zone_name(f"{found}%{zone}") if zone and "%" not in found else found] = None
    return list(hosts)


def is_ip_address(host: str) -> bool:
    """Whether ``host`` is an IP address rather than a host name."""
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def valid_name(name: str) -> bool:
    """Whether this is a valid node or cluster name: 1-63 of A-Za-z0-9._-, alphanumeric first."""
    return _NAME.fullmatch(name) is not None


def holds(address: str) -> bool:
    """Whether this machine has the IPv4 address. A test with `bind` would always succeed under
    ``ip_nonlocal_bind``."""
    with socket.socket(type=socket.SOCK_DGRAM) as probe, suppress(OSError):
        probe.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_IF, socket.inet_aton(address))
        return True
    return False


def has_link_to(address: str) -> bool:
    """Whether the IPv4 address is in an attached network whose adapter has not lost its carrier."""
    with socket.socket(type=socket.SOCK_DGRAM) as probe, suppress(OSError):
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_DONTROUTE, 1)
        probe.connect((address, _PORT_DISCARD))
        unplugged = {*_interface_addresses_ipv4()} - {*_interface_addresses_ipv4(_IFF_RUNNING)}
        return probe.getsockname()[0] not in unplugged
    return False


def _is_virtual(interface: str) -> bool:
    return interface.startswith(_VIRTUAL_PREFIXES)


def _source_towards(family: socket.AddressFamily, target: str) -> str | None:
    """The source address that the kernel would use for ``target``; None if it has no route."""
    try:
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            probe.connect((target, _PORT_DISCARD))
            return str(probe.getsockname()[0])
    except OSError:
        return None


def _interface_addresses_ipv4(flag: int = _IFF_UP) -> list[str]:
    """The first IPv4 address of each interface with this flag (Linux ioctl numbers)."""
    found: list[str] = []
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        for _, name in socket.if_nameindex():
            if _is_virtual(name):
                continue
            request = struct.pack(f"{_IFREQ_BYTES}s", name.encode()[:15])
            try:
                flags = fcntl.ioctl(probe, _SIOCGIFFLAGS, request)
                answer = fcntl.ioctl(probe, _SIOCGIFADDR, request)
            except OSError as error:
                if error.errno in (errno.EADDRNOTAVAIL, errno.ENODEV, errno.ENXIO):
                    continue  # The interface has no IPv4 address, or was unplugged just now.
                break
            if struct.unpack_from("=H", flags, 16)[0] & flag:
                found.append(socket.inet_ntoa(answer[20:24]))
    return found


def _interface_addresses_ipv6() -> list[str]:
    """The IPv6 addresses of all interfaces, as the kernel lists them: first the global ones, then
    the link-local ones with their zones."""
    try:
        lines = _IF_INET6.read_text("ascii").splitlines()
    except OSError:
        return []  # IPv6 is switched off.
    found: list[str] = []
    link_local: list[str] = []
    for line in lines:
        digits, _, _, scope, flags, name = line.split()
        if _is_virtual(name) or int(flags, 16) & _UNUSABLE_FLAGS:
            continue
        address = str(ipaddress.IPv6Address(bytes.fromhex(digits)))
        if int(scope, 16) == _SCOPE_GLOBAL:
            found.append(address)
        elif int(scope, 16) == _SCOPE_LINK:
            link_local.append(f"{address}%{name}")
    return found + link_local
