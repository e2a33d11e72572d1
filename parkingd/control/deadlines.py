"""Deadline propagation: the times that the node needs to recognise a late request.

After a pause (SIGSTOP, a suspended machine, a busy loop), the socket may hold requests whose
clients timed out long ago and retried on another node. `protocol.context.late_requests` has the
rules for them.

A client sends its absolute deadline on the clock that all processes of a machine share. A client of
version 0.1.0 sends only a timeout, from which the worst-case queueing delay is subtracted: the time
since the socket was last seen empty.

A client also sends the time of its first attempt. A reading is recorded as of that time, because
the car may have come back since. The HTTP API does not know the deadline of its client. It sends
only the time at which the request arrived.
"""

from __future__ import annotations

from typing import Final

from parkingd.formats.control.control_wire import Request
from parkingd.protocol.values.limits import REQUEST_MEMORY_MS

AGE_MS_MAX: Final = REQUEST_MEMORY_MS
"""The deduplication window. Clients do not retry a request for longer."""

POLL_MS: Final = 250
"""The interval at which the server polls its socket, even when idle."""

PAUSE_MS: Final = 1_000
"""A longer gap between two polls means that the process was paused. Shorter queueing delays are
ignored."""

HANDSHAKE_MS: Final = 500
"""A client that connected during a pause sends its request only after the handshake, so for this
long after a pause an empty socket proves nothing."""


WAITED_MS: Final = 50
"""The age from which the client of a request may have timed out. A client that closes its socket
sooner has not given up: it only needs no reply."""


def has_waited(request: Request, now_ms: int) -> bool:
    """Whether the request is old enough for its client to have given up before its deadline."""
    until_ms = request.until_ms
    sent_ms = request.first_ms if until_ms is None else until_ms - request.deadline_ms
    return sent_ms is not None and now_ms - sent_ms >= WAITED_MS


class DeadlineTracker:
    """Bounds the time that a request was queued in the socket. Times are `clock.boot_ms`."""

    def __init__(self, now_ms: int) -> None:
        self._polled_ms = self._empty_ms = self._reliable_ms = now_ms

    def note_poll(self, now_ms: int) -> None:
        """Record that the server is about to read from its socket."""
        if now_ms - self._polled_ms > PAUSE_MS:
            self._reliable_ms = now_ms + HANDSHAKE_MS
        self._polled_ms = now_ms

    def note_empty(self, now_ms: int) -> None:
        """Record that the server has drained its socket."""
        if now_ms >= self._reliable_ms:
            self._empty_ms = now_ms

    def times_of(self, request: Request, now_ms: int) -> tuple[int, int | None, int | None]:
        """The deadline, which may have passed; the time of the client's first attempt, if it is
        known; and the time of arrival, if the deadline is not the client's own."""
        _, _, _, timeout_ms, until_ms, first_ms = request
        if first_ms is not None and not now_ms - AGE_MS_MAX <= first_ms <= now_ms:
            first_ms = max(min(first_ms, now_ms), now_ms - AGE_MS_MAX)
        if until_ms is not None:
            latest_ms = now_ms + timeout_ms
            return until_ms if until_ms < latest_ms else latest_ms, first_ms, None
        if first_ms is not None:
            return now_ms + timeout_ms, first_ms, first_ms
        if now_ms - self._empty_ms > PAUSE_MS:
            return self._empty_ms + timeout_ms, None, None
        return now_ms + timeout_ms, now_ms, None
