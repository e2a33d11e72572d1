"""Conventions for all clients of a daemon: request ids, timeouts, and the names of conditions and
settings.

`parkingd-ctl` and the Python interface share this module, so it has no slow imports.
"""

import os
import re
from collections.abc import Mapping
from typing import Final

from parkingd.carpark.api.conditions import COUNTED, FLAGS
from parkingd.core.lot.registers import NO_LIMIT
from parkingd.errors import UsageError

TIMEOUT_S: Final = 5.0
TIMEOUT_S_MAX: Final = 86_400.0
LONGER_TIMEOUTS_S: Final[Mapping[str, float]] = {
    "wait": 30.0,
    "leave": 15.0,
    **dict.fromkeys(("notify", "notify_add", "notify_test"), 30.0),
    **dict.fromkeys(("devices", "device_check"), 15.0),
    **dict.fromkeys(("forget", "forget_plate"), 20.0),
    "backup": 60.0,
    "report": 30.0,
    "group_report": 120.0,
}
"""The default timeouts of the slow commands. A leaving node waits up to 8 s for its peers, and a
backup depends on the disk. After an upgrade or a large import, the first report waits until the
cars are counted. A relay may take 5 s to answer its check. An erasure scans the whole journal, and
the office's page waits 20 s for it."""

REQUEST_ID_DIGITS: Final = 32
_REQUEST_ID: Final = re.compile(rf"[0-9a-fA-F]{{{REQUEST_ID_DIGITS}}}")
_UUID: Final = re.compile(r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}")

CONDITION_FORMS: Final = "members=N, gates=N, inside=N, members>=N, balanced, past, synced or ready"

THRESHOLDS: Final = ("almost-full", "full")
"""The lot settings with hysteresis: one percentage sets the state, a lower one clears it."""

_CONDITION: Final = re.compile(r"(?P<key>[a-z]+)(?:(?P<relation>>=|=)(?P<value>[0-9]{1,9}))?")


def may_have(verb: str) -> str:
    """Describes the possible effect of a request whose outcome is unknown."""
    return (
        "the car may have been admitted"
        if verb == "enter"
        else "the request may have been recorded"
    )


def request_id(given: str | None) -> bytes:
    """The request id as bytes; a random one if none was given. Raises UsageError."""
    if given is None:
        return os.urandom(REQUEST_ID_DIGITS // 2)
    digits = given.replace("-", "") if _UUID.fullmatch(given) else given
    if not _REQUEST_ID.fullmatch(digits):
        raise UsageError(
            f"{given!r} is not a request id",
            f"it has {REQUEST_ID_DIGITS} hexadecimal digits, or is a UUID",
        )
    return bytes.fromhex(digits)


def timeout_s(given: float | None, environ: Mapping[str, str], default: float = TIMEOUT_S) -> float:
    """The timeout: ``given``, else ``PARKINGD_TIMEOUT``, else ``default``. Raises UsageError."""
    chosen = given
    if chosen is None and environ.get("PARKINGD_TIMEOUT"):
        try:
            chosen = float(environ["PARKINGD_TIMEOUT"])
        except ValueError as error:
            raise UsageError(
                "PARKINGD_TIMEOUT is not a number of seconds",
                "set it to a number such as 5, or unset it",
            ) from error
    if chosen is None:
        return default
    if not 0 < chosen <= TIMEOUT_S_MAX:
        raise UsageError(
            f"{chosen:.15g} is not a valid timeout",
            f"more than 0 and at most {TIMEOUT_S_MAX:g} seconds",
        )
    return chosen


def condition_of(text: str) -> list[str | int | bool] | None:
    """Parse ``members=3``, ``inside>=1`` or ``synced`` to ``[key, value, at_least]``, else None."""
    found = _CONDITION.fullmatch(text.replace(" ", ""))
    if found is not None and found["key"] in COUNTED and found["relation"] is not None:
        return [found["key"], int(found["value"]), found["relation"] == ">="]
    if found is not None and found["key"] in FLAGS and found["relation"] is None:
        return [found["key"], 1, True]
    return None


def setting_of(
    what: str, value: int | str, group: str | None = None
) -> tuple[str, dict[str, int | str]]:
    """The verb and arguments that change a setting, given by its name in `set`. ``group``: the
    group whose spaces or limit are set. Raises UsageError if it is missing or does not apply."""
    if what == "limit":
        if group is None:
            raise UsageError("a limit needs a group", "name a group of known plates")
        return "set_limit", {"group": group} | ({} if value == NO_LIMIT else {"limit": value})
    if group is not None:
        if what != "spaces":
            raise UsageError(f"{what} is not a group setting", "a group has spaces and a limit")
        return "set_group_spaces", {"spaces": value, "group": group}
    name = what.replace("-", "_")
    return f"set_{name}", {"percent" if what in THRESHOLDS else name: value}
