"""What the readers send, and when: Frigate at the entrance, Plate Recognizer at the side entrance,
and a Hikvision at the exit and at the street entrance. The side and street entrances read tags."""

import json
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Final, NamedTuple
from uuid import UUID

from tools.bench.drivers.plan import (
    ENTRANCE,
    EXIT,
    PASSING_CARS_S,
    ROLLING_S,
    SIDE_ENTRANCE,
    STREET_ENTRANCE,
    TAG_S,
    Day,
    Driver,
    Trouble,
)

HEARTBEAT_S: Final = 10
NEXT_EVENT_S: Final = 0.4
"""The time from a reading to Frigate's next event, while the car moves."""
STATIONARY_S: Final = 10
"""Frigate calls a car stationary when it has stood for this time."""
PASSING_S: Final = 5
"""The time from the event with the plate to the end of the track."""
LAST_SEEN_S: Final = 2.8
LATE_EVENT_S: Final = 6.8
LOST_S: Final = 8
"""The times from the reading of a car that drives through: to its last frame, to the event that
repeats this frame, and to the end of its track. The lane is free before that event, so a pulse for
it goes to the next driver or to no car."""


class Wait(NamedTuple):
    """The condition that a gate has had no pulse between these times."""

    gate: int
    begin_s: float
    end_s: float


class Report(NamedTuple):
    at_s: float
    target: str
    """A topic, or the path of a report that is posted, which begins with a slash."""
    body: str
    if_waiting: Wait | None = None
    """The condition under which the report is sent."""


def reports(day: Day, began_s: float) -> Iterator[Report]:
    """All reports, in no order. ``began_s``: the Unix time at which the day begins."""
    for at_s in range(0, day.end_s, HEARTBEAT_S):
        if Trouble.CAMERA_RESTARTS not in day.troubles_at(at_s):
            yield _alert(at_s, EXIT, "heartBeat")
        yield _alert(at_s, STREET_ENTRANCE, "heartBeat")
    for driver in day.drivers:
        yield from _attempt(driver, began_s)
        if driver.tag:
            wait = Wait(driver.gate, driver.at_s, driver.at_s + TAG_S)
            body = json.dumps({"tag": driver.tag})
            yield Report(wait.end_s, f"/v1/cameras/gate-{driver.gate}-2", body, wait)
        if driver.is_read_after_tag:
            yield _anpr(driver.at_s + TAG_S + ROLLING_S, driver.gate, driver.plate)
        for after_s, plate in zip(PASSING_CARS_S, driver.passing_cars, strict=False):
            wait = Wait(driver.gate, driver.at_s, driver.at_s + after_s)
            yield _anpr(driver.at_s + after_s, driver.gate, plate)._replace(if_waiting=wait)
        if driver.dismissed_s is not None:
            wait = Wait(driver.gate, driver.at_s, driver.dismissed_s)
            yield Report(wait.end_s, "/v1/dismiss", json.dumps({"gate": driver.gate}), wait)
        if driver.retry_s:
            again = driver._replace(at_s=driver.at_s + driver.late_s + driver.retry_s, late_s=0)
            attempt = list(_attempt(again, began_s))
            wait = Wait(driver.gate, driver.at_s, min(it.at_s for it in attempt))
            yield from (it._replace(if_waiting=wait) for it in attempt)


def _attempt(driver: Driver, began_s: float) -> Iterator[Report]:
    """The camera's reports of one approach to the gate."""
    if driver.gate == ENTRANCE:
        yield from _track(driver, began_s)
    elif driver.gate == SIDE_ENTRANCE:
        yield _recognition(driver, began_s)
    else:
        yield _anpr(driver.at_s, driver.gate, driver.reading)


def _anpr(at_s: int, gate: int, reading: str) -> Report:
    plate = f"<ANPR><licensePlate>{reading}</licensePlate></ANPR>"
    return _alert(at_s, gate, "ANPR", f"<UUID>{UUID(int=gate << 32 | at_s)}</UUID>{plate}")


def _alert(at_s: int, gate: int, kind: str, details: str = "") -> Report:
    root = "EventNotificationAlert"
    body = f"<{root}><eventType>{kind}</eventType>{details}</{root}>"
    return Report(at_s, f"/v1/cameras/gate-{gate}", body)


def _recognition(driver: Driver, began_s: float) -> Report:
    """Plate Recognizer lists its best reading as the first candidate."""
    candidates = [
        {"plate": plate.lower(), "score": (90 - place) / 100}
        for place, plate in enumerate((driver.reading, *driver.candidates))
    ]
    data = {
        "camera_id": "side",
        "timestamp": datetime.fromtimestamp(began_s + driver.at_s, UTC).isoformat(),
        "results": [{**candidates[0], "candidates": candidates}],
    }
    return Report(driver.at_s, f"/v1/cameras/gate-{SIDE_ENTRANCE}", json.dumps({"data": data}))


def _track(driver: Driver, began_s: float) -> Iterator[Report]:
    """Frigate publishes a reading at once on its own topic, and again with the car's next event."""
    first_s, plate_s = driver.at_s - 2, driver.at_s + (driver.late_s or NEXT_EVENT_S)
    car = {"id": f"{began_s + first_s:.6f}-driver", "camera": "entry"}
    reading = {"type": "lpr", "plate": driver.reading, "score": 0.9}
    update = {**car, **reading, "timestamp": began_s + driver.at_s}
    yield Report(driver.at_s, "frigate/tracked_object_update", json.dumps(update))

    before = None
    events = [(first_s, "new"), (first_s + 1, "update"), (plate_s, "update")]
    if driver.drives_through:
        seen_s = driver.at_s + LAST_SEEN_S
        events += [(driver.at_s + LATE_EVENT_S, "update"), (driver.at_s + LOST_S, "end")]
    else:
        seen_s = plate_s + PASSING_S
        events += [(seen_s, "end")]
    for at_s, kind in events:
        is_stationary = at_s == plate_s and driver.late_s >= STATIONARY_S
        after = {
            **car,
            "label": "car",
            "false_positive": False,
            "start_time": began_s + first_s,
            "frame_time": began_s + min(at_s, seen_s),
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
