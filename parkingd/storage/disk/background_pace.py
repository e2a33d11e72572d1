"""Throttles the work for which no client waits, such as counting journal lines.

Counting a line costs more than importing it, and competes with the event loop for the GIL. So
background work yields to a burst of new lines, and a long job rests between its transactions.
Times are monotonic seconds, except for processor time (``cpu_s``).
"""

from __future__ import annotations

from typing import Final

LINE_S: Final = 0.005
"""Each new line extends the burst by this time, so 200 lines a second sustain it."""
BURST_S_MAX: Final = 1.0
"""A burst ends at most this long after its last line."""
BURST_STEP_S: Final = 0.25
"""During a burst, background work takes one step at this interval."""

LONG_JOB_S: Final = 0.25
"""A job is long after this much processor time. A page of copied lines takes less."""
REST_FACTOR: Final = 3
"""Long jobs rest this many times as long as they work, so they use a quarter of a core."""


def is_long(job_cpu_s: float) -> bool:
    """Whether a job that has taken this much processor time is throttled."""
    return job_cpu_s >= LONG_JOB_S


class BackgroundPace:
    """The pace of one store. Only the writer thread uses it."""

    def __init__(self) -> None:
        self._burst_until_s = self._worked_s = self._rest_until_s = 0.0

    def on_lines(self, count: int, now_s: float) -> None:
        """Record that this many journal lines were committed."""
        until_s = max(self._burst_until_s, now_s) + count * LINE_S
        self._burst_until_s = min(until_s, now_s + BURST_S_MAX)

    def on_work(self, cpu_s: float, job_cpu_s: float, now_s: float) -> None:
        """Record one transaction of a job that had taken ``job_cpu_s`` before it."""
        self._worked_s = now_s
        if is_long(job_cpu_s):
            self._rest_until_s = now_s + REST_FACTOR * cpu_s

    def is_burst(self, now_s: float) -> bool:
        """Whether a job must end its transaction after one step."""
        return now_s < self._burst_until_s

    def wait_s(self, job_cpu_s: float, now_s: float) -> float:
        """How long a job that has taken ``job_cpu_s`` must still wait."""
        until_s = min(self._burst_until_s, self._worked_s + BURST_STEP_S)
        if is_long(job_cpu_s):
            until_s = max(until_s, self._rest_until_s)
        return max(0.0, until_s - now_s)
