"""What `parkingd install` shows at its end: the members, the devices and the office."""

import os
import re
import time
from contextlib import suppress
from typing import Final

from parkingd.cli.install import service, shared_address
from parkingd.client import CarPark, Error
from parkingd.client.answers import Device
from parkingd.config import Config
from parkingd.config.urls import urls_of
from parkingd.core.lot.access import LANE, OPERATOR
from parkingd.core.lot.registers import ADDRESS, NO_ADDRESS
from parkingd.core.time.zones import zone_name
from parkingd.errors import UsageError
from parkingd.peers.discovery.addresses import advertised_addresses
from parkingd.system.time_zones import stored_zone

FIRST_ACCOUNT: Final = "manager"
DEVICES_S: Final = 3.0
"""How long a node that has just started may take to read its devices."""


def print_summary(park: CarPark, config: Config, *, is_new: bool) -> list[str]:
    """Print the summary, and return notes on what the operator still has to do. A new service in a
    car park without an account also creates the first account."""
    notes = []
    lot, address = park.lot(), str(service.setting(park, ADDRESS) or NO_ADDRESS)
    print(f"\n{config.name} runs as a service; {lot.inside} of {lot.spaces} spaces are taken.")
    if not park.wait("synced", timeout=1):
        notes.append("this node has not caught up yet; see `sudo parkingd-ctl status`")
    _print_members_and_devices(park, config.name)
    hosts = advertised_addresses(config.host)
    office = urls_of(config, "office", config.office, hosts, address)
    for label, urls in (
        ("API", urls_of(config, "api", config.api, hosts, address)),
        ("office", office),
    ):
        if urls.shown:
            _row(label, urls.shown)
    link = None
    if is_new and config.office is not None:
        try:
            if not park.users().items:
                link = park.add_user(FIRST_ACCOUNT, OPERATOR).link
                _row(FIRST_ACCOUNT, f"sets a password within an hour at {link}")
        except Error as error:
            notes.append(f"the office has no account: {error}")
    if not lot.time_zone:
        notes.append(_zone_proposal())
    if address == NO_ADDRESS:
        notes.append(
            "the car park has no shared address, so a camera that posts to one machine's address "
            "fails with that machine, and does not find its replacement; see --address"
        )
    elif why := _why_not_held(park, address):
        notes.append(why)
        if office.shared and office.own:
            here = (link or office.shared).replace(office.shared, office.own)
            _row("for now", f"while no node holds {address}, open {here}")
    return notes


def _print_members_and_devices(park: CarPark, node: str) -> None:
    for member in park.members().items:
        version = f", version {member.version}" if member.version else ""
        _row("member", f"{member.name}: {member.state}{version}")
    for device in _devices(park, node):
        reason = f" ({device.reason})" if device.reason else ""
        _row("device", f"{device.device}: {device.state}{reason}")


def _why_not_held(park: CarPark, address: str) -> str | None:
    if missing := shared_address.missing_programs():
        return (
            f"this node cannot hold {address} until you run: sudo apt install {' '.join(missing)} "
            f"&& sudo systemctl restart {shared_address.UNIT}"
        )
    if not any(token.role == LANE for token in park.tokens().items):
        return (
            f"no node holds {address} until cameras have a token: "
            "sudo parkingd-ctl token add camera lane"
        )
    return None


def _row(label: str, text: str) -> None:
    print(f"  {label:<8} {text}")


def _devices(park: CarPark, name: str) -> list[Device]:
    until_s = time.monotonic() + DEVICES_S
    while True:
        own = [it for it in park.devices().items if it.node in (name, None)]
        if time.monotonic() >= until_s or all(it.state != "unknown" for it in own):
            return own
        time.sleep(service.POLL_S)


def _zone_proposal() -> str:
    """The note with the command that sets the time zone. It proposes this machine's zone, but not
    UTC, which usually means that nobody has set the zone."""
    name = ""
    with suppress(UsageError):
        name = zone_name(stored_zone("", os.environ))
    is_place = re.match(r"(?!Etc/)[A-Z][a-z]+/", name)
    which, name = ("this machine's", name) if is_place else ("yours, for example", "Europe/Berlin")
    return (
        f"the car park has no time zone for its tickets and reports; set {which}: "
        f"sudo parkingd-ctl set time-zone {name}"
    )
