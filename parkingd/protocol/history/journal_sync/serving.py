"""Answers the members' requests for lines, counts and totals, and stores the lines they push.

No state outlives a request. A member has at most one request of each kind at the store, and any
further one is dropped: the member repeats it.
"""

from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from parkingd.core.time.ids import Now
from parkingd.protocol.api.settings import DAY_MS
from parkingd.protocol.context.journal import AHEAD_MS_MAX
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.history.journal_sync.sync_context import SyncContext
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import CHUNK_FRAME_BYTES_MAX
from parkingd.protocol.values.past import (
    Changes,
    ListChanges,
    Page,
    PastAnswer,
    ReadPage,
    Taken,
    TotalsPage,
)
from parkingd.protocol.wire.codec import fits
from parkingd.protocol.wire.messages import (
    PastAck,
    PastAsk,
    PastChanges,
    PastPage,
    PastPush,
    PastTotals,
    PastTotalsAsk,
    PastWant,
    Route,
)

type Request = PastAsk | PastWant | PastTotalsAsk | PastPush


class _Asker(NamedTuple):
    link: Address | Route
    nonce: int
    slot: tuple[str, type[Request]]
    epoch: int


class JournalServer:
    """The requests that wait for the store."""

    def __init__(
        self, shared: NodeContext, sync: SyncContext, is_filling: Callable[[], bool]
    ) -> None:
        """Begin without requests. ``is_filling`` says whether this node is still copying the
        journal from its members."""
        self._shared = shared
        self._sync = sync
        self._is_filling = is_filling
        self._slots: set[tuple[str, type[Request]]] = set()
        self._epoch = shared.process
        """Identifies the numbering of this node's changes. A new process or database has a new
        one."""

    def on_database_replaced(self) -> None:
        """Begin a new epoch."""
        self._epoch += 1

    def receive(self, name: str, link: Address | Route, request: Request, now: Now) -> None:
        """Pass a member's request to the store."""
        asker = _Asker(link, request.nonce, (name, type(request)), self._epoch)
        if asker.slot in self._slots or not self._sync.is_usable(now):
            return
        if isinstance(request, PastPush) and not all(map(self._sync.has_event_of, request.lines)):
            return  # An event that arrived after its line would get a second one.
        self._slots.add(asker.slot)
        match request:
            case PastAsk(epoch=epoch, after=after):
                changes = ListChanges(after if epoch == self._epoch else 0)
                self._sync.query(changes, partial(self._respond, asker, self._is_filling()))
            case PastWant(wants=wants):
                self._read(asker, ReadPage(wants))
            case PastTotalsAsk(query=query):
                # A member's fast clock must not move the end of this node's totals into the future.
                oldest_ms = min(query.oldest_ms, self._shared.clock.cluster_time_ms(now) - DAY_MS)
                on_answer = partial(self._respond, asker, False)
                self._sync.query(query._replace(oldest_ms=oldest_ms), on_answer)
            case PastPush(lines=lines):
                # No node would repair the time of an event's line, so it might never expire.
                latest_ms = self._shared.clock.cluster_time_ms(now) + AHEAD_MS_MAX
                taken = [it for it in lines if (it.event or 0) < 0 or it.at_ms <= latest_ms]
                self._sync.take_lines(taken, now, partial(self._respond, asker, False))

    def _respond(self, asker: _Asker, is_filling: bool, answer: PastAnswer | None, _: Now) -> None:
        self._slots.remove(asker.slot)
        send = partial(self._shared.outbox.send, asker.link)
        if isinstance(answer, Taken):
            send(PastAck(asker.nonce))
        elif isinstance(answer, Changes) and asker.epoch == self._epoch:
            send(PastChanges(asker.nonce, self._epoch, *answer, is_filling, serves_totals=True))
        elif isinstance(answer, TotalsPage):
            send(PastTotals(asker.nonce, answer, self._shared.context_wire()))

    def _read(self, asker: _Asker, query: ReadPage) -> None:
        self._sync.query(query, partial(self._send_page, asker, query))

    def _send_page(self, asker: _Asker, query: ReadPage, answer: PastAnswer | None, _: Now) -> None:
        """Send the page. If it exceeds a frame, read one of half the size."""
        if isinstance(answer, Page):
            page = PastPage(asker.nonce, answer.parts, self._shared.context_wire())
            if query.lines_max > 1 and not fits(page, CHUNK_FRAME_BYTES_MAX):
                wants = query.wants[: (len(answer.parts) + 1) // 2]
                self._read(asker, ReadPage(wants, query.lines_max // 2))
                return
            self._shared.outbox.send(asker.link, page)
        self._slots.remove(asker.slot)
