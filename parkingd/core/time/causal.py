"""Tracks which events a replica has applied: its causal context, a version vector with gaps.

Each replica numbers its events from 1 without gaps, so nearly all of the set is one number per
replica: the *vector*, replica -> highest contiguous seq. Dots that arrived above a gap are kept as
*intervals* (first, last), both inclusive. They merge into the vector when the gap is filled.

Invariants:
  1. The intervals of an origin ascend, lie above its contiguous part, and are adjacent neither to
     each other nor to that part.
  2. An origin without intervals has no key in `intervals`.
  3. An origin with intervals has a key in `vector`, even if its value is 0.

Contexts form a lattice under `join`, which is set union.

Source: the causal context of Almeida, Shoker and Baquero, "Delta State Replicated Data Types"
(2018), section 7, in the form of intervals.
"""

from bisect import bisect_right
from collections.abc import Iterable
from typing import Final

from parkingd.core.time.ids import ReplicaId

type Span = tuple[int, int]
"""Inclusive (first, last) seqs of one origin."""
_FIRST: Final = 0
_LAST: Final = 1

type Part = tuple[ReplicaId, int, tuple[Span, ...]]
"""(origin, upto, intervals): the dots of one origin."""


class CausalContext:
    """Stores a set of dots compactly, as a version vector and the intervals above it."""

    __slots__ = ("_parts", "intervals", "vector")

    vector: dict[ReplicaId, int]
    """replica -> highest contiguous seq; read it freely, change it only through the methods."""
    intervals: dict[ReplicaId, list[Span]]

    def __init__(self, vector: dict[ReplicaId, int] | None = None) -> None:
        self.vector = {} if vector is None else dict(vector)
        self.intervals = {}
        self._parts: tuple[Part, ...] | None = None
        """The cached result of `parts`; None after a change."""

    def contains(self, origin: ReplicaId, seq: int) -> bool:
        """Whether the event with the dot (origin, seq) was applied, so that a duplicate can be
        skipped; seq counts from 1."""
        if seq <= self.vector.get(origin, 0):
            return True
        spans = self.intervals.get(origin)
        if spans is None:
            return False
        index = bisect_right(spans, seq, key=_first)
        return index > 0 and spans[index - 1][_LAST] >= seq

    def add(self, origin: ReplicaId, seq: int) -> bool:
        """Include one dot. False if it was included already."""
        vector = self.vector
        upto = vector.get(origin, 0)
        if seq == upto + 1 and origin not in self.intervals:
            vector[origin] = seq
            self._parts = None
            return True
        if seq <= upto or self.contains(origin, seq):
            return False
        self.add_span(origin, seq, seq)
        return True

    def add_span(self, origin: ReplicaId, first: int, last: int) -> None:
        """Include the dots from ``first`` to ``last``, both inclusive, 1 <= first <= last."""
        assert 1 <= first <= last, (first, last)
        self._parts = None
        upto = self.vector.setdefault(origin, 0)
        if last <= upto:
            return
        spans = self.intervals.get(origin)
        if spans is None:
            if first <= upto + 1:
                self.vector[origin] = last
            else:
                self.intervals[origin] = [(first, last)]
            return
        # Everything from `low` up to (not including) `high` touches or overlaps the new span.
        low = bisect_right(spans, first - 2, key=_last)
        high = bisect_right(spans, last + 1, key=_first)
        if low < high:
            first = min(first, spans[low][_FIRST])
            last = max(last, spans[high - 1][_LAST])
        if first <= upto + 1:
            self.vector[origin] = last
            del spans[:high]
        else:
            spans[low:high] = [(first, last)]
        if not spans:
            del self.intervals[origin]

    def touch(self, origin: ReplicaId) -> None:
        """Add this replica to the vector, even if none of its dots is held."""
        self._parts = None
        self.vector.setdefault(origin, 0)

    def join(self, other: CausalContext) -> None:
        """Include everything that ``other`` includes."""
        for origin, upto in other.vector.items():
            if upto:
                self.add_span(origin, 1, upto)
            else:
                self.touch(origin)
        for origin, spans in other.intervals.items():
            for first, last in spans:
                self.add_span(origin, first, last)

    def copy(self) -> CausalContext:
        """Return an independent context with the same dots."""
        clone = CausalContext(self.vector)
        clone.intervals = {origin: list(spans) for origin, spans in self.intervals.items()}
        return clone

    def covers(self, other: CausalContext) -> bool:
        """Whether every dot of ``other`` is in this set."""
        if other.intervals:
            return not any(self.missing(other, origin) for origin in other.vector)
        held = self.vector.get
        for origin, upto in other.vector.items():  # noqa: SIM110
            if upto > held(origin, 0):
                return False
        return True

    def upto(self, origin: ReplicaId) -> int:
        """Return this origin's entry of the version vector: its highest contiguous seq; 0 if
        unknown."""
        return self.vector.get(origin, 0)

    def highest(self, origin: ReplicaId) -> int:
        """Return the highest seq of this origin, even if there are gaps below it; 0 if none."""
        spans = self.intervals.get(origin)
        return spans[-1][_LAST] if spans else self.vector.get(origin, 0)

    def gaps(self, origin: ReplicaId) -> list[Span]:
        """List the ranges of seqs that are missing below the highest one, ascending."""
        return _gaps(self.vector.get(origin, 0), self.intervals.get(origin, []))

    def missing(self, other: CausalContext, origin: ReplicaId) -> list[Span]:
        """Find the events to fetch: the spans of this origin that ``other`` holds and this context
        lacks, ascending."""
        highest = other.highest(origin)
        upto = self.vector.get(origin, 0)
        if highest <= upto:
            return []
        if origin not in self.intervals and origin not in other.intervals:
            return [(upto + 1, highest)]
        lacking = self.gaps(origin)
        end = self.highest(origin)
        if end < highest:
            lacking.append((end + 1, highest))
        held: list[Span] = other.intervals.get(origin, [])
        other_upto = other.vector.get(origin, 0)
        if other_upto:
            held = [(1, other_upto), *held]
        return _intersection(lacking, held)

    def replicas(self) -> list[ReplicaId]:
        """List every known replica, ascending."""
        return sorted(self.vector)

    def parts(self) -> tuple[Part, ...]:
        """Export the context as plain data, for the disk and the wire, ascending by replica."""
        if self._parts is None:
            spans = self.intervals.get
            held = sorted(self.vector.items())
            self._parts = tuple([(origin, upto, tuple(spans(origin, ()))) for origin, upto in held])
        return self._parts

    @classmethod
    def from_parts(cls, parts: Iterable[Part]) -> CausalContext:
        """Build a context from the plain data that `parts` returns. Raises ValueError if the parts
        break an invariant."""
        context = cls()
        vector = context.vector
        before = -1
        for origin, upto, intervals in parts:
            if origin <= before:
                raise ValueError("origins do not ascend")
            if upto < 0:
                raise ValueError("a negative seq")
            before = origin
            vector[origin] = upto
            if intervals:
                end = upto
                for first, last in intervals:
                    if first <= end + 1 or last < first:
                        raise ValueError("intervals touch, overlap or do not ascend")
                    end = last
                context.intervals[origin] = list(intervals)
        return context

    def __eq__(self, other: object) -> bool:
        """Whether both hold the same dots. A known replica without any dot makes no difference."""
        if not isinstance(other, CausalContext):
            return NotImplemented
        if self.intervals != other.intervals:
            return False
        return self.vector == other.vector or _without_zeros(self.vector) == _without_zeros(
            other.vector
        )

    def __repr__(self) -> str:
        return f"CausalContext({self.parts()!r})"


def _first(span: Span) -> int:
    return span[_FIRST]


def _last(span: Span) -> int:
    return span[_LAST]


def _without_zeros(vector: dict[ReplicaId, int]) -> dict[ReplicaId, int]:
    return {origin: upto for origin, upto in vector.items() if upto}


def _gaps(upto: int, spans: list[Span]) -> list[Span]:
    gaps = []
    for first, last in spans:
        gaps.append((upto + 1, first - 1))
        upto = last
    return gaps


def _intersection(left: list[Span], right: list[Span]) -> list[Span]:
    """Intersect two ascending lists of disjoint spans."""
    common: list[Span] = []
    left_index = right_index = 0
    while left_index < len(left) and right_index < len(right):
        left_span, right_span = left[left_index], right[right_index]
        first = max(left_span[_FIRST], right_span[_FIRST])
        last = min(left_span[_LAST], right_span[_LAST])
        if first <= last:
            common.append((first, last))
        if left_span[_LAST] < right_span[_LAST]:
            left_index += 1
        else:
            right_index += 1
    return common
