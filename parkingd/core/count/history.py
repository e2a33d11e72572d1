"""The visits and exits of all plates in time order, after similar plates have been paired."""

from collections import defaultdict
from collections.abc import Iterator
from heapq import merge
from operator import attrgetter

from parkingd.core.count.expiry import StayLengths
from parkingd.core.count.pairing import Pair, Pairing
from parkingd.core.count.sorted_lists import insert, remove
from parkingd.core.count.visits import Evidence, ExitWithoutStay, FinishedVisit, Kind, Visit
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.time.ids import HybridTime


class VisitHistory:
    """The visits and exits of one lot. All attributes are read only, and all lists are sorted."""

    def __init__(self) -> None:
        self.pairing = Pairing()
        self.open: dict[Kind, list[Visit]] = {kind: [] for kind in Kind}
        self.unreadable: list[Visit] = []
        """The open visits whose plate could not be read."""
        self.replaced: list[tuple[HybridTime, Visit]] = []
        """(end, visit) for each visit that a later entry or a removal has ended without an exit."""
        self.anonymous: list[ExitWithoutStay] = []
        """The exits that have neither their own stay nor a similar one."""
        self.finished: list[FinishedVisit] = []
        """The finished visits. A visit that is paired with the exit of a similar plate is among
        them, and then neither the visit nor the exit is in any other list."""
        self.lengths = {kind: StayLengths() for kind in Kind}
        self.entry_times: list[HybridTime] = []
        self.exit_times: defaultdict[int, list[HybridTime]] = defaultdict(list)
        """Gate -> the times of its exits."""
        self._removed: set[Evidence] = set()
        self._added: set[Evidence] = set()
        """The changes since the last `commit`."""

    def add(self, item: Evidence) -> None:
        """Add an item with the next `commit`."""
        if not isinstance(item, FinishedVisit):
            self.pairing.add(item)
        if item in self._removed:
            self._removed.remove(item)  # An erasure has moved it to another slot.
        else:
            self._added.add(item)

    def remove(self, item: Evidence) -> None:
        """Remove a committed item with the next `commit`."""
        if not isinstance(item, FinishedVisit):
            self.pairing.remove(item)
        self._removed.add(item)

    def commit(self) -> tuple[list[Evidence], list[Evidence]]:
        """Apply the changes. Returns the items that the lists have lost and gained."""
        removed, added = self._removed, self._added
        self._removed, self._added = set(), set()
        old_pairs, new_pairs = self.pairing.update()
        was_paired = {it for pair in old_pairs for it in pair}
        is_paired = {it for pair in new_pairs for it in pair}
        lost = [*((removed | is_paired) - was_paired - added), *map(_finished, old_pairs)]
        gained = [*((added | was_paired) - is_paired - removed), *map(_finished, new_pairs)]
        for item in lost:
            self._delete(item)
        for item in gained:
            self._insert(item)
        return lost, gained

    def ended(self) -> Iterator[Evidence]:
        """All exits and all visits that have ended, in the order of their ends."""
        replaced = (visit for _, visit in self.replaced)
        paired = sorted((it for it in self.pairing.exit_of if it.end), key=attrgetter("end"))
        return merge(self.finished, self.anonymous, replaced, paired, key=attrgetter("end"))

    def _insert(self, item: Evidence) -> None:
        if not isinstance(item, ExitWithoutStay):
            insert(self.entry_times, item.start)
        if not isinstance(item, Visit):
            insert(self.exit_times[item.gate], item.end)
        match item:
            case ExitWithoutStay():
                insert(self.anonymous, item)
            case FinishedVisit():
                insert(self.finished, item)
                self.lengths[item.kind].add(item)
            case Visit(end=0):
                insert(self.open[item.kind], item)
                if is_unreadable(item.plate):
                    insert(self.unreadable, item)
                self.lengths[item.kind].add(item)
            case Visit():
                insert(self.replaced, (item.end, item))

    def _delete(self, item: Evidence) -> None:
        if not isinstance(item, ExitWithoutStay):
            remove(self.entry_times, item.start)
        if not isinstance(item, Visit):
            remove(self.exit_times[item.gate], item.end)
        match item:
            case ExitWithoutStay():
                remove(self.anonymous, item)
            case FinishedVisit():
                remove(self.finished, item)
                self.lengths[item.kind].remove(item)
            case Visit(end=0):
                remove(self.open[item.kind], item)
                if is_unreadable(item.plate):
                    remove(self.unreadable, item)
                self.lengths[item.kind].remove(item)
            case Visit():
                remove(self.replaced, (item.end, item))


def _finished(pair: Pair) -> FinishedVisit:
    visit, exit_ = pair
    return FinishedVisit(exit_.end, visit.start, exit_.plate, visit.kind, exit_.gate)
