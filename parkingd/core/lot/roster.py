"""Causal stability: the replicas that must have an event on disk before it may be discarded.

The *roster* is every replica that the local context or any received vector names, except the
*released* replicas: those that were decommissioned, or replaced by a newer replica of the same name
(`LotMetadata.released`). The roster is not the list of live members: neither time nor silence
removes a replica from it.
"""

from collections.abc import Iterable, Mapping, Set

from parkingd.core.lot.agreed_log import AGREED
from parkingd.core.time.ids import SEQ_MAX, ReplicaId, Vector


class Roster:
    """A matrix clock: the durable version vector of each replica, including this one."""

    def __init__(self) -> None:
        self.durable: dict[ReplicaId, Vector] = {}
        self.named: dict[ReplicaId, None] = {}
        """The replicas that any received vector names."""
        self._covered: Vector = {}
        """The cached result of `covered_by_all`."""
        self._cache_key: tuple[frozenset[ReplicaId], frozenset[ReplicaId]] | None = None
        """The origins and released replicas that the cached result is for; None after a change."""

    def heard(self, replica: ReplicaId, durable: Vector) -> None:
        """Record the version vector that ``replica`` reports to have on disk."""
        known = self.durable.get(replica)
        if known is None:
            known = self.durable[replica] = {}
            self._cache_key = None
        for origin, upto in durable.items():
            if upto > known.get(origin, 0):
                known[origin] = upto
                self.named[origin] = None
                self._cache_key = None

    def add_replicas(self, replicas: Iterable[ReplicaId]) -> None:
        """Add these replicas to the roster: no event is discarded before their disks have it."""
        for replica in replicas:
            self.named[replica] = None
            self._cache_key = None

    def members(self, vector: Mapping[ReplicaId, int], released: Set[ReplicaId]) -> list[ReplicaId]:
        """The replicas whose disks must have an event before it is discarded, ascending. The origin
        of the agreed log is not among them, because it has no disk of its own."""
        named = {**vector, **self.named}
        return sorted([r for r in named if r not in released and r != AGREED])

    def covered_by_all(self, vector: Mapping[ReplicaId, int], released: Set[ReplicaId]) -> Vector:
        """The stable vector: for each origin, the seq up to which every disk of the roster has its
        events. The caller must not modify it.

        The result is empty until every replica of the roster has reported its vector.
        """
        cache_key = frozenset(vector), frozenset(released)
        if self._cache_key != cache_key:
            self._cache_key = cache_key
            rows = [self.durable.get(member) for member in self.members(vector, released)]
            lookups = [row.get for row in rows if row is not None]
            self._covered = (
                {origin: min([upto(origin, 0) for upto in lookups]) for origin in vector}
                if lookups and len(lookups) == len(rows)
                else {}
            )
        return self._covered

    def causally_stable(self, vector: Mapping[ReplicaId, int], released: Set[ReplicaId]) -> Vector:
        """The vector of the events that every disk has, and that no earlier event can still follow.

        This is `covered_by_all`, with two differences:
          - The result is empty while a replica reports events of its own that have not arrived
            here. The replica may have recorded such an event before it received an exit, so the
            event may be older than that exit. Every event that it records afterwards is later. The
            events of a ``released`` (retired) replica id count as its own too, because that may be
            its earlier id.
          - A released replica may have left a gap that nobody can fill, so that no vector covers
            its events after the gap. These events count as stable when all disks have everything
            else.
        """
        covered = self.covered_by_all(vector, released)
        if not covered:
            return covered
        for member in self.members(vector, released):
            durable = self.durable[member]
            if any(durable.get(it, 0) > vector.get(it, 0) for it in (member, *released)):
                return {}
        if covered == vector:
            return covered | dict.fromkeys(released, SEQ_MAX)
        return covered
