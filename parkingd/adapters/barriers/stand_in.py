"""The path from which the `relay.py` of 0.3.0 imports. New programs use `parkingd.testing`."""

from parkingd.devices.barriers.stand_in import Received, StandInRelay

__all__ = ["Received", "StandInRelay"]
