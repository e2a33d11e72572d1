"""Lets each anonymous exit end the latest open visit before it, last in, first out.

An anonymous exit is an exit that matches no plate. The open visits form a stack, so a visit whose
car has left unseen sinks to the bottom, grows old, and expires. If the car of an ended visit leaves
under its own plate after all, the exit moves on to the next older visit.

The pairs are not stored. As in a hash table with linear probing, the set of taken visits does not
depend on the order in which the exits choose.

Invariant: a visit is ended exactly if more exits than ended visits come after it.
"""

from bisect import bisect, bisect_left, insort

from parkingd.core.count.sorted_lists import contains, first_after, remove
from parkingd.core.count.visits import Visit
from parkingd.core.time.ids import HybridTime


class VisitStack:
    """A changing set of visits and exits. All lists are sorted, and read only."""

    def __init__(self, visits: list[Visit], exits: list[HybridTime]) -> None:
        self.visits, self.exits = visits, exits
        self.remaining: list[Visit] = []
        """The visits that no exit has ended."""
        self._changed: list[Visit] = []
        """The visits that were ended or revived since the last `take_changed`."""
        remaining = self.remaining
        pushed = 0
        count = len(visits)
        for time in exits:
            while pushed < count and visits[pushed].start < time:
                remaining.append(visits[pushed])
                pushed += 1
            if remaining:
                remaining.pop()
        remaining += visits[pushed:]

    def mark_all_changed(self) -> None:
        """Make the next `take_changed` report every visit."""
        self._changed += self.visits

    def take_changed(self) -> list[Visit]:
        """Hand over the visits that were ended or revived since the last call."""
        changed, self._changed = self._changed, []
        return changed

    @property
    def surplus_exits(self) -> int:
        """The number of exits that have found no visit."""
        return len(self.exits) - (len(self.visits) - len(self.remaining))

    def surplus(self) -> list[HybridTime]:
        """The exits that have found no visit."""
        found: list[HybridTime] = []
        wanted = self.surplus_exits
        for earlier, time in enumerate(self.exits):
            if len(found) == wanted:
                break
            if earlier - len(found) == first_after(self.visits, time - 1):
                found.append(time)
        return found

    def until(self, time: HybridTime) -> VisitStack:
        """A stack of the visits and exits up to this time."""
        visits = self.visits[: first_after(self.visits, time)]
        return VisitStack(visits, self.exits[: bisect(self.exits, time)])

    def ended(self) -> list[Visit]:
        """The visits that an exit has ended."""
        return sorted(set(self.visits).difference(self.remaining))

    def add_visit(self, visit: Visit) -> None:
        """Add a visit. It may take the exit of an older one."""
        index = bisect_left(self.visits, visit)
        self.visits.insert(index, visit)
        self._revive_one(index)

    def remove_visit(self, visit: Visit) -> None:
        """Remove a visit. Its exit, if it has one, moves to an older visit."""
        remove(self.visits, visit)
        if contains(self.remaining, visit):
            remove(self.remaining, visit)
        else:
            self._end_before(bisect_left(self.remaining, visit))

    def add_exit(self, time: HybridTime) -> None:
        """Add an exit."""
        insort(self.exits, time)
        self._end_before(first_after(self.remaining, time - 1))

    def remove_exit(self, time: HybridTime) -> None:
        """Remove an exit."""
        remove(self.exits, time)
        self._revive_one(first_after(self.visits, time - 1) - 1)

    def _end_before(self, index: int) -> None:
        if index:
            self._changed.append(self.remaining.pop(index - 1))

    def _revive_one(self, index: int) -> None:
        """Revive the latest visit up to this index for which no exit is left, if there is one."""
        while index >= 0:
            visit = self.visits[index]
            place = bisect_left(self.remaining, visit)
            later_visits = len(self.visits) - index - 1
            later_ended = later_visits - (len(self.remaining) - place)
            exits_left = len(self.exits) - bisect(self.exits, visit.start) - later_ended
            if not exits_left:
                self.remaining.insert(place, visit)
                self._changed.append(visit)
                return
            assert exits_left > 0
            index -= exits_left  # Each of these exits ends one of the next older visits.
