"""The totals of each group by quarter-hour. They have no plates, and outlive the journal's lines.

Totals store changes rather than levels, so a stay touches two rows however long it lasts, and the
totals of different stays can be added. Every stay in them has an end, if only that of a period. So
the cars inside at the start of a quarter are the negated sum of `more` from that quarter on.

For the part of its period after the stored totals, a report adds up exact times (`stay_times`).
"""

from array import array
from collections import defaultdict
from collections.abc import Generator
from dataclasses import dataclass
from typing import Final, NamedTuple

from parkingd.core.events.terms import group_key
from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.history.past.stay_times import StayTimes
from parkingd.protocol.history.past.verdicts import SharedLine
from parkingd.protocol.values.past import GroupUsage, TotalsRow

STEP_ROWS: Final = 500


class Progress(NamedTuple):
    """How far the stored totals go. They cover the time before ``until_ms``, and were computed from
    the journal lines up to these seqs. A stay is in the totals once the line of its exit has been
    processed."""

    until_ms: int = 0
    own_seq: int = 0
    copy_seq: int = -(1 << 63)

    def has_seen(self, line: SharedLine) -> bool:
        """Whether this line was already stored when the totals were computed."""
        return line.seq <= (self.own_seq if line.seq > 0 else self.copy_seq)


@dataclass(slots=True)
class QuarterTotals:
    """What the cars of one group have changed in one quarter-hour."""

    passages: int = 0
    """The entries and exits, as the counts of the gates have them."""
    entries: int = 0
    no_exit: int = 0
    more: int = 0
    """The net change in occupancy during the quarter, including the first millisecond of the next
    one."""
    rise: int = 0
    """The highest occupancy, relative to the start of the quarter."""
    extra_ms: int = 0
    """The time parked, minus what the cars inside at the start of the quarter would have parked if
    none had come or left."""


class GroupTotals:
    """Collects the totals of one group."""

    def __init__(self, name: str, exact: range) -> None:
        self.name = name
        self._exact = exact
        self._times = StayTimes()
        self._instants = 0
        """The stays in `_times` that last one millisecond, and count only for the peak."""
        self.inside = 0
        self.inside_ms = 0
        self.quarters: dict[int, QuarterTotals] = defaultdict(QuarterTotals)
        self._edges: dict[int, array[int]] = defaultdict(lambda: array("q"))
        """By quarter: the times of its arrivals and departures. Each is stored as twice the time,
        plus one for an arrival, so that departures sort first."""

    def add_stay(self, from_ms: int, until_ms: int, *, is_in_peak: bool = False) -> None:
        """Add the hours of a stay. ``is_in_peak``: its arrival has already been added to the
        peak."""
        if until_ms > self._exact.start:
            self._times.add_stay(max(from_ms, self._exact.start), until_ms)
            until_ms = self._exact.start
        if from_ms >= until_ms:
            return
        for at_ms, more in ((from_ms, 1), (until_ms, -1)):
            is_known = is_in_peak and more > 0  # It is in the `rise` of the quarter that it opens.
            quarter = (at_ms if is_known else at_ms - 1) // QUARTER_MS
            rest_ms = (quarter + 1) * QUARTER_MS - at_ms
            self.quarters[quarter].more += more
            self.quarters[quarter].extra_ms += more * rest_ms
            if rest_ms and not is_known:
                self._edges[quarter].append(2 * at_ms + (more > 0))

    def add_passages(self, quarter: int, cars: int) -> None:
        """Add entries or exits; a negative number withdraws some."""
        self.quarters[quarter].passages += cars

    def add_entries(self, at_ms: int, entries: int, no_exit: int) -> None:
        """Add entries at this time, and change the number of those that lack an exit."""
        it = self.quarters[at_ms // QUARTER_MS]
        it.entries += entries
        it.no_exit += no_exit

    def add_inside(self, parked_ms: int) -> None:
        """Add a car that is still inside, and has parked for this long."""
        self.inside += 1
        self.inside_ms += parked_ms

    def add_arrival(self, at_ms: int) -> None:
        """Add a car that counts for the peak only as it enters."""
        if at_ms in self._exact:
            self._times.add_stay(at_ms, at_ms + 1)
            self._instants += 1
        else:
            self._edges[at_ms // QUARTER_MS].extend((2 * at_ms + 1, 2 * at_ms + 2))

    def add_times(self, times: StayTimes, entries: int) -> None:
        """Add these stays to the exact part of the period, in which ``entries`` of them begin."""
        self._times.extend(times)
        self.add_entries(self._exact.start, entries, 0)

    def add_row(self, row: TotalsRow) -> None:
        """Add stored totals."""
        quarter, _, passages, entries, no_exit, more, rise, extra_ms = row
        it = self.quarters[quarter]
        it.passages += passages
        it.entries += entries
        it.no_exit += no_exit
        it.more += more
        it.rise += rise
        it.extra_ms += extra_ms

    def finish(self) -> Generator[None]:
        """Compute the peaks of the added stays. Yields between short steps."""
        while self._edges:
            quarter, edges = self._edges.popitem()
            cars = rise = 0
            for edge in sorted(edges):
                cars += 1 if edge % 2 else -1
                rise = max(rise, cars)
            self.quarters[quarter].rise += rise
            yield

    def rows(self) -> list[TotalsRow]:
        """The totals as they are stored."""
        return [
            (quarter, self.name, it.passages, it.entries, it.no_exit, it.more, it.rise, it.extra_ms)
            for quarter, it in self.quarters.items()
        ]

    def usage(self, period: range) -> Generator[None, None, GroupUsage]:
        """The sums of these quarter-hours. All later totals must have been added too."""
        entries = no_exit = parked_ms = peak = cars = 0
        end = period.stop
        for step, quarter in enumerate(sorted(self.quarters, reverse=True), 1):
            if quarter < period.start:
                break
            it = self.quarters[quarter]
            if quarter in period:
                parked_ms += cars * (end - quarter - 1) * QUARTER_MS
                parked_ms += (cars - it.more) * QUARTER_MS + it.extra_ms
                peak = max(peak, cars - it.more + it.rise, cars if quarter + 1 < end else 0)
                entries, no_exit, end = entries + it.entries, no_exit + it.no_exit, quarter
            cars -= it.more
            if step % STEP_ROWS == 0:
                yield
        if end > period.start:
            parked_ms += cars * (end - period.start) * QUARTER_MS
            peak = max(peak, cars)
        if self._exact:
            exact_ms, exact_peak = yield from self._times.usage(self._exact.start, self._exact.stop)
            parked_ms, peak = parked_ms + exact_ms - self._instants, max(peak, exact_peak)
        doubts = self.inside, self.inside_ms, max(0, no_exit)
        return GroupUsage(self.name, entries, parked_ms, peak, *doubts)


class Totals:
    """The totals of all groups. The cars without a group have the empty name."""

    def __init__(self, exact: range) -> None:
        """``exact``: the wall times at the end of the period whose stays keep their exact times."""
        self.exact = exact
        self._groups: dict[str, GroupTotals] = {}
        self._spellings: dict[str, GroupTotals] = {}

    def of(self, name: str) -> GroupTotals:
        """The totals of this group, in any spelling."""
        if name not in self._spellings:
            group = self._groups.setdefault(group_key(name), GroupTotals(name, self.exact))
            group.name = min(group.name, name)  # The spelling must not depend on the order.
            self._spellings[name] = group
        return self._spellings[name]

    def add_times(self, name: str, times: StayTimes) -> None:
        """Add these stays of a group, as far as they lie in the exact part of the period."""
        entries, stays = times.count(self.exact.start, self.exact.stop)
        if self.exact and stays:
            self.of(name).add_times(times, entries)

    def groups(self) -> list[GroupTotals]:
        """The groups by name, and then the cars without a group."""
        return [self._groups[key] for key in sorted(self._groups, key=lambda it: (not it, it))]

    def passages(self, quarter: int) -> int:
        """The entries and exits of all groups in this quarter-hour."""
        found = (it.quarters.get(quarter) for it in self._groups.values())
        return sum(it.passages for it in found if it)
