"""Replication: push with gap repair, and anti-entropy.

How it works (docs/protocol-replication.md#replication). Each origin publishes its own events in
order, as soon as they are durable, and its heartbeats carry its head. When a node sees that events
of an origin are missing, it asks for them after 20-50 ms: the origin if that lives, else any other
member.

Every two seconds a node asks one random member for everything that is missing. Its `Pull` names the
events that the node holds. The `PullReply` brings the missing events and names those that the
member holds. The node then sends the events that the member lacks: one round trip.

A receiver adds to its context only the dots of events that it was given, never the vector that came
along. The vectors serve three other purposes: they show which events to send back, which events the
peer's disk holds (for the collection of the log), and, when two are equal, that the roots must be
equal too.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final, Protocol

from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import Now, ReplicaId
from parkingd.errors import WireError
from parkingd.protocol.api.node_warnings import DIVERGENCE, WarningKind
from parkingd.protocol.effects import Level
from parkingd.protocol.limits import RUN_BYTES_MAX
from parkingd.protocol.members import Member
from parkingd.protocol.node_context import NodeContext, from_wire, to_wire
from parkingd.protocol.replication.push_pace import PushPace
from parkingd.protocol.wire.messages import (
    ContextWire,
    Delta,
    Pull,
    PullReply,
    Route,
    Run,
    Sender,
    Want,
)
from parkingd.protocol.wire.plain_entries import Events

BACK_FRAMES_MAX: Final = 4
"""Deltas sent back after one pull reply. The peer's own pull gets the remaining events."""

GAP_TRIES_MAX: Final = 4
"""Gap requests for one origin in a row. After that anti-entropy has to find the missing events."""

JOIN_SYNC_MS: Final = 100
"""The pause between two exchanges of a joining node, until one exchange was full and the join is on
the disk of another node. Until then the joining node mints nothing."""

OTHERS_MAX: Final = 3
"""Members that are asked for events that the log of one member no longer has. Each may send as much
as a frame holds."""

DIFFERING_MS: Final = 10_000
"""Copies that have seen the same events may differ for this long without a fault: one copy has
dropped a mark, and the removal of what the mark hid is on its way to the other."""

SPANS_MAX: Final = 32
"""Ranges of missing events that one gap request names."""


class Gap:
    """What is known to be missing of one origin, and when to ask for it."""

    __slots__ = ("due_ms", "head", "tries")

    def __init__(self, due_ms: int, head: int) -> None:
        self.due_ms = due_ms
        self.head = head
        self.tries = 0


@dataclass(slots=True)
class ShortLog:
    """The log of a member no longer has the events that we lack. Others are asked for them."""

    member: str
    since_ms: int
    asked: set[str]
    """The members that have not answered yet."""


class ReplicationListener(Protocol):
    """What the exchange tells the rest of the node."""

    def on_context(self, member: str, theirs: CausalContext) -> None:
        """This member says which events it holds."""

    def on_events_applied(self, events: Events, now: Now) -> None:
        """These events of others are part of the state now."""

    def on_log_too_short(self, member: Member, now: Now) -> None:
        """The log of this member no longer reaches back to what is missing here."""

    def on_in_sync(self, theirs: CausalContext, now: Now) -> None:
        """A full exchange has ended; ``theirs`` is what the member's disk holds."""

    def on_roots_differ(self, member: Member, now: Now) -> None:
        """This member has seen the same events and has another state."""


class Replication:
    """Push, gap requests and anti-entropy of one node."""

    def __init__(self, shared: NodeContext, listener: ReplicationListener) -> None:
        self._shared = shared
        self._listener = listener
        self.is_paused = False
        """True while a snapshot is joined: no other events are applied meanwhile."""
        self.full_exchanges = 0
        self._published = shared.replica.durable_seq
        self._pace = PushPace()
        self._gaps: dict[ReplicaId, Gap] = {}
        self._pulls: dict[int, tuple[str, int]] = {}
        self._short_log: ShortLog | None = None
        self._joined_nonce = 0
        """The nonce at which the last snapshot was joined. Answers to earlier pulls show how far
        behind this node was before the snapshot."""
        self._next_sync_ms: int | None = None
        self._soon: dict[str, None] = {}
        self._differing: dict[str, int] = {}
        """Members whose root differed at an equal context, and has not been found equal since; with
        the own monotonic milliseconds of the first time."""

    # --- push ----------------------------------------------------------------------------

    def publish_durable(self, now: Now) -> None:
        """Publish own events that have reached the disk since the last time: see `PushPace`."""
        events = self._shared.replica.durable_seq - self._published
        if events > 0 and self._pace.is_due(events, now.mono_ms):
            self._publish()

    def _publish(self) -> None:
        replica = self._shared.replica
        if replica.durable_seq > self._published:
            for run in replica.own_runs(self._published + 1, replica.durable_seq):
                self._shared.outbox.publish(Delta((run,)))
            self._published = replica.durable_seq

    def replica_renewed(self) -> None:
        """This node mints under a new replica id, and has published no event of that id yet. It
        takes gates again when a member has confirmed the id."""
        self._published = 0
        self._next_sync_ms = None

    def receive_delta(self, delta: Delta, now: Now) -> None:
        """Events, pushed or sent as a repair."""
        if self.is_paused:
            return
        if self._shared.replica.is_empty and not self.full_exchanges:
            return  # The first exchange will tell whether a snapshot can be streamed instead.
        self.take(delta.runs, now)

    def take(self, runs: Iterable[Run], now: Now) -> int:
        """Apply the events that are new here, and return their number."""
        shared = self._shared
        shared.limit_clock_advance(now)
        count = 0
        for run in runs:
            try:
                fresh = shared.replica.apply_run(run)
            except WireError as error:
                shared.counters[f"refused_{error.reason}"] += 1
                continue
            count += len(fresh)
            if fresh:
                self._listener.on_events_applied(fresh, now)
            self._look_for_gap(run.origin, run.last, now)
        shared.counters["events_received"] += count
        return count

    # --- gaps ----------------------------------------------------------------------------

    def heard_head(self, origin: ReplicaId, head: int, now: Now) -> bool:
        """A heartbeat says how far this origin has come; True if that is news."""
        if head <= self._shared.replica.state.context.vector.get(origin, 0) or self.is_paused:
            return False
        self._look_for_gap(origin, head, now)
        return True

    def _look_for_gap(self, origin: ReplicaId, head: int, now: Now) -> None:
        context = self._shared.replica.state.context
        if context.upto(origin) >= head and origin not in context.intervals:
            self._gaps.pop(origin, None)
            return
        if origin == self._shared.replica_id:
            return
        gap = self._gaps.get(origin)
        if gap is None:
            settings = self._shared.settings
            wait = self._shared.rng.randint(settings.gap_wait_ms_min, settings.gap_wait_ms_max)
            self._gaps[origin] = Gap(now.mono_ms + wait, head)
        else:
            gap.head = max(gap.head, head)

    def _ask_for_gaps(self, now: Now) -> None:
        shared = self._shared
        context = shared.replica.state.context
        for origin, gap in list(self._gaps.items()):
            if now.mono_ms < gap.due_ms:
                continue
            spans = context.gaps(origin)
            highest = context.highest(origin)
            if gap.head > highest:
                spans.append((highest + 1, gap.head))
            if not spans or gap.tries >= GAP_TRIES_MAX:
                del self._gaps[origin]
                continue
            member = shared.members.of_replica(origin)
            peers = shared.peers_in_lot()
            if (member is None or member not in peers or gap.tries >= 2) and peers:
                member = shared.rng.choice(peers)
            gap.tries += 1
            gap.due_ms = now.mono_ms + shared.settings.request_timeout_ms // 2
            if member is not None:
                shared.counters["gap_requests"] += 1
                want = Want(tuple((origin, *span) for span in spans[:SPANS_MAX]))
                shared.outbox.send(member.address, want)

    def receive_want(self, sender: Sender, want: Want) -> None:
        """A peer names events that it lacks: send as many of them as fit into one frame."""
        replica = self._shared.replica
        runs: list[Run] = []
        left = RUN_BYTES_MAX
        for origin, first, last in want.spans:
            if origin == replica.id:
                last = min(last, replica.durable_seq)
            run, size = replica.log.span(origin, first, last, left)
            left -= size
            if run is not None:
                runs.append(run)
        if runs and sender.link is not None:
            self._shared.outbox.send(sender.link, Delta(tuple(runs)))

    # --- anti-entropy --------------------------------------------------------------------

    def pull_soon(self, member: Member) -> None:
        """Exchange with this member at the next tick."""
        self._soon[member.name] = None

    def pull_all(self) -> None:
        """Exchange with every member of the lot at the next tick."""
        for member in self._shared.peers_in_lot():
            self.pull_soon(member)

    def pull(self, member: Member, now: Now) -> None:
        """Start one exchange."""
        shared = self._shared
        if shared.lot is None or self.is_paused:
            return
        nonce = shared.next_nonce()
        self._pulls[nonce] = (member.name, now.mono_ms)
        shared.outbox.send(
            member.address,
            Pull(nonce, shared.lot, shared.context_wire(), self._durable_wire(), self._root()),
        )

    def _durable_wire(self) -> ContextWire | None:
        replica = self._shared.replica
        if replica.durable_vector == replica.shown_context().vector:
            return None
        return to_wire(CausalContext(dict(replica.durable_vector)))

    def _root(self) -> bytes | None:
        replica = self._shared.replica
        return replica.shown_root() if replica.state.is_contiguous() else None

    def receive_pull(self, sender: Sender, pull: Pull, now: Now) -> None:
        """A peer asks for the events that it lacks."""
        shared = self._shared
        if shared.lot is None or pull.lot != shared.lot or not isinstance(sender.link, Route):
            return
        theirs = from_wire(pull.context)
        self._heard_context(sender, theirs, pull.durable)
        self._heard_held(sender, theirs, pull.root)
        shown = shared.replica.shown_context()
        runs: tuple[Run, ...] = ()
        more = behind = False
        if not self.is_paused:
            runs, more, behind = shared.replica.log.missing_runs(shown, theirs, RUN_BYTES_MAX)
        shared.counters["pulls_answered"] += 1
        shared.outbox.send(
            sender.link,
            PullReply(
                pull.nonce,
                shared.lot,
                runs,
                more or behind,
                behind,
                to_wire(shown),
                self._durable_wire(),
                self._root(),
            ),
        )

    def receive_reply(self, sender: Sender, reply: PullReply, now: Now) -> None:
        """The answer to a pull: apply its events, and send back those that the peer lacks."""
        shared = self._shared
        asked = self._pulls.pop(reply.nonce, None)
        member = shared.members.get(sender.name)
        if asked is None or member is None or reply.lot != shared.lot:
            shared.counters["answers_unasked"] += 1
            return
        member.rtt_ms = float(now.mono_ms - asked[1])
        theirs = from_wire(reply.context)
        self._heard_context(sender, theirs, reply.durable)
        self._heard_held(sender, theirs, reply.root)
        if self.is_paused:
            return
        if reply.behind and shared.replica.is_empty:
            self._listener.on_log_too_short(member, now)
            return
        fresh = self.take(reply.runs, now)
        context = shared.replica.state.context
        is_behind = reply.behind and not context.covers(theirs)
        if is_behind and reply.nonce > self._joined_nonce:
            self._fell_short(member, theirs, now)
        elif is_behind or (reply.more and fresh):
            self.pull_soon(member)
        else:
            self._looked(member)
        # The join of this node is on the disk of some member. A member that lacks this join does
        # not have the whole record itself yet.
        is_joiner = shared.replica.is_join_known and not theirs.contains(shared.replica_id, 1)
        if context.covers(theirs) and not is_joiner:
            self.full_exchanges += 1
            member.synced_ms = now.mono_ms
            # A crash of the member would lose the events that it holds in memory only.
            durable = theirs if reply.durable is None else from_wire(reply.durable)
            self._listener.on_in_sync(durable, now)
            if not shared.replica.is_join_known and self._next_sync_ms is not None:
                self._next_sync_ms = min(self._next_sync_ms, now.mono_ms + JOIN_SYNC_MS)
        self._send_back(member, theirs, now)
        self._compare_roots(member, theirs, reply, now)

    def _fell_short(self, member: Member, theirs: CausalContext, now: Now) -> None:
        """The log of this member no longer has the events that we lack. The member may have joined
        a moment ago.

        Ask up to `OTHERS_MAX` other members, first those whose own events are missing here. Take a
        snapshot only if none of them could help, or one has not answered in time.
        """
        if self._short_log is None:
            context = self._shared.replica.state.context
            others = [m for m in self._shared.peers_in_lot() if m is not member]
            others.sort(key=lambda m: not context.missing(theirs, m.replica))
            del others[OTHERS_MAX:]
            self._short_log = ShortLog(member.name, now.mono_ms, {m.name for m in others})
            for other in others:
                self.pull_soon(other)
        short = self._short_log
        short.asked.discard(member.name)
        is_late = now.mono_ms - short.since_ms >= self._shared.settings.request_timeout_ms
        if is_late or not short.asked:
            self._short_log = None
            self._listener.on_log_too_short(member, now)

    def _looked(self, member: Member) -> None:
        """This member has sent what we lacked. When all that were asked have answered, ask the
        member with the short log again, to see whether anything is still missing."""
        short = self._short_log
        if short is None:
            return
        if member.name == short.member:
            self._short_log = None
        elif member.name in short.asked:
            short.asked.discard(member.name)
            first = self._shared.members.get(short.member)
            if first is not None and not short.asked:
                self.pull_soon(first)

    def _send_back(self, member: Member, theirs: CausalContext, now: Now) -> None:
        replica = self._shared.replica
        held = theirs
        for _ in range(BACK_FRAMES_MAX):
            runs, more, _ = replica.log.missing_runs(replica.shown_context(), held, RUN_BYTES_MAX)
            if runs:
                self._shared.outbox.send(member.address, Delta(runs))
            if not (runs and more):
                return
            held = held.copy()
            for run in runs:
                held.add_span(run.origin, run.first, run.last)
        self.pull_soon(member)

    def _compare_roots(
        self, member: Member, theirs: CausalContext, reply: PullReply, now: Now
    ) -> None:
        own = self._root()
        if own is None or reply.root is None:
            return
        if theirs != self._shared.replica.state.context:
            return
        if reply.root == own:
            if self._differing.pop(member.name, None) is not None and not self._differing:
                self._shared.clear_warnings(*DIVERGENCE)
            return
        since_ms = self._differing.setdefault(member.name, now.mono_ms)
        if now.mono_ms - since_ms >= DIFFERING_MS:
            self._listener.on_roots_differ(member, now)

    def _heard_held(self, sender: Sender, theirs: CausalContext, root: bytes | None) -> None:
        """Note how many of our events this member holds. Only an answer with a root counts, because
        only then ``theirs`` names all events that the member has made itself."""
        member = self._shared.members.get(sender.name)
        if member is not None and root is not None:
            held, head = theirs.upto(self._shared.replica_id), theirs.upto(member.replica)
            member.reported_held = (held, head)

    def _heard_context(
        self, sender: Sender, theirs: CausalContext, durable: ContextWire | None
    ) -> None:
        self._listener.on_context(sender.name, theirs)
        roster = self._shared.replica.state.roster
        vector = theirs.vector if durable is None else {origin: upto for origin, upto, _ in durable}
        roster.heard(sender.replica, vector)
        # An id that has minted nothing yet, not even its join, may never do so.
        unnamed = theirs.vector.keys() - roster.named.keys()
        if unnamed:
            roster.name(origin for origin in unnamed if theirs.highest(origin))

    # --- time ----------------------------------------------------------------------------

    def tick(self, now: Now) -> None:
        """Ask for missing events, and begin the exchanges that are due."""
        shared, settings = self._shared, self._shared.settings
        if self._pace.due_ms is not None:  # Before a heartbeat or a goodbye names these events.
            self._pace.release(now.mono_ms)
            self._publish()
        if self._pulls:
            timeout = now.mono_ms - settings.request_timeout_ms
            for nonce in [n for n, (_, asked_ms) in self._pulls.items() if asked_ms < timeout]:
                del self._pulls[nonce]
                shared.counters["pulls_unanswered"] += 1
        if self.is_paused or shared.lot is None:
            return
        if self._gaps:
            self._ask_for_gaps(now)
        if self._soon:
            self._pull_asked(now)
        if self._next_sync_ms is None or now.mono_ms >= self._next_sync_ms:
            jitter = shared.rng.uniform(0.8, 1.2)
            peers = shared.peers_in_lot()
            wait_ms = settings.sync_ms
            if self.full_exchanges and shared.replica.is_join_known:
                # An exchange begins at a heartbeat, on average half a heartbeat pause too late.
                wait_ms -= settings.heartbeat_ms // 2
            elif peers:
                wait_ms = min(wait_ms, JOIN_SYNC_MS)
            self._next_sync_ms = now.mono_ms + round(wait_ms * jitter)
            if peers:
                self.pull(shared.rng.choice(peers), now)

    def _pull_asked(self, now: Now) -> None:
        if not self.full_exchanges:
            # The member may refuse this exchange: it hears of our lot a moment after we do.
            self._next_sync_ms = now.mono_ms + JOIN_SYNC_MS
        soon, self._soon = self._soon, {}
        for name in soon:
            member = self._shared.members.get(name)
            if member is not None and member.lot == self._shared.lot:
                self.pull(member, now)

    def next_deadline(self, now_ms: int) -> int | None:
        """When `tick` has something to do that cannot wait for the next heartbeat."""
        if self.is_paused or self._shared.lot is None:
            return self._pace.due_ms
        if self._soon or self._next_sync_ms is None:
            return now_ms
        is_joined = self.full_exchanges and self._shared.replica.is_join_known
        due_ms = self._pace.due_ms
        if not is_joined:
            due_ms = self._next_sync_ms if due_ms is None else min(due_ms, self._next_sync_ms)
        if self._gaps:
            first_ms = min(gap.due_ms for gap in self._gaps.values())
            due_ms = first_ms if due_ms is None else min(due_ms, first_ms)
        return due_ms

    def snapshot_joined(self) -> None:
        """A snapshot was joined. Pulls that were sent before it name fewer events than this node
        holds now."""
        self._joined_nonce = self._shared.next_nonce()

    def forget_pulls(self) -> None:
        """Ignore the answers to all pulls that were sent until now: they are out of date."""
        self._pulls.clear()

    @property
    def has_plans(self) -> bool:
        """Whether `tick` will ask a member for events."""
        return bool(self._gaps or self._soon)

    @property
    def is_complete(self) -> bool:
        """Whether no event is known to be missing here."""
        context = self._shared.replica.state.context
        if self._gaps or not self._shared.replica.state.is_contiguous():
            return False
        return all(m.head <= context.upto(m.replica) for m in self._shared.peers_in_lot())

    def note_divergence(self, member: Member) -> None:
        """This member has the same context and another root: one of the two states is damaged."""
        self._shared.counters["divergences"] += 1
        if self._shared.warnings.keys().isdisjoint(DIVERGENCE):
            self._shared.warn(WarningKind.REPLICAS_DIFFER.of(name=member.name))
        self._shared.outbox.notice(Level.ERROR, "replicas_differ", member=member.name)
