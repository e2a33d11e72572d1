"""How many files and connections this process may open, and whether few of them are left."""

from __future__ import annotations

import contextlib
import errno
import os
import resource
from typing import Final

WANTED: Final = 65_536
"""200 members take 1,000 descriptors. Many systems allow 1,024 at first, and far more to a program
that asks."""

SPARE_MAX: Final = 128
"""Descriptors that clients have to leave to the disk and to other nodes; at most a quarter of all.
Half: a node cannot link to more than a dozen members at once. Double: fewer clients are served."""

EXHAUSTED: Final = frozenset((errno.EMFILE, errno.ENFILE))
"""The process, or the whole machine, has no descriptor left."""


def take_descriptors() -> None:
    """Let this process open as many files and connections as the system allows."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = WANTED if hard == resource.RLIM_INFINITY else min(hard, WANTED)
    while soft != resource.RLIM_INFINITY and soft < wanted:
        with contextlib.suppress(ValueError, OSError):  # macOS has a limit below the hard one.
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
            return
        wanted //= 2


def are_descriptors_scarce() -> bool:
    """Whether only the spare descriptors are left, or none."""
    try:
        lowest_free = os.open(os.devnull, os.O_RDONLY)
    except OSError as error:
        return error.errno in EXHAUSTED
    os.close(lowest_free)
    limit, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    return limit != resource.RLIM_INFINITY and lowest_free >= limit - min(SPARE_MAX, limit // 4)
