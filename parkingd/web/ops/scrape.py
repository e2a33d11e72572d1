"""The snapshot of the daemon from which health checks and metrics are computed."""

from collections.abc import Mapping
from dataclasses import dataclass

from parkingd.carpark.api.outcomes import CameraRow, GateRow, MemberRow, Status
from parkingd.core.time.ids import Now
from parkingd.node.node import Node
from parkingd.peers.transport.counters import Counters
from parkingd.protocol.api.cluster_outcomes import CandidateRow
from parkingd.protocol.api.node_warnings import NodeWarning
from parkingd.protocol.members import MemberState
from parkingd.storage.backup.daily_backups import DailyBackups
from parkingd.web.ops.tally import ActivityTally


@dataclass(frozen=True, slots=True, kw_only=True)
class DaemonView:
    """The daemon's own state at one instant."""

    node: Node
    now: Now
    ticked_ms: int
    """When the node's timer last fired, in monotonic milliseconds."""
    is_discovered: bool
    """Every discovery source has completed its first round."""
    started_s: float
    """The Unix time at which the daemon started."""
    network: Counters
    control: Mapping[str, int]
    certificate_expiries_s: Mapping[str, int]
    """Configuration key -> the Unix time at which its certificate expires."""
    backups: DailyBackups | None


@dataclass(frozen=True, slots=True, kw_only=True)
class MetricsInput:
    """The values from which one scrape's metrics are built."""

    status: Status
    warnings: tuple[NodeWarning, ...]
    deferred_warnings: tuple[NodeWarning, ...]
    members: tuple[MemberRow, ...]
    """All members, with this node first."""
    gates: tuple[GateRow, ...]
    """All gates; empty while the node has no lot."""
    candidates: tuple[CandidateRow, ...]
    cameras: tuple[CameraRow, ...]
    clock_offsets_s: tuple[tuple[str, float], ...]
    """How far each alive member's wall clock is ahead of this node's."""
    tombstones: int
    log_unsaved: int
    """The number of this node's events that are not yet durable."""
    daemon: DaemonView
    tally: ActivityTally

    @property
    def name(self) -> str:
        """The name of this node."""
        return self.members[0].name


def clock_offsets_s(daemon: DaemonView) -> tuple[tuple[str, float], ...]:
    """The node's estimate of how far each alive member's clock is ahead of its own."""
    own_ms = daemon.now.wall_ms - daemon.now.mono_ms
    return tuple(
        (member.name, (member.clock.offset_ms - own_ms) / 1000)
        for member in daemon.node.members
        if member.state is MemberState.ALIVE
    )
