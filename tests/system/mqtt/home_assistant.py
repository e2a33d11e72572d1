"""Runs Home Assistant with only its MQTT integration: ``home_assistant.py FOLDER PORT``.

It needs an environment of its own, and keeps the states of its sensors in ``FOLDER/states.json``.
"""

import asyncio
import json
import sys
from pathlib import Path

from homeassistant import auth, bootstrap, config_entries, core, loader
from homeassistant.setup import async_setup_component


async def main(folder: Path, port: int) -> None:
    (folder / "configuration.yaml").touch()
    hass = core.HomeAssistant(str(folder))
    hass.config.skip_pip = True
    loader.async_setup(hass)
    hass.config_entries = config_entries.ConfigEntries(hass, {})
    await bootstrap.async_load_base_functionality(hass)
    hass.auth = await auth.auth_manager_from_config(hass, [], [])
    await async_setup_component(hass, "homeassistant", {})
    entry = config_entries.ConfigEntry(
        domain="mqtt",
        title="test",
        data={"broker": "127.0.0.1", "port": port, "protocol": "5"},
        options={},
        source="user",
        version=2,
        minor_version=1,
        unique_id=None,
        discovery_keys={},
        subentries_data=None,
    )
    await hass.config_entries.async_add(entry)
    await hass.async_start()
    while True:
        states = {it.entity_id: it.state for it in hass.states.async_all("sensor")}
        (folder / "next.json").write_text(json.dumps(states))
        (folder / "next.json").replace(folder / "states.json")
        await asyncio.sleep(0.1)


asyncio.run(main(Path(sys.argv[1]), int(sys.argv[2])))
