"""The real Home Assistant judges the discovery message."""

from __future__ import annotations

import json
import os
import subprocess
from pathlib import Path

import pytest

from tests.support.harness import Cluster
from tests.support.polling import until
from tests.system.mqtt.broker import Mosquitto

PYTHON = os.environ.get("HOME_ASSISTANT_PYTHON", "")
SENSOR = "sensor.parkingd_default_"


@pytest.mark.skipif(not PYTHON, reason="HOME_ASSISTANT_PYTHON is not set")
@pytest.mark.timeout(300)
def test_the_sensors_stay_available_until_the_last_node_dies(
    cluster: Cluster, broker: Mosquitto, tmp_path: Path
) -> None:
    broker.start()
    states = tmp_path / "states.json"
    states.write_text("{}")

    def until_shown(**wanted: str) -> None:
        items = {SENSOR + name: state for name, state in wanted.items()}.items()
        until(lambda: items <= json.loads(states.read_text()).items(), states.read_text, 120)

    script = Path(__file__).with_name("home_assistant.py")
    with subprocess.Popen([PYTHON, "-I", script, tmp_path, str(broker.port)]) as judge:
        try:
            nodes = cluster.start_all("ann", "bob", "cid")
            nodes[0].read("set", "spaces", 50)
            broker.apply(nodes[0], 'discovery = "homeassistant"')
            until_shown(free_spaces="50", spaces="50", state="open", gate_1="served")
            for count in (1, 2):
                victim = next(it for it in nodes if it.name == broker.latest("publisher"))
                nodes.remove(victim)
                victim.end()
                broker.until_latest(f"nodes/{victim.name}", "offline")
                nodes[0].read("track", f"KA{count}{count}{count}", 1)
                until_shown(cars_inside=str(count))
            nodes[0].end()
            until_shown(free_spaces="unavailable", gate_1="unavailable")
        finally:
            judge.kill()
