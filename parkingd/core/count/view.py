"""`count likely`: the number of cars inside as a function of the record and the time.

Cameras misread and miss cars, so the stays alone drift. The view writes nothing, and each of its
errors expires (docs/internals/cars.md#counting):
  1. A stay counts for a limited time: see `visits`.
  2. An unmatched exit hides one similar stay: see `pairing`.
  3. Any other unmatched exit is *anonymous*. For as long as an ordinary stay counts, it subtracts
     one of the counted cars that came before it.
  4. Some cars stay longer than they count. Their mean number in the last week is added. By
     Little's law that is the time by which their exits were overdue, divided by a week.
  5. For as long as an ordinary stay counts, a count by hand replaces all that came before it.

The stays and the list report each change, and the next read evaluates only those plates again.

Invariant: the result equals that of a new view of the same records in the same minute.
"""

from __future__ import annotations

from bisect import bisect, bisect_left
from collections.abc import Callable, Iterator
from typing import Final, TypeVar

from parkingd.core.cars.plate_list import PlateList
from parkingd.core.cars.stays import Stays
from parkingd.core.count.pairing import Pairing
from parkingd.core.count.visits import HOUR, MINUTE, WEEK, Limits, UnmatchedExit, Visit, evidence_of
from parkingd.core.events.records import Stay, dot_of
from parkingd.core.lot.hand_count import HandCount
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.lot.registers import STAY_HOURS
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import HybridTime

AHEAD_MAX: Final = 5 * MINUTE
"""A count by hand that is further in the future came from a wrong clock, and is ignored."""

_T = TypeVar("_T", Visit, UnmatchedExit, tuple[HybridTime, Visit])


def _put(items: list[_T], item: _T, *, is_member: bool) -> None:
    """Add to or remove from a sorted list. Both are idempotent."""
    place = bisect_left(items, item)
    is_there = items[place : place + 1] == [item]
    items[place : place + is_there] = [item] * is_member


class CountView:
    """The counted stays of one lot. Under `count listed` those are all, and it stores nothing."""

    def __init__(self, stays: Stays, plates: PlateList, metadata: LotMetadata) -> None:
        self._stays, self._plates, self._metadata = stays, plates, metadata
        self.now: HybridTime = 0
        """The start of the current minute; read only."""
        self.watchers: set[Callable[[str], None]] = set()
        """Called with the key of each slot whose `counted` stays may have changed."""
        self._limits: Limits | None = None
        self._settings_changed, self._erasure_stamp = 0, stays.erasure_stamp
        self._marked: set[str] = set()
        self._clear()

    def _clear(self) -> None:
        self._evidence: dict[str, list[Visit | UnmatchedExit]] = {}
        self._pairing = Pairing()
        self._open: list[Visit] = []
        """The open visits that no exit hides. This list and the next three are sorted."""
        self._open_by_start: list[tuple[HybridTime, Visit]] = []
        self._ended: list[tuple[HybridTime, Visit]] = []
        self._exits: list[UnmatchedExit] = []
        self._corrections: tuple[list[HybridTime], int] | None = None
        """A cache: the times of the anonymous exits, and the number of overdue cars."""
        self._cars: int | None = None

    def advance(self, now_ms: int) -> None:
        """Set the cluster time, in wall milliseconds. It may go back."""
        now = from_ms(now_ms) // MINUTE * MINUTE
        if now != self.now:
            first, last = sorted(bisect(self._open, (it + 1,)) for it in (self.now, now))
            self.now, self._corrections, self._cars = now, None, None
            for visit in self._open[first:last]:
                self._notify(visit)

    # --- results -------------------------------------------------------------------------

    def cars(self) -> int:
        """The number of cars inside. The lot must have `count likely`."""
        self.refresh()
        if self._cars is None:
            exits, overdue = self._current_corrections()
            if (count := self._hand_count()) is None:
                cars = len(self._open) - bisect(self._open, (self.now + 1,))
            else:
                cars, overdue = count.cars + self._entries_after(count.time), 0
            cars -= len(exits)
            # An exit cannot take a car that came after it. Each later exit may raise that floor by
            # one at most, so those that cannot reach the count are skipped.
            place = 0
            while place < len(exits):
                floor = self._entries_after(exits[place]) - (len(exits) - place - 1)
                cars = max(cars, floor)
                place += cars - floor + 1
            self._cars = cars + overdue
        return self._cars

    def counted(self, plate: str) -> tuple[Stay, ...]:
        """The visible stays of this plate, without those that are probably gone."""
        stays = self._stays.seen(plate)
        if not stays or not self._metadata.is_likely:
            return stays
        dots = [it.dot for it in self._counted_visits(plate)]
        return tuple([it for it in stays if dot_of(it) in dots])

    def spaces_of(self, plate: str) -> int:
        """The number of cars by which the count is sure to fall if this plate's stays end."""
        if not self._metadata.is_likely:
            return len(self._stays.seen(plate))
        visits, count = self._counted_visits(plate), self._hand_count() or HandCount()
        exits, _ = self._current_corrections()
        return sum(it.start > max([count.time, *exits[-1:]]) for it in visits)

    def oldest_plates(self) -> Iterator[str]:
        """The plates of the counted stays, the oldest first."""
        self.refresh()
        return (it.plate for _, it in self._open_by_start if it.until > self.now)

    def gone_before(self, time: HybridTime) -> list[Visit]:
        """The open visits that stopped counting before this time."""
        self.refresh()
        hidden = map(self._pairing.visit_of.get, self._exits[: bisect(self._exits, (time,))])
        expired = self._open[: bisect(self._open, (time,))]
        return expired + [it for it in hidden if it and not it.end]

    def overdue(self) -> list[Visit]:
        """The visits of the last week that no longer counted when their car left."""
        self.refresh()
        visits = self._unpaired_ends(self.now - WEEK)
        return [it for it in visits if it.has_exit and it.until < it.end]

    def _counted_visits(self, plate: str) -> list[Visit]:
        self.refresh()
        found = self._evidence.get(self._stays.slot_key(plate), ())
        visits = (it for it in found if isinstance(it, Visit) and not it.end)
        return [it for it in visits if it.until > self.now and it not in self._pairing.exit_of]

    def _entries_after(self, time: HybridTime) -> int:
        return len(self._open_by_start) - bisect(self._open_by_start, (time + 1,))

    def _unpaired_ends(self, after: HybridTime) -> list[Visit]:
        ended = self._ended[bisect(self._ended, (after + 1,)) :]
        return [it for _, it in ended if it not in self._pairing.exit_of]

    def _hand_count(self) -> HandCount | None:
        assert self._limits is not None
        stay, count = self._limits.stay, self._limits.hand_count
        return count if count.time and -AHEAD_MAX < self.now - count.time < stay else None

    def _current_corrections(self) -> tuple[list[HybridTime], int]:
        if self._corrections is None:
            # An exit that is over a week late more likely ends a visit whose entry was missed.
            overdue = sum(late for it in self.overdue() if (late := it.end - it.until) < WEEK)
            self._corrections = self._anonymous_exits(), round(overdue / WEEK)
        return self._corrections

    def _anonymous_exits(self) -> list[HybridTime]:
        """The times of the exits that have ended no counted stay, ascending. The cars of a count
        by hand have no plates, so their exits are among these."""
        assert self._limits is not None
        count, visit_of = self._hand_count(), self._pairing.visit_of
        after = self.now - self._limits.stay if count is None else count.time
        exits, ended = self._exits[bisect(self._exits, (after + 1,)) :], self._unpaired_ends(after)
        times = [it.time for it in exits if it not in visit_of]
        missed: list[HybridTime] = []
        for visit in {it.plate: it for it in ended if not it.has_exit}.values():
            place = bisect(times, visit.start)
            if place < len(times) and times[place] < min(visit.until, visit.end):
                time = times.pop(place)  # That exit was probably this car's.
            else:
                time = visit.end
            if visit.start <= after < visit.until:
                missed.append(time)
        if count is not None:
            times += [it.time for it in exits if it in visit_of and visit_of[it].start <= after]
            times += [it.end for it in ended if it.has_exit and it.start <= after]
            times += missed[max(0, -count.first_difference) :]  # The first had left before.
        return sorted(times)

    # --- changes -------------------------------------------------------------------------

    def refresh(self) -> None:
        """Evaluate the plates that have changed."""
        stays = self._stays
        if self._settings_changed != self._metadata.settings_changed:
            self._follow_settings()
        if self._erasure_stamp is not stays.erasure_stamp:
            self._erasure_stamp = stays.erasure_stamp
            self._marked.update(self._evidence, stays.erased)
        if not self._marked:
            return
        removed: set[Visit | UnmatchedExit] = set()
        added: set[Visit | UnmatchedExit] = set()
        for slot in self._marked:
            removed.update(self._evidence.pop(slot, ()))
            limits = self._limits if stays.slot_key(slot) == slot else None
            if limits and (found := evidence_of(stays, self._plates, slot, limits)):
                self._evidence[slot] = found
                added.update(found)
        self._marked.clear()
        removed, added = removed - added, added - removed
        for item in removed:
            self._pairing.remove(item)
            self._index(item, is_member=False)
        # Visits go first, because they need no search while there is no later exit.
        for item in sorted(added, key=lambda it: (isinstance(it, UnmatchedExit), it)):
            self._pairing.add(item)
            self._index(item, is_member=True)
        for visit in self._pairing.update():
            self._corrections = None
            if visit not in removed and not visit.end:
                self._index(visit, is_member=visit not in self._pairing.exit_of)

    def _follow_settings(self) -> None:
        metadata, stays, limits = self._metadata, self._stays, None
        self._settings_changed = metadata.settings_changed
        if metadata.is_likely:
            stay = int(metadata.rule(STAY_HOURS)) * HOUR
            counts = metadata.hand_count._replace(difference=0), metadata.first_estimate
            count = max(counts, key=lambda it: it.time)
            limits = Limits(
                stay, metadata.devices.sees_exits, count, from_ms(max(1_000, metadata.reread_ms))
            )
        if limits != self._limits:
            for visit in (*self._open, *self._pairing.exit_of):
                self._notify(visit)
            self._clear()  # That is faster than to remove each visit.
            self._limits = limits
            change = set.discard if limits is None else set.add
            change(stays.watchers, self._marked.add)
            change(self._plates.watchers, self._mark_text)
            self._marked.update(stays.plates())

    def _mark_text(self, text: str) -> None:
        self._marked.update(map(self._stays.slot_key, (text, *self._stays.spellings(text))))

    def _index(self, item: Visit | UnmatchedExit, *, is_member: bool) -> None:
        self._cars = None
        if isinstance(item, UnmatchedExit):
            self._corrections = None
            _put(self._exits, item, is_member=is_member)
        elif item.end:
            self._corrections = None
            _put(self._ended, (item.end, item), is_member=is_member)
        else:
            _put(self._open, item, is_member=is_member)
            _put(self._open_by_start, (item.start, item), is_member=is_member)
            self._notify(item)

    def _notify(self, visit: Visit) -> None:
        for watcher in self.watchers:
            watcher(self._stays.slot_key(visit.plate))
