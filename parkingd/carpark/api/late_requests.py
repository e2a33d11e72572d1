"""Late requests: what a node does with a request whose client has given up, or may have.

Every interface that accepts requests reports only facts: the client's deadline, the time of
arrival, and that a client has disconnected. A request is *late* if

1. its deadline has passed when the node gets it, or passes while the process is paused;
2. its client has disconnected; or
3. its client has stated no deadline, as over HTTP, and the request changes something and has waited
   `UNATTENDED_MS` for this process. An open connection proves nothing, because a proxy may hold it.

A late `track`, `exit` or `back_out` reports a fact. It is recorded as of its arrival (see
`Recording`), so it undoes no later event. Every other late request has no further effect: its
client may have got another response elsewhere, or a person may have decided otherwise since.
"""

from collections.abc import Callable
from typing import Final

from parkingd.carpark.api.commands import (
    VERB_OF_COMMAND,
    Command,
    Reading,
)
from parkingd.core.time.ids import Now

UNATTENDED_MS: Final = 2_000
"""How long a change without a deadline may wait before it is late (rule 3 above). If halved, a busy
node refuses clients that still wait. If doubled, a car that asked through a proxy is admitted
although other nodes have taken the gate over and denied it."""

RECORD_MS: Final = 60_000
"""How long a late reading waits for the node to become ready. If halved, a node that needs a
snapshot after a pause loses the reading. If doubled, late readings fill the request queue for
longer."""

UNTIMED_MAX: Final = 4_096
"""When this many requests without a deadline are tracked, the expired ones are dropped."""

type IsLate = Callable[[int, Command, int], bool]
"""Whether the pending request with this handle, command and deadline is late."""


def late_deadline_ms(command: Command, now: Now) -> int | None:
    """The new deadline of a request whose client may have given up; None if it must have no effect.
    That includes a reading whose time of arrival is unknown, because it cannot be ordered against
    later events."""
    if not isinstance(command, Reading):
        return None
    is_dated = command.asked_ms is not None or command.time_ms is not None
    return now.mono_ms + RECORD_MS if is_dated else None


class LateRequests:
    """Decides which requests are late: their client has given up, or may have."""

    def __init__(self) -> None:
        self._untimed: dict[int, int] = {}
        """Handle -> deadline, for each recent change whose client has stated no deadline."""

    def deadline_ms(
        self, handle: int, command: Command, deadline_ms: int, arrived_ms: int | None, now: Now
    ) -> int | None:
        """The deadline with which a new request is performed; None if it must have no effect. The
        arguments are those of `Node.submit`."""
        if now.mono_ms >= deadline_ms:
            return late_deadline_ms(command, now)
        if arrived_ms is None or not VERB_OF_COMMAND[type(command)].changes:
            return deadline_ms
        if now.mono_ms - arrived_ms >= UNATTENDED_MS:
            return late_deadline_ms(command, now)
        if len(self._untimed) >= UNTIMED_MAX:
            self._untimed = {it: ms for it, ms in self._untimed.items() if ms > now.mono_ms}
        self._untimed[handle] = deadline_ms
        return deadline_ms

    def after_pause(self, gap_ms: int, now: Now) -> IsLate:
        """A function that says which pending requests are late after a pause of this length. A
        request that is not a reading expires at its deadline anyway."""

        def is_late(handle: int, command: Command, deadline_ms: int) -> bool:
            if now.mono_ms >= deadline_ms:
                return late_deadline_ms(command, now) is not None
            return gap_ms >= UNATTENDED_MS and handle in self._untimed

        return is_late
