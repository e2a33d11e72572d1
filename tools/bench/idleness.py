"""Waits until a daemon has finished its background work."""

import time
from typing import Final

from tools.bench.figures import BenchError
from tools.bench.processes import processor_s

BACKGROUND_S: Final = 3_600.0
"""The longest time for counting and indexing a large journal, which get a quarter of a core."""
SETTLED_S: Final = 2.0
"""The time without work after which a node has no background work left: that rests at most 1 s."""
IDLE_SHARE: Final = 0.05
"""A node that uses less of a core is idle."""


def wait_until_idle(pid: int, quiet_s: float = SETTLED_S) -> float:
    """Wait until the process has been idle for this long. Returns its processor time before."""
    until_s = time.monotonic() + BACKGROUND_S
    while time.monotonic() < until_s:
        before_s = processor_s(pid)
        time.sleep(quiet_s)
        if processor_s(pid) - before_s < IDLE_SHARE * quiet_s:
            return before_s
    raise BenchError("the daemon does not become idle")
