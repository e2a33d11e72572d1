"""Clocks that leap forward in several processes at once, and the launcher of a daemon on them.

A file holds an offset, which every process adds to its wall clock and to the clock since boot. The
two must leap together, because a node distrusts a wall clock that moves alone. To a daemon, a leap
is a suspension of all machines. The timers of its adapters keep the real monotonic clock, unless
the boot id is `WITH_TIMERS`.

    python -m tests.system.year.clock FILE BOOT_ID ARGUMENT...
"""

import mmap
import sys
import time
from pathlib import Path

from parkingd.core.time.ids import Now
from parkingd.system import clock

WITH_TIMERS = "with-timers"


class LeapingClock:
    """Replaces the clocks of this process."""

    def __init__(self, path: Path) -> None:
        self.path = path
        with path.open("a+b") as file:
            file.truncate(8)
            self._offset_ns = offset_ns = memoryview(mmap.mmap(file.fileno(), 8)).cast("q")
        self._real = time.time, time.time_ns, time.clock_gettime_ns, clock.read_now
        wall_ns, gettime_ns = time.time_ns, time.clock_gettime_ns

        def read_now() -> Now:
            offset = offset_ns[0]  # Read once, so that no leap falls between the two clocks.
            boot_ns = gettime_ns(time.CLOCK_BOOTTIME)
            return Now((boot_ns + offset) // 10**6, (wall_ns() + offset) // 10**6)

        time.time_ns = lambda: wall_ns() + offset_ns[0]
        time.time = lambda: time.time_ns() / 10**9
        time.clock_gettime_ns = lambda id_: gettime_ns(id_) + offset_ns[0]
        clock.read_now = read_now

    def close(self) -> None:
        """Restore the real clocks, also for modules that have imported a leaping one."""
        self._offset_ns[0] = 0
        time.time, time.time_ns, time.clock_gettime_ns, clock.read_now = self._real

    def leap_to(self, wall_ms: int, *, may_be_late: bool = False) -> None:
        """Move the clocks of all processes forward to this wall time."""
        ahead_ns = wall_ms * 10**6 - time.time_ns()
        assert ahead_ns > 0 or may_be_late, "the real time has overtaken the schedule"
        self._offset_ns[0] += max(0, ahead_ns)

    def command(self, boot_id: str) -> tuple[str, ...]:
        """The command of a daemon that runs on these clocks."""
        return sys.executable, "-m", __name__, str(self.path), boot_id


if __name__ == "__main__":
    LeapingClock(Path(sys.argv[1]))
    clock.boot_id = lambda: sys.argv[2]
    if sys.argv[2] == WITH_TIMERS:
        time.monotonic = lambda: time.clock_gettime_ns(time.CLOCK_MONOTONIC) / 10**9
    from parkingd.cli.parkingd import main

    sys.exit(main(sys.argv[3:]))
