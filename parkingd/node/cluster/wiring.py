"""Creates the parts of the cluster in dependency order, and connects them."""

from parkingd.core.time.ids import Now
from parkingd.node.cluster.mediator import Mediator
from parkingd.node.cluster.parts import Parts
from parkingd.node.cluster.readiness import Readiness
from parkingd.protocol.cluster.gates.claims import Claims
from parkingd.protocol.cluster.gates.ownership import GateOwnership
from parkingd.protocol.cluster.lifecycle.founding import Founding
from parkingd.protocol.cluster.lifecycle.graceful_shutdown import GracefulShutdown
from parkingd.protocol.cluster.lifecycle.heartbeat_sender import HeartbeatSender
from parkingd.protocol.cluster.lifecycle.lot_announcement import LotAnnouncement
from parkingd.protocol.cluster.lifecycle.merging import LotMerge
from parkingd.protocol.cluster.lifecycle.own_goodbye import OwnGoodbye
from parkingd.protocol.cluster.lifecycle.own_level import OwnLevel
from parkingd.protocol.cluster.lifecycle.pause_recovery import PauseRecovery
from parkingd.protocol.cluster.membership.expected_members import ExpectedMembers
from parkingd.protocol.cluster.membership.failure_detector import FailureDetector
from parkingd.protocol.cluster.membership.peering import Peering
from parkingd.protocol.consensus.rounds import Consensus
from parkingd.protocol.identity.handover import Handovers
from parkingd.protocol.identity.replica_id_check import ReplicaIdCheck
from parkingd.protocol.replica.log_replay import LogReplay
from parkingd.protocol.replication.checksum_polls import ChecksumPolls
from parkingd.protocol.replication.damage_repair import DamageRepair
from parkingd.protocol.replication.decommissioning import Decommissioning
from parkingd.protocol.replication.divergence import Divergence
from parkingd.protocol.replication.replication import Replication
from parkingd.protocol.replication.snapshots import SnapshotReceiver
from parkingd.protocol.replication.tombstone_collector import TombstoneCollector


def wire(parts: Parts, mediator: Mediator, readiness: Readiness, now: Now) -> None:
    """Create every part, and store it in ``parts``."""
    _wire_membership(parts, mediator, readiness, now)
    _wire_replication(parts, mediator, readiness, now)
    _wire_lifecycle(parts, readiness, now)


def _wire_membership(parts: Parts, mediator: Mediator, readiness: Readiness, now: Now) -> None:
    shared = parts.shared
    parts.founding = Founding(shared, now)
    parts.lot_merge = LotMerge(shared, readiness.may_mint_unprompted)
    parts.id_check = ReplicaIdCheck(shared)
    parts.failure_detector = FailureDetector(shared, now)
    parts.claims = Claims(shared, parts.failure_detector)
    parts.gates = GateOwnership(
        shared, parts.failure_detector, parts.claims, readiness.may_mint, readiness.may_claim
    )
    parts.peering = Peering(shared, mediator, now)
    parts.expected_members = ExpectedMembers(
        shared, parts.failure_detector, parts.peering.book, now
    )
    parts.lot_announcement = LotAnnouncement(shared, parts.peering, parts.gates)


def _wire_replication(parts: Parts, mediator: Mediator, readiness: Readiness, now: Now) -> None:
    shared = parts.shared
    parts.replication = Replication(shared, mediator)
    parts.decommissioning = Decommissioning(shared, readiness.may_mint_unprompted)
    parts.tombstone_collector = TombstoneCollector(shared, readiness.may_mint_unprompted)
    parts.snapshots = SnapshotReceiver(shared, mediator, readiness.may_mint)
    replay = LogReplay(shared.replica)
    parts.damage_repair = DamageRepair(shared, parts.snapshots, replay)
    parts.checksum_polls = ChecksumPolls(shared, parts.expected_members.states)
    parts.divergence = Divergence(shared, parts.checksum_polls, parts.snapshots)
    parts.consensus = Consensus(
        shared,
        parts.founding,
        parts.replication,
        replay,
        lambda: not parts.snapshots.is_joining,
        now,
    )


def _wire_lifecycle(parts: Parts, readiness: Readiness, now: Now) -> None:
    shared = parts.shared
    parts.pause_recovery = PauseRecovery(
        shared, parts.failure_detector, parts.gates, parts.replication
    )
    parts.own_level = OwnLevel(shared, readiness.may_mint_unprompted)
    parts.own_goodbye = OwnGoodbye(shared, readiness.may_mint_unprompted)
    parts.handovers = Handovers(shared, readiness.may_mint_unprompted, now)
    parts.shutdown = GracefulShutdown(
        shared, parts.replication, parts.gates, parts.decommissioning, parts.own_goodbye
    )
    parts.heartbeat_sender = HeartbeatSender(
        shared, parts.failure_detector, parts.claims, parts.gates, parts.shutdown, now
    )
