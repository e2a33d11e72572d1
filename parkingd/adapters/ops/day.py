"""The last 24 hours by quarter of an hour: cars inside, and cars in and out by gate.

Everything is counted from the node's journal, when a client asks: `Day` remembers how far it has
read, and reads only what is new. `LastDay` says what can be known.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable
from typing import Final

from parkingd.adapters.documents.document_values import Document, rfc3339
from parkingd.adapters.documents.last_day import COUNTED, LastDay
from parkingd.protocol.api.commands import LineFilter, ReadJournal

QUARTER_MS: Final = 15 * 60 * 1_000
"""Every time zone is a whole number of quarters from UTC, so a client can add up its own hours."""

PAGE_LINES: Final = 500
"""Lines in one answer of the journal: counting them takes some 3 ms of the daemon's loop."""

READ_S: Final = 0.8
"""One request reads the journal for this long. The next request goes on from there."""

ReadLines = Callable[[ReadJournal], Awaitable[Document]]


class Day:
    """What this node's journal tells of the last 24 hours."""

    def __init__(self, read_lines: ReadLines) -> None:
        self._read_lines = read_lines
        self._reading = asyncio.Lock()
        self._cars = LastDay(QUARTER_MS)

    async def follow(self, now_ms: int) -> bool:
        """Count what is new. False: there is more to read. Raises what ``read_lines`` raises."""
        async with self._reading:
            until_s = time.monotonic() + READ_S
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

    def document(self, inside: int, now_ms: int) -> Document:
        """The quarters, the oldest first. ``inside``: the cars that are inside now."""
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
                    ],
                }
            )
        return {"known_since": rfc3339(self._cars.known_ms(now_ms)), "items": items}
