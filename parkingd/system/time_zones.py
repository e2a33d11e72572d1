"""The time zone files of this machine, and the local time of this process.

The daemon and parkingd-ctl make the car park's zone their local time, with `use_zone`. The Python
client never does, because the process is not its own.
"""

import os
import re
import struct
from collections.abc import Mapping
from contextlib import suppress
from datetime import UTC, datetime, timedelta, tzinfo
from functools import cache
from io import BytesIO
from time import time_ns, tzset
from typing import Final
from zoneinfo import ZoneInfo

from parkingd.core.remarks import Coded
from parkingd.core.time.zones import (
    DAY_MS,
    ZONE_LENGTH_MAX,
    ZONE_NAME,
    offset_at,
    zone_name,
    zone_rule,
)
from parkingd.errors import UsageError

ZONE_FOLDERS: Final = ("/usr/share/zoneinfo", "/share/zoneinfo", "/etc/zoneinfo")
"""Where glibc and musl look for zone files, unless ``TZDIR`` is set."""

_NEEDS_NO_FILE: Final = r"(Etc/)?(UTC|GMT)$|(<[^>]+>|[A-Za-z]{3,})[+-]?[0-9]"
"""UTC itself, or a POSIX rule such as ``CET-1CEST``."""


_LOCAL_FILE: Final = "/etc/localtime"

_used = ""


def use_zone(zone: str) -> None:
    """Make this stored zone the local time; empty restores the machine's. `os.environ` is left
    as it is, so hooks and the programs of barriers keep the machine's zone."""
    global _used
    if zone != _used:
        _used = zone
        value = zone_rule(zone) or os.environ.get("TZ")
        if value is None:
            os.unsetenv("TZ")
        else:
            os.putenv("TZ", value)
        tzset()


def used_zone() -> str:
    """The stored zone that is the local time of this process; empty if the machine's zone is."""
    return _used


def machine_zone() -> tzinfo | None:
    """The time zone of this machine; None if this process already uses it as its local time."""
    return _loaded(*_local_zone(os.environ)) if _used else None


def is_ambiguous(moment: datetime) -> bool:
    """Whether this time lacks an offset, and means another instant on this machine than in the car
    park. A device or a script may have written it in either zone."""
    zone = machine_zone()
    if zone is None or moment.tzinfo is not None:
        return False
    try:
        return moment.replace(tzinfo=zone).timestamp() != moment.timestamp()
    except ValueError, OverflowError:  # An end of the calendar.
        return False


@cache
def _loaded(rule: str, path: str | None) -> tzinfo:
    try:
        if path is None:
            return zone_of_rule(rule)
        with open(path, "rb") as file:
            return ZoneInfo.from_file(file)
    except OSError, ValueError:
        return UTC  # As in the C library.


def zone_of_rule(rule: str) -> tzinfo:
    """A POSIX rule, read as a zone file without transitions (RFC 8536). Raises ValueError."""
    block = struct.pack(">5s31x2l7x", b"TZif2", 1, 1)
    return ZoneInfo.from_file(BytesIO(2 * block + f"\n{rule}\n".encode()))


def unknown_zone(environ: Mapping[str, str]) -> str | None:
    """The zone that ``TZ`` names, if this machine has no file for it. The C library silently
    replaces such a zone with UTC."""
    zone = environ.get("TZ", "").removeprefix(":")
    return None if not zone or re.match(_NEEDS_NO_FILE, zone) or _file_of(zone, environ) else zone


def stored_zone(zone: str, environ: Mapping[str, str]) -> str:
    """The zone as a lot stores it: see `core.time.zones`. ``zone`` is a name, a POSIX rule, or a
    stored zone; empty means local time. Raises UsageError."""
    zone = zone or _used
    if not zone:
        zone, path = _local_zone(environ)
    else:
        is_name = re.fullmatch(ZONE_NAME, zone, re.ASCII)
        path = (_file_of(zone, environ) or _file_of_old_name(zone, environ)) if is_name else None
        if path is None and _used and zone == zone_name(_used):
            return _used
    try:
        if zone.upper() in ("UTC", "ETC/UTC"):
            return "UTC UTC0"
        stored = zone if path is None else f"{zone} {_rule_in(path, zone)}".strip()
        offset_at(stored, 0)
    except OSError, ValueError:
        stored = ""
    if not 0 < len(stored) <= ZONE_LENGTH_MAX:
        hint = "give a name such as Europe/Berlin; the packages tzdata and tzdata-legacy have them"
        raise UsageError(
            Coded(
                f"this machine does not know the time zone {zone[:40]!r}",
                "unknown_zone",
                zone=zone[:40],
            ),
            hint,
        )
    return stored


def _local_zone(environ: Mapping[str, str]) -> tuple[str, str | None]:
    """The name, which may be empty, and the file of this machine's zone."""
    zone = environ.get("TZ", _LOCAL_FILE).removeprefix(":")
    if zone and not zone.startswith("/"):
        return zone, _file_of(zone, environ)
    if not os.path.isfile(zone):
        return "UTC", None
    _, is_named, name = os.path.realpath(zone).rpartition("zoneinfo/")
    return name if is_named else "", zone


def _file_of(zone: str, environ: Mapping[str, str]) -> str | None:
    folders = (environ["TZDIR"],) if environ.get("TZDIR") else ZONE_FOLDERS
    return next(filter(os.path.isfile, (os.path.join(it, zone) for it in folders)), None)


def _file_of_old_name(zone: str, environ: Mapping[str, str]) -> str | None:
    """The zone file for an outdated name, if there is one. Browsers report old names such as
    ``Asia/Calcutta``, whose files Debian 13 has moved to another package. The source text of the
    database still links them to the present names."""
    if (source := _file_of("tzdata.zi", environ)) is not None:
        with suppress(OSError), open(source, encoding="latin-1") as file:
            if link := re.search(rf"^L (\S+) {re.escape(zone)}$", file.read(), re.MULTILINE):
                return _file_of(link[1], environ)
    return None


def _rule_in(path: str, name: str) -> str:
    """The POSIX rule at the end of a zone file. Raises OSError, ValueError, or UsageError if the
    file lists changes in the next year that the rule lacks."""
    with open(path, "rb") as file:
        data = file.read()
    listed = ZoneInfo.from_file(BytesIO(data))
    rule = data.split(b"\n")[-2].decode()
    now_ms = time_ns() // 1_000_000
    for at_ms in range(now_ms, now_ms + 366 * DAY_MS, 7 * DAY_MS):
        offset = timedelta(milliseconds=offset_at(rule, at_ms).ms)
        if datetime.fromtimestamp(at_ms / 1_000, listed).utcoffset() != offset:
            raise UsageError(
                f"the clock changes of the time zone {name} follow no yearly rule",
                "give its current offset, such as Etc/GMT-1 for UTC+1, and again after each change",
            )
    return rule
