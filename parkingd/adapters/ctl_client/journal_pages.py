"""The daemon's journal as `watch`, `log` and programs read it: page after page.

Each question is one request, which says up to which event the reader has come. So a reader costs
the daemon nothing between two questions. A slow reader holds nobody up: the daemon tells it how
many events are gone. A reader that follows the journal asks with a wait, and the daemon answers
when something has happened.

When the daemon stops, the reader waits for it, at most for `reconnect_s`, and then asks for the
next event: the numbers go on through restarts. They do not go on where the data directory is a new
one (then the journal has another name) or was restored from an older copy (then the last event that
was read is another one). The reader says so and begins with the first event.

Invariants: every wait ends; numbers only grow between two notes that say otherwise.
"""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Iterable, Iterator
from typing import Any, Final, NamedTuple, Protocol

from parkingd.adapters.client import (
    CODE_DAEMON_STOPPED,
    CODE_NO_DAEMON,
    CODE_TIMED_OUT,
    GRACE_S,
    ControlClient,
    Trouble,
)
from parkingd.adapters.control.control_wire import Reply
from parkingd.adapters.documents.document_values import API, Document, rfc3339
from parkingd.adapters.documents.right_times import right_times

PAGE_EVENTS: Final = 500
"""Some 100 KiB: enough to read a month in seconds, and little memory."""

WAIT_S: Final = 20
"""For how long the daemon may wait for the next event before it answers."""

LOOK_S: Final = 0.25
"""While nothing happens, look this often whether anybody still reads."""

RETRY_S_MIN: Final = 0.1
RETRY_S_MAX: Final = 0.5
"""The pause between two attempts to reach a daemon that has stopped. It doubles each time."""

WINDOW_EVENTS: Final = 1_000
WINDOW_GROWTH: Final = 4
"""The newest events are looked for among this many last numbers, then among four times as many,
and so on."""

_COMES_BACK: Final = (CODE_DAEMON_STOPPED, CODE_NO_DAEMON, CODE_TIMED_OUT)


class Selection(NamedTuple):
    """Which events a command wants. Times are wall milliseconds; None and an empty tuple stand
    for all."""

    types: tuple[str, ...] = ()
    plate: str | None = None
    since_ms: int | None = None
    until_ms: int | None = None


class Page(NamedTuple):
    """One answer of the daemon. ``missed`` events before the first of these are no longer kept."""

    events: list[Document]
    after: int
    """The question was for events with greater numbers than this."""
    next_after: int
    missed: int
    last: int
    """The greatest number that the journal has given so far."""
    journal: str
    """The name of the journal. A number is of use only in the journal that gave it."""
    node: str | None = None
    at: str = ""
    """The node that answered, and when."""


class Connecting(Protocol):
    """What the pages need of their reader: its connection, and a place for notes."""

    timeout_s: float

    def connect(self) -> ControlClient | Trouble:
        """The connection to the daemon, made anew if there is none."""

    def close(self) -> None:
        """End the connection, if there is one."""

    def note(self, code: str, text: str, hint: str = "") -> None:
        """Say what is worth knowing and no failure."""

    def is_read(self) -> bool:
        """Whether anybody still reads what the pages bring."""

    def way_on(self, seq: int) -> str:
        """How the reader goes on with the event of this number another time."""


class JournalPages:
    """The pages of the journal that one reader asks for."""

    def __init__(self, session: Connecting, selection: Selection, reconnect_s: float = 0) -> None:
        self._session = session
        self._selection = selection
        self._reconnect_s = reconnect_s
        self.watches_output = True
        """End with BrokenPipeError as soon as nobody reads any more."""
        self.has_right_times = False
        """Give events that a wrong clock had dated their right times. Not for a reader that follows
        the journal: it knows the journal again by the time of the last event."""
        self._followed: str | None = None
        """The name of the journal that the numbers belong to; None: not known yet."""

    def end(self) -> int | Trouble:
        """The last number that the journal has given so far; 0 for none."""
        page = self._ask(None, 1, 0)
        if isinstance(page, Trouble):
            return page
        self._followed = page.journal
        return page.last

    def pages(self, after: int, last: int) -> Iterator[Page | Trouble]:
        """The pages with the numbers above ``after`` and up to ``last``. After a Trouble no page
        follows."""
        while True:
            page = self._ask(after, PAGE_EVENTS, 0)
            if isinstance(page, Trouble):
                yield page
                return
            yield page._replace(events=[each for each in page.events if each["seq"] <= last])
            if page.next_after >= last or page.next_after <= after:
                return
            after = page.next_after

    def newest(self, count: int, last: int) -> Iterator[Page | Trouble]:
        """The newest ``count`` events up to ``last``, as one page.

        Holds no more events than these, and looks among the last numbers first.
        """
        window = max(WINDOW_EVENTS, count)
        while True:
            found: deque[Document] = deque(maxlen=count)
            after = max(0, last - window)
            for page in self.pages(after, last):
                if isinstance(page, Trouble):
                    yield page
                    return
                found.extend(page.events)
            if len(found) == count or after == 0:
                yield Page(list(found), 0, last, 0, last, self._followed or "")
                return
            window *= WINDOW_GROWTH

    def follow(self, after: int) -> Iterator[Page | Trouble]:
        """The pages with new events, for ever. After a Trouble no page follows."""
        wait_s = 0  # The first answer comes at once: it shows whether the numbers still fit.
        outage = _Outage(self._session, self._reconnect_s)
        seen: Document | None = None
        while True:
            # A daemon that was away is asked for the last event again, to see whether it was
            # restored.
            known = seen if outage.is_on else None
            page = self._ask(known["seq"] - 1 if known else after, PAGE_EVENTS, wait_s)
            if isinstance(page, Trouble):
                if outage.is_over(page, after):
                    yield outage.verdict
                    return
                outage.pause()
                self._insist_on_a_reader()
                self._session.close()
                wait_s = 0
                continue
            outage.end(after)
            going_on = _continued(page, after, known)
            is_same = self._followed in (None, page.journal)
            self._followed = page.journal
            if going_on is None or (after and not is_same):
                self._session.note(
                    "begun_anew",
                    f"event {after} is not in this journal: it was begun anew",
                    "going on with its first event",
                )
                after, seen, wait_s = 0, None, 0
                continue
            yield going_on
            after, wait_s = going_on.next_after, WAIT_S
            seen = going_on.events[-1] if going_on.events else seen

    def _ask(self, after: int | None, limit: int, wait_s: int) -> Page | Trouble:
        client = self._session.connect()
        if isinstance(client, Trouble):
            return client
        args: dict[str, Any] = {"after": after, "limit": limit, "wait": wait_s}
        chosen = self._selection._asdict()
        args |= {key: value for key, value in chosen.items() if value not in (None, ())}
        answer_s = wait_s + self._session.timeout_s
        id_ = client.send("journal", args, answer_s)
        reply = self._receive(client, id_, time.monotonic() + answer_s + GRACE_S)
        if isinstance(reply, Trouble):
            return reply
        items = right_times(reply.body) if self.has_right_times else reply.body.get("items", ())
        return _page_of(reply, items, after or 0)

    def _receive(self, client: ControlClient, id_: int, until_s: float) -> Reply | Trouble:
        while True:
            reply = client.page(id_, min(until_s, time.monotonic() + LOOK_S))
            if isinstance(reply, Reply) or reply.node is not None or reply.code != CODE_TIMED_OUT:
                return reply
            if time.monotonic() >= until_s:
                return reply
            self._insist_on_a_reader()

    def _insist_on_a_reader(self) -> None:
        if self.watches_output and not self._session.is_read():
            raise BrokenPipeError


class _Outage:
    """The time in which a daemon does not answer: from the first failed question to the next
    answer."""

    def __init__(self, session: Connecting, patience_s: float) -> None:
        self._session = session
        self._patience_s = patience_s
        self._until_s = 0.0
        self._retry_s = RETRY_S_MIN
        self.is_on = False
        self.verdict = Trouble("", "")
        """What is said when the reader gives up."""

    def is_over(self, trouble: Trouble, after: int) -> bool:
        """Whether the reader gives up because of this trouble. The first trouble is announced."""
        resume = self._session.way_on(after + 1)
        self.verdict = trouble._replace(hint=trouble.hint or resume)
        if trouble.code not in _COMES_BACK or self._patience_s <= 0:
            return True
        now_s = time.monotonic()
        if not self.is_on:
            self.is_on, self._until_s = True, now_s + self._patience_s
            hint = f"waiting up to {self._patience_s:g} s for it"
            self._session.note("reconnecting", trouble.reason, hint)
        reason = f"{trouble.reason}, for {self._patience_s:g} s"
        self.verdict = trouble._replace(reason=reason, hint=resume)
        return now_s >= self._until_s

    def pause(self) -> None:
        """Wait a little longer each time."""
        time.sleep(self._retry_s)
        self._retry_s = min(2 * self._retry_s, RETRY_S_MAX)

    def end(self, after: int) -> None:
        """The daemon has answered."""
        if self.is_on:
            self._session.note("reconnected", "it is back", f"going on with event {after + 1}")
        self.is_on, self._retry_s = False, RETRY_S_MIN


def _continued(page: Page, after: int, known: Document | None) -> Page | None:
    """The events of this page above ``after``; None if the journal was begun anew or restored.

    ``known``: the last event that was read. The page was asked to begin with it.
    """
    if page.last < after:
        return None
    missed = max(0, page.after + page.missed - after)
    if known is not None and not page.missed:  # Otherwise the known event is no longer kept.
        first = page.events[0] if page.events else {}
        if (first.get("seq"), first.get("time")) != (known["seq"], known["time"]):
            return None
    events = [event for event in page.events if event["seq"] > after]
    return page._replace(events=events, after=after, missed=missed)


def _page_of(reply: Reply, items: Iterable[Document], after: int) -> Page:
    body = reply.body
    at = rfc3339(reply.at_ms)
    shared = {"api": API, "kind": "Event", "node": reply.node, "at": at}
    events = [shared | item for item in items]
    next_after = max(after, int(body["next"]))
    missed, last, journal = int(body["missed"]), int(body["last"]), str(body.get("journal", ""))
    return Page(events, after, next_after, missed, last, journal, reply.node, at)


def missed_event(page: Page) -> Document:
    """The event that a reader of JSON gets in the place of events that are gone.

    Its ``seq`` is the number of the last missed event, so that a reader can go on with the next
    number.
    """
    first, seq = page.after + 1, page.after + page.missed
    gone = {"type": "missed", "seq": seq, "first": first, "count": page.missed}
    shared = {"api": API, "kind": "Event", "node": page.node, "at": page.at}
    return shared | gone | {"time": page.at}
