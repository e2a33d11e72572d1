"""Cursor-based pagination of the daemon's journal, for `watch`, `log` and programs.

Each request carries the reader's cursor, so the daemon keeps no state between requests. A slow
reader delays no one: the daemon reports how many events the reader has missed. A reader that
follows the journal long-polls, and the daemon replies when there is a new event.

When the daemon stops, the reader retries for up to `reconnect_s` and then resumes at its cursor,
because a journal never uses a number twice, not even after a restore or on a new disk.

Invariants: every wait is bounded; sequence numbers increase.
"""

import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, Final, NamedTuple, Protocol

from parkingd.client.control.client import (
    CODE_DAEMON_STOPPED,
    CODE_NO_DAEMON,
    CODE_TIMED_OUT,
    ControlClient,
    daemon_s,
    timed_out,
)
from parkingd.client.errors import Error
from parkingd.formats.control.control_wire import Reply
from parkingd.formats.documents.document_values import API, Document, rfc3339
from parkingd.formats.documents.time_corrections import corrected_events
from parkingd.protocol.api.outcome import ErrorCode

PAGE_EVENTS: Final = 500
"""The number of events in a page. That is about 100 KiB: enough to read a month in seconds, with
little memory."""

WAIT_S: Final = 20
"""The long-poll time: how long the daemon may wait for an event before it replies."""

OUTPUT_CHECK_S: Final = 0.25
"""How often an idle reader checks that its output is still being read."""

RETRY_S_MIN: Final = 0.1
RETRY_S_MAX: Final = 0.5
"""The bounds of the exponential backoff between attempts to reach a stopped daemon."""

WINDOW_EVENTS: Final = 1_000
WINDOW_GROWTH: Final = 4
"""The search for the newest events starts with this window, which grows by this factor."""

_TRANSIENT: Final = (CODE_DAEMON_STOPPED, CODE_NO_DAEMON, CODE_TIMED_OUT)


class Selection(NamedTuple):
    """An event filter. Times are wall-clock milliseconds; None and an empty tuple match all."""

    types: tuple[str, ...] = ()
    plate: str | None = None
    since_ms: int | None = None
    until_ms: int | None = None

    def arguments(self, after: int | None, limit: int, wait_s: int) -> dict[str, Any]:
        """The arguments of the verb `journal`."""
        chosen = {key: value for key, value in self._asdict().items() if value not in (None, ())}
        return {"after": after, "limit": limit, "wait": wait_s} | chosen


class Page(NamedTuple):
    """One reply from the daemon. ``missed`` counts the expired events before its first one."""

    events: list[Document]
    after: int
    """The cursor of the request: the page has events with greater sequence numbers."""
    next_after: int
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
    snapshot: int | None = None
    gaps: Sequence[Sequence[int]] = ()
    """See `document_shapes.EventList`."""


class Reader(Protocol):
    """What `JournalPages` needs from its reader: a connection and a sink for notices."""

    timeout_s: float

    def connect(self) -> ControlClient:
        """The connection to the daemon, opened if necessary."""

    def close(self) -> None:
        """Close the connection, if there is one."""

    def note(self, code: str, text: str, hint: str = "") -> None:
        """Report a notice that is not an error."""

    def is_read(self) -> bool:
        """Whether the output is still being read."""

    def resume_hint(self, seq: int) -> str:
        """A hint on how to resume later at this sequence number."""


class JournalScan:
    """Reads the events that a journal already has."""

    def __init__(self, ask: Callable[[int | None, int, int], Page]) -> None:
        """``ask(after, limit, wait_s)`` fetches one page."""
        self._ask = ask
        self._gaps: Sequence[Sequence[int]] = ()

    def end(self) -> int:
        """The highest sequence number that the journal has assigned; 0 if none."""
        page = self._ask(None, 1, 0)
        self._gaps = page.gaps
        return page.last

    def pages(self, after: int, last: int) -> Iterator[Page]:
        """The pages with sequence numbers in (``after``, ``last``]."""
        while True:
            page = self._ask(after, PAGE_EVENTS, 0)
            yield page._replace(events=[each for each in page.events if each["seq"] <= last])
            if page.next_after >= last or page.next_after <= after:
                return
            after = page.next_after

    def newest(self, count: int, last: int) -> Iterator[Page]:
        """The newest ``count`` events up to ``last``, as one page.

        Holds at most ``count`` matches in memory, and searches the end of the journal first.
        """
        window = max(WINDOW_EVENTS, count)
        while True:
            found: deque[Document] = deque(maxlen=count)
            after = self._before(last, window)
            known_since, journal = None, ""
            for page in self.pages(after, last):
                found.extend(page.events)
                known_since, journal = known_since or page.known_since, page.journal
            if len(found) == count or after == 0:
                yield Page(list(found), 0, last, 0, last, journal, known_since=known_since)
                return
            window *= WINDOW_GROWTH

    def _before(self, last: int, count: int) -> int:
        """The cursor before the ``count`` events up to ``last``."""
        after = last - count
        for before_gap, end in reversed(self._gaps):
            if after <= end <= last:
                after -= end - before_gap
        return max(0, after)


class JournalPages(JournalScan):
    """Fetches journal pages for one reader."""

    def __init__(self, session: Reader, selection: Selection, reconnect_s: float = 0) -> None:
        super().__init__(self._fetch)
        self._session = session
        self._selection = selection
        self._reconnect_s = reconnect_s
        self.watches_output = True
        """Whether to raise BrokenPipeError as soon as the output is no longer read."""
        self.corrects_times = False
        """Whether to correct the timestamps that came from a wrong clock."""

    def follow(self, after: int) -> Iterator[Page]:
        """Yield pages of new events indefinitely."""
        wait_s = 0  # The first request returns at once, to validate the cursor.
        outage = _Outage(self._session, self._reconnect_s)
        while True:
            try:
                page = self._ask(after, PAGE_EVENTS, wait_s)
            except Error as error:
                if outage.should_give_up(error, after):
                    raise outage.final_error from None
                outage.pause()
                self._require_reader()
                self._session.close()
                wait_s = 0
                continue
            outage.end(after)
            if page.last < after:
                reason = f"this journal ends with event {page.last}, and never had event {after}"
                raise Error(ErrorCode.USAGE, reason, "resume on the node that gave that number")
            if page.snapshot and after:
                text = f"at event {page.snapshot} the node caught up by a snapshot, without events"
                self._session.note("snapshot", text, "`log --shared` lists the cars of that time")
            yield page
            after, wait_s = page.next_after, WAIT_S

    def _fetch(self, after: int | None, limit: int, wait_s: int) -> Page:
        until_s = time.monotonic() + wait_s + self._session.timeout_s
        client = self._session.connect()
        args = self._selection.arguments(after, limit, wait_s)
        id_ = client.send("journal", args, wait_s + daemon_s(until_s - wait_s - time.monotonic()))
        reply = self._receive(client, id_, until_s)
        items = corrected_events(reply.body) if self.corrects_times else reply.body.get("items", ())
        return _page_of(reply, items, after or 0)

    def _receive(self, client: ControlClient, id_: int, until_s: float) -> Reply:
        while True:
            if reply := client.page_if_any(id_, min(until_s, time.monotonic() + OUTPUT_CHECK_S)):
                return reply
            if time.monotonic() >= until_s:
                raise timed_out(client.node)
            self._require_reader()

    def _require_reader(self) -> None:
        if self.watches_output and not self._session.is_read():
            raise BrokenPipeError


class _Outage:
    """Tracks a daemon outage, from the first failed request to the next reply."""

    def __init__(self, session: Reader, timeout_s: float) -> None:
        self._session = session
        self._timeout_s = timeout_s
        self._until_s = 0.0
        self._retry_s = RETRY_S_MIN
        self.is_ongoing = False
        self.final_error = Error("", "")
        """The error to report if the reader gives up."""

    def should_give_up(self, error: Error, after: int) -> bool:
        """Whether the reader gives up after this error. Reports the start of an outage."""
        resume = self._session.resume_hint(after + 1)
        self.final_error = error.reworded(hint=error.hint or resume)
        if error.code not in _TRANSIENT or self._timeout_s <= 0:
            return True
        now_s = time.monotonic()
        if not self.is_ongoing:
            self.is_ongoing, self._until_s = True, now_s + self._timeout_s
            hint = f"waiting up to {self._timeout_s:g} s for it"
            self._session.note("reconnecting", error.reason, hint)
        reason = f"{error.reason}, for {self._timeout_s:g} s"
        self.final_error = error.reworded(reason=reason, hint=resume)
        return now_s >= self._until_s

    def pause(self) -> None:
        """Sleep, with exponential backoff."""
        time.sleep(self._retry_s)
        self._retry_s = min(2 * self._retry_s, RETRY_S_MAX)

    def end(self, after: int) -> None:
        """Record that the daemon has replied."""
        if self.is_ongoing:
            self._session.note("reconnected", "it is back", f"continuing with event {after + 1}")
        self.is_ongoing, self._retry_s = False, RETRY_S_MIN


def _page_of(reply: Reply, items: Iterable[Document], after: int) -> Page:
    body = reply.body
    at = rfc3339(reply.at_ms)
    shared = {"api": API, "kind": "Event", "node": reply.node, "at": at}
    events = [shared | item for item in items]
    next_after = max(after, int(body["next"]))
    missed, last, journal = int(body["missed"]), int(body["last"]), str(body.get("journal", ""))
    notes = body.get("known_since"), body.get("snapshot"), body.get("gaps", ())
    return Page(events, after, next_after, missed, last, journal, reply.node, at, *notes)


def missed_event(page: Page) -> Document:
    """The placeholder event that stands for expired events in JSON output.

    Its ``seq`` is that of the last missed event, so a reader can resume with the next number.
    """
    first, seq = page.after + 1, page.after + page.missed
    gone = {"type": "missed", "seq": seq, "first": first, "count": page.missed}
    shared = {"api": API, "kind": "Event", "node": page.node, "at": page.at}
    return shared | gone | {"time": page.at}
