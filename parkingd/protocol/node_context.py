"""What the parts of one node share: identity, replica, members, random generator, counters and
outbox."""

from __future__ import annotations

from collections import Counter
from random import Random

from parkingd.core.lot.levels import LEVEL, common_level
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import Now, ReplicaId
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.clock.source.cluster_clock import ClusterClock
from parkingd.protocol.clock.source.lower_bound import TimeLowerBound
from parkingd.protocol.clock.source.offsets import ClockOffsets
from parkingd.protocol.effects import Level
from parkingd.protocol.journal import Journal
from parkingd.protocol.members import Member, Members
from parkingd.protocol.outbox import Outbox, Replies
from parkingd.protocol.replica.replica import Replica
from parkingd.protocol.settings import ADMISSION_MODES, STRONG, NodeSettings
from parkingd.protocol.wire.messages import ContextWire

STALL_MS = 1_000
"""A reader does not wait for a disk whose commits take this long."""


class NodeContext:
    """One per node."""

    def __init__(
        self,
        settings: NodeSettings,
        replica: Replica,
        incarnation: int,
        rng: Random,
        journal_seq: int = 0,
    ) -> None:
        """``journal_seq``: the greatest number in the journal on disk."""
        self.settings = settings
        self.replica = replica
        self.incarnation = incarnation
        self.rng = rng
        self.members = Members()
        self.clock_offsets = ClockOffsets(replica, settings.boot)
        recorded_ms, began_ms = self.clock_offsets.recorded_ms, self.clock_offsets.began_ms
        trusted = TimeLowerBound(replica, recorded_ms)
        self.clock = ClusterClock(settings, self.members, trusted, recorded_ms, began_ms)
        self.outbox = Outbox()
        self.journal = Journal(replica, settings.name, journal_seq, self.event_time_ms)
        self.replies = Replies(replica, self.outbox)
        self.counters: Counter[str] = Counter()
        self.warnings: dict[WarningKind, tuple[NodeWarning, ...]] = {}
        """Warnings that last until they are cleared. `Reports` derives the others from state."""
        self.is_strong = settings.admission == STRONG
        """A majority has to agree to everything that is told or recorded about cars."""
        self.admission_modes = tuple(m for m in ADMISSION_MODES if (m == STRONG) == self.is_strong)
        """The admission modes by which this node can decide."""
        self.is_cut_off = False
        """The majority has been silent for so long that this node may serve no gate."""
        self.majority_ms = 0
        """When the last question was asked that a majority has answered, monotonic milliseconds."""
        self.is_majority_wanted = False
        """Some part waits for the answer to a question that is asked from now on."""
        self.advertised: str | None = None
        self.configured: frozenset[str] = frozenset()
        self.name_refusals: dict[str, int] = {}
        """Members that refuse our name because they know another node by it, or are that node:
        member name -> monotonic milliseconds of the last refusal."""
        self._nonce = 0

    @property
    def replica_id(self) -> ReplicaId:
        """The id under which this node mints events."""
        return self.replica.id

    @property
    def lot(self) -> bytes | None:
        """The lot this node belongs to; None until it has founded or met one."""
        return self.replica.lot

    @property
    def shown_lot(self) -> bytes | None:
        """The lot to tell others: not one whose founding could still be lost with a crash."""
        replica = self.replica
        return replica.lot if replica.durable_seq or replica.was_join_durable else None

    @property
    def has_lot(self) -> bool:
        """Whether this node has more of the lot than its id: the founding has arrived."""
        replica = self.replica
        return replica.lot is not None and replica.state.metadata.founding() is not None

    @property
    def has_name_conflict(self) -> bool:
        """Whether members know another node by our name: then this node may not serve gates."""
        return bool(self.name_refusals)

    @property
    def knows_admission(self) -> bool:
        """Whether this version knows how cars are admitted in this lot. If it does not, this node
        may not serve gates: a later version has founded the lot, and promises more."""
        return self.replica.state.metadata.admission in self.admission_modes

    def next_nonce(self) -> int:
        """A number that ties an answer to its question; only this node reads it."""
        self._nonce += 1
        return self._nonce

    def common_level(self) -> int:
        """The level that every replica that is waited for understands: see `core.lot.levels`."""
        if self.is_strong:
            return LEVEL  # Older nodes stay out of such a lot.
        state = self.replica.state
        waited = state.roster.members(state.context.vector, state.metadata.released)
        return common_level(state.metadata, waited)

    def event_time_ms(self, now: Now) -> int:
        """Wall milliseconds for a new event: see `ClusterClock`. Every event is minted by this
        time, so that it can be mended when the clock has been put right."""
        wall_ms = self.clock.cluster_time_ms(now)
        self.clock_offsets.note(now, wall_ms, self.journal.used_seq + 1)
        return wall_ms

    def hear_times(self, now: Now) -> None:
        """Foreign events are about to be applied: none of them moves the own clock far ahead."""
        self.replica.state.clock.limit(self.clock.cluster_time_ms(now))

    def disk_is_slow(self, commit_ms: int) -> None:
        """The disk takes ``commit_ms`` for a commit; 0: the disk is quick again."""
        self.replica.is_stalling = commit_ms >= STALL_MS
        if self.replica.is_stalling:
            self.replies.release_reads()
        if commit_ms == 0:
            self.clear_warnings(WarningKind.SLOW_DISK)
            return
        warning = self.warn(WarningKind.SLOW_DISK.of(commit_ms=commit_ms))
        self.outbox.notice(Level.WARNING, "storage", warning=warning.text)

    def warn(self, warning: NodeWarning) -> NodeWarning:
        """Show this warning until it is cleared, in place of an earlier one of its kind."""
        self.warnings[warning.kind] = (warning,)
        return warning

    def clear_warnings(self, *kinds: WarningKind) -> None:
        """End the warnings of these kinds, if there are any."""
        for kind in kinds:
            self.warnings.pop(kind, None)

    def peers_in_lot(self) -> list[Member]:
        """Live members of the own lot, by name: those with whom state is exchanged."""
        lot = self.replica.lot
        return [m for m in self.members.alive() if lot is not None and m.lot == lot]

    def context_wire(self) -> ContextWire:
        """The events that this node says it holds."""
        return to_wire(self.replica.shown_context())


def to_wire(context: CausalContext) -> ContextWire:
    """A context as messages carry it."""
    return tuple(context.parts())


def from_wire(wire: ContextWire) -> CausalContext:
    """A context from a decoded, hence valid, message."""
    return CausalContext.from_parts(wire)
