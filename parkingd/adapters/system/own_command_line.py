"""The command line of this process, as other users of the machine see it with `ps`."""

from __future__ import annotations

from pathlib import Path
from typing import Final

_ARG_START: Final = 45
"""Place of ``arg_start`` behind the name of the program in /proc/self/stat; ``arg_end`` follows."""


def hide_argument(secret: str) -> None:
    """Write asterisks over ``secret`` in the command line that the kernel shows of this process.

    Where that is not possible, nothing changes. Until this call everybody can read the argument.
    """
    try:
        numbers = Path("/proc/self/stat").read_text(encoding="utf-8").rpartition(")")[2].split()
        start, end = int(numbers[_ARG_START]), int(numbers[_ARG_START + 1])
        with open("/proc/self/mem", "r+b", buffering=0) as memory:
            memory.seek(start)
            place = memory.read(end - start).find(secret.encode())
            if place >= 0:
                memory.seek(start + place)
                memory.write(b"*" * len(secret.encode()))
    except (OSError, ValueError, IndexError):
        return
