"""Pairs each unmatched exit with the visit that it has probably ended.

Exits choose in time order. Each takes the visit with the most similar plate that counted at its
time and is not taken, and among equals the latest. A change can affect only the exits that are
connected to it by shared candidates, so only those choose again.

Invariant: the pairs depend on the sets of visits and exits, and not on the order of the changes.
"""

from __future__ import annotations

from parkingd.core.count.visits import UnmatchedExit, Visit
from parkingd.core.events.erased import is_erased
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.plates.similarity import CompactIndex


class Pairing:
    """The pairs of a changing set of visits and exits."""

    def __init__(self) -> None:
        self.exit_of: dict[Visit, UnmatchedExit] = {}
        self.visit_of: dict[UnmatchedExit, Visit] = {}
        """Both are read only, and valid after `update`."""
        self._visits, self._exits = CompactIndex[Visit](), CompactIndex[UnmatchedExit]()
        self._distances: dict[Visit | UnmatchedExit, dict[Visit | UnmatchedExit, int]] = {}
        """The graph of candidates. Each edge connects an exit and a visit."""
        self._changed: set[Visit | UnmatchedExit] = set()
        self._latest_exit = 0

    def add(self, item: Visit | UnmatchedExit) -> None:
        """Add a visit or an exit."""
        if is_unreadable(item.plate) or is_erased(item.plate):
            return
        if isinstance(item, UnmatchedExit):
            self._exits.add(item.plate, item)
            self._latest_exit = max(self._latest_exit, item.time)
            for visit, distance in self._visits.like(item.plate):
                self._connect(item, visit, distance)
        elif not item.has_exit or item.until < item.end:  # A late exit may belong to a later visit.
            self._visits.add(item.plate, item)
            if item.start < self._latest_exit:
                for exit_, distance in self._exits.like(item.plate):
                    self._connect(exit_, item, distance)

    def _connect(self, exit_: UnmatchedExit, visit: Visit, distance: int) -> None:
        if visit.start < exit_.time < min(visit.until, visit.end or visit.until):
            self._distances.setdefault(exit_, {})[visit] = distance
            self._distances.setdefault(visit, {})[exit_] = distance
            self._changed.add(exit_)

    def remove(self, item: Visit | UnmatchedExit) -> None:
        """Remove a visit or an exit."""
        (self._visits if isinstance(item, Visit) else self._exits).discard(item.plate, item)
        for other in self._distances.pop(item, ()):
            del self._distances[other][item]
            self._changed |= {item, other}

    def update(self) -> list[Visit]:
        """Choose the pairs that the changes may affect. Returns their visits."""
        affected, self._changed = self._changed, set()
        queue = list(affected)
        for item in queue:
            connected = self._distances.get(item, {}).keys() - affected
            affected |= connected
            queue.extend(connected)
        visits = [it for it in affected if isinstance(it, Visit)]
        for visit in visits:
            if visit in self.exit_of:
                del self.visit_of[self.exit_of.pop(visit)]
        for exit_ in sorted(it for it in affected if isinstance(it, UnmatchedExit)):
            free = [
                (distance, -it.start, it)
                for it, distance in self._distances.get(exit_, {}).items()
                if isinstance(it, Visit) and it not in self.exit_of
            ]
            if free:
                *_, visit = min(free)
                self.visit_of[exit_], self.exit_of[visit] = visit, exit_
        return visits
