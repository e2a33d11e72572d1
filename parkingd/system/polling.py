"""Polls one descriptor, also where Python lacks ``select.poll``, as some builds for macOS do.

``select.select`` is no substitute, because it refuses descriptors above 1023.
"""

import math
import select
import selectors


def wait_for_io(fd: int, wait_s: float, *, is_writing: bool) -> bool:
    """Wait until the descriptor is readable or closed, or with ``is_writing`` writable. Returns
    False on timeout."""
    if hasattr(select, "poll"):  # It is faster, and needs no descriptor of its own.
        poll = select.poll()
        poll.register(fd, select.POLLIN | (select.POLLOUT if is_writing else 0))
        return bool(poll.poll(math.ceil(max(0, wait_s) * 1_000)))
    with selectors.DefaultSelector() as selector:
        selector.register(fd, selectors.EVENT_READ | (selectors.EVENT_WRITE if is_writing else 0))
        return bool(selector.select(wait_s))


def has_hung_up(fd: int) -> bool:
    """Whether the other end of this pipe or terminal is known to be closed. Without
    ``select.poll``, only the next write shows that."""
    if not hasattr(select, "poll"):
        return False
    poll = select.poll()
    poll.register(fd, 0)
    return any(found & (select.POLLERR | select.POLLHUP) for _, found in poll.poll(0))
