"""The clocks of this machine, read in one place."""

from __future__ import annotations

import time
from pathlib import Path
from typing import Final

from parkingd.core.time.ids import Now

_CLOCK: Final = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)
"""A clock that goes on while the machine is suspended, if the system has one. A node that was
suspended has to notice that its gates may belong to another node by now."""


_BOOT_ID: Final = Path("/proc/sys/kernel/random/boot_id")


def read_now() -> Now:
    """Both clocks, in milliseconds."""
    return tuple.__new__(Now, (boot_ms(), wall_ms()))


def boot_ms() -> int:
    """Milliseconds of a clock that never goes back and that all processes of this machine share."""
    return time.clock_gettime_ns(_CLOCK) // 1_000_000


def boot_id() -> str:
    """Which run of this machine this is; empty if the system does not say."""
    try:
        return _BOOT_ID.read_text("ascii").strip()
    except (OSError, ValueError):
        return ""


def wall_ms() -> int:
    """Milliseconds since 1970."""
    return time.time_ns() // 1_000_000
