"""Makes glibc return large blocks of freed memory to the kernel.

By default it raises its thresholds to the largest block that was ever freed: see mallopt(3). After
one password hash of 16 MiB, the heap of each thread would keep up to 32 MiB that nothing uses.
"""

from contextlib import suppress
from typing import Final

LARGE_BYTES: Final = 512 * 1024
"""The size from which a block gets its own mapping, which returns to the kernel when it is freed.
If halved, each buffer with which asyncio reads a socket needs a mapping of its own."""
_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD = -1, -3


def fix_allocator_thresholds() -> None:
    """Set glibc's thresholds to constant values. Does nothing with another C library, or in a
    Python without ctypes."""
    with suppress(ImportError, OSError, AttributeError):
        from ctypes import CDLL  # noqa: PLC0415

        CDLL(None).mallopt(_M_MMAP_THRESHOLD, LARGE_BYTES)
        CDLL(None).mallopt(_M_TRIM_THRESHOLD, 2 * LARGE_BYTES)
