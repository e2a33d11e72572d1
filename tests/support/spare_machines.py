"""Scripted machines that found a lot of their own, and are then plugged into a car park."""

from parkingd.carpark.api.commands import Command
from parkingd.carpark.api.outcomes import Change
from parkingd.protocol.api.facts import Candidate
from tests.support.scripted import Box, Stage


def spare(stage: Stage, name: str, replica: int, *tried: Command) -> Box:
    """A spare machine that was tested alone, with three cars and other settings."""
    box = stage.box(name, replica)
    stage.partition(name)
    box.start()
    stage.pass_ms(6_000)
    for number in range(3):
        box.track(f"{name}{number}")
    for command in tried:
        box.ask(command, Change)
    return box


def connect(stage: Stage) -> None:
    """Heal all partitions, and give every node the address of every other."""
    stage.heal()
    for box in stage.boxes.values():
        for other in stage.boxes.values():
            if other is not box:
                box.observe(Candidate(other.address, "static", other.name))
