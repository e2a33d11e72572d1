"""The clocks of this machine, read in one place."""

import os
import time
from contextlib import suppress
from pathlib import Path
from typing import Final

from parkingd.core.time.ids import Now

_CLOCK: Final = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)
"""A clock that keeps running while the machine is suspended, if the system has one. A node that was
suspended must notice that its gates may have been reassigned."""

_HARDWARE_ERROR_S_MAX: Final = 10
"""How far a hardware clock may be from the wall clock that it has just set."""

_DRIFT_MAX: Final = 100e-6
"""How fast the two may drift apart afterwards: each crystal is within 50 ppm."""

_TIMESYNCD: Final = "run/systemd/timesync"
"""This directory exists while systemd-timesyncd runs."""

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
    except OSError, ValueError:
        return ""


def is_synchronized(root: Path = Path("/")) -> bool:
    """Whether systemd-timesyncd runs and has reached a time server. The kernel's own flag is not
    used, because the sandbox of the service forbids ``adjtimex``."""
    return os.path.exists(root / _TIMESYNCD / "synchronized")


def is_clock_set(root: Path = Path("/")) -> bool | None:
    """Whether systemd-timesyncd has set the wall clock. None if that service does not run, or if
    the time comes from a hardware clock."""
    if is_synchronized(root):
        return True
    if not os.path.isdir(root / _TIMESYNCD) or _has_hardware_time(root):
        return None
    return False


def _has_hardware_time(root: Path) -> bool:
    """Whether the wall clock shows the time of a hardware clock, which keeps UTC or local time.

    The attribute ``hctosys`` does not tell: it stays 1 when the time service overrides a clock that
    has lost the time, and 0 when ``hwclock`` sets the wall clock.
    """
    error_s_max = _HARDWARE_ERROR_S_MAX + _DRIFT_MAX * boot_ms() / 1_000
    for hardware in root.glob("sys/class/rtc/*/since_epoch"):
        with suppress(OSError, ValueError):
            ahead_s = int(hardware.read_text("ascii")) - time.time()
            if min(abs(ahead_s), abs(ahead_s - time.localtime().tm_gmtoff)) <= error_s_max:
                return True
    return False


def wall_ms() -> int:
    """The wall time in milliseconds since the Unix epoch."""
    return time.time_ns() // 1_000_000
