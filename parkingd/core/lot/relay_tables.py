"""Reads the tables that configure relays. A relay is a preset for a known make, or of a general
kind whose table spells out the command."""

import re
from typing import Final, NamedTuple

from parkingd.core.lot.devices import HTTP, MQTT, PULSE_MS, HttpCommand, HttpRequest, Relay
from parkingd.core.lot.endpoint_tables import (
    HOST_KEY,
    LOGIN_KEYS,
    PASSWORD,
    TLS_KEYS,
    TRUST_KEYS,
    endpoint_fields,
    has_tls,
)
from parkingd.core.lot.table_keys import CheckedTable, Key
from parkingd.errors import UsageError

HTTP_PORT: Final = 80
HTTPS_PORT: Final = 443


class RelayKind(NamedTuple):
    """The defaults of one kind of relay."""

    first_relay: int | None
    """The number of the device's first relay; None if its relays have names."""
    port: int = HTTP_PORT
    user: str | None = "admin"
    """The default user; None if the device has neither authentication nor TLS."""
    takes_time: bool = False
    """Whether a command says how long the relay stays closed, and replaces the time of the last
    one. A lamp needs that."""
    has_fixed_pulse: bool = False
    """Whether the device's own setting decides the length of a pulse."""
    last_relay: int = 255


RELAY_KINDS: Final = {
    "shelly": RelayKind(0, takes_time=True),
    "shelly1": RelayKind(0, takes_time=True),
    "tasmota": RelayKind(1, takes_time=True),
    "esphome": RelayKind(None, has_fixed_pulse=True),
    "waveshare": RelayKind(0, port=502, user=None, takes_time=True, last_relay=31),
    "axis": RelayKind(1, user="root"),
    "hikvision": RelayKind(1, has_fixed_pulse=True),
    "dahua": RelayKind(1, has_fixed_pulse=True),
}
LAMP_KINDS: Final = tuple(name for name, kind in RELAY_KINDS.items() if kind.takes_time)

PRESET_KEYS: Final = {
    "host": HOST_KEY,
    "relay": Key(
        "The number of the relay, as the device counts. Default: its first. For `esphome`, the "
        "name of the switch.",
        (int, str),
    ),
    **LOGIN_KEYS,
    **TLS_KEYS,
}
LAMP_KEYS: Final = {
    "kind": Key("The make of the lamp's relay.", LAMP_KINDS, is_required=True),
    **PRESET_KEYS,
}
BARRIER_KEYS: Final = {
    "kind": Key("A preset, or a general kind.", (*RELAY_KINDS, HTTP, MQTT), is_required=True),
    "input": Key(
        "Confirms that the relay is wired to an input that only opens. A second pulse would stop "
        "or close a barrier on a step-by-step input.",
        ("open-only",),
        is_required=True,
    ),
    "pulse_ms": Key(f"How long the relay stays closed. Default: {PULSE_MS}.", range(100, 10_001)),
}
HTTP_KEYS: Final = {
    "url": Key("It begins with `http://` or `https://`.", is_required=True),
    "method": Key("Default: POST with a body, otherwise GET.", ("GET", "POST", "PUT", "PATCH")),
    "headers": Key("Names and values.", (dict,)),
    "body": Key("Its default type is JSON or XML if it begins like one, otherwise a form."),
    "status": Key("The status that confirms. Default: any from 200 to 299.", range(200, 400)),
    "expect": Key("A text that the first 16 KiB of a confirming response contain."),
    "check": Key("The path of a GET that switches nothing. Without it, a read only connects."),
    "user": Key("The user for basic or digest authentication."),
    PASSWORD: LOGIN_KEYS[PASSWORD],
    **TRUST_KEYS,
}
MESSAGE_KEYS: Final = {
    "topic": Key("The topic of the command, at the broker of `[mqtt]`.", is_required=True),
    "payload": Key("The command.", is_required=True),
}

_URL: Final = re.compile(r"(https?)://([^/?#@]+)([/?][^#]*)?", re.IGNORECASE | re.ASCII)
_HEADER: Final = re.compile(r"(?!(connection|content-length|transfer-encoding)$)[a-z0-9_.-]+")


def barrier_of(table: object, where: str) -> Relay:
    """The relay in the key ``barrier`` of a gate. Raises UsageError."""
    match table:
        case {"kind": "http"}:
            given = CheckedTable(table, BARRIER_KEYS | HTTP_KEYS, where)
            relay = _http_relay(given)
        case {"kind": "mqtt"}:
            given = CheckedTable(table, BARRIER_KEYS | MESSAGE_KEYS, where)
            relay = _mqtt_relay(given)
        case _:
            return preset_relay(CheckedTable(table, BARRIER_KEYS | PRESET_KEYS, where))
    if "pulse_ms" in given.values and not (relay.uses("ms") or relay.uses("s")):
        hint = "write {ms} or {s} where the command has its length, or set the length in the device"
        raise given.invalid("pulse_ms", hint)
    return relay


def preset_relay(given: CheckedTable) -> Relay:
    """A relay of one of the `RELAY_KINDS`. Raises UsageError."""
    kind = given.text("kind")
    preset = RELAY_KINDS[kind]
    relay: int | str = given.number("relay", preset.first_relay or 0)
    if preset.first_relay is None:
        relay = given.text("relay")
        if not (relay and relay.isprintable()):
            raise given.invalid("relay", 'give the name of the switch, as "Barrier"')
    else:
        numbers = Key("", range(preset.first_relay, preset.last_relay + 1))
        if not numbers.accepts(given.values.get("relay", relay)):
            raise given.invalid(
                "relay", f"give its number; {kind} counts from {preset.first_relay}"
            )
    if preset.user is None and (given.text("user") or given.text(PASSWORD) or has_tls(given)):
        raise UsageError(f"{given.where}: {kind} has no user, no password and no TLS", "omit them")
    if preset.has_fixed_pulse and "pulse_ms" in given.values:
        raise given.invalid("pulse_ms", f"{kind} takes no length: set it in the device")
    port = HTTPS_PORT if has_tls(given) else preset.port
    fields = endpoint_fields(given, kind, "host", port, preset.user or "")
    return Relay(**fields, relay=relay, pulse_ms=given.number("pulse_ms", PULSE_MS))


def _http_relay(given: CheckedTable) -> Relay:
    url = _URL.fullmatch(given.text("url"))
    if url is None or not url[0].isprintable():
        hint = 'write it as "http://10.0.0.21/open", without #; user and password have their keys'
        raise given.invalid("url", hint)
    scheme, address, path = url.groups(default="")
    is_https = scheme.lower() == "https"
    if has_tls(given) and not is_https:
        raise given.invalid("url", "ca, fingerprint and verify need https://")
    port = HTTPS_PORT if is_https else HTTP_PORT
    fields = endpoint_fields(given, HTTP, "url", port, address=address)
    fields["tls"] = is_https
    target = "/" + path.removeprefix("/")
    body = given.text("body")
    check = given.text("check")
    if check and (check == target or not check.startswith("/")):
        raise given.invalid("check", 'give a path that switches nothing, as "/status"')
    headers = _headers(given)
    command = HttpCommand(
        pulse=HttpRequest(given.text("method", "POST" if body else "GET"), target, body, headers),
        status=given.number("status"),
        pulsed=re.escape(given.text("expect")),
        read=HttpRequest("GET", check, "", headers) if check else None,
    )
    return Relay(**fields, http=command, pulse_ms=given.number("pulse_ms", PULSE_MS))


def _headers(given: CheckedTable) -> tuple[tuple[str, str], ...]:
    headers = given.values.get("headers", {})
    assert isinstance(headers, dict)
    for name, value in headers.items():
        if not (name.isascii() and _HEADER.fullmatch(name.lower())):
            raise given.invalid(
                "headers", "give plain names, and none for the length or connection"
            )
        if not (isinstance(value, str) and value.isprintable()):
            raise given.invalid(f"headers.{name[:40]}", "give a string on one line")
    return tuple(headers.items())


def _mqtt_relay(given: CheckedTable) -> Relay:
    topic, payload = given.text("topic"), given.text("payload")
    if not (topic.isprintable() and re.fullmatch(r"(?!\$)[^+#]{1,200}", topic)):
        raise given.invalid("topic", 'give a topic without wildcards, as "zigbee2mqtt/gate/set"')
    if "{password}" in payload:
        raise given.invalid("payload", "only the kind http has {password}")
    pulse_ms = given.number("pulse_ms", PULSE_MS)
    return Relay(
        name=given.where,
        kind=MQTT,
        host="",
        port=0,
        topic=topic,
        payload=payload,
        pulse_ms=pulse_ms,
    )
