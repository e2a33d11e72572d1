"""The public interface for trying a program without a car park: temporary daemons, a stand-in
relay, and invented cars that follow a real car park's occupancy.
`docs/programs/python.md` describes it."""

from parkingd.cli.demo.car_park_day import Hour, Movement, Step, recorded_hours
from parkingd.cli.demo.days import DAYS
from parkingd.cli.demo.lane_computers import NAMES, LaneComputers, flags_of
from parkingd.cli.demo.local_cluster import LocalCluster, Unexpected, run_script
from parkingd.devices.barriers.stand_in import Received, StandInRelay

__all__ = [
    "LocalCluster",
    "Unexpected",
    "run_script",
    "StandInRelay",
    "Received",
    "DAYS",
    "recorded_hours",
    "Hour",
    "Step",
    "Movement",
    "LaneComputers",
    "NAMES",
    "flags_of",
]
