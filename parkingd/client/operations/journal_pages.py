"""Reads a node's journal page by page, for `watch`, `log` and programs.

Each request carries the reader's position, so the daemon keeps no state between requests. A slow
reader delays no one: the daemon reports how many events the reader has missed.

Invariants: every wait is bounded; a scan stays in one journal.
"""

import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final, NamedTuple, Protocol

from parkingd.client.control.client import (
    ControlClient,
    daemon_s,
    daemon_stopped,
    document_of,
    timed_out,
)
from parkingd.formats.documents.document_values import API, Document
from parkingd.formats.documents.time_corrections import corrected_events
from parkingd.protocol.values.cursors import Cursor

PAGE_EVENTS: Final = 500
"""The number of events in a page. That is about 100 KiB: enough to read a month in seconds, with
little memory."""

OUTPUT_CHECK_S: Final = 0.25
"""How often an idle reader checks that its output is still being read."""

WINDOW_EVENTS: Final = 1_000
WINDOW_GROWTH: Final = 4
"""The search for the newest events starts with this window, which grows by this factor."""


class Selection(NamedTuple):
    """An event filter. Times are wall-clock milliseconds; None and an empty tuple match all."""

    types: tuple[str, ...] = ()
    plate: str | None = None
    since_ms: int | None = None
    until_ms: int | None = None

    def arguments(self, after: Cursor | None, limit: int, wait_s: int) -> dict[str, Any]:
        """The arguments of the verb `journal`. Without ``after``, it reads only new events."""
        chosen = {key: value for key, value in self._asdict().items() if value not in (None, ())}
        if after and after.journal:
            return {"cursor": after.text, "limit": limit, "wait": wait_s} | chosen
        return {"after": after and after.seq, "limit": limit, "wait": wait_s} | chosen


class JournalPage(NamedTuple):
    """One reply from the daemon. ``missed`` counts the expired events before its first one."""

    events: list[Document]
    start: Cursor
    """The position before the page, in this journal."""
    end: Cursor
    """The position after it. A node of the previous release gives only a bare number."""
    missed: int
    last: int
    """The highest sequence number that the journal has assigned."""
    journal: str
    """The journal id. A sequence number is meaningful only within its journal."""
    node: str | None = None
    at: str = ""
    """The node that answered, and when."""
    known_since: str | None = None
    """On the first page: where the journal begins, if the selected period begins earlier."""
    holes: Sequence[Document] = ()
    gaps: Sequence[Sequence[int]] = ()
    """The ranges of numbers that the journal skips, each as ``[after, last]``."""


def page_of(answer: Document, after: Cursor | None) -> JournalPage:
    """The answer of the verb `journal` to a request for the events after this position."""
    node, at, last, journal = answer["node"], answer["at"], answer["last"], answer["journal"]
    if after is None or not after.journal:
        start = Cursor(journal, last if after is None else after.seq)
    else:
        start = after.in_journal(journal, last)
    text = answer.get("cursor")
    end = Cursor.parse(text, "cursor") if text else Cursor("", max(start.seq, answer["next"]))
    shared = {"api": API, "kind": "Event", "node": node, "at": at}
    events = [shared | item for item in answer["items"]]
    notes = answer.get("known_since"), answer.get("holes", ()), answer.get("gaps", ())
    return JournalPage(events, start, end, answer["missed"], last, journal, node, at, *notes)


class Reader(Protocol):
    """What `JournalPages` needs from its reader: a connection and a sink for notices."""

    timeout_s: float

    def connect(self) -> ControlClient:
        """The connection to the daemon, opened if necessary."""

    def close(self) -> None:
        """Close the connection, if there is one."""

    def move_on(self) -> None:
        """If the node was chosen among several local ones, turn to the next one."""

    def note(self, code: str, text: str, hint: str = "") -> None:
        """Report a notice that is not an error."""

    def is_read(self) -> bool:
        """Whether the output is still being read."""

    def resume_hint(self, position: Cursor) -> str:
        """A hint on how to resume later at this position."""


class JournalScan:
    """Reads the events that a journal already has."""

    def __init__(self, ask: Callable[[Cursor | None, int, int], JournalPage]) -> None:
        """``ask(after, limit, wait_s)`` fetches one page."""
        self._ask = ask

    def end(self) -> JournalPage:
        """An empty page at the end of the journal."""
        return self._ask(None, 1, 0)

    def pages(self, after: int, end: JournalPage) -> Iterator[JournalPage]:
        """The pages from the sequence number ``after`` up to `end`."""
        while True:
            page = self._ask(Cursor("", after), PAGE_EVENTS, 0)
            if page.journal != end.journal:
                raise daemon_stopped(str(end.node))
            yield page._replace(events=[each for each in page.events if each["seq"] <= end.last])
            if page.end.seq >= end.last or page.end.seq <= after:
                return
            after = page.end.seq

    def newest(self, count: int, end: JournalPage) -> Iterator[JournalPage]:
        """The newest ``count`` events up to `end`, as one page.

        Holds at most ``count`` matches in memory, and searches the end of the journal first.
        """
        window = max(WINDOW_EVENTS, count)
        while True:
            found: deque[Document] = deque(maxlen=count)
            after = _before(end, window)
            known_since = None
            for page in self.pages(after, end):
                found.extend(page.events)
                known_since = known_since or page.known_since
            if len(found) == count or after == 0:
                yield end._replace(events=list(found), known_since=known_since)
                return
            window *= WINDOW_GROWTH


def _before(end: JournalPage, count: int) -> int:
    """The sequence number before the last ``count`` events."""
    after = end.last - count
    for before_gap, gap_end in reversed(end.gaps):
        if after <= gap_end <= end.last:
            after -= gap_end - before_gap
    return max(0, after)


class JournalPages(JournalScan):
    """Fetches journal pages for one reader."""

    def __init__(self, reader: Reader, selection: Selection) -> None:
        super().__init__(self.fetch)
        self.reader = reader
        self._selection = selection
        self._client: ControlClient | None = None
        self.watches_output = True
        """Whether to raise BrokenPipeError as soon as the output is no longer read."""
        self.corrects_times = False
        """Whether to correct the timestamps that came from a wrong clock."""

    def fetch(self, after: Cursor | None, limit: int, wait_s: int) -> JournalPage:
        """One page. The daemon waits up to ``wait_s`` for its first event."""
        until_s = time.monotonic() + wait_s + self.reader.timeout_s
        self._client = client = self.reader.connect()
        args = self._selection.arguments(after, limit, wait_s)
        id_ = client.send("journal", args, wait_s + daemon_s(until_s - wait_s - time.monotonic()))
        while not (
            reply := client.page_if_any(id_, min(until_s, time.monotonic() + OUTPUT_CHECK_S))
        ):
            if time.monotonic() >= until_s:
                raise timed_out(client.node)
            self._require_reader()
        answer = document_of(reply, [])
        if self.corrects_times:
            answer["items"] = corrected_events(answer)
        return page_of(answer, after)

    def reconnect(self, position: Cursor) -> None:
        """After a failure, let the next request open a new connection. It goes to another node if
        the reader has several, and if this position is a cursor that other nodes understand."""
        self._require_reader()
        if self._client is not None:
            self._client.pass_over()
            self._client = None
        self.reader.close()
        if position.journal:
            self.reader.move_on()

    def _require_reader(self) -> None:
        if self.watches_output and not self.reader.is_read():
            raise BrokenPipeError
