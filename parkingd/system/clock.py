"""The clocks of this machine, read in one place."""

from __future__ import annotations

import time
from pathlib import Path
from typing import Final

from parkingd.core.time.ids import Now

_CLOCK: Final = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)
"""A clock that keeps running while the machine is suspended, if the system has one. A node that was
suspended must notice that its gates may have been reassigned."""


_BOOT_ID: Final = Path("/proc/sys/kernel/random/boot_id")


def read_now() -> Now:
    """Read the monotonic clock and the wall clock, in milliseconds."""
    return Now(boot_ms(), wall_ms())


def boot_ms() -> int:
    """The monotonic time in milliseconds. All processes of this machine share this clock."""
    return time.clock_gettime_ns(_CLOCK) // 1_000_000


def boot_id() -> str:
    """The kernel's identifier of the current boot; empty if the system provides none."""
    try:
        return _BOOT_ID.read_text("ascii").strip()
    except (OSError, ValueError):
        return ""


def wall_ms() -> int:
    """The wall time in milliseconds since the Unix epoch."""
    return time.time_ns() // 1_000_000
