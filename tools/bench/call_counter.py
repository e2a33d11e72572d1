"""``python call_counter.py FOLDER -m MODULE ...`` runs a module and counts its function calls.

Calls of Python functions and of built-in functions count, in all threads. The count is kept in a
memory-mapped file, so reading it does not disturb the process. Any release can run under this
script, because it imports nothing else of the working tree.

Two costs would make a count unrepeatable, and are left out:

- The event loop's own calls. The kernel's scheduler decides how many inputs share an iteration.
- The routine comparison of journals, and the periodic check of the database, which are postponed.
  Their cost depends on the time of day, and on which car is in flight.
"""

import mmap
import os
import runpy
import selectors
import sys
import threading
from asyncio import base_events, events, selector_events
from importlib import import_module
from pathlib import Path
from types import FrameType
from typing import Final

EVENT_LOOP: Final = frozenset(
    it.__file__ for it in (base_events, events, selector_events, selectors)
)


def calls_of(folder: Path, pid: int) -> int:
    """The calls of this process so far."""
    return int.from_bytes((folder / str(pid)).read_bytes(), sys.byteorder)


def _postpone_periodic_work() -> None:
    vars(import_module("parkingd.storage.maintenance"))["CHECK_PAUSE_S_MIN"] *= 1_000
    vars(import_module("parkingd.protocol.history.journal_sync.pull"))["ROUND_MS"] *= 1_000


def main() -> None:
    """Run the module with the remaining arguments."""
    _, folder, _, *sys.argv = sys.argv
    with Path(folder, str(os.getpid())).open("w+b") as file:
        file.truncate(8)
        counter = memoryview(mmap.mmap(file.fileno(), 0)).cast("Q")

    def count(frame: FrameType, event: str, _argument: object) -> None:
        if event in {"call", "c_call"} and frame.f_code.co_filename not in EVENT_LOOP:
            counter[0] += 1

    _postpone_periodic_work()
    import_module("parkingd.daemon.daemon")  # Counting would make this several times slower.
    threading.setprofile(count)
    sys.setprofile(count)
    runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)


if __name__ == "__main__":
    main()
