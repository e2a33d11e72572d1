"""Entries and exits by gate during the last 24 hours.

The day is divided into time slots of equal length that hold only sums. Events may therefore arrive
in any order, and memory does not grow with traffic. The sums are changes, so past occupancy is
computed backwards from the current one.

The sums of each quarter of an hour come from the traffic counts that all nodes share. The node's
own journal only distributes those sums over shorter slots. Cars that the journal lacks go into the
first slot of their quarter of an hour.

A node without counts (``--ephemeral``) has only its journal. Its occupancy is
unknown before the first journal line or car, and before its last snapshot transfer
(``snapshot_joined``).

Invariant: no plate is stored.
"""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import starmap
from typing import Any, Final, Protocol

from parkingd.formats.documents.car_events import DAY_MS, MOVES, count_change
from parkingd.formats.documents.quarters import GateCount, LotCount
from parkingd.formats.documents.time_corrections import corrected_events, wall_ms_of
from parkingd.protocol.api.event_types import ENTRIES, EXITS, QUARTER_MS, SNAPSHOT_JOINED

COUNTED: Final = (*MOVES, SNAPSHOT_JOINED)
"""The event types that are counted, for use as a filter of the journal."""


@dataclass(slots=True)
class Slot:
    """The traffic of one time slot."""

    entries: Counter[int] = field(default_factory=Counter)
    """Gate -> cars that came in."""
    exits: Counter[int] = field(default_factory=Counter)
    more: int = 0
    """The net change in occupancy."""


class SharedCounts(Protocol):
    """The answer of the verb ``counts``, as the daemon or a client has it."""

    @property
    def known_ms(self) -> int | None:
        """The time from which the nodes have counted."""

    @property
    def gates(self) -> Sequence[Sequence[int]]:
        """The fields of each `GateCount`."""

    @property
    def lot(self) -> Sequence[Sequence[int]]:
        """The fields of each `LotCount`."""


class LastDay:
    """The traffic of the last 24 hours."""

    def __init__(self, slot_ms: int) -> None:
        """``slot_ms``: the length of a slot. A quarter of an hour is a whole number of slots."""
        self.slot_ms = slot_ms
        self.position = 0
        """The number of the last line that was read."""
        self._begun_ms: int | None = None
        """The time of the first line or car of the journal; None: nothing was read yet."""
        self._joined_ms = 0
        """The time of the node's last snapshot transfer."""
        self._slots: dict[int, Slot] = {}
        """The traffic according to the journal, by the number of the slot since 1970."""
        self._corrected: dict[int, Slot] = {}
        """The first slot of each quarter of an hour, adjusted so that the quarter's sums equal the
        shared counts."""
        self._counted_ms: int | None = None
        """The start of the shared counts; None: there are none."""
        self.peak_excess = 0
        """By how many cars the day's peak exceeds the current occupancy, according to the shared
        counts."""

    @property
    def has_begun(self) -> bool:
        """Whether the start time of the journal is known."""
        return self._begun_ms is not None

    def begin(self, oldest: Mapping[str, Any], now_ms: int) -> None:
        """Set the start of the journal from the page with its oldest line."""
        found = corrected_events(oldest)
        self._begun_ms = wall_ms_of(found[0]) if found else now_ms

    def since_ms(self, now_ms: int) -> int:
        """The start of the oldest slot of the day. Older slots are discarded."""
        first = self.numbers(now_ms)[0]
        for old in [number for number in self._slots if number < first]:
            del self._slots[old]
        return first * self.slot_ms

    def take(self, page: Mapping[str, Any]) -> bool:
        """Count the events of the next journal page. Returns False if more pages remain."""
        for event in corrected_events(page):
            self._count(event)
        self.position = page["next"]
        return bool(self.position >= page["last"])

    def _count(self, event: Mapping[str, Any]) -> None:
        at_ms = wall_ms_of(event)
        if event["type"] == SNAPSHOT_JOINED:
            self._joined_ms = max(self._joined_ms, at_ms)
            return
        self._begun_ms = min(self._begun_ms or at_ms, at_ms)
        slot = self._slots.setdefault(at_ms // self.slot_ms, Slot())
        slot.more += count_change(event)
        if event["type"] in ENTRIES:
            slot.entries[event["gate"]] += ENTRIES[event["type"]]
        elif event["type"] in EXITS:
            slot.exits[event["gate"]] += EXITS[event["type"]]

    def take_counts(self, counts: SharedCounts, now_ms: int) -> None:
        """Adopt a response of the verb ``counts``, which must be newer than the journal pages."""
        size = QUARTER_MS // self.slot_ms
        corrected: defaultdict[int, Slot] = defaultdict(Slot)
        for count in starmap(GateCount, counts.gates):
            corrected[count.quarter * size].entries[count.gate] += count.entries
            corrected[count.quarter * size].exits[count.gate] += count.exits
        self.peak_excess, grown = 0, 0
        for change in starmap(LotCount, reversed(counts.lot)):
            corrected[change.quarter * size].more += change.more
            if change.quarter * QUARTER_MS <= now_ms:
                grown += change.more
                self.peak_excess = max(self.peak_excess, change.rise - grown)
        begins_ms = (number * self.slot_ms for number in corrected)
        self._counted_ms = min([counts.known_ms or now_ms, *begins_ms])
        for number, own in self._slots.items():
            first = corrected[number - number % size]
            if number % size:
                first.entries.subtract(own.entries)
                first.exits.subtract(own.exits)
                first.more -= own.more
        self._corrected = corrected

    def numbers(self, now_ms: int) -> range:
        """The numbers of the slots of the day, the oldest first."""
        newest = now_ms // self.slot_ms
        return range(newest - DAY_MS // self.slot_ms + 1, newest + 1)

    def slot(self, number: int) -> Slot:
        """The cars of this slot."""
        return self._corrected.get(number) or self._slots.get(number) or Slot()

    def known_ms(self, now_ms: int) -> int:
        """The time from which the occupancy is known."""
        if self._counted_ms is not None:
            return self._counted_ms
        return max(self._joined_ms, now_ms if self._begun_ms is None else self._begun_ms)

    def grown(self, now_ms: int) -> list[int | None]:
        """For each slot, oldest first: by how much the occupancy has grown since its end; None if
        that is not known."""
        known_ms = self.known_ms(now_ms)
        found: list[int | None] = []
        grown = 0
        for number in reversed(self.numbers(now_ms)):
            found.append(grown if (number + 1) * self.slot_ms > known_ms else None)
            grown += self.slot(number).more
        return found[::-1]
