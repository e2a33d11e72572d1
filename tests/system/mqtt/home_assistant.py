"""The real Home Assistant, with a button and a switch whose commands arrive at the broker."""

import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from parkingd.cli.demo.ports import free_port
from tests.support.http import fetch, json_headers
from tests.support.markdown import blocks
from tests.support.polling import until
from tests.system.mqtt.broker import Mosquitto
from tests.system.mqtt.recipes import PAGES, recipe

BUTTON, SWITCH, AVAILABILITY = (f"homeassistant/gate/{it}" for it in ("button", "switch", "online"))


class HomeAssistant(NamedTuple):
    """A client of its REST API."""

    port: int
    token: str
    process: subprocess.Popen

    def get(self, path: str) -> Any:
        response = fetch(f"127.0.0.1:{self.port}", f"/api/{path}", None, json_headers(self.token))
        return json.loads(response.checked().text)

    def until_states(self, prefix: str, **wanted: str | None) -> None:
        """Wait for the states of the entities with this prefix. None: there is no such entity."""

        def shown() -> dict[str, str | None]:
            states = {it["entity_id"]: it["state"] for it in self.get("states")}
            return {name: states.get(prefix + name) for name in wanted}

        until(lambda: shown() == wanted, lambda: f"{shown()} is {wanted}")

    def recipe(self, title: str) -> str:
        """The tables of a recipe, with this address and token."""
        return recipe(title, self.port).replace("TOKEN", self.token)


@contextmanager
def running(broker: Mosquitto) -> Iterator[HomeAssistant]:
    """It has the script of the page of recipes."""
    python = os.environ.get("HOME_ASSISTANT_PYTHON") or pytest.skip(
        "HOME_ASSISTANT_PYTHON is not set"
    )
    (script,) = blocks(PAGES / "home-assistant.md", "yaml")
    (broker.folder / "scripts.yaml").write_text(script)
    broker.publish(AVAILABILITY, "online", retain=True)
    for platform, topic in (("button", BUTTON), ("switch", SWITCH)):
        entity = {"name": "gate", "command_topic": topic, "availability_topic": AVAILABILITY}
        broker.publish(f"homeassistant/{platform}/gate/config", json.dumps(entity), retain=True)
    main, port = Path(__file__).with_name("home_assistant_main.py"), free_port()
    words = [python, "-I", main, broker.folder, str(broker.port), str(port)]
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as process:
        try:
            home = HomeAssistant(port, process.stdout.readline().strip(), process)
            assert home.token, "Home Assistant has not started"
            home.until_states("button.", gate="unknown")
            home.until_states("switch.", gate="unknown")
            yield home
        finally:
            process.kill()
