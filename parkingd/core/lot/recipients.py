"""The recipients of notifications. Each is one text (`chunked_registers`), in JSON, under
``notify.NAME``.

Its URL is stored and sealed like the password of a device.
"""

import json
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Final

from parkingd.core.lot.devices import Recipient

NOTIFY: Final = "notify."
NOTIFIED: Final = "N"
"""The key prefix of the registers that record notifications: see `alarm_registers`."""
HEARTBEAT: Final = "heartbeat"
"""The kind of a recipient that gets a periodic HTTP request, and no messages."""
RECIPIENTS_MAX: Final = 12
URL_LENGTH_MAX: Final = 2_000

_FIELDS: Final = {
    "kind": str,
    "secret": str,
    "warnings": bool,
    "blocked": bool,
    "marked": str,
    "waiting": bool,
}
_ADDED_FIELDS: Final = {"waiting": False}
"""The values of the fields that an earlier version has not stored."""


def stored_form(recipient: Recipient) -> str:
    """The JSON text in which a recipient is stored."""
    return json.dumps({key: getattr(recipient, key) for key in _FIELDS})


def recipients_in(texts: Mapping[str, str]) -> Iterator[Recipient]:
    """The valid recipients among the texts of a lot."""
    for name in (it for it in texts if it.startswith(NOTIFY)):
        with suppress(ValueError, TypeError, KeyError, RecursionError):
            table = _ADDED_FIELDS | json.loads(texts[name])
            fields = {key: type_(table[key]) for key, type_ in _FIELDS.items()}
            yield Recipient(name=name.removeprefix(NOTIFY), **fields)
