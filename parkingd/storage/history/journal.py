"""Serves reads of the journal, with long polling.

A reader sends the number of the last line that it knows, and gets the lines after it. The newest
`RING_LINES` lines are in memory; the writer thread of the store reads older ones from disk, slice
by slice. If no line matches, the request waits until one arrives or its timeout expires. The daemon
keeps no state for a reader between two requests, so a slow or vanished reader costs nothing. If
lines after the reader's position have expired, the reply says how many the reader has missed.

A reader that sends a cursor may come from another node (`protocol.values.cursors`). The reply names
each *hole* that the reader passes: a place where events may be missing, in unknown number.

Lines reach memory when they are on the disk, in order, so that ``last`` and
``next`` mean the same after a restart.

Invariants: every request is answered exactly once, at the latest when the `JournalReader` is
closed; at most `WAITING_MAX` readers wait; no answer contains an expired line, even if that line is
still on the disk.
"""

import asyncio
import contextlib
import math
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from itertools import islice
from operator import itemgetter
from typing import Final, Protocol, cast

from parkingd.carpark.api.commands import ReadJournal
from parkingd.carpark.api.document_shapes import Event, EventList, Hole
from parkingd.core.lot.relay_secrets import without_commands
from parkingd.core.plates.normalization import may_be_same_car
from parkingd.core.time.ids import replica_hex
from parkingd.errors import StorageError
from parkingd.formats.documents.document_values import Document, dot_document, rfc3339
from parkingd.protocol.api.event_types import DENIED, SNAPSHOT_JOINED
from parkingd.protocol.api.outcome import ErrorCode, Failure, Outcome
from parkingd.protocol.values.cursors import Cursor, Published, Unseen
from parkingd.protocol.values.lines import (
    AHEAD,
    LIKE,
    LIKE_SHOWN_AS,
    MOVED,
    PERMIT,
    SECOND_PLATES,
    USED_BY,
    ErasedLines,
    LineFilter,
    MovedLines,
    Occurrence,
)
from parkingd.storage.history.journal_numbers import Gaps, seq_of_clock, used_between
from parkingd.storage.history.journal_table import LineQuery, LineSlice
from parkingd.system.request_errors import fail_request

RING_LINES: Final = 2_048
"""Lines in memory: some minutes of a busy lot, about 1 MB. With half, watchers that lag a little
read from disk. Twice as many cost 10 more bytes a car in a lot of 100,000."""

WAITING_MAX: Final = 256
"""The maximum number of pending requests, over all clients."""


READ_S_MAX: Final = 2.0
"""One request may read from disk for this long, between commits. The reply then has the lines found
so far, and ``next`` is the position of the scan."""


class LineStore(Protocol):
    """The store, which has the lines that are not in memory any more."""

    def read_journal(
        self, query: LineQuery, on_done: Callable[[LineSlice | StorageError], None]
    ) -> None:
        """Read the lines that match the query, and pass them or the error to ``on_done``.
        ``on_done`` may be called from another thread, later or before this method returns; never
        after the store was closed."""


class ReplySink(Protocol):
    """The destination of a reply: the control server."""

    def reply(self, handle: int, outcome: Outcome) -> None:
        """Answer the request with this handle."""


@dataclass(slots=True)
class _Reader:
    """One pending request."""

    handle: int
    request: ReadJournal
    start: Cursor
    unseen: Unseen
    position: int
    """The number of the last line that was scanned for this request."""
    found: list[Occurrence]
    missed: int | None = None
    """How many lines the reader has missed; None: not known yet."""
    begins_ms: int | None = None
    """The wall time at which the journal begins, if the disk has reported it."""
    holes: dict[str, int] = field(default_factory=dict)
    """The last hole that was scanned, for each reason."""
    until: asyncio.TimerHandle | None = None
    begun_s: float = 0.0
    """When the request arrived, by the clock of the event loop."""
    slices: int = 0
    """The number of disk reads started. Only the result of the last one is used."""


class JournalReader:
    """Serves the verb ``journal`` of one daemon."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        store: Callable[[], LineStore],
        sink: ReplySink,
        published: Callable[[], Published],
        name: str,
        last_seq: int,
        gaps: Gaps = (),
    ) -> None:
        """``store``: returns the present store. ``name``: the name of the journal. ``last_seq``:
        the greatest line number on the disk at the start."""
        self._loop = loop
        self._store = store
        self._sink = sink
        self._published = published
        self._name = name
        self._gaps = gaps
        self._ring: deque[Occurrence] = deque(maxlen=RING_LINES)
        self._last = last_seq
        self._before_ms = 0
        self._erased: list[ErasedLines] = []
        """Erasures of lines that may still be on their way to the disk."""
        self._reading: dict[int, _Reader] = {}
        self._waiting: dict[int, _Reader] = {}

    @property
    def last_seq(self) -> int:
        """The number of the newest line."""
        return self._last

    @property
    def waiting(self) -> int:
        """The number of requests that wait for a new line."""
        return len(self._waiting)

    # --- updates from the node -----------------------------------------------------------

    def publish(self, lines: Sequence[Occurrence]) -> None:
        """Publish lines that have been committed."""
        if not lines:
            return
        if lines[0].seq != self._last + 1:
            self._ring.clear()  # After a crash the lines in between are on the disk only.
        self._ring.extend(lines)
        self._last = lines[-1].seq
        if self._erased:
            self._erase_in_memory()
        for reader in list(self._waiting.values()):
            self._advance(reader)

    def correct_times(self, moved: Sequence[MovedLines]) -> None:
        """Correct the times of these lines in memory."""
        for lines in moved:
            for index, line in enumerate(self._ring):
                self._ring[index] = lines.moved(line)

    def erase(self, erased: Sequence[ErasedLines]) -> None:
        """Remove erased plates from these lines in memory."""
        self._erased += erased
        self._erase_in_memory()

    def _erase_in_memory(self) -> None:
        for lines in self._erased:
            for index, line in enumerate(self._ring):
                self._ring[index] = lines.without(line)
        self._erased = [lines for lines in self._erased if lines.upto > self._last]

    def expire(self, before_ms: int) -> None:
        """Expire the lines from before this wall time: readers no longer get them."""
        self._before_ms = before_ms
        while self._ring and self._ring[0].at_ms < before_ms:
            self._ring.popleft()

    # --- requests ------------------------------------------------------------------------

    def serve(self, handle: int, request: ReadJournal) -> None:
        """Serve a request. It gets exactly one reply, now or later."""
        if len(self._reading) + len(self._waiting) >= WAITING_MAX:
            reason = f"{WAITING_MAX} journal readers are already waiting"
            failure = Failure(ErrorCode.OVERLOADED, reason, "try again in a moment")
            self._sink.reply(handle, failure)
            return
        after = self._last if request.after is None else request.after
        given = request.cursor or Cursor(self._name, after)
        start = given.in_journal(self._name, self._last)
        unseen = start.unseen(self._published())
        reader = _Reader(handle, request, start, unseen, start.seq, [], begun_s=self._loop.time())
        if start != given and not start.is_searching:  # The position has no checkpoint.
            reader.holes["other_node"] = start.seq
            self._reply(reader, next_=0 if after > self._last else None)
            return
        self._reading[handle] = reader
        self._advance(reader)

    def close(self) -> None:
        """Answer every reader with the lines that were found so far. Later results of the disk are
        ignored."""
        for reader in [*self._reading.values(), *self._waiting.values()]:
            self._reply(reader)

    # --- one reader ----------------------------------------------------------------------

    @property
    def _first(self) -> int:
        """The number of the oldest line in memory, or of the next line if memory has none."""
        return self._last + 1 - len(self._ring)

    def _advance(self, reader: _Reader) -> None:
        """Scan the lines that this reader has not seen; then reply, read from disk, or wait."""
        if reader.position + 1 < self._first:
            limit = reader.request.limit - len(reader.found)
            wanted = reader.request.filter, reader.unseen
            query = LineQuery(reader.position, self._first - 1, limit, *wanted)
            self._stop_waiting(reader)
            self._reading[reader.handle] = reader
            reader.slices += 1
            number = reader.slices
            self._store().read_journal(
                query, lambda found: self._post_result(reader, number, found)
            )
            return
        if reader.missed is None:
            reader.missed = 0
        skipped = reader.position + 1 - self._first
        for line in islice(self._ring, skipped, None):
            if len(reader.found) >= reader.request.limit:
                break
            reader.position = line.seq
            if not reader.unseen.has(line.replica, line.event, line.at_ms):
                continue
            if line.type == SNAPSHOT_JOINED:
                reader.holes["snapshot"] = line.seq
            if self._matches(line, reader.request.filter):
                reader.found.append(line)
        is_news = reader.found or reader.start.is_searching or self._holes(reader)
        if is_news or not reader.request.wait_s:
            self._reply(reader)
        elif reader.until is None:
            del self._reading[reader.handle]
            self._waiting[reader.handle] = reader
            reader.until = self._loop.call_later(reader.request.wait_s, self._reply, reader)

    def _holes(self, reader: _Reader) -> tuple[Hole, ...]:
        """The holes that the reader has passed, in order. A gap in the numbers is one, because the
        database before it may have had further lines. A reader that starts at 0 asks for no more
        than the journal has, so it passes no hole before its first car."""
        start, holes = reader.start, dict(reader.holes)
        for _, upto in self._gaps:
            is_new = not start.is_searching or upto >= seq_of_clock(start.time_ms)
            if is_new and start.seq < upto <= reader.position:
                holes["new_database"] = upto
        if start.seq == 0 and not start.is_searching:
            first = next((it.seq for it in reader.found if it.plate), math.inf)
            holes = {why: seq for why, seq in holes.items() if seq > first or why == "other_node"}
        return tuple(Hole(seq, why) for why, seq in sorted(holes.items(), key=itemgetter(1)))

    def _matches(self, line: Occurrence, wanted: LineFilter) -> bool:
        since_ms, until_ms, types, plate = wanted
        if line.at_ms < self._before_ms or (since_ms is not None and line.at_ms < since_ms):
            return False
        if until_ms is not None and line.at_ms >= until_ms:
            return False
        if types and line.type not in types:
            return False
        keys = (it for it in SECOND_PLATES if (line.type, it) != (DENIED, USED_BY))
        if plate is None or any((key, plate) in line.detail for key in keys):
            return True
        return line.plate is not None and may_be_same_car(line.plate, plate)

    def _post_result(self, reader: _Reader, number: int, found: LineSlice | StorageError) -> None:
        """Pass the result of a read to the event loop. Called by the store, from its writer thread
        or from within the loop."""
        with contextlib.suppress(RuntimeError):  # The loop has ended, and no client waits.
            self._loop.call_soon_threadsafe(self._on_result, reader, number, found)

    def _on_result(self, reader: _Reader, number: int, found: LineSlice | StorageError) -> None:
        if self._reading.get(reader.handle) is not reader or number != reader.slices:
            return  # The request was answered meanwhile, or a newer read was started.
        if isinstance(found, StorageError):
            self._drop(reader)
            failure = Failure(
                ErrorCode.STORAGE_FAILED, str(found), found.hint or "see the log of this node"
            )
            self._sink.reply(reader.handle, failure)
            return
        oldest = self._first if found.oldest is None else found.oldest
        if reader.missed is None:
            reader.missed = used_between(self._gaps, reader.position, oldest - 1)
            reader.begins_ms = found.begins_ms
            if reader.start.is_searching and reader.missed:  # The reader has had most of them.
                in_memory_ms = self._ring[0].at_ms if found.oldest is None and self._ring else 0
                if reader.start.time_ms < max(self._before_ms, in_memory_ms):
                    reader.holes["expired"] = oldest - 1
                reader.missed = 0
        reader.found += (line for line in found.lines if line.at_ms >= self._before_ms)
        reader.position = max(reader.position, found.upto)
        if found.snapshot:
            reader.holes["snapshot"] = found.snapshot
        is_late = self._loop.time() - reader.begun_s >= READ_S_MAX
        if is_late or len(reader.found) >= reader.request.limit:
            self._reply(reader)
        else:
            self._advance(reader)

    def _stop_waiting(self, reader: _Reader) -> None:
        self._waiting.pop(reader.handle, None)
        if reader.until is not None:
            reader.until.cancel()
            reader.until = None

    def _drop(self, reader: _Reader) -> None:
        self._stop_waiting(reader)
        self._reading.pop(reader.handle, None)

    def _reply(self, reader: _Reader, next_: int | None = None) -> None:
        self._drop(reader)
        try:
            items = tuple(map(line_document, reader.found))
        except Exception as error:  # noqa: BLE001 - see `request_errors`
            self._sink.reply(reader.handle, fail_request("journal", error))
            return
        asked, begins_ms = reader.request, self._beginning_ms(reader)
        lacks_start = asked.after == 0 and asked.filter.begins_before(begins_ms)
        page = EventList(
            items=items,
            next=reader.position if next_ is None else next_,
            last=self._last,
            missed=reader.missed or 0,
            journal=self._name,
            moved=tuple((line.seq, by_ms) for line in reader.found if (by_ms := _moved_ms(line))),
            known_since=begins_ms if lacks_start else None,
            cursor=reader.start.advanced(reader.position, self._published()).text,
            holes=self._holes(reader),
            gaps=tuple(self._gaps) if asked.after is None and asked.cursor is None else None,
        )
        self._sink.reply(reader.handle, page)

    def _beginning_ms(self, reader: _Reader) -> int:
        """The wall time at which the journal begins, for a reader that has started at 0. Unless the
        disk has reported it, memory has all lines."""
        in_memory_ms = self._ring[0].at_ms if self._ring else 0
        return max(self._before_ms, reader.begins_ms or in_memory_ms)


def _moved_ms(line: Occurrence) -> int:
    """The correction that was applied to the time of this line after it was published."""
    found = next((value for name, value in line.detail if name == MOVED), 0)
    return found if isinstance(found, int) else 0


def line_document(line: Occurrence) -> Event:
    """One line as scripts see it, with the time at which it was first published. Fields without a
    value are left out."""
    seq, at_ms, type_, plate, gate, member, replica, event, reason, request, detail = line
    item: Document = {"seq": seq, "time": rfc3339(at_ms - _moved_ms(line)), "type": type_}
    if reason and type_ == "setting":
        reason = without_commands(reason)
    optional = (("plate", plate), ("gate", gate), ("member", member), ("reason", reason))
    item.update((key, value) for key, value in optional if value is not None)
    if replica is not None:
        item["replica"] = replica_hex(replica)
        if event is not None:
            item["dot"] = dot_document((replica, event))
    if request is not None:
        item["request"] = request.hex()
    item.update(
        (key, value) for key, value in detail if value is not None and key not in (MOVED, AHEAD)
    )
    if LIKE not in item:
        item.pop(PERMIT, None)  # Version 0.5.0 has left it in lines that it erased.
    elif type_ in LIKE_SHOWN_AS:
        item[LIKE_SHOWN_AS[type_]] = item.pop(LIKE)
    return cast("Event", item)  # The line names its details itself.
