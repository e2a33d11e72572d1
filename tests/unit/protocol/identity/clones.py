"""Scripted machines that run on a copy of another disk."""

import random

from tests.sim.engine.disk import FakeDisk
from tests.support.scripted import Box

HOUR_MS = 3_600_000


def clone_of(box: Box, *, noticed: bool = False) -> Box:
    """A second machine with a copy of this machine's disk and configuration, not yet started."""
    clone = box.stage.box("clone", box.replica)
    clone.settings = box.settings
    clone.disk = FakeDisk(random.Random(7))
    clone.disk.restore(box.disk.snapshot(), noticed=noticed)
    return clone


def track(box: Box, *plates: str) -> None:
    for plate in plates:
        box.track(plate, plate.encode().ljust(16))


def inside(box: Box) -> list[str]:
    return sorted(stay.plate for stay in box.node.state.stays.all_visible())


def has_exited(box: Box) -> bool:
    return box.end is not None and "is taken" in (box.end.error or "")
