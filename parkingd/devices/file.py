"""Reads the file of `devices apply`: checks its tables, and takes the passwords out of them."""

import re
import secrets
import ssl
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any, Final

from parkingd.carpark.api.commands import DeviceTables
from parkingd.core.lot.device_tables import (
    CAMERAS,
    GATES,
    PASSWORDS,
    SIGNS,
    devices_of,
    login_table,
    place_of_camera,
    text_of,
)
from parkingd.core.lot.devices import NO_DEVICES, OUT, Devices, Display, Endpoint, Relay
from parkingd.core.lot.endpoint_tables import PASSWORD
from parkingd.core.remarks import Coded, about_field
from parkingd.devices.mqtt.topics import matches
from parkingd.errors import UsageError
from parkingd.formats.cameras.table_checks import table_doubts, table_faults
from parkingd.formats.cameras.tables import read_replicated_camera
from parkingd.formats.toml_reader import read_toml

PASSWORD_LENGTH_MAX: Final = 2_048
MANUAL_REGISTERS: Final = range(40_001, 50_000)
"""The numbers that many manuals give to the holding registers, whose addresses start at 0."""

_SELECTING_KEYS: Final = (
    "topic",
    "format",
    "plate",
    "camera",
    "only",
    "in_zone",
    "state",
    "occupied",
)
"""The keys that decide which messages a camera takes."""

type Seal = Callable[[str, Endpoint], tuple[str, str]]
"""A function that seals the password of a device. It returns the name under which the password is
stored, and the sealed text, which is empty if it is stored already."""
_SECRET: Final = re.compile(
    r"(authorization|cookie|token|secret|\bpass|passw(?:or)?d|pwd|(?:api|auth)[-_]?key)"
    r"""["']?\s*[:=>](?![^&,<]*\{password\})|/api/(webhook)/(?!\{password\})""",
    re.IGNORECASE,
)
"""Matches a name that usually has a secret as its value, unless that value is the placeholder
``{password}``."""
_TOGGLE: Final = re.compile(r"(?<![a-z_])toggle\b", re.IGNORECASE)


def read_file(text: str, seal: Seal) -> DeviceTables:
    """Parse and check a file of devices, and seal its passwords. Raises UsageError or ConfigError,
    which never show a password."""
    tables = dict(_tables(text))
    by_table = {name: devices_of(name, table) for name, table in tables.items()}
    devices = NO_DEVICES
    for table_devices in by_table.values():
        devices |= table_devices
    _check_authorities(devices)
    warnings = (*_check_cameras(devices), *_check_topics(devices), *_check_outputs(devices))
    passwords: dict[str, str] = {}
    for name, table_devices in by_table.items():
        for device in table_devices.endpoints():
            login = login_table(tables[name])
            if password := str(login.get(PASSWORD, "")):
                if len(password) > PASSWORD_LENGTH_MAX or not password.isprintable():
                    hint = f"give at most {PASSWORD_LENGTH_MAX} printable characters"
                    what = f"{device.name}: password is not valid"
                    raise UsageError(about_field(PASSWORD, what), hint)
                new = replace(device, secret=f"{PASSWORDS}.{secrets.token_hex(8)}")
                secret, sealed = seal(password, new)
                login[PASSWORD] = secret
                if sealed:
                    passwords[secret] = sealed
    texts = {name: text_of(table) for name, table in tables.items()}
    return DeviceTables(texts, passwords, warnings)


def _tables(text: str) -> Iterator[tuple[str, Any]]:
    if not text.strip():
        hint = "to remove all devices, apply a file that has only a comment"
        raise UsageError("the file is empty: nothing was changed", hint)
    try:
        document = read_toml(text.removeprefix("\ufeff"))
    except UsageError as error:
        hint = "put texts in straight quotes, and each { ... } on one line"
        raise UsageError(f"the file is not valid TOML: {error}", hint) from None
    for section, content in document.items():
        if section not in (GATES, SIGNS, CAMERAS):
            yield section, content
        elif isinstance(content, dict):
            yield from ((f"{section}.{name}", table) for name, table in content.items())
        else:
            example = "gates.1" if section == GATES else f"{section}.NAME"
            raise UsageError(f"{section} is not a table", f"write [{example}]")


def _check_cameras(devices: Devices) -> Iterator[str]:
    """Check the cameras. Raises an error for one that cannot work, and yields warnings."""
    for name, table in devices.cameras.items():
        camera = read_replicated_camera(name, table)
        where = place_of_camera(name)
        for what, hint in table_faults(camera):
            raise UsageError(f"{where}: {what}", hint)
        yield from (f"{where}: {doubt}" for doubt in table_doubts(camera))
        if not (camera.topic or camera.format.id or camera.format.is_loop):
            yield Coded(
                f"{where}: without id or time, copies at several nodes may count twice",
                "copies_count_twice",
            )
        has_barrier = isinstance(camera.gate, int) and devices.barrier(camera.gate)
        if has_barrier and not camera.ask and (camera.is_two_way or camera.direction != OUT):
            yield Coded(
                f"{where}: without ask = true, a car that comes in does not open the barrier",
                "camera_only_counts",
            )


def _check_authorities(devices: Devices) -> None:
    for device in devices.endpoints():
        if not device.ca:
            continue
        if isinstance(device, Relay) and "PRIVATE KEY" in device.ca:
            raise UsageError(
                about_field("ca", f"{device.name}: ca contains a private key"),
                "give only the certificate",
            )
        try:
            ssl.create_default_context(cadata=device.ca)
        except ssl.SSLError, TypeError, ValueError:
            hint = "give the whole PEM certificate"
            raise UsageError(about_field("ca", f"{device.name}: ca is not valid"), hint) from None


def _check_topics(devices: Devices) -> Iterator[str]:
    """Check the MQTT topics. Refuses a device that cannot connect, and warns of cameras that would
    take each other's messages."""
    takers: dict[str, str] = {}
    for name, table in devices.cameras.items():
        where = place_of_camera(name)
        if "topic" not in table:
            if devices.mqtt is not None and table.get("format") == "frigate":
                yield f"{where}: without topic, it takes no messages from the broker"
        elif devices.mqtt is None:
            raise UsageError(
                Coded(f"{where}: a topic needs a broker", "broker_needed"), "add the table [mqtt]"
            )
        else:
            taken = repr([table.get(it) for it in _SELECTING_KEYS])
            first = takers.setdefault(taken, where)
            if first != where:
                yield Coded(
                    f"{where} takes the same messages as {first}: give each its camera or only",
                    "same_messages",
                )


def _check_outputs(devices: Devices) -> Iterator[str]:
    """Check the relays and displays, and yield warnings. Raises UsageError if a lamp shares the
    relay of a barrier, because a lit lamp would hold the barrier open."""
    users: dict[object, str] = {}
    for device in devices.endpoints():
        if isinstance(device, Display) and device.register in MANUAL_REGISTERS:
            address = device.register - MANUAL_REGISTERS.start
            advice = f"register counts from 0, so a manual's {device.register} is {address}"
            yield f"{device.name}: {advice}"
        if not isinstance(device, Relay):
            continue
        yield from _check_command(device, devices)
        output = (
            device.address,
            device.relay,
            device.topic,
            device.texts,
            device.http and device.secret,
        )
        first = users.setdefault(output, device.name)
        if first != device.name:
            what = Coded(f"{device.name} has the same relay as {first}", "same_relay")
            if device.name.startswith(SIGNS):
                raise UsageError(what, "give the lamp a relay of its own")
            yield what


def _check_command(relay: Relay, devices: Devices) -> Iterator[str]:
    """Find the mistakes that a valid table can still have in the command of a general relay. Raises
    UsageError for an error, and yields a warning for a probable mistake. A preset always passes."""
    if any(map(_TOGGLE.search, relay.texts)):
        yield Coded(
            f"{relay.name}: a command that toggles can leave the relay closed, or close the arm",
            "command_toggles",
        )
    if relay.http is not None:
        yield from _check_secrets(relay)
    elif relay.topic:
        yield from _unsealed_secrets(relay)
        if relay.broker is None:
            raise UsageError(
                Coded(f"{relay.name}: a topic needs a broker", "broker_needed"),
                "add the table [mqtt]",
            )
        for name, table in devices.cameras.items():
            if matches(str(table.get("topic", "")), relay.topic):
                what = f"{place_of_camera(name)} would take the commands of {relay.name} for cars"
                raise UsageError(what, "give them different topics")


def _unsealed_secrets(relay: Relay) -> Iterator[str]:
    for found in filter(None, map(_SECRET.search, relay.texts)):
        yield f"{relay.name}: the value of {found[1] or found[2]} would be stored unsealed"


def _check_secrets(relay: Relay) -> Iterator[str]:
    """Raise UsageError if a relay's command has a secret in clear text instead of ``{password}``,
    or if nothing uses the password. A relay has only one encrypted password, so a second secret
    only yields a warning."""
    for what in _unsealed_secrets(relay):
        if not relay.uses(PASSWORD):
            raise UsageError(
                what, "write {password} in place of the secret, and give it as password"
            )
        yield what
    if relay.secret and not (relay.user or relay.uses(PASSWORD)):
        hint = "give a user, or write {password} in url, headers or body"
        raise UsageError(f"{relay.name}: nothing uses the password", hint)
