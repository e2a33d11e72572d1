"""Combines Frigate's messages about one tracked object, which share its id.

An *event* says where an object is, and whether it has been motionless for about 10 s
(``stationary``). Frigate reads the plate afterwards, and publishes it at once in an *update*, which
has no zones. The next event repeats the plate, but for a car that has stopped it comes seconds
later. So each message is rewritten as the object's last event with its latest plate, and the
camera's table applies to the result.

The rewritten event is ``stationary`` if the car is parked:

- A car that has never moved is parked. After a restart, Frigate reports every parked car as a new
  object that is not stationary yet.
- A car that has just become stationary is waiting, unless it was reported with the same plate
  before. In the table's zone, it counts even without a plate.
- A car that creeps forward in a queue stays stationary. It is waiting when it first enters a zone.

Any other event that says ``stationary`` twice, before and after, is never a car by itself. So a
node that has lost this memory opens for no parked car.

Frigate keeps an object for about 5 s after it has lost sight of it, and may publish it once more,
with the zones and the ``frame_time`` of its last sighting. If the car has been reported already,
such an event is rewritten as an ``end``. Its delay is measured against the object's previous event,
so Frigate's clock may be wrong.
"""

import math
from copy import copy
from dataclasses import dataclass, field
from typing import Final

from parkingd.core.plates.normalization import UNREADABLE
from parkingd.formats.cameras.camera import Camera
from parkingd.formats.cameras.clock import parse_stamp
from parkingd.formats.cameras.messages import Message
from parkingd.formats.cameras.paths import has, meets, mismatch, text_at

OBJECTS_MAX: Final = 64
"""How many objects of one camera are remembered. The one with the oldest message goes first."""

WAITING_S: Final = 10.0
"""How long a stationary car may still get a plate. Frigate tries to read it for 5 s."""

LOST_S: Final = 2.0
"""An event whose frame is this much older than usual shows a car that is out of sight. If halved, a
busy Frigate loses the repeated pulses of a slow car. If doubled, most such events open again."""

QUEUE_FRAMES: Final = 1_500
"""A car that is motionless for longer is in no queue: 5 minutes at Frigate's default rate."""

JITTER: Final = 0.14
"""The fraction of its size by which a parked car's box may shift, grow or shrink. Frigate's own
``position_changes`` also counts such jitter."""
LASTING_SHIFT: Final = 0.1
"""A box that returns to within this fraction of its first place has only wavered."""

PATH_JITTER: Final = 0.11
"""The fraction of the picture by which a parked car's path may wander: just under two of its
steps."""

_PLATE: Final = "recognized_license_plate"
_VEHICLE: Final = {"after.label": "car|motorcycle|truck|bus"}
_STOPS: Final = {"type": "update", "before.stationary": "false", "after.stationary": "true"}


def updates_topic(camera: Camera) -> str:
    """The topic of the updates, if the camera's table names that of the events; otherwise empty."""
    prefix, _, last = camera.topic.rpartition("/")
    is_events = prefix and last == "events" and _has_usual_paths(camera)
    return f"{prefix}/tracked_object_update" if is_events else ""


def _has_usual_paths(camera: Camera) -> bool:
    """Whether the table reads Frigate's messages, and takes the plate that Frigate has read."""
    return camera.given.get("format") == "frigate" and f"after.{_PLATE}" in camera.format.plate


@dataclass(slots=True)
class _Object:
    event: Message = field(default_factory=dict)
    """The last event; empty if there was none."""
    plate: object = None
    """The latest reading, in the form that it has in an event."""
    first_box: list[float] = field(default_factory=list)
    has_moved_unseen: bool = False
    """Frigate saw it move before the first event that was posted."""
    has_moved: bool = False
    """Each event decides this anew, because a real shift lasts and jitter does not."""
    stopped_s: float | None = None
    """When it last became stationary or crept into a zone, by the node's clock."""
    reported: str | None = None
    """The plate of its last message, if that met the conditions of the table."""
    delay_s: float | None = None
    """The arrival of its last sighting minus the ``frame_time``, which includes the offset of
    Frigate's clock."""
    is_lost: bool = False
    """The last event only repeats an old sighting of a car that has been reported."""


class TrackedObjects:
    """The objects in view of one camera."""

    def __init__(self, camera: Camera) -> None:
        self._camera = camera
        self._objects: dict[str, _Object] = {}

    def complete(self, message: Message, arrived_s: float) -> Message:
        """The message with what earlier ones have said about its object. Messages of other products
        and cameras are returned as they are."""
        if not self._is_own(message) or (id_ := text_at(message, "after.id|id")) is None:
            return message
        if isinstance(message.get("after"), dict):
            tracked = self._object(id_)
            _note_delay(tracked, message, arrived_s)
            _take_event(tracked, message, arrived_s)
            if meets(message, self._camera.format.last):
                del self._objects[id_]
            if tracked.is_lost:  # On a copy, so that its plate still counts if the car is waiting.
                return self._rewritten(copy(tracked), {}, arrived_s) | {"type": "end"}
            return self._rewritten(tracked, {}, arrived_s)
        if not (has(message, "plate") and self._needs_event(message)):
            return message
        tracked = self._object(id_)
        tracked.plate = [text_at(message, "plate"), _score(message)]
        if not tracked.event:
            return message | {"plate": None}
        time = {"frame_time": message["timestamp"]} if "timestamp" in message else {}
        return self._rewritten(tracked, time, arrived_s)

    def _is_own(self, message: Message) -> bool:
        known = self._camera.format
        name = {path: it for path, it in known.only.items() if path == known.camera}
        return _has_usual_paths(self._camera) and mismatch(message, name) is None

    def _needs_event(self, update: Message) -> bool:
        """Whether the table cannot judge this update alone."""
        is_unasked = "topic" in update and bool(updates_topic(self._camera))
        return is_unasked or self._has_zone

    @property
    def _has_zone(self) -> bool:
        return self._camera.format.zones in self._camera.format.only

    def _object(self, id_: str) -> _Object:
        tracked = self._objects[id_] = self._objects.pop(id_, _Object())
        if len(self._objects) > OBJECTS_MAX:
            del self._objects[next(iter(self._objects))]
        return tracked

    def _rewritten(self, tracked: _Object, changes: Message, arrived_s: float) -> Message:
        after = tracked.event["after"] | changes | {_PLATE: tracked.plate or UNREADABLE}
        event = tracked.event | {"after": after}
        plate = text_at(event, f"after.{_PLATE}")
        is_stationary = meets(event, {"after.stationary": "true"})
        has_stopped = tracked.stopped_s is not None and arrived_s - tracked.stopped_s < WAITING_S
        is_waiting = is_stationary and has_stopped and plate != tracked.reported
        if mismatch(event, self._camera.format.only) is not None:
            tracked.reported, is_waiting = None, False
        elif tracked.has_moved and (tracked.plate or is_stationary):
            tracked.reported = plate
        after["stationary"] = not tracked.has_moved or (is_stationary and not is_waiting)
        if not (is_waiting and self._has_zone and meets(event, _VEHICLE)):
            after[_PLATE] = tracked.plate
        return event


def _note_delay(tracked: _Object, event: Message, arrived_s: float) -> None:
    """Decide whether this event is a sighting. The repetition of a message changes nothing, because
    its first attempt may have failed."""
    if event == tracked.event:
        return
    stamp = parse_stamp(text_at(event, "after.frame_time") or "", None, arrived_s)
    delay_s = None if stamp is None else arrived_s - stamp.at_s
    usual_s = tracked.delay_s
    is_late = delay_s is not None and usual_s is not None and delay_s - usual_s > LOST_S
    is_moving = not meets(event, {"after.stationary": "true"})
    tracked.is_lost = is_late and is_moving and tracked.reported is not None
    if not tracked.is_lost:
        tracked.delay_s = delay_s


def _take_event(tracked: _Object, event: Message, arrived_s: float) -> None:
    # An event may repeat an old plate although an update has already replaced it.
    plate = event["after"].get(_PLATE)
    if plate is not None and plate != tracked.event.get("after", {}).get(_PLATE):
        tracked.plate = plate
    if not (tracked.event or "topic" in event or event.get("type") == "new"):
        # A program that posts events may leave out those that show the approach.
        tracked.has_moved_unseen = event["after"].get("position_changes") != 0
    tracked.event = event
    tracked.first_box = tracked.first_box or _box(event.get("before")) or _box(event["after"])
    limit = LASTING_SHIFT if tracked.has_moved else JITTER
    is_shifted = _shows_motion(event["after"], tracked.first_box, limit)
    tracked.has_moved = tracked.has_moved_unseen or is_shifted
    if meets(event, _STOPS) or _creeps_into_zone(event):
        tracked.stopped_s = arrived_s


def _creeps_into_zone(event: Message) -> bool:
    match event:
        case {
            "before": {"entered_zones": [*old]},
            "after": {"entered_zones": [*new], "stationary": True, "motionless_count": int(frames)},
        }:
            return len(new) > len(old) and frames < QUEUE_FRAMES
        case _:
            return False


def _shows_motion(state: Message, first_box: list[float], box_limit: float) -> bool:
    """Whether an object has moved. The path reaches back beyond this node's memory. The box also
    shows a short way, and a car that comes straight at the camera."""
    if not has(state, "path_data"):
        return state.get("position_changes") != 0
    box = _box(state)
    if not (box and first_box):
        return True
    return _path_distance(state) > PATH_JITTER or _box_change(first_box, box) > box_limit


def _path_distance(state: Message) -> float:
    """The distance between the ends of the path, as a fraction of the picture."""
    match state.get("path_data"):
        case [[[x0, y0], _], *_, [[x1, y1], _]] if all(map(_is_coordinate, (x0, y0, x1, y1))):
            return math.hypot(x1 - x0, y1 - y0)
        case _:
            return 0.0


def _box_change(old: list[float], new: list[float]) -> float:
    """The growth of a box and the shift of its centre, combined, as a fraction of its size.
    Both are means of several edges, and so vary less than one edge does."""
    width, height = max(1, old[2] - old[0]), max(1, old[3] - old[1])
    edges = zip(old, new, (width, height) * 2, strict=True)
    left, top, right, bottom = ((end - start) / size for start, end, size in edges)
    return math.hypot(right - left + bottom - top, left + right, top + bottom) / 2


def _box(state: object) -> list[float]:
    """The left, top, right and bottom edge in pixels; empty if the state has no valid box."""
    match state:
        case {"box": [_, _, _, _] as box} if all(map(_is_coordinate, box)):
            return list(box)
    return []


def _is_coordinate(value: object) -> bool:
    return isinstance(value, int | float) and abs(value) < 1e6


def _score(update: Message) -> float:
    score = update.get("score")
    return score if isinstance(score, int | float) and not isinstance(score, bool) else 1.0
