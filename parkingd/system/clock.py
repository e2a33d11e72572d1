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


def is_clock_set(root: Path = Path("/")) -> bool | None:
    """Whether systemd-timesyncd has set the wall clock. None if that service does not run, or if
    the time comes from a hardware clock. The kernel's own flag is not used, because the sandbox of
    the service forbids ``adjtimex``."""
    state = root / "run/systemd/timesync"
    if not os.path.isdir(state):
        return None
    if os.path.exists(state / "synchronized"):
        return True
    for hardware in root.glob("sys/class/rtc/*/since_epoch"):
        with suppress(OSError, ValueError):
            if abs(int(hardware.read_text("ascii")) - time.time()) < _LOCAL_OFFSET_S_MAX:
                return None
    return False


def wall_ms() -> int:
    """The wall time in milliseconds since the Unix epoch."""
    return time.time_ns() // 1_000_000
