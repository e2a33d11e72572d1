"""What the daemon says, as messages for the model: four threads with a connection each.

The first thread asks for status, members and gates at every interval. The second has the roots
compared, which may take as long as the slowest member needs. The third follows the events, if the
daemon has them. The fourth counts the cars of the last 24 hours from the same journal, once from
its beginning and then only what is new, and asks for the longest stays every few seconds. So a user
who presses a key never waits for an answer. All messages arrive in one queue, in the order in which
they came.

When the daemon dies, the threads try to connect again as long as the dashboard is open, with pauses
that grow up to `RETRY_S_MAX`. A slow daemon is not dead: it is asked again, and its data are shown
as stale meanwhile.
"""

from __future__ import annotations

import queue
import threading
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final

from parkingd.adapters.client import (
    CODE_PROTOCOL_VERSION,
    CODE_TIMED_OUT,
    ControlClient,
    Trouble,
    document_of,
    items_of,
)
from parkingd.adapters.clock import wall_ms
from parkingd.adapters.control.control_wire import Reply
from parkingd.adapters.documents.car_events import RECOUNTED
from parkingd.adapters.documents.document_values import Document
from parkingd.adapters.documents.last_day import COUNTED, LastDay
from parkingd.cli.top.model import (
    Compared,
    Counted,
    Listed,
    Lost,
    Message,
    Moment,
    Polled,
    TellsNothing,
    Told,
)
from parkingd.cli.top.reading import MINUTE_MS, read, read_traffic
from parkingd.client.answers import VehicleList

SLICE_S: Final = 0.1
"""A wait is cut into pieces of this length, so that a thread sees soon that it has to stop."""

RETRY_S_MIN: Final = 0.2
RETRY_S_MAX: Final = 3.0
"""The pause between two attempts to reach a daemon that is gone. It doubles each time."""

COMPARE_S: Final = 2.0
"""Roots are compared no more often than this: each time every member is asked for its own."""

LOOK_AT: Final = ("member_", "gate_")
"""Events of these types change what the other panels show. So status, members and gates are
asked for at once, at most once in `SLICE_S`."""

WATCH_S: Final = 10
"""For so long one question waits for an event."""

HISTORY_EVENTS: Final = 500
"""So many events from before the start of the dashboard are asked for."""

COUNT_S: Final = 5
"""For so long one question waits for a car."""

PAGE_LINES: Final = 500
"""Events in one answer while a day is read: the daemon makes them in some 3 ms."""

LIST_S: Final = 4.0
LIST_SHARE: Final = 0.01
"""The longest stays are asked for no more often than this, and in a large lot so seldom that the
daemon spends at most this share of its time on them."""

COUNT_PAUSE_S: Final = 1.0
"""Cars that come within this time are counted together."""

LONGEST: Final = 100
"""So many stays are asked for: more than there are lines in a window."""

STOP_WAIT_S: Final = 2.0

CODE_USAGE: Final = "usage"
"""The code with which a daemon answers a verb that it does not know."""


def read_moment() -> Moment:
    """The present moment, on both clocks."""
    return Moment(time.monotonic(), wall_ms())


class Feed:
    """The threads and their queue. ``wake`` is called whenever a new message is in the queue."""

    def __init__(
        self, path: Path, interval_s: float, timeout_s: float, wake: Callable[[], None]
    ) -> None:
        self._path = path
        self._timeout_s = timeout_s
        self._wake = wake
        self._messages: queue.SimpleQueue[Message] = queue.SimpleQueue()
        self._stopping = threading.Event()
        self._again = threading.Event()
        self._interval_s = interval_s
        self._followed: object = None
        """The journal whose events were passed on last, and the number of the last of them. The
        numbers go on when the daemon is started again."""
        self._told_seq: int | None = None
        self._failure: BaseException | None = None
        self._threads = [
            threading.Thread(target=self._keep_on, args=(act,), name=act.__name__, daemon=True)
            for act in (self._look, self._compare, self._follow, self._count)
        ]

    def start(self) -> None:
        """Start the threads."""
        threading.excepthook = self._note_failure
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        """Stop the threads; waits a moment for answers that are on their way."""
        self._stopping.set()
        self._again.set()
        until_s = time.monotonic() + STOP_WAIT_S
        for thread in self._threads:
            thread.join(max(0.0, until_s - time.monotonic()))

    def set_interval(self, interval_s: float) -> None:
        """Use this interval from now on."""
        if interval_s != self._interval_s:
            self._interval_s = interval_s
            self._again.set()

    def take(self) -> list[Message]:
        """The messages that have come since the last call. A bug in a thread is raised here,
        where people see it."""
        if self._failure is not None:
            raise self._failure
        taken: list[Message] = []
        while not self._messages.empty():
            taken.append(self._messages.get())
        return taken

    def _say(self, message: Message) -> None:
        self._messages.put(message)
        if not self._stopping.is_set():
            self._wake()

    def _note_failure(self, failed: threading.ExceptHookArgs) -> None:
        self._failure = failed.exc_value
        self._wake()

    def _keep_on(self, act: Callable[[ControlClient], Trouble | None]) -> None:
        """Connect and act until that ends in trouble; wait, a little longer each time; begin
        again."""
        retry_s = RETRY_S_MIN
        while not self._stopping.is_set():
            client = ControlClient.connect(self._path, self._timeout_s)
            if isinstance(client, ControlClient):
                began_s = time.monotonic()
                try:
                    trouble = act(client)
                finally:
                    client.close()
                if time.monotonic() - began_s > RETRY_S_MAX:
                    retry_s = RETRY_S_MIN
            else:
                trouble = client
            if trouble is None or self._stopping.is_set():
                return
            if act == self._look and not _is_late(trouble):
                self._say(Lost(read_moment(), trouble.reason, trouble.code, trouble.hint))
            self._stopping.wait(retry_s)
            retry_s = min(2 * retry_s, RETRY_S_MAX)

    def _look(self, client: ControlClient) -> Trouble | None:
        """Ask for status, members and gates, again and again."""
        while not self._stopping.is_set():
            self._again.clear()
            begun_s = time.monotonic()
            status = self._ask(client, "status")
            members = status if _ends(status) else self._ask(client, "members")
            gates = members if _ends(members) else self._ask(client, "gates")
            for answer in (status, members, gates):
                if isinstance(answer, Trouble) and _ends(answer):
                    return answer
            if isinstance(status, dict) and isinstance(members, dict):
                lot_gates = gates if isinstance(gates, dict) else None
                self._say(Polled(read_moment(), status, members, lot_gates))
            self._again.wait(max(0.0, begun_s + self._interval_s - time.monotonic()))
        return None

    def _compare(self, client: ControlClient) -> Trouble | None:
        """Have the roots of all members compared, again and again."""
        while not self._stopping.is_set():
            begun_s = time.monotonic()
            digest = self._ask(client, "digest")
            if isinstance(digest, Trouble) and _ends(digest):
                return digest
            if isinstance(digest, dict):
                self._say(Compared(read_moment(), digest))
            pause_s = max(COMPARE_S, self._interval_s)
            self._stopping.wait(max(0.0, begun_s + pause_s - time.monotonic()))
        return None

    def _follow(self, client: ControlClient) -> Trouble | None:
        """Follow the events. The connection ends with the daemon to which it was made."""
        page = self._page(client, {"limit": 1})
        if isinstance(page, Trouble) and page.code == CODE_USAGE:
            self._say(TellsNothing(read_moment(), page.reason))
            return self._until_another(client)
        if not isinstance(page, Reply):
            return page
        journal = page.body.get("journal")
        if journal != self._followed or self._told_seq is None:
            # First, and at once, the latest events from before.
            self._followed, self._told_seq = journal, max(0, _number(page, "last") - HISTORY_EVENTS)
            trouble = self._read(client, 0)
            if trouble is not None:
                return trouble
        while not self._stopping.is_set():
            trouble = self._read(client, WATCH_S)
            if trouble is not None:
                return trouble
        return None

    def _read(self, client: ControlClient, wait_s: int) -> Trouble | None:
        """Pass on what has happened since the last call. ``wait_s``: how long to wait for an
        event if there is none yet. With 0 events that are no longer kept do not count as missed,
        because this reader was not there yet."""
        asked: dict[str, object] = {"after": self._told_seq, "wait": wait_s}
        page = self._page(client, asked)
        if not isinstance(page, Reply):
            return page
        items = tuple(page.body.get("items", ()))
        missed = _number(page, "missed") if wait_s else 0
        if items or missed or not wait_s:
            self._say(Told(read_moment(), items, missed))
            if wait_s and any(str(item.get("type", "")).startswith(LOOK_AT) for item in items):
                self._again.set()  # So that all panels show the same state.
        self._told_seq = _number(page, "next")
        if wait_s and self._told_seq == _number(page, "last"):
            self._stopping.wait(SLICE_S)  # In a storm of events many come in one page.
        return None

    def _count(self, client: ControlClient) -> Trouble | None:
        """Count the cars of the last 24 hours, and have the longest stays listed."""
        day = LastDay(MINUTE_MS)
        oldest = self._page(client, {"after": 0, "limit": 1})
        if isinstance(oldest, Trouble) and oldest.code == CODE_USAGE:
            return self._until_another(client)
        if not isinstance(oldest, Reply):
            return oldest
        day.begin(oldest.body, wall_ms())
        is_complete, list_at_s = False, 0.0
        types = list(COUNTED)
        while not self._stopping.is_set():
            asked: dict[str, object] = {"after": day.position, "limit": PAGE_LINES}
            asked |= {"types": types, "since_ms": day.since_ms(wall_ms())}
            page = self._page(client, asked | {"wait": COUNT_S if is_complete else 0})
            if isinstance(page, Trouble) and page.code == CODE_USAGE and RECOUNTED in types:
                types.remove(RECOUNTED)
                continue
            if not isinstance(page, Reply):
                return page
            is_complete = day.take(page.body)
            if not is_complete:
                continue
            now = read_moment()
            self._say(Counted(now, read_traffic(day, now.wall_ms)))
            if now.mono_s >= list_at_s:
                trouble = self._list(client)
                if trouble is not None:
                    return trouble
                took_s = time.monotonic() - now.mono_s
                list_at_s = now.mono_s + max(LIST_S, took_s / LIST_SHARE)
            self._stopping.wait(COUNT_PAUSE_S)
        return None

    def _list(self, client: ControlClient) -> Trouble | None:
        """Pass on the longest stays. An older daemon cannot list them without all others."""
        found = self._ask(client, "vehicles", {"longest": LONGEST})
        if isinstance(found, Trouble):
            if found.code == CODE_USAGE:
                self._say(Listed(read_moment(), None))
            return found if _ends(found) else None
        self._say(Listed(read_moment(), read(VehicleList, found).items))
        return None

    def _page(self, client: ControlClient, asked: dict[str, object]) -> Reply | Trouble | None:
        """One answer to ``journal``; None: the thread has to stop."""
        timeout_s = WATCH_S + self._timeout_s
        id_ = client.send("journal", asked, timeout_s)
        until_s = time.monotonic() + timeout_s
        while not self._stopping.is_set():
            page = client.page(id_, min(until_s, time.monotonic() + SLICE_S))
            is_piece = isinstance(page, Trouble) and page.node is None and _is_late(page)
            if not is_piece or time.monotonic() >= until_s:
                return page
        return None

    def _until_another(self, client: ControlClient) -> Trouble | None:
        """Wait until the daemon ends: it may be restarted in a version that has events."""
        while not self._stopping.is_set():
            found = client.receive(time.monotonic() + SLICE_S)
            if isinstance(found, Trouble) and not _is_late(found):
                return found
        return None

    def _ask(
        self, client: ControlClient, verb: str, args: Mapping[str, object] | None = None
    ) -> Document | Trouble:
        """One answer; the wait is cut into pieces."""
        id_ = client.send(verb, dict(args or {}), self._timeout_s)
        until_s = time.monotonic() + self._timeout_s
        while True:
            page = client.page(id_, min(until_s, time.monotonic() + SLICE_S))
            if isinstance(page, Reply):
                return document_of(page, items_of(page))
            is_piece = page.node is None and page.code == CODE_TIMED_OUT
            if not is_piece or self._stopping.is_set() or time.monotonic() >= until_s:
                return page


def _number(page: Reply, key: str) -> int:
    value = page.body.get(key)
    return value if isinstance(value, int) else 0


def _is_late(trouble: Trouble) -> bool:
    return trouble.code == CODE_TIMED_OUT


def _ends(answer: Document | Trouble) -> bool:
    """Whether this connection is of no use any more. A refusal by the daemon is an answer, and
    does not end it."""
    if not isinstance(answer, Trouble):
        return False
    return answer.node is None or answer.code == CODE_PROTOCOL_VERSION
