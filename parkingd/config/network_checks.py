"""Checks the addresses and ports of a configuration against each other and against this machine.

`preflight` explains errors, faults and warnings.
"""

import errno
import ipaddress
from collections.abc import Iterator
from itertools import combinations
from typing import Final, NamedTuple

from parkingd.config.loading import Config
from parkingd.errors import ConfigError
from parkingd.peers.discovery.addresses import is_ip_address
from parkingd.peers.secrets.invitation import DEFAULT_PORT
from parkingd.protocol.values.addresses import is_loopback
from parkingd.system.permissions import is_port_privileged, require_own_address

_ANY: Final = "::"
"""All addresses of both families."""


class _Listener(NamedTuple):
    flag: str
    """The flag that sets the port."""
    host: str
    port: int
    purpose: str


def check_listeners(config: Config) -> None:
    """Raise ConfigError for an address that this machine lacks, or one port for two listeners."""
    for flag, host in dict.fromkeys((each.flag, each.host) for each in _listeners(config, 0)):
        _check_address("--host" if flag == "--port" else flag, host)
    for conflict in _conflicts(_listeners(config, config.port or 0)):
        raise conflict


def network_faults(config: Config) -> Iterator[ConfigError]:
    """Ports that a start probably cannot get, and addresses at which no node can be reached."""
    # The node skips a default port that is taken, and authbind can open a privileged one.
    listeners = _listeners(config, DEFAULT_PORT if config.port is None else config.port)
    yield from _conflicts(listeners)
    for each in listeners:
        if is_port_privileged(each.port):
            yield ConfigError(
                f"this user is not allowed to listen on port {each.port} ({each.flag})",
                "give a port above 1023, or grant the capability CAP_NET_BIND_SERVICE",
            )
    outer = config.advertise
    if outer is None:
        return
    if config.port == 0:
        yield ConfigError(
            f"--advertise {outer} cannot lead to --port 0, which changes at each start",
            "give --port the port to which that address is forwarded",
        )
    if is_loopback(outer.host) and (peer := _remote_peer(config)):
        yield ConfigError(
            f"--advertise {outer} is a loopback address, so the node at {peer} cannot reach it",
            "give the address at which other machines reach this one",
        )


def network_warnings(config: Config) -> Iterator[str]:
    """Warnings for addresses that work only with a proxy or a tunnel, or with a later command."""
    outer, host = config.advertise, config.host
    is_local = host is not None and is_loopback(host)
    if outer is not None and is_loopback(outer.host) and not is_local:
        yield f"--advertise {outer} is a loopback address, which no other machine can reach"
    if outer is not None and is_local and not is_loopback(outer.host):
        yield f"--advertise {outer} needs a proxy on this machine, because --host is {host}"
    if outer is None and is_local and not config.dials_out_only and (peer := _remote_peer(config)):
        yield f"--host {host} is a loopback address, so the node at {peer} cannot reach this one"
    if config.join is not None and outer in config.join.addresses:
        yield f"--advertise {outer} is the address of the inviting node: give that of this node"
    if config.dials_out_only and not config.has_seed_nodes and not config.mdns:
        yield "with --advertise none, this node has to find the others: give --peer or --srv"


def _listeners(config: Config, port: int) -> list[_Listener]:
    host = config.host or _ANY
    listeners = [
        _Listener("--port", host, port, "other nodes (--port)"),
        _Listener("--port", host, port and port + 1, "other nodes (the port after --port)"),
    ]
    ports = {"--ops": config.ops, "--api": config.api, "--office": config.office}
    for flag, address in ports.items():
        if address is not None:
            listeners.append(_Listener(flag, address.host, address.port, flag))
    return listeners


def _conflicts(listeners: list[_Listener]) -> Iterator[ConfigError]:
    for first, second in combinations(listeners, 2):
        if first.port == second.port != 0 and _overlap(first.host, second.host):
            yield ConfigError(
                f"port {first.port} is used for both {first.purpose} and {second.purpose}",
                f"give {second.flag} another port",
            )


def _overlap(first: str, second: str) -> bool:
    """Whether two listening addresses have an address in common."""
    one, other = ipaddress.ip_address(first), ipaddress.ip_address(second)
    if one.version != other.version:
        return _ANY in (first, second)
    return one == other or one.is_unspecified or other.is_unspecified


def _check_address(flag: str, host: str) -> None:
    try:
        if not ipaddress.ip_address(host).is_unspecified:
            require_own_address(host)
    except OSError as error:
        if error.errno in (errno.EPERM, errno.EACCES):
            return  # A sandbox may forbid the UDP socket of the check, and still allow TCP.
        raise ConfigError(
            f"this machine has no address {host} ({flag}): {error.strerror}",
            f"give {flag} one of its addresses, or 0.0.0.0 for all of them",
        ) from error


def _remote_peer(config: Config) -> str | None:
    """A configured peer on another machine."""
    hosts = (peer.host for peer in config.peers)
    return next((host for host in hosts if is_ip_address(host) and not is_loopback(host)), None)
