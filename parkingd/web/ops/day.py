"""Occupancy and per-gate traffic of the last 24 hours, in 15-minute slots.

The numbers come from the traffic counts that all nodes share. A node without counts has only its
journal: `Day` then keeps a cursor and reads only new events. `LastDay` explains from when the
occupancy is known.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable
from typing import Final

from parkingd.carpark.api.commands import ReadCounts, ReadJournal
from parkingd.carpark.api.document_shapes import Counts
from parkingd.formats.documents.document_values import Document, rfc3339
from parkingd.formats.documents.last_day import COUNTED, LastDay
from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.values.lines import LineFilter

PAGE_LINES: Final = 500
"""Lines per journal page. Counting them blocks the event loop for about 3 ms."""

PAUSE_S: Final = 0.005
"""The pause after a page, in which the node serves its lanes."""

READ_S: Final = 0.8
"""The time budget of one request for reading the journal, which includes its wait for other
requests. The next request resumes the scan."""

ReadLines = Callable[[ReadJournal], Awaitable[Document]]
CountsSince = Callable[[ReadCounts], Awaitable[Counts | None]]
"""A function that reads the shared counts. It returns None if the node has no counts, and raises
TimeoutError if the node is still counting, as during a large import."""


class Day:
    """The last 24 hours of the car park."""

    def __init__(self, read_lines: ReadLines, read_counts: CountsSince) -> None:
        self._read_counts = read_counts
        self._read_lines = read_lines
        self._reading = asyncio.Lock()
        self._cars = LastDay(QUARTER_MS)
        self._arrived = 0
        """The number of requests so far."""
        self._served = 0
        """The requests up to this number are answered from the last query of the counts, so that
        slow queries do not add up."""
        self._is_complete = False
        """Whether that query has finished in time."""

    async def follow(self, now_ms: int) -> bool:
        """Count new events; False if more remain. Propagates exceptions from ``read_lines``."""
        until_s = time.monotonic() + READ_S
        self._arrived += 1
        number = self._arrived
        async with self._reading:
            if number <= self._served or await self._take_counts(now_ms):
                return self._is_complete
            cars = self._cars
            wanted = LineFilter(since_ms=cars.since_ms(now_ms), types=COUNTED)
            if not cars.has_begun:
                cars.begin(await self._read_lines(ReadJournal(0, 1, 0, LineFilter())), now_ms)
            while True:
                asked = ReadJournal(cars.position, PAGE_LINES, 0, wanted)
                if cars.take(await self._read_lines(asked)):
                    return True
                if time.monotonic() >= until_s:
                    return False
                await asyncio.sleep(PAUSE_S)

    async def _take_counts(self, now_ms: int) -> bool:
        """Query the shared counts for all waiting requests. Returns False if the node has none."""
        arrived_before = self._arrived
        try:
            counts = await self._read_counts(ReadCounts(self._cars.since_ms(now_ms)))
        except TimeoutError:
            self._served, self._is_complete = self._arrived, False
            return True
        if counts is None:
            return False
        self._cars.take_counts(counts, now_ms)
        self._served, self._is_complete = arrived_before, True
        return True

    def document(self, inside: int, now_ms: int) -> Document:
        """The slots, oldest first. ``inside``: the current occupancy."""
        items: list[Document] = []
        numbers, grown = self._cars.numbers(now_ms), self._cars.grown(now_ms)
        for number, since_then in zip(numbers, grown, strict=True):
            quarter = self._cars.slot(number)
            items.append(
                {
                    "begins": rfc3339(number * QUARTER_MS),
                    "inside": None if since_then is None else max(0, inside - since_then),
                    "entries": quarter.entries.total(),
                    "exits": quarter.exits.total(),
                    "gates": [
                        {
                            "gate": gate,
                            "entries": quarter.entries[gate],
                            "exits": quarter.exits[gate],
                        }
                        for gate in sorted({*quarter.entries, *quarter.exits})
                        if quarter.entries[gate] or quarter.exits[gate]
                    ],
                }
            )
        return {"known_since": rfc3339(self._cars.known_ms(now_ms)), "items": items}
