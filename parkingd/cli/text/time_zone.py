"""Detects a ``TZ`` that the C library cannot load, and silently replaces with UTC."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from typing import Final

ZONE_FOLDERS: Final = ("/usr/share/zoneinfo", "/share/zoneinfo", "/etc/zoneinfo")
"""Where glibc and musl look for zone files, unless ``TZDIR`` is set."""

_NEEDS_NO_FILE: Final = r"(Etc/)?(UTC|GMT)$|(<[^>]+>|[A-Za-z]{3,})[+-]?[0-9]"
"""UTC itself, or a POSIX rule such as ``CET-1CEST``."""


def unknown_zone(environ: Mapping[str, str]) -> str | None:
    """The zone that ``TZ`` names, if this machine has no file for it."""
    zone = environ.get("TZ", "").removeprefix(":")
    if not zone or re.match(_NEEDS_NO_FILE, zone):
        return None
    folders = (environ["TZDIR"],) if environ.get("TZDIR") else ZONE_FOLDERS
    return None if any(os.path.isfile(os.path.join(it, zone)) for it in folders) else zone
