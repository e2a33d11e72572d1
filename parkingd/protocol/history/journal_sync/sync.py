"""Creates the parts that exchange journal lines and counts with the members."""

from collections.abc import Callable, Iterable

from parkingd.core.events.kinds import Event
from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.history.journal_sync.pull import JournalPull
from parkingd.protocol.history.journal_sync.push import DenialPush
from parkingd.protocol.history.journal_sync.repeats import Repeats
from parkingd.protocol.history.journal_sync.serving import JournalServer, Request
from parkingd.protocol.history.journal_sync.sync_context import SyncContext, as_shared
from parkingd.protocol.members import Member
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import Route


class JournalSync:
    """One node's side of the exchange of journal lines and counts. A node without members sends
    nothing, and does not query its store."""

    def __init__(
        self,
        shared: NodeContext,
        is_joining: Callable[[], bool],
        pull: Callable[[Member], None],
        now: Now,
    ) -> None:
        """Create the parts. ``is_joining`` says whether a snapshot is being joined, and ``pull``
        asks a member for the events that this node lacks."""
        self._shared = shared
        self._sync = sync = SyncContext(shared, is_joining)
        self.on_done, self.oldest_ms = sync.on_done, sync.oldest_ms
        self.is_storing = sync.is_storing
        self.pull = JournalPull(shared, sync, pull, now)
        self.push = DenialPush(shared, sync)
        self.repeats = Repeats(shared, sync)
        self._serving = JournalServer(shared, sync, lambda: bool(self.pull.unread()))

    def receive(
        self, member: Member, link: Address | Route | None, request: Request, now: Now
    ) -> None:
        """Handle a request of a member of this lot."""
        if link is not None:
            self._serving.receive(member.name, link, request, now)

    def store_as_copies(self, events: Iterable[Event], now: Now) -> None:
        """Store the lines of these applied events in the combined journal, and publish none."""
        if self._sync.is_usable(now):
            lines = filter(None, map(self._shared.journal.shared_line, events))
            self._sync.take_lines(list(map(as_shared, lines)), now, lambda *_: None)

    def on_database_replaced(self, now: Now) -> None:
        """Restart the exchange, because a new database may lack lines, and numbers its changes from
        the start."""
        self._serving.on_database_replaced()
        self.pull.restart(now)
