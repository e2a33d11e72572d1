"""The public interface for trying a program without a car park: temporary daemons and a stand-in
relay. `docs/programs/python.md` describes it."""

from parkingd.cli.demo.local_cluster import LocalCluster, Unexpected, run_script
from parkingd.devices.barriers.stand_in import Received, StandInRelay

__all__ = [
    "LocalCluster",
    "Unexpected",
    "run_script",
    "StandInRelay",
    "Received",
]
