"""Hides a secret in this process's command line, which other users can see with `ps`."""

from __future__ import annotations

from pathlib import Path
from typing import Final

_ARG_START: Final = 45
"""The index of ``arg_start`` after the program name in /proc/self/stat; ``arg_end`` follows."""


def hide_argument(secret: str) -> None:
    """Overwrite ``secret`` with asterisks in the command line that the kernel reports.

    This is best effort. Until this call, any user can read the argument.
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
