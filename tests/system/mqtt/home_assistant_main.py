"""Runs Home Assistant: ``home_assistant_main.py FOLDER BROKER_PORT HTTP_PORT``.

It needs an environment of its own. It has MQTT, the REST API and the scripts of
``FOLDER/scripts.yaml``. When it has started, it prints a long-lived token of a user who is not an
administrator.
"""

import asyncio
import sys
from datetime import timedelta
from pathlib import Path

from homeassistant import auth, bootstrap, config_entries, core, loader
from homeassistant.components import network
from homeassistant.components.http import config as http_config
from homeassistant.setup import async_setup_component
from homeassistant.util.yaml import load_yaml


async def main(folder: Path, port: int, http_port: int) -> None:
    network.util.async_get_source_ip = lambda _: "127.0.0.1"  # It would look up a public route.
    (folder / "configuration.yaml").touch()
    hass = core.HomeAssistant(str(folder))
    hass.config.skip_pip = True
    loader.async_setup(hass)
    hass.config_entries = config_entries.ConfigEntries(hass, {})
    await bootstrap.async_load_base_functionality(hass)
    hass.auth = await auth.auth_manager_from_config(hass, [], [])
    http = await http_config.async_get_and_load_store(hass)
    http.stable.update(server_host=["127.0.0.1"], server_port=http_port)
    config = {"script": load_yaml(folder / "scripts.yaml")}
    for component in ("homeassistant", "api", "script"):
        assert await async_setup_component(hass, component, config), component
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
    await hass.async_block_till_done()
    await hass.auth.async_create_user("owner")
    user = await hass.auth.async_create_user("parkingd", group_ids=["system-users"])
    grant = await hass.auth.async_create_refresh_token(
        user,
        client_name="parkingd",
        token_type="long_lived_access_token",
        access_token_expiration=timedelta(days=1),
    )
    sys.stdout.write(hass.auth.async_create_access_token(grant) + "\n")
    sys.stdout.flush()
    await asyncio.Event().wait()


asyncio.run(main(Path(sys.argv[1]), *map(int, sys.argv[2:])))
