"""Removes erased plates from the replication log, one slice a second.

An event that a member still lacks stays in the log, with the erased key in place of the plate (see
`core.events.erased`). The scan can be slow, because the set of cars inside does not depend on it.
The whole log is scanned again after each start, in case the last scan was interrupted. Plates
that are erased during a scan share the next one.

While a local erasure is not durable, peers get the events unchanged: see `EventLog.originals`.
"""

from typing import Final

from parkingd.core.events.erased import erased_event
from parkingd.core.events.kinds import Correction, Enter, Event, Exit, Listing, Removal
from parkingd.core.state.erased_spellings import lacks_register
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.ids import Dot, ReplicaId
from parkingd.protocol.replica.event_log import EventLog
from parkingd.protocol.replica.unsaved_log import UnsavedLog
from parkingd.protocol.wire.codec import pack_event, unpack_event_untrusted

SEGMENTS_MAX: Final = 20
"""Segments of 256 events scanned in one call: about 25 ms. If halved, erasing a plate from a log of
a million events takes six minutes instead of three."""


class LogErasure:
    """Scans the log of one node whenever a plate was erased."""

    def __init__(self, log: EventLog, unsaved: UnsavedLog) -> None:
        self._log = log
        self._unsaved = unsaved
        self._scanned: object = None
        """The `erasure_stamp` at the beginning of the latest scan."""
        self._left: list[tuple[ReplicaId, int]] = []
        """The segments that remain to be scanned."""
        self.spellings: set[str] = set()
        """Spellings in the log that need a register: see `core.state.erased_spellings`."""
        self.pending_seq = 0
        """The seq of the last local erasure, until it is durable; otherwise 0."""

    def on_local_erasure(self, seq: int) -> None:
        """Record that this node has minted an erasure, which is not durable yet."""
        self.pending_seq = seq

    def keep_original(self, dot: Dot, packed: bytes) -> None:
        """Note the bytes of an event whose plate is about to be replaced."""
        if self.pending_seq:
            self._log.originals.setdefault(dot, packed)

    def on_durable(self, seq: int) -> None:
        """Record that the local events up to ``seq`` are on disk."""
        if 0 < self.pending_seq <= seq:
            self.pending_seq = 0
            self._log.originals.clear()

    def step(self, state: LotState) -> None:
        """Scan the next slice, if a scan is due."""
        erased, stamp = state.stays.erased, state.stays.erasure_stamp
        if not self._left:
            if not erased or self._scanned is stamp:
                return
            self._scanned, self._left = stamp, self._log.segments()
        for origin, number in self._left[:SEGMENTS_MAX]:
            for seq, packed in self._log.segment(origin, number):
                event = unpack_event_untrusted(origin, seq, packed)
                without = erased_event(event, erased)
                if without is not event:
                    self.keep_original((origin, seq), packed)
                    self._unsaved.rewrite(origin, seq, pack_event(without))
                for plate in plates_of(without):
                    if not plate.isascii() and lacks_register(state, plate):
                        self.spellings.add(plate)
        del self._left[:SEGMENTS_MAX]
        if not self._left:
            self._unsaved.request_scrub()

    def begin(self, state: LotState) -> None:
        """Scan the first slice at once, unless a scan is under way. A short log then loses the
        plate in the same commit as the records."""
        if not self._left:
            self.step(state)


def plates_of(event: Event) -> tuple[str, ...]:
    """The plates that this event is about."""
    body = event.body
    if isinstance(body, Correction):
        return body.plate, body.old_plate
    return (body.plate,) if isinstance(body, Enter | Exit | Removal | Listing) else ()
