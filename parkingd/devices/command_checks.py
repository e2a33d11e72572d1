"""Finds the mistakes in the command of a general relay that a valid table can still have."""

import re
from collections.abc import Iterator
from typing import Final

from parkingd.core.lot.device_tables import place_of_camera
from parkingd.core.lot.devices import Devices, Relay
from parkingd.core.lot.endpoint_tables import PASSWORD
from parkingd.core.remarks import Coded
from parkingd.devices.mqtt.topics import matches
from parkingd.errors import UsageError

_SECRET: Final = re.compile(
    r"(authorization|cookie|token|secret|\bpass|passw(?:or)?d|pwd|(?:api|auth)[-_]?key)"
    r"""["']?\s*[:=>](?![^&,<]*\{password\})|/api/(webhook)/(?!\{password\})""",
    re.IGNORECASE,
)
"""Matches a name that usually has a secret as its value, unless that value is the placeholder
``{password}``."""
_TOGGLE: Final = re.compile(r"(?<![a-z_])toggle\b", re.IGNORECASE)


def check_command(relay: Relay, devices: Devices) -> Iterator[str]:
    """Check the command of a relay. Raises UsageError for an error, and yields a warning for a
    probable mistake. A preset always passes."""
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
