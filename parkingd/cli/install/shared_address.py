"""The keepalived service that holds the car park's setting ``address`` on one living node."""

import re
import select
import socket
import sys
import time
from collections.abc import Callable, Iterator
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path
from typing import Final

from parkingd.cli.install import service
from parkingd.cli.install.machine import ETC, UNITS, PathState, Step, run, shipped
from parkingd.config import Config
from parkingd.core.lot.registers import NO_ADDRESS
from parkingd.errors import ConfigError
from parkingd.peers.discovery.addresses import holds

UNIT: Final = "parkingd-address.service"
KEEPALIVED_CONF: Final = ETC / "keepalived.conf"
ROUTES: Final = Path("/proc/net/route")
SET_UP_BY_HAND: Final = Path("/etc/keepalived/keepalived.conf")
PROGRAMS: Final = (Path("/usr/sbin/keepalived"), Path("/usr/bin/curl"))
ADAPTERS: Final = Path("/sys/class/net")

_IFF_NOARP: Final = 0x80
_ETH_P_ARP: Final = 0x0806
_ARP_REQUEST: Final = bytes.fromhex("0001 0800 06 04 0001")
_ARP_SENDER_MAC: Final = slice(8, 14)
_ARP_SENDER_IP: Final = slice(14, 18)
_BROADCAST_MAC: Final = b"\xff" * 6
PROBES: Final = 3
PROBE_S: Final = 0.4
ROLE_REPORT_S: Final = 4.0
"""The time that a member gets to report that it has taken the address: two of its checks."""


def check(address: str, config: Config, *, is_given: bool, may_be_held: Callable[[], bool]) -> None:
    """Raise ConfigError if the shared address would not work on this machine.

    ``is_given``: the address comes from --address. If it does not, a node that cannot hold the
    address (for example, one without a port for cameras) passes the check. ``may_be_held`` says
    whether another machine of the car park may hold the address now.
    """
    if address == NO_ADDRESS:
        return
    try:
        keepalived_conf(address, config)
    except ConfigError:
        if is_given:
            raise
        return
    if (missing := missing_programs()) and not _has_address(SET_UP_BY_HAND, address):
        what = f"this machine needs {' and '.join(missing)} to take the shared address {address}"
        hint = f"run `sudo apt install {' '.join(missing)}`, and this command again"
        raise ConfigError(what, hint)
    if may_be_held() or _is_shared(address):
        return
    if (device := _answering_device(IPv4Address(address))) is None:
        return
    time.sleep(ROLE_REPORT_S)  # The device may be a member whose keepalived has just started.
    if not may_be_held():
        raise ConfigError(
            f"the address {address} is in use by the device {device}",
            "give --address a free one; if that is a machine of your car park, use --join instead",
        )


def keepalived_conf(address: str, config: Config) -> str:
    """The text of keepalived's configuration for this node. Raises ConfigError if this node cannot
    hold the address."""
    if config.observer:
        what = f"an observer does not hold the shared address {address}"
        raise ConfigError(what, "give --address on a machine that serves gates")
    api = config.api
    if api is None or api.host not in ("0.0.0.0", "::") or not api.port:
        what = f"this node does not take cameras at the shared address {address}"
        raise ConfigError(what, "run `parkingd install --api 0.0.0.0:9745`")
    if holds(address) and not _is_shared(address):
        raise ConfigError(f"{address} is this machine's own address", "give a free address")
    text = shipped("keepalived.conf")
    if config.api_cert:  # The check for HTTPS is commented out.
        text = re.sub(r"(?m)^ *script .*/readyz/.*\n", "", text).replace("# script ", "script ")
    text = re.sub(r"(?m)^ *#.*\n", "", text)
    for example, value in {
        "9745": str(api.port),
        "interface eth0": f"interface {_interface(IPv4Address(address))}",
        "virtual_router_id 44": f"virtual_router_id {IPv4Address(address).packed[-1] or 255}",
        "10.0.0.100": address,
    }.items():
        text = text.replace(example, value)
    return f"# Written by `parkingd install` from the setting `address`.\n{text}"


def steps(address: str, config: Config) -> Iterator[Step]:
    """The steps that install, update or remove the keepalived unit, as this shared address
    requires. Raises ConfigError."""
    if address == NO_ADDRESS or config.observer or _has_address(SET_UP_BY_HAND, address):
        yield from removal()
        return
    files = (
        PathState(KEEPALIVED_CONF, keepalived_conf(address, config).encode()),
        PathState(UNITS / UNIT, shipped(UNIT).encode()),
    )
    changes = [file.step for file in files if file.is_change]
    yield from changes
    if changes or not (service.is_active(UNIT) or missing_programs()):
        yield Step(f"start {UNIT} for {address}", _restart)


def removal() -> Iterator[Step]:
    """The steps that remove the unit, if it exists."""
    if (UNITS / UNIT).exists():
        yield Step(f"stop {UNIT}", lambda: run("systemctl", "disable", "--now", UNIT))
        yield from (PathState(path, None).step for path in (UNITS / UNIT, KEEPALIVED_CONF))


def missing_programs() -> list[str]:
    """The packages that the unit needs and this machine lacks."""
    return [program.name for program in PROGRAMS if not program.exists()]


def _restart() -> None:
    run("systemctl", "daemon-reload")
    run("systemctl", "enable", UNIT)
    run("systemctl", "restart", UNIT)


def _is_shared(address: str) -> bool:
    return _has_address(KEEPALIVED_CONF, address) or _has_address(SET_UP_BY_HAND, address)


def _has_address(conf: Path, address: str) -> bool:
    text = conf.read_text(encoding="utf-8", errors="replace") if conf.exists() else ""
    return re.search(rf"(?m)^\s*{re.escape(address)}(?!\d)", text) is not None


def _interface(address: IPv4Address) -> str:
    """The adapter of the smallest attached network that has this host address."""
    found = []
    for line in ROUTES.read_text(encoding="utf-8").splitlines()[1:]:
        name, destination, gateway, _, _, _, metric, mask, *_ = line.split()
        start = int.from_bytes(bytes.fromhex(destination), sys.byteorder)
        network = IPv4Network((start, int(mask, 16).bit_count()))
        is_attached = not int(gateway, 16) and network.prefixlen
        if is_attached and network.network_address < address < network.broadcast_address:
            found.append((-network.prefixlen, int(metric), name))
    if not found:
        raise ConfigError(
            f"the shared address {address} is in no network of this machine",
            "give --address a free address of the cameras' network",
        )
    _, _, name = min(found)
    if int((ADAPTERS / name / "flags").read_text(encoding="ascii"), 16) & _IFF_NOARP:
        what = f"the shared address {address} cannot move on {name}, which has no ARP"
        raise ConfigError(what, "give --address a free address of an Ethernet network")
    return name


def _answering_device(address: IPv4Address) -> str | None:
    """The hardware address that answers an ARP probe (RFC 5227), as even a firewalled host does."""
    link = (_interface(address), _ETH_P_ARP)
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM) as probe:
        probe.bind(link)
        *_, own_mac = probe.getsockname()
        no_sender_ip = bytes(4)
        no_target_mac = bytes(6)
        request = _ARP_REQUEST + own_mac + no_sender_ip + no_target_mac + address.packed
        for _ in range(PROBES):
            probe.sendto(request, (*link, 0, 0, _BROADCAST_MAC))
            until_s = time.monotonic() + PROBE_S
            while select.select([probe], [], [], max(0, until_s - time.monotonic()))[0]:
                packet = probe.recv(64)
                if packet[_ARP_SENDER_IP] == address.packed:
                    return packet[_ARP_SENDER_MAC].hex(":")
    return None
