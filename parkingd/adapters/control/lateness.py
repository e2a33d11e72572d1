"""Whether a client still waits for the answer when the daemon reads its request.

A process that stood still (SIGSTOP, a machine asleep, a busy loop) finds requests in its socket
whose clients gave up long ago and repeated them at another node. To perform such a request now
would undo what has happened since: an exit would remove a car that has come back.

A client says until when it waits, in milliseconds of the clock that all processes of one machine
share. A client of version 0.1.0 says only for how long. From that time the longest wait that is
possible is subtracted: the request came after the socket was last seen to be empty.

A client also says when it asked the same for the first time. What it repeats for long is recorded
as of then: the car may be back by now.
"""

from __future__ import annotations

from typing import Final

from parkingd.adapters.control.control_wire import Request
from parkingd.protocol.limits import REQUEST_MEMORY_MS

AGE_MS_MAX: Final = REQUEST_MEMORY_MS
"""A request is remembered for so long. Nobody repeats it later."""

LOOK_MS: Final = 250
"""The server looks into its socket about this often, also when nothing comes."""

STANDSTILL_MS: Final = 1_000
"""Two looks that are farther apart than this mean that the process stood still. A shorter wait in
the socket counts as none."""

SETTLE_MS: Final = 500
"""A client that has connected during a standstill sends its request only after the handshake. Until
then a socket that looks empty may not be."""


def asked_ms(request: Request, now_ms: int) -> int:
    """When the client asked this for the first time, by `clock.boot_ms`."""
    if request.first_ms is None or request.first_ms >= now_ms:
        return now_ms
    return max(request.first_ms, now_ms - AGE_MS_MAX)


class Lateness:
    """How long a request may have waited in the socket. All times are of `clock.boot_ms`."""

    def __init__(self, now_ms: int) -> None:
        self._looked_ms = self._empty_ms = self._settled_ms = now_ms

    def looked(self, now_ms: int) -> None:
        """The server is about to read from its socket."""
        if now_ms - self._looked_ms > STANDSTILL_MS:
            self._settled_ms = now_ms + SETTLE_MS
        self._looked_ms = now_ms

    def found_empty(self, now_ms: int) -> None:
        """The server has read everything that was in its socket."""
        if now_ms >= self._settled_ms:
            self._empty_ms = now_ms

    def time_left_ms(self, request: Request, now_ms: int) -> int:
        """For how long the client still waits; 0 or less when it may have given up."""
        if request.until_ms is not None:
            return min(request.deadline_ms, request.until_ms - now_ms)
        waited_ms = now_ms - self._empty_ms
        return request.deadline_ms - (waited_ms if waited_ms > STANDSTILL_MS else 0)
