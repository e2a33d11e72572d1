"""The reference of device tables, from their keys."""

from parkingd.core.lot import device_tables as tables
from parkingd.core.lot import relay_tables as relays

_TABLES = {
    "`[gates.N]`": tables.GATE_KEYS,
    "`barrier` of a gate": relays.BARRIER_KEYS,
    "Further keys of a preset": relays.PRESET_KEYS,
    "Further keys of the kind `http`": relays.HTTP_KEYS,
    "Further keys of the kind `mqtt`": relays.MESSAGE_KEYS,
    "`[mqtt]`": tables.MQTT_KEYS,
    "`[signs.NAME]`: a display": tables.DISPLAY_KEYS,
    "`[signs.NAME]`: a FULL lamp": relays.LAMP_KEYS,
}


def reference() -> str:
    lines = []
    for title, keys in _TABLES.items():
        lines += [f"### {title}", ""]
        shared = [
            name
            for name, key in keys.items()
            if keys is not relays.PRESET_KEYS and key == relays.PRESET_KEYS.get(name)
        ]
        for name, key in keys.items():
            if name not in shared:
                required = "; required" if key.is_required else ""
                lines.append(f"- `{name}` ({key.wanted}{required}): {key.about}")
        if shared:
            names = ", ".join(f"`{name}`" for name in shared)
            lines.append(f"- {names}: As for [a preset](#further-keys-of-a-preset).")
        lines.append("")
    lines += [
        "### Kinds of relays",
        "",
        "| kind | port | user | first relay |",
        "|---|---|---|---|",
    ]
    for name, kind in relays.RELAY_KINDS.items():
        first = "by name" if kind.first_relay is None else kind.first_relay
        lines.append(f"| `{name}` | {kind.port} | {kind.user or 'none'} | {first} |")
    return "\n".join(lines)
