"""Selects the open visits that count at one time.

The visits of one kind and day, on one side of the count by hand, form a *cohort*. In each cohort
the latest visits count, so a selection takes one step for each cohort, whatever the number of cars.

A count by hand fixes the number of the cars that came before it, and only their departures lower
that number. Those cars get the plates of the most likely visits. Any further cars have no plate.
"""

from bisect import bisect_left
from collections.abc import Iterator
from functools import cached_property
from heapq import merge
from typing import NamedTuple

from parkingd.core.count.anonymous_exits import AnonymousExits, Settlement, UnexplainedExits
from parkingd.core.count.history import VisitHistory
from parkingd.core.count.rules import NO_COUNT, Rules
from parkingd.core.count.sorted_lists import contains, first_after
from parkingd.core.count.visits import Kind, Visit
from parkingd.core.time.hybrid import DAY
from parkingd.core.time.ids import HYBRID_MAX, HybridTime


class _Cohort(NamedTuple):
    kind: Kind
    is_after_count: bool
    day: int


class _Span(NamedTuple):
    """The visits of a cohort that count, as a range of a list."""

    cohort: _Cohort
    visits: list[Visit]
    first: int
    end: int


class VisitSelection:
    """The result of the estimate. It is valid until the history changes."""

    def __init__(
        self, history: VisitHistory, exits: AnonymousExits, rules: Rules, now: HybridTime
    ) -> None:
        self.history, self.exits, self.rules, self._now = history, exits, rules, now
        count = rules.hand_count
        candidates = [] if count is NO_COUNT else self._unexpired(is_after_count=False)
        plates = _size(candidates)
        by_hand = max(0, count.cars - rules.departed - exits.known_departures)
        count_ends = count.time + rules.stay if rules.is_stay_fixed else HYBRID_MAX
        exits.set_plateless(max(0, by_hand - plates), count_ends)
        by_hand -= exits.plateless_departures
        regulars = _size([it for it in candidates if it.cohort.kind is not Kind.VISITOR])
        self._visitors_taken = min(exits.after_count.surplus_exits, max(0, by_hand - regulars))
        by_hand = by_hand - self._visitors_taken if now < count_ends else 0
        self._has_spare_plates = plates > by_hand
        self._spans = [*_first_visits(candidates, by_hand), *self._unexpired(is_after_count=True)]
        self._oldest = {cohort: visits[first] for cohort, visits, first, _ in self._spans}
        """The oldest visit that counts in each cohort."""
        self.plateless = max(0, by_hand - plates)
        """The number of cars that only the count by hand has found."""
        self.stays = _size(self._spans)
        """The number of visits that count."""

    def counts(self, visit: Visit) -> bool:
        """Whether this open visit counts."""
        is_after_count = visit.start > self.rules.hand_count.time
        oldest = self._oldest.get(_Cohort(visit.kind, is_after_count, visit.start // DAY))
        if oldest is None or visit < oldest:
            return False
        return contains(self._not_ended(visit.kind, is_after_count), visit)

    def is_counted_by_hand(self, visit: Visit) -> bool:
        """Whether this open visit is certainly one of the cars of the count by hand, because no
        other visit could be that car. The count then loses a car if the visit is replaced."""
        earlier_exits = self.exits.before_count.exits
        may_have_left = bool(earlier_exits) and earlier_exits[-1] > visit.start
        is_certain = not (may_have_left or self._has_spare_plates)
        return is_certain and visit.start <= self.rules.hand_count.time and self.counts(visit)

    def frees_a_space(self, visit: Visit) -> bool:
        """Whether the number of cars is sure to fall if this open visit is removed, or replaced by
        its car's next entry."""
        if self.exits.has_free_exit_after(visit.start):
            return False
        if visit.start <= self.rules.hand_count.time:
            return self.is_counted_by_hand(visit)
        return self.counts(visit)

    @cached_property
    def unexplained_exits(self) -> UnexplainedExits:
        """The exits that may be those of cars with a ticket. Without kinds there are none, because
        an anonymous exit can then end any visit."""
        learns = self.rules.learns
        return self.exits.unexplained(self._visitors_taken) if learns else UnexplainedExits()

    def oldest_first(self) -> Iterator[Visit]:
        """The visits that count."""
        return merge(*(visits[first:end] for _, visits, first, end in self._spans))

    def differences(self, earlier: VisitSelection) -> Iterator[Visit]:
        """The visits that began or ceased to count since an earlier selection, because the oldest
        counted visit of their cohort has changed. Both selections must have the same `exits`."""
        changed = {cohort for cohort, _ in self._oldest.items() ^ earlier._oldest.items()}
        for cohort in changed:
            kind, is_after_count, day = cohort
            visits = self._not_ended(kind, is_after_count)
            next_day = ((day + 1) * DAY,)
            bounds = (it._oldest.get(cohort, next_day) for it in (self, earlier))
            first, end = sorted(bisect_left(visits, it) for it in bounds)
            yield from visits[first:end]

    def settlement(self, time: HybridTime) -> Settlement:
        """What must be recorded to keep the count the same if the exits up to this time are ignored
        from now on."""
        return self.exits.settlement(time, self._visitors_taken)

    def gone_before(self, time: HybridTime) -> Iterator[Visit]:
        """The visits that had expired at this time, or that a count by hand had excluded."""
        count_time = self.rules.hand_count.time
        for kind in Kind:
            for is_after_count in (False, True):
                for cohort, visits, first, end in self._cohorts(kind, is_after_count, -1, time):
                    if is_after_count or count_time >= time:
                        expired = self._expired_until(kind, cohort.day, time)
                        end = bisect_left(visits, (expired + 1,), first, end)
                    elif cohort in self._oldest:
                        end = bisect_left(visits, self._oldest[cohort], first, end)
                    yield from visits[first:end]

    def _not_ended(self, kind: Kind, is_after_count: bool) -> list[Visit]:
        """A sorted list with the open visits of this kind that no exit has ended. For visitors,
        ``is_after_count`` selects those after or before the count by hand."""
        if kind is not Kind.VISITOR:
            return self.history.open[kind]
        return (self.exits.after_count if is_after_count else self.exits.before_count).remaining

    def _cohorts(
        self, kind: Kind, is_after_count: bool, after: HybridTime, until: HybridTime
    ) -> Iterator[_Span]:
        """The visits of this kind that began between these times, grouped by day, the latest day
        first. ``is_after_count`` selects the visits after or before the count by hand."""
        visits = self._not_ended(kind, is_after_count)
        count_time = self.rules.hand_count.time
        lowest = first_after(visits, max(after, count_time) if is_after_count else after)
        end = first_after(visits, until if is_after_count else min(until, count_time))
        while end > lowest:
            day = visits[end - 1].start // DAY
            first = bisect_left(visits, (day * DAY,), lowest, end)
            yield _Span(_Cohort(kind, is_after_count, day), visits, first, end)
            end = first

    def _unexpired(self, *, is_after_count: bool) -> list[_Span]:
        """The visits that have not expired, beginning with the most likely cohort."""
        spans: list[_Span] = []
        for kind in reversed(Kind):
            after = self._expired_until(kind, None, self._now)
            for cohort, visits, first, end in self._cohorts(
                kind, is_after_count, after, HYBRID_MAX
            ):
                expired = self._expired_until(kind, cohort.day, self._now)
                if visits[end - 1].start > expired:
                    first = bisect_left(visits, (expired + 1,), first, end)
                    spans.append(_Span(cohort, visits, first, end))
        return spans

    def _expired_until(self, kind: Kind, day: int | None, now: HybridTime) -> HybridTime:
        """The time up to which a visit of this kind and day must have begun to be expired now. If
        ``day`` is None, the result is a lower bound for all days."""
        rules = self.rules
        if rules.is_stay_fixed:
            return now - rules.stay
        if not rules.learns:
            return rules.horizon.first_time  # The exit of an older visit may be forgotten.
        if kind is Kind.TICKET:
            return -1
        lengths = self.history.lengths[kind]
        return now - max(rules.stay, lengths.limit_max() if day is None else lengths.limit(day))


def _size(spans: list[_Span]) -> int:
    return sum([end - first for _, _, first, end in spans])


def _first_visits(spans: list[_Span], count: int) -> Iterator[_Span]:
    """The ``count`` most likely visits of these spans."""
    for span in spans:
        if count <= 0:
            return
        yield span._replace(first=max(span.first, span.end - count))
        count -= span.end - span.first
