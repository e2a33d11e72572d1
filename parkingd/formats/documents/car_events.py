"""How a journal event changes the occupancy."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from parkingd.protocol.api.event_types import ENTRIES, EXITS, QUARTER_MS, RECOUNTED

HOUR_MS: Final = 4 * QUARTER_MS
DAY_MS: Final = 24 * HOUR_MS
NEWER_TYPES: Final = (("entry_withdrawn", "exit_withdrawn"), (RECOUNTED,))
"""The event types that older daemons reject as a filter: first those that 0.2.0 rejects, then those
that only 0.1.0 rejects."""
MOVES: Final = (*ENTRIES, *EXITS, "removed", RECOUNTED)
"""The event types that change the occupancy or report an entry or exit."""


def older_types(types: tuple[str, ...]) -> tuple[str, ...] | None:
    """The filter for the next older version of the daemon; None if there is none."""
    newer = next((it for it in NEWER_TYPES if it[0] in types), None)
    return None if newer is None else tuple(it for it in types if it not in newer)


def count_change(event: Mapping[str, Any]) -> int:
    """The change in occupancy that this event caused."""
    kind = event["type"]
    if "more" in event:
        return int(event["more"])
    if kind in ENTRIES:
        return ENTRIES[kind]
    if kind == "removed":
        return -int(event.get("closed", 1))
    return -1 if kind == "exited" else 0
