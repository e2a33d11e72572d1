"""Applies a node's erasures to events and records outside its state: in a backup, or in etcd."""

from collections.abc import Iterable
from hashlib import blake2b
from typing import NamedTuple

from parkingd.core.events.erased import Until, erased_by, erased_event, erased_key
from parkingd.core.events.kinds import Event, Setting
from parkingd.core.state.erased_spellings import covered_until
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.ids import HybridTime, ReplicaId
from parkingd.protocol.replica.log_erasure import plates_of
from parkingd.protocol.replica.meta_rows import pack_registers
from parkingd.protocol.wire.codec import pack_event, unpack_event_untrusted


class KnownErasures(NamedTuple):
    """The erasures that a node knows, as a value that another thread may read."""

    registers: tuple[Event, ...] = ()
    clock: HybridTime = 0

    @classmethod
    def of(cls, state: LotState) -> KnownErasures:
        """The erasures of this state."""
        events = state.metadata.events.values()
        found = (it for it in events if isinstance(it.body, Setting) and erased_by(it.body.key))
        return cls(tuple(found), state.clock.last)

    def digest(self) -> str:
        """A text that is equal for equal erasures; empty if there is none."""
        packed = pack_registers(sorted(self.registers, key=lambda it: it[:3]))
        return blake2b(packed, digest_size=8).hexdigest() if self.registers else ""


class CutOffs:
    """Up to which time each plate is erased."""

    def __init__(self, known: KnownErasures) -> None:
        self.state = LotState()
        """A state that has only the erasures."""
        self.state.clock.merge(known.clock)
        self.state.join_metadata(known.registers)
        self._until = dict(self.state.stays.erased)

    def of(self, plates: Iterable[str]) -> Until:
        """The time up to which each erased key applies. The result includes the keys of these
        spellings, which the node itself may no longer hold."""
        for plate in plates:
            if not plate.isascii() and (time := covered_until(self.state, plate)):
                key = erased_key(plate)
                self._until[key] = max(time, self._until.get(key, 0))
        return self._until

    def erased_events(
        self, origin: ReplicaId, first: int, events: Iterable[bytes]
    ) -> dict[int, bytes]:
        """By seq, the new form of those packed events that have an erased plate. Raises
        WireError."""
        changed = {}
        for seq, packed in enumerate(events, first):
            event = unpack_event_untrusted(origin, seq, packed)
            if (erased := erased_event(event, self.of(plates_of(event)))) is not event:
                changed[seq] = pack_event(erased)
        return changed
