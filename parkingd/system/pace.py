"""The one rule for work that no car asks for (docs/internals/architecture.md#background-work).

1. The work runs in steps. A step ends after `STEP_S`, which is measured on the clock. So a slow
   processor, a CPU quota and a slow disk all make the step do less.
2. A step writes at most `STEP_BYTES` to a file, and then syncs that file.
3. After a step, the work rests `REST_FACTOR` times as long as the step took. Work that is *urgent*
   does not rest: a client waits for its result, or decisions need it.
"""

import time
from typing import Final

STEP_S: Final = 0.01
"""A camera's request needs about ten turns of the event loop, and each may wait for one step. With
its last unit and its effects, a step holds the loop for less than twice this time."""

STEP_BYTES: Final = 256 * 1024
"""A commit may wait for the sync of one step: 50 ms on a card that writes 5 MB/s."""

REST_FACTOR: Final = 3
"""With this factor, the work takes a quarter of a core or of a disk."""

REST_S_MAX: Final = 1.0
"""The longest rest. A step takes longer than a third of this only if the machine has stalled."""


class Pace:
    """The steps and rests of the work on one thread."""

    def __init__(self) -> None:
        self._began_s = self._rest_until_s = 0.0

    def begin_step(self) -> None:
        """Start the time of a step."""
        self._began_s = time.monotonic()

    @property
    def has_time(self) -> bool:
        """Whether the step may go on."""
        return time.monotonic() - self._began_s < STEP_S

    def end_step(self, *, is_urgent: bool = False) -> None:
        """Start the rest that the step has earned."""
        if not is_urgent:
            now_s = time.monotonic()
            self._rest_until_s = now_s + min(REST_FACTOR * (now_s - self._began_s), REST_S_MAX)

    @property
    def wait_s(self) -> float:
        """The remaining time of the rest."""
        return max(0.0, self._rest_until_s - time.monotonic())

    def sleep_between_steps(self, *, is_urgent: bool = False) -> None:
        """End a step, sleep through its rest, and begin the next. For work that has a thread of its
        own."""
        self.end_step(is_urgent=is_urgent)
        time.sleep(self.wait_s)
        self.begin_step()
