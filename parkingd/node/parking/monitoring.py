"""Groups the parts that show the lot to people: status, office, signs and notifications."""

from collections.abc import Callable

from parkingd.carpark.admission.fair_shares import FairShares
from parkingd.carpark.device_status.signs import Signs
from parkingd.carpark.health.member_warnings import MemberWarnings
from parkingd.carpark.health.site import SiteHealth
from parkingd.carpark.notifications.notifier import Notifier
from parkingd.carpark.operator.queries.gate_rows import GateRows
from parkingd.carpark.operator.queries.mode_monitor import ModeMonitor
from parkingd.carpark.operator.queries.office import OfficeQueries
from parkingd.carpark.operator.queries.replicas import ReplicaQueries
from parkingd.carpark.operator.queries.status import StatusQueries
from parkingd.carpark.operator.queries.waits import Waits
from parkingd.carpark.operator.queries.warning_monitor import WarningMonitor
from parkingd.core.time.ids import Now
from parkingd.node.cluster.cluster import Cluster
from parkingd.node.parking.equipment import Equipment
from parkingd.protocol.api.cluster_outcomes import Majority
from parkingd.protocol.history.journal_sync.sync import JournalSync


class Monitoring:
    """Reports on the cluster and the equipment, and decides nothing about a car."""

    def __init__(
        self,
        cluster: Cluster,
        equipment: Equipment,
        journal_sync: JournalSync,
        shares: FairShares,
        majority: Callable[[], Majority | None],
        now: Now,
    ) -> None:
        shared, readiness, expected = (
            cluster.shared,
            cluster.readiness,
            cluster.parts.expected_members,
        )
        machines, faults, overview = equipment.machines, equipment.faults, equipment.overview
        self.mode_monitor = ModeMonitor(shared, readiness.is_synced)
        rows = GateRows(shared, cluster.parts.claims, cluster.parts.gates)
        members = MemberWarnings(
            shared, expected, cluster.parts.failure_detector, machines, equipment.endpoints, faults
        )
        health = SiteHealth(shared, expected, overview, machines, equipment.openings, faults)
        self.status = StatusQueries(
            shared,
            members,
            health,
            expected,
            rows,
            shares,
            overview,
            readiness.may_be_catching_up,
            majority,
            now,
        )
        self.replicas = ReplicaQueries(shared, expected)
        self.office = OfficeQueries(
            shared, self.status, rows, overview, equipment.exchange, equipment.lanes.relays.exists
        )
        self.signs = Signs(
            shared,
            equipment.endpoints,
            readiness.is_ready,
            lambda gate: cluster.parts.gates.served_under(gate) is not None,
            self.status.lot,
        )
        self.warning_monitor = WarningMonitor(
            shared, rows, self.status, journal_sync.is_storing, now
        )
        self.notifier = Notifier(
            shared, equipment.exchange, faults, readiness.is_ready, members.is_cut_off, now
        )
        self.waits = Waits(
            shared, rows, readiness.is_synced, readiness.is_ready, journal_sync.pull.state
        )

    def notify(self, now: Now) -> None:
        """Find the warnings that have begun or ended, and notify their recipients."""
        self.notifier.tick(self.warning_monitor.poll(now), now)
