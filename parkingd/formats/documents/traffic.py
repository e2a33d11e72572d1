"""Aggregates quarter-hour counts into hourly, daily or monthly traffic.

A period begins at a full hour or at midnight, in the given zone or local time. A day on which the
clocks change has 23 or 25 hours, and the repeated hour is two periods.

The counts hold only changes, not the occupancy before the first quarter. Occupancy is therefore
computed backwards from the number of cars inside now.
"""

import math
from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, timezone, tzinfo
from itertools import pairwise
from typing import Any, Final, NamedTuple

from parkingd.formats.documents.car_events import HOUR_MS, MOVES
from parkingd.formats.documents.document_values import midnight_ms, ms_of
from parkingd.formats.documents.quarters import GateCount, Quarters
from parkingd.protocol.api.event_types import DENIED, QUARTER_MS

HOUR: Final = "hour"
DAY: Final = "day"
MONTH: Final = "month"
PERIODS: Final = (HOUR, DAY, MONTH)

_STEPS: Final = {HOUR: timedelta(hours=1), DAY: timedelta(hours=28), MONTH: timedelta(days=32)}
"""For each kind of period, a duration that leads from the start of a period into the next one. A
day has at least 20 hours and at most 28."""

COUNTED: Final = (*MOVES, DENIED)
"""The types of events that a report needs."""


@dataclass(slots=True)
class ReportPeriod:
    """One hour, day or month, of all gates or of one."""

    begins: datetime
    gate: int | None = None
    entries: int = 0
    exits: int = 0
    denied: int = 0
    peak: int = 0
    """The highest occupancy in the period."""
    stays: int = 0
    """The number of cars that left in the period and whose length of stay is known."""
    stays_s: int = 0
    """The total length of those stays."""

    def add(self, count: GateCount | ReportPeriod) -> None:
        """Add the counts of one gate in one quarter of an hour, or of a shorter period."""
        self.entries += count.entries
        self.exits += count.exits
        self.denied += count.denied
        self.stays += count.stays
        self.stays_s += count.stays_s

    def row(self) -> dict[str, Any]:
        """The period as an output row. A gate's row has no peak, which belongs to the whole lot."""
        mean_s = round(self.stays_s / self.stays) if self.stays else None
        shown: dict[str, Any] = {"begins": self.begins.isoformat(timespec="minutes")}
        if self.gate is not None:
            shown["gate"] = self.gate
        shown |= {"entries": self.entries, "exits": self.exits, "denied": self.denied}
        if self.gate is None:
            shown["peak"] = self.peak
        return shown | {"mean_stay_s": mean_s}


def total_row(periods: Sequence[ReportPeriod]) -> dict[str, Any]:
    """The sums of these periods, their highest peak, and the mean of all their stays."""
    total = ReportPeriod(datetime.min.replace(tzinfo=UTC))
    for period in periods:
        total.add(period)
    row = total.row() | {"peak": max((it.peak for it in periods if it.gate is None), default=None)}
    del row["begins"]
    return row


def counted(
    quarters: Quarters,
    by: str,
    *,
    inside: int,
    since: datetime,
    until: datetime,
    each_gate: bool = False,
    zone: tzinfo | None = None,
) -> list[ReportPeriod]:
    """The periods from ``since`` to ``until``, including empty ones. The quarters of an hour that
    contain the two bounds count in full.

    ``inside``: the current occupancy. ``quarters`` must cover ``since`` until now, in any order.
    """
    calendar = _Calendar(by, zone)
    periods: list[ReportPeriod] = []
    begins = calendar.begin(since)
    while begins < until:
        periods.append(ReportPeriod(begins))
        begins = calendar.next(begins)
    starts_ms = [ms_of(it.begins) for it in periods]
    # After a clock change by half an hour, the first half of an hour belongs to the hour before.
    starts_ms[1:] = [max(start, before + HOUR_MS) for before, start in pairwise(starts_ms)]
    shown = range(ms_of(since) // QUARTER_MS, math.ceil(until.timestamp() * 1_000 / QUARTER_MS))
    gates: dict[tuple[int, int], ReportPeriod] = {}
    for count in quarters.gates:
        if count.quarter in shown:
            place = bisect_right(starts_ms, count.quarter * QUARTER_MS) - 1
            key = place, count.gate
            if each_gate and key not in gates:
                gates[key] = ReportPeriod(periods[place].begins, count.gate)
            (gates[key] if each_gate else periods[place]).add(count)
    if each_gate:
        return [gates[key] for key in sorted(gates)]

    def raise_peaks(first_ms: int, end_ms: int, level: int) -> None:
        """Raise the peak of every period from ``first_ms`` to ``end_ms`` to at least ``level``."""
        for it in periods[bisect_right(starts_ms, first_ms) - 1 : bisect_left(starts_ms, end_ms)]:
            it.peak = max(it.peak, level)

    level, newer_ms, end_ms = inside, ms_of(until), ms_of(begins)
    for quarter, more, rise in sorted(quarters.lot, reverse=True):
        if quarter < shown.start:
            break
        before = level - more  # If a partition has made it negative, an earlier anchor undoes that.
        begins_ms, ends_ms = quarter * QUARTER_MS, (quarter + 1) * QUARTER_MS
        if quarter in shown:
            if ends_ms < end_ms:
                raise_peaks(ends_ms, newer_ms, level)
            raise_peaks(begins_ms, ends_ms, max(0, before) + rise)
            newer_ms = begins_ms
        level = before
    raise_peaks(ms_of(since), newer_ms, level)
    return periods


class _Calendar(NamedTuple):
    by: str
    zone: tzinfo | None

    def begin(self, time: datetime) -> datetime:
        """The start of the period that contains ``time``. It has a fixed offset, because Python
        compares and adds the times of one zone as if the clocks never changed."""
        if self.by == MONTH:
            time = time.astimezone(self.zone).replace(day=1, hour=12)
        if self.by != HOUR:
            time = datetime.fromtimestamp(midnight_ms(ms_of(time), self.zone) / 1_000, UTC)
        local = time.astimezone(self.zone)
        fixed = timezone(local.utcoffset() or timedelta())
        return local.replace(minute=0, second=0, microsecond=0, tzinfo=fixed)

    def next(self, begins: datetime) -> datetime:
        """When the next period begins."""
        return self.begin(begins + _STEPS[self.by])
