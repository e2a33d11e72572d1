"""The responses that describe an exit which is already recorded."""

from parkingd.carpark.api.outcomes import Exit
from parkingd.core.events.kinds import (
    MATCHED_CONFLICT,
    MATCHED_EXACT,
    MATCHED_NONE,
)
from parkingd.core.events.records import (
    Tombstone,
)
from parkingd.core.time import hybrid
from parkingd.core.time.ids import (
    Dot,
)

MATCHED_WORDS = {MATCHED_NONE: "none", MATCHED_EXACT: "exact", MATCHED_CONFLICT: "conflict"}


def exit_of_tombstone(tombstone: Tombstone, dot: Dot, warnings: tuple[str, ...]) -> Exit:
    """Build the response to a further reading of an exit that is already recorded."""
    stay_s = stay_seconds(hybrid.physical_ms(tombstone.time), tombstone.since)
    words = MATCHED_WORDS[tombstone.matched]
    return Exit(tombstone.plate, tombstone.gate, words, stay_s, dot, warnings)


def stay_seconds(end_ms: int, since_ms: int | None) -> float | None:
    """The duration of a stay in seconds; None if its beginning is not known."""
    return None if since_ms is None else max(0, end_ms - since_ms) / 1000
