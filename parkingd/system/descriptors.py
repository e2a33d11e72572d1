"""The file descriptor limit of this process, and the detection of a shortage."""

import contextlib
import errno
import os
import resource
from typing import Final

WANTED: Final = 65_536
"""The descriptor limit that the daemon asks for. 200 members need 1,000 descriptors. Many systems
have a soft limit of 1,024 and a far higher hard limit."""

SPARE_MAX: Final = 128
"""Descriptors reserved for storage and peers; at most a quarter of the limit. With half, a node
could link to only a dozen members at once. With twice as many, fewer clients are served."""

EXHAUSTED: Final = frozenset((errno.EMFILE, errno.ENFILE))
"""The process, or the whole machine, has no descriptor left."""


def raise_descriptor_limit() -> None:
    """Raise the soft descriptor limit to `WANTED`, or as far as the system allows."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = WANTED if hard == resource.RLIM_INFINITY else min(hard, WANTED)
    while soft != resource.RLIM_INFINITY and soft < wanted:
        with contextlib.suppress(ValueError, OSError):  # macOS has a limit below the hard one.
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
            return
        wanted //= 2


def are_descriptors_scarce() -> bool:
    """Whether at most the reserved descriptors are left."""
    try:
        lowest_free = os.open(os.devnull, os.O_RDONLY)
    except OSError as error:
        return error.errno in EXHAUSTED
    os.close(lowest_free)
    limit, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    return limit != resource.RLIM_INFINITY and lowest_free >= limit - min(SPARE_MAX, limit // 4)
