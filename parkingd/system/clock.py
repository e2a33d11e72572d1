"""The clocks of this machine, read in one place."""

from __future__ import annotations

import os
import time
from contextlib import suppress
from pathlib import Path
from typing import Final

from parkingd.core.time.ids import Now

_CLOCK: Final = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)
"""A clock that keeps running while the machine is suspended, if the system has one. A node that was
suspended must notice that its gates may have been reassigned."""


_LOCAL_OFFSET_S_MAX: Final = 86_400
"""A hardware clock may keep local time. One that has lost its power is years behind."""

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


def is_clock_unset(root: Path = Path("/")) -> bool:
    """Whether the wall clock is known to run from a saved time: systemd-timesyncd has reached no
    time server yet, and no hardware clock shows about the same time. The kernel's own flag is not
    used, because the service's sandbox forbids ``adjtimex``."""
    state = root / "run/systemd/timesync"
    if not os.path.isdir(state) or os.path.exists(state / "synchronized"):
        return False
    for hardware in root.glob("sys/class/rtc/*/since_epoch"):
        with suppress(OSError, ValueError):
            if abs(int(hardware.read_text("ascii")) - time.time()) < _LOCAL_OFFSET_S_MAX:
                return False
    return True


def wall_ms() -> int:
    """The wall time in milliseconds since the Unix epoch."""
    return time.time_ns() // 1_000_000
