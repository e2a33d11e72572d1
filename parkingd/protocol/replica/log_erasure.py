"""Takes erased plates out of the log of events, one slice a second.

An event that a member still lacks stays in the log, with the erased key in the place of the plate
(see `core.events.erased`), so this may take its time: which cars are inside does not depend on it.
After a start the whole log is looked through once more, because the last run may have ended before
it was done.
"""

from __future__ import annotations

from typing import Final

from parkingd.core.cars.stays import Stays
from parkingd.core.events.erased import erased_event
from parkingd.core.time.ids import ReplicaId
from parkingd.protocol.replica.event_log import EventLog
from parkingd.protocol.wire.codec import pack_event, unpack_event_untrusted

STRETCHES_MAX: Final = 20
"""Stretches of 256 events that are looked through in one call: some 25 ms. Half: the plate is gone
from a log of a million events after six minutes instead of three."""


class LogErasure:
    """Looks through the log of one node after every plate that was erased."""

    def __init__(self) -> None:
        self._erased: dict[str, int] = {}
        """What the log was last looked through for."""
        self._left: list[tuple[ReplicaId, int]] = []
        """The stretches that are still to be looked through."""

    def step(self, log: EventLog, stays: Stays) -> list[tuple[ReplicaId, int, bytes]]:
        """Look through the next slice. Returns the events that have other bytes now."""
        if self._erased != stays.erased:
            self._erased = dict(stays.erased)
            self._left = log.stretches()
        rewritten = []
        for origin, number in self._left[:STRETCHES_MAX]:
            for seq, packed in log.stretch(origin, number):
                event = unpack_event_untrusted(origin, seq, packed)
                erased = erased_event(event, self._erased)
                if erased is not event:
                    packed = pack_event(erased)
                    log.replace(origin, seq, packed)
                    rewritten.append((origin, seq, packed))
        del self._left[:STRETCHES_MAX]
        return rewritten
