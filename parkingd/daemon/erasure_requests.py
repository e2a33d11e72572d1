"""The parts of `forget` that need the journal, which the node cannot read.

Before the node gets the command, the plate's lines are read for the response. When the node has
recorded the erasure, its reply is withheld until the store has removed the plate from those lines.
"""

from collections.abc import Callable
from typing import Final

from parkingd.carpark.api.commands import ForgetPlate
from parkingd.carpark.api.outcomes import Change
from parkingd.carpark.operator.erasure import with_journal
from parkingd.core.plates.normalization import normalise_plate
from parkingd.protocol.api.effects import Reply
from parkingd.protocol.api.outcome import Outcome
from parkingd.storage.past_reader import PastReader
from parkingd.system.clock import read_now

READ_S: Final = 2.5
"""The time for the read of the journal under the default timeout. A program that sets no timeout
may still give up after 5 s, and the read waits while an import is counted."""


def read_timeout_s(request_s: float) -> float:
    """The part of a request's timeout that the read of the journal may use. It is at most half, so
    that a slow disk does not prevent the erasure."""
    return min(request_s / 2, max(READ_S, request_s / 8))


class ErasureRequests:
    """The pending `forget` requests of one daemon."""

    def __init__(self, past: PastReader, reply: Callable[[int, Outcome], None]) -> None:
        self._past = past
        self._reply = reply
        self._handles: set[int] = set()

    def prepare(
        self, handle: int, command: ForgetPlate, until_ms: int, then: Callable[[ForgetPlate], None]
    ) -> None:
        """Read the plate's journal lines, and pass the completed command to ``then``."""
        self._handles.add(handle)
        self._past.lines_about(
            normalise_plate(command.plate) or "",
            read_timeout_s((until_ms - read_now().mono_ms) / 1_000),
            lambda lines: then(with_journal(command, lines)),
        )

    def withhold(self, reply: Reply) -> bool:
        """Take this reply if it confirms an erasure, and send it when the plate is gone. Returns
        whether it was taken. The erasure must have been submitted to the store."""
        handle = reply.handle
        if type(handle) is not int or handle not in self._handles:
            return False
        self._handles.remove(handle)
        if not isinstance(reply.outcome, Change):
            return False
        self._past.after_erasures(lambda failure: self._reply(handle, failure or reply.outcome))
        return True
