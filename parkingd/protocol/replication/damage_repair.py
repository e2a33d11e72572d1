"""Recovery from a damaged database.

While the node runs, its memory is intact, and it saves its whole state again. After a start, the
state may be incomplete (see `salvage`). The node then serves its gates and sends its events
as usual, and requests a repair from a *donor*: a member that had the replicated state before the
damage. Until the repair it serves snapshots only to empty nodes, because any other receiver would
drop the records that are missing here.

If every donor is incomplete too, the node with the greatest name adds the records of all others to
its own, and then repairs the other nodes. In the mode `strong`, the log in etcd is a donor too: see
`replica.log_replay`.
"""

from typing import Final

from parkingd.core.lot.agreed_log import AGREED_NAME
from parkingd.core.lot.metadata import founder_of
from parkingd.core.time.ids import Now
from parkingd.protocol.api.effects import Level
from parkingd.protocol.api.facts import StorageDamaged, StorageRebuilt
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.context.node_context import NodeContext, from_wire
from parkingd.protocol.members import Member
from parkingd.protocol.replica.log_replay import LogReplay
from parkingd.protocol.replication.snapshots import Receiving, Repair, SnapshotReceiver
from parkingd.protocol.wire.messages import Sender, SnapshotAbort, SnapshotRequest

INCOMPLETE: Final = "its record is incomplete"
"""The reason with which an incomplete node refuses a snapshot. Other nodes compare this text."""

RETRY_MS: Final = 500


class DamageRepair:
    """Restores this node's database and state after damage."""

    def __init__(self, shared: NodeContext, snapshots: SnapshotReceiver, replay: LogReplay) -> None:
        self._replay = replay
        self._shared = shared
        self._state = shared.replica.state
        self._snapshots = snapshots
        self._repair: Receiving | None = None
        self._due_ms = 0
        self._tries = 0
        self._copies: set[str] = set()
        """The members that have copied their state from this node while it was incomplete."""
        self._incomplete: set[str] = set()
        """Members that have refused a repair, because they are incomplete too."""
        self._refused: set[str] = set()
        self._added: set[str] = set()
        """Incomplete members whose records this node has added to its own."""
        metadata = self._state.metadata
        self._knows_members = metadata.founding() is not None
        """Whether the list of members has survived the damage. If not, any node may be a donor."""
        self._names = {join.name for join in metadata.names.values()} - {shared.settings.name}
        self._has_lost_all = WarningKind.DATABASE_DAMAGED in shared.warnings.by_kind and (
            not self._state.context.replicas()
        )
        """Nothing was readable, so this node joins like a new one, if it finds a member."""
        self._is_lost = shared.replica.was_lost
        """The database was missing, and this node has yet to join or found a lot."""
        has_donor = replay.is_running or self._donors()
        if self._has_lost_all or (shared.replica.is_incomplete and not has_donor):
            shared.warnings.show(WarningKind.RECORD_INCOMPLETE.of())
            if self._knows_members:
                shared.replica.mark_complete()

    def observe(self, fact: StorageDamaged | StorageRebuilt) -> None:
        """Handle damage that the store has found while the node runs."""
        shared = self._shared
        if isinstance(fact, StorageDamaged):
            shared.disk.on_damaged()
            shared.outbox.notice(Level.ERROR, "database_damaged", reason=fact.reason)
        else:
            shared.warnings.show(
                WarningKind.DATABASE_DAMAGED.of(reason=fact.reason, file=fact.file)
            )
            shared.outbox.notice(Level.WARNING, "database_rebuilt", file=fact.file)

    @property
    def is_repair_possible(self) -> bool:
        """Whether the state is incomplete, and a member that may repair it is reachable."""
        return self._shared.replica.is_incomplete and any(
            member.name not in self._incomplete for member in self._reachable()
        )

    @property
    def may_lack_cars(self) -> bool:
        """Whether damage has taken records that no repair has brought back."""
        shared = self._shared
        return (
            shared.replica.is_incomplete or WarningKind.RECORD_INCOMPLETE in shared.warnings.by_kind
        )

    def _donors(self) -> set[str]:
        """The names of the members that may have what is missing here."""
        shared = self._shared
        if not self._knows_members:
            return {member.name for member in shared.members.all()} - self._copies
        metadata = self._state.metadata
        active = {j.name for each, j in metadata.names.items() if each not in metadata.released}
        return active & self._names - self._copies

    def _reachable(self) -> list[Member]:
        names = self._donors() - self._added
        return [member for member in self._shared.peers_in_lot() if member.name in names]

    def tick(self, now: Now) -> None:
        """Request a repair from the next reachable member that may have the lost records, if the
        state is incomplete."""
        shared = self._shared
        if self._is_lost and shared.has_lot:
            self._is_lost = False
            self._warn_if_founder()
        if self._has_lost_all and shared.peers_in_lot():
            self._has_lost_all = False
            self._finish()
        if not shared.replica.is_incomplete or self._snapshots.is_receiving:
            return
        if self._replay.has_restored_all:
            self._finish()
            shared.outbox.notice(Level.INFO, "record_repaired", member=AGREED_NAME)
            return
        donors = self._donors()
        is_last_resort = donors <= self._added and (donors or self._knows_members)
        if is_last_resort and not self._replay.is_running:
            self._finish()
            shared.warnings.show(WarningKind.RECORD_INCOMPLETE.of())
            return
        if donors:
            shared.warnings.show(WarningKind.AWAITING_REPAIR.of(names=", ".join(sorted(donors))))
        if now.mono_ms >= self._due_ms and (members := self._reachable()):
            self._due_ms, self._tries = now.mono_ms + RETRY_MS, self._tries + 1
            member = members[self._tries % len(members)]
            is_collector = self._collector() == shared.settings.name
            self._snapshots.request(
                member, now, Repair.BOTH_DAMAGED if is_collector else Repair.DAMAGED
            )
            self._repair = self._snapshots.receiving

    def _warn_if_founder(self) -> None:
        """Warn if this node has replaced its lost record with a new lot. The warning ends when that
        lot merges into an older one."""
        shared, lot = self._shared, self._shared.lot
        if lot is not None and founder_of(lot) == shared.replica_id:
            shared.warnings.show(WarningKind.RECORD_INCOMPLETE.of(), lambda _: shared.lot != lot)

    def _collector(self) -> str | None:
        """The node that collects the records of all others, if every member that could repair this
        node has lost records too; otherwise None."""
        donors = self._donors()
        return max(donors | {self._shared.settings.name}) if donors <= self._incomplete else None

    def permits(self, sender: Sender, request: SnapshotRequest) -> bool:
        """Whether this node may serve this request. Otherwise the request is refused here."""
        if not self._shared.replica.is_incomplete:
            return True
        if request.join_seq:
            self._copies.add(sender.name)
            return True
        # A first refusal tells the collector that this node is incomplete.
        if sender.name == self._collector() and sender.name in self._refused:
            return True
        self._refused.add(sender.name)
        if sender.link is not None:
            abort = SnapshotAbort(request.nonce, INCOMPLETE, is_incomplete=True)
            self._shared.outbox.send(sender.link, abort)
        return False

    def on_abort(self, sender: Sender, abort: SnapshotAbort) -> None:
        """Remember that this member has lost records too, if that is why it has refused a
        snapshot."""
        if abort.is_incomplete:
            self._incomplete.add(sender.name)

    def on_snapshot_ended(self, member: Member | None) -> None:
        """Handle the end of a snapshot transfer from this member. The member is None if the
        transfer was aborted."""
        repair, self._repair = self._repair, None
        founding = self._state.metadata.founding_dot()
        if member is None or repair is None or repair.header is None or founding is None:
            return
        if repair.repair is Repair.BOTH_DAMAGED:
            self._added.add(member.name)
        elif repair.header.records or from_wire(repair.header.context).contains(*founding):
            self._finish()  # Otherwise the donor has lost its disk, and is still empty.
            self._shared.outbox.notice(Level.INFO, "record_repaired", member=member.name)

    def _finish(self) -> None:
        self._replay.stop()
        self._shared.replica.mark_complete()
        self._shared.warnings.clear(WarningKind.AWAITING_REPAIR, WarningKind.RECORD_INCOMPLETE)
