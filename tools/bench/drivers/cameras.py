"""What the two cameras send, and when: Frigate at the entrance, and a Hikvision at the exit."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Final, NamedTuple
from uuid import UUID

from tools.bench.drivers.plan import ENTRANCE, Day, Driver, Trouble

HEARTBEAT_S: Final = 10
NEXT_EVENT_S: Final = 0.4
"""The time from a reading to Frigate's next event, while the car moves."""
STATIONARY_S: Final = 10
"""Frigate calls a car stationary when it has stood for this time."""
PASSING_S: Final = 5
"""The time from the event with the plate to the end of the track."""


class Report(NamedTuple):
    at_s: float
    topic: str
    """Empty for a report that is posted."""
    body: str


def reports(day: Day, began_s: float) -> Iterator[Report]:
    """All reports, in no order. ``began_s``: the Unix time at which the day begins."""
    for at_s in range(0, day.end_s, HEARTBEAT_S):
        if Trouble.CAMERA_RESTARTS not in day.troubles_at(at_s):
            yield _alert(at_s, "heartBeat")
    for driver in day.drivers:
        if driver.gate == ENTRANCE:
            yield from _track(driver, began_s)
        else:
            plate = f"<ANPR><licensePlate>{driver.reading}</licensePlate></ANPR>"
            yield _alert(driver.at_s, "ANPR", f"<UUID>{UUID(int=driver.at_s)}</UUID>{plate}")


def _alert(at_s: int, kind: str, details: str = "") -> Report:
    root = "EventNotificationAlert"
    return Report(at_s, "", f"<{root}><eventType>{kind}</eventType>{details}</{root}>")


def _track(driver: Driver, began_s: float) -> Iterator[Report]:
    """Frigate publishes a reading at once on its own topic, and again with the car's next event."""
    first_s, plate_s = driver.at_s - 2, driver.at_s + (driver.late_s or NEXT_EVENT_S)
    car = {"id": f"{began_s + first_s:.6f}-driver", "camera": "entry"}
    reading = {"type": "lpr", "plate": driver.reading, "score": 0.9}
    update = {**car, **reading, "timestamp": began_s + driver.at_s}
    yield Report(driver.at_s, "frigate/tracked_object_update", json.dumps(update))

    before = None
    last_s = plate_s + PASSING_S
    events = ((first_s, "new"), (first_s + 1, "update"), (plate_s, "update"), (last_s, "end"))
    for at_s, kind in events:
        is_stationary = at_s == plate_s and driver.late_s >= STATIONARY_S
        after = {
            **car,
            "label": "car",
            "false_positive": False,
            "start_time": began_s + first_s,
            "frame_time": began_s + at_s,
            "end_time": began_s + at_s if kind == "end" else None,
            "position_changes": 1,
            "active": not is_stationary,
            "stationary": is_stationary,
            "current_zones": ["gate"] if kind == "update" else [],
            "entered_zones": [] if kind == "new" else ["gate"],
            "recognized_license_plate": [driver.reading, 0.9] if at_s >= plate_s else None,
        }
        event = {"type": kind, "before": before or after, "after": after}
        yield Report(at_s, "frigate/events", json.dumps(event))
        before = after
