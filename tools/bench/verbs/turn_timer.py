"""Runs a module, and records the longest turn of its event loop.

    python turn_timer.py FILE -m MODULE ARGUMENT...

A turn is measured in processor time of the loop's thread, so other work on the machine does not
lengthen it. Neither does a wait for the interpreter's lock or for the disk.
"""

import asyncio
import mmap
import runpy
import sys
import time
from pathlib import Path


def shared_number(file: Path) -> memoryview[float]:
    """The file as one number, which all processes that map it can read and write."""
    with file.open("a+b") as stream:
        stream.truncate(8)
        return memoryview(mmap.mmap(stream.fileno(), 8)).cast("d")


def main() -> None:
    """Run the module of the command line."""
    _, file, _, module, *arguments = sys.argv
    longest_s = shared_number(Path(file))
    run_once = asyncio.BaseEventLoop._run_once  # type: ignore[attr-defined]

    def timed_turn(loop: asyncio.BaseEventLoop) -> None:
        began_s = time.thread_time()
        run_once(loop)
        longest_s[0] = max(longest_s[0], time.thread_time() - began_s)

    asyncio.BaseEventLoop._run_once = timed_turn  # type: ignore[attr-defined]
    sys.argv[1:] = arguments
    runpy.run_module(module, run_name="__main__", alter_sys=True)


if __name__ == "__main__":
    main()
