"""Tells the service manager that a long start is making progress.

Loading a large record blocks the event loop, on a small machine for longer than any fixed timeout.
A thread therefore extends the timeout for as long as the process uses the processor. A start that
hangs, for example on a dead disk, uses none and still times out.
"""

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from parkingd.system.sdnotify import ServiceManager

LOADING: Final = "loading the record"
"""The status of the service meanwhile."""

LOOK_S: Final = 2.0
EXTENSION_S: Final = 60.0
"""A start fails after this time without progress."""
PROGRESS_S_MIN: Final = 0.002
"""Less processor time between two looks is no progress."""


@contextmanager
def reporting_progress(manager: ServiceManager) -> Iterator[None]:
    """Extend the start timeout while the block makes progress."""
    ended = threading.Event()

    def report() -> None:
        used_s = _used_by_others_s()
        while not ended.wait(LOOK_S):
            before_s, used_s = used_s, _used_by_others_s()
            if used_s - before_s >= PROGRESS_S_MIN:
                manager.waiting(LOADING, for_s=EXTENSION_S)

    thread = threading.Thread(target=report, name="start-progress", daemon=True)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


def _used_by_others_s() -> float:
    """The processor time of all threads except the calling one."""
    return time.process_time() - time.thread_time()
