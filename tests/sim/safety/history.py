"""The reference model: every event ever minted, and the stays that a set of events must show.

The reference function is a direct transcription of docs/internals/cars.md#stays-and-tombstones. It
works on indexes of all events, with no early set, no garbage collection and no incremental
counters. At every step, a replica's view must equal its result for that replica's context.

An event is added when its origin submits it to its disk. A crash removes the events that the disk
did not keep. Such a dot never existed, because nothing may refer to it before its commit.
"""

from collections.abc import Callable
from typing import Final, NamedTuple

from parkingd.core.events.erased import erased_event
from parkingd.core.events.kinds import (
    FLAG_REDATED,
    FLAG_REREAD,
    Correction,
    Enter,
    Event,
    Exit,
    Found,
    Removal,
    Seal,
)
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import (
    DOT_ORIGIN,
    DOT_SEQ,
    HYBRID_MAX,
    Dot,
    HybridTime,
    ReplicaId,
    dot_cause,
)
from parkingd.protocol.values.limits import CAUSES_MAX

STAY_KINDS: Final = (Enter, Correction)
"""The event kinds that create a stay."""


class Violation(AssertionError):
    """A promise was broken. ``subjects`` are the plates and dots to search for in a trace."""

    def __init__(self, promise: str, text: str, *subjects: str) -> None:
        super().__init__(f"{promise}: {text}")
        self.promise = promise
        self.subjects = subjects


class KnownStay(NamedTuple):
    """A stay that some event created."""

    origin: ReplicaId
    seq: int
    time: HybridTime
    plate: str
    cause: bytes
    is_corrected: bool

    @property
    def rank(self) -> tuple[bool, HybridTime, ReplicaId, int]:
        """Of the stays of one cause only the greatest may be shown."""
        return (self.is_corrected, self.time, self.origin, self.seq)


class History:
    """All events, indexed for the reference function."""

    def __init__(self, unpack: Callable[[ReplicaId, int, bytes], Event]) -> None:
        self._unpack = unpack
        self.packed: dict[Dot, bytes] = {}
        self.events: dict[Dot, Event] = {}
        self.highest: dict[ReplicaId, int] = {}
        self.stays: dict[str, list[KnownStay]] = {}
        self.by_cause: dict[bytes, list[KnownStay]] = {}
        self.exits: dict[str, list[Event]] = {}
        self.coverers: dict[Dot, list[Dot]] = {}
        self.closers: dict[bytes, list[Dot]] = {}
        self.removers: dict[bytes, list[Dot]] = {}
        self.seals: dict[ReplicaId, list[Event]] = {}
        self.owner: dict[ReplicaId, str] = {}
        self.founded: dict[bytes, Event] = {}
        self.erased: dict[str, str] = {}
        """Erased key -> plate, for every plate whose erasure was requested."""
        self.minted = 0

    # --- adding and removing events --------------------------------------------------------

    def see(self, node: str, origin: ReplicaId, seq: int, packed: bytes) -> Event | None:
        """Record an event that its origin submits to disk. Returns the event if it is new."""
        dot = (origin, seq)
        if dot in self.packed:
            if not self.is_known(origin, seq, packed):
                raise Violation(
                    "dot uniqueness",
                    f"{node} mints {origin:016x}.{seq} a second time with another payload",
                    _dot_text(dot),
                )
            return None
        event = self._read(origin, seq, packed)
        self.add(event, packed, node)
        return event

    def is_known(self, origin: ReplicaId, seq: int, packed: bytes) -> bool:
        """Whether this dot has this payload, ignoring erased plates."""
        known = self.packed.get((origin, seq))
        if known is None or known == packed:
            return known is not None
        until = dict.fromkeys(self.erased, HYBRID_MAX)
        one, other = (self._unpack(origin, seq, each) for each in (known, packed))
        return erased_event(one, until) == erased_event(other, until)

    def _read(self, origin: ReplicaId, seq: int, packed: bytes) -> Event:
        """Decode an event, with erased keys replaced by the original plates."""
        event = self._unpack(origin, seq, packed)
        plates = {
            field: self.erased[key]
            for field in ("plate", "old_plate")
            if (key := getattr(event.body, field, None)) in self.erased
        }
        return event._replace(body=event.body._replace(**plates)) if plates else event

    def add(self, event: Event, packed: bytes, node: str) -> None:
        """Add a new event to the indexes."""
        dot = (event.origin, event.seq)
        self.minted += 1
        self.packed[dot] = packed
        self.events[dot] = event
        self.owner[event.origin] = node
        if event.seq > self.highest.get(event.origin, 0):
            self.highest[event.origin] = event.seq
        body = event.body
        match body:
            case Enter() | Correction():
                cause = body.cause if body.cause is not None else dot_cause(dot)
                is_corrected = isinstance(body, Correction) or self._renews_corrected(body)
                stay = KnownStay(*dot, event.time, body.plate, cause, is_corrected)
                self.stays.setdefault(body.plate, []).append(stay)
                self.by_cause.setdefault(cause, []).append(stay)
            case Exit():
                self.exits.setdefault(body.plate, []).append(event)
            case Seal():
                self.seals.setdefault(body.replica, []).append(event)
            case Found():
                self.founded[body.lot] = event
            case _:
                pass
        for covered in covers_of(event):
            self.coverers.setdefault(covered, []).append(dot)
        if isinstance(body, Exit | Removal):
            closers = self._closers(body)
            for cause in body.causes:
                closers.setdefault(cause, []).append(dot)

    def _renews_corrected(self, enter: Enter) -> bool:
        """Whether this entry restamps or rereads a corrected stay."""
        is_replacement = enter.flags & (FLAG_REDATED | FLAG_REREAD)
        known = self.stays.get(enter.plate, ()) if is_replacement else ()
        return any(s.is_corrected for s in known if (s.origin, s.seq) in enter.covers)

    def take_back(self, origin: ReplicaId, above: int) -> None:
        """Remove the events of this origin above this seq: they were lost before their commit."""
        for seq in range(self.highest.get(origin, 0), above, -1):
            dot = (origin, seq)
            event = self.events.pop(dot, None)
            if event is None:
                continue
            del self.packed[dot]
            self.minted -= 1
            body = event.body
            match body:
                case Enter() | Correction():
                    cause = body.cause if body.cause is not None else dot_cause(dot)
                    for listed in (self.stays[body.plate], self.by_cause[cause]):
                        listed[:] = [s for s in listed if (s.origin, s.seq) != dot]
                case Exit():
                    self.exits[body.plate].remove(event)
                case Seal():
                    self.seals[body.replica].remove(event)
                case Found():
                    del self.founded[body.lot]
                case _:
                    pass
            for covered in covers_of(event):
                self.coverers[covered].remove(dot)
            if isinstance(body, Exit | Removal):
                for cause in body.causes:
                    self._closers(body)[cause].remove(dot)
        if above < self.highest.get(origin, 0):
            self.highest[origin] = above

    def _closers(self, body: Exit | Removal) -> dict[bytes, list[Dot]]:
        return self.closers if isinstance(body, Exit) else self.removers

    # --- what exists ------------------------------------------------------------------------

    def is_void(self, context: CausalContext, origin: ReplicaId, seq: int) -> bool:
        """Whether a seal in this context voids the dot."""
        return any(
            context.contains(seal.origin, seal.seq) and not sealed_in(seal.body, seq)
            for seal in self.seals.get(origin, ())
            if isinstance(seal.body, Seal)
        )

    def holds(self, context: CausalContext, origin: ReplicaId, seq: int) -> bool:
        """Whether the event of this dot is in this context and exists."""
        if seq > context.vector.get(origin, 0) and not context.contains(origin, seq):
            return False
        return origin not in self.seals or not self.is_void(context, origin, seq)

    def held_as(self, context: CausalContext, dot: Dot) -> Dot:
        """The dot itself, or its restamped exit if this context holds only that."""
        if not context.contains(*dot):
            for by in self.coverers.get(dot, ()):
                body = self.events[by].body
                if isinstance(body, Exit) and body.flags & FLAG_REDATED and context.contains(*by):
                    return by
        return dot

    # --- the reference function ---------------------------------------------------------------

    def is_open(self, context: CausalContext, stay: KnownStay) -> bool:
        """Whether the stay is in the context and not covered."""
        origin, seq, *_ = stay
        return self.holds(context, origin, seq) and not self.is_covered(context, (origin, seq))

    def is_candidate(self, context: CausalContext, stay: KnownStay) -> bool:
        """Whether the stay and its cause are open, and it is later than every exit of its plate."""
        _, _, time, plate, cause, is_corrected = stay
        if not self.is_open(context, stay) or self._left_at(context, plate) >= time:
            return False
        if cause in self.closers and self.is_closed(context, cause):
            return False
        return is_corrected or not any(
            self.holds(context, *by) for by in self.removers.get(cause, ())
        )

    def is_covered(self, context: CausalContext, dot: Dot) -> bool:
        """Whether this context holds an event that covers the one with this dot."""
        return any(self.holds(context, *by) for by in self.coverers.get(dot, ()))

    def is_closed(self, context: CausalContext, cause: bytes) -> bool:
        """Whether an exit of this context closes the cause.

        A later exit that covers the tombstone inherits its newest `CAUSES_MAX` causes. A cause that
        is dropped from a full list is open again.
        """
        return any(
            self.holds(context, *dot) and self._still_closes(context, dot, cause)
            for dot in self.closers.get(cause, ())
        )

    def _still_closes(self, context: CausalContext, dot: Dot, cause: bytes) -> bool:
        later = [other for other in self.coverers.get(dot, ()) if self.holds(context, *other)]
        for other in later:
            body = self.events[other].body
            if not isinstance(body, Exit) or cause not in body.causes:
                if isinstance(body, Exit) and len(body.causes) == CAUSES_MAX:
                    continue
                return True
            if self._still_closes(context, other, cause):
                return True
        return not later

    def visible(self, context: CausalContext, plate: str) -> set[Dot]:
        """The stays of this plate that a replica with this context must show."""
        shown = set()
        left_at = self._left_at(context, plate)
        for stay in self.stays.get(plate, ()):
            if stay.time <= left_at or not self.is_candidate(context, stay):
                continue
            siblings = self.by_cause[stay.cause]
            if not stay.is_corrected and any(
                other.time <= left_at
                and other.plate == plate
                and not other.is_corrected
                and self.is_open(context, other)
                for other in siblings
            ):
                continue  # The car came when its request was first recorded, and has left since.
            if len(siblings) == 1 or not any(
                other.rank > stay.rank and self.is_open(context, other) for other in siblings
            ):
                shown.add((stay.origin, stay.seq))
        return shown

    def _left_at(self, context: CausalContext, plate: str) -> HybridTime:
        """The time of the plate's last exit in this context, or -1 if there is none.

        A covered exit is replaced by the exit that covers it, which may be earlier if a clock was
        wrong.
        """
        left_at = -1
        for event in reversed(self.exits.get(plate, ())):
            if event.time <= left_at or not self.holds(context, event.origin, event.seq):
                continue
            if not self.is_covered(context, (event.origin, event.seq)):
                left_at = event.time
        return left_at

    def plates_of(self, event: Event) -> dict[str, None]:
        """The plates whose view this event may change, as dict keys for a deterministic order."""
        body = event.body
        plates: dict[str, None] = {}
        causes: tuple[bytes, ...] = ()
        match body:
            case Enter():
                plates[body.plate] = None
                causes = (body.cause if body.cause is not None else dot_cause(event[:2]),)
            case Exit():
                plates[body.plate] = None
                causes = body.causes
            case Correction():
                plates[body.plate] = plates[body.old_plate] = None
                causes = (body.cause,)
            case Removal():
                plates[body.plate] = None
                causes = body.causes
            case _:
                return plates
        for dot in body.covers:
            covered = self.events.get(dot)
            if covered is not None and isinstance(covered.body, STAY_KINDS):
                plates[covered.body.plate] = None
                causes = (*causes, covered.body.cause or dot_cause(dot))
        for cause in causes:
            for stay in self.by_cause.get(cause, ()):
                plates[stay.plate] = None
        return plates


def covers_of(event: Event) -> tuple[Dot, ...]:
    """The dots that this event covers."""
    covers: tuple[Dot, ...] = getattr(event.body, "covers", ())
    return covers


def sealed_in(seal: Seal, seq: int) -> bool:
    """Whether the seal includes this seq of the sealed replica."""
    return seq <= seal.upto or any(first <= seq <= last for first, last in seal.intervals)


def _dot_text(dot: Dot) -> str:
    return f"{dot[DOT_ORIGIN]:016x}"[-4:] + f".{dot[DOT_SEQ]}"
