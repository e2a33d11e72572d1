"""The message from which Home Assistant creates a device with the sensors of a lot.

Every node has an availability topic of its own, and one that is online is enough. With a shared
topic, the will of one dead node would make the sensors unavailable.

Source: home-assistant.io/integrations/mqtt, "Device discovery payload".
"""

import hashlib
import re
from collections.abc import Iterable

from parkingd import __version__
from parkingd.core.lot.devices import Broker
from parkingd.devices.mqtt.topics import Topics
from parkingd.formats.documents.document_values import Document


def discovery_message(
    broker: Broker, topics: Topics, nodes: Iterable[str], gates: Iterable[int], *, had_plates: bool
) -> tuple[str, Document]:
    """The topic and the content of the discovery message. ``had_plates``: sensors for plates may
    still exist."""
    name = topics.prefix.replace("/", " ")
    unique = hashlib.blake2b(topics.prefix.encode(), digest_size=4).hexdigest()
    device = f"{re.sub(r'[^A-Za-z0-9]', '_', name)}_{unique}"
    count = {"state_class": "measurement"}
    components = {
        "free": _sensor("Free spaces", topics.free_on_signs) | count,
        "inside": _sensor("Cars inside", topics.lot, "inside") | count,
        "spaces": _sensor("Spaces", topics.lot, "spaces") | count,
        "state": _sensor("State", topics.lot, "state"),
        "admit": _sensor("Admits", topics.lot, "admit"),
        "verdict": _sensor_with_attributes("Verdict", topics.verdict, "state"),
    }
    removed = {}
    for gate in gates:
        components[f"gate_{gate}"] = _sensor(f"Gate {gate}", f"{topics.gates}{gate}", "state")
        components[f"mode_{gate}"] = _sensor_with_attributes(
            f"Gate {gate} mode", f"{topics.gates}{gate}", "mode"
        )
        components[f"decision_{gate}"] = _sensor_with_attributes(
            f"Gate {gate} last decision", f"{topics.last_decision}{gate}", "type"
        )
        if broker.plates:
            components[f"plate_{gate}"] = _sensor(
                f"Gate {gate} last plate", f"{topics.last_plate}{gate}", "plate"
            )
        elif had_plates:  # Home Assistant keeps a sensor that is only left out.
            removed[f"plate_{gate}"] = {"platform": "sensor"}
    return f"{broker.discovery}/device/{device}/config", {
        "device": {"identifiers": [device], "name": name},
        "origin": {"name": "parkingd", "sw_version": __version__},
        "availability": [{"topic": topics.nodes + node} for node in sorted(nodes)],
        "availability_mode": "any",
        "components": removed
        | {key: each | {"unique_id": f"{device}_{key}"} for key, each in components.items()},
    }


def _sensor_with_attributes(name: str, topic: str, field: str) -> Document:
    return _sensor(name, topic, field) | {"json_attributes_topic": topic}


def _sensor(name: str, topic: str, field: str = "") -> Document:
    template = f"{{{{ value_json.{field} }}}}" if field else "{{ value }}"
    return {"platform": "sensor", "name": name, "state_topic": topic, "value_template": template}
