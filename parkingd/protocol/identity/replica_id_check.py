"""Decides whether a restarted node may keep its replica id.

A sequence number must never be reused: if two events share a dot, one of them is lost. A disk can
be rolled back without trace, as with a virtual machine snapshot or a cloned card. So a restarted
node keeps its id only if every member of its lot confirms that it holds no later event of that id.
If a member holds one, or is silent for `amnesia_check_ms`, the node takes a new id. It does so
while it runs, and keeps all stored data.

A member may know of later events that it does not hold, while they are in transit to another node.
So each hello also carries the last event that its receiver has announced to its sender.

Only a hello reply confirms the id, because a member replies to one process of a name at a time. If
the member last knew the id on another machine that may still run, the node takes a new id too.

Members that joined after the disk was copied are not named on that disk, and may be the only ones
that hold later events. So a member that lacks events of this disk cannot confirm the id: it was
away, or has lost its disk. And the node waits for the nodes that discovery finds, for at most
`amnesia_check_ms`. Their silence is no objection; otherwise a lane that works alone would get a new
id at every start.

After a clean stop, only a later process can have continued the id, and every member has confirmed
that process. So a member that stopped earlier may then lack the last events.

Nothing is recorded until the id is decided, so no request is answered under an abandoned id.

No id is ever removed from the replicated state. Machines that are switched on each morning start at
different times, and would add new ids every day. So a node whose state has many old ids *defers*
the new id until it is needed: see `IdDeferral`.

If a reply names a replica that this disk did not know, it confirms the id only if it comes in time
and has all events of the id.
"""

from typing import Final

from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import DOT_ORIGIN, DOT_SEQ, Dot, Now, make_later_replica_id, replica_hex
from parkingd.protocol.api.effects import Level
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.identity.name_conflicts import RUNS_TWICE
from parkingd.protocol.replica.meta_rows import pack_dot, pack_id
from parkingd.protocol.replica.saved_cells import Urgency

META_ABANDONED_ID: Final = "abandoned_id"
"""The last replica id that this node has given up."""
META_CLEAN_STOP: Final = "clean_stop"
"""The last dot of a process that has left with a confirmed id. `GracefulShutdown` saves it."""

HELD_ELSEWHERE = "members hold events of this replica that are missing from its disk"
UNCONFIRMED = "not every member confirmed that it holds no later event of this replica"
MOVED = "this replica was last seen on another machine, which may still be running"
SUPERSEDED = "another node with this name has joined since, so no member waits for this replica"

DEFER_FROM_IDS: Final = 8
"""A node defers a new id only if the record has at least this many old ids. With fewer, starts are
rare at this site, and it matters more that the gates get owners soon."""
DEFER_MS: Final = 180_000
"""The longest time for which a node defers a new id. If halved, three machines that start a minute
apart take new ids. If doubled, if a machine stays off and no car comes, gates lack an owner and
background repairs wait for longer."""

_NOBODY = ""
"""A placeholder among the members that must confirm the id, which never confirms. It stands for a
member that objected to the id before a restart, or that may have joined with this id under another
name."""


class ReplicaIdCheck:
    """Confirms this node's replica id, or replaces it."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._state = shared.replica.state
        self._abandoned = shared.replica.cells.register(META_ABANDONED_ID)
        clean_stop = shared.replica.cells.register(META_CLEAN_STOP, Urgency.STARTS_BATCH)
        self._given_up: str | None = None
        """Why the id was abandoned. It is replaced as soon as all its events are on disk."""
        self._superseded_ms: int | None = None
        """Since when a later join has had this name, while no conflict was known."""
        metadata = self._state.metadata
        others = {
            join.name
            for replica, join in metadata.names.items()
            if replica not in metadata.released
        }
        has_minted = shared.replica.own_seq or shared.replica.is_id_old
        self._unconfirmed = others - {shared.settings.name} if has_minted else set()
        own_join = metadata.names.get(shared.replica_id)
        if own_join is None:  # The original of a copied disk may be about to join with this id.
            is_foreign = bool(self._unconfirmed)
        else:
            is_foreign = own_join.name != shared.settings.name
        is_abandoned = self._abandoned.value == pack_id(shared.replica_id)
        if is_foreign or is_abandoned:
            self._unconfirmed.add(_NOBODY)
        shared.replica.on_id_checked(is_confirmed=not self._unconfirmed)
        self._awaits_discovery = bool(shared.replica.own_seq)
        """Whether the id must wait for discovery, because a reachable node that the disk does not
        name may know later events of it."""
        self._known_ids = frozenset(self._state.context.vector)
        self._stable_seq = shared.replica.own_seq
        """The seq of this id that a member must hold at least, in order to confirm the id."""
        head = shared.replica_id, shared.replica.own_seq
        if clean_stop.value == pack_dot(head):
            self._stable_seq = shared.replica.log.floors().get(shared.replica_id, self._stable_seq)
        self._defer_until_ms: int | None = None
        self.has_deferred = False
        """This process has waited for confirmations beyond `amnesia_check_ms`."""
        is_confirmable = bool(self._unconfirmed) and _NOBODY not in self._unconfirmed
        has_many_ids = len(metadata.released) >= DEFER_FROM_IDS
        if is_confirmable and has_many_ids and not shared.is_strong:
            shared.id_deferral.begin()

    def next_deadline(self, now_ms: int) -> int | None:
        """The present time if a new id is due and the disk has all events of the old id; otherwise
        None."""
        is_deferring = self._shared.id_deferral.is_active
        is_needed = self.has_deferred and self._unconfirmed and not is_deferring
        is_due = is_needed or self._given_up is not None
        return now_ms if is_due and self._shared.disk.is_all_durable else None

    @property
    def is_sure(self) -> bool:
        """Whether events may be recorded under the current id."""
        return self._given_up is None and not self._unconfirmed and not self._awaits_discovery

    def on_context(self, member: str, theirs: CausalContext, announced: Dot | None = None) -> None:
        """Check the id against the events that a member holds, and against ``announced``, the last
        event that this node has announced to that member."""
        shared = self._shared
        their_seq = theirs.highest(shared.replica_id)
        own_seq = shared.replica.own_seq
        if announced is not None and announced[DOT_ORIGIN] == shared.replica_id:
            their_seq = max(their_seq, announced[DOT_SEQ])
        if their_seq > own_seq:
            if self._given_up is None:
                shared.outbox.notice(
                    Level.WARNING, "own_events_unknown", member=member, held=their_seq, own=own_seq
                )
            self.give_up(HELD_ELSEWHERE)

    def awaits(self, member: str) -> bool:
        """Whether this member has yet to confirm the id."""
        return member in self._unconfirmed and self._given_up is None

    def on_admitted(self, member: str, theirs: CausalContext, *, is_id_shared: bool) -> None:
        """Handle a hello reply from this member, after `on_context`."""
        if is_id_shared and self.awaits(member):
            self.give_up(MOVED)
        replica = self._shared.replica
        if theirs.vector.keys() <= self._known_ids:
            confirms = theirs.highest(replica.id) >= self._stable_seq
        else:
            confirms = theirs.highest(replica.id) >= replica.own_seq and not self.has_deferred
        if self.awaits(member) and not confirms:
            self.give_up(UNCONFIRMED)
        self._unconfirmed.discard(member)
        replica.on_id_checked(is_confirmed=not self._unconfirmed)
        if not self._unconfirmed:
            self._shared.id_deferral.end()

    def on_discovery_done(self) -> None:
        """Record that every discovered node has responded or has had time to."""
        self._awaits_discovery = False

    def give_up(self, reason: str) -> None:
        """Record nothing more under this id, also if the process ends before it has a new one."""
        replica = self._shared.replica
        self._given_up = self._given_up or reason
        replica.give_up_id()
        self._shared.id_deferral.end()
        self._abandoned.set(pack_id(replica.id))

    def tick(self, now: Now, *, has_waited: bool) -> bool:
        """Take a new id if one is due. Returns True if the id has changed.

        The outbox is flushed first, because a message carries the id that its sender has at the
        time of sending: a heartbeat with the old head would announce events that do not exist.

        ``has_waited`` is true when every reachable member has had time to respond.
        """
        shared = self._shared
        if shared.own_name.is_yielding:
            return False
        if self._state.metadata.is_superseded(shared.replica_id):
            self._replace_superseded(now)
        if shared.id_deferral.is_active:
            self._limit_deferral(now)
            self.has_deferred |= has_waited and shared.id_deferral.is_active
        if self._unconfirmed and has_waited and not shared.id_deferral.is_active:
            self.give_up(UNCONFIRMED)
        if self._given_up is None or not shared.disk.is_all_durable or shared.lot is None:
            return False
        if shared.outbox.outgoing:
            return False
        before, head = shared.replica_id, shared.replica.own_seq
        shared.disk.change_replica_id(
            make_later_replica_id(before, shared.event_time_ms(now), shared.rng)
        )
        shared.clock_offsets.renewed(before, head)
        shared.outbox.notice(
            Level.WARNING if self._given_up in (HELD_ELSEWHERE, RUNS_TWICE) else Level.INFO,
            "replica_renewed",
            reason=self._given_up,
            before=replica_hex(before),
            replica=replica_hex(shared.replica_id),
        )
        self._given_up = self._superseded_ms = None
        self._unconfirmed.clear()
        self._awaits_discovery = False
        return True

    def _limit_deferral(self, now: Now) -> None:
        """End the deferral of a new id when its time is up. If a member already serves gates, this
        node waits only for the replies that are on their way."""
        shared = self._shared
        is_any_serving = any(member.gates is not None for member in shared.members.alive())
        until_ms = now.mono_ms + (shared.settings.amnesia_check_ms if is_any_serving else DEFER_MS)
        self._defer_until_ms = min(until_ms, self._defer_until_ms or until_ms)
        if now.mono_ms >= self._defer_until_ms:
            shared.id_deferral.end()

    def _replace_superseded(self, now: Now) -> None:
        """Give up this replica id, because another node has since joined under the same name. This
        waits until the other node is gone. This node then joins again with a new id."""
        if self._shared.has_name_conflict or self._superseded_ms is None:
            self._superseded_ms = now.mono_ms
        elif now.mono_ms - self._superseded_ms >= self._shared.settings.name_taken_ms:
            self.give_up(SUPERSEDED)
