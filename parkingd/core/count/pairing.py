"""Pairs each unmatched exit with a visit whose plate is similar.

Exits choose in time order. Each takes the visit with the most similar plate that was open at its
time and is not taken, and among equals the latest. A change can affect only the exits that are
connected to it by shared candidates, so only those choose again.

Invariant: the pairs depend on the sets of visits and exits, and not on the order of the changes.
"""

from parkingd.core.count.visits import ExitWithoutStay, Visit
from parkingd.core.events.erased import is_erased
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.plates.similarity import CompactIndex
from parkingd.core.time.ids import HYBRID_MAX

type Pair = tuple[Visit, ExitWithoutStay]


class Pairing:
    """The pairs of a changing set of visits and exits."""

    def __init__(self) -> None:
        self.exit_of: dict[Visit, ExitWithoutStay] = {}
        """Visit -> the exit that is paired with it; read only, and valid after `update`."""
        self._visits, self._exits = CompactIndex[Visit](), CompactIndex[ExitWithoutStay]()
        self._distances: dict[Visit | ExitWithoutStay, dict[Visit | ExitWithoutStay, int]] = {}
        """The graph of candidates. Each edge connects an exit and a visit."""
        self._changed: set[Visit | ExitWithoutStay] = set()
        self._latest_exit = 0
        self.searches = 0
        """The number of searches for similar plates so far, which are the slow step; read only."""

    def add(self, item: Visit | ExitWithoutStay) -> None:
        """Add a visit or an exit."""
        if is_unreadable(item.plate) or is_erased(item.plate):
            return
        if isinstance(item, ExitWithoutStay):
            self._exits.add(item)
            self._latest_exit = max(self._latest_exit, item.end)
            self.searches += 1
            for visit, distance in self._visits.like(item.plate):
                self._connect(item, visit, distance)
            return
        self._visits.add(item)
        if item.start < self._latest_exit:
            self.searches += 1
            for exit_, distance in self._exits.like(item.plate):
                self._connect(exit_, item, distance)

    def _connect(self, exit_: ExitWithoutStay, visit: Visit, distance: int) -> None:
        if visit.start < exit_.end <= (visit.end or HYBRID_MAX):
            self._distances.setdefault(exit_, {})[visit] = distance
            self._distances.setdefault(visit, {})[exit_] = distance
            self._changed.add(exit_)

    def remove(self, item: Visit | ExitWithoutStay) -> None:
        """Remove a visit or an exit."""
        index = self._visits if isinstance(item, Visit) else self._exits
        index.discard(item)
        for other in self._distances.pop(item, ()):
            del self._distances[other][item]
            self._changed |= {item, other}

    def update(self) -> tuple[set[Pair], set[Pair]]:
        """Choose the pairs that the changes may affect. Returns the lost and the new pairs."""
        affected, self._changed = self._changed, set()
        queue = list(affected)
        for item in queue:
            connected = self._distances.get(item, {}).keys() - affected
            affected |= connected
            queue.extend(connected)
        visits = (it for it in affected if isinstance(it, Visit))
        old = {(it, self.exit_of.pop(it)) for it in visits if it in self.exit_of}
        new: set[Pair] = set()
        for exit_ in sorted(it for it in affected if isinstance(it, ExitWithoutStay)):
            free = [
                (distance, -it.start, it)
                for it, distance in self._distances.get(exit_, {}).items()
                if isinstance(it, Visit) and it not in self.exit_of
            ]
            if free:
                *_, visit = min(free)
                self.exit_of[visit] = exit_
                new.add((visit, exit_))
        return old - new, new - old
