"""Under which replica id this node records events.

Each number is used for one event only: if a node gives a number again under which other nodes hold
an event, one of the two events is lost. A disk can be set back to an older state, as a snapshot of
a virtual machine or a cloned card is, and nothing on that disk shows it. So a restarted node goes
on under its old id only if every member of its record says that it holds no later event of that id.
If one member says otherwise, or is silent for `amnesia_check_ms`, the node takes a new id. It does
so while it runs, and keeps everything that is stored.

A node may have been told of later events and hold none of them, while they are on their way to
another one. So each hello names the last event of its own of which the receiver has told.

A record that names no member may have met some since it was copied. So its node first hears the
nodes that discovery finds, for `amnesia_check_ms` at most. If none of them says otherwise, the node
keeps its id: a lane that works alone would else get another id with each start.

Nothing is recorded before the id is decided, so no request is answered under an id that is given
up.
"""

from __future__ import annotations

from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import DOT_ORIGIN, DOT_SEQ, Dot, Now, make_later_replica_id, replica_hex
from parkingd.protocol.effects import Level
from parkingd.protocol.membership.peering import RUNS_TWICE
from parkingd.protocol.node_context import NodeContext

HELD_ELSEWHERE = "members hold later events of this replica than its disk"
UNCONFIRMED = "not every member could say that it holds no later event of this replica"


class OwnId:
    """One per node."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._given_up: str | None = None
        """Why this id is not used any more; it is replaced as soon as the disk has its events."""
        metadata = shared.replica.state.metadata
        others = {
            join.name
            for replica, join in metadata.names.items()
            if replica not in metadata.released
        }
        has_minted = shared.replica.own_seq or shared.replica.is_id_old
        self._unconfirmed = others - {shared.settings.name} if has_minted else set()
        shared.replica.is_id_old = bool(self._unconfirmed)
        self._asks_strangers = bool(shared.replica.own_seq) and not self._unconfirmed
        """The record names no member, and a node in reach may know later events of this id."""

    def next_deadline(self, now_ms: int) -> int | None:
        """A new id is taken as soon as the disk has what was recorded under the old one."""
        return now_ms if self._given_up is not None and self._shared.replica.is_settled else None

    @property
    def is_sure(self) -> bool:
        """Events may be recorded under the present id."""
        return self._given_up is None and not self._unconfirmed and not self._asks_strangers

    def on_context(self, member: str, theirs: CausalContext, told: Dot | None = None) -> None:
        """This member says which events it holds, and of which event this node has ``told`` it
        last."""
        shared = self._shared
        held, own = theirs.highest(shared.replica_id), shared.replica.own_seq
        if told is not None and told[DOT_ORIGIN] == shared.replica_id:
            held = max(held, told[DOT_SEQ])
        if held > own:
            if self._given_up is None:
                shared.outbox.notice(
                    Level.WARNING, "own_events_unknown", member=member, held=held, own=own
                )
            self.give_up(HELD_ELSEWHERE)
        self._unconfirmed.discard(member)
        shared.replica.is_id_old = bool(self._unconfirmed)

    def strangers_asked(self) -> None:
        """Every node that discovery found has answered, or has had the time to."""
        self._asks_strangers = False

    def give_up(self, reason: str) -> None:
        """Record nothing more under this id."""
        self._given_up = self._given_up or reason
        self._shared.replica.is_id_given_up = True

    def tick(self, now: Now, *, has_waited: bool) -> bool:
        """Take the new id when it is time; True when that happened.

        What waits in the outbox is sent first. It was said under the old id, and every message
        carries the id that its sender has when it is sent: a heartbeat with the old head would tell
        the others of events that do not exist.

        ``has_waited``: every member that is in reach has had the time to answer.
        """
        shared = self._shared
        if self._unconfirmed and has_waited:
            self.give_up(UNCONFIRMED)
        if self._given_up is None or not shared.replica.is_settled or shared.lot is None:
            return False
        if shared.outbox.outgoing:
            return False
        before, head = shared.replica_id, shared.replica.own_seq
        shared.replica.renew(make_later_replica_id(before, shared.event_time_ms(now), shared.rng))
        shared.clock_offsets.renewed(before, head)
        shared.outbox.notice(
            Level.WARNING if self._given_up in (HELD_ELSEWHERE, RUNS_TWICE) else Level.INFO,
            "replica_renewed",
            reason=self._given_up,
            before=replica_hex(before),
            replica=replica_hex(shared.replica_id),
        )
        self._given_up = None
        self._unconfirmed.clear()
        return True
