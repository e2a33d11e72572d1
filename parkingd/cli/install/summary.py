"""What `parkingd install` shows at its end: the members, the devices and the office."""

from __future__ import annotations

import time
from typing import Final

from parkingd.cli.install import service, shared_address
from parkingd.client import CarPark, Error
from parkingd.client.answers import Device
from parkingd.config import Config
from parkingd.core.lot.access import LANE, OPERATOR
from parkingd.core.lot.registers import ADDRESS, NO_ADDRESS
from parkingd.peers.discovery.addresses import advertised_addresses
from parkingd.protocol.wire.messages import Address

FIRST_ACCOUNT: Final = "manager"
DEVICES_S: Final = 3.0
"""How long a node that has just started may take to read its devices."""


def print_summary(park: CarPark, config: Config, *, is_new: bool) -> list[str]:
    """Returns the notes on what is left to do. A new service in a car park without an account
    creates the first one."""
    notes = []
    lot, address = park.lot(), str(service.setting(park, ADDRESS) or NO_ADDRESS)
    print(f"\n{config.name} runs as a service; {lot.inside} of {lot.spaces} spaces are taken.")
    if not park.wait("synced", timeout=1):
        notes.append("this node has not caught up yet; see `sudo parkingd-ctl status`")
    for member in park.members().items:
        _row("member", f"{member.name}: {member.state}, version {member.version}")
    for it in _devices(park, config.name):
        _row("device", f"{it.device}: {it.state}" + (f" ({it.reason})" if it.reason else ""))
    for label, listener, is_tls in (
        ("API", config.api, config.api_cert is not None),
        ("office", config.office, True),
    ):
        if listener is not None:
            _row(label, f"{'https' if is_tls else 'http'}://{_reached_at(listener, address)}/")
    if is_new and config.office is not None:
        try:
            if not park.users().items:
                link = park.add_user(FIRST_ACCOUNT, OPERATOR).link
                _row(FIRST_ACCOUNT, f"sets a password within an hour at {link}")
        except Error as error:
            notes.append(f"the office has no account: {error}")
    if address == NO_ADDRESS:
        notes.append(
            "the car park has no shared address, so a camera that posts to one machine's address "
            "fails with that machine, and does not find its replacement; see --address"
        )
    elif missing := shared_address.missing_programs():
        notes.append(
            f"this node cannot hold {address} until you run: sudo apt install {' '.join(missing)} "
            f"&& sudo systemctl restart {shared_address.UNIT}"
        )
    elif not any(token.role == LANE for token in park.tokens().items):
        notes.append(
            f"no node holds {address} until cameras have a token: "
            "sudo parkingd-ctl token add camera lane"
        )
    return notes


def _row(label: str, text: str) -> None:
    print(f"  {label:<8} {text}")


def _devices(park: CarPark, name: str) -> list[Device]:
    until_s = time.monotonic() + DEVICES_S
    while True:
        own = [it for it in park.devices().items if it.node in (name, None)]
        if time.monotonic() >= until_s or all(it.state != "unknown" for it in own):
            return own
        time.sleep(service.POLL_S)


def _reached_at(listener: Address, shared: str) -> Address:
    if listener.host not in ("0.0.0.0", "::"):
        return listener
    hosts = (*advertised_addresses(None), "127.0.0.1") if shared == NO_ADDRESS else (shared,)
    return Address(hosts[0], listener.port)
