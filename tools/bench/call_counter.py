"""``python call_counter.py FOLDER -m MODULE ...`` runs a module and counts its function calls.

Calls of Python functions and of built-in functions count, in all threads. The count is kept in a
memory-mapped file, so reading it does not disturb the process. Any release can run under this
script, because it imports only the standard library.
"""

from __future__ import annotations

import mmap
import os
import runpy
import sys
import threading
from pathlib import Path


def calls_of(folder: Path, pid: int) -> int:
    """The calls of this process so far."""
    return int.from_bytes((folder / str(pid)).read_bytes(), sys.byteorder)


def main() -> None:
    """Run the module with the remaining arguments."""
    _, folder, _, *sys.argv = sys.argv
    with Path(folder, str(os.getpid())).open("w+b") as file:
        file.truncate(8)
        counter = memoryview(mmap.mmap(file.fileno(), 0)).cast("Q")

    def count(_frame: object, event: str, _argument: object) -> None:
        if event in {"call", "c_call"}:
            counter[0] += 1

    threading.setprofile(count)
    sys.setprofile(count)
    runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)


if __name__ == "__main__":
    main()
