"""Under which wall time this node has recorded what it recorded since the machine was started.

A wall clock that was wrong is put right some time later. The monotonic clock goes on meanwhile, so
it then says when each event happened. For this it is enough to know which events were made while
the wall clock was how far off the monotonic clock: a *period*.

The periods are on the disk, so a restart of the daemon changes nothing. They end with the run of
the machine, because its monotonic clock begins anew. They only help to mend times: a value that
cannot be read is dropped.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from itertools import pairwise
from typing import Final, NamedTuple, cast

from parkingd.core.cars.stays import is_imported, stay_since_ms
from parkingd.core.events.records import (
    MARK_FIELDS,
    ORIGIN,
    SEQ,
    STAY_FIELDS,
    Mark,
    Record,
    Stay,
    dot_of,
    time_of,
)
from parkingd.core.time.hybrid import AHEAD_MS_MAX, physical_ms
from parkingd.core.time.ids import SEQ_MAX, Dot, Now, ReplicaId
from parkingd.protocol.replica.replica import Replica
from parkingd.protocol.replica.saved_values import META_CLOCK_OFFSETS

STEP_MS_MIN: Final = 1_000
"""A new period begins when the wall clock moves by more than this against the monotonic clock."""

MENDED_MS: Final = 10_000
"""For so long after the wall time has jumped no line is forgotten for its age. Half: a line that a
clock from 1970 has dated may go before it gets its right time. Double: old lines stay longer."""

PERIODS_MAX: Final = 256
"""The oldest periods are forgotten; their events keep the times that they have."""


class Period(NamedTuple):
    """Events of one replica id, from ``first`` on, until the next period."""

    replica: ReplicaId
    first: int
    offset_ms: int
    """The wall time that was believed, minus the monotonic clock."""
    line: int
    """The first line of the journal."""
    since_ms: int
    """Monotonic milliseconds."""
    is_sure: bool = False
    """This was the right time: see `ClockOffsets.trust`."""


class ClockOffsets:
    """One per node."""

    def __init__(self, replica: Replica, boot: str) -> None:
        """``boot``: which run of the machine this is; empty: not known."""
        self._replica = replica
        self._boot = boot
        self.recorded_ms = physical_ms(replica.state.clock.last)
        """The latest time in the record when this run of the machine began; 0: there was none."""
        self.began_ms: int | None = None
        """When that was, in monotonic milliseconds; None: now."""
        self.periods: list[Period] = []
        """Ascending; the last one is the present."""
        self.moved: set[Period] = set()
        """Periods of which the lines in the journal have got their right times."""
        self._noted_ms = 0
        """The time of the last `note`, monotonic milliseconds."""
        self._taken_over: dict[Dot, Dot] = {}
        """Stay that was corrected -> entry of this node whose time the stay has."""
        self.asked: set[Dot] = set()
        """Events that have the time at which a client first asked, by the clock of their period,
        and which may have happened before it."""
        self._anew: list[tuple[ReplicaId, int, int]] = []
        """(replica, first, last) of the events that were recorded anew: see `is_anew`."""
        self._load(replica.saved_values[META_CLOCK_OFFSETS])

    def _load(self, packed: bytes) -> None:
        """Go on where an earlier process of this run of the machine has ended."""
        try:
            boot, recorded_ms, began_ms, rows, anew, asked = json.loads(packed or b"null")
            periods = [
                Period(int(replica), int(first), int(offset_ms), int(line), int(since_ms), sure)
                for replica, first, offset_ms, line, since_ms, sure, _ in rows
            ]
            spans = [(int(replica), int(first), int(last)) for replica, first, last in anew]
            dots = {(int(replica), int(seq)) for replica, seq in asked}
        except (ValueError, TypeError, IndexError):
            return
        if boot and boot == self._boot and periods:
            self.recorded_ms, self.began_ms = int(recorded_ms), int(began_ms)
            self.periods, self._anew, self.asked = periods, spans, dots
            self.moved = {it for it, row in zip(periods, rows, strict=True) if row[-1]}

    def save(self) -> None:
        """Put the periods on the disk, with the next batch."""
        rows = [(*period, period in self.moved) for period in self.periods]
        asked = sorted(self.asked)[-PERIODS_MAX:]
        saved = self._boot, self.recorded_ms, self.began_ms, rows, self._anew, asked
        self._replica.saved_values[META_CLOCK_OFFSETS] = json.dumps(saved).encode()

    def note(self, now: Now, wall_ms: int, line: int) -> None:
        """Events and lines that are made from now on have this time. ``line``: the number of the
        next line."""
        self._noted_ms = now.mono_ms
        if self.began_ms is None:
            self.began_ms = now.mono_ms
        replica, offset_ms = self._replica, wall_ms - now.mono_ms
        first = replica.own_seq + 1
        if self.periods:
            last = self.periods[-1]
            if last.replica == replica.id and abs(offset_ms - last.offset_ms) <= STEP_MS_MIN:
                return
            if (last.replica, last.first, last.line) == (replica.id, first, line):
                self.periods.pop()  # Nothing was recorded in it.
        self.periods.append(Period(replica.id, first, offset_ms, line, now.mono_ms))
        del self.periods[:-PERIODS_MAX]
        self.save()

    def renewed(self, before: ReplicaId, head: int) -> None:
        """The node has taken a new id, and ``head`` was its last event under the id ``before``.
        The periods after that event pass to the new id: a disk that was set back gets later events
        of the old id from members, and no clock of this run has dated those."""
        self.periods = [
            it._replace(replica=self._replica.id, first=1)
            if it.replica == before and it.first > head and it not in self.moved
            else it
            for it in self.periods
        ]
        self.save()

    @property
    def dated_since_ms(self) -> int:
        """Since when the monotonic clock dates what this node records, by the wall time that is
        believed now."""
        return self.periods[0].since_ms + self.periods[-1].offset_ms

    def trust(self) -> None:
        """The present time has been right for long. If the wall clock jumps after this, the machine
        stood still, as a virtual machine does, and its monotonic clock with it."""
        if self.periods and not self.periods[-1].is_sure:
            self.periods[-1] = self.periods[-1]._replace(is_sure=True)
            self.save()

    def has_waited(self, dot: Dot) -> None:
        """The client of this event has asked for long, and the event has the time of the first
        question."""
        if not self.periods[-1].is_sure:
            self.asked.add(dot)
            self.save()

    def note_anew(self, dot: Dot) -> None:
        """This event has recorded an earlier event anew. The caller has to `save`."""
        replica, seq = dot
        follows = self._anew and self._anew[-1][::2] == (replica, seq - 1)
        first = self._anew.pop()[1] if follows else seq
        self._anew.append((replica, first, seq))
        del self._anew[:-PERIODS_MAX]

    def is_anew(self, dot: Dot) -> bool:
        """Whether this event was recorded anew: then the clock of its period has dated it, although
        it happened before that period."""
        origin, seq = dot
        return any(origin == of and first <= seq <= last for of, first, last in self._anew)

    def take_over(self, corrected: Dot, covers: Iterable[Dot]) -> None:
        """A node has corrected an entry, and the new stay has the time of that entry."""
        for origin, seq in covers:
            known = [it for it in self.periods if it.replica == origin and it.first <= seq]
            if known and not known[-1].is_sure:
                self._taken_over[corrected] = origin, seq
                if (origin, seq) in self.asked or self.is_anew((origin, seq)):
                    self.asked.add(corrected)  # It is older than its period, as that entry was.

    def made_here(self, records: Iterable[Record]) -> list[Stay | Mark]:
        """The stays and marks among these records for which `of` may find a period."""
        first: dict[ReplicaId, int] = {}
        for period in reversed(self.periods):
            first[period.replica] = period.first
        taken_over = self._taken_over
        return [
            cast("Stay | Mark", record)
            for record in records
            if (
                record[SEQ] >= first.get(record[ORIGIN], SEQ_MAX)
                or (taken_over and dot_of(record) in taken_over)
            )
            and len(record) in (STAY_FIELDS, MARK_FIELDS)
        ]

    def of(self, record: Stay | Mark) -> Period | None:
        """The period whose wall time this record has; None: it has not been dated in this run.

        A corrected stay has the time of the stay that was misread, which may be of an earlier
        period, or of another node.
        """
        dot = dot_of(record)
        origin, seq = self._taken_over.get(dot, dot)
        places = [
            n for n, it in enumerate(self.periods) if it.replica == origin and it.first <= seq
        ]
        if not places:
            return None
        if dot in self.asked or not time_of(record):  # The mark of a removal has no time.
            return self.periods[places[-1]]
        began_ms = self.periods[0].since_ms
        for place in range(places[-1], -1, -1):
            period = self.periods[place]
            is_present = place + 1 == len(self.periods)
            ended_ms = self._noted_ms if is_present else self.periods[place + 1].since_ms
            mono_ms = physical_ms(time_of(record)) - period.offset_ms
            if began_ms - STEP_MS_MIN <= mono_ms <= ended_ms + AHEAD_MS_MAX:
                return period
        return None

    def since_ms(self, stay: Stay) -> int:
        """When this car came by the wall time that is believed now, also if an earlier clock of
        this run has dated the stay and it has not been recorded anew yet."""
        since_ms, period = stay_since_ms(stay), self.of(stay)
        if period is None or period.is_sure or is_imported(stay):
            return since_ms
        moved_ms = self.periods[-1].offset_ms - period.offset_ms
        is_by_clock = since_ms >= period.since_ms + period.offset_ms
        is_wrong = is_by_clock and abs(moved_ms) > AHEAD_MS_MAX
        return max(0, since_ms + moved_ms) if is_wrong else since_ms

    def unsure(self) -> Iterator[tuple[Period, int]]:
        """Earlier periods whose time may have been wrong, each with its last line."""
        for period, following in pairwise(self.periods):
            if not period.is_sure:
                yield period, following.line - 1

    def has_jumped(self, now: Now) -> bool:
        """Whether the wall time has just changed: what has a wrong time has not been mended yet."""
        return len(self.periods) > 1 and now.mono_ms - self.periods[-1].since_ms < MENDED_MS
