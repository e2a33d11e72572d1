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

from typing import Final

from parkingd.carpark.api.commands import (
    VERB_OF_COMMAND,
    Command,
    Reading,
)
from parkingd.carpark.calls.call import Call
from parkingd.core.time.ids import Now

UNATTENDED_MS: Final = 2_000
"""How long a change without a deadline may wait before it is late (rule 3 above). If halved, a busy
node refuses clients that still wait. If doubled, a car that asked through a proxy is admitted
although other nodes have taken the gate over and denied it."""

RECORD_MS: Final = 60_000
"""How long a late reading waits for the node to become ready. If halved, a node that needs a
snapshot after a pause loses the reading. If doubled, late readings fill the request queue for
longer."""


def late_deadline_ms(command: Command, now: Now) -> int | None:
    """The new deadline of a request whose client may have given up; None if the request must have
    no effect.

    A reading whose time of arrival is unknown gets None, because it cannot be ordered against later
    events.
    """
    if not isinstance(command, Reading):
        return None
    is_dated = command.asked_ms is not None or command.time_ms is not None
    return now.mono_ms + RECORD_MS if is_dated else None


def is_late_at_start(call: Call, now: Now) -> bool:
    """Whether a call is late before the node begins to perform it."""
    if now.mono_ms >= call.deadline_ms:
        return True
    return call.arrived_ms is not None and _is_unattended(call, now.mono_ms - call.arrived_ms)


def is_late_after_pause(call: Call, gap_ms: int, now: Now) -> bool:
    """Whether a pause of this length has made a pending call late."""
    if now.mono_ms >= call.deadline_ms:
        # Any other call expires at its deadline anyway, with the reason that its queue gives.
        return late_deadline_ms(call.command, now) is not None
    return call.arrived_ms is not None and _is_unattended(call, gap_ms)


def _is_unattended(call: Call, waited_ms: int) -> bool:
    return waited_ms >= UNATTENDED_MS and VERB_OF_COMMAND[type(call.command)].changes


def renew(call: Call, now: Now) -> bool:
    """Give a late reading a new deadline. Returns False if the call must have no effect."""
    deadline_ms = late_deadline_ms(call.command, now)
    if deadline_ms is not None:
        call.extend_deadline(deadline_ms)
    return deadline_ms is not None
