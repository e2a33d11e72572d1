"""Deadline propagation: detects requests whose client gave up before the daemon read them.

After a pause (SIGSTOP, a suspended machine, a busy loop), the socket may hold requests whose
clients timed out long ago and retried on another node. Executing one now could undo later events:
an exit would remove a car that has since come back.

A client sends its absolute deadline on the clock that all processes of a machine share. A client of
version 0.1.0 sends only a timeout, from which the worst-case queueing delay is subtracted: the time
since the socket was last seen empty.

A client also sends the time of its first attempt. A request that has been retried for a long time
is recorded with that time, because the car may have come back since.
"""

from __future__ import annotations

from typing import Final

from parkingd.adapters.control.control_wire import Request
from parkingd.protocol.limits import REQUEST_MEMORY_MS

AGE_MS_MAX: Final = REQUEST_MEMORY_MS
"""The deduplication window. Clients do not retry a request for longer."""

POLL_MS: Final = 250
"""The interval at which the server polls its socket, even when idle."""

PAUSE_MS: Final = 1_000
"""A longer gap between two polls means that the process was paused. Shorter queueing delays are
ignored."""

SETTLE_MS: Final = 500
"""A client that connected during a pause sends its request only after the handshake, so for this
long after a pause an empty socket proves nothing."""


def first_attempt_ms(request: Request, now_ms: int) -> int:
    """The time of the client's first attempt, by `clock.boot_ms`."""
    if request.first_ms is None or request.first_ms >= now_ms:
        return now_ms
    return max(request.first_ms, now_ms - AGE_MS_MAX)


class DeadlineTracker:
    """Bounds the time that a request was queued in the socket. Times are `clock.boot_ms`."""

    def __init__(self, now_ms: int) -> None:
        self._polled_ms = self._empty_ms = self._settled_ms = now_ms

    def note_poll(self, now_ms: int) -> None:
        """The server is about to read from its socket."""
        if now_ms - self._polled_ms > PAUSE_MS:
            self._settled_ms = now_ms + SETTLE_MS
        self._polled_ms = now_ms

    def note_empty(self, now_ms: int) -> None:
        """The server has drained its socket."""
        if now_ms >= self._settled_ms:
            self._empty_ms = now_ms

    def time_left_ms(self, request: Request, now_ms: int) -> int:
        """The time until the client's deadline; 0 or less if the client may have given up."""
        if request.until_ms is not None:
            return min(request.deadline_ms, request.until_ms - now_ms)
        waited_ms = now_ms - self._empty_ms
        return request.deadline_ms - (waited_ms if waited_ms > PAUSE_MS else 0)
