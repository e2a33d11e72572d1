"""What a node does about a member that has the same events but another state.

After `DIFFERING_MS` the node warns, and the nodes vote (`checksum_polls`). A node that loses the
vote repairs itself from the snapshot of a winner. That repair keeps the fields which only the loser
has, such as holders that version 0.3.0 has dropped at the other nodes. So if the difference lasts,
a winner requests the loser's snapshot, and takes only such fields from it.

Snapshots are expensive, and some differences cannot be repaired. So each snapshot that leaves a
difference doubles the wait for the next one (docs/internals/replication.md#repair).
"""

from functools import partial
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.effects import Level
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import Member
from parkingd.protocol.replication.checksum_polls import ChecksumPolls
from parkingd.protocol.replication.snapshots import Repair, SnapshotReceiver

DIFFERING_MS: Final = 10_000
"""Replicas with the same context may differ for this long without a fault: one has dropped a
tombstone, and the removal of the stays that the tombstone hid is in transit to the other."""

COMPLETION_MS: Final = 2 * DIFFERING_MS
"""How old a difference must be before a winner of the vote requests the loser's snapshot. By then
the loser has had time for its own repair."""

BACKOFF_MS_MIN: Final = 5_000
BACKOFF_MS_MAX: Final = 600_000


class Divergence:
    """Tracks the members whose checksums differ, and starts the repairs."""

    def __init__(
        self, shared: NodeContext, checksum_polls: ChecksumPolls, snapshots: SnapshotReceiver
    ) -> None:
        self._shared = shared
        self._checksum_polls = checksum_polls
        self._snapshots = snapshots
        self._since_ms: dict[str, int] = {}
        """The members whose checksums differed at an equal context and have not matched since, with
        the monotonic time of the first difference."""
        self._next_repair_ms = 0
        self._backoff_ms = BACKOFF_MS_MIN

    def on_equal(self, member: Member, now: Now) -> None:
        """Note that this member has the same context and the same checksums."""
        had_differed = self._since_ms.pop(member.name, None) is not None
        if had_differed and self._shared.members.none_alive(self._since_ms)(now):
            self._shared.warnings.clear(WarningKind.REPLICAS_DIFFER)

    def on_different(self, member: Member, now: Now) -> None:
        """Handle a member with the same context but other checksums: if that lasts, warn and
        vote."""
        shared = self._shared
        age_ms = now.mono_ms - self._since_ms.setdefault(member.name, now.mono_ms)
        if age_ms < DIFFERING_MS or self._snapshots.is_receiving:
            return
        if WarningKind.REPLICAS_DIFFER not in shared.warnings.by_kind:
            is_over = shared.members.none_alive([member.name])
            warning = WarningKind.REPLICAS_DIFFER.of(name=member.name)
            shared.warnings.show(warning._replace(witnesses=(member.name,)), is_over)
            self._next_repair_ms, self._backoff_ms = 0, BACKOFF_MS_MIN
        if now.mono_ms >= self._next_repair_ms:
            shared.counters["divergences"] += 1
            shared.outbox.notice(Level.ERROR, "replicas_differ", member=member.name)
            self._checksum_polls.vote(partial(self._conclude, member.name, age_ms, now), now)

    def _conclude(
        self, other: str, age_ms: int, now: Now, winners: list[str], is_tie: bool
    ) -> None:
        if self._shared.settings.name not in winners:
            source = winners[0]
            repair = Repair.TIED if is_tie else Repair.OUTVOTED
        elif age_ms >= COMPLETION_MS and other not in winners:
            source, repair = other, Repair.COMPLETION
        else:
            return
        if (member := self._shared.members.get(source)) is not None:
            self._snapshots.request(member, now, repair)

    def on_snapshot_joined(self, now: Now) -> None:
        """Delay the next repair. A new warning ends the delay."""
        self._next_repair_ms = now.mono_ms + self._backoff_ms
        self._backoff_ms = min(2 * self._backoff_ms, BACKOFF_MS_MAX)
