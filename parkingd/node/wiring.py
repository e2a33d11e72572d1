"""Creates the parts of one node in dependency order, and connects them."""

from __future__ import annotations

from parkingd.carpark.access.control import AccessControl
from parkingd.carpark.admission.gate_admission import GateAdmission
from parkingd.carpark.admission.local import LocalAdmission
from parkingd.carpark.admission.modes import AdmissionMode
from parkingd.carpark.admission.repeated_enters import RepeatedEnters
from parkingd.carpark.admission.strong import StrongAdmission
from parkingd.carpark.device_status.camera_warnings import CameraWarnings
from parkingd.carpark.device_status.contacts import DeviceContacts
from parkingd.carpark.device_status.endpoints import Endpoints
from parkingd.carpark.device_status.exchange import ReportExchange
from parkingd.carpark.device_status.machines import Machines
from parkingd.carpark.device_status.overview import DeviceOverview
from parkingd.carpark.device_status.signs import Signs
from parkingd.carpark.health.member_warnings import MemberWarnings
from parkingd.carpark.health.openings import Openings
from parkingd.carpark.health.site import SiteHealth
from parkingd.carpark.lanes.broadcasts import BroadcastTurns
from parkingd.carpark.lanes.lanes import Lanes
from parkingd.carpark.notifications.notifier import Notifier
from parkingd.carpark.operator.erasure import SpellingErasure
from parkingd.carpark.operator.queries.gate_rows import GateRows
from parkingd.carpark.operator.queries.mode_monitor import ModeMonitor
from parkingd.carpark.operator.queries.office import OfficeQueries
from parkingd.carpark.operator.queries.replicas import ReplicaQueries
from parkingd.carpark.operator.queries.status import StatusQueries
from parkingd.carpark.operator.queries.waits import Waits
from parkingd.carpark.operator.queries.warning_monitor import WarningMonitor
from parkingd.carpark.readings.late_readings import LateReadings
from parkingd.carpark.readings.passage_recording import PassageRecording
from parkingd.carpark.readings.recording import Recording
from parkingd.carpark.readings.rereads import Rereads
from parkingd.carpark.readings.waiting_cars import WaitingCars
from parkingd.carpark.reconcile.derived_events import DerivedEvents
from parkingd.carpark.reconcile.disputed_passages import DisputedPassages
from parkingd.carpark.reconcile.disputed_rereads import DisputedRereads
from parkingd.carpark.reconcile.late_stand_ins import LateStandIns
from parkingd.carpark.reconcile.restamping import Restamping
from parkingd.carpark.routing.delegation import Delegation
from parkingd.carpark.routing.dispatcher import RequestDispatcher
from parkingd.core.lot.registers import STRONG
from parkingd.core.time.ids import Now
from parkingd.node.mediator import Mediator
from parkingd.node.parts import Parts
from parkingd.node.readiness import Readiness
from parkingd.protocol.api.settings import LOCAL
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
from parkingd.protocol.context.alarm_registers import AlarmRegisters
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.context.open_faults import OpenFaults
from parkingd.protocol.history.journal_sync.sync import JournalSync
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


def wire(shared: NodeContext, now: Now) -> tuple[Parts, Mediator, Readiness]:
    """Returns the parts, their mediator and the readiness checks."""
    parts = Parts()
    parts.shared = shared
    mediator = Mediator(parts)
    readiness = Readiness(parts)
    _wire_membership(parts, mediator, readiness, now)
    _wire_replication(parts, mediator, readiness, now)
    _wire_lifecycle(parts, readiness, now)
    _wire_recording(parts, readiness)
    _wire_devices(parts, readiness)
    _wire_admission(parts, readiness)
    _wire_reports(parts, readiness, now)
    _wire_requests(parts, readiness, now)
    return parts, mediator, readiness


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
    parts.lot_announcement = LotAnnouncement(shared, parts.peering, parts.gates)


def _wire_replication(parts: Parts, mediator: Mediator, readiness: Readiness, now: Now) -> None:
    shared = parts.shared
    parts.replication = Replication(shared, mediator)
    parts.decommissioning = Decommissioning(shared, readiness.may_mint_unprompted)
    parts.tombstone_collector = TombstoneCollector(shared, readiness.may_mint_unprompted)
    parts.restamping = Restamping(shared, readiness.may_mint_unprompted)
    parts.snapshots = SnapshotReceiver(shared, mediator, readiness.may_mint)
    replay = LogReplay(shared.replica)
    parts.damage_repair = DamageRepair(shared, parts.snapshots, replay)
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
    parts.journal_sync = JournalSync(
        shared, lambda: parts.snapshots.is_joining, parts.replication.pull_soon, now
    )
    parts.shutdown = GracefulShutdown(
        shared,
        parts.replication,
        parts.gates,
        parts.decommissioning,
        parts.own_goodbye,
        parts.journal_sync.push,
    )
    parts.heartbeat_sender = HeartbeatSender(
        shared, parts.failure_detector, parts.claims, parts.gates, parts.shutdown, now
    )


def _wire_recording(parts: Parts, readiness: Readiness) -> None:
    shared = parts.shared
    parts.derived_events = DerivedEvents(
        shared, parts.consensus, readiness.may_mint_unprompted, readiness.may_lack_events
    )
    parts.mode_monitor = ModeMonitor(shared, readiness.is_synced)
    parts.rereads = Rereads(
        shared, readiness.may_mint, readiness.may_lack_events, readiness.may_miss_cars
    )
    parts.waiting_cars = WaitingCars(shared, parts.rereads)
    parts.late_readings = LateReadings(
        shared, readiness.may_mint_unprompted, readiness.may_lack_events
    )
    parts.recording = Recording(shared, parts.rereads, parts.waiting_cars, parts.late_readings)
    parts.passages = PassageRecording(shared, parts.recording, parts.waiting_cars)
    parts.disputed_passages = DisputedPassages(shared, readiness.may_mint_unprompted)
    parts.disputed_rereads = DisputedRereads(shared, readiness.may_mint_unprompted)
    parts.late_stand_ins = LateStandIns(shared, parts.consensus, readiness.may_mint_unprompted)


def _wire_devices(parts: Parts, readiness: Readiness) -> None:
    shared = parts.shared
    parts.device_exchange = ReportExchange(shared)
    parts.open_faults = OpenFaults(shared, AlarmRegisters(shared, readiness.may_mint_unprompted))
    parts.machines = Machines(shared, parts.device_exchange, parts.open_faults)
    parts.endpoints = Endpoints(shared, parts.device_exchange, parts.open_faults)
    parts.device_contacts = DeviceContacts(shared, parts.device_exchange)
    parts.openings = Openings(shared, parts.open_faults)
    quality = parts.device_contacts.quality
    turns = BroadcastTurns(shared, parts.gates, readiness.may_claim)
    parts.lanes = Lanes(shared, parts.endpoints, quality, parts.openings, readiness.is_ready, turns)


def _wire_admission(parts: Parts, readiness: Readiness) -> None:
    shared = parts.shared
    arrivals = RepeatedEnters(shared, parts.rereads, parts.waiting_cars)
    local = LocalAdmission(shared, parts.replication.pull, parts.gates.claimants, parts.own_goodbye)
    parts.local_admission, parts.fair_shares = local, local.fair_shares
    modes: dict[str, AdmissionMode] = {LOCAL: local, STRONG: StrongAdmission(shared)}
    parts.gate_admission = GateAdmission(
        shared,
        parts.gates,
        modes,
        readiness.may_mint,
        parts.consensus,
        arrivals,
        parts.lanes.requests,
    )


def _wire_reports(parts: Parts, readiness: Readiness, now: Now) -> None:
    shared = parts.shared
    parts.gate_rows = GateRows(shared, parts.claims, parts.gates)
    machines, faults = parts.machines, parts.open_faults
    cameras = CameraWarnings(shared, parts.device_exchange, machines, faults)
    parts.device_overview = DeviceOverview(
        shared, parts.device_exchange, parts.endpoints, cameras, parts.device_contacts.quality
    )
    expected_members = ExpectedMembers(shared, parts.peering.book, now)
    members = MemberWarnings(
        shared, expected_members, parts.failure_detector, machines, parts.endpoints, faults
    )
    parts.status_queries = StatusQueries(
        shared,
        members,
        SiteHealth(
            shared, expected_members, parts.device_overview, machines, parts.openings, faults
        ),
        expected_members,
        parts.gate_rows,
        parts.fair_shares,
        parts.device_overview,
        readiness.may_be_catching_up,
        lambda: parts.consensus.majority(parts.dispatcher.exit_queue.count),
        now,
    )
    parts.replica_queries = ReplicaQueries(shared, expected_members)
    parts.office = OfficeQueries(
        shared,
        parts.status_queries,
        parts.gate_rows,
        parts.device_overview,
        parts.device_exchange,
        parts.lanes.relays.exists,
    )
    parts.signs = Signs(
        shared,
        parts.endpoints,
        readiness.is_ready,
        lambda gate: parts.gates.served_under(gate) is not None,
        parts.status_queries.lot,
    )
    parts.warning_monitor = WarningMonitor(
        shared, parts.gate_rows, parts.status_queries, parts.journal_sync.is_storing, now
    )
    parts.notifier = Notifier(
        shared, parts.device_exchange, faults, readiness.is_ready, members.is_cut_off, now
    )
    parts.checksum_polls = ChecksumPolls(shared, expected_members.states)
    parts.divergence = Divergence(shared, parts.checksum_polls, parts.snapshots)


def _wire_requests(parts: Parts, readiness: Readiness, now: Now) -> None:
    shared = parts.shared
    parts.access = AccessControl(
        shared,
        parts.peering,
        parts.replication,
        parts.snapshots,
        readiness.may_mint_unprompted,
        readiness.is_ready,
    )
    parts.dispatcher = RequestDispatcher(
        shared,
        access=parts.access,
        consensus=parts.consensus,
        lanes=parts.lanes.requests,
        decommissioning=parts.decommissioning,
        shutdown=parts.shutdown,
        recording=parts.recording,
        passages=parts.passages,
        status_queries=parts.status_queries,
        rereads=parts.rereads,
        checksum_polls=parts.checksum_polls,
        snapshots=parts.snapshots,
        may_mint=readiness.may_mint,
        has_cameras=parts.device_overview.has_cameras,
        has_barriers=lambda: parts.lanes.relays.is_any,
        may_know_requests=readiness.may_know_requests,
        may_lack_events=readiness.may_lack_events,
    )
    parts.handovers = Handovers(
        shared, parts.dispatcher.exit_queue, readiness.may_mint_unprompted, now
    )
    parts.delegation = Delegation(shared, parts.lanes.requests, now)
    parts.spelling_erasure = SpellingErasure(shared, readiness.may_mint_unprompted)
    parts.waits = Waits(
        shared,
        parts.gate_rows,
        readiness.is_synced,
        readiness.is_ready,
        parts.journal_sync.pull.state,
    )
