"""Pushes new denials to all members, and repeats them to the neighbours until one has stored them.

A denial is no event, so nothing else replicates it at once. Anti-entropy (`pull`) would find its
journal line within seconds, but only if the disk of its node is still there. An ephemeral node has
no disk at all.

An ephemeral node without a neighbour also keeps the journal lines of events, to push them later.
The next node with a disk may get these events in a snapshot, which has no lines.
"""

from collections import deque
from collections.abc import Iterable
from itertools import islice
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.history.journal_sync.sync_context import RETRY_MS, SyncContext, as_shared
from parkingd.protocol.members import Member
from parkingd.protocol.values.limits import FRAME_BYTES_MAX
from parkingd.protocol.values.lines import DENIAL_SUMMARY, LOCAL, Occurrence
from parkingd.protocol.wire.codec import fits
from parkingd.protocol.wire.messages import PastAck, PastPush
from parkingd.protocol.wire.past_arrays import PUSH_LINES_MAX

PENDING_MAX: Final = 2_000
"""The maximum number of lines that wait for a neighbour; they take 1 MB. Further lines are left to
anti-entropy."""

_DENIALS: Final = ("denied", DENIAL_SUMMARY)


class DenialPush:
    """The lines of this node that no other disk is known to have."""

    def __init__(self, shared: NodeContext, sync: SyncContext) -> None:
        self._shared = shared
        self._sync = sync
        self._pending: deque[Occurrence] = deque()
        self._sent: PastPush | None = None
        """The push that awaits an acknowledgement. It contains the oldest pending lines."""
        self._sent_ms = 0
        self._erasure_stamp: object = None

    def on_durable(self, lines: Iterable[Occurrence], now: Now) -> None:
        """Push the new journal lines that a neighbour might otherwise never get."""
        is_ephemeral = self._shared.settings.ephemeral
        # Until the pending lines are acknowledged, a neighbour may still be joining its snapshot.
        has_events = is_ephemeral and (bool(self._pending) or not self._sync.neighbours())
        pushed = [it for it in lines if (has_events and it.event) or _is_shared_denial(it)]
        del pushed[PENDING_MAX - len(self._pending) :]
        if pushed and (is_ephemeral or self._sync.neighbours()):
            self._pending += map(self._sync.erased().without, map(as_shared, pushed))
            self.tick(now)

    def _on_ack(self, member: Member, ack: PastAck, now: Now) -> None:
        """Drop the lines that a member has acknowledged, and push the next ones."""
        assert self._sent is not None
        self._shared.questions.close(ack.nonce)
        for _ in self._sent.lines:
            self._pending.popleft()
        self._sent = None
        self.tick(now)

    @property
    def has_only_copy(self) -> bool:
        """Whether lines would be lost if this process ended now, although a neighbour could store
        them."""
        return self._shared.settings.ephemeral and bool(self._pending and self._sync.neighbours())

    def tick(self, now: Now, retry_ms: int = RETRY_MS) -> None:
        """Send the first pending lines, unless they were sent within ``retry_ms``."""
        shared = self._shared
        if self._pending and self._erasure_stamp is not shared.replica.state.stays.erasure_stamp:
            # A plate was erased, or the node has discarded its state.
            shared.questions.close_all(PastAck)
            self._erasure_stamp, self._sent = shared.replica.state.stays.erasure_stamp, None
            kept = filter(self._sync.has_event_of, self._pending)
            self._pending = deque(map(self._sync.erased().without, kept))
        if not self._pending:
            return
        receivers = self._sync.neighbours()
        if self._sent is None:
            receivers = self._sync.sources()  # The office of every node shows a denial at once.
            self._sent = PastPush(
                shared.questions.next_nonce(), tuple(islice(self._pending, PUSH_LINES_MAX))
            )
            while not fits(self._sent, FRAME_BYTES_MAX):
                self._sent = self._sent._replace(lines=self._sent.lines[:-1])
            shared.questions.expect(self._sent.nonce, PastAck, self._on_ack)
        elif now.mono_ms - self._sent_ms < retry_ms:
            return
        self._sent_ms = now.mono_ms
        for member in receivers:
            shared.outbox.send(member.link, self._sent)


def _is_shared_denial(line: Occurrence) -> bool:
    return line.type in _DENIALS and LOCAL not in dict(line.detail)
