"""Scripted nodes with wrong clocks, and the times that they record."""

from parkingd.carpark.api.commands import Track
from parkingd.carpark.api.outcomes import Entry
from parkingd.core.events.records import stay_since_ms
from parkingd.protocol.api.node_warnings import Value, WarningKind
from tests.support.scripted import WALL_MS, Box, Stage
from tests.support.watching import warnings

HOUR_MS = 3_600_000
REQUEST = b"r" * 16


def wall_ms(stage: Stage) -> int:
    """The true wall time."""
    return WALL_MS + stage.mono_ms


def since_ms(box: Box, plate: str) -> int:
    """When the car came, as this node shows it."""
    (stay,) = box.node.state.stays.visible(plate)
    return stay_since_ms(stay)


def wrong_from_boot(
    stage: Stage, skew_ms: int, *, running_ms: int = 0, **settings: object
) -> tuple[Box, Box]:
    """A running node, and a new node with a wrong clock that is partitioned from it."""
    (a,) = stage.found("a", gates=1)
    stage.pass_ms(running_ms)
    b = stage.box("b", 2, gates=1, **settings)
    stage.partition("b")
    b.skew_ms = skew_ms
    b.start(knows=["a"])
    stage.pass_ms(6_000)
    return a, b


def heal_and_sync(stage: Stage) -> None:
    stage.heal()
    stage.pass_ms(10_000)


def minted_ms(box: Box, plate: str) -> int:
    """The time of an entry recorded here and now, in wall milliseconds."""
    return box.ask(Track(plate, 1, None), Entry).time


def clock_warnings(box: Box) -> dict[Value, Value]:
    """The offset of each clock that the node warns about, in seconds, by node."""
    return {each["name"]: each["offset_s"] for each in warnings(box, WarningKind.CLOCK_SKEW)}
