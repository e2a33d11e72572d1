"""The stream of `watch`: new events indefinitely, across restarts and from node to node.

Each request carries the reader's cursor, with which any node can continue
(`protocol.values.cursors`). Each event has the cursor after it, for a reader that resumes later.
Where events are or may be missing, the stream has an event of the type ``missed``.

When its node stops, the reader tries again for up to ``reconnect_s``: at the same node, or at the
next of its addresses or local nodes.

Invariant: every wait is bounded.
"""

import time
from collections import OrderedDict
from collections.abc import Iterator
from operator import itemgetter
from typing import Final

from parkingd.client.control.codes import CODE_TIMED_OUT, CODE_USAGE
from parkingd.client.control.retries import TRANSIENT
from parkingd.client.errors import Error
from parkingd.client.operations.journal_pages import PAGE_EVENTS, JournalPage, JournalPages, Reader
from parkingd.formats.documents.document_values import API, Document
from parkingd.formats.documents.time_corrections import wall_ms_of
from parkingd.protocol.api.event_types import ENTRIES, EXITS
from parkingd.protocol.values.cursors import Cursor

MISSED: Final = "missed"

WAIT_S: Final = 20
"""The long-poll time: how long the daemon may wait for an event before it replies."""

RETRY_S_MIN: Final = 0.1
RETRY_S_MAX: Final = 0.5
"""The bounds of the exponential backoff between attempts to reach a node."""

RECENT_EVENTS: Final = 10_000
"""The events that a reader remembers, to recognise them in the journal of another node."""

SAME_REQUEST_MS: Final = 24 * 3_600_000
"""After this time, a request id that appears again may belong to another passage."""


def follow(journal: JournalPages, start: Cursor, reconnect_s: float) -> Iterator[list[Document]]:
    """Yield the events after ``start``, page by page. A page may be empty. Raises Error."""
    position, wait_s = start, 0  # The first request returns at once, to validate the position.
    outage, recent = _Outage(journal.reader, reconnect_s), RecentEvents()
    while True:
        try:
            page = journal.fetch(position, PAGE_EVENTS, wait_s)
        except Error as error:
            outage.pause_after(error, position)
            journal.reconnect(position)
            wait_s = 0
            continue
        if not position.journal and page.last < position.seq:
            reason = f"this journal ends with event {page.last}, and never had event {position.seq}"
            raise Error(CODE_USAGE, reason, "resume on the node that gave that number")
        outage.end(page, position)
        events = [it for it in with_missed(page) if not recent.is_repeat(it)]
        position, wait_s = page.end, WAIT_S
        if position.journal:
            stem = page.start.stem
            for event in events:
                event["cursor"] = position.text if event is events[-1] else f"{stem}{event['seq']}"
        yield events


def with_missed(page: JournalPage) -> list[Document]:
    """The events of the page, with an event of the type ``missed`` wherever some are missing.

    Its ``seq`` is that of the last missed event, so a reader can resume after it. A ``count`` of 0
    stands for an unknown number.
    """
    after = page.start.seq
    lacks = [(after + page.missed, "expired", page.missed)] if page.missed else []
    lacks += [(it["seq"], it["reason"], 0) for it in page.holes]
    if not lacks:
        return page.events
    shared = {"api": API, "kind": "Event", "node": page.node, "at": page.at, "time": page.at}
    missed = [
        shared | {"type": MISSED, "seq": seq, "first": after + 1, "count": count, "reason": reason}
        for seq, reason, count in lacks
    ]
    return sorted(missed + page.events, key=itemgetter("seq"))


class RecentEvents:
    """Recognises the events that a reader gets again from another node: those since its checkpoint,
    and the other node's copy of a request that both have recorded."""

    def __init__(self) -> None:
        self._seen = OrderedDict[object, tuple[list[object], str]]()
        """The identity of an event -> its dot and its time."""

    def is_repeat(self, event: Document) -> bool:
        """Whether the reader has had this event. Otherwise the event is remembered."""
        if (dot := event.get("dot")) is None:
            return False
        identity: object = tuple(dot)
        if "request" in event and "plate" in event:
            type_ = event["type"]
            action = "in" if type_ in ENTRIES else "out" if type_ in EXITS else type_
            identity = event["request"], event["plate"], action
        if identity in self._seen:
            first_dot, first_time = self._seen[identity]
            apart_ms = abs(wall_ms_of(event) - wall_ms_of({"time": first_time}))
            if dot == first_dot or (dot[0] != first_dot[0] and apart_ms < SAME_REQUEST_MS):
                return True
        self._seen[identity] = dot, event["time"]
        if len(self._seen) > RECENT_EVENTS:
            self._seen.popitem(last=False)
        return False


class _Outage:
    """Tracks an outage, from the first failed request to the next reply."""

    def __init__(self, reader: Reader, timeout_s: float) -> None:
        self._reader = reader
        self._timeout_s = timeout_s
        self._until_s: float | None = None
        self._retry_s = RETRY_S_MIN

    def pause_after(self, error: Error, position: Cursor) -> None:
        """Wait before the next attempt, and report the start of an outage. Raises Error if the
        reader gives up."""
        resume = self._reader.resume_hint(position)
        if error.code not in (*TRANSIENT, CODE_TIMED_OUT) or self._timeout_s <= 0:
            raise error.reworded(hint=error.hint or resume) from None
        if self._until_s is None:
            self._until_s = time.monotonic() + self._timeout_s
            hint = f"waiting up to {self._timeout_s:g} s for it"
            self._reader.note("reconnecting", error.reason, hint)
        if time.monotonic() >= self._until_s:
            reason = f"{error.reason}, for {self._timeout_s:g} s"
            raise error.reworded(reason=reason, hint=resume) from None
        time.sleep(self._retry_s)
        self._retry_s = min(2 * self._retry_s, RETRY_S_MAX)

    def end(self, page: JournalPage, position: Cursor) -> None:
        """Record that a node has replied to the request for this position."""
        if self._until_s is not None:
            if position.journal in ("", page.journal):
                news = "it is back", f"continuing with event {position.seq + 1}"
            else:
                news = f"{page.node} answers", "continuing in its journal"
            self._reader.note("reconnected", *news)
        self._until_s, self._retry_s = None, RETRY_S_MIN
