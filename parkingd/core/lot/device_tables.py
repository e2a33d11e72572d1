"""The kinds of device tables: their keys, their checks, and the devices that they describe."""

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from functools import reduce
from itertools import starmap
from operator import or_
from typing import Final

from parkingd.core.lot.chunked_registers import head_of
from parkingd.core.lot.devices import (
    BOTH,
    IN,
    MQTT,
    NO_DEVICES,
    OUT,
    Broker,
    Devices,
    Display,
    Lane,
    Relay,
)
from parkingd.core.lot.endpoint_tables import (
    HOST_KEY,
    LOGIN_KEYS,
    PASSWORD,
    TLS_KEYS,
    endpoint_fields,
    has_tls,
)
from parkingd.core.lot.registers import GATES_MAX
from parkingd.core.lot.relay_tables import LAMP_KEYS, LAMP_KINDS, barrier_of, preset_relay
from parkingd.core.lot.table_keys import CheckedTable, Key, Table
from parkingd.errors import UsageError

GATES: Final = "gates"
CAMERAS: Final = "cameras"
SIGNS: Final = "signs"
PASSWORDS: Final = "passwords"
"""The start of the name of a text that holds a sealed password."""
MODBUS: Final = "modbus"


GATE_KEYS: Final = {
    "direction": Key("Which way cars pass.", (IN, OUT, BOTH), is_required=True),
    "plates": Key("The camera, or several.", (dict, list)),
    "barrier": Key("The relay that opens the barrier.", (dict,)),
}
MQTT_KEYS: Final = {
    "broker": Key("`HOST` or `HOST:PORT`. Default port: 1883, with TLS 8883.", is_required=True),
    "user": Key("The user."),
    PASSWORD: LOGIN_KEYS[PASSWORD],
    "tls": Key("Connect by TLS, and verify the broker's certificate.", (bool,)),
    "ca": TLS_KEYS["ca"],
    "prefix": Key(
        "The start of every published topic. Default: parkingd, a slash and the cluster."
    ),
    "publish": Key("`false`: only subscribe to the topics of cameras.", (bool,)),
    "plates": Key("`true`: published events have plates.", (bool,)),
    "discovery": Key('The discovery prefix of Home Assistant, usually `"homeassistant"`.'),
}
DISPLAY_KEYS: Final = {
    "kind": Key("A sign that shows the free spaces.", (MODBUS,), is_required=True),
    "host": HOST_KEY,
    "register": Key("The address of its holding register.", range(65_536), is_required=True),
    "unit": Key("The Modbus unit id. Default: 1.", range(256)),
}

_NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9_-]{0,39}", re.ASCII)
_GATE: Final = re.compile(r"[1-9][0-9]{0,3}", re.ASCII)
_GATE_CAMERA: Final = re.compile(r"gate-([0-9]{1,4})(?:-([0-9]{1,9}))?", re.ASCII)


def text_of(table: Table) -> str:
    """The stored form of a table."""
    return json.dumps(table, separators=(",", ":"))


def tables_in(texts: Mapping[str, str]) -> dict[str, dict[str, object]]:
    """Parse the valid device tables among the replicated named texts of a lot. Gates are sorted by
    number. The caller may modify the result."""
    tables = {}
    for name in sorted(texts, key=lambda it: (it.partition(".")[0], len(it), it)):
        with suppress(UsageError, ValueError, RecursionError):
            table = json.loads(texts[name])
            devices_of(name, table)  # Raises if the table is invalid.
            tables[name] = table
    return tables


def devices_in(texts: Mapping[str, str]) -> Devices:
    """The devices that the replicated named texts of a lot describe."""
    return reduce(or_, starmap(devices_of, tables_in(texts).items()), NO_DEVICES)


def login_table(table: dict[str, object]) -> dict[str, object]:
    """The part of a valid table that may have a password."""
    barrier = table.get("barrier")
    return barrier if isinstance(barrier, dict) else table


def devices_of(name: str, table: object) -> Devices:
    """The devices of one table, such as ``gates.1``. Raises UsageError. The keys of a camera are
    checked by the adapter that reads its messages."""
    section, _, subject = name.partition(".")
    if name == MQTT:
        return Devices(mqtt=_broker(CheckedTable(table, MQTT_KEYS, name)))
    if section == GATES:
        return _gate(gate_number(name), CheckedTable(table, GATE_KEYS, name))
    if section == "barriers":
        hint = "write barrier in [gates.N]; a command belongs in its node's own file"
        raise UsageError("[barriers] is not a table of this file", hint)
    if section not in (SIGNS, CAMERAS):
        hint = "the tables are [gates.N], [mqtt], [signs.NAME] and [cameras.NAME]"
        raise UsageError(f"unknown table {section[:60]!r}", hint)
    if not _NAME.fullmatch(subject) or gate_of_camera(subject) is not None:
        hint = "use at most 40 letters, digits, - and _; names such as gate-1 are reserved"
        raise UsageError(f"{name[:60]!r} is not a valid name", hint)
    if not isinstance(table, dict):
        raise UsageError(f"{name} is not a table", f"write [{section}.NAME]")
    if section == CAMERAS:
        return Devices(cameras={subject: table})
    return Devices(signs={subject: _sign(name, table)})


def gate_number(name: str) -> int:
    """The gate of a table such as ``gates.1``. Raises UsageError."""
    section, _, subject = name.partition(".")
    if not _GATE.fullmatch(subject) or int(subject) > GATES_MAX:
        raise UsageError(f"{name[:60]!r} names no gate", f"write its number, as in [{section}.1]")
    return int(subject)


def camera_name(gate: int | str, number: int = 1) -> str:
    """The name of a camera in the key ``plates`` of a gate."""
    return f"gate-{gate}" if number == 1 else f"gate-{gate}-{number}"


def gate_of_camera(name: str) -> int | None:
    """The gate whose key ``plates`` has the camera of this name; None for any other camera."""
    found = _GATE_CAMERA.fullmatch(name)
    return None if found is None else int(found[1])


def place_of_camera(name: str) -> str:
    """Where the table of this camera is in its file."""
    if (found := _GATE_CAMERA.fullmatch(name)) is None:
        return f"{CAMERAS}.{name}"
    gate, number = found.groups()
    place = f"{GATES}.{gate}.plates"
    return f"{place}.{number}" if number else place


def _gate(gate: int, given: CheckedTable) -> Devices:
    direction = given.text("direction")
    plates = given.values.get("plates", [])
    cameras: dict[str, Table] = {}
    for number, camera in enumerate(plates if isinstance(plates, list) else [plates], 1):
        if not isinstance(camera, dict):
            raise given.invalid("plates", 'give a table, as { format = "hikvision" }')
        if "gate" in camera or (direction != BOTH and "direction" in camera):
            hint = 'omit them; only a gate with direction = "both" has a direction in plates'
            raise UsageError(f"{given.where}: plates takes gate and direction from its gate", hint)
        if direction == BOTH and "direction" not in camera:
            raise given.missing("plates.direction", 'give "in", "out" or the path of its field')
        implied = {"gate": gate, "direction": direction, "ask": direction != OUT}
        cameras[camera_name(gate, number)] = implied | camera
    barrier = given.values.get("barrier")
    where = f"{given.where}.barrier"
    relay = None if barrier is None else barrier_of(barrier, where)
    return Devices({gate: Lane(direction, relay)}, cameras)


def _sign(name: str, table: Table) -> Display | Relay:
    kinds = Key("", (MODBUS, *LAMP_KINDS))
    if not kinds.accepts(table.get("kind")):
        raise UsageError(f"{name}: kind is missing or not valid", f"give {kinds.wanted}")
    if table["kind"] != MODBUS:
        return preset_relay(CheckedTable(table, LAMP_KEYS, name))
    given = CheckedTable(table, DISPLAY_KEYS, name)
    endpoint = endpoint_fields(given, MODBUS, "host", 502)
    return Display(**endpoint, register=given.number("register"), unit=given.number("unit", 1))


def _broker(given: CheckedTable) -> Broker:
    for key in ("prefix", "discovery"):
        topic = given.text(key)
        if not topic.isprintable() or re.search(r"[+#]|^[$/]|/$|.{201}", topic):
            raise given.invalid(key, 'give a topic without wildcards, as "parking/yard"')
    if given.text(PASSWORD) and not given.text("user"):
        raise given.missing("user", "MQTT sends a password only with a user")
    return Broker(
        **endpoint_fields(given, MQTT, "broker", 8883 if has_tls(given) else 1883),
        prefix=given.text("prefix"),
        publish=given.flag("publish", default=True),
        plates=given.flag("plates"),
        discovery=given.text("discovery"),
    )


def shown_table(key: str, value: int | str) -> tuple[str, str] | None:
    """How the journal shows the register that sets a table; None for every other register."""
    head = head_of(key, value)
    if head is None or head.name.startswith(PASSWORDS):
        return None
    return head.name, f"version {head.checksum[:6]}" if head.pieces else "removed"
