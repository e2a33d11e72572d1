"""The verbs of the HTTP API: those of the control socket that name a role, and `events`."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from parkingd.protocol.api import commands
from parkingd.protocol.api.arguments import Argument

VERBS: Final = {name: verb for name, verb in commands.VERBS.items() if verb.roles}

_AFTER: Final = "Start after this sequence number; 0 starts with the oldest event"
EVENTS: Final = replace(
    VERBS["journal"],
    name="events",
    about="Stream the journal as server-sent events",
    answer="Event",
    arguments=(Argument("after", commands.LINE_SEQ, _AFTER), *commands.LINE_FILTERS),
)
"""The one path that is not a verb of the control socket: it polls `journal`."""
