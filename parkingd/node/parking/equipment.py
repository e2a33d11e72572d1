"""Groups the parts for cameras, barriers, other devices and machines."""

from parkingd.carpark.device_status.alarm_registers import AlarmRegisters
from parkingd.carpark.device_status.camera_warnings import CameraWarnings
from parkingd.carpark.device_status.contacts import DeviceContacts
from parkingd.carpark.device_status.endpoints import Endpoints
from parkingd.carpark.device_status.exchange import ReportExchange
from parkingd.carpark.device_status.machines import Machines
from parkingd.carpark.device_status.open_faults import OpenFaults
from parkingd.carpark.device_status.overview import DeviceOverview
from parkingd.carpark.health.openings import Openings
from parkingd.carpark.lanes.broadcasts import BroadcastTurns
from parkingd.carpark.lanes.lanes import Lanes
from parkingd.carpark.lanes.peer_copies import PeerCopies
from parkingd.node.cluster.cluster import Cluster


class Equipment:
    """Runs the lanes, and keeps what the nodes know of their devices and machines."""

    def __init__(self, cluster: Cluster) -> None:
        shared, readiness = cluster.shared, cluster.readiness
        self.exchange = exchange = ReportExchange(shared)
        self.faults = OpenFaults(
            shared.clock, AlarmRegisters(shared, readiness.may_mint_unprompted)
        )
        self.machines = Machines(shared, exchange, self.faults)
        self.endpoints = Endpoints(
            shared.replica.state, shared.settings, shared.clock, exchange, self.faults
        )
        self.contacts = DeviceContacts(shared, exchange)
        self.openings = Openings(shared, self.faults)
        quality = self.contacts.quality
        turns = BroadcastTurns(shared, cluster.parts.gates, readiness.may_claim)
        copies = PeerCopies(shared, cluster.parts.replication)
        self.lanes = Lanes(
            shared, self.endpoints, quality, self.openings, readiness.is_ready, turns, copies
        )
        cameras = CameraWarnings(shared.clock, exchange, self.machines, self.faults)
        self.overview = DeviceOverview(
            shared.replica.state, shared.settings, exchange, self.endpoints, cameras, quality
        )
