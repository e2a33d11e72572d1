"""Hides secrets in this process's command line, which other users can see with `ps`."""

from pathlib import Path
from typing import Final

_ARG_START: Final = 45
"""The index of ``arg_start`` after the program name in /proc/self/stat; ``arg_end`` follows."""


def hide_values(*flags: str) -> None:
    """Overwrite each value of these flags with asterisks in the command line that the kernel
    reports. ``sys.argv`` is a copy, and does not change.

    This is best effort. Until this call, any user can read the values.
    """
    names = [flag.encode() for flag in flags]
    try:
        numbers = Path("/proc/self/stat").read_text(encoding="utf-8").rpartition(")")[2].split()
        start, end = int(numbers[_ARG_START]), int(numbers[_ARG_START + 1])
        with open("/proc/self/mem", "r+b", buffering=0) as memory:
            memory.seek(start)
            words = memory.read(end - start).split(b"\0")
            for place, word in enumerate(words):
                name, equals, value = word.partition(b"=")
                if place and words[place - 1] in names:
                    words[place] = b"*" * len(word)
                elif name in names:
                    words[place] = name + equals + b"*" * len(value)
            memory.seek(start)
            memory.write(b"\0".join(words))
    except OSError, ValueError, IndexError:
        return
