"""How a journal event changes the occupancy."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

ENTRIES: Final = ("admitted", "entered")
EXITS: Final = ("exited", "unmatched_exit")
DENIED: Final = "denied"
QUARTER_MS: Final = 900_000
"""Cars are counted for each quarter of an hour: see `quarters`."""
HOUR_MS: Final = 4 * QUARTER_MS
DAY_MS: Final = 24 * HOUR_MS
RECOUNTED: Final = "recounted"
"""Version 0.1.0 lacks this event type, and rejects it as a filter."""
MOVES: Final = (*ENTRIES, *EXITS, "removed", RECOUNTED)
"""The event types that change the occupancy or report an entry or exit."""


def count_change(event: Mapping[str, Any]) -> int:
    """The change in occupancy that this event caused."""
    kind = event["type"]
    if "more" in event:
        return int(event["more"])
    if kind in ENTRIES:
        return 1
    if kind == "removed":
        return -int(event.get("closed", 1))
    return -1 if kind == "exited" else 0
