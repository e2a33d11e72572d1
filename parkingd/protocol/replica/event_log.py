"""The replication log: every event that some member may still lack, packed, by origin and seq.

Scuttlebutt order (van Renesse et al. 2008): the events of one origin are sent contiguously and
oldest first, so a truncated reply is a prefix and the receiver's vector stays correct. An event
leaves the log when the durable vector of every replica in the roster covers it, or when the log is
longer than its cap. The *floor*, the seq up to which an origin's events were dropped, then rises,
and a node that lacks events below the floor takes a snapshot.

An import fills the log faster than it can be trimmed, and the memory of 100,000 small objects is
not returned to the OS when they are freed. Every complete segment of `BLOCK_EVENTS` events of one
origin is therefore concatenated into a block, which takes a third of the memory. Each block has its
own memory mapping, which is released with the block. On the heap, the blocks of an import of
100,000 events left 6 MB of fragmentation behind.
"""

import struct
from array import array
from collections.abc import Iterator, Sequence
from itertools import accumulate, pairwise
from mmap import MAP_ANONYMOUS, MAP_PRIVATE, mmap
from typing import Final

from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import Dot, ReplicaId
from parkingd.protocol.values.limits import RUN_BYTES_MAX
from parkingd.protocol.wire.messages import Run

RUN_OVERHEAD_BYTES: Final = 22
"""The head of a run on the wire: its origin, its first seq and two array headers."""
EVENT_OVERHEAD_BYTES: Final = 3
"""The encoding overhead of one packed event inside a run."""

BLOCK_BITS: Final = 8
BLOCK_EVENTS: Final = 1 << BLOCK_BITS
"""Seqs that differ only in the low bits share a block. Larger blocks cost more to split."""

_starts: Final = struct.Struct(f"{BLOCK_EVENTS + 1}I")
_start_and_end: Final = struct.Struct("2I")


class _Block:
    """All events of one segment: a table of offsets, then the bytes of the events."""

    __slots__ = ("_memory",)

    def __init__(self, events: Sequence[bytes]) -> None:
        starts = list(accumulate(map(len, events), initial=_starts.size))
        # Not `bytes`: the kernel reclaims these pages as soon as the block is dropped.
        self._memory = mmap(-1, starts[-1], flags=MAP_PRIVATE | MAP_ANONYMOUS)
        self._memory[:] = b"".join((_starts.pack(*starts), *events))

    def event(self, index: int) -> bytes:
        start, end = _start_and_end.unpack_from(self._memory, 4 * index)
        return self._memory[start:end]

    def events(self, first: int, last: int) -> list[bytes]:
        """The events with these indices, both inclusive."""
        memory = self._memory
        starts = array("I", memory[4 * first : 4 * (last + 2)])
        return [memory[start:end] for start, end in pairwise(starts)]


class _Origin:
    """The kept events of one origin: each is either loose or in a block."""

    __slots__ = ("blocks", "count", "loose", "loose_counts")

    def __init__(self) -> None:
        self.loose: dict[int, bytes] = {}
        self.loose_counts: dict[int, int] = {}
        """Segment -> how many of its events are loose."""
        self.blocks: dict[int, _Block] = {}
        self.count = 0

    def get(self, seq: int) -> bytes | None:
        """One event, if it is kept."""
        packed = self.loose.get(seq)
        if packed is None and (block := self.blocks.get(seq >> BLOCK_BITS)) is not None:
            packed = block.event(seq % BLOCK_EVENTS)
        return packed

    def following(self, first: int, last: int) -> Iterator[bytes]:
        """The events from ``first`` to ``last``, up to the first that is not kept."""
        while first <= last:
            block = self.blocks.get(first >> BLOCK_BITS)
            if block is not None:
                upto = min(last, first | (BLOCK_EVENTS - 1))
                yield from block.events(first % BLOCK_EVENTS, upto % BLOCK_EVENTS)
                first = upto + 1
            elif (packed := self.loose.get(first)) is not None:
                yield packed
                first += 1
            else:
                return

    def add(self, seq: int, packed: bytes) -> bool:
        """Store an event. Returns False if it is already stored."""
        number = seq >> BLOCK_BITS
        if seq in self.loose or number in self.blocks:
            return False
        self.loose[seq] = packed
        self._count_loose(number, 1)
        return True

    def _count_loose(self, number: int, more: int) -> None:
        """Count ``more`` loose events in this segment. A complete segment becomes a block."""
        self.count += more
        held = self.loose_counts[number] = self.loose_counts.get(number, 0) + more
        if held == BLOCK_EVENTS:
            first = number << BLOCK_BITS
            taken = list(map(self.loose.pop, range(first, first + BLOCK_EVENTS)))
            self.blocks[number] = _Block(taken)
            del self.loose_counts[number]

    def add_all(self, first: int, packed: Sequence[bytes]) -> None:
        """Store consecutive events. A complete segment is a block at once."""
        place = 0
        while place < len(packed):
            seq = first + place
            number = seq >> BLOCK_BITS
            part = packed[place : place + BLOCK_EVENTS - seq % BLOCK_EVENTS]
            seqs = range(seq, seq + len(part))
            is_kept = number in self.blocks or number in self.loose_counts
            if len(part) == BLOCK_EVENTS and not is_kept:
                self.blocks[number] = _Block(part)
                self.count += BLOCK_EVENTS
            elif number not in self.blocks and self.loose.keys().isdisjoint(seqs):
                self.loose.update(zip(seqs, part, strict=True))
                self._count_loose(number, len(part))
            else:
                for offset, event in enumerate(part):
                    self.add(seq + offset, event)
            place += len(part)

    def replace(self, seq: int, packed: bytes) -> None:
        """Replace the bytes of a stored event."""
        if seq in self.loose:
            self.loose[seq] = packed
        else:
            events = self.blocks[seq >> BLOCK_BITS].events(0, BLOCK_EVENTS - 1)
            events[seq % BLOCK_EVENTS] = packed
            self.blocks[seq >> BLOCK_BITS] = _Block(events)

    def forget(self, upto: int) -> None:
        """Drop everything up to and including this seq."""
        cut = (upto + 1) >> BLOCK_BITS  # The segment of the first seq that stays.
        for number in [number for number in self.blocks if number <= cut]:
            block = self.blocks.pop(number)
            self.count -= BLOCK_EVENTS
            if number == cut:
                for seq in range(upto + 1, (number + 1) << BLOCK_BITS):
                    self.add(seq, block.event(seq % BLOCK_EVENTS))
        dropped = [seq for seq in self.loose if seq <= upto]
        for seq in dropped:
            del self.loose[seq]
            self.loose_counts[seq >> BLOCK_BITS] -= 1
        self.loose_counts = {number: held for number, held in self.loose_counts.items() if held}
        self.count -= len(dropped)

    def seqs(self) -> list[int]:
        """The stored seqs, ascending."""
        blocks = (
            seq
            for number in self.blocks
            for seq in range(number << BLOCK_BITS, (number + 1) << BLOCK_BITS)
        )
        return sorted([*self.loose, *blocks])


class EventLog:
    """The packed events of each origin above its *floor*, the seq up to which the log was
    trimmed."""

    def __init__(self) -> None:
        self._events: dict[ReplicaId, _Origin] = {}
        self._floors: dict[ReplicaId, int] = {}
        self.count = 0
        self.originals: dict[Dot, bytes] = {}
        """Events as they were before an erasure that a crash could still undo. `span` returns
        these, so that no peer keeps an erased event whose erasure is lost."""

    def floor(self, origin: ReplicaId) -> int:
        """The seq up to which, inclusive, events of ``origin`` may be missing from this log."""
        return self._floors.get(origin, 0)

    def floors(self) -> dict[ReplicaId, int]:
        """Origin -> the seq up to which its events were trimmed, if that is above 0."""
        return dict(self._floors)

    def add(self, origin: ReplicaId, seq: int, packed: bytes) -> None:
        """Store an event, unless the log was already trimmed up to its seq."""
        if seq <= self._floors.get(origin, 0):
            return
        events = self._events.get(origin)
        if events is None:
            events = self._events[origin] = _Origin()
        if events.add(seq, packed):
            self.count += 1

    def add_all(self, origin: ReplicaId, first: int, packed: Sequence[bytes]) -> None:
        """Store consecutive events, each as `add` does."""
        below = max(0, self._floors.get(origin, 0) + 1 - first)
        events = self._events.get(origin)
        if events is None:
            events = self._events[origin] = _Origin()
        before = events.count
        events.add_all(first + below, packed[below:])
        self.count += events.count - before

    def raise_floor(self, origin: ReplicaId, upto: int) -> bool:
        """Drop the events of ``origin`` up to ``upto``. Returns False if the floor is unchanged."""
        if upto <= self._floors.get(origin, 0):
            return False
        self._floors[origin] = upto
        events = self._events.get(origin)
        if events is not None:
            before = events.count
            events.forget(upto)
            self.count -= before - events.count
        return True

    def oldest(self, origin: ReplicaId) -> int | None:
        """The lowest seq kept."""
        events = self._events.get(origin)
        if events is None:
            return None
        blocks = min(events.blocks, default=None)
        oldest = min(events.loose, default=None)
        if blocks is not None and (oldest is None or blocks << BLOCK_BITS < oldest):
            oldest = blocks << BLOCK_BITS
        return oldest

    def size(self, origin: ReplicaId) -> int:
        """How many events of this origin are kept."""
        events = self._events.get(origin)
        return events.count if events is not None else 0

    def origins(self) -> list[ReplicaId]:
        """Origins with events, ascending."""
        return sorted(origin for origin, events in self._events.items() if events.count)

    def entries(self) -> Iterator[tuple[ReplicaId, int, bytes]]:
        """Everything kept, by origin and seq."""
        for origin in self.origins():
            events = self._events[origin]
            for seq in events.seqs():
                packed = events.get(seq)
                assert packed is not None
                yield origin, seq, packed

    def segments(self) -> list[tuple[ReplicaId, int]]:
        """(origin, number) of every segment with events, for `segment`."""
        return [
            (origin, number)
            for origin in self.origins()
            for number in (*self._events[origin].blocks, *self._events[origin].loose_counts)
        ]

    def segment(self, origin: ReplicaId, number: int) -> list[tuple[int, bytes]]:
        """The stored events of one segment, as (seq, event)."""
        events = self._events[origin]
        first = number << BLOCK_BITS
        seqs = range(first, first + BLOCK_EVENTS)
        return [(seq, packed) for seq in seqs if (packed := events.get(seq)) is not None]

    def replace(self, origin: ReplicaId, seq: int, packed: bytes) -> None:
        """Replace the bytes of a stored event."""
        self._events[origin].replace(seq, packed)

    def span(
        self, origin: ReplicaId, first: int, last: int, bytes_max: int
    ) -> tuple[Run | None, int]:
        """Events ``first``..``last`` up to the first gap or the byte limit, and their size."""
        events = self._events.get(origin)
        taken: list[bytes] = []
        size = RUN_OVERHEAD_BYTES
        if events is not None:
            following = events.following(first, last)
            if self.originals:
                shown = self.originals.get
                following = (shown((origin, seq), it) for seq, it in enumerate(following, first))
            for packed in following:
                size_then = size + len(packed) + EVENT_OVERHEAD_BYTES
                if size_then > bytes_max:
                    break
                taken.append(packed)
                size = size_then
        return (Run(origin, first, tuple(taken)), size) if taken else (None, 0)

    def runs(self, origin: ReplicaId, first: int, last: int) -> list[Run]:
        """Events ``first``..``last`` for sending, in runs that fit a frame each."""
        runs = []
        while first <= last:
            run, _ = self.span(origin, first, last, RUN_BYTES_MAX)
            if run is None:
                break  # Trimmed already: every disk of the roster has it.
            runs.append(run)
            first = run.last + 1
        return runs

    def missing_runs(
        self, holder: CausalContext, peer: CausalContext, bytes_max: int
    ) -> tuple[tuple[Run, ...], bool, bool]:
        """The events of ``holder`` that ``peer`` lacks, as (runs, more remain, peer is behind).

        The peer is behind if it lacks an event that this log does not hold. Every origin gets the
        same portion of the budget, so that a busy origin does not starve the others.
        """
        if peer.covers(holder):
            return (), False, False
        wanted = []
        behind = False
        for origin in holder.replicas():
            spans = peer.missing(holder, origin)
            if not spans:
                continue
            if spans[0][0] <= self.floor(origin):
                behind = True
                continue
            wanted.append((origin, spans))
        runs: list[Run] = []
        more = False
        left = bytes_max
        for position, (origin, spans) in enumerate(wanted):
            portion = left // (len(wanted) - position)
            for first, last in spans:
                run, size = self.span(origin, first, last, portion)
                if run is None:
                    more = True
                    break
                runs.append(run)
                portion -= size
                left -= size
                if run.last < last:
                    more = True
                    break
        if wanted and not runs:
            # These events came in a snapshot, above a gap: no later reply would bring them.
            more, behind = False, True
        return tuple(runs), more, behind
