"""Corrected times for events that were stamped by a wrong clock.

The time of a journal event never changes, because readers identify a journal by its events.
Instead, ``moved`` in an EventList holds the correction for each affected event.
"""

from collections.abc import Mapping
from datetime import datetime
from typing import Any

from parkingd.formats.documents.document_values import Document, rfc3339


def wall_ms_of(event: Mapping[str, Any]) -> int:
    """The time of an event in wall milliseconds."""
    return round(datetime.fromisoformat(event["time"]).timestamp() * 1_000)


def corrected_events(page: Mapping[str, Any]) -> list[Document]:
    """The events of an EventList, with the corrections applied to their times."""
    moved = dict(page.get("moved") or ())
    return [
        event | {"time": rfc3339(wall_ms_of(event) + moved[event["seq"]])}
        if event.get("seq") in moved
        else event
        for event in page["items"]
    ]
