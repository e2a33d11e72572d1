"""Removes erased plates from the replication log, one slice a second.

An event that a member still lacks stays in the log, with the erased key in place of the plate (see
`core.events.erased`). The scan can be slow, because the set of cars inside does not depend on it.
The whole log is scanned again after each start, in case the last scan was interrupted.
"""

from __future__ import annotations

from typing import Final

from parkingd.core.cars.stays import Stays
from parkingd.core.events.erased import erased_event
from parkingd.core.time.ids import ReplicaId
from parkingd.protocol.replica.event_log import EventLog
from parkingd.protocol.wire.codec import pack_event, unpack_event_untrusted

SEGMENTS_MAX: Final = 20
"""Segments of 256 events scanned in one call: about 25 ms. Half: erasing a plate from a log of a
million events takes six minutes instead of three."""


class LogErasure:
    """Scans the log of one node whenever a plate was erased."""

    def __init__(self) -> None:
        self._erased: dict[str, int] = {}
        """The erased plates that the latest scan covers."""
        self._left: list[tuple[ReplicaId, int]] = []
        """The segments that remain to be scanned."""

    def step(self, log: EventLog, stays: Stays) -> list[tuple[ReplicaId, int, bytes]]:
        """Scan the next slice. Returns the events that were rewritten."""
        if self._erased != stays.erased:
            self._erased = dict(stays.erased)
            self._left = log.segments()
        rewritten = []
        for origin, number in self._left[:SEGMENTS_MAX]:
            for seq, packed in log.segment(origin, number):
                event = unpack_event_untrusted(origin, seq, packed)
                erased = erased_event(event, self._erased)
                if erased is not event:
                    packed = pack_event(erased)
                    log.replace(origin, seq, packed)
                    rewritten.append((origin, seq, packed))
        del self._left[:SEGMENTS_MAX]
        return rewritten
